"""The highest request rate within a p99 limit. The runner's search and the table both use this."""

import math
from collections.abc import Sequence
from typing import NamedTuple, Self

import numpy as np
import pandas as pd

from experiments.analysis.estimates.estimate import ENDS, Estimate, is_at_most
from experiments.analysis.estimates.noise import RATE_ERROR, Noise
from experiments.analysis.estimates.rate_gap import is_off_rate
from experiments.schema.bottleneck import is_unsustainable
from experiments.schema.measures import P99, THROUGHPUT
from experiments.schema.peak_roles import at_rates, has_rates
from experiments.schema.rows import Point, as_point, points_in
from experiments.schema.suite_order import named_by_suite

RESOLUTION = 1.05
"""The highest rate is known once a rate that misses the limit is within this factor of it."""

THROUGHPUT_COLUMNS = tuple(THROUGHPUT + end for end in ENDS)


class Bracket(NamedTuple):
    """The two rates between which a curve crosses the limit."""

    met_rps: float
    """The highest measured rate within the limit, or 0."""
    missed_rps: float
    """The next higher measured rate, or the peak if that is lower."""

    @classmethod
    def of(cls, curve: Sequence[Point], peak_rps: float, limit_ms: float) -> Self:
        """Return the bracket of one design's open loops."""
        met = (point["arrival_rate_rps"] for point in curve if meets(point, limit_ms))
        met_rps = max(met, default=0.0)
        rates_rps = (point["arrival_rate_rps"] for point in curve)
        return cls(met_rps, min([peak_rps, *(rate for rate in rates_rps if rate > met_rps)]))

    @property
    def is_narrow(self) -> bool:
        """Whether the highest rate is known to the `RESOLUTION`."""
        return self.missed_rps <= RESOLUTION * self.met_rps


def p99_limit_ms(table: pd.DataFrame) -> float:
    """Return the limit of some runs or points; 0 without one, or while they have only peaks."""
    return named_by_suite(table).p99_limit_ms if has_rates(table) else 0.0


def is_sustained(point: Point) -> bool:
    """Return whether a point is an open loop that kept its rate, and left no replica behind."""
    is_open_loop = bool(point.get("arrival_rate_rps"))
    return is_open_loop and not (is_off_rate(point, P99) or is_unsustainable(point))


def meets(point: Point, limit_ms: float) -> bool:
    """Return whether an open loop sustained its rate, with a p99 of at most the limit."""
    return is_sustained(point) and is_at_most(point, P99, limit_ms)


def highest_within(curve: Sequence[Point], limit_ms: float, missing_rps: float = math.nan) -> Point:
    """Return the last open loop within the limit, of points in ascending order of their load.

    Its throughput becomes its offered rate, from which it differs only by chance. The interval
    spans the rates at which the ends of the p99's interval meet the limit. If no rate meets it,
    return the first point with a throughput of `missing_rps`.
    """
    sustained = list(filter(is_sustained, curve))
    met = [each for each in sustained if meets(each, limit_ms)]
    if not met:
        return as_point({**curve[0], **dict.fromkeys(THROUGHPUT_COLUMNS, missing_rps)})
    surely = [each for each in met if Estimate.of(each, P99).high <= limit_ms] or sustained[:1]
    maybe = [each for each in sustained if Estimate.of(each, P99).low <= limit_ms]
    rates_rps = (points[-1]["arrival_rate_rps"] for points in (met, surely, maybe))
    columns = dict(zip(THROUGHPUT_COLUMNS, rates_rps, strict=True))
    return as_point({**met[-1], **columns, RATE_ERROR: _rate_error(sustained, met[-1], limit_ms)})


def tuning_candidates(points: pd.DataFrame) -> pd.DataFrame:
    """Return the points among which `tune` chooses.

    With `load = "auto"`, those are the sustained rates, each with its rate as its throughput.
    """
    if not named_by_suite(points).load:
        return points
    open_loops = at_rates(points)
    sustained = open_loops.loc[list(map(is_sustained, points_in(open_loops)))]
    return sustained.assign(**dict.fromkeys(THROUGHPUT_COLUMNS, sustained["arrival_rate_rps"]))


def _rate_error(curve: Sequence[Point], highest: Point, limit_ms: float) -> float:
    """Return how far one standard error of the p99 moves the rate. On a flat curve, that is far."""
    factor = math.exp(Noise.of(highest, P99).standard_error)
    low_rps, high_rps = (_crossing_rps(curve, ms) for ms in (limit_ms / factor, limit_ms * factor))
    of_arrivals = Noise.of(highest, THROUGHPUT).standard_error
    return max(math.log(high_rps / low_rps) / 2, of_arrivals)


def _crossing_rps(curve: Sequence[Point], limit_ms: float) -> float:
    """Interpolate where a curve last crosses a limit, within its measured rates."""
    steady = [point for point in curve if point["latency_ms_p99"] > 0]
    p99s_ms = [point["latency_ms_p99"] for point in steady]
    last = max((index for index, p99_ms in enumerate(p99s_ms) if p99_ms <= limit_ms), default=-1)
    around = slice(max(last, 0), last + 2)
    rates_rps = [point["arrival_rate_rps"] for point in steady[around]]
    return float(np.interp(limit_ms, p99s_ms[around], rates_rps))
