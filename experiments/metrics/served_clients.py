"""Measures how evenly the clients of a run were served.

A client that waits sends nothing. So a few requests can keep many clients waiting for most of the
time, and yet be too few for any percentile.
"""

import math

import numpy as np
import pandas as pd

from actors.protocols.clients.latency_histogram import bucket_value_s
from experiments.metrics.measurement_window import in_window, sums_in_window
from experiments.metrics.window_latency import window_bins
from experiments.suite.run_config import BIN_S

STARVED_FACTOR = 3
"""A request is starved if it takes this many times the 99th percentile, and longer than a bin."""

STARVED_SHARE_MAX = 0.05
"""With a higher `starved_share`, the percentiles of a run mislead."""

_OUTSTANDING, _ANSWERS = "outstanding_at.", "answered_by."


def starved_share(
    latency: pd.DataFrame, warmup_s: float, duration_s: float, p99_ms: float, in_flight: float
) -> float:
    """Return the share of the `in_flight` requests that were starved at a typical moment.

    That is the median over the window, so a stall that ends does not count.
    """
    if not (p99_ms > 0 and in_flight > 0):
        return math.nan
    took_s = bucket_value_s(latency["bucket"].to_numpy(np.int64))
    is_starved = took_s > max(STARVED_FACTOR * p99_ms / 1e3, BIN_S)
    counts = latency["count"].to_numpy(float)[is_starved]
    answered_bins = latency["bin"].to_numpy(np.int64)[is_starved]
    sent_bins = answered_bins - np.round(took_s[is_starved] / BIN_S).astype(np.int64)
    window = window_bins(warmup_s, duration_s)
    changes = np.zeros(len(window) + 1)
    np.add.at(changes, np.clip(sent_bins - window.start, 0, len(window)), counts)
    np.add.at(changes, np.clip(answered_bins - window.start, 0, len(window)), -counts)
    return min(1.0, float(np.median(changes.cumsum()[:-1])) / in_flight)


def service_by_host(counters: pd.DataFrame, warmup_s: float, duration_s: float) -> pd.DataFrame:
    """Return host, throughput_rps and latency_ms_mean of each host for which clients have waited.

    The latency is by Little's law, so it includes the requests that got no reply in the window. It
    is nan if a host has answered too few for that, so that the result would exceed the time since
    the load began. The table is empty if the counters lack the outstanding requests per host.
    """
    clients = counters[counters["host"] < 0]
    samples = in_window(clients, warmup_s, duration_s).filter(like=_OUTSTANDING).fillna(0.0)
    waiting = _by_host(samples.groupby(clients["actor"]).mean().sum())
    waiting = waiting[waiting > 0]
    columns = clients.filter(like=_ANSWERS).columns
    sums = sums_in_window(clients, warmup_s, duration_s, by="host", columns=columns)
    all_answers = _by_host(sums.sum())
    answers = all_answers.reindex(waiting.index, fill_value=0.0)
    if len(waiting):  # In some protocols, hosts without clients reply for the leader.
        answers.iloc[int(waiting.argmax())] += all_answers.sum() - answers.sum()
    throughput_rps = answers / duration_s
    latency_s = waiting / throughput_rps
    latency_s = latency_s.where(latency_s <= warmup_s + duration_s)
    served = {"throughput_rps": throughput_rps, "latency_ms_mean": 1e3 * latency_s}
    return pd.DataFrame(served).rename_axis("host").reset_index()


def _by_host(by_column: pd.Series[float]) -> pd.Series[float]:
    """Return values indexed by the host number that ends their column name."""
    hosts = [int(str(column).rpartition(".")[2]) for column in by_column.index]
    return by_column.set_axis(pd.Index(hosts, int)).sort_index()
