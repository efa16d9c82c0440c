"""Parses the CSV file of a trace, as people and their programs write it.

`read_blocks` has three steps, each with its section below:

- Layout: find the delimiter and the header, whose columns may have other names.
- Rows and cells: Arrow reads the rows in blocks, which become arrays of numbers.
- Errors: if a block is invalid, the slower `csv` module reads it again, to report the line.
"""

import csv
import json
import re
import shutil
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from itertools import islice
from tempfile import NamedTemporaryFile
from typing import NamedTuple, TextIO

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray
from pyarrow.csv import ConvertOptions, ParseOptions, ReadOptions, open_csv

from actors.notation.text_files import decode
from actors.protocols.config import REQUEST_BYTES_MAX
from actors.protocols.request_batch import U32, Bytes, U32s
from actors.services.kv_commands import Operation
from actors.services.sampling import Hashes, splitmix64

ROW_BYTES_MIN = len("get,,\n")


class Block(NamedTuple):
    """Some rows of a trace."""

    operations: Bytes
    keys: Hashes
    """64 random bits for each key. Of 10 million keys, two are equal with probability 3e-6."""
    value_bytes: U32s
    counts: U32s | None
    """How many requests each row stands for, if the file has a column for that."""


def read_blocks(path: str) -> Iterator[Block]:
    """Yield all rows in order, in blocks; raise ValueError with the line of an invalid row."""
    with open(path, "rb") as file:
        head = file.read(_HEAD_BYTES)
    encoding = json.detect_encoding(head)
    layout = _find_header(decode(head, errors="replace"))
    rows_done = 0
    try:
        with _in_utf_8(path, encoding) as plain_path:
            for block in _blocks(plain_path, layout):
                yield block
                rows_done += len(block.keys)
    except ValueError as error:  # Includes Arrow and codec errors.
        with open(path, encoding=encoding, errors="replace", newline="") as text:
            reason = _find_error(text, layout, rows_done) or f"cannot be read: {error}"
        raise ValueError(reason) from error
    pa.default_memory_pool().release_unused()


@contextmanager
def _in_utf_8(path: str, encoding: str) -> Iterator[str]:
    """Yield the path of a file, or of its copy in UTF-8.

    Arrow reads ahead in its own threads, so it gets no codec, file or handler of Python's. A thread
    that uses or releases one while the interpreter exits aborts the process.
    """
    if encoding.startswith("utf-8"):
        yield path
        return
    with NamedTemporaryFile("w", encoding="utf-8", prefix="paxoscope-") as copy:
        with open(path, encoding=encoding) as original:
            shutil.copyfileobj(original, copy)
        copy.flush()
        yield copy.name


def _blocks(path: str, layout: _Layout) -> Iterator[Block]:
    reader = open_csv(
        path,
        ReadOptions(column_names=layout.columns, skip_rows=layout.header_line),
        # Columns that are not read may contain line breaks.
        ParseOptions(delimiter=layout.delimiter, newlines_in_values=True),
        ConvertOptions(
            include_columns=layout.used, column_types=dict.fromkeys(layout.used, pa.string())
        ),
    )
    for cells in reader:
        try:
            block = _convert_columns(*cells.columns)
        except ValueError:  # Perhaps only because of rows whose cells are all empty.
            block = _convert_columns(*_without_empty_rows(cells).columns)
        yield block


# --- Layout ---------------------------------------------------------------------------------------

_COLUMNS = {
    "operation": ("op", "op_name", "op_type", "operation_type", "command", "cmd"),
    "key": ("key_name", "key_id", "anonymized_key"),
    "size": ("value_size", "value_bytes", "value_length", "value_len", "size_bytes"),
    "op_count": (),
}
"""The columns that are read, and their other names."""
_REQUIRED = ("operation", "key", "size")
_TWITTER_COLUMNS = ["time", "key", "key_size", "size", "client", "operation", "ttl"]
_TWITTER_ROW = re.compile(r"\d+,[^,]+,\d+,\d+,\d+,[a-z]+,\d+\s*")
"""The cache traces of Twitter have no header."""
_HEADER_LINE_MAX = 50
_HEAD_BYTES = 1 << 16


