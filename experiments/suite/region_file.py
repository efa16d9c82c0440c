"""Reads round-trip times between regions from a CSV file, as cloud measurements publish them.

The file has one of two layouts, perhaps below some lines of titles:

    a matrix, whole or triangular        a row for each pair
           paris  tokyo  ohio            paris  tokyo  220
    paris         220    95              paris  ohio   95
    tokyo                140             tokyo  ohio   140

`expand` turns either into "paris tokyo 220, paris ohio 95, tokyo ohio 140", in milliseconds. That
becomes the value of the setting `regions`, so no other machine needs the file.

The sections below select the regions, detect the layout, and parse single cells, in this order.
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
"""The round trips from a to b and from b to a may differ by at most this factor."""

NOISE_MS = 10
"""Round trips in both directions may always differ by this much, whatever their ratio."""

_FILE_AND_SELECTION = re.compile(r"(.+\.(?:csv|tsv|txt))\s*(?::(.*))?", re.IGNORECASE | re.DOTALL)
_HOW_TO_CHOOSE = "choose regions after the name of the file, as in FILE.csv: paris, tokyo, ohio"


def names_file(setting: str) -> bool:
    """Return whether a value of `regions` names a file."""
    return bool(_FILE_AND_SELECTION.fullmatch(setting.strip()))


def expand(setting: str) -> str:
    """Return the table of round trips if a value of `regions` names a file, or else the value.

    "FILE.csv: a, b, c" selects these regions, in this order. Raise ValueError.
    """
    if not (match := _FILE_AND_SELECTION.fullmatch(setting.strip())):
        return setting
    path, selection = match.groups()
    table = _find_table(_read_text(path))
    names = _select_regions(selection, table) if selection else _select_all_regions(table)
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


def _select_all_regions(table: _Table) -> Sequence[str]:
    if table.doubtful_names:
        problem = next(iter(table.doubtful_names.values()))
        raise ValueError(f"{problem}: remove it, or {_HOW_TO_CHOOSE}")
    return table.names


def _select_regions(text: str, table: _Table) -> Sequence[str]:
    """Return the regions of a table that a text lists, separated by commas. Raise ValueError."""
    wanted = [_region_name(item) for item in text.split(",") if item.strip()]
    names = [spelling.find_name(name, table.names) for name in wanted]
    for name in names:
        if name not in table.names:
            hint = spelling.did_you_mean(name, table.names) or f"; it has {', '.join(table.names)}"
            raise ValueError(f"has no region {name}{hint}")
        if names.count(name) > 1:
            raise ValueError(f"{name} is chosen twice")
    return names


def _round_trip_ms(table: _Table, one: str, other: str) -> float:
    """Return the round trip between two regions: the mean of the directions that the table has.

    A zero counts as missing, because some triangular matrices are filled up with zeros.
    """
    cells = [table.cells[pair] for pair in ((one, other), (other, one)) if pair in table.cells]
    times_ms = [time_ms for time_ms in map(_parse_round_trip_ms, cells) if time_ms != 0]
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

_HEADER_ROWS_MAX = 50
"""A table must begin within so many rows."""


class _Row(NamedTuple):
    """A line of the file that is not empty: its number, and its cells up to the last with text."""

    line: int
    cells: list[str]


_Rows = Sequence[_Row]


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
    """Try both layouts with each delimiter, and return the first table found. Raise ValueError."""
    for find_layout in (_find_matrix, _find_pairs):
        for delimiter in "\t;|,":  # Commas come last, because they are also decimal marks.
            with suppress(csv.Error):
                rows = list(_split_rows(text, delimiter))
                if table := find_layout(rows):
                    return table
    raise ValueError(
        "must be a CSV file with the names of the regions in its first row and first column, "
        "or with two regions and their round trip in each row"
    )


def _split_rows(text: str, delimiter: str) -> Iterator[_Row]:
    reader = csv.reader(io.StringIO(text, newline=None), delimiter=delimiter, skipinitialspace=True)
    for row in reader:
        cells = [cell.strip() for cell in row]
        while cells and not cells[-1]:
            cells.pop()
        if cells:
            yield _Row(reader.line_num, cells)


def _find_matrix(rows: _Rows) -> _Table | None:
    """Return the matrix in these rows, if there is one.

    Its header is the first row that has no times, and names a region with which a later row begins.
    """
    for index, candidate in enumerate(rows[:_HEADER_ROWS_MAX]):
        header = candidate.cells
        body = [row for row in rows[index + 1 :] if not row.cells[0].startswith("#")]
        row_names = {_region_name(row.cells[0]) for row in body} - {""}
        has_times = any(_is_time(title) for title in header[1:])
        names_a_row = any(_region_name(title) in row_names for title in header[1:])
        if names_a_row and not has_times:
            if _region_name(header[0]) in row_names:  # The language R writes no corner cell.
                header.insert(0, "")
            corner, *column_titles = header
            cells_above = [cell for row in rows[:index] for cell in row.cells]
            return _read_matrix(column_titles, body, _unit_in_titles([*cells_above, corner]))
    return None


def _read_matrix(column_titles: Sequence[str], body: _Rows, default_unit: str) -> _Table:
    """Return a matrix, given the titles of its columns, and rows that begin with their name."""
    column_names = [_region_name(title) for title in column_titles]
    # A row with a single cell is a footnote, unless it is the empty row of a triangular matrix.
    body = [row for row in body if len(row.cells) > 1 or _region_name(row.cells[0]) in column_names]
    row_names = [_region_name(row.cells[0]) for row in body]
    # A column that has no times, and no row of the same name, holds remarks and is ignored.
    comment_columns = {
        name
        for index, name in enumerate(column_names, 1)
        if name not in row_names and not _column_has_times(body, index)
    }
    column_names = [name for name in column_names if name not in comment_columns]

    cells: dict[tuple[str, str], _Cell] = {}
    for source, row in zip(row_names, body, strict=True):
        for title, text in zip_longest(column_titles, row.cells[1:], fillvalue=""):
            target = _region_name(title)
            if not _is_missing(text) and target not in comment_columns:
                unit = _unit_in_titles([title], default_unit)
                _add_cell(cells, source, target, _Cell(row.line, text, unit))

    # The first region of a triangular matrix may have a row but no column.
    if row_names[0] in column_names:
        ordered_names = column_names + row_names
    else:
        ordered_names = row_names + column_names
    names = [name for name in dict.fromkeys(ordered_names) if name]
    # A triangular matrix has no diagonal, and each pair in only one direction.
    is_triangular = not any(one == other or (other, one) in cells for one, other in cells)
    doubtful_names = _find_doubtful_names(column_names, row_names, is_triangular=is_triangular)
    return _Table(names, cells, doubtful_names)


def _column_has_times(body: _Rows, index: int) -> bool:
    return any(_is_time(row.cells[index]) for row in body if index < len(row.cells))


def _find_doubtful_names(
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
    """Return the table that begins at the first row with two names and a time, if there is one."""
    for index, row in enumerate(rows[:_HEADER_ROWS_MAX]):
        is_pair = [_is_time(cell) for cell in row.cells] == [False, False, True]
        if is_pair:
            cells_above = [cell for header in rows[:index] for cell in header.cells]
            return _read_pairs(rows[index:], _unit_in_titles(cells_above))
    return None


def _read_pairs(body: _Rows, unit: str) -> _Table:
    cells: dict[tuple[str, str], _Cell] = {}
    for row in body:
        if len(row.cells) > 3:
            raise ValueError(f"line {row.line}: must have two regions and one round trip")
        if len(row.cells) < 3:
            continue
        source, target, text = row.cells
        if not _is_missing(text):
            _add_cell(
                cells, _region_name(source), _region_name(target), _Cell(row.line, text, unit)
            )
    names = dict.fromkeys(name for pair in cells for name in pair)
    return _Table(list(names), cells)


def _add_cell(cells: dict[tuple[str, str], _Cell], source: str, target: str, cell: _Cell) -> None:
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
_UNIT_IN_TITLE = re.compile(rf"(?:{_BEFORE_UNIT})({'|'.join(_UNITS)})(?:[)\]]|$|(?=[ ,.]))")
"""A unit in a title, as in "RTT (ms)", "time in ms" or "rtt_us"."""
_ONE_WAY = re.compile(r"\bone[ _-]?way", re.IGNORECASE)
_AWS_REGION = re.compile(r"(?<![\w-])[a-z]{2}(?:-[a-z]+)+-\d(?![\w-])")
"""The code of an AWS region, such as us-east-2."""
_AMBIGUOUS_COMMA = re.compile(r"[1-9],\d{3}(?![\d.])")
"""A number such as 1,234, whose comma may separate thousands or decimals."""


def _region_name(text: str) -> str:
    """Return the name of a region as one word.

    "East US" becomes east-us. A text with the code of an AWS region, such as "Ohio (us-east-2)",
    becomes that code.
    """
    text = _UNIT_IN_TITLE.sub("", text).lower()
    aws_code = _AWS_REGION.search(text)
    return aws_code[0] if aws_code else "-".join(re.findall(r"\w+", text))


def _unit_in_titles(titles: Sequence[str], default: str = "ms") -> str:
    """Return the unit that the last of these titles names, as in "RTT (ms)" or "rtt_us"."""
    for title in titles:
        if _ONE_WAY.search(title):
            raise ValueError(f"{title!r}: must have round-trip times, not one-way delays")
    units = [unit for title in titles for unit in _UNIT_IN_TITLE.findall(title)]
    return _UNITS[units[-1]] if units else default


def _is_missing(text: str) -> bool:
    return text.lower().strip("-#") in ("", "n/a", "na", "nan", "null", "none", "x")


def _is_time(text: str) -> bool:
    return spelling.is_number(text) or spelling.is_number(text.replace(",", "."))


def _parse_round_trip_ms(cell: _Cell) -> float:
    where = f"line {cell.line}: {cell.text!r}"
    if _AMBIGUOUS_COMMA.match(cell.text):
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
