"""Reads a table in which each row is a pair: two regions and their round trip."""

import re
from collections.abc import Collection, Sequence

from experiments.errors import brief
from experiments.suite.region_file.cells import Cell, Table, is_time
from experiments.suite.region_file.titles import (
    TITLE_ROWS_MAX,
    name_of,
    names_in,
    region_name,
    unit_of_table,
)
from experiments.suite.text_tables import Row

_TITLE_OF_TIMES = "rtt_ms"


def only_round_trips(rows: Sequence[Row]) -> Sequence[Row]:
    """Return rows without their further columns, if one beyond the regions is titled `rtt_ms`."""
    for start, header in enumerate(rows[:TITLE_ROWS_MAX]):
        titles = [cell.lower() for cell in header.cells]
        if len(titles) > 3 and titles[2:].count(_TITLE_OF_TIMES) == 1:
            column = titles.index(_TITLE_OF_TIMES, 2)
            body = [
                row._replace(cells=[*row.cells[:2], row.cells[column]])
                if column < len(row.cells) <= len(titles) and not row.is_comment
                else row
                for row in rows[start:]
            ]
            return [*rows[:start], *body]
    return rows


def find_pairs(rows: Sequence[Row]) -> Table | None:
    """Return the table of the pairs in these rows, if there are any. Raise ValueError."""
    # Other comments stay for now, because they may name the unit.
    rows = [row for row in rows if not (row.is_comment and is_pair(row))]
    if not any(map(is_pair, rows[:TITLE_ROWS_MAX])):
        return None
    regions = {name for row in rows if is_pair(row) for name in names_in(row)[:2]}
    start = next(index for index, row in enumerate(rows) if _is_meant_as_pair(row, regions))
    titles = rows[:start]
    headings = [row.text for row in titles]
    # The third cell of a header is the title of the times.
    if titles and _is_header(titles[-1], regions):
        headings.append(titles[-1].cells[2])
    footnotes = [row for row in rows[start:] if _is_footnote(row, regions)]
    unit = unit_of_table(headings, [row.text for row in footnotes])
    table = Table()
    for row in rows[start:]:
        if not _is_footnote(row, regions):
            table.add(_read_pair(row, unit))
    table.names = list(dict.fromkeys(name for pair in table.cells for name in pair))
    return table


def is_pair(row: Row) -> bool:
    """Return whether a row consists of two names and a time."""
    if len(row.cells) != 3:
        return False
    *regions, time = row.cells
    return is_time(time) and all(region_name(cell) and not is_time(cell) for cell in regions)


def _is_header(row: Row, regions: Collection[str]) -> bool:
    return len(row.cells) == 3 and not row.is_comment and names_in(row)[2] not in regions


def _is_meant_as_pair(row: Row, regions: Collection[str]) -> bool:
    """Return whether a row is a pair, or one with a mistake such as a wrong separator."""
    if is_pair(row):
        return True
    if row.is_comment:
        return False
    words = re.split(r"[\s,;|]+", row.cells[0]) if len(row.cells) == 1 else row.cells
    if row.is_spaced and len(words) in (4, 5) and is_time(words[-1]):  # A name of several words.
        return any(region_name(word) in regions for word in (words[0], words[-2]))
    known_regions = [word for word in words[:2] if region_name(word) in regions]
    ends_with_time = len(words) == 3 and words[-1][:1].isdigit()
    return len(known_regions) == 2 or (len(known_regions) == 1 and ends_with_time)


def _is_footnote(row: Row, regions: Collection[str]) -> bool:
    if row.is_comment:
        return True
    if _is_meant_as_pair(row, regions):
        return False
    # If spaces separate the cells, each word of a sentence is a cell.
    is_sentence = row.is_spaced and name_of(row) not in regions
    return is_sentence or len(row.cells) < 3


def _read_pair(row: Row, unit: str) -> Cell:
    """Return the round trip of a row, which is blank if the row has none. Raise ValueError."""
    if len(row.cells) == 1:
        raise ValueError(
            f"line {row.line}: {brief(row.text)!r} must have the separators of the other rows"
        )
    if len(row.cells) > 3:
        hint = ", and each name must be one word, such as new-york" if row.is_spaced else ""
        raise ValueError(
            f"line {row.line}: {brief(row.cells[3])!r} is one cell too many; "
            f"a row must have two regions and their round trip{hint}"
        )
    source, target = names_in(row)[:2]
    time = row.cells[2] if len(row.cells) == 3 else ""
    return Cell(row.line, source, target, time, unit)