class _Layout(NamedTuple):
    """How the rows of a file are written."""

    delimiter: str
    columns: list[str]
    """The name of each column: its key in `_COLUMNS`, or a placeholder if it is not read."""
    header_line: int
    """Number of the line with the names, from 1; 0 if there is none."""

    @property
    def used(self) -> list[str]:
        """The columns that are read, in the order of `_COLUMNS`."""
        return [name for name in _COLUMNS if name in self.columns]


def _find_header(head: str) -> _Layout:
    """Find the line with the names of the columns, in any order and among others."""
    # If no line has all columns, the error is about the line that has the most.
    problem = _NO_HEADER
    most_required = 0
    for number, line in enumerate(head.split("\n")[:_HEADER_LINE_MAX], 1):
        if number == 1 and _TWITTER_ROW.fullmatch(line):
            return _Layout(",", _TWITTER_COLUMNS, 0)
        for delimiter in ",;\t|":
            cells = next(csv.reader([f"{line}\n"], delimiter=delimiter, skipinitialspace=True), [])
            columns = _name_columns(cells)
            missing = [name for name in _REQUIRED if name not in columns]
            if len(missing) < len(_REQUIRED) and len(cells) > 1 and "\n" in cells[-1]:
                raise ValueError(f"line {number}: a column name {_LINE_BREAK}")
            if not missing:
                _check_distinct(cells, columns, number)
                return _Layout(delimiter, columns, number)
            required_present = len(_REQUIRED) - len(missing)
            if len(cells) > 1 and required_present > most_required:
                most_required = required_present
                problem = (
                    f"line {number}: has no column {' and no column '.join(missing)}; "
                    f"rename the right one of {_quote(', '.join(cells))}, or add it"
                )
    raise ValueError(problem)


_NO_HEADER = (
    "must be a CSV file that begins with the column names operation,key,size; "
    "a spreadsheet must be saved as CSV UTF-8"
)


def _name_columns(cells: Sequence[str]) -> list[str]:
    """Return the key in `_COLUMNS` that each cell of a header means, or else a placeholder.

    An alias counts only if no cell has the key itself.
    """
    written = [re.sub(r"[ _-]", "", cell.strip().lower()) for cell in cells]
    meanings: dict[str, str] = {}
    for name, aliases in _COLUMNS.items():
        has_own_name = name.replace("_", "") in written
        for spelling in [name] if has_own_name else aliases:
            meanings[spelling.replace("_", "")] = name
    return [meanings.get(cell, f"other {index}") for index, cell in enumerate(written)]


def _check_distinct(cells: Sequence[str], columns: Sequence[str], line: int) -> None:
    for name in _COLUMNS:
        duplicates = [
            cell.strip() for cell, column in zip(cells, columns, strict=True) if column == name
        ]
        if len(duplicates) > 1:
            instead = f"{len(duplicates)}: {', '.join(duplicates)}"
            raise ValueError(f"line {line}: must have one column {name}, not {instead}")


# --- Rows -----------------------------------------------------------------------------------------


def _convert_columns(
    operations: pa.StringArray,
    keys: pa.StringArray,
    sizes: pa.StringArray,
    counts: pa.StringArray | None = None,
) -> Block:
    codes = _translate(operations, _parse_operation).astype(np.uint8)
    repeats = None if counts is None else _translate(counts, _parse_count).astype(U32)
    return Block(codes, _hash_texts(_normalize_keys(keys)), _parse_sizes(sizes, codes), repeats)


