"""Measures when all live replicas had caught up after a fault, so that another one may crash.

A service can answer at full speed while a replica stays behind. So this compares the batches that
the replicas have executed, by the samples that each takes once per bin.

- The *lag* of a replica is the time since another one first executed what it still lacks.
- It is *behind* while it recovers, or while its lag exceeds the longest one before the first fault
  by more than a heartbeat and a bin.
- A *repair* heals the network, or restarts or resumes the replica. If there is one while the
  replica is behind, the time to catch up counts from the last repair.
- Without a repair, that time counts from the preceding fault, and only if the lag grows by a
  further `suspect_timeout_ms`. A smaller lag may just mean that a new leader is further away.
"""

import math
from collections.abc import Iterator
from typing import NamedTuple

import numpy as np
import pandas as pd

from experiments.metrics.health import FAULTS, Tables
from experiments.metrics.measurement_window import Floats
from experiments.suite.run_config import BIN_S, RunConfig

LIVE_WITHIN_S = 0.5
"""A replica is live at the end if its last sample is no older. A busy host's samples are late."""


class Redundancy(NamedTuple):
    """How the replicas of a run have caught up."""

    catch_up_s: float
    """The longest time that a replica needed; nan if one stays behind or down, or unmeasured."""
    behind: list[int]
    """The live replicas that were still behind when the measurement window ended."""


class _Progress(NamedTuple):
    """The samples of one replica, in order."""

    time_s: Floats
    batches: Floats
    """How many batches the state of the replica covers."""
    recovering: Floats
    """Positive while the replica recovers."""


def redundancy(config: RunConfig, tables: Tables) -> Redundancy:
    """Return how the replicas have caught up after the faults of a run.

    Nothing is measured without faults, for external systems, or if hosts are in different groups.
    """
    counters, events = tables["counters"], tables["events"]
    end_s = config.warmup_s + config.duration_s + BIN_S / 100
    faults_s = _times_s(events[events["event"].isin(FAULTS) & (events["time_s"] < end_s)])
    is_comparable = "batches_executed" in counters and config.group_size == config.replicas
    if not len(faults_s) or not is_comparable:
        return Redundancy(math.nan, [])
    samples = counters[(counters["role"] == "replica") & (counters["time_s"] <= end_s)]
    hosts = sorted(samples["host"].unique().tolist())
    progress = {host: _read_progress(samples, events, host) for host in hosts}
    if not progress:
        return Redundancy(math.nan, [])
    longest_s = 0.0
    behind = []
    for host, lags_s in _lags_s(progress).items():
        replica = progress[host]
        repairs_s = _repairs_s(events, host)
        for needed_s in _catch_ups_s(config, replica, lags_s, faults_s, repairs_s):
            if needed_s < math.inf:
                longest_s = max(longest_s, needed_s)
            elif replica.time_s[-1] >= end_s - LIVE_WITHIN_S:
                behind.append(host)
    # All faults are repaired when the load ends. That repair does not count.
    in_time = events[events["time_s"] < end_s - BIN_S / 2]
    is_known = not behind and not any(_stays_down(in_time, host) for host in hosts)
    return Redundancy(longest_s if is_known else math.nan, behind)


def replicas_behind(config: RunConfig, tables: Tables) -> str:
    """Return the column of this name, such as "replica 2" or "replicas 1, 2"; or ""."""
    behind = redundancy(config, tables).behind
    if not behind:
        return ""
    noun = "replica" if len(behind) == 1 else "replicas"
    return f"{noun} {', '.join(map(str, behind))}"


