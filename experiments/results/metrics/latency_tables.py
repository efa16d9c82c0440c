"""Computes latency percentiles from the histograms of runs: in all, over time and by region.

Histograms are merged first, so no percentile is an average of others.

The table `latency` has the `count` of replies for each client actor, `bin` and `bucket` of the
latency. The table `timeline` has a row for each client actor and bin.
"""

import math
from collections.abc import Mapping

import numpy as np
import pandas as pd

from actors.protocols.clients import latency_histogram
from actors.protocols.clients.regions import parse
from experiments.results.estimates import variants
from experiments.results.estimates.noise import RANDOMNESS
from experiments.results.estimates.points import FOLDER, POINT, medians, varying_settings
from experiments.results.metrics.measurement_window import (
    BINS_PER_S,
    in_window,
    measured_window,
    replies_by_bin,
)
from experiments.results.metrics.window_latency import (
    PERCENTILES,
    percentiles_ms,
    waiting_at,
)
from experiments.results.rows import cell, runs_in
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


def region_names(runs: pd.DataFrame) -> set[str]:
    """Return the names of the regions in which hosts and clients are."""
    return {name for text in runs["regions"].unique() for name in parse(text).names}


def latency_by_region(
    runs: pd.DataFrame, timeline: pd.DataFrame, latency: pd.DataFrame
) -> pd.DataFrame:
    """Return the latency percentiles of the clients in each region, in ms.

    Columns: region, protocol, replicas, other settings that vary, whether it `has_host`, the
    `medians` of `PERCENTILES` over repeats, and `run`, the row name of the first repeat. `runs` are
    valid runs.
    """
    unnamed = [key for key in (*POINT, FOLDER) if key in runs and key not in variants.SETTINGS]
    searched = ["clients", "tuned", "peak_role"] if "tuned" in runs and runs["tuned"].any() else []
    settings = ["protocol", "replicas", *varying_settings(runs, unnamed), *searched]
    settings = list(dict.fromkeys(settings))
    # With these columns, `medians` marks latencies that have no steady value or are only bounds.
    caveats = ["overloaded", "lower_bound_percentile"]
    caveats += [key for key in RANDOMNESS if key in runs and key not in settings]  # For the noise.
    rows = []
    for run in runs_in(runs[runs["regions"] != ""]):
        regions = parse(run["regions"])
        host_regions = {regions.name(host) for host in range(run["replicas"])}
        histograms = latency[latency["run_id"] == run["run_id"]]
        start_s, length_s = measured_window(run)
        window = in_window(timeline[timeline["run_id"] == run["run_id"]], start_s, length_s)
        for region, region_window in window.groupby(window["client_actor"].map(regions.name)):
            region_histograms = histograms[
                histograms["client_actor"].isin(region_window["client_actor"])
            ]
            rows.append(
                {
                    "region": region,
                    **{key: cell(run, key) for key in settings},
                    "has_host": region in host_regions,
                    "precision": run.get("precision", 0.0),
                    **{key: run.get(key, math.nan) for key in caveats},
                    **percentiles(region_window, region_histograms, start_s + length_s),
                }
            )
    keys = ["region", *settings, "has_host"]
    table = pd.DataFrame(rows, columns=[*keys, "precision", *caveats, *PERCENTILES])
    table = medians(table, keys, PERCENTILES)
    first_run = runs.assign(run=runs.index).groupby(settings)["run"].first()
    return table.join(first_run, on=settings)
