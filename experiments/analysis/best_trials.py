"""Chooses the best trials of `paxoscope tune`. The terminal, the table and the figure all ask here.

Invariant: the choice depends only on the trials' results and settings, never on their order.
"""

import math
from collections.abc import Iterable
from itertools import chain

import pandas as pd

from experiments.analysis.curves.curve import is_sustained
from experiments.analysis.estimates.estimate import THROUGHPUT_COLUMNS, is_at_most
from experiments.analysis.last_suite import LastSuite
from experiments.analysis.variation import PROTOCOL, rows_of
from experiments.schema.measures import P99, THROUGHPUT
from experiments.schema.peak_roles import BEST, as_asked, at_rates, clients_first
from experiments.schema.points import POINT, varying_settings
from experiments.schema.rows import Point, cell, points_in
from experiments.suite.run_config import Value

TIE_BREAKERS = tuple(key for key in POINT if key != "suite")
"""The settings that decide between trials with equal results, in the order in which they count."""


def trial_rank(point: Point, settings: Iterable[Value]) -> tuple[Value, ...]:
    """Return a sort key that is lowest for the best trial. `settings` are its `TIE_BREAKERS`.

    The highest throughput wins, then the lowest p99 latency, and then the lowest settings. Ties are
    common: a simulation has no noise, and searches of the request rate try the same rates.
    """
    p99_ms = cell(point, P99)
    return -point[THROUGHPUT], math.inf if math.isnan(p99_ms) else p99_ms, *settings


def best_first(points: pd.DataFrame, p99_ms_max: float) -> pd.DataFrame:
    """Return the points whose p99 is known to be at most `p99_ms_max`, sorted by `trial_rank`."""
    records = points_in(points)
    ranks = list(map(trial_rank, records, rows_of(as_asked(points), TIE_BREAKERS), strict=True))
    allowed = [
        position
        for position, point in enumerate(records)
        if p99_ms_max == math.inf or is_at_most(point, P99, p99_ms_max)
    ]
    return points.iloc[sorted(allowed, key=ranks.__getitem__)]


def tuning_candidates(points: pd.DataFrame, suite: LastSuite) -> pd.DataFrame:
    """Return the points among which `tune` chooses. None of them is interpolated.

    With `load = "auto"`, those are the sustained rates, each with its rate as its throughput.
    """
    if not suite.load:
        return points
    open_loops = at_rates(points)
    sustained = open_loops.loc[list(map(is_sustained, points_in(open_loops)))]
    return sustained.assign(**dict.fromkeys(THROUGHPUT_COLUMNS, sustained["arrival_rate_rps"]))


def best_trials(points: pd.DataFrame, suite: LastSuite) -> pd.DataFrame:
    """Return the best point of each case and protocol, marked as chosen by a search."""
    asked = ["suite", "case", PROTOCOL]
    points = tuning_candidates(points, suite)
    by_search = (varying_settings(trials, POINT) for _, trials in points.groupby(asked))
    by_peak_search = map(str.split, points["tuned"].unique())
    tuned = sorted(dict.fromkeys(chain(*by_search, *by_peak_search)), key=clients_first)
    best = best_first(points, suite.p99_ms_max).drop_duplicates(asked)
    return best.assign(tuned=" ".join(tuned), peak_role=BEST)
