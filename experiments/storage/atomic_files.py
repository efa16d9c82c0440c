"""Replace files atomically, in folders that may come from others.

A new file is written under another name and then renamed, so that a reader gets all of the old or
all of the new one, also if the disk is full. Links that lead out of the folder are refused. Errors
name the file that was to be written.
"""

import errno
import os
import secrets
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path

from actors import operating_system
from experiments.storage.ownership import give_to_sudo_user


def is_inside(path: Path, folder: Path) -> bool:
    """Return whether a path is below a folder once all links are resolved."""
    return Path(os.path.realpath(path)).is_relative_to(os.path.realpath(folder))


def link_out(folder: Path, root: Path) -> Path | None:
    """Return a link in a folder or its subfolders that leads out of `root`, if any."""
    paths = (*folder.glob("*"), *folder.glob("*/*"))
    return next((path for path in paths if path.is_symlink() and not is_inside(path, root)), None)


def make_folder(folder: Path) -> None:
    """Create a folder and its parents where they are missing, and sync them to disk."""
    if not folder.is_dir():
        if folder.exists():
            raise NotADirectoryError(errno.ENOTDIR, "is a file, not a folder", str(folder))
        make_folder(folder.parent)
        folder.mkdir(exist_ok=True)
        give_to_sudo_user(folder)
        _sync_entries(folder.parent)


def replace_file(path: Path, content: bytes, *, is_synced: bool = True) -> None:
    """Replace a file as `replace_files` does."""
    replace_files({path: content}, path.parent, is_synced=is_synced)


def replace_files(contents: Mapping[Path, bytes], folder: Path, *, is_synced: bool = True) -> None:
    """Replace files below `folder`. If `is_synced`, all of them survive a power cut from then on.

    Raises OSError, also if a path leads out of `folder`. Leaves no other file if writing fails.
    """
    # The names are random, because another process may write the same file at the same time.
    temporary_paths = {
        path: path.with_name(f".{path.name}.{secrets.token_hex(4)}") for path in contents
    }
    for path in temporary_paths:
        if not is_inside(path, folder):
            raise OSError(errno.ELOOP, "leads out of the folder", str(path))
    try:
        for path, content in contents.items():
            with errors_name(path), temporary_paths[path].open("xb") as file:
                give_to_sudo_user(temporary_paths[path])
                file.write(content)
                if is_synced:
                    file.flush()
                    operating_system.sync(file.fileno())
        for path, temporary_path in temporary_paths.items():
            with errors_name(path):
                temporary_path.replace(path)
        if is_synced:
            for parent in dict.fromkeys(path.parent for path in contents):
                _sync_entries(parent)
    finally:
        for temporary_path in temporary_paths.values():
            with suppress(OSError):  # The folder may be read-only or gone.
                temporary_path.unlink()


@contextmanager
def errors_name(path: Path) -> Iterator[None]:
    """Make an OSError in the block name this path, instead of a temporary file or none."""
    try:
        yield
    except OSError as error:
        raise OSError(error.errno, error.strerror, str(path)) from error


def _sync_entries(folder: Path) -> None:
    """Sync the names in a folder to disk. Without this, a power cut may undo a rename."""
    with errors_name(folder):
        descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
        try:
            operating_system.sync(descriptor)
        except OSError as error:
            if error.errno != errno.EINVAL:  # Some file systems cannot sync a folder.
                raise
        finally:
            os.close(descriptor)
