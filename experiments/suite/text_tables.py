"""Splits a text into rows and cells, in each way in which it may be a table.

Delimiters separate CSV and Markdown cells. Other tables are whitespace-aligned, so only a cell's
position shows that the previous cell is empty.
"""

import csv
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from statistics import median_low
from typing import NamedTuple, Self

from experiments.errors import brief


class Row(NamedTuple):
    """A line that is not empty: its number, and its cells up to the last with text."""

    line: int
    cells: list[str]
    spans: Sequence[range] = ()
    """The positions of the characters of each cell, if spaces separate the cells."""

    @property
    def is_comment(self) -> bool:
        """Whether the line is a comment, or a heading of Markdown."""
        return self.cells[0].startswith("#")

    @property
    def is_spaced(self) -> bool:
        """Whether spaces separate the cells, rather than delimiters."""
        return bool(self.spans)

    @property
    def text(self) -> str:
        """The text of all cells."""
        return " ".join(self.cells)

    def is_right_of(self, body: Sequence[Self]) -> bool:
        """Return whether this header is indented beyond the first cell of the row below it."""
        return self.is_spaced and self.spans[0].start >= body[0].spans[0].stop

    def with_empty_corner(self) -> Self:
        """Return this header with an empty cell before its first."""
        spans = [range(0), *self.spans] if self.is_spaced else ()
        return self._replace(cells=["", *self.cells], spans=spans)

    def below(self, header: Self) -> Self:
        """Pad a whitespace-aligned row to the header's columns. Raise ValueError."""
        if len(self.cells) >= len(header.cells):
            return self
        cells = [self.cells[0]]
        for cell, span in zip(self.cells[1:], self.spans[1:], strict=True):
            columns = [index for index, title in enumerate(header.spans) if _overlap(span, title)]
            if len(columns) != 1 or columns[0] < len(cells):
                raise ValueError(
                    f"line {self.line}: {brief(cell)!r} is not below one title, and the row "
                    f"{brief(self.cells[0])} has fewer cells than line {header.line}; "
                    "write - in each empty cell"
                )
            cells += [""] * (columns[0] - len(cells)) + [cell]
        return self._replace(cells=cells)


def split_at_delimiters(text: str) -> Iterator[list[Row]]:
    """Yield the rows for each delimiter. Commas come last, because they are also decimal marks."""
    lines = _lines(text)
    for delimiter in "\t;|,":
        with suppress(csv.Error):
            yield _without_spacers(_without_margin(list(_delimited_rows(lines, delimiter))))


def split_at_spaces(text: str, word: re.Pattern[str]) -> list[Row]:
    """Return the rows whose cells are separated by spaces. `word` matches a cell.

    But if a name such as "East US" recurs, only several spaces separate cells.
    """
    lines = [line.expandtabs() for line in _lines(text)]
    rows = list(_spaced_rows(lines, _WORDS))
    cells = Counter(cell for row in rows for cell in row.cells)
    if any(count > 1 and _SEVERAL_WORDS.match(cell) for cell, count in cells.items()):
        return rows
    return list(_spaced_rows(lines, word))


_RULE = re.compile(r"(?=.*(?:--|==|-:|:-|\|-))[\s|:+=-]+")
"""A line that only draws a table."""
_EMPHASIS = re.compile(r"\*\*|`")
_WORDS = re.compile(r"\S+(?: \S+)*")
_SEVERAL_WORDS = re.compile(r"[^\W\d]+ [^\W\d]")


def _lines(text: str) -> list[str]:
    """Return the lines of a text. Rules become empty, so that all lines keep their numbers."""
    lines = text.splitlines(keepends=True)
    return ["\n" if _RULE.fullmatch(line.strip()) else _EMPHASIS.sub("", line) for line in lines]


def _without_margin(rows: list[Row]) -> list[Row]:
    """Return rows without the leading empty cells that most have, as in Markdown."""
    indents = [_indent(row) for row in rows if len(row.cells) > 1]
    margin = median_low(indents or [0])
    return [row._replace(cells=row.cells[min(margin, _indent(row)) :]) for row in rows]


def _without_spacers(rows: list[Row]) -> list[Row]:
    """Return rows without the columns that have no text at all."""
    used = {index for row in rows for index, cell in enumerate(row.cells) if cell}
    return [
        row._replace(cells=[cell for index, cell in enumerate(row.cells) if index in used])
        for row in rows
    ]


def _indent(row: Row) -> int:
    return next(index for index, cell in enumerate(row.cells) if cell)


def _delimited_rows(lines: Sequence[str], delimiter: str) -> Iterator[Row]:
    reader = csv.reader(lines, delimiter=delimiter, skipinitialspace=True)
    for row in reader:
        cells = [cell.strip() for cell in row]
        while cells and not cells[-1]:
            cells.pop()
        if cells:
            yield Row(reader.line_num, cells)


def _spaced_rows(lines: Sequence[str], cell: re.Pattern[str]) -> Iterator[Row]:
    for number, line in enumerate(lines, 1):
        if matches := list(cell.finditer(line)):
            cells = [match[0].strip('"') for match in matches]
            yield Row(number, cells, [range(*match.span()) for match in matches])


def _overlap(one: range, other: range) -> bool:
    return max(one.start, other.start) < min(one.stop, other.stop)
