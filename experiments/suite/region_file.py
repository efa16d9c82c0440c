"""Reads round trips between regions from a CSV file, as cloud measurements publish them.

The file is a matrix, whole or triangular, or has a row for each pair. Its content becomes the value
of the setting `regions`. So a run does not depend on the file, and no other machine needs it.
"""

import csv
import io
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import combinations, zip_longest
from statistics import fmean
from typing import NamedTuple

from actors.operating_system import expand_home
from actors.plugins import spelling
from actors.protocols.clients.regions import ROUND_TRIP_MS_MAX
from experiments.suite.toml_text import decode

FILE_BYTES_MAX = 1_000_000
"""Enough for a matrix of 300 regions."""

ASYMMETRY_MAX = 2
NOISE_MS = 10
"""Two directions that differ by more than this factor, and this time, are not one round trip."""

_SETTING = re.compile(r"(.+\.(?:csv|tsv|txt))\s*(?::(.*))?", re.IGNORECASE | re.DOTALL)
_HOW_TO_CHOOSE = "choose regions after the name of the file, as in FILE.csv: paris, tokyo, ohio"


def expand(setting: str) -> str:
    """Return the table of round trips if a value of `regions` names a file, or else the value.

    "FILE.csv: a, b, c" selects these regions, in this order. Raise ValueError.
    """
    if not (match := _SETTING.fullmatch(setting.strip())):
        return setting
    path, selection = match.groups()
    table = _find_table(_read_text(path))
    names = _choose(selection, table) if selection else _all_regions(table)
    if len(names) < 2:
        raise ValueError("must have at least two regions")
    return ", ".join(
        f"{one} {other} {spelling.format_number(_round_trip_ms(table, one, other))}"
        for one, other in combinations(names, 2)
    )


class _Cell(NamedTuple):
    """A round trip as it is written."""

    line: int
    text: str
    unit: str
    """Applies if the text has no unit."""


class _Table(NamedTuple):
    """The regions of a file in their order, and its cells by source and destination."""

    names: Sequence[str]
    cells: Mapping[tuple[str, str], _Cell]
    doubtful_names: Mapping[str, str] = {}
    """The names that may not be regions, such as a column of averages, each with the reason."""


# --- Regions --------------------------------------------------------------------------------------


def _all_regions(table: _Table) -> Sequence[str]:
    if table.doubtful_names:
        problem = next(iter(table.doubtful_names.values()))
        raise ValueError(f"{problem}: remove it, or {_HOW_TO_CHOOSE}")
    return table.names


def _choose(text: str, table: _Table) -> Sequence[str]:
    """Return the regions of a table that a text lists, separated by commas. Raise ValueError."""
    wanted = [_name(item) for item in text.split(",") if item.strip()]
    names = [spelling.find_name(name, table.names) for name in wanted]
    for name in names:
        if name not in table.names:
            hint = spelling.did_you_mean(name, table.names) or f"; it has {', '.join(table.names)}"
            raise ValueError(f"has no region {name}{hint}")
        if names.count(name) > 1:
            raise ValueError(f"{name} is chosen twice")
    return names


def _round_trip_ms(table: _Table, one: str, other: str) -> float:
    """Return the mean of both directions. Some triangular matrices are filled up with zeros."""
    cells = [table.cells[ends] for ends in ((one, other), (other, one)) if ends in table.cells]
    times_ms = [time_ms for time_ms in map(_milliseconds, cells) if time_ms != 0]
    if not times_ms:
        raise ValueError(
            f"has no round trip between {one} and {other}: add it, or {_HOW_TO_CHOOSE}"
        )
    shorter_ms = min(times_ms)
    longer_ms = max(times_ms)
    if longer_ms > ASYMMETRY_MAX * shorter_ms and longer_ms > shorter_ms + NOISE_MS:
        there, back = cells
        raise ValueError(
            f"lines {there.line} and {back.line}: {there.text!r} and {back.text!r} differ too much "
            f"to be the round trip between {one} and {other}; remove one of them"
        )
    return round(fmean(times_ms), 6)


# --- Layout ---------------------------------------------------------------------------------------

_Rows = Sequence[tuple[int, list[str]]]
"""The number of each line that is not empty, and its cells without the empty ones at the end."""