def _parse_sizes(sizes: pa.StringArray, codes: Bytes) -> U32s:
    """Return the sizes as numbers: by Arrow if all are plain, and otherwise cell by cell."""
    with suppress(pa.ArrowInvalid):
        numbers: U32s = sizes.cast(pa.uint32()).to_numpy()
        if numbers.max(initial=0) <= REQUEST_BYTES_MAX:
            return numbers
    parsed = _translate(sizes, _parse_size)
    if (parsed[np.isin(codes, _WRITES)] == _NO_SIZE).any():
        raise ValueError("a value has no size")
    return np.maximum(parsed, 0).astype(U32)


def _translate(texts: pa.StringArray, translation: Callable[[str], int]) -> NDArray[np.int64]:
    """Return the `translation` of each text. It is called once for each distinct text."""
    encoded = texts.dictionary_encode()
    numbers = np.array([translation(text) for text in encoded.dictionary.to_pylist()], np.int64)
    rows: NDArray[np.int32] = encoded.indices.to_numpy()
    return numbers[rows]


def _without_empty_rows(block: pa.RecordBatch) -> pa.RecordBatch:
    text = pc.binary_join_element_wise(*block.columns, "")
    return block.filter(pc.not_equal(pc.utf8_trim_whitespace(text), ""))


# --- Cells ----------------------------------------------------------------------------------------

_REPLAYED = {
    **dict.fromkeys(("get", "gets", "get_lease", "read"), Operation.GET),
    **dict.fromkeys(("put", "set", "set_lease", "write", "insert", "update"), Operation.PUT),
    # A trace does not record whether their conditions held.
    **dict.fromkeys(("add", "replace", "cas"), Operation.PUT),
    **dict.fromkeys(("delete", "del", "remove"), Operation.DELETE),
    **dict.fromkeys(("exchange", "getset"), Operation.EXCHANGE),
}
"""The operations by their names in memcached, Redis, CacheLib and YCSB."""
_WRITES = (Operation.PUT, Operation.EXCHANGE)
_NO_SIZE = -1
_AMBIGUOUS_SIZE = re.compile(r"[1-9][0-9]{0,2}[.,][0-9]{3}")
"""A size such as 1.000, in which the separator may mark thousands or decimals."""
_PADDING = ' \t\xa0"'


def _parse_operation(text: str) -> int:
    """Return the code of an operation."""
    name = text.strip(_PADDING).lower()
    if name not in _REPLAYED:
        raise ValueError(
            f"operation = {_quote(text)} must be get, put, delete or exchange; replace it with "
            "one of these, or remove its rows"
        )
    return _REPLAYED[name]


def _parse_count(text: str) -> int:
    """Return how many requests a row stands for."""
    match = re.fullmatch(r"([0-9]{1,9})(?:[.,]00?)?", text.strip(_PADDING))
    if not match:
        raise ValueError(f"op_count = {_quote(text)} must be a whole number of requests")
    return int(match[1])


def _parse_size(text: str) -> int:
    """Return a number of bytes, or `_NO_SIZE` for an empty cell."""
    digits = "".join(text.strip(_PADDING).split())
    if not digits:
        return _NO_SIZE
    if _AMBIGUOUS_SIZE.fullmatch(digits):
        decimal = re.sub("[.,]", ".", digits)
        whole = re.sub("[.,]", "", digits)
        raise ValueError(
            f"size = {_quote(text)} may be {decimal} or {whole}: write it without a separator"
        )
    try:
        number = float(digits.replace(",", "."))
    except ValueError:
        number = -1.0
    if not (number.is_integer() and 0 <= number <= REQUEST_BYTES_MAX):
        raise ValueError(
            f"size = {_quote(text)} must be a whole number from 0 to {REQUEST_BYTES_MAX:,}"
        )
    return int(number)


def _quote(text: str) -> str:
    return repr(text if len(text) <= 60 else f"{text[:60]}...")


