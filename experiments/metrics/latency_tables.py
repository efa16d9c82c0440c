"""Computes latency percentiles from the histograms of runs: overall, over time and by region.

Histograms are merged first, so no percentile is an average of others.

The table `latency` has the `count` of replies for each client actor, `bin` and `bucket` of the
latency. The table `timeline` has a row for each client actor and bin.
"""

from collections.abc import Mapping

import numpy as np
import pandas as pd

from actors.protocols.clients import latency_histogram
from experiments.metrics.measurement_window import BINS_PER_S, replies_by_bin
from experiments.metrics.window_latency import PERCENTILES, percentiles_ms, waiting_at
from experiments.suite.run_config import BIN_S


def percentiles(
    window: pd.DataFrame, latency: pd.DataFrame, end_s: float | None = None
) -> dict[str, float]:
    """Return the latency percentiles, in ms, of the bins that `window` (a timeline) holds.

    The requests that still wait at `end_s`, the end of the window, count as well.
    """
    answered = latency.merge(window[["client_actor", "bin"]], on=["client_actor", "bin"])
    waiting = latency.head(0) if end_s is None else waiting_at(latency, end_s)
    return percentiles_ms(answered, waiting)


def percentiles_by_bin(latency: pd.DataFrame, percentiles: Mapping[str, float]) -> pd.DataFrame:
    """Return the latency percentiles of one run in ms, with a row for each bin with replies.

    `percentiles` are between 0 and 100, by the names of their columns.
    """
    if latency.empty:
        return pd.DataFrame(columns=list(percentiles), dtype=float)
    counts = latency.groupby(["bin", "bucket"])["count"].sum().unstack(fill_value=0)
    cumulative = counts.to_numpy(np.float64).cumsum(axis=1)  # Shape (bins, buckets).
    totals = cumulative[:, -1:]
    bucket_ms = 1000 * latency_histogram.bucket_value_s(counts.columns.to_numpy(np.int64))
    latencies_ms = {}
    for name, percent in percentiles.items():
        rank = np.ceil(percent * totals / 100)
        first_bucket_with_rank = (cumulative >= rank).argmax(axis=1)
        latencies_ms[name] = bucket_ms[first_bucket_with_rank]
    return pd.DataFrame(latencies_ms, index=counts.index)


def over_time(
    timeline: pd.DataFrame, latency: pd.DataFrame, warmup_s: float, duration_s: float
) -> pd.DataFrame:
    """Return one row for each bin of the window of a run: time_s, throughput_rps and percentiles.

    `time_s` is the end of the bin, since the window began. The latencies, in ms and by the columns
    of `PERCENTILES`, are nan if nothing was completed.
    """
    replies = replies_by_bin(timeline, warmup_s, duration_s)
    bin_ends = np.arange(1, len(replies) + 1)
    table = pd.DataFrame({"time_s": bin_ends / BINS_PER_S, "throughput_rps": replies * BINS_PER_S})
    from_window_start = latency.assign(bin=latency["bin"] - round(warmup_s / BIN_S))
    return table.join(percentiles_by_bin(from_window_start, PERCENTILES))


def distribution(latency: pd.DataFrame) -> pd.DataFrame:
    """Return one row for each bucket with requests: latency_ms, count, and `share` up to it.

    The share is in (0, 1]. `latency` is a table of histograms, of any bins and client actors.
    """
    counts = latency.astype({"bucket": int, "count": int}).groupby("bucket")["count"].sum()
    latency_ms = 1000 * latency_histogram.bucket_value_s(counts.index.to_numpy())
    table = pd.DataFrame({"latency_ms": latency_ms, "count": counts.to_numpy()})
    return table.assign(share=table["count"].cumsum() / table["count"].sum())


def histogram(latency: pd.DataFrame) -> pd.DataFrame:
    """Return latency_ms and count of each bucket, even if empty, from the fastest to the slowest.

    `latency` is as for `distribution`.
    """
    buckets = latency["bucket"].to_numpy(np.int64)
    counts = latency_histogram.merge(buckets, latency["count"].to_numpy(np.int64))
    spanned = np.arange(buckets.min(initial=len(counts)), buckets.max(initial=-1) + 1)
    latency_ms = 1000 * latency_histogram.bucket_value_s(spanned)
    return pd.DataFrame({"latency_ms": latency_ms, "count": counts[spanned]})
