"""Arranges the ratios of a sweep over two settings as a map, and finds their range.

A map compares each *challenger*, which is any protocol but the first, with the first. Its *gain* is
the throughput ratio, and its *price* is the ratio of the median latencies at an equal load.
"""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any, NamedTuple, Self

from experiments.analysis.comparison_table.answer_form import Compared
from experiments.analysis.comparison_table.table import ComparisonTable, Row, Values, load_of
from experiments.analysis.estimates.cell import Cell
from experiments.analysis.estimates.ratio import Ratio
from experiments.analysis.variation import KEYS
from experiments.schema.measures import MEDIAN, THROUGHPUT
from experiments.schema.peak_roles import is_searched_peak
from experiments.suite import AUTO


class RatioRange(NamedTuple):
    """The ends of a challenger's sustainable ratios, conclusive or not."""

    lowest: Compared
    highest: Compared
    cells: int
    """The number of these ratios."""


class MapAnswer(NamedTuple):
    """The ranges of the challenger with the highest gain, in the table's `quoted_measure`."""

    gain: RatioRange
    price: RatioRange | None
    """Only if all prices are at one reference rate."""


class RatioMap:
    """A comparison table as a grid, with a cell for each combination of its two settings."""

    def __init__(self, table: ComparisonTable) -> None:
        self.table = table
        self.x = table.question.subject
        (self.y,) = (key for key in table.keys if key != self.x)
        self.baseline, *self.challengers = table.contenders
        self._rows = {
            (row.contender, row.settings[self.x], row.settings[self.y]): row for row in table.rows
        }

    @classmethod
    def of(cls, table: ComparisonTable) -> Self | None:
        """Return the map of a table that compares the throughput of protocols over two settings.

        A load that the user has varied is a third setting, and so is a baseline sweep.
        """
        question = table.question
        if question.measure != THROUGHPUT or len(table.keys) != 2:
            return None
        if question.has_common_loads or table.context.baseline.name:
            return None
        if not all(key in KEYS and len(table.values(key)) > 1 for key in table.keys):
            return None
        if any(each.are_all for each in table.unaffected):
            return None
        return cls(table) if any(row.baseline for row in table.rows) else None

    @cached_property
    def cells(self) -> Sequence[Mapping[str, Any]]:
        """The settings of each cell in which some protocol has run, in the table's order."""
        distinct = {tuple(row.settings.values()): row.settings for row in self.table.rows}
        return list(distinct.values())

    @property
    def has_peaks(self) -> bool:
        """Whether searches have chosen the loads of the gains."""
        return all(row.highest["tuned"] for row in self.table.rows)

    @property
    def has_price(self) -> bool:
        """Whether there are prices, or will be once the sweep reaches its reference rate."""
        is_automatic = self.table.context.suite.load == AUTO
        return is_automatic or bool(self.ratios(MEDIAN))

    def row(self, contender: Values, x: Any, y: Any) -> Row | None:
        """Return a protocol's row in a cell, if it has one."""
        return self._rows.get((contender, x, y))

    def number(self, row: Row, measure: str) -> Cell | None:
        """Return a row's measure, if it has one. The latency at a peak is only queueing."""
        number = row.cell(measure)
        if measure == MEDIAN and is_searched_peak(number.point):
            return None
        return number if number.has_number or number.estimate.is_overloaded else None

    def ratio(self, row: Row, measure: str) -> Ratio | None:
        """Return a row's gain or price, if it has a number."""
        ratio = self.table.against_protocol(row, measure)
        return ratio if ratio and ratio.has_number and self.number(row, measure) else None

    def alone_within_limit(self, row: Row) -> Row | None:
        """Return a row or its baseline, if the other meets the latency limit at no rate."""
        pairs = [(row, row.baseline), (row.baseline, row)] if row.baseline else []
        alone = (one for one, other in pairs if other.misses_limit and self.number(one, THROUGHPUT))
        return next(alone, None)

    def ratios(self, measure: str) -> list[Compared]:
        """Return the gains or prices of all challengers."""
        ratios = ((row, self.ratio(row, measure)) for row in self.table.rows)
        return [Compared(row, ratio) for row, ratio in ratios if ratio]

    def answer(self) -> MapAnswer | None:
        """Return the ranges for the answer line, unless no gain can be quoted."""
        measure = self.table.quoted_measure
        gains = self._quotable(measure)
        if not gains or self.table.machine_bound:
            return None
        best = (max if measure == THROUGHPUT else min)(gains, key=_times).row.contender
        gains = [each for each in gains if each.row.contender == best]
        rows = {each.row for each in gains}
        prices = [each for each in self._quotable(MEDIAN) if each.row in rows]
        loads = {load_of(each.ratio.cell.point) for each in prices}
        has_one_rate = self.table.has_rates and len(loads) == 1
        return MapAnswer(_range(gains), _range(prices) if has_one_rate else None)

    def cells_by_gain(self) -> list[Mapping[str, Any]]:
        """Return the `cells`, the highest gain first. Those without a quotable gain come last."""
        gains = sorted(self._quotable(THROUGHPUT), key=_times, reverse=True)
        cells = [*(each.row.settings for each in gains), *self.cells]
        return list({tuple(each.values()): each for each in cells}.values())

    def _quotable(self, measure: str) -> list[Compared]:
        """Return the ratios that can end a range. One of two bounds could have any value."""
        return [
            Compared(row, ratio)
            for row, ratio in self.ratios(measure)
            if ratio.times.bound != "unknown" and ratio.is_sustainable
        ]


def _range(ratios: Sequence[Compared]) -> RatioRange:
    return RatioRange(min(ratios, key=_times), max(ratios, key=_times), len(ratios))


def _times(compared: Compared) -> float:
    return compared.ratio.times.value
