"""A `Curve`: the latency of one design against its request rate, up to its peak.

The table, the answer line, the figures, `compare`, `tune` and the runner's probes all read it. It
has three readings: `at` a rate, `within` a p99 limit, and `against` another curve.

A reading is measured or interpolated, and never extrapolated. It has the form of a point, so cells,
ratios and figures treat it like one. Latency need not rise with the rate: with a batch delay, it
falls at first.
"""

import math
from bisect import bisect_left
from collections.abc import Iterable
from typing import NamedTuple

from actors.notation.formatting import round_significant
from experiments.analysis.curves.median_lead import MedianLead, SharedRate, median_lead
from experiments.analysis.curves.segment import (
    OFFERED,
    Segment,
    as_interpolated,
    measure_columns,
    without_measures,
)
from experiments.analysis.estimates.estimate import Estimate, is_at_most
from experiments.analysis.estimates.noise import READING_ERRORS, Noise, with_reach
from experiments.analysis.estimates.rate_gap import is_off_rate
from experiments.analysis.estimates.ratio import compare, mixes_quotas
from experiments.schema.bottleneck import is_unsustainable
from experiments.schema.measures import MEDIAN, P99, THROUGHPUT
from experiments.schema.rows import Point, as_point, cell

RESOLUTION = 1.05
"""The highest rate is known once a rate that misses the limit is within this factor of it."""


class WithinLimit(NamedTuple):
    """Where a curve last crosses a p99 limit. Each point has its offered rate as its throughput."""

    met: Point | None
    """The highest measured rate that meets the limit."""
    missed_rps: float
    """The next higher measured rate, or the peak if that is lower."""
    crossing: Point | None
    """Interpolated between those two, if the higher one is sustained and its p99 is too high."""

    @property
    def met_rps(self) -> float:
        """The rate of `met`, or 0."""
        return self.met[OFFERED] if self.met else 0.0

    @property
    def crossing_rps(self) -> float | None:
        """The rate of `crossing`, to three significant digits."""
        return self.crossing[OFFERED] if self.crossing else None

    @property
    def is_narrow(self) -> bool:
        """Whether the highest rate is known to the `RESOLUTION`."""
        return self.missed_rps <= RESOLUTION * self.met_rps


