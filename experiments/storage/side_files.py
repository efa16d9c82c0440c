"""Reads the JSON files beside results. No run depends on them."""

import os
from contextlib import suppress
from pathlib import Path

import msgspec

from actors.notation.text_files import SIDE_FILE
from experiments.storage.table_files import ResultsError, reading

ADVICE_FILE = "advice.json"
"""The recommendation that `paxoscope advise` stores beside its runs."""


def read_side_file[T](folder: Path, name: str, kind: type[T]) -> T | None:
    """Return a decoded file, or None if it is missing, damaged or a symbolic link."""
    path = os.path.join(folder, name)
    if os.path.isfile(path) and not os.path.islink(path):  # Reading a pipe would block.
        with suppress(ResultsError):
            return read_json(Path(path), kind)
    return None


def read_json[T](path: Path, kind: type[T]) -> T:
    """Return what a JSON file stores. Raise ResultsError."""
    with reading(path):
        return msgspec.json.decode(SIDE_FILE.read(path), type=kind)
