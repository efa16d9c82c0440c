"""Measures what faults cost a run: how long clients waited, and when it had recovered."""

import math
from itertools import groupby

import numpy as np
import pandas as pd

from actors.faults.schedule import BY_TRANSFER
from actors.protocols.clients import latency_histogram
from experiments.results.measurement_window import BINS_PER_S, in_window
from experiments.results.offered_load import NOISE_SIGMAS
from experiments.results.precision import Floats
from experiments.suite.run_config import BIN_S, RunConfig

RECOVERED_SHARE = 0.9
"""Share of the throughput before the faults at which a run has recovered."""


def unavailability_s(config: RunConfig, replies: Floats, latency: pd.DataFrame) -> float:
    """Return the longest time without any reply, or that a client waited for one.

    `replies` as `replies_by_bin`. A time without replies covers requests that were never answered.
    """
    gaps = [len(list(bins)) for answered, bins in groupby(replies > 0) if not answered]
    buckets = latency.loc[latency["bin"] >= round(config.warmup_s / BIN_S), "bucket"]
    waits_s = latency_histogram.bucket_value_s(buckets.to_numpy(np.int64))
    return float(waits_s.max(initial=max(gaps, default=0) / BINS_PER_S))


def leader_changes(config: RunConfig, counters: pd.DataFrame, events: pd.DataFrame) -> float:
    """Return in how many new views a replica has led in the window. Lost elections do not count."""
    if not {"view", "leads"} <= set(counters.columns) or counters["view"].isna().all():
        return math.nan
    span = config.warmup_s, config.duration_s
    latest = counters[counters["leads"] > 0].groupby("time_s")["view"].max().cummax()
    sampled = in_window(latest[latest.diff() > 0].reset_index(), *span)
    # Samples miss a leader that lasts less than a bin. Only runs with faults have events.
    recorded = (in_window(events, *span)["event"] == "view").sum()
    # Only this count covers all groups. Real systems and users' own logs do not have it.
    won = in_window(counters, *span).reindex(columns=["views_won"]).sum().item()
    if config.group_count > 1 and "views_won" in counters:
        return float(max(recorded, won))  # A sample has the highest view of any group, led or not.
    return float(max(len(sampled), recorded, won))


def is_election(events: pd.DataFrame) -> "pd.Series[bool]":
    """Return in which events a replica became the leader, other than by a transfer."""
    return (events["event"] == "view") & ~events["detail"].str.endswith(BY_TRANSFER)


def leaderless_s(events: pd.DataFrame) -> float:
    """Return the longest time from a fault of the leader until another replica leads.

    nan if no fault has stopped or isolated a leader, or if no other replica followed.
    """
    is_view = events["event"] == "view"
    replica = events["target"].str.extract(r"^(?:host|replica|node)-(\d+)$", expand=False)
    leader = replica.where(is_view).ffill().fillna("0")
    # A leader that has lost a single host still leads.
    is_isolated = (events["event"] == "cut") & ~events["detail"].str.startswith("from ")
    is_loss = (events["event"].isin(["kill", "pause"]) | is_isolated) & (replica == leader)
    lost_s = events["time_s"].where(is_loss).ffill()
    return float((events["time_s"] - lost_s)[is_election(events)].groupby(lost_s).min().max())


def recovery_s(replies: Floats, faults_s: Floats, arrival_rate_rps: float = 0.0) -> float:
    """Return the longest time from a fault until the throughput is back to stay.

    A second is low if its throughput is below `RECOVERED_SHARE` of the mean before the first fault,
    twice as far below it as any second then, and further than random arrivals explain. It is back
    at the first bin with half of the usual replies that begins no low second, after the last low
    one before the next fault. Seconds that miss less than half as much as the lowest one are noise.

    `faults_s` are the times of the faults, in seconds since the first bin of `replies` began. Those
    in the last second of `replies` are ignored. nan if no fault is left, if nothing was completed
    before them, or if one has no recovery.
    """
    faults_s = np.sort(faults_s[faults_s <= len(replies) * BIN_S - 1])
    # Allow for a hundredth of a bin, as in `in_window`.
    bins = np.floor(faults_s / BIN_S + 0.01).astype(int)
    before = replies[: bins.min(initial=len(replies))]
    if not len(bins) or not before.any():
        return math.nan
    usual = before.mean()
    missing = usual - _by_second(replies)
    noise = (usual - _by_second(before)).max(initial=0.0)
    of_arrivals = (NOISE_SIGMAS + 1) * math.sqrt(arrival_rate_rps) * BIN_S  # `usual` errs, too.
    tolerated = max(usual - RECOVERED_SHARE * usual, min(max(2 * noise, of_arrivals), 0.5 * usual))
    is_back = (missing <= tolerated) & (replies[: len(missing)] >= 0.5 * usual)
    back = np.append(np.flatnonzero(is_back), math.inf)
    longest_s = 0.0
    for fault_s, first in zip(faults_s, bins, strict=True):
        # Faults within a second cannot be distinguished.
        next_fault = bins[bins >= first + BINS_PER_S].min(initial=len(replies))
        after = missing[first : next_fault - BINS_PER_S + 1]
        is_low = (after > tolerated) & (after >= 0.5 * after.max())
        last_low = first + np.flatnonzero(is_low).max(initial=0)
        longest_s = max(longest_s, back[np.searchsorted(back, last_low)] / BINS_PER_S - fault_s)
    return longest_s if longest_s < math.inf else math.nan


def _by_second(replies: Floats) -> Floats:
    """Return the mean of `replies` over each second, by the bin that begins it."""
    if len(replies) < BINS_PER_S:
        return np.empty(0)
    return np.convolve(replies, np.ones(BINS_PER_S), "valid") / BINS_PER_S
