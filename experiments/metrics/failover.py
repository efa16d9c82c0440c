"""Measures what faults cost a run: how long clients waited, and when it had recovered.

`replies` is the number of answered requests in each bin of the measurement window. `events` lists
the faults and the changes of the leader, `counters` has periodic samples of each process, and
`latency` has a histogram for each bin.
"""

import math
from collections.abc import Mapping
from itertools import groupby

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from actors.faults.schedule import BY_TRANSFER
from actors.protocols.clients import latency_histogram
from experiments.metrics.health import FAULTS
from experiments.metrics.measurement_window import BINS_PER_S, Floats, in_window
from experiments.metrics.offered_load import NOISE_SIGMAS
from experiments.metrics.window_latency import window_bins
from experiments.suite.run_config import BIN_S, RunConfig

REPAIRS = ("restart", "resume", "heal")
"""The events that end a fault."""

RECOVERED_SHARE = 0.9
"""Share of the throughput before the faults at which a run has recovered."""

_DIFFERENCES = ("recovery_s", "repair_cost_s", "catch_up_s", "retry_wait_s")
"""The columns that subtract two times which may be equal."""

_GAUGES = ["longest_retry_from_s", "longest_retry_at_s"]
"""When the request that waited longest was first sent, and when it was last retransmitted."""


def unavailability_s(
    config: RunConfig, replies: Floats, latency: pd.DataFrame, counters: pd.DataFrame
) -> float:
    """Return the longest wait for any reply, or the longest latency if that is longer.

    The wait for any reply accounts for requests that were never answered.
    """
    is_stalled = (replies == 0) & ~_begins_idle(config, counters)
    silent_bins = [len(list(bins)) for stalled, bins in groupby(is_stalled) if stalled]
    buckets = latency.loc[latency["bin"] >= round(config.warmup_s / BIN_S), "bucket"]
    waits_s = latency_histogram.bucket_value_s(buckets.to_numpy(np.int64))
    longest_silence_s = max(silent_bins, default=0) / BINS_PER_S
    return float(waits_s.max(initial=longest_silence_s))


def _begins_idle(config: RunConfig, counters: pd.DataFrame) -> NDArray[np.bool_]:
    """Return for each bin of the window whether no request was outstanding when it began."""
    bins = window_bins(config.warmup_s, config.duration_s)
    if not config.arrival_rate_rps or "outstanding" not in counters:
        return np.zeros(len(bins), np.bool_)
    samples = counters.pivot_table("outstanding", "bin", "actor", "max")
    by_actor = samples.reindex(samples.index.union(list(bins))).bfill()  # Some are sampled late.
    return (by_actor.loc[list(bins)].sum(axis=1, min_count=1) == 0).to_numpy(np.bool_)


def without_rounding_errors(runs: pd.DataFrame) -> pd.DataFrame:
    """Return stored runs in which a time such as 4.44e-16 s is 0."""
    return runs.round(dict.fromkeys(_DIFFERENCES, 9))


def leader_changes(config: RunConfig, counters: pd.DataFrame, events: pd.DataFrame) -> float:
    """Return the number of new views with a leader in the window. Lost elections do not count."""
    if not {"view", "leads"} <= set(counters.columns) or counters["view"].isna().all():
        return math.nan
    span = config.warmup_s, config.duration_s
    # There are three ways to count, and each may miss changes. So the highest count is taken.
    leader_samples = counters[counters["leads"] > 0]
    highest_view = leader_samples.groupby("time_s")["view"].max().cummax()
    new_views = highest_view[highest_view.diff() > 0].reset_index()
    sampled = len(in_window(new_views, *span))
    # Samples miss a leader that lasts less than a bin. Only runs with faults have events.
    recorded = (in_window(events, *span)["event"] == "view").sum()
    # Only this count covers all groups. External systems and users' own logs lack it.
    won = in_window(counters, *span).reindex(columns=["views_won"]).sum().item()
    if config.group_count > 1 and "views_won" in counters:
        return float(max(recorded, won))  # A sample has the highest view of any group, led or not.
    return float(max(sampled, recorded, won))


def is_election(events: pd.DataFrame) -> pd.Series[bool]:
    """Return which events made a replica the leader, other than by a transfer."""
    return (events["event"] == "view") & ~events["detail"].str.endswith(BY_TRANSFER)


