"""Finds out how a text separates its cells, and whether it has a matrix or pairs."""

import re
from collections.abc import Sequence

from experiments.errors import brief
from experiments.suite.region_file.cells import Table, has_times, is_blank, is_time
from experiments.suite.region_file.matrix import find_matrix
from experiments.suite.region_file.numbered import with_named_sites
from experiments.suite.region_file.pairs import find_pairs, is_pair, only_round_trips
from experiments.suite.region_file.titles import UNITS
from experiments.suite.text_tables import Row, split_at_delimiters, split_at_spaces

_WORD_WITH_UNIT = re.compile(rf"\S+(?: [(\[]\w+[)\]]|(?<=\d) (?:{'|'.join(UNITS)})(?!\S))?")
"""A cell between single spaces, such as "paris", "RTT (ms)" or "210 ms"."""


def find_table(text: str) -> Table:
    """Try both layouts with each way to split the text into cells. Raise ValueError."""
    splits = [*split_at_delimiters(text), split_at_spaces(text, _WORD_WITH_UNIT)]
    for rows in (with_named_sites(only_round_trips(split)) for split in splits):
        # Above pairs, a title or a wrong pair may look like the header of a matrix.
        if not _are_mostly_pairs(rows) and (matrix := find_matrix(rows)):
            return matrix
        if pairs := find_pairs(rows):
            return pairs
    raise ValueError(
        f"{_why_no_table(splits)}; the file must have the names of the regions "
        "in its first row and first column, or two regions and their round trip in each row"
    )


def _are_mostly_pairs(rows: Sequence[Row]) -> bool:
    with_times = [row for row in rows if not row.is_comment and has_times(row)]
    pairs = [row for row in with_times if is_pair(row)]
    return len(pairs) > len(with_times) / 2


def _why_no_table(splits: Sequence[Sequence[Row]]) -> str:
    """Name a cell that fits no layout."""
    without_comments = [[row for row in rows if not row.is_comment] for rows in splits]
    for rows in without_comments:
        if with_times := [row for row in rows if has_times(row)]:
            return f"line {with_times[0].line}: {_why_times_do_not_fit(with_times[0])}"
    for rows in without_comments:
        if with_third_cell := [row for row in rows if len(row.cells) >= 3]:
            last = with_third_cell[-1]
            return f"line {last.line}: {brief(last.cells[-1])!r} must be a round trip"
    return "has no table"


def _why_times_do_not_fit(row: Row) -> str:
    """Say why a row with times is neither a pair nor a row of a matrix."""
    first, second = row.cells[:2]
    if is_time(first):
        return f"{brief(first)!r} must be the name of a region, which begins with a letter"
    if not first:
        return f"{brief(first)!r} must be the name of a region"
    begins_like_pair = not (is_time(second) or is_blank(second))
    if begins_like_pair and len(row.cells) > 3:
        return f"{brief(row.cells[-1])!r} is one cell too many"
    problem = f"{brief(first)!r} must also be the title of a column"
    if second.isdecimal():
        return f"{problem}, or {brief(second)!r} a name that begins with a letter"
    return problem
