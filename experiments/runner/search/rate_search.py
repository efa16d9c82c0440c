"""Bisects a curve of open loops for the highest request rate within the suite's `p99_limit_ms`.

Each *probe* is an ordinary point of the curve, with all its repeats. The probes are a function of
the stored rows, so the search resumes like any other.
"""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence

import pandas as pd

from actors.notation.formatting import round_significant
from experiments.analysis.curves.curve import Curve, WithinLimit
from experiments.analysis.estimates.points import summarise
from experiments.schema.measures import THROUGHPUT
from experiments.schema.peak_roles import AT, RATE
from experiments.schema.points import POINT, varying
from experiments.schema.rows import Point, Run
from experiments.schema.validity import is_valid_run
from experiments.suite import Suite, run_of
from experiments.suite.run_config import RunConfig

IDLE_SHARE = 0.02
"""At this share of the peak, hardly a request queues, so no lower rate is tried."""

PROBES_MEAN = 4
"""How many probes a search is expected to take."""


class RateSearch:
    """The probes of a suite's curves, given the `rows` of the runs that have ended."""

    def __init__(self, suite: Suite, rows: Mapping[str, Run]) -> None:
        self._suite = suite
        self._points = _points_by_run_id(rows) if suite.p99_limit_ms else {}

    def probes(
        self, peak: RunConfig, curve: Sequence[RunConfig], at_rate: Callable[[float], RunConfig]
    ) -> Iterator[RunConfig]:
        """Yield the probes up to the first without a result, once peak and curve are measured."""
        if (at_peak := self.measured(peak)) is None or not at_peak[THROUGHPUT] > 0:
            return
        peak_rps, measured = at_peak[THROUGHPUT], list(map(self.measured, curve))
        while all(measured):
            bracket = Curve(filter(None, measured), peak_rps).within(self._suite.p99_limit_ms)
            if (rate_rps := _next_rate_rps(bracket, peak_rps)) is None:
                return
            yield (probe := at_rate(rate_rps))
            measured.append(self.measured(probe))

    def measured(self, config: RunConfig) -> Point | None:
        """Return the medians of a point, unless a repeat is missing or has failed."""
        runs = (run_of(self._suite, config, repeat) for repeat in range(self._suite.repeats))
        points = [self._points.get(run.run_id) for run in runs]
        return points[0] if all(points) else None


def _next_rate_rps(bracket: WithinLimit, peak_rps: float) -> float | None:
    if bracket.is_narrow:
        return None
    if bracket.met_rps:
        return round_significant(math.sqrt(bracket.met_rps * bracket.missed_rps), 3)
    idle_rps = round_significant(IDLE_SHARE * peak_rps, 1)
    return idle_rps if idle_rps < bracket.missed_rps else None


def _points_by_run_id(rows: Mapping[str, Run]) -> dict[str, Point]:
    """Return the point of each valid run at a peak or a rate, pooled as the results pool it."""
    runs = [row for row in rows.values() if row["peak_role"] in (AT, RATE) and is_valid_run(row)]
    if not runs:
        return {}
    table = pd.DataFrame(runs)
    by_point = table.groupby(varying(table, POINT), dropna=False).indices.values()
    groups = [[runs[index] for index in indices] for indices in by_point]
    pairs = zip(groups, summarise(groups), strict=True)
    return {run["run_id"]: point for group, point in pairs for run in group}
