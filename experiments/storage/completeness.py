"""Tells whether the command that writes a result folder has tried all its runs."""

import os
from pathlib import Path

from experiments.storage.progress_file import PROGRESS_FILE, UNFINISHED_FILE
from experiments.storage.reproduction_files import OPTIONS_FILE


def is_finished(folder: Path) -> bool:
    """Return False if the folder's sweep, or its reproduction, is running or stopped early."""
    parent = folder.resolve().parent
    commands = [folder, parent] if os.path.isfile(parent / OPTIONS_FILE) else [folder]
    marks = UNFINISHED_FILE, PROGRESS_FILE  # A killed sweep of an early release has only the last.
    return not any(os.path.isfile(command / mark) for command in commands for mark in marks)
