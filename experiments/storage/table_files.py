"""Tables in Parquet files, with checksums that detect damage.

Parquet's own checksums leave out page headers and the footer. So each file has a checksum of all
its other bytes, before the footer, where other readers skip it. This checksum shows that the file
is whole. Its digest, which is kept elsewhere, shows that it is the right one.

Tables are read and converted in the calling thread only. A thread of Arrow may release its last
buffer after the call has returned. If that buffer is Python's and the interpreter is exiting, the
process aborts or hangs: https://github.com/apache/arrow/issues/34314
"""

import hashlib
import zlib
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq

from experiments.errors import InputError
from experiments.storage.atomic_files import is_inside

_MARK = b"paxoscope-crc32:"
_CRC_BYTES = 4
_CHECKSUM_BLOCK_BYTES = len(_MARK) + _CRC_BYTES
"""The checksum block is `_MARK` and then the CRC-32 of the rest of the file."""


_TABLES_OF_ALL_RELEASES = ("timeline", "latency", "service", "counters", "events")
_ADDED_TABLES = ("phases", "placement")


class ResultsError(InputError):
    """A result folder cannot be read, or belongs to something else."""


def arrow(table: pd.DataFrame) -> pa.Table:
    """Return a table as `encode` takes it, without its index."""
    return pa.Table.from_pandas(table, preserve_index=False).replace_schema_metadata()


def to_pandas(table: pa.Table) -> pd.DataFrame:
    """Return a table as a data frame, without using Arrow's threads."""
    frame: pd.DataFrame = table.to_pandas(use_threads=False)
    return frame


def encode(table: pa.Table) -> bytes:
    """Return a table as a Parquet file with a checksum."""
    sink = pa.BufferOutputStream()
    pq.write_table(table, sink)
    content: bytes = sink.getvalue().to_pybytes()
    footer = _footer_offset(content)
    return b"".join([content[:footer], _MARK, _crc32(content), content[footer:]])


def digest(content: bytes) -> str:
    """Return 16 hexadecimal digits that identify a file, as `b2sum -l 64` prints them."""
    return hashlib.blake2b(content, digest_size=8).hexdigest()


def read_table(path: str | Path, folder: str | Path, expected: str = "") -> pa.Table:
    """Read a table below a folder as `read_file` does; raises ResultsError."""
    return parse(Path(path), read_file(Path(path), Path(folder), expected))


def read_file(path: Path, folder: Path, expected: str = "") -> bytes:
    """Read a Parquet file below a folder; raises ResultsError, also if the file is damaged.

    `expected` is its digest, if known. Links that lead out of the folder are not followed.
    """
    with reading(path):
        if not is_inside(path, folder):
            raise ValueError("leads out of the folder of its results")
        content = path.read_bytes()
        is_intact = digest(content) == expected if expected else _has_valid_checksum(content)
        if not is_intact:
            problem = "damaged or replaced" if expected else "damaged"
            how = "into a new folder" if path.parent == folder else "again, which repeats this run"
            raise ValueError(f"{problem}; restore it, or run the suite {how}")
    return content


def parse(path: Path, content: bytes, columns: Sequence[str] | None = None) -> pa.Table:
    """Return the table in a Parquet file, or only the given `columns` that exist."""
    with reading(path):
        with pq.ParquetFile(pa.BufferReader(content), pre_buffer=False) as file:
            table = file.read(columns, use_threads=False).replace_schema_metadata()
        table.validate(full=True)
    return table


@contextmanager
def reading(path: Path) -> Iterator[None]:
    """Turn the errors of a block that reads a file into a ResultsError of one line."""
    try:
        yield
    except (pa.ArrowException, OSError, ValueError, RecursionError) as error:
        reason = getattr(error, "strerror", None) or str(error).splitlines()[0]
        raise ResultsError(f"{path}: cannot be read: {reason}") from error


def _has_valid_checksum(content: bytes) -> bool:
    """Return whether a file matches its checksum. Other programs' files have none, and pass."""
    pages, mark, rest = content.rpartition(_MARK)
    if mark:
        checksum, footer = rest[:_CRC_BYTES], rest[_CRC_BYTES:]
        return _crc32(pages + footer) == checksum
    # Either the file never had a checksum, or the mark is damaged. Only in the second case is
    # there a gap the size of a checksum block between the last page and the footer.
    metadata: Any = pq.read_metadata(pa.BufferReader(content))
    if not metadata.num_row_groups or not metadata.num_columns:
        return True
    last = metadata.row_group(metadata.num_row_groups - 1).column(metadata.num_columns - 1)
    pages_end = (last.dictionary_page_offset or last.data_page_offset) + last.total_compressed_size
    has_damaged_checksum = _footer_offset(content) - pages_end == _CHECKSUM_BLOCK_BYTES
    return not has_damaged_checksum


def _footer_offset(content: bytes) -> int:
    """Return where the footer of a Parquet file begins.

    The footer is followed by 8 bytes: 4 with its length, and the 4 of the magic number.
    """
    return len(content) - 8 - int.from_bytes(content[-8:-4], "little")


def _crc32(content: bytes) -> bytes:
    return zlib.crc32(content).to_bytes(4, "little")


def digests_of(checksums: str | None) -> dict[str, str]:
    """Return the digest of each table that a run has, by name; "" if its release stored none."""
    entries = (entry.partition("=") for entry in (checksums or "").split())
    listed = {name: digest for name, _, digest in entries}
    names = (*_TABLES_OF_ALL_RELEASES, *(name for name in _ADDED_TABLES if name in listed))
    return {name: listed.get(name, "") for name in names}


def table_path(folder: Path, name: str, run_id: str) -> Path:
    """Return the file of a run's table in a result folder."""
    return folder / name / f"{run_id}.parquet"
