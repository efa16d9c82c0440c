"""Interpolates between two neighbouring points of a curve, and says how uncertain that is.

Queueing makes latency grow about like a power of `1 / (1 - rate / peak)`. So `log(latency)` is
interpolated linearly against `-log(1 - rate / peak)`.

The error of an interpolated value has two parts: the noise of both points, and the unknown shape
of the curve between them. docs/internals/statistics.md#reading-a-curve gives the coverage of the
intervals.
"""

import math
from collections.abc import Mapping
from itertools import chain
from typing import Any, Final, NamedTuple

from experiments.analysis.estimates.cell import WARNINGS
from experiments.analysis.estimates.estimate import ENDS, INTERPOLATED_MEASURES
from experiments.analysis.estimates.noise import READING_ERRORS, Noise, with_reach
from experiments.metrics.p99_interval import INTERVAL_COLUMNS
from experiments.schema.measures import MEASURES, P99, THROUGHPUT
from experiments.schema.rows import Point, as_point, cell

OFFERED: Final = "arrival_rate_rps"

_AT_A_RATE = [key for key, each in MEASURES.items() if each.needs_equal_load(has_rates=True)]
"""The measures that are compared at a request rate: latencies, their phases, and costs."""

_OF_ONE_RUN = ("p99_interval_share", *chain(*INTERVAL_COLUMNS.values()))


class Segment(NamedTuple):
    """The part of a curve between two sustained rates."""

    lower: Point
    upper: Point
    peak_rps: float

    def at(self, rate_rps: float, *wider: Segment) -> Point:
        """Return an interpolated point. Its settings and its bottleneck are the nearer end's.

        Each `wider` segment skips one end of this one, and so shows how much the curve bends.
        """
        share = self.share(rate_rps)
        columns = without_measures(self.lower if share <= 0.5 else self.upper, rate_rps)
        columns |= measure_columns(THROUGHPUT, rate_rps, rate_rps, rate_rps)
        errors = {}
        for measure in _AT_A_RATE:
            if (value := self.value(measure, rate_rps)) > 0:
                errors[measure] = self._error(measure, share, wider)
                columns |= measure_columns(measure, *with_reach(value, errors[measure]))
            elif _measured(self.lower, measure) == _measured(self.upper, measure) == 0:
                columns |= measure_columns(measure, 0.0, 0.0, 0.0)  # An unused phase.
        return as_interpolated(columns | self._caveats(), errors)

    def share(self, rate_rps: float) -> float:
        """Return where a rate is, from 0 at the lower end to 1 at the upper one."""
        low, high = self._load(self.lower[OFFERED]), self._load(self.upper[OFFERED])
        return (self._load(rate_rps) - low) / (high - low)

    def value(self, measure: str, rate_rps: float) -> float:
        """Return a measure at a rate; nan unless it is positive at both ends."""
        return _measured(self.lower, measure) * math.exp(self._rise(measure) * self.share(rate_rps))

    def crossing_rps(self, limit_ms: float) -> float:
        """Return the rate at which the p99 equals a limit between the p99s of the ends."""
        share = math.log(limit_ms / self.lower["latency_ms_p99"]) / self._rise(P99)
        low, high = self._load(self.lower[OFFERED]), self._load(self.upper[OFFERED])
        load = low + share * (high - low)
        rate_rps = -self.peak_rps * math.expm1(-load) if self._is_below_peak else load
        # Rounding errors must not take it out of the segment.
        return min(max(rate_rps, self.lower[OFFERED]), self.upper[OFFERED])

    @property
    def _is_below_peak(self) -> bool:
        """Whether the peak is known. A noisy one may even be below a sustained rate."""
        return self.upper[OFFERED] < self.peak_rps < math.inf

    def _load(self, rate_rps: float) -> float:
        """Return a rate on the scale of the interpolation. Far below a peak, that is linear."""
        return -math.log1p(-rate_rps / self.peak_rps) if self._is_below_peak else rate_rps

    def _rise(self, measure: str) -> float:
        start, end = _measured(self.lower, measure), _measured(self.upper, measure)
        return math.log(end / start) if start > 0 and end > 0 else math.nan

    def _error(self, measure: str, share: float, wider: tuple[Segment, ...]) -> float:
        """Return the standard error of the logarithm of an interpolated value.

        The error of the shape is 0 at the ends. Halfway, it is the largest of: the noise, what a
        wider segment misses at either end, and enough for the interval to reach both ends' values.
        """
        low, high = (Noise.of(end, measure).standard_error for end in (self.lower, self.upper))
        noise = low + share * (high - low)
        misses = (
            abs(math.log(value / cell(end, measure)))
            for segment in wider
            for end in (self.lower, self.upper)
            if segment.lower[OFFERED] < end[OFFERED] < segment.upper[OFFERED]
            if (value := segment.value(measure, end[OFFERED])) > 0
        )
        halfway = max(noise, abs(self._rise(measure)) / 4, *misses)
        return math.hypot(noise, halfway * math.sqrt(4 * share * (1 - share)))

    def _caveats(self) -> dict[str, Any]:
        """Return the columns by which the bounds and warnings of both ends carry over."""
        ends: list[Any] = [self.lower, self.upper]
        bounds = (end.get("lower_bound_percentile", math.nan) for end in ends)
        by_measure = [end[WARNINGS] for end in ends if WARNINGS in end]
        warnings = {
            measure: tuple(dict.fromkeys(name for each in by_measure for name in each[measure]))
            for measure in MEASURES
        }
        lowest = min((each for each in bounds if each >= 0), default=math.nan)
        return {"lower_bound_percentile": lowest, WARNINGS: warnings}


def as_interpolated(columns: Mapping[str, Any], errors: Mapping[str, float]) -> Point:
    """Return a point in which further measures are interpolated, with these standard errors."""
    measures = (*columns.get(INTERPOLATED_MEASURES, ()), *errors)
    errors = {**columns.get(READING_ERRORS, {}), **errors}
    return as_point({**columns, READING_ERRORS: errors, INTERPOLATED_MEASURES: measures})


def without_measures(point: Point, rate_rps: float) -> dict[str, Any]:
    """Return the columns of a point, moved to a rate at which nothing is known yet."""
    unknown = [*(measure + end for measure in MEASURES for end in ENDS), *_OF_ONE_RUN]
    return {**point, **dict.fromkeys(unknown, math.nan), OFFERED: rate_rps}


def measure_columns(measure: str, value: float, low: float, high: float) -> dict[str, float]:
    """Return the columns of a point for a measure and its interval."""
    return dict(zip((measure + end for end in ENDS), (value, low, high), strict=True))


def _measured(point: Point, measure: str) -> float:
    """Return a measure of a point, or nan if it lacks the column."""
    return float(cell(point, measure)) if measure in point else math.nan
