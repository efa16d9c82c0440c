"""A number of the comparison table with its marks, and the ratio of two such numbers."""

import math
from collections.abc import Mapping, Sequence
from enum import Enum, auto
from typing import NamedTuple, Self

from experiments.analysis.comparison_table.question import P99
from experiments.analysis.estimates.estimate import AT_LEAST, AT_MOST, Estimate, contrast
from experiments.analysis.estimates.intervals import Interval, ratio
from experiments.metrics.p99_interval import P99_INTERVAL_SHARE_MAX
from experiments.schema.bottleneck import Bound, Limit, measures_latency
from experiments.schema.measures import THROUGHPUT, WAIT
from experiments.schema.peak_roles import BEST
from experiments.schema.rows import Point

TIE = "\N{ALMOST EQUAL TO}"
OPEN = "?"
WARNED = "\N{DAGGER}"

WARNINGS = "warnings"
"""A further column of points: for each measure, the names of the warnings that concern it."""

_BOUND_MARKS: Mapping[Bound, str] = {"at least": AT_LEAST, "at most": AT_MOST, "unknown": OPEN}


class Cell(NamedTuple):
    """A measure of a point."""

    point: Point
    measure: str
    estimate: Estimate
    warnings: Sequence[str]

    @classmethod
    def of(cls, point: Point, measure: str, *, is_below_peak: bool = False) -> Self:
        """Return a measure of a point. A throughput that `is_below_peak` is a lower bound."""
        estimate = Estimate.of(point, measure)
        if math.isnan(estimate.value) and not estimate.is_overloaded:
            return cls(point, measure, estimate, ())
        if is_below_peak and measure == THROUGHPUT:
            estimate = estimate._replace(is_lower_bound=True)
        columns: Mapping[str, object] = point
        by_measure = columns.get(WARNINGS)
        warnings = by_measure.get(measure, ()) if isinstance(by_measure, Mapping) else ()
        return cls(point, measure, estimate, warnings)

    @property
    def has_wide_run_interval(self) -> bool:
        """Whether it is a p99 that a single run of automatic length has left imprecise."""
        point = self.point
        if self.measure != P99 or point.get("run_length", "fixed") == "fixed":
            return False
        if point["repeats"] != 1 or not self.has_number:
            return False
        value, factor = self.estimate.value, 1 + P99_INTERVAL_SHARE_MAX
        low, high = self._run_interval_ms()
        return low < value / factor or high > value * factor

    @property
    def shown(self) -> Estimate:
        """The estimate with the interval that tables show: over the repeats, or within one run."""
        if not self.has_wide_run_interval:
            return self.estimate
        low, high = self._run_interval_ms()
        return self.estimate._replace(low=low, high=high)

    def _run_interval_ms(self) -> tuple[float, float]:
        point, value = self.point, self.estimate.value
        if math.isnan(point.get("p99_interval_low_ms", math.nan)):
            # Older runs and single regions have only the half-width.
            factor = 1 + point["p99_interval_share"]
            low, high = max(value / factor, point["latency_ms_p50"]), value * factor
        else:
            low, high = point["p99_interval_low_ms"], point["p99_interval_high_ms"]
        # Unanswered requests count towards the p99, but are in no block.
        return min(low, value), max(high, value)

    @property
    def has_number(self) -> bool:
        """Whether the measure has a value."""
        return not math.isnan(self.estimate.value)

    @property
    def marks(self) -> str:
        """Its signs for a bound and for a warning, if it has any."""
        return _marks(self.estimate.bound, "", self.warnings)


def falls_short_of_peak(point: Point, *, is_one_of_several_loads: bool = False) -> bool:
    """Return whether a point stands for a peak that it has not reached.

    Runs with faults have no peak, and neither have simulated hosts without limits. A single light
    load is meant to stay below the peak, and so is the best trial within a bound on the latency.
    """
    has_no_limits = point["backend"] == "simulation" and not point["busiest_resource"]
    if point["faults"] or has_no_limits or point["peak_role"] == BEST:
        return False
    if Limit.of(point).bound != "at least":
        return False
    return is_one_of_several_loads or not measures_latency(point)


class Direction(Enum):
    """How a number compares with another. More throughput is better, and less of anything else."""

    BETTER = auto()
    WORSE = auto()
    TIE = auto()
    OPEN = auto()
    """The difference may be noise, or a bound allows both directions."""

    @property
    def is_clear(self) -> bool:
        """Whether one of the two numbers leads."""
        return self in (Direction.BETTER, Direction.WORSE)


class Ratio(NamedTuple):
    """A number divided by another of the same measure."""

    cell: Cell
    base: Cell
    times: Interval
    """It is nan if the base is 0, or if one of the two is the latency of an overloaded system."""
    bound: Bound
    direction: Direction
    may_be_noise: bool

    @classmethod
    def of(cls, cell: Cell, base: Cell) -> Self | None:
        """Return the ratio of two numbers, or None if one is missing or its point had no reply."""
        has_no_reply = 0 in (cell.point.get(THROUGHPUT), base.point.get(THROUGHPUT))
        if has_no_reply and cell.measure != WAIT:  # Downtime measures just that.
            return None
        estimates = cell.estimate, base.estimate
        if any(math.isnan(each.value) and not each.is_overloaded for each in estimates):
            return None
        times = ratio(cell.point, base.point, cell.measure)
        bound = cell.estimate.bounded.over(base.estimate.bounded).bound
        compared = contrast(cell.point, base.point, cell.measure)
        is_better = compared.better is cell.point
        better, worse = (cell, base) if is_better else (base, cell)
        higher, lower = (better, worse) if cell.measure == THROUGHPUT else (worse, better)
        gap_may_close = lower.estimate.is_lower_bound or higher.estimate.is_upper_bound
        if compared.verdict == "ahead" and not gap_may_close:
            direction = Direction.BETTER if is_better else Direction.WORSE
        elif compared.verdict == "equal" and bound == "exact":
            direction = Direction.TIE
        else:
            direction = Direction.OPEN
        return cls(cell, base, times, bound, direction, compared.verdict == "unclear")

    @property
    def has_number(self) -> bool:
        """Whether `times` is known."""
        return math.isfinite(self.times.value)

    @property
    def difference(self) -> float:
        """The number less its base."""
        return self.cell.estimate.value - self.base.estimate.value

    @property
    def marks(self) -> str:
        """Its signs for a bound, a tie, an open direction and a warning, if it has any."""
        if not self.has_number:
            return ""
        sign = TIE if self.direction is Direction.TIE else OPEN if self.may_be_noise else ""
        return _marks(self.bound, sign, [*self.cell.warnings, *self.base.warnings])


def _marks(bound: Bound, sign: str, warnings: Sequence[str]) -> str:
    signs = _BOUND_MARKS.get(bound, ""), sign, WARNED if warnings else ""
    return "".join(dict.fromkeys(signs))
