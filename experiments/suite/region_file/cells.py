"""The cells that hold round trips, and the table that both layouts are read into."""

import re
from contextlib import suppress
from dataclasses import dataclass, field
from typing import NamedTuple

from actors.notation import spelling
from actors.protocols.clients.regions import ROUND_TRIP_MS_MAX
from experiments.errors import brief
from experiments.suite.text_tables import Row

_AMBIGUOUS_COMMA = re.compile(r"[1-9],\d{3}(?![\d.])")
"""A number such as 1,234, whose comma may separate thousands or decimals."""
_AMBIGUOUS_POINT = re.compile(r"[1-9]\.\d{3}(?!\d| ?s)")
"""A number such as 1.234, unless it is in seconds."""


class Cell(NamedTuple):
    """A round trip as it is written."""

    line: int
    source: str
    target: str
    text: str
    unit: str
    """Applies if the text has no unit."""

    def __str__(self) -> str:
        return f"line {self.line}, from {self.source} to {self.target}: {brief(self.text)!r}"

    @property
    def is_within_region(self) -> bool:
        """Whether the cell is on the diagonal of a matrix."""
        return self.source == self.target

    @property
    def has_ambiguous_point(self) -> bool:
        """Whether its point may separate thousands or decimals."""
        return bool(_AMBIGUOUS_POINT.match(self.text))

    def round_trip_ms(self) -> float:
        """Parse the text. Raise ValueError."""
        with_point = self.text.replace(",", ".")
        if _AMBIGUOUS_COMMA.match(self.text):
            whole = self.text.replace(",", "")
            raise ValueError(f"{self} may be {with_point} or {whole}: write it without a comma")
        text = self.text if "." in self.text else with_point
        has_unit = text[-1].isalpha()
        if not has_unit:
            text = f"{text} {self.unit}"
        with suppress(ValueError):
            time_ms = spelling.parse_number(text, "ms")
            if 0 <= time_ms <= ROUND_TRIP_MS_MAX:
                return time_ms
        raise ValueError(f"{self} must be a round trip from 0 to {ROUND_TRIP_MS_MAX:,} ms")


@dataclass
class Table:
    """The round trips of a file."""

    names: list[str] = field(default_factory=list)
    """The regions, in the order of the file."""
    cells: dict[tuple[str, str], Cell] = field(default_factory=dict)
    """The cells that are not blank, by source and target."""
    lines: dict[tuple[str, str], int] = field(default_factory=dict)
    """The line of each cell, even of a blank one, by source and target."""
    doubts: list[str] = field(default_factory=list)
    """The reasons why some of the names may not be regions, such as a column of averages."""

    def add(self, cell: Cell) -> None:
        """Add a cell. Raise ValueError if it lacks a region, or repeats an earlier pair."""
        pair = cell.source, cell.target
        self.lines[pair] = cell.line
        if is_blank(cell.text):
            return
        if not (cell.source and cell.target):
            raise ValueError(f"line {cell.line}: {cell.text!r} must be between two named regions")
        if earlier := self.cells.get(pair):
            raise ValueError(f"{cell} is a second round trip, after that of line {earlier.line}")
        self.cells[pair] = cell

    def first_line_of(self, region: str) -> int:
        """Return the line of the first cell from or to a region."""
        return next(line for pair, line in self.lines.items() if region in pair)


def is_blank(text: str) -> bool:
    """Return whether a cell is empty, or says that it has no value."""
    return text.lower().strip("-#") in ("", "n/a", "na", "nan", "null", "none", "x")


def is_time(text: str) -> bool:
    """Return whether a cell is a number, perhaps with a unit or a decimal comma."""
    return spelling.is_number(text) or spelling.is_number(text.replace(",", "."))


def has_times(row: Row) -> bool:
    """Return whether a row has a time after its first cell."""
    return any(map(is_time, row.cells[1:]))