def leaderless_s(events: pd.DataFrame) -> float:
    """Return the longest time from a fault of the leader until another replica leads.

    nan if no fault has stopped or isolated a leader, or if no other replica followed.
    """
    is_view = events["event"] == "view"
    replica = events["target"].str.extract(r"^(?:host|replica|node)-(\d+)$", expand=False)
    leader = replica.where(is_view).ffill().fillna("0")  # Replica 0 leads at first.
    # A leader that has lost a single host still leads.
    is_isolated = (events["event"] == "cut") & ~events["detail"].str.startswith("from ")
    is_loss = (events["event"].isin(["kill", "pause"]) | is_isolated) & (replica == leader)
    last_loss_s = events["time_s"].where(is_loss).ffill()
    until_election_s = (events["time_s"] - last_loss_s)[is_election(events)]
    until_first_election_s = until_election_s.groupby(last_loss_s).min()
    return float(until_first_election_s.max())


def disturbances_s(config: RunConfig, events: pd.DataFrame) -> Floats:
    """Return the times of faults, and of repairs after the first fault, since the window began.

    A repair has its own cost, such as a catch-up, which is not charged to the preceding fault.
    """
    times_s = events["time_s"] - config.warmup_s
    is_fault = events["event"].isin(FAULTS) & (times_s >= 0)
    is_repair = events["event"].isin(REPAIRS) & (times_s > times_s[is_fault].min())
    sorted_s: Floats = np.sort(times_s[is_fault | is_repair].to_numpy(np.float64))
    return sorted_s


def repair_cost_s(config: RunConfig, replies: Floats, events: pd.DataFrame) -> float:
    """Return the longest time for which a repair has lowered the throughput; nan without one.

    The throughput counts as lowered if it is below its level both before the first fault and just
    before the repair. So the end of an outage has no cost. Nor has a repair that is followed by an
    election, which is a cause of its own.
    """
    times_s = disturbances_s(config, events)
    since_start_s = events["time_s"] - config.warmup_s
    repairs_s = since_start_s[events["event"].isin(REPAIRS)].to_numpy(float)
    elections_s = since_start_s[is_election(events)].to_numpy(float)
    costs_s = []
    for repair_s in np.intersect1d(repairs_s, times_s):
        next_s = times_s[times_s >= repair_s + 1].min(initial=len(replies) * BIN_S)
        first, start, end = _bins(np.array([times_s[0], repair_s, next_s]))
        levels = replies[:first], replies[max(first, start - 2 * BINS_PER_S) : start]
        after = replies[start:end]
        has_election = ((repair_s <= elections_s) & (elections_s < next_s)).any()
        if has_election or len(after) <= BINS_PER_S or not all(map(np.any, levels)):
            continue
        before = min(levels, key=np.mean)
        at_s = np.array([len(before) * BIN_S])
        cost_s = recovery_s(np.append(before, after), at_s, config.arrival_rate_rps)
        costs_s.append(len(after) * BIN_S if math.isnan(cost_s) else cost_s)
    return max(costs_s, default=math.nan)


def recovery_s(replies: Floats, faults_s: Floats, arrival_rate_rps: float = 0.0) -> float:
    """Return the longest time from a fault until the throughput is back to stay.

    The *usual* throughput is the mean before the first fault. The *deficit* of a bin is how far the
    mean of the second that begins there is below the usual throughput. After each fault, find the
    last bin with a significant deficit before the next fault. From there on, the run has recovered
    at the first bin that has a tolerable deficit and at least half of the usual replies.

    A higher throughput after a short outage can make up for its deficit. So a bin without replies
    in the second after a fault also counts as low, unless chance may explain it.

    `faults_s` are the `disturbances_s`, in seconds since the first bin of `replies` began. Those in
    the last second of `replies` are ignored. The result is nan if no fault is left, if nothing was
    completed before the first one, or if the run never recovered from one.
    """
    faults_s = np.sort(faults_s[faults_s <= len(replies) * BIN_S - 1])
    fault_bins = _bins(faults_s)
    before_faults = replies[: fault_bins.min(initial=len(replies))]
    if not len(fault_bins) or not before_faults.any():
        return math.nan
    usual = before_faults.mean()
    deficits = usual - _mean_over_next_second(replies)
    tolerated = _tolerated_deficit(before_faults, arrival_rate_rps)
    is_recovered = (deficits <= tolerated) & (replies[: len(deficits)] >= 0.5 * usual)
    recovered_bins = np.append(np.flatnonzero(is_recovered), math.inf)
    is_outage = _is_outage(replies, before_faults, arrival_rate_rps)
    is_outage[np.flatnonzero(is_recovered).max(initial=0) :] = False  # Too late to be judged.
    longest_s = 0.0
    for fault_s, fault_bin in zip(faults_s, fault_bins, strict=True):
        # Faults within a second cannot be distinguished.
        next_fault_bin = fault_bins[fault_bins >= fault_bin + BINS_PER_S].min(initial=len(replies))
        after_fault = deficits[fault_bin : next_fault_bin - BINS_PER_S + 1]
        # A deficit below half of the largest one counts as noise.
        is_significant = (after_fault > tolerated) & (after_fault >= 0.5 * after_fault.max())
        silent = np.flatnonzero(is_outage[fault_bin : fault_bin + BINS_PER_S])
        last_low_bin = fault_bin + np.append(np.flatnonzero(is_significant), silent).max(initial=0)
        recovery_bin = recovered_bins[np.searchsorted(recovered_bins, last_low_bin)]
        longest_s = max(longest_s, round(recovery_bin / BINS_PER_S - fault_s, 9))
    return longest_s if longest_s < math.inf else math.nan