class Curve:
    """The open loops among the points of one design, which has one point per rate.

    Leave out `peak_rps` if the peak is unknown, or only a lower bound.
    """

    def __init__(self, points: Iterable[Point], peak_rps: float = math.inf) -> None:
        self.peak_rps = peak_rps
        self.points = sorted((each for each in points if each.get(OFFERED)), key=_rate_rps)
        self.sustained = list(filter(is_sustained, self.points))

    def at(self, rate_rps: float) -> Point:
        """Return the point at a rate. The curve must have a point.

        It has no measures unless the rate is measured, or lies between two neighbouring sustained
        rates. Above the peak, it is overloaded.
        """
        index = bisect_left(self.points, rate_rps, key=_rate_rps)
        if index < len(self.points) and self.points[index][OFFERED] == rate_rps:
            return self.points[index]
        if segment := self._segment(index - 1, index):
            wider = self._segment(index - 2, index), self._segment(index - 1, index + 1)
            return segment.at(rate_rps, *filter(None, wider))
        unknown = without_measures(self.nearest(rate_rps), rate_rps)
        return as_point(unknown | {"overloaded": float(rate_rps > self.peak_rps)})

    def nearest(self, rate_rps: float) -> Point:
        """Return the measured point nearest to a rate, and a sustained one if there is any."""
        return min(self.sustained or self.points, key=lambda each: abs(each[OFFERED] - rate_rps))

    def within(self, limit_ms: float) -> WithinLimit:
        """Return the highest rate with a p99 of at most the limit. Lower rates may miss it."""
        met = [each for each in self.sustained if is_at_most(each, P99, limit_ms)]
        met_rps = met[-1][OFFERED] if met else 0.0
        higher = [each for each in self.points if each[OFFERED] > met_rps]
        missed_rps = min([self.peak_rps, *map(_rate_rps, higher)])
        if not met:
            return WithinLimit(None, missed_rps, None)
        crossing = None
        if higher and _can_join(met[-1], higher[0]) and cell(higher[0], P99) > limit_ms:
            crossing = self._crossing(limit_ms)
        return WithinLimit(self._highest(met, limit_ms), missed_rps, crossing)

    def against(self, other: Curve) -> MedianLead | None:
        """Return which curve has the lower median where, among the rates that both sustain."""
        others = {each[OFFERED]: each for each in other.sustained if _is_steady(each)}
        return median_lead(
            [
                SharedRate(each[OFFERED], compare(each, others[each[OFFERED]], MEDIAN))
                for each in filter(_is_steady, self.sustained)
                if each[OFFERED] in others
            ]
        )

    def _segment(self, lower: int, upper: int) -> Segment | None:
        """Return the segment between two of the `points`, if they exist and can be joined."""
        if lower < 0 or upper >= len(self.points):
            return None
        ends = self.points[lower], self.points[upper]
        return Segment(*ends, self.peak_rps) if _can_join(*ends) else None

    def _highest(self, met: list[Point], limit_ms: float) -> Point:
        """Return the last point within a limit, with its offered rate as its throughput.

        Its interval spans the rates at which the ends of the p99's interval meet the limit.
        """
        surely = [each for each in met if Estimate.of(each, P99).high <= limit_ms]
        maybe = [each for each in self.sustained if Estimate.of(each, P99).low <= limit_ms]
        ends = met[-1], (surely or [self._fastest(met[-1])])[-1], maybe[-1]
        errors = {THROUGHPUT: self._rate_error(met[-1], limit_ms)}
        rates = measure_columns(THROUGHPUT, *map(_rate_rps, ends))
        return as_point({**met[-1], **rates, READING_ERRORS: errors})

    def _fastest(self, highest: Point) -> Point:
        """Return the point with the lowest p99 up to `highest`. It need not be the lowest rate."""
        points = (each for each in self.sustained if each[OFFERED] <= highest[OFFERED])
        return min(points, key=lambda each: Estimate.of(each, P99).value)

    def _crossing(self, limit_ms: float) -> Point:
        """Return the interpolated point at which the p99 last rises above a limit.

        Its interval stays between the lowest measured rate and the peak.
        """
        rate_rps = round_significant(self._crossing_rps(limit_ms))
        point = self.at(rate_rps)
        error = self._rate_error(point, limit_ms)
        _, low_rps, high_rps = with_reach(rate_rps, error)
        low_rps = max(low_rps, min(self.sustained[0][OFFERED], rate_rps))
        high_rps = min(high_rps, max(self.peak_rps, rate_rps))
        rates = measure_columns(THROUGHPUT, rate_rps, low_rps, high_rps)
        return as_interpolated({**point, **rates}, {THROUGHPUT: error})

    def _rate_error(self, point: Point, limit_ms: float) -> float:
        """Return how far one standard error of a p99 moves the rate: far, on a flat curve."""
        of_arrivals = Noise.of(self.nearest(point[OFFERED]), THROUGHPUT).standard_error
        factor = math.exp(Noise.of(point, P99).standard_error)
        low_rps, high_rps = map(self._crossing_rps, (limit_ms / factor, limit_ms * factor))
        return max(math.log(high_rps / low_rps) / 2, of_arrivals)

    def _crossing_rps(self, limit_ms: float) -> float:
        """Return where the p99 last rises above a limit, or else the rate that comes nearest."""
        steady = list(filter(_is_steady, self.sustained)) or self.sustained
        met = [index for index, each in enumerate(steady) if cell(each, P99) <= limit_ms]
        if not met:
            return self._fastest(steady[-1])[OFFERED]
        if met[-1] == len(steady) - 1:
            return steady[-1][OFFERED]
        return Segment(steady[met[-1]], steady[met[-1] + 1], self.peak_rps).crossing_rps(limit_ms)


def is_sustained(point: Point) -> bool:
    """Return whether a point is an open loop that kept its rate, and left no replica behind."""
    return bool(point.get(OFFERED)) and not (is_off_rate(point, P99) or is_unsustainable(point))


def with_throughput(point: Point, rate_rps: float) -> Point:
    """Return a point with another throughput, such as nan for a curve that misses a limit."""
    return as_point({**point, **measure_columns(THROUGHPUT, rate_rps, rate_rps, rate_rps)})


def _can_join(lower: Point, upper: Point) -> bool:
    """Return whether two points have latencies of the same hosts. A light load may lack a quota."""
    return _is_steady(lower) and _is_steady(upper) and not mixes_quotas(lower, upper)


def _is_steady(point: Point) -> bool:
    """Return whether a point is sustained and has latencies. An overloaded one has none."""
    return is_sustained(point) and Estimate.of(point, P99).value > 0


def _rate_rps(point: Point) -> float:
    return point[OFFERED]
