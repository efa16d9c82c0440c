"""Functions kept for programs that import `experiments.results.statistics` of earlier releases.

`old_names.txt` maps the other names of that module.
"""

import math
from typing import NamedTuple

import pandas as pd

from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.ratio import times_of
from experiments.metrics.measurement_window import BINS_PER_S, measured_window, replies_by_bin
from experiments.schema.rows import Run, RunOrPoint


class Interval(NamedTuple):
    """The three numbers of an `Estimate`, which those programs unpack."""

    value: float
    low: float
    high: float


def interval(point: RunOrPoint, measure: str) -> Interval:
    """Return a measure of a point with its interval."""
    return Interval(*Estimate.stored(point, measure).interval)


def ratio(point: RunOrPoint, other: RunOrPoint, measure: str) -> Interval:
    """Return the ratio of a measure between two points, with its confidence interval."""
    return Interval(*times_of(point, other, measure).interval)


def enough_warmup_s(run: Run, timeline: pd.DataFrame) -> float | None:
    """Return when the throughput became steady by the marginal standard error rule, or None."""
    replies = replies_by_bin(timeline, 0.0, sum(measured_window(run)))
    half = len(replies) // 2
    bins = min(range(half + 1), key=lambda first: replies[first:].var() / (len(replies) - first))
    return bins / BINS_PER_S if bins < half else None


def half_interval(point: RunOrPoint, measure: str) -> float:
    """Return the half-width of a measure's interval, or nan."""
    value, low, high = interval(point, measure)
    return max(high - value, value - low) if low < high else math.nan
