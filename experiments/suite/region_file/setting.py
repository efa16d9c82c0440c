"""Reads round-trip times between regions from a table, as cloud measurements publish them.

`text_tables` splits the file into cells. It has one of two layouts, perhaps below some titles:

    a matrix, whole or triangular        a row for each pair
           paris  tokyo  ohio            paris  tokyo  220
    paris         220    95              paris  ohio   95
    tokyo                140             tokyo  ohio   140

`expand` turns either into "paris tokyo 220, paris ohio 95, tokyo ohio 140", in milliseconds. That
becomes the value of the setting `regions`, so no other machine needs the file.

The sections below select the regions, detect the layout, and parse single cells, in this order.
"""

import re
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from itertools import combinations, zip_longest
from statistics import fmean
from typing import NamedTuple

from actors.operating_system import expand_home
from actors.plugins import spelling
from actors.protocols.clients.regions import ROUND_TRIP_MS_MAX
from experiments.errors import brief
from experiments.suite import text_tables
from experiments.suite.text_tables import Row
from experiments.suite.toml_text import decode, without_colours

FILE_BYTES_MAX = 1_000_000
"""Enough for a matrix of 300 regions."""

ASYMMETRY_MAX = 2
"""The round trips from a to b and from b to a may differ by at most this factor."""

NOISE_MS = 10
"""Round trips in both directions may always differ by this much, whatever their ratio."""

_FILE_AND_SELECTION = re.compile(
    r"(.+\.(?:csv|tsv|txt|md))\s*(?::(.*))?", re.IGNORECASE | re.DOTALL
)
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
    _refuse_thousands_points(table, names)
    return ", ".join(
        f"{one} {other} {spelling.format_number(_round_trip_ms(table, one, other))}"
        for one, other in combinations(names, 2)
    )


class _Cell(NamedTuple):
    """A round trip as it is written."""

    line: int
    source: str
    target: str
    text: str
    unit: str
    """Applies if the text has no unit."""

    def __str__(self) -> str:
        return f"line {self.line}, from {self.source} to {self.target}: {brief(self.text)!r}"


class _Table(NamedTuple):
    """The regions of a file in their order, and its cells by source and destination."""

    names: Sequence[str]
    cells: Mapping[tuple[str, str], _Cell]
    lines: Mapping[tuple[str, str], int]
    """Where each round trip is, or would be, written."""
    doubtful_names: Mapping[str, str] = {}
    """The names that may not be regions, such as a column of averages, each with the reason."""


# --- Regions --------------------------------------------------------------------------------------


def _select_all_regions(table: _Table) -> Sequence[str]:
    if table.doubtful_names:
        # A misspelt name leaves a column, which comes first, and a row.
        first, *others = table.doubtful_names.values()
        problems = ", and ".join([*others[-1:], first])
        raise ValueError(f"{problems}: correct or remove it, or {_HOW_TO_CHOOSE}")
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
        raise ValueError(f"{_describe_gap(table, one, other)}: add it, or {_HOW_TO_CHOOSE}")
    shorter_ms = min(times_ms)
    longer_ms = max(times_ms)
    if longer_ms > ASYMMETRY_MAX * shorter_ms and longer_ms > shorter_ms + NOISE_MS:
        there, back = cells
        raise ValueError(
            f"lines {there.line} and {back.line}: {there.text!r} and {back.text!r} differ too much "
            f"to be the round trip between {one} and {other}; remove one of them"
        )
    return round(fmean(times_ms), 6)


def _describe_gap(table: _Table, one: str, other: str) -> str:
    """Return the line that lacks a round trip, or else the first line of each of its regions."""
    if line := table.lines.get((one, other)) or table.lines.get((other, one)):
        return f"line {line} has no round trip between {one} and {other}"
    first_lines = {name: line for pair, line in reversed([*table.lines.items()]) for name in pair}
    regions = (f"{name} (line {first_lines[name]})" for name in (one, other))
    return f"has no round trip between {' and '.join(regions)}"


def _refuse_thousands_points(table: _Table, names: Collection[str]) -> None:
    """Raise ValueError for a time such as 1.330 among times in the hundreds that have no points."""
    between = [cell for cell in table.cells.values() if cell.source != cell.target]
    doubtful = [cell for cell in between if _AMBIGUOUS_POINT.match(cell.text)]
    others = [cell.text for cell in between if not _AMBIGUOUS_POINT.match(cell.text)]
    if any("." in text for text in others) or not any(map(_HUNDREDS.match, others)):
        return
    for cell in doubtful:
        if cell.source in names and cell.target in names:
            whole = cell.text.replace(".", "")
            raise ValueError(f"{cell} may mean {whole}: write that, or two or four decimals")


# --- Layout ---------------------------------------------------------------------------------------

_HEADER_ROWS_MAX = 50
"""A table must begin within so many rows."""


_Rows = Sequence[Row]


