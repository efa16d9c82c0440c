"""Reads a matrix of round trips, whole or triangular.

Its *header* is the row with the titles of the columns, after a *corner* cell. Each row of its
*body* begins with the name of a region.
"""

from collections.abc import Sequence
from itertools import zip_longest

from experiments.suite.region_file.cells import Cell, Table, has_times, is_time
from experiments.suite.region_file.titles import (
    TITLE_ROWS_MAX,
    name_of,
    names_in,
    region_name,
    unit_in,
    unit_of_table,
)
from experiments.suite.text_tables import Row


def find_matrix(rows: Sequence[Row]) -> Table | None:
    """Return the matrix in these rows, if there is one. Raise ValueError."""
    index = _find_header(rows)
    if index is None:
        return None
    titles_above = [row.text for row in rows[:index]]
    header = rows[index]
    body = [row for row in rows[index + 1 :] if not row.is_comment]
    # The language R writes no corner, and spaces cannot show an empty one.
    if name_of(header) in _row_names(body) or header.is_right_of(body):
        header = header.with_empty_corner()
    corner, *column_titles = header.cells
    columns = names_in(header)[1:]
    footnotes = [row.text for row in rows[index + 1 :] if _is_footnote(row, columns)]
    body = [row for row in body if not _is_footnote(row, columns)]
    if header.is_spaced:
        body = [row.below(header) for row in body]
    return _read_matrix(column_titles, body, unit_of_table([*titles_above, corner], footnotes))


def _find_header(rows: Sequence[Row]) -> int | None:
    """Return the index of the row that has no times, and names regions that begin later rows.

    If a title does so too, the header is the row that names the most, in the fewest cells.
    """
    last_rows = {name_of(row): index for index, row in enumerate(rows) if not row.is_comment}

    def regions_below(index: int, names: Sequence[str]) -> set[str]:
        return {name for name in names if name and last_rows.get(name, 0) > index}

    def can_be_header(index: int) -> bool:
        row = rows[index]
        if len(row.cells) == 1 or has_times(row):
            return False
        return bool(regions_below(index, names_in(row)[1:]))

    def rank(index: int) -> tuple[int, int]:
        regions = regions_below(index, names_in(rows[index]))
        return len(regions), -len(rows[index].cells)

    candidates = filter(can_be_header, range(min(len(rows), TITLE_ROWS_MAX)))
    return max(candidates, key=rank, default=None)


def _row_names(rows: Sequence[Row]) -> set[str]:
    return {name_of(row) for row in rows if not row.is_comment} - {""}


def _is_footnote(row: Row, columns: Sequence[str]) -> bool:
    """Return whether a row below the header is mere text."""
    if row.is_comment:
        return True
    if name_of(row) in columns:  # The row of a triangular matrix may be empty.
        return False
    return not has_times(row) if row.is_spaced else len(row.cells) == 1


def _read_matrix(column_titles: Sequence[str], body: Sequence[Row], default_unit: str) -> Table:
    columns = [region_name(title) for title in column_titles]
    remarks = _columns_of_remarks(columns, body)
    columns = [name for name in columns if name not in remarks]

    table = Table(names=_regions_in_order(columns, body))
    for row in body:
        source = name_of(row)
        for title, text in zip_longest(column_titles, row.cells[1:], fillvalue=""):
            target = region_name(title)
            if target not in remarks:
                table.add(Cell(row.line, source, target, text, unit_in(title, default_unit)))
    _refuse_shifted_rows(table, columns)
    table.doubts = _unmatched_names(table, columns, body)
    return table


def _columns_of_remarks(columns: Sequence[str], body: Sequence[Row]) -> set[str]:
    """Return the columns that have no times, and no row of the same name."""
    row_names = {name_of(row) for row in body}
    remarks = set()
    for index, name in enumerate(columns, 1):
        cells = [row.cells[index] for row in body if index < len(row.cells)]
        if name not in row_names and not any(map(is_time, cells)):
            remarks.add(name)
    return remarks


def _regions_in_order(columns: list[str], body: Sequence[Row]) -> list[str]:
    row_names = [name_of(row) for row in body]
    # The first region of a triangular matrix may have a row but no column.
    names = columns + row_names if row_names[0] in columns else row_names + columns
    return [name for name in dict.fromkeys(names) if name]


def _refuse_shifted_rows(table: Table, columns: Sequence[str]) -> None:
    """Raise ValueError if the rows lack their diagonal cell, so that later cells shift left.

    Then the last column is empty, and the diagonal has times as long as those between regions.
    """
    if not columns or any(cell.target == columns[-1] for cell in table.cells.values()):
        return
    times_ms = {cell: cell.round_trip_ms() for cell in table.cells.values() if is_time(cell.text)}
    between_regions_ms = [
        time_ms for cell, time_ms in times_ms.items() if time_ms > 0 and not cell.is_within_region
    ]
    if not between_regions_ms:
        return
    for cell, time_ms in times_ms.items():
        if cell.is_within_region and time_ms >= min(between_regions_ms):
            raise ValueError(
                f"{cell} seems to belong further right, because the column {columns[-1]} is "
                "empty; write - in each empty cell"
            )


def _unmatched_names(table: Table, columns: Sequence[str], body: Sequence[Row]) -> list[str]:
    """Describe the columns that have no row, and then the rows that have no column."""
    row_names = _row_names(body)
    without_row = [name for name in columns if name and name not in row_names]
    without_column = [row for row in body if name_of(row) and name_of(row) not in columns]
    # A triangular matrix without its diagonal rightly lacks one row and one column.
    allowed = 1 if _is_triangle_without_diagonal(table) else 0
    doubts = []
    if len(without_row) > allowed:
        doubts += [f"the column {name} has no row" for name in without_row]
    if len(without_column) > allowed:
        doubts += [
            f"line {row.line}: the row {name_of(row)} has no column" for row in without_column
        ]
    return doubts


def _is_triangle_without_diagonal(table: Table) -> bool:
    return not any((target, source) in table.cells for source, target in table.cells)
