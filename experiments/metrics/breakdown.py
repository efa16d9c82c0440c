"""Computes the latency breakdown of a run from its sampled requests.

The latency histogram counts every request. So the sample is post-stratified: the samples in a
bucket are weighted to represent exactly that bucket's requests. A bucket without samples is
represented by the nearest one that has some. Durations are never scaled.
"""

from collections.abc import Sequence

import numpy as np

from actors.protocols.clients.latency_histogram import BUCKETS, Floats, bucket_value_s, buckets_of
from actors.runtime.tracing.join import SampledRequests, join_traces
from actors.runtime.tracing.trace import Trace
from experiments.metrics.health import Tables
from experiments.metrics.host_usage import usage_by_host
from experiments.metrics.window_latency import histogram, window_bins
from experiments.schema.phases import ALL, PHASE_COLUMNS, SLOWEST
from experiments.suite.run_config import BIN_S, RunConfig

SLOWEST_SHARE = 0.01

SUM_ERROR_MAX = 0.1
"""If the phases miss the mean latency by more, the sample is unrepresentative and is not shown."""


def phase_rows(
    config: RunConfig, tables: Tables, traces: Sequence[Trace]
) -> list[dict[str, object]]:
    """Return the rows of the table `phases`, for the requests answered in the window."""
    sample = join_traces(traces, config.network_delay_ms / 1e3)
    if sample is None:
        return []
    bins = window_bins(config.warmup_s, config.duration_s)
    is_inside = np.isin((sample.answered_s / BIN_S).astype(int), bins)
    sample = SampledRequests._make(column[is_inside] for column in sample)
    latency = tables["latency"]
    counts = histogram(latency[latency["bin"].isin(bins)]).astype(float)
    if not (is_inside.any() and counts.any()):
        return []
    rows = {ALL: _means_by_host(sample, counts), SLOWEST: _means_by_host(sample, _slowest(counts))}
    if not rows[ALL]:
        return []
    hosts = usage_by_host(tables["counters"], config.warmup_s, config.duration_s)
    leaders = set(hosts.loc[hosts["leads"], "host"])
    return [
        {**row, "leads": row["host"] in leaders, "subset": subset}
        for subset, subset_rows in rows.items()
        for row in subset_rows
    ]


def _slowest(counts: Floats) -> Floats:
    """Return the part of a histogram that holds its slowest requests."""
    slower = counts.sum() - counts.cumsum()
    slowest: Floats = np.clip(SLOWEST_SHARE * counts.sum() - slower, 0.0, counts)
    return slowest


def _means_by_host(sample: SampledRequests, counts: Floats) -> list[dict[str, object]]:
    """Return a row per serving host, for the requests in the histogram `counts`."""
    latencies_s = sample.phases_s.sum(axis=1)
    weights = _stratified_weights(latencies_s, sample.weight, counts)
    total_s = (counts * bucket_value_s(np.arange(BUCKETS))).sum()
    if abs((weights * latencies_s).sum() / total_s - 1) > SUM_ERROR_MAX:
        return []
    rows = []
    for host in np.unique(sample.host[weights > 0]).tolist():
        is_served = (sample.host == host) & (weights > 0)
        means_s = np.average(sample.phases_s[is_served], axis=0, weights=weights[is_served])
        sizes = {"requests": weights[is_served].sum(), "samples": is_served.sum()}
        rows.append({"host": host, **sizes, **dict(zip(PHASE_COLUMNS, 1e3 * means_s, strict=True))})
    return rows


def _stratified_weights(latencies_s: Floats, weights: Floats, counts: Floats) -> Floats:
    """Return how many requests of the histogram `counts` each sample represents."""
    sampled_buckets, stratum = np.unique(buckets_of(latencies_s), return_inverse=True)
    midpoints = (sampled_buckets[1:] + sampled_buckets[:-1]) / 2
    requests = np.bincount(midpoints.searchsorted(np.arange(BUCKETS)), counts)
    represented: Floats = weights * (requests / np.bincount(stratum, weights))[stratum]
    return represented
