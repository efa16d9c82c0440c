"""Gives names to numbered regions, if a header shows which numbers are not round trips."""

from collections.abc import Sequence

from experiments.suite.region_file.cells import has_times, is_time
from experiments.suite.region_file.titles import TITLE_ROWS_MAX, names_round_trips
from experiments.suite.text_tables import Row


def with_named_sites(rows: Sequence[Row]) -> Sequence[Row]:
    """Return the rows of pairs or of a matrix with names such as site-0 in place of numbers."""
    numbered = (index for index, row in enumerate(rows[:TITLE_ROWS_MAX]) if _is_numbered(row))
    if not (start := next(numbered, 0)):
        return rows
    header = rows[start - 1]
    body = [row for row in rows[start:] if has_times(row) and not row.is_comment]
    corner, *titles = header.cells
    if is_time(corner) or not all(map(_is_numbered, body)):
        return rows
    if titles == [row.cells[0] for row in body]:
        header = header._replace(cells=[corner, *map(site_name, titles)])
        name_columns = 1
    elif len(titles) == 2 and names_round_trips(titles[1]):
        name_columns = 2
    else:
        return rows
    renamed = {header.line: header}
    for row in body:
        names = map(site_name, row.cells[:name_columns])
        renamed[row.line] = row._replace(cells=[*names, *row.cells[name_columns:]])
    return [renamed.get(row.line, row) for row in rows]


def site_name(cell: str) -> str:
    """Return the name of a numbered region. Other text stays as it is."""
    return f"site-{cell}" if cell.isdecimal() else cell


def _is_numbered(row: Row) -> bool:
    return row.cells[0].isdecimal() and has_times(row)
