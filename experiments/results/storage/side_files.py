"""Reads the optional JSON files beside a sweep's results. No run depends on them."""

import os
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

import msgspec

T = TypeVar("T")


def read_side_file(folder: Path, name: str, kind: type[T]) -> T | None:
    """Return a decoded file, or None if it is missing, damaged or a symbolic link."""
    path = os.path.join(folder, name)
    if os.path.isfile(path) and not os.path.islink(path):  # Reading a pipe would block.
        with suppress(OSError, ValueError, msgspec.DecodeError), open(path, "rb") as file:
            return msgspec.json.decode(file.read(), type=kind)
    return None