_HEADER_ROWS_MAX = 50


def _read_text(path: str) -> str:
    try:
        with expand_home(path).open("rb") as file:
            content = file.read(FILE_BYTES_MAX + 1)
    except OSError as error:
        raise ValueError(f"cannot be read: {error.strerror}") from error
    if len(content) > FILE_BYTES_MAX:
        raise ValueError(f"must have at most {FILE_BYTES_MAX:,} bytes")
    return spelling.plain(decode(content, save_as="CSV UTF-8"))


def _find_table(text: str) -> _Table:
    for read in (_find_matrix, _find_pairs):
        for delimiter in "\t;|,":  # Commas come last, because they are also decimal marks.
            with suppress(csv.Error):
                if table := read(list(_rows(text, delimiter))):
                    return table
    raise ValueError(
        "must be a CSV file with the names of the regions in its first row and first column, "
        "or with two regions and their round trip in each row"
    )


def _rows(text: str, delimiter: str) -> Iterator[tuple[int, list[str]]]:
    reader = csv.reader(io.StringIO(text, newline=None), delimiter=delimiter, skipinitialspace=True)
    for row in reader:
        cells = [cell.strip() for cell in row]
        while cells and not cells[-1]:
            cells.pop()
        if cells:
            yield reader.line_num, cells


def _find_matrix(rows: _Rows) -> _Table | None:
    """Return the matrix below the first row whose names are those of later rows."""
    for index, (_, header) in enumerate(rows[:_HEADER_ROWS_MAX]):
        body = [(line, row) for line, row in rows[index + 1 :] if not row[0].startswith("#")]
        sources = {_name(row[0]) for _, row in body} - {""}
        has_times = any(_is_time(title) for title in header[1:])
        names_a_source = any(_name(title) in sources for title in header[1:])
        if names_a_source and not has_times:
            if _name(header[0]) in sources:  # R writes no cell above the names of the rows.
                header.insert(0, "")
            cells_above = [cell for _, row in rows[:index] for cell in row]
            return _read_matrix(header[1:], body, _unit([*cells_above, header[0]]))
    return None


def _read_matrix(header: Sequence[str], body: _Rows, unit: str) -> _Table:
    """Return a matrix, given the titles of its columns, and rows that begin with their name."""
    columns = [_name(title) for title in header]
    # A single cell is a footnote, or a row of a triangular matrix without round trips.
    body = [(line, row) for line, row in body if len(row) > 1 or _name(row[0]) in columns]
    sources = [_name(row[0]) for _, row in body]
    remark_columns = {
        name
        for index, name in enumerate(columns, 1)
        if name not in sources and not _column_has_times(body, index)
    }
    columns = [name for name in columns if name not in remark_columns]
    cells: dict[tuple[str, str], _Cell] = {}
    for source, (line, row) in zip(sources, body, strict=True):
        for title, text in zip_longest(header, row[1:], fillvalue=""):
            if not _is_missing(text) and _name(title) not in remark_columns:
                _add(cells, source, _name(title), _Cell(line, text, _unit([title], unit)))
    # The first region of a triangular matrix may have a row but no column.
    in_order = columns + sources if sources[0] in columns else sources + columns
    names = [name for name in dict.fromkeys(in_order) if name]
    is_triangular = not any(one == other or (other, one) in cells for one, other in cells)
    return _Table(names, cells, _doubtful_names(columns, sources, is_triangular=is_triangular))


def _column_has_times(body: _Rows, index: int) -> bool:
    return any(_is_time(row[index]) for _, row in body if index < len(row))


def _doubtful_names(
    columns: Sequence[str], rows: Sequence[str], *, is_triangular: bool
) -> dict[str, str]:
    """Return the columns without a row and the rows without a column, each with that reason."""
    # Without its diagonal, a triangular matrix lacks one row and one column.
    unmatched_max = 1 if is_triangular else 0
    without_row = [name for name in columns if name and name not in rows]
    without_column = [name for name in rows if name and name not in columns]
    reasons: dict[str, str] = {}
    if len(without_row) > unmatched_max:
        reasons |= {name: f"the column {name} has no row" for name in without_row}
    if len(without_column) > unmatched_max:
        reasons |= {name: f"the row {name} has no column" for name in without_column}
    return reasons


