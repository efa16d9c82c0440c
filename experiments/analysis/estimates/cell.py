"""A `Cell`: one measure of one point, with the warnings that concern it."""

import math
from collections.abc import Mapping, Sequence
from typing import NamedTuple, Self

from experiments.analysis.estimates.estimate import MEASURED_REPEATS, Estimate
from experiments.metrics.p99_interval import INTERVAL_COLUMNS, P99_INTERVAL_SHARE_MAX
from experiments.schema.bottleneck import Cause
from experiments.schema.measures import LATENCY_PREFIXES, P99, THROUGHPUT
from experiments.schema.rows import Point, RunOrPoint, cell

WARNED = "\N{DAGGER}"

WARNINGS = "warnings"
"""An extra column of points: for each measure, the names of the warnings that concern it."""


class Cell(NamedTuple):
    """A measure of a point."""

    point: Point
    measure: str
    estimate: Estimate
    warnings: Sequence[str] = ()
    is_busy: bool = False
    """Whether a latency meant for light load includes queueing. Its ratios get a mark."""

    @classmethod
    def of(cls, point: Point, measure: str, *, is_below_peak: bool = False) -> Self:
        """Return a measure of a point. A throughput that `is_below_peak` is a lower bound."""
        estimate = Estimate.of(point, measure)
        if math.isnan(estimate.value) and not estimate.is_overloaded:
            return cls(point, measure, estimate)
        if is_below_peak and measure == THROUGHPUT:
            estimate = estimate._replace(bound="at least")
        estimate = with_disturbance(estimate, point, measure)
        columns: Mapping[str, object] = point
        by_measure = columns.get(WARNINGS)
        warnings = by_measure.get(measure, ()) if isinstance(by_measure, Mapping) else ()
        return cls(point, measure, estimate, warnings)

    @property
    def has_wide_run_interval(self) -> bool:
        """Whether this is an imprecise tail percentile from a single run of automatic length."""
        point = self.point
        if self.measure not in INTERVAL_COLUMNS or point.get("run_length", "fixed") == "fixed":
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
        low, high = (
            float(cell(point, column)) if column in point else math.nan
            for column in INTERVAL_COLUMNS[self.measure]
        )
        if math.isnan(low) and self.measure == P99:
            # Only the half-width is known, as for a single region.
            factor = 1 + point["p99_interval_share"]
            low, high = max(value / factor, point["latency_ms_p50"]), value * factor
        # Unanswered requests count towards the p99, but are in no block.
        return min(low, value), max(high, value)

    @property
    def has_number(self) -> bool:
        """Whether the measure has a value."""
        return not math.isnan(self.estimate.value)

    @property
    def repeats_without_value(self) -> int:
        """How many repeats lack a time after a fault that others have, such as a recovery."""
        column = self.measure + MEASURED_REPEATS
        measured = cell(self.point, column) if column in self.point else 0
        return int(self.point["repeats"] - measured) if measured > 0 else 0

    @property
    def marks(self) -> str:
        """The marks for interpolation, its bound and its warnings, if any."""
        return self.estimate.tilde + self.estimate.mark + (WARNED if self.warnings else "")


def with_disturbance(estimate: Estimate, point: RunOrPoint, measure: str) -> Estimate:
    """Return an estimate as a bound if other programs have worsened it."""
    if not is_worsened(point, measure):
        return estimate
    if measure == THROUGHPUT:
        return estimate._replace(bound="unknown" if estimate.may_be_lower else "at least")
    return estimate._replace(bound="unknown" if estimate.may_be_higher else "at most")


def is_worsened(point: RunOrPoint, measure: str) -> bool:
    """Return whether other programs may have lowered this throughput, or raised this latency.

    That takes a disturbed median repeat: with fewer disturbed ones, the median lies among the
    values of the others. A duet is exempt, because its runs share the disturbance.
    """
    if not point.get("disturbance", 0.0) > 1 or point.get("pairing") == "duet":
        return False
    if measure == THROUGHPUT:
        return point["limited_by"] != Cause.OFFERED_RATE
    return measure.startswith(LATENCY_PREFIXES)
