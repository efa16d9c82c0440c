"""Finds the unfinished folders that have no record to say so."""

from collections.abc import Collection
from pathlib import Path

from experiments.storage.importer.records import UNFINISHED_FILE
from experiments.storage.store import stored_record, sweeps_in


def is_marked_unfinished(root: Path, name: str, files: Collection[str]) -> bool:
    """Return whether a sweep or a reproduction below `root` has a mark that no record overrides.

    `files` are the names of its files. Most folders need no I/O, so a page can ask about thousands.
    """
    if UNFINISHED_FILE not in files:
        return False
    return not all(map(stored_record, sweeps_in(root / name) or [root / name]))
