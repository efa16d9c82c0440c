"""Decides where each caveat of a comparison table appears. `text.caveats` writes them.

- A warning about both the throughput and the latency of most points is a tag, and marks nothing.
- A caveat that applies to every number of a column marks the heading instead.
- Of its remaining caveats, a cell shows only the most serious mark.
- The sign of an interpolated value is part of its number, so it is always shown.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence
from enum import Enum, auto
from typing import NamedTuple

from experiments.analysis.comparison_table.table import ComparisonTable, Row
from experiments.analysis.estimates.cell import WARNED, WARNINGS, Cell, is_worsened
from experiments.analysis.estimates.estimate import AT_LEAST, AT_MOST, INTERPOLATED
from experiments.analysis.estimates.ratio import INCONCLUSIVE, TIE, Ratio, Verdict
from experiments.analysis.warnings.rules import ABOUT_LAG
from experiments.schema.measures import MEDIAN, THROUGHPUT

BY_SERIOUSNESS = (INCONCLUSIVE, AT_MOST, AT_LEAST, WARNED, TIE)
"""The marks of which a cell shows one, the most serious first."""

ALL_MARKS = (INTERPOLATED, *BY_SERIOUSNESS)

UNANSWERED = "unanswered-requests"
"""The warning that `Basis.CUT_SHORT` states. It needs no dagger of its own."""

_ALWAYS_TAGGED = ("outage", "replica-behind", "draining-backlog")
"""Warnings about the state of the service rather than about a number."""

Number = Cell | Ratio


class Basis(Enum):
    """Why a number is marked, other than for a warning."""

    BELOW_PEAK = auto()
    CUT_SHORT = auto()
    UNSUSTAINABLE = auto()
    DISTURBED = auto()
    BOUNDED_BASELINE = auto()
    BOTH_BOUNDED = auto()
    NOISE = auto()
    BUSY = auto()
    INTERPOLATION = auto()
    TIE = auto()


class Reason(NamedTuple):
    """A mark and its cause, which is a `Basis` or the name of a warning."""

    mark: str
    cause: Basis | str


def most_serious(marks: Collection[str]) -> str:
    """Return the most serious of some marks, or "" if there are none."""
    return next((mark for mark in BY_SERIOUSNESS if mark in marks), "")


class ColumnMarks(NamedTuple):
    """The marks of one column of numbers."""

    number_of: Callable[[Row], Number | None]
    shared: Sequence[Reason]
    """The reasons that apply to the whole column."""
    elsewhere: Collection[Reason]
    """The reasons that a tag or another heading states."""

    @property
    def heading(self) -> str:
        """The marks on the heading."""
        return "".join(dict.fromkeys(reason.mark for reason in self.shared))

    def mark(self, number: Number | None) -> str:
        """Return the one mark that a cell shows, or ""."""
        covered = {*self.shared, *self.elsewhere}
        return most_serious({each.mark for each in _reasons(number) if each not in covered})

    def stated(self, number: Number | None) -> list[Reason]:
        """Return a number's reasons whose marks are visible, in its cell or on the heading."""
        reasons = [each for each in _reasons(number) if each not in self.elsewhere]
        visible = self.mark(number) + self.heading
        stated = [each for each in reasons if each.mark in visible]
        if number and INTERPOLATED in number.marks:
            stated.append(Reason(INTERPOLATED, Basis.INTERPOLATION))
        return stated


class Marking:
    """Places the marks for the `rows` that a view shows, by default the table's own."""

    def __init__(self, table: ComparisonTable, rows: Sequence[Row] | None = None) -> None:
        self._rows = table.rows if rows is None else rows
        self._main = table.question.measure
        self._tagged = [Reason(WARNED, name) for name in tagged_warnings(table)]

    def of_measure(self, measure: str) -> ColumnMarks:
        """Return the marks of a measure's column."""
        return self._column(lambda row: row.cell(measure), self._tagged)

    def of_ratios(self, ratio_of: Callable[[Row], Ratio | None], measure: str = "") -> ColumnMarks:
        """Return the marks of a ratio column, without the warnings on its measure's heading."""
        shared = self.of_measure(measure or self._main).shared
        warnings = [each for each in shared if each.mark == WARNED]
        return self._column(ratio_of, [*self._tagged, *warnings])

    def in_sentence(self, number: Number) -> str:
        """Return the mark of a number that is quoted without its heading."""
        return most_serious({each.mark for each in _reasons(number) if each not in self._tagged})

    def _column(
        self, number_of: Callable[[Row], Number | None], elsewhere: Collection[Reason]
    ) -> ColumnMarks:
        numbers = [each for each in map(number_of, self._rows) if each and each.has_number]
        counts = Counter(reason for number in numbers for reason in _reasons(number))
        # A tie is a finding rather than a caveat, so it stays in its cell.
        shared = [
            reason
            for reason, count in counts.items()
            if count == len(numbers) > 1 and reason not in elsewhere and reason.mark != TIE
        ]
        return ColumnMarks(number_of, shared, elsewhere)


def tagged_warnings(table: ComparisonTable) -> list[str]:
    """Return the names of the warnings that apply to the sweep as a whole."""
    points: Counter[str] = Counter()
    seen: set[str] = set()
    for by_measure in table.points.get(WARNINGS, ()):
        points.update(name for name in by_measure[THROUGHPUT] if name in by_measure[MEDIAN])
        seen.update(*by_measure.values())
    general = [name for name, count in points.items() if 2 * count > len(table.points)]
    return list(dict.fromkeys([*(name for name in _ALWAYS_TAGGED if name in seen), *general]))


def _reasons(number: Number | None) -> Iterator[Reason]:
    if isinstance(number, Cell):
        yield from _bound(number)
        yield from _warnings(number)
    elif number and number.has_number:
        yield from _verdicts(number)
        yield from dict.fromkeys([*_warnings(number.cell), *_warnings(number.base)])
        if number.is_busy:
            yield Reason(WARNED, Basis.BUSY)


def _bound(cell: Cell) -> Iterator[Reason]:
    if is_worsened(cell.point, cell.measure):
        yield Reason(cell.estimate.mark or INCONCLUSIVE, Basis.DISTURBED)
    elif cell.estimate.may_be_lower:
        yield Reason(AT_MOST, Basis.UNSUSTAINABLE)
    elif cell.estimate.may_be_higher:
        yield Reason(AT_LEAST, Basis.BELOW_PEAK if cell.measure == THROUGHPUT else Basis.CUT_SHORT)


def _warnings(cell: Cell) -> Iterator[Reason]:
    """Yield the warnings about a cell, except those that a bound already states."""
    for name in cell.warnings:
        if name != UNANSWERED and not (name in ABOUT_LAG and cell.estimate.may_be_lower):
            yield Reason(WARNED, name)


def _verdicts(ratio: Ratio) -> Iterator[Reason]:
    if ratio.times.bound == "unknown":
        yield Reason(INCONCLUSIVE, Basis.BOTH_BOUNDED)
    elif ratio.as_measured is Verdict.INCONCLUSIVE:
        yield Reason(INCONCLUSIVE, Basis.NOISE)
    elif ratio.verdict is Verdict.TIE:
        yield Reason(TIE, Basis.TIE)
    elif ratio.cell.estimate.bound != "exact":
        yield from _bound(ratio.cell)
    elif ratio.times.bound != "exact":
        yield Reason(
            AT_LEAST if ratio.times.bound == "at least" else AT_MOST, Basis.BOUNDED_BASELINE
        )
