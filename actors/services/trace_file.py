"""Reads a *trace*: recorded requests, in a CSV file with the columns operation, key and size.

`trace_rows` parses the rows, and hashes their keys. This module collects them in a table, and
replaces the hashes by numbers from 0.

A trace may have many million rows, and many processes replay it. So the table of a large file is
stored in a temporary file, which all processes of this machine map into their memory.
"""

import hashlib
import os
import tempfile
from collections.abc import Callable
from contextlib import suppress
from functools import cache, lru_cache
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from actors import operating_system
from actors.notation.text_files import TRACE
from actors.plugins.user_code import file_version
from actors.protocols.request_batch import U32, Bytes, U32s
from actors.services.sampling import Hashes

REPEATED_REQUESTS_MAX = 200_000_000
"""Limits the memory of a trace whose rows stand for several requests each."""
SHARED_BYTES_MIN = 10_000_000
"""From this size on, a file's table is shared. Smaller files are read in less than a second."""


class Trace(NamedTuple):
    """The requests of a file, a row each."""

    operations: Bytes
    keys: U32s
    """Numbers from 0; equal keys have equal numbers."""
    value_bytes: U32s

    def take(self, rows: slice | NDArray[np.uint64]) -> Trace:
        """Return some rows. They are a copy unless `rows` is a slice."""
        return Trace(self.operations[rows], self.keys[rows], self.value_bytes[rows])


_ROW = np.dtype([("operation", np.uint8), ("key", U32), ("value_bytes", U32)])
_Table = NDArray[Any]
_FORMAT = 2
"""The version of shared tables. Raise it whenever parsing changes, so that none is reused."""


def read_trace(path: str) -> Trace:
    """Read a CSV file with the columns operation, key and size; raise ValueError if it is invalid.

    Keys are any text. They are replaced by numbers.
    """
    return _read(path, *file_version(path))


def largest_value(path: str) -> int:
    """Return the largest size in a trace, in bytes; raise ValueError if the trace is invalid."""
    return _largest_value(path, *file_version(path))


@cache
def _largest_value(path: str, size: int, modified_ns: int) -> int:
    return int(_read(path, size, modified_ns).value_bytes.max())


@lru_cache(maxsize=1)  # A sweep over several traces needs one at a time.
def _read(path: str, size: int, modified_ns: int) -> Trace:
    """Read a trace. Its size and time are arguments, so that the cache notices a changed file."""
    TRACE.check(size)
    if size < SHARED_BYTES_MIN:
        table = _parse(path, size)
    else:
        name = f"{_FORMAT} {Path(path).resolve()} {size} {modified_ns}"
        table = _load_or_store_shared(name, lambda: _parse(path, size))
    return Trace(table["operation"], table["key"], table["value_bytes"])


def _parse(path: str, size: int) -> _Table:
    # Importing PyArrow takes half a second, and browsers do not have it.
    from actors.services.trace_rows import ROW_BYTES_MIN, read_blocks  # noqa: PLC0415

    # Room for the most rows that the file could have. Pages that are never written take no memory.
    table = np.empty(size // ROW_BYTES_MIN + 1, _ROW)
    hashes = np.empty(len(table), np.uint64)
    counts: list[U32s] = []
    row_count = 0
    try:
        for block in read_blocks(path):
            block_rows = slice(row_count, row_count + len(block.keys))
            table["operation"][block_rows] = block.operations
            table["value_bytes"][block_rows] = block.value_bytes
            hashes[block_rows] = block.keys
            if block.counts is not None:
                counts.append(block.counts)
            row_count = block_rows.stop
    except OSError as error:
        raise ValueError(f"cannot be read: {error.strerror}") from error
    table = table[:row_count]
    _number_keys(hashes[:row_count], table["key"])
    del hashes  # The repeated rows need its memory.
    if counts:
        table = _repeat_rows(table, np.concatenate(counts))
    if not len(table):
        raise ValueError("must have at least one request")
    return table


def _repeat_rows(table: _Table, counts: U32s) -> _Table:
    requests = int(counts.sum(dtype=np.uint64))
    if requests > REPEATED_REQUESTS_MAX:
        raise ValueError(
            f"has {requests:,} requests according to its op_count column: must have at most "
            f"{REPEATED_REQUESTS_MAX:,}; replay a shorter trace"
        )
    return np.repeat(table, counts)


def _number_keys(hashes: Hashes, numbers: U32s) -> None:
    """Fill `numbers` with a number from 0 for each hash of a key. Equal hashes get the same."""
    distinct = _distinct_hashes(hashes)
    for start in range(0, len(hashes), _ROWS_AT_ONCE):
        block = hashes[start : start + _ROWS_AT_ONCE]
        order = np.argsort(block)  # To search in order is much faster.
        numbers[start + order] = np.searchsorted(distinct, block[order])


def _distinct_hashes(hashes: Hashes) -> Hashes:
    """Return the distinct hashes, sorted. Merging block by block avoids a copy of all hashes."""
    distinct = hashes[:0]
    start = 0
    while start < len(hashes):
        end = start + max(_ROWS_AT_ONCE, len(distinct))
        merged = np.concatenate((distinct, hashes[start:end]))
        merged.sort()
        differs_from_previous = np.concatenate(([True], merged[1:] != merged[:-1]))
        distinct = merged[differs_from_previous]
        start = end
    return distinct


_ROWS_AT_ONCE = 1 << 20


def _load_or_store_shared(name: str, parse: Callable[[], _Table]) -> _Table:
    """Return the shared table of this name. If there is none yet, `parse` and store it."""
    folder = Path(tempfile.gettempdir()) / f"paxoscope-traces-{os.getuid()}"
    path = folder / f"{hashlib.blake2b(name.encode(), digest_size=12).hexdigest()}.npy"
    with suppress(OSError, ValueError):
        return _load(path)
    table = parse()
    with suppress(OSError):  # Such as a full disk.
        folder.mkdir(mode=0o700, exist_ok=True)
        with tempfile.NamedTemporaryFile(dir=folder) as unfinished:
            np.save(unfinished, table)
            operating_system.sync(unfinished.fileno())
            os.link(unfinished.name, path)
        return _load(path)
    return table


def _load(path: Path) -> _Table:
    """Map a shared table into memory. Raise OSError if it is missing or another user's."""
    if path.stat().st_uid != os.getuid():
        raise PermissionError(path)
    table: _Table = np.load(path, mmap_mode="r")
    return table