def _is_outage(
    replies: Floats, before_faults: Floats, arrival_rate_rps: float
) -> NDArray[np.bool_]:
    """Return which bins have no replies, if neither the usual gaps nor arrivals explain that."""
    may_lack_arrivals = 0 < arrival_rate_rps * BIN_S < NOISE_SIGMAS**2
    if may_lack_arrivals or not before_faults.all():
        return np.zeros(len(replies), bool)
    is_silent: NDArray[np.bool_] = replies == 0
    return is_silent


def _bins(times_s: Floats) -> NDArray[np.int64]:
    """Return the bin of each time. Allow for a hundredth of a bin, as in `in_window`."""
    return np.floor(times_s / BIN_S + 0.01).astype(np.int64)


def _tolerated_deficit(before_faults: Floats, arrival_rate_rps: float) -> float:
    """Return by how many replies per bin a second may be below the mean of `before_faults`.

    That is the larger of what `RECOVERED_SHARE` allows and what noise explains. Noise explains at
    most half of the mean.
    """
    usual = before_faults.mean()
    largest_deficit = (usual - _mean_over_next_second(before_faults)).max(initial=0.0)
    # The arrivals in a second deviate by the root of their rate. One more sigma is for `usual`.
    arrival_noise = (NOISE_SIGMAS + 1) * math.sqrt(arrival_rate_rps) * BIN_S
    noise = min(max(2 * largest_deficit, arrival_noise), 0.5 * usual)
    return float(max(usual - RECOVERED_SHARE * usual, noise))


def _mean_over_next_second(replies: Floats) -> Floats:
    """Return the mean of `replies` over each second, by the bin that begins it."""
    if len(replies) < BINS_PER_S:
        return np.empty(0)
    return np.convolve(replies, np.ones(BINS_PER_S), "valid") / BINS_PER_S


def retry_wait_s(
    config: RunConfig, tables: Mapping[str, pd.DataFrame], metrics: Mapping[str, float]
) -> float:
    """Return how long after a failover the request that waited longest was last retransmitted.

    It is 0 if no request had to be retransmitted once there was a new leader. `metrics` are the
    other columns of the run. The result is nan if the wait cannot be split:

    - No leader was replaced, or the end of the run cut the wait short.
    - There are several groups, each with its own leader.
    - The clients do not record their retransmissions, as with external systems.
    """
    is_cut_short = metrics["unanswered"] > 0 or metrics["unrecovered"] > 0
    if math.isnan(metrics["leaderless_s"]) or is_cut_short or config.group_count > 1:
        return math.nan
    retries = tables["counters"].reindex(columns=_GAUGES).dropna().drop_duplicates()
    if retries.empty:
        return math.nan
    if 0 < retries["longest_retry_at_s"].max() < config.warmup_s:
        return math.nan  # A longer wait in the warm-up hides the failover's wait.
    events = tables["events"]
    elections_s = events.loc[is_election(events), "time_s"]
    longest_s = 0.0
    for first_sent_s, retried_s in retries.itertuples(index=False):
        elections_in_wait_s = elections_s[elections_s.between(first_sent_s, retried_s)]
        if not elections_in_wait_s.empty:
            longest_s = max(longest_s, retried_s - elections_in_wait_s.max())
    return longest_s