def _normalize_keys(keys: pa.StringArray) -> pa.StringArray:
    """Remove what differs between programs: spaces and quotes around keys, and composed letters."""
    _, _, text = keys.buffers()
    characters = np.frombuffer(text or b"", np.uint8)
    if ((characters > ord('"')) & (characters <= ord("~"))).all():
        return keys  # Plain ASCII, without spaces and quotes.
    if (characters == ord("\n")).any():
        raise ValueError("a key has a line break")
    return pc.utf8_normalize(pc.utf8_trim(keys, _PADDING), "NFC")


def _hash_texts(texts: pa.StringArray) -> Hashes:
    """Return a hash of each text. Each round mixes 8 more bytes into all hashes at once."""
    _, offsets, characters = texts.buffers()
    # Arrow stores all characters in one buffer, and the start of each text as 4 bytes in another.
    starts = np.frombuffer(offsets, np.int32, len(texts) + 1, 4 * texts.offset)
    flat = np.concatenate((np.frombuffer(characters or b"", np.uint8), np.zeros(8, np.uint8)))
    # A view in which a 64-bit number begins at each byte.
    windows: Hashes = np.ndarray(len(flat) - 7, "<u8", flat, 0, (1,))
    # The texts that are not finished: their rows, where they continue, and their remaining bytes.
    rows = np.arange(len(texts))
    positions = starts[:-1]
    bytes_left = np.diff(starts)
    hashes = splitmix64(bytes_left.astype(np.uint64))
    while len(rows):
        # The last window of a text reaches into the next text. The shift drops those bits.
        unused_bits = np.maximum(0, 64 - 8 * bytes_left).astype(np.uint64)
        hashes[rows] = splitmix64(hashes[rows] ^ (windows[positions] << unused_bits))
        is_unfinished = bytes_left > 8
        rows = rows[is_unfinished]
        positions = positions[is_unfinished] + 8
        bytes_left = bytes_left[is_unfinished] - 8
    return hashes


# --- Errors ---------------------------------------------------------------------------------------


def _find_error(file: TextIO, layout: _Layout, rows: int) -> str:
    """Return what is wrong with the first invalid row after the first `rows`, and its line."""
    lines = iter(partial(file.readline, _LINE_MAX), "")
    reader = csv.reader(islice(lines, layout.header_line, None), delimiter=layout.delimiter)
    with suppress(csv.Error):  # Arrow accepts longer cells.
        deque(islice(reader, rows), maxlen=0)  # Skips the valid rows.
    while True:
        line = layout.header_line + reader.line_num + 1
        try:
            _check_row(next(reader), layout)
        except StopIteration:
            return ""
        except csv.Error:
            return f"line {line}: has an unclosed quote, or a cell that is too long"
        except ValueError as error:
            return f"line {line}: {error}"


_LINE_MAX = 1 << 20
"""Arrow refuses longer rows, too."""
_LINE_BREAK = "has a line break between quotes; remove the line break, or a stray quote"


def _check_row(cells: list[str], layout: _Layout) -> None:
    columns = layout.columns
    if not any(map(str.strip, cells)):
        if len(cells) in (0, len(columns)):
            return
        raise ValueError("has only spaces or separators; remove it")
    if len(cells) != len(columns):
        model_line = max(1, layout.header_line)
        wrong_count = f"must have {len(columns)} cells like line {model_line}, not {len(cells)}"
        has_line_break = any("\n" in cell for cell in cells)
        raise ValueError(f"{wrong_count}; is a quote unclosed?" if has_line_break else wrong_count)
    row = dict(zip(columns, cells, strict=True))
    for name in layout.used:
        if "\n" in row[name]:
            raise ValueError(f"{name} = {_quote(row[name])} {_LINE_BREAK}")
        if "\N{REPLACEMENT CHARACTER}" in row[name]:
            raise ValueError(f"{name} = {_quote(row[name])} is not UTF-8: save the file as UTF-8")
    operation = _parse_operation(row["operation"])
    size = _parse_size(row["size"])
    if operation in _WRITES and size == _NO_SIZE:
        raise ValueError("size = '' must be the size of the value in bytes")
    if "op_count" in row:
        _parse_count(row["op_count"])