def _find_pairs(rows: _Rows) -> _Table | None:
    """Return the table of rows with two regions and a round trip, below any header."""
    for index, (_, row) in enumerate(rows[:_HEADER_ROWS_MAX]):
        if [_is_time(cell) for cell in row] == [False, False, True]:
            cells_above = [cell for _, header in rows[:index] for cell in header]
            return _read_pairs(rows[index:], _unit(cells_above))
    return None


def _read_pairs(body: _Rows, unit: str) -> _Table:
    cells: dict[tuple[str, str], _Cell] = {}
    for line, row in body:
        if len(row) > 3:
            raise ValueError(f"line {line}: must have two regions and one round trip")
        if len(row) == 3 and not _is_missing(row[2]):
            source, target, text = row
            _add(cells, _name(source), _name(target), _Cell(line, text, unit))
    names = dict.fromkeys(name for ends in cells for name in ends)
    return _Table(list(names), cells)


def _add(cells: dict[tuple[str, str], _Cell], source: str, target: str, cell: _Cell) -> None:
    if not (source and target):
        raise ValueError(f"line {cell.line}: {cell.text!r} must be between two named regions")
    if (source, target) in cells:
        raise ValueError(f"line {cell.line}: has a second round trip from {source} to {target}")
    cells[source, target] = cell


# --- Cells ----------------------------------------------------------------------------------------

_UNITS = {
    **{unit: unit for unit in ("ns", "us", "ms", "s")},
    "\u03bcs": "us",
    "microseconds": "us",
    "milliseconds": "ms",
    "seconds": "s",
    "sec": "s",
}
_BEFORE_UNIT = r"[(\[]|\bin |(?:rtt|trip|latency|ping|delay|time|avg|mean|median|p50)_"
"""What precedes a unit in a title. An underscore alone is not enough: east_us is a region."""
_UNIT = re.compile(rf"(?:{_BEFORE_UNIT})({'|'.join(_UNITS)})(?:[)\]]|$|(?=[ ,.]))")
_ONE_WAY = re.compile(r"\bone[ _-]?way", re.IGNORECASE)
_AWS_REGION = re.compile(r"(?<![\w-])[a-z]{2}(?:-[a-z]+)+-\d(?![\w-])")
_AMBIGUOUS = re.compile(r"[1-9],\d{3}(?![\d.])")
"""A number such as 1,234, whose comma may separate thousands or decimals."""


def _name(text: str) -> str:
    """Return the name of a region as one word: east-us for East US, or the code of AWS in it."""
    text = _UNIT.sub("", text).lower()
    code = _AWS_REGION.search(text)
    return code[0] if code else "-".join(re.findall(r"\w+", text))


def _unit(titles: Sequence[str], default: str = "ms") -> str:
    """Return the unit that the last of these titles names, as in "RTT (ms)" or "rtt_us"."""
    for title in titles:
        if _ONE_WAY.search(title):
            raise ValueError(f"{title!r}: must have round-trip times, not one-way delays")
    units = [unit for title in titles for unit in _UNIT.findall(title)]
    return _UNITS[units[-1]] if units else default


def _is_missing(text: str) -> bool:
    return text.lower().strip("-#") in ("", "n/a", "na", "nan", "null", "none", "x")


def _is_time(text: str) -> bool:
    return spelling.is_number(text) or spelling.is_number(text.replace(",", "."))


def _milliseconds(cell: _Cell) -> float:
    where = f"line {cell.line}: {cell.text!r}"
    if _AMBIGUOUS.match(cell.text):
        decimal = cell.text.replace(",", ".")
        whole = cell.text.replace(",", "")
        raise ValueError(f"{where} may be {decimal} or {whole}: write it without a comma")
    text = cell.text if "." in cell.text else cell.text.replace(",", ".")
    has_unit = text[-1].isalpha()
    if not has_unit:
        text = f"{text} {cell.unit}"
    with suppress(ValueError):
        number = spelling.parse_number(text, "ms")
        if 0 <= number <= ROUND_TRIP_MS_MAX:
            return number
    raise ValueError(f"{where} must be a round trip from 0 to {ROUND_TRIP_MS_MAX:,} ms")
