"""Latency percentiles of a measurement window, including the requests that still wait at its end.

Replies alone would hide a stall that lasts until the end of the window. So requests that arrived
before the end count with their eventual latency. In a steady run they are few, and
are left out where they would lower a percentile.

The end of the load cuts waits short: faults are repaired, and queued requests are never sent. A
percentile that depends on such waits is only a lower bound.

A table of latencies has a `count` of requests for each `bin` and `bucket`. The bin is the one in
which they were answered, and the bucket is that of their latency.
"""

import math
from collections.abc import Mapping

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from actors.faults.schedule import LOAD_HAS_ENDED
from actors.protocols.clients.latency_histogram import Counts, bucket_value_s, merge, percentile_s
from experiments.schema.measures import DOWNTIME, MEAN_LATENCY, THROUGHPUT
from experiments.schema.rows import RunOrPoint
from experiments.suite.run_config import BIN_S, WINDOW_ERROR_MAX, RunConfig

PERCENTILES = {
    "latency_ms_p50": 50.0,
    "latency_ms_p95": 95.0,
    "latency_ms_p99": 99.0,
    "latency_ms_p999": 99.9,
}

ANSWERED_WAIT_SHARE_MIN = 0.8
"""The mean latency counts if answered requests hold this share of the time that clients waited."""


def window_bins(warmup_s: float, duration_s: float) -> range:
    """Return the numbers of the bins in a window."""
    return range(round(warmup_s / BIN_S), round((warmup_s + duration_s) / BIN_S))


def waiting_at(latency: pd.DataFrame, time_s: float) -> pd.DataFrame:
    """Return the rows of requests that had arrived and had no reply at the end of a bin.

    Only the bin of a reply is known. So requests that took less than a bin are never among them.
    """
    bins_later = latency["bin"].to_numpy(np.int64) + 1 - round(time_s / BIN_S)
    waited_s = bucket_value_s(latency["bucket"].to_numpy(np.int64))
    is_waiting: NDArray[np.bool_] = (bins_later > 0) & (waited_s >= bins_later * BIN_S)
    return latency[is_waiting]


def percentiles_ms(
    answered: pd.DataFrame, waiting: pd.DataFrame, wanted: Mapping[str, float] = PERCENTILES
) -> dict[str, float]:
    """Return percentiles of the replies in a window and of the requests that wait at its end.

    They are nan if there are neither.
    """
    replies = histogram(answered)
    replies_and_waiting = replies + histogram(waiting)
    latencies_ms = {}
    for column, percent in wanted.items():
        of_replies_s = percentile_s(replies, percent)
        with_waiting_s = percentile_s(replies_and_waiting, percent)
        latencies_ms[column] = 1000 * float(np.fmax(of_replies_s, with_waiting_s))
    return latencies_ms


def lower_bounds(config: RunConfig, tables: Mapping[str, pd.DataFrame]) -> dict[str, float]:
    """Return the columns `unanswered` and `lower_bound_percentile` of a run.

    `unanswered` counts the requests whose wait was cut short. `lower_bound_percentile` is the
    lowest percentile that is only a lower bound because of them, or nan.
    """
    latency = tables["latency"]
    end_s = config.warmup_s + config.duration_s
    waiting = waiting_at(latency, end_s)
    has_unsent = latency["count"].sum() > tables["timeline"]["completed"].sum()
    was_repaired = (tables["events"]["detail"] == LOAD_HAS_ENDED).any()
    after_load = waiting["bin"] >= math.floor(round(config.load_s / BIN_S, 6))
    cut_short = histogram(waiting[after_load & bool(has_unsent or was_repaired)])
    is_inside = latency["bin"].isin(window_bins(config.warmup_s, config.duration_s))
    measured = histogram(latency[is_inside]) + histogram(waiting)
    # A percentile is uncertain if it would rise, had the waits that were cut short been endless.
    worst_case = measured - cut_short
    worst_case[-1] += cut_short.sum()  # Move them to the last bucket.
    uncertain_percentiles = (
        percent
        for percent in PERCENTILES.values()
        if percentile_s(worst_case, percent)
        > (1 + WINDOW_ERROR_MAX) * percentile_s(measured, percent)
    )
    return {
        "unanswered": float(cut_short.sum()),
        "lower_bound_percentile": min(uncertain_percentiles, default=math.nan),
    }


def is_lower_bound(row: RunOrPoint, measure: str) -> bool:
    """Return whether a measure of a run or of a point is only a lower bound."""
    if measure == DOWNTIME:
        return bool(row.get("unanswered", 0) > 0 or row.get("unrecovered", 0) > 0)
    if measure == MEAN_LATENCY:
        return _answered_wait_share(row) < ANSWERED_WAIT_SHARE_MIN
    return bool(PERCENTILES.get(measure, math.nan) >= row.get("lower_bound_percentile", math.nan))


def _answered_wait_share(row: RunOrPoint) -> float:
    """Return the share of the time of closed-loop clients that the mean latency covers; else nan.

    By Little's law it is 1 in a steady run. It is less if long waits end only after the window.
    """
    if row.get("arrival_rate_rps") != 0:
        return math.nan
    return float(1e-3 * row[MEAN_LATENCY] * row[THROUGHPUT] / row["clients"])


def histogram(latency: pd.DataFrame) -> Counts:
    """Return the number of requests in each bucket."""
    return merge(latency["bucket"].to_numpy(np.int64), latency["count"].to_numpy(np.int64))
