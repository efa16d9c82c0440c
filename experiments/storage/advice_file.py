"""Reads the answer that `paxoscope advise` has stored beside its runs."""

from pathlib import Path

import msgspec

from actors.notation.text_files import SIDE_FILE
from experiments.storage.importer.advice import advice_today
from experiments.storage.side_files import ADVICE_FILE
from experiments.storage.table_files import reading


def read_advice[T](folder: Path, kind: type[T]) -> T:
    """Return a folder's `ADVICE_FILE`, whichever release has stored it. Raise ResultsError."""
    path = folder / ADVICE_FILE
    with reading(path):
        return msgspec.json.decode(advice_today(SIDE_FILE.read(path)), type=kind)
