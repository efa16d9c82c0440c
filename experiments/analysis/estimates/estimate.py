"""An `Estimate`: a measured number with its interval, and whether it is only a bound.

Every output shows an `Estimate`, so the terminal, reports, papers and programs cannot disagree
about a number or its marks.

For example, if requests were still waiting when a run ended, their true latency is at least the
measured one. The latency of an overloaded system grows with the length of the run, and has no value
at all.
"""

import math
from collections.abc import Callable, Mapping
from typing import NamedTuple, Self

from actors.notation.formatting import format_significant
from experiments.metrics.offered_load import has_no_steady_value
from experiments.metrics.window_latency import is_lower_bound
from experiments.schema.bottleneck import Bound, is_unsustainable
from experiments.schema.measures import THROUGHPUT, quotient
from experiments.schema.rows import RunOrPoint, cell

ENDS = ("", "_low", "_high")
"""The suffixes of a point's columns for a median and the ends of its interval."""

MEASURED_REPEATS = "_repeats"
"""The suffix of a point's column that counts the repeats with a value, for times after a fault."""

THROUGHPUT_COLUMNS = tuple(THROUGHPUT + end for end in ENDS)

AT_LEAST = "\N{GREATER-THAN OR EQUAL TO}"
AT_MOST = "\N{LESS-THAN OR EQUAL TO}"

BOUND_MARKS: Mapping[Bound, str] = {"at least": AT_LEAST, "at most": AT_MOST}

INTERPOLATED = "~"

INTERPOLATED_MEASURES = "interpolated_measures"
"""An extra column of a curve's reading: the measures that were interpolated, not measured."""


class Estimate(NamedTuple):
    """A median and the ends of its interval, which are equal for a single run."""

    value: float
    low: float
    high: float
    bound: Bound = "exact"
    is_overloaded: bool = False
    """Whether this is a latency that grows with the run length. Then all numbers are nan."""
    is_interpolated: bool = False

    @classmethod
    def of(cls, point: RunOrPoint, measure: str) -> Estimate:
        """Return a measure of a run or a point, with its bound."""
        if has_no_steady_value(point, measure):
            return cls(math.nan, math.nan, math.nan, is_overloaded=True)
        estimate = cls.stored(point, measure)
        if INTERPOLATED_MEASURES in point and measure in cell(point, INTERPOLATED_MEASURES):
            estimate = estimate._replace(is_interpolated=True)
        if measure == THROUGHPUT:
            return estimate._replace(bound="at most") if is_unsustainable(point) else estimate
        is_cut_short = is_lower_bound(point, measure) and not math.isnan(estimate.value)
        return estimate._replace(bound="at least") if is_cut_short else estimate

    @classmethod
    def stored(cls, point: RunOrPoint, column: str) -> Self:
        """Return a column of a run or a point, without checking for bounds or overload."""
        if f"{column}_low" not in point:  # A run has no interval.
            return cls.single(float(cell(point, column)))
        value, low, high = (float(cell(point, f"{column}{end}")) for end in ENDS)
        return cls(value, low, high)

    @classmethod
    def single(cls, value: float, bound: Bound = "exact") -> Self:
        """Return a number without an interval."""
        return cls(value, value, value, bound)

    @property
    def interval(self) -> tuple[float, float, float]:
        """The median, the lower end and the upper end."""
        return self.value, self.low, self.high

    @property
    def may_be_higher(self) -> bool:
        """Whether the true value may be above the measured one."""
        return self.bound in ("at least", "unknown")

    @property
    def may_be_lower(self) -> bool:
        """Whether the true value may be below the measured one."""
        return self.bound in ("at most", "unknown")

    @property
    def mark(self) -> str:
        """The sign of a lower or an upper bound, or ""."""
        return BOUND_MARKS.get(self.bound, "")

    @property
    def tilde(self) -> str:
        """The sign of an interpolated value, or "". No other mark ever replaces it."""
        return INTERPOLATED if self.is_interpolated else ""

    @property
    def number(self) -> str:
        """The median alone, with its mark."""
        return self.mark + self.tilde + format_significant(self.value)

    def converted(self, convert: Callable[[float], float]) -> Self:
        """Return the estimate in another unit. `convert` must be increasing."""
        value, low, high = map(convert, self.interval)
        return self._replace(value=value, low=low, high=high)

    def per(self, scale: float) -> Self:
        """Return the estimate in a unit that is `scale` times as large."""
        return self.converted(lambda value: value / scale)

    def as_percent_more(self) -> Self:
        """Return a ratio as the percentage by which it exceeds 1."""
        return self.converted(lambda times: 100 * (times - 1))

    def over(self, divisor: Estimate) -> Estimate:
        """Divide by a positive estimate. The interval is the widest that the ends allow.

        Dividing by a lower bound gives an upper bound, so the ratio of two lower bounds is unknown.
        """
        bound: Bound = "at most" if self.may_be_lower or divisor.may_be_higher else "exact"
        if self.may_be_higher or divisor.may_be_lower:
            bound = "unknown" if bound == "at most" else "at least"
        value, low = quotient(self.value, divisor.value), quotient(self.low, divisor.high)
        return Estimate(value, low, self.high / divisor.low if divisor.low else math.inf, bound)


def is_at_most(point: RunOrPoint, measure: str, bound: float) -> bool:
    """Return whether a measure of a point is known to stay within a bound."""
    estimate = Estimate.of(point, measure)
    return estimate.value <= bound and not estimate.may_be_higher
