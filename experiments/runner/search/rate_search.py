"""Searches a curve of open loops for the highest request rate within the suite's `p99_limit_ms`.

Each *probe* is an ordinary point of the curve, with all its repeats. It goes where the measured
points say that the p99 crosses the limit. The search ends when a rate that meets the limit is
within the `RESOLUTION` of one that misses it, or of the peak. The probes are a function of the
stored rows, so the search resumes like any other.
"""

import math
from collections.abc import Callable, Iterator, Sequence
from itertools import pairwise

import pandas as pd

from actors.notation.formatting import round_significant
from experiments.analysis.curves.curve import RESOLUTION, Curve
from experiments.analysis.curves.segment import OFFERED
from experiments.analysis.estimates.estimate import Estimate, is_at_most
from experiments.analysis.estimates.points import summarise
from experiments.schema.measures import P99, THROUGHPUT
from experiments.schema.peak_roles import AT, RATE
from experiments.schema.points import POINT, varying
from experiments.schema.rates import half_peak_rate_rps
from experiments.schema.rows import Point, Run
from experiments.schema.validity import is_valid_run
from experiments.storage.history import History
from experiments.suite import Suite, run_of
from experiments.suite.run_config import RunConfig

IDLE_SHARE = 0.02
"""At this share of the peak, hardly a request queues, so no lower rate is tried."""

PROBES_MEAN = 3
"""How many probes a search is expected to take."""

_UPPER_SHARES = (0.7, 0.9)
"""Before a limit counts as unreachable, a curve has rates near these shares of its peak."""

_STEP = RESOLUTION - 0.006
"""The widest factor between two rates that is within the `RESOLUTION` after rounding."""


class RateSearch:
    """The probes of a suite's curves, given the `history` of its folder."""

    def __init__(self, suite: Suite, history: History) -> None:
        self._suite = suite
        self._history = history
        answers = history.answers_among(history.rows.values() if suite.p99_limit_ms else ())
        self._points = _points_by_run_id(answers)

    def probes(
        self, peak: RunConfig, curve: Sequence[RunConfig], at_rate: Callable[[float], RunConfig]
    ) -> Iterator[RunConfig]:
        """Yield the probes up to the first without a result, once peak and curve are measured."""
        if (at_peak := self.measured(peak)) is None or not at_peak[THROUGHPUT] > 0:
            return
        peak_rps, measured = at_peak[THROUGHPUT], list(map(self.measured, curve))
        while measured and all(measured):
            known = Curve(filter(None, measured), peak_rps)
            if (rate_rps := _next_rate_rps(known, at_peak, self._suite.p99_limit_ms)) is None:
                return
            yield (probe := at_rate(rate_rps))
            measured.append(self.measured(probe))

    def measured(self, config: RunConfig) -> Point | None:
        """Return the medians of a point, unless a repeat is missing or has failed."""
        runs = (run_of(self._suite, config, repeat) for repeat in range(self._suite.repeats_min))
        points = [
            row and self._points.get(row["run_id"]) for row in map(self._history.answer, runs)
        ]
        return points[0] if all(points) else None


def _next_rate_rps(curve: Curve, at_peak: Point, limit_ms: float) -> float | None:
    """Return the rate of the next probe, or None if the search has ended."""
    bracket = curve.within(limit_ms)
    if bracket.is_narrow:
        return None
    if not bracket.met:
        peak_meets_limit = is_at_most(at_peak, P99, limit_ms)
        return _towards_lower_p99_rps(curve) or _upwards_rps(curve, up_to_peak=peak_meets_limit)
    met_rps, missed_rps = bracket.met_rps, bracket.missed_rps
    if missed_rps <= RESOLUTION**2 * met_rps:  # The middle ends the search, whatever its p99.
        return round_significant(math.sqrt(met_rps * missed_rps), 3)
    # Keep one step from both ends: a probe there that falls on the far side ends the search.
    expected_rps = bracket.crossing_rps or _halfway_rps(met_rps, missed_rps)
    return round_significant(min(max(expected_rps, met_rps * _STEP), missed_rps / _STEP), 3)


def _towards_lower_p99_rps(curve: Curve) -> float | None:
    """Return where to look if no measured rate meets the limit; None if nowhere.

    That is usually at idle. But with a batch delay, batches fill sooner at higher rates. So if a
    higher rate has a clearly lower p99, the probe halves the wider gap beside the best rate, until
    both gaps are narrower than a tenth of the peak. One rate shows no trend, so the first probe
    is near half the peak.
    """
    rates_rps = [*(point[OFFERED] for point in curve.points), curve.peak_rps]
    if len(curve.points) == 1 and (half_rps := half_peak_rate_rps(rates_rps[1:])) > rates_rps[0]:
        return half_rps
    p99s_ms = [Estimate.of(point, P99).value for point in curve.points]
    p99s_ms = [p99_ms if p99_ms > 0 else math.inf for p99_ms in p99s_ms]  # nan if overloaded.
    best = p99s_ms.index(min(p99s_ms))
    if RESOLUTION * p99s_ms[best] < p99s_ms[0]:
        gaps = pairwise(rates_rps[best - 1 : best + 2])
        low_rps, high_rps = max(gaps, key=lambda gap: gap[1] - gap[0])
        is_wide = high_rps - low_rps > curve.peak_rps / 10
        return round_significant((low_rps + high_rps) / 2, 3) if is_wide else None
    idle_rps = round_significant(IDLE_SHARE * curve.peak_rps, 1)
    return idle_rps if idle_rps < rates_rps[0] else None


def _upwards_rps(curve: Curve, *, up_to_peak: bool) -> float | None:
    """Return the next rate above all measured ones; None if they come close enough to the peak.

    A batch delay keeps the p99 flat until batches fill within it, so low rates show no trend. The
    search does not go on beyond a rate that the hosts did not sustain.
    """
    highest = curve.points[-1]
    shares = (*_UPPER_SHARES, 1 / _STEP) if up_to_peak else _UPPER_SHARES
    rates_rps = (round_significant(share * curve.peak_rps, 3) for share in shares)
    higher_rps = (each for each in rates_rps if each > _STEP * highest[OFFERED])
    return next(higher_rps, None) if highest in curve.sustained else None


def _halfway_rps(low_rps: float, end_rps: float) -> float:
    """Return the middle between a rate and one step below the end of a curve, on its own scale.

    Latency grows with 1 / (end - rate), so that is the geometric mean of the two distances.
    """
    return end_rps - math.sqrt((end_rps - low_rps) * (end_rps - end_rps / _STEP))


def _points_by_run_id(rows: Sequence[Run]) -> dict[str, Point]:
    """Return the point of each valid run at a peak or a rate, pooled as the results pool it."""
    runs = [row for row in rows if row["peak_role"] in (AT, RATE) and is_valid_run(row)]
    if not runs:
        return {}
    table = pd.DataFrame(runs)
    by_point = table.groupby(varying(table, POINT), dropna=False).indices.values()
    groups = [[runs[index] for index in indices] for indices in by_point]
    pairs = zip(groups, summarise(groups), strict=True)
    return {run["run_id"]: point for group, point in pairs for run in group}
