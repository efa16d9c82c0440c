"""Frees the name of a result folder that another program began, by renaming the folder."""

import itertools
import os
import re
from collections.abc import Collection
from contextlib import ExitStack, suppress
from pathlib import Path

from experiments.errors import InputError
from experiments.storage.notes import NOTES_FILE, read_notes, update_notes
from experiments.storage.record import Code
from experiments.storage.store import RUNS_FILE, SUITE_FILE, FolderInUse, code_of, lock, sweeps_in
from experiments.storage.table_files import ResultsError


def aside_path(folder: Path, code: Code, inputs: Collection[Path] = ()) -> Path:
    """Return a folder's new path, such as intro-1.2.0. Raise ResultsError if it cannot move.

    `inputs` are the files that the command reads.
    """
    if obstacle := _obstacle(folder, inputs):
        raise _refusal(folder, code, obstacle)
    # The release comes from a file that anyone may have written.
    release = code.release if re.fullmatch(r"[\w.+-]{1,30}", code.release) else "earlier"
    name = os.path.basename(os.path.abspath(folder))
    suffixes = itertools.chain([""], (f"-{number}" for number in itertools.count(2)))
    paths = (Path(os.path.normpath(folder / ".." / f"{name}-{release}{each}")) for each in suffixes)
    return next(path for path in paths if not os.path.lexists(path))


def set_aside(folder: Path, code: Code, inputs: Collection[Path] = ()) -> Path:
    """Rename a sweep's or a reproduction's folder, and return its new path. Raise ResultsError.

    The folder is judged again and renamed under its lock, because another command may have set it
    aside and begun a new one since the caller found `code` there.
    """
    try:
        with ExitStack() as locks:
            for each in dict.fromkeys([folder, *sweeps_in(folder)]):
                lock(each, locks)
            if code not in map(code_of, sweeps_in(folder)):
                raise FolderInUse.of(folder)
            path = aside_path(folder, code, inputs)
            folder.rename(path)
    except FileNotFoundError as error:
        raise FolderInUse.of(folder) from error
    except OSError as error:
        raise _refusal(folder, code, str(error.strerror).lower()) from error
    name = os.path.basename(os.path.abspath(folder))
    for notes in path.parent.glob(f"*/{NOTES_FILE}"):  # Its reruns keep their baseline.
        if read_notes(notes.parent).parent == name:
            with suppress(InputError, OSError):
                update_notes(notes.parent, parent=path.name)
    return path


def _obstacle(folder: Path, inputs: Collection[Path]) -> str:
    real_folder, sweeps = folder.resolve(), sweeps_in(folder)
    if Path.cwd().is_relative_to(real_folder):
        return "it holds the current folder"
    if folder.is_symlink():
        return "it is a symbolic link"
    # The new folder gets the suite, so a command may name the stored one.
    for path in inputs:
        # A link in the folder would move, and a link into it would break.
        places = {path.resolve(), path.parent.resolve() / path.name} - {real_folder / SUITE_FILE}
        if any(place.is_relative_to(real_folder) for place in places):
            return f"it holds {path}, which this command reads"
    for path in sorted(folder.rglob(RUNS_FILE)):
        if path.parent not in sweeps:
            return f"it holds another sweep, {path}"
    return ""


def _refusal(folder: Path, code: Code, obstacle: str) -> ResultsError:
    return ResultsError(
        f"{folder}: holds runs of {code.name}, and cannot be renamed ({obstacle}); "
        "choose another folder with --out"
    )
