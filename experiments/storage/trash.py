"""Moves sweeps to a trash folder below the results root, and back. Nothing here erases results.

    .trash/<id>/<folder>        the sweep, unchanged
    .trash/<id>/.origin.json    its former path, relative to the root

The id is the time of deletion in ns. No move follows a symbolic link or takes a running sweep
along, and a failed deletion leaves no entry.
"""

import os
import time
from contextlib import ExitStack, suppress
from itertools import islice
from pathlib import Path, PurePosixPath
from typing import NamedTuple

import msgspec

from experiments.errors import InputError
from experiments.storage import progress_file
from experiments.storage.atomic_files import make_folder, replace_file
from experiments.storage.journal import JOURNAL_FILE, Journal
from experiments.storage.side_files import read_side_file

TRASH_FOLDER = ".trash"
_ORIGIN_FILE = ".origin.json"


class Deleted(NamedTuple):
    """A sweep in the trash."""

    id: str
    name: str
    """Its former path, relative to the root."""
    folder: Path


def delete(root: Path, name: str) -> Deleted:
    """Move a result folder to the trash, with everything in it.

    Raise InputError if a sweep is running in or below it, or OSError.
    """
    folder = _sweep_path(root, name)
    entry = _without_links(root, TRASH_FOLDER) / str(time.time_ns())
    with ExitStack() as locks:
        journal = _lock(locks, folder, root)
        _lock_nested_sweeps(locks, folder, root)
        try:
            make_folder(entry)
            replace_file(entry / _ORIGIN_FILE, msgspec.json.encode(name))
            moved = folder.rename(entry / folder.name)
        except OSError:
            _remove_entry(entry)
            raise
        if journal.is_empty:  # The lock file has moved, so `Journal` cannot remove it.
            (moved / JOURNAL_FILE).unlink()
    return Deleted(entry.name, name, moved)


def restore(root: Path, deleted_id: str) -> None:
    """Move a sweep back to its former path. Raise InputError or OSError."""
    deleted = next((each for each in contents(root) if each.id == deleted_id), None)
    if deleted is None:
        raise InputError("This sweep is no longer in the trash.")
    folder = _sweep_path(root, deleted.name)
    if os.path.lexists(folder):
        raise InputError(f"Another folder is now named {deleted.name}. Delete or move it first.")
    make_folder(folder.parent)
    deleted.folder.rename(folder)
    _remove_entry(deleted.folder.parent)


def contents(root: Path) -> list[Deleted]:
    """Return the sweeps in the trash, the most recently deleted first."""
    try:
        ids = sorted(filter(str.isdecimal, os.listdir(root / TRASH_FOLDER)), reverse=True)
    except OSError:
        return []
    found = []
    for deleted_id in ids:
        with suppress(InputError):
            entry = _without_links(root, TRASH_FOLDER, deleted_id)
            name = read_side_file(entry, _ORIGIN_FILE, str) or ""
            folder = _without_links(entry, _sweep_path(root, name).name)
            if os.path.isdir(folder):
                found.append(Deleted(deleted_id, name, folder))
    return found


def _lock_nested_sweeps(locks: ExitStack, folder: Path, root: Path) -> None:
    """Lock the journals below a folder. Raise InputError if a command is running there."""
    for path, _, files in islice(os.walk(folder), 1, None):
        nested = Path(path)
        if JOURNAL_FILE in files:
            _lock(locks, nested, root)
        # A command holds no lock between two suites, or while it follows a job.
        progress = progress_file.load(nested)
        if progress and time.time() - progress.updated_at_s < progress_file.STALE_AFTER_S:
            raise _running_error(nested, root)


def _lock(locks: ExitStack, folder: Path, root: Path) -> Journal:
    try:
        return locks.enter_context(Journal(folder))
    except BlockingIOError as error:
        raise _running_error(folder, root) from error


def _running_error(folder: Path, root: Path) -> InputError:
    return InputError(f"{folder.relative_to(root)} is running. Stop it first.")


def _remove_entry(entry: Path) -> None:
    """Remove an entry that holds no sweep. If that fails, `contents` ignores it."""
    with suppress(OSError):
        (entry / _ORIGIN_FILE).unlink(missing_ok=True)
        entry.rmdir()


def _sweep_path(root: Path, name: str) -> Path:
    """Return the path of a visible folder strictly below the root. Raise InputError."""
    parts = PurePosixPath(name).parts
    if not parts or any(part.startswith((".", "/")) for part in parts):
        raise InputError(f"{name} is not a folder below {root}.")
    return _without_links(root, *parts)


def _without_links(top: Path, *parts: str) -> Path:
    path = top
    for part in parts:
        path /= part
        if os.path.islink(path):
            raise InputError(f"{path} is a symbolic link, so nothing was moved.")
    return path