def _read_text(path: str) -> str:
    try:
        with expand_home(path).open("rb") as file:
            content = file.read(FILE_BYTES_MAX + 1)
    except OSError as error:
        raise ValueError(f"cannot be read: {error.strerror}") from error
    if len(content) > FILE_BYTES_MAX:
        raise ValueError(f"must have at most {FILE_BYTES_MAX:,} bytes")
    return spelling.plain(without_colours(decode(content, save_as="CSV UTF-8")))


def _find_table(text: str) -> _Table:
    """Try both layouts with each way to split the cells. Raise ValueError."""
    splits = [*text_tables.split_at_delimiters(text), text_tables.split_at_spaces(text, _WORD)]
    for rows in splits:
        # A title or a wrong pair may look like the header of a matrix. So most rows decide.
        shapes = [_is_pair(row) for row in _rows_with_times(rows)]
        are_pairs = shapes.count(True) > shapes.count(False)
        if table := (None if are_pairs else _find_matrix(rows)) or _find_pairs(rows):
            return table
    raise ValueError(
        f"{_why_no_table(splits)}; the file must have the names of the regions "
        "in its first row and first column, or two regions and their round trip in each row"
    )


def _why_no_table(splits: Sequence[_Rows]) -> str:
    """Return the first cell that fits no layout, in the first split that has several in a row."""
    for rows in splits:
        wide = [row for row in rows if len(row.cells) > 1 and not row.is_comment]
        if with_times := _rows_with_times(wide):
            line, (name, second, *others), _ = with_times[0]
            if _is_time(name) or not name:
                return f"line {line}: {brief(name)!r} must be the name of a region"
            if len(others) > 1 and not (_is_time(second) or _is_missing(second)):
                return f"line {line}: {brief(others[-1])!r} is one cell too many"
            return f"line {line}: {brief(name)!r} must also be the title of a column"
    for rows in splits:
        if wide := [row for row in rows if len(row.cells) > 2 and not row.is_comment]:
            return f"line {wide[-1].line}: {brief(wide[-1].cells[-1])!r} must be a round trip"
    return "has no table"


def _rows_with_times(rows: _Rows) -> _Rows:
    return [row for row in rows if not row.is_comment and any(map(_is_time, row.cells[1:]))]


def _find_matrix(rows: _Rows) -> _Table | None:
    """Return the matrix in these rows, if there is one."""
    index = _find_header(rows)
    if index is None:
        return None
    header = rows[index]
    body = [row for row in rows[index + 1 :] if not row.is_comment]
    # The language R writes no corner cell, and spaces cannot show an empty one.
    if _names_in(header)[0] in _row_names(body) or header.is_right_of(body):
        header = header.with_empty_corner()
    if header.spans:
        titles = _names_in(header)
        in_table = (row for row in body if _rows_with_times([row]) or _names_in(row)[0] in titles)
        body = [row.below(header) for row in in_table]
    corner, *column_titles = header.cells
    titles_above = [row.text for row in rows[:index]]
    return _read_matrix(column_titles, body, _unit_in_titles([*titles_above, corner]))


def _find_header(rows: _Rows) -> int | None:
    """Return the index of the row that has no times, and names regions that begin later rows.

    If a title does so too, the header is the row that names the most, in the fewest cells.
    """
    ranks = {}
    for index, row in enumerate(rows[:_HEADER_ROWS_MAX]):
        if len(row.cells) > 1 and not any(map(_is_time, row.cells[1:])):
            titles = _names_in(row)
            row_names = _row_names(rows[index + 1 :])
            if row_names.intersection(titles[1:]):
                ranks[index] = len(row_names.intersection(titles)), -len(titles)
    return max(ranks, key=ranks.__getitem__, default=None)


def _row_names(rows: _Rows) -> set[str]:
    return {_region_name(row.cells[0]) for row in rows if not row.is_comment} - {""}


def _names_in(row: Row) -> list[str]:
    return [_region_name(cell) for cell in row.cells]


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
    lines: dict[tuple[str, str], int] = {}
    for source, row in zip(row_names, body, strict=True):
        for title, text in zip_longest(column_titles, row.cells[1:], fillvalue=""):
            target = _region_name(title)
            lines[source, target] = row.line
            if not _is_missing(text) and target not in comment_columns:
                unit = _unit_in_titles([title], default_unit)
                _add_cell(cells, _Cell(row.line, source, target, text, unit))
    _refuse_shifted_rows(cells, column_names)

    # The first region of a triangular matrix may have a row but no column.
    if row_names[0] in column_names:
        ordered_names = column_names + row_names
    else:
        ordered_names = row_names + column_names
    names = [name for name in dict.fromkeys(ordered_names) if name]
    # A triangular matrix has no diagonal, and each pair in only one direction.
    is_triangular = not any(one == other or (other, one) in cells for one, other in cells)
    doubtful_names = _find_doubtful_names(column_names, row_names, is_triangular=is_triangular)
    for source, row in zip(row_names, body, strict=True):
        if source in doubtful_names:
            doubtful_names[source] = f"line {row.line}: {doubtful_names[source]}"
    return _Table(names, cells, lines, doubtful_names)


