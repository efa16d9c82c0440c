"""Frees the name of a result folder that another program began, by renaming the folder."""

import itertools
import os
import re
from contextlib import ExitStack, suppress
from pathlib import Path

from experiments.errors import InputError
from experiments.storage.notes import NOTES_FILE, read_notes, update_notes
from experiments.storage.record import Code
from experiments.storage.store import lock, sweeps_in
from experiments.storage.table_files import ResultsError


def aside_path(folder: Path, code: Code) -> Path:
    """Return a folder's new path, such as intro-1.2.0. Raise ResultsError if it cannot move."""
    if obstacle := _obstacle(folder):
        raise _refusal(folder, code, obstacle)
    # The release comes from a file that anyone may have written.
    release = code.release if re.fullmatch(r"[\w.+-]{1,30}", code.release) else "earlier"
    name = os.path.basename(os.path.abspath(folder))
    suffixes = itertools.chain([""], (f"-{number}" for number in itertools.count(2)))
    paths = (Path(os.path.normpath(folder / ".." / f"{name}-{release}{each}")) for each in suffixes)
    return next(path for path in paths if not os.path.lexists(path))


def set_aside(folder: Path, code: Code) -> Path:
    """Rename a sweep's or a reproduction's folder, and return its new path. Raise ResultsError."""
    path = aside_path(folder, code)
    try:
        with ExitStack() as locks:
            for sweep in sweeps_in(folder):  # Another release may still be writing.
                lock(sweep, locks)
        folder.rename(path)
    except OSError as error:
        raise _refusal(folder, code, str(error.strerror).lower()) from error
    name = os.path.basename(os.path.abspath(folder))
    for notes in path.parent.glob(f"*/{NOTES_FILE}"):  # Its reruns keep their baseline.
        if read_notes(notes.parent).parent == name:
            with suppress(InputError, OSError):
                update_notes(notes.parent, parent=path.name)
    return path


def _obstacle(folder: Path) -> str:
    if Path.cwd().is_relative_to(folder.resolve()):
        return "it holds the current folder"
    if folder.is_symlink():
        return "it is a symbolic link"
    return ""


def _refusal(folder: Path, code: Code, obstacle: str) -> ResultsError:
    return ResultsError(
        f"{folder}: holds runs of {code.name}, and cannot be renamed ({obstacle}); "
        "choose another folder with --out"
    )