def _read_progress(samples: pd.DataFrame, events: pd.DataFrame, host: int) -> _Progress:
    """Return the progress of one replica. Each incarnation counts its batches from 0."""
    replica_samples = samples[samples["host"] == host].sort_values("time_s", kind="stable")
    time_s = _times_s(replica_samples)
    kills_s = _times_s(events[(events["event"] == "kill") & _targets_replica(events, host)])
    restarts_s = _times_s(events[(events["event"] == "restart") & _targets_replica(events, host)])
    # A restart is recorded when it is done, which may be after the first sample of the new
    # incarnation. So incarnations are separated halfway between the kill and the restart.
    boundaries_s = []
    for restart_s in restarts_s:
        kill_s = kills_s[kills_s <= restart_s].max(initial=0.0)
        boundaries_s.append((kill_s + restart_s) / 2)
    incarnations = np.searchsorted(boundaries_s, time_s)
    batches = replica_samples["batches_executed"].fillna(0.0).groupby(incarnations).cumsum()
    recovering = replica_samples.reindex(columns=["recovering"]).fillna(0.0)["recovering"]
    return _Progress(time_s, batches.to_numpy(float), recovering.to_numpy(float))


def _lags_s(progress: dict[int, _Progress]) -> dict[int, Floats]:
    """Return for each replica its lag at each of its samples."""
    times_s = np.concatenate([replica.time_s for replica in progress.values()])
    batches = np.concatenate([replica.batches for replica in progress.values()])
    order = np.argsort(times_s, kind="stable")
    # The furthest replica had executed `most_batches[i]` batches at the time `reached_s[i]`.
    most_batches = np.maximum.accumulate(batches[order])
    reached_s = np.append(times_s[order], math.inf)
    lags_s = {}
    for host, replica in progress.items():
        overtaken_s = reached_s[np.searchsorted(most_batches, replica.batches, side="right")]
        lags_s[host] = np.maximum(replica.time_s - overtaken_s, 0.0)
    return lags_s


def _catch_ups_s(
    config: RunConfig, replica: _Progress, lags_s: Floats, faults_s: Floats, repairs_s: Floats
) -> Iterator[float]:
    """Yield how long a replica needed each time that it was behind; inf if it still is."""
    usual_lag_s = lags_s[replica.time_s < faults_s.min()].max(initial=0.0)
    tolerated_lag_s = usual_lag_s + config.heartbeat_interval_ms / 1e3 + 1.01 * BIN_S
    is_behind = (lags_s > tolerated_lag_s) | (replica.recovering > 0)
    times_s = np.append(replica.time_s, math.inf)
    # The mask changes at the start and at the end of each stretch, so the edges come in pairs.
    edges = np.flatnonzero(np.diff(is_behind, prepend=False, append=False))
    for first, end in edges.reshape(-1, 2).tolist():
        fell_behind_s = times_s[first] - lags_s[first]
        caught_up_s = times_s[end]
        # All faults are repaired when the load ends. That repair does not count.
        last_s = min(caught_up_s, replica.time_s[-1] - BIN_S / 2)
        repairs_inside_s = repairs_s[(repairs_s >= fell_behind_s - BIN_S) & (repairs_s <= last_s)]
        if len(repairs_inside_s):
            yield float(caught_up_s - repairs_inside_s.max())
        elif lags_s[first:end].max() > tolerated_lag_s + config.suspect_timeout_ms / 1e3:
            fault_s = faults_s[faults_s <= times_s[first]].max(initial=faults_s.min())
            yield float(caught_up_s - fault_s)


def _repairs_s(events: pd.DataFrame, host: int) -> Floats:
    """Return the times of the events that may end a fault of a replica."""
    is_back = events["event"].isin(["restart", "resume"]) & _targets_replica(events, host)
    return _times_s(events[is_back | (events["event"] == "heal")])


def _stays_down(events: pd.DataFrame, host: int) -> bool:
    """Return whether a replica was killed or paused, and did not return."""
    own = events[_targets_replica(events, host)]
    stops_s = _times_s(own[own["event"].isin(["kill", "pause"])])
    returns_s = _times_s(own[own["event"].isin(["restart", "resume"])])
    return bool(stops_s.max(initial=-math.inf) > returns_s.max(initial=-math.inf))


def _targets_replica(events: pd.DataFrame, host: int) -> pd.Series[bool]:
    """Return which events have hit a replica, alone or with its host."""
    return events["target"].isin([f"{kind}-{host}" for kind in ("host", "replica", "node")])


def _times_s(table: pd.DataFrame) -> Floats:
    return table["time_s"].to_numpy(np.float64)