def _refuse_shifted_rows(cells: Mapping[tuple[str, str], _Cell], columns: Sequence[str]) -> None:
    """Raise ValueError if the rows lack their cell of the diagonal, so that later ones move left.

    Then the last column is empty, and the diagonal has times as long as those between regions.
    """
    if not columns or any(target == columns[-1] for _, target in cells):
        return
    times_ms = {cell: _parse_round_trip_ms(cell) for cell in cells.values() if _is_time(cell.text)}
    between_ms = [ms for cell, ms in times_ms.items() if cell.source != cell.target and ms]
    for cell, time_ms in times_ms.items():
        if cell.source == cell.target and between_ms and time_ms >= min(between_ms):
            raise ValueError(
                f"{cell} seems to belong further right, because the column {columns[-1]} is "
                "empty; write - in each empty cell"
            )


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
    """Return the table of the rows with two names and a time, if there is one.

    It begins at the first row that names two of their regions, even if that row is wrong.
    """
    rows = [row for row in rows if not (row.is_comment and _is_pair(row))]
    if not any(map(_is_pair, rows[:_HEADER_ROWS_MAX])):
        return None
    regions = {name for row in filter(_is_pair, rows) for name in _names_in(row)[:2]}
    is_in_table = (_is_pair(row) or _begins_with_regions(row, regions) for row in rows)
    start = list(is_in_table).index(True)
    unit = _unit_in_titles([row.text for row in rows[:start]])
    return _read_pairs([row for row in rows[start:] if not row.is_comment], regions, unit)


def _is_pair(row: Row) -> bool:
    is_time = [_is_time(cell) for cell in row.cells]
    return is_time == [False, False, True] and all(_names_in(row)[:2])


def _begins_with_regions(row: Row, regions: Collection[str]) -> bool:
    """Return whether a row is meant as a pair of regions, whatever separates its cells."""
    words = re.split(r"[\s,;|]+", row.cells[0]) if len(row.cells) == 1 else row.cells
    known = [_region_name(word) in regions for word in words[:2]]
    has_time = len(words) == 3 and words[-1][:1].isdigit()
    return not row.is_comment and (known == [True, True] or (any(known) and has_time))


def _read_pairs(body: _Rows, regions: Collection[str], unit: str) -> _Table:
    cells: dict[tuple[str, str], _Cell] = {}
    lines: dict[tuple[str, str], int] = {}
    for row in body:
        is_of_regions = _is_pair(row) or _begins_with_regions(row, regions)
        is_footnote = len(row.cells) < 3 or (row.spans and _names_in(row)[0] not in regions)
        if is_footnote and not is_of_regions:
            continue
        if len(row.cells) == 1:
            raise ValueError(
                f"line {row.line}: {brief(row.text)!r} must have the separators of the other rows"
            )
        if len(row.cells) > 3:
            raise ValueError(
                f"line {row.line}: {brief(row.cells[3])!r} is one cell too many; "
                "a row must have two regions and their round trip"
            )
        source, target = _names_in(row)[:2]
        text = "".join(row.cells[2:])
        lines[source, target] = row.line
        if not _is_missing(text):
            _add_cell(cells, _Cell(row.line, source, target, text, unit))
    names = dict.fromkeys(name for pair in cells for name in pair)
    return _Table(list(names), cells, lines)


def _add_cell(cells: dict[tuple[str, str], _Cell], cell: _Cell) -> None:
    if not (cell.source and cell.target):
        raise ValueError(f"line {cell.line}: {cell.text!r} must be between two named regions")
    if earlier := cells.get((cell.source, cell.target)):
        raise ValueError(f"{cell} is a second round trip, after that of line {earlier.line}")
    cells[cell.source, cell.target] = cell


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
_WORD = re.compile(rf"\S+(?: [(\[]\w+[)\]]|(?<=\d) (?:{'|'.join(_UNITS)})(?!\S))?")
"""A cell between single spaces, with any unit, as in "210 ms" or "RTT (ms)"."""
_ONE_WAY = re.compile(r"\bone[ _-]?way", re.IGNORECASE)
_AWS_REGION = re.compile(r"(?<![\w-])[a-z]{2}(?:-[a-z]+)+-\d(?![\w-])")
"""The code of an AWS region, such as us-east-2."""
_AMBIGUOUS_COMMA = re.compile(r"[1-9],\d{3}(?![\d.])")
"""A number such as 1,234, whose comma may separate thousands or decimals."""
_AMBIGUOUS_POINT = re.compile(r"[1-9]\.\d{3}(?!\d| ?s)")
_HUNDREDS = re.compile(r"\d{3}")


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
    where = str(cell)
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
