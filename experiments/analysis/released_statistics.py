"""The names that earlier releases have offered in this module, for the programs that use them.

Paxoscope itself imports them from the modules that define them.
"""

import math

import pandas as pd

from experiments.analysis.estimates.intervals import ENDS, Interval, interval, ratio
from experiments.analysis.estimates.points import (
    LIMIT,
    METRICS,
    aggregate_repeats,
    medians,
    summarise,
)
from experiments.analysis.estimates.precision import REPEATS_FOR_CONFIDENCE
from experiments.analysis.regions import latency_by_region, region_names
from experiments.metrics.failover import RECOVERED_SHARE, leaderless_s, recovery_s, unavailability_s
from experiments.metrics.health import FAULTS
from experiments.metrics.host_usage import (
    USAGE,
    has_single_leader,
    host_us_per_message,
    usage_by_host,
    usage_by_run,
)
from experiments.metrics.latency_tables import (
    distribution,
    over_time,
    percentiles,
    percentiles_by_bin,
)
from experiments.metrics.lateness import lateness_ms, standstill_s
from experiments.metrics.measurement_window import (
    BINS_PER_S,
    in_window,
    measured_window,
    replies_by_bin,
    sums_in_window,
)
from experiments.metrics.run_metrics import (
    OPERATIONS,
    READ_PERCENTILES,
    WRITE_PERCENTILES,
    run_metrics,
)
from experiments.metrics.student_t import student_t_975
from experiments.metrics.window_latency import PERCENTILES
from experiments.schema.measures import REAL_LIMITS, has_own_latencies
from experiments.schema.points import POINT, varying, varying_settings
from experiments.schema.rows import Run, RunOrPoint
from experiments.schema.validity import is_valid

__all__ = [
    "ENDS",
    "FAULTS",
    "LIMIT",
    "METRICS",
    "OPERATIONS",
    "PERCENTILES",
    "POINT",
    "READ_PERCENTILES",
    "REAL_LIMITS",
    "RECOVERED_SHARE",
    "REPEATS_FOR_CONFIDENCE",
    "USAGE",
    "WRITE_PERCENTILES",
    "Interval",
    "aggregate_repeats",
    "distribution",
    "enough_warmup_s",
    "half_interval",
    "has_own_latencies",
    "has_single_leader",
    "host_us_per_message",
    "in_window",
    "interval",
    "is_valid",
    "latency_by_region",
    "lateness_ms",
    "leaderless_s",
    "measured_window",
    "medians",
    "over_time",
    "percentiles",
    "percentiles_by_bin",
    "ratio",
    "recovery_s",
    "region_names",
    "replies_by_bin",
    "run_metrics",
    "standstill_s",
    "student_t_975",
    "summarise",
    "sums_in_window",
    "unavailability_s",
    "usage_by_host",
    "usage_by_run",
    "varying",
    "varying_settings",
]


def enough_warmup_s(run: Run, timeline: pd.DataFrame) -> float | None:
    """Return when the throughput became steady by the marginal standard error rule, or None."""
    replies = replies_by_bin(timeline, 0.0, sum(measured_window(run)))
    half = len(replies) // 2
    bins = min(range(half + 1), key=lambda first: replies[first:].var() / (len(replies) - first))
    return bins / BINS_PER_S if bins < half else None


def half_interval(point: RunOrPoint, measure: str) -> float:
    """Return how far the interval of a measure reaches from it, or nan."""
    value, low, high = interval(point, measure)
    return max(high - value, value - low) if low < high else math.nan
