"""Tells whether the command that writes a result folder has tried all its runs."""

import os
from pathlib import Path

PROGRESS_FILE = "progress.json"
UNFINISHED_FILE = ".unfinished"
"""See `progress_file`, which writes both."""

REPRODUCTION_MARK = "kind.json"
"""The file by which a folder is known as a reproduction, whose command runs its subfolders."""


def is_finished(folder: Path) -> bool:
    """Return False if the folder's sweep, or its reproduction, is running or stopped early."""
    parent = folder.resolve().parent
    commands = [folder, parent] if os.path.isfile(parent / REPRODUCTION_MARK) else [folder]
    marks = UNFINISHED_FILE, PROGRESS_FILE  # A killed sweep of an early release has only the last.
    return not any(os.path.isfile(command / mark) for command in commands for mark in marks)
