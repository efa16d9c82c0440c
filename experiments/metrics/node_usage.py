"""Measures how busy the Ray nodes of a run were: their CPU quotas, their machines and their links.

The input is the table `counters`. An actor with a `HostMeter` has sampled its whole node there:
each replica, and a client actor on each node without hosts. Simulated runs have no node samples.
"""

import math
from collections import defaultdict
from collections.abc import Mapping
from typing import NamedTuple

import numpy as np
import pandas as pd

from experiments.metrics.measurement_window import in_window, sums_in_window
from experiments.schema.measures import (
    REAL_LIMITS,
    SURVEYED_DOWNLINK,
    SURVEYED_LINK,
    SURVEYED_UPLINK,
    quotient,
)
from experiments.suite.run_config import RunConfig

QUEUE_BYTES_MIN = 1500
"""Less than a full packet is no queue."""

RAY_IDLE_CORES_MAX = 0.04
"""What Ray's idle threads may use in each actor: three times the reference machine's."""

_GAUGES = (
    *REAL_LIMITS, "own_node", "has_clients", "quota_cores", "quota_group", "soft_quota",
    "host_cpu_id", *SURVEYED_LINK,
)  # fmt: skip
_COUNTS = (
    "quota_cpu_s", "quota_exhausted_s", "throttled_s", "machine_busy_s", "machine_idle_s",
    "core_wait_s", "interface_bytes_out", "interface_bytes_in", "quota_lost_s", "cpu_s",
    "quota_used_s",
)  # fmt: skip
_MEASURED = (
    "quota_share", "throttled_share", "throttled_s", "ray_cores", "machine_share", "link_share",
    "congested_share", "queued_share", "core_wait_share", "own_quota", "network_mbit_s_out",
    "network_mbit_s_in", "actor_cores", "lost_quota_share", "uplink_mbit_s", "downlink_mbit_s",
    "lost_core_share", "excess_quota_share",
)  # fmt: skip
_NO_NODES = pd.DataFrame(columns=["host", *_GAUGES, *_MEASURED], dtype=float)


class NodeLoad(NamedTuple):
    """How busy a Ray node is, in the terms of `usage_by_node`; nan where that is not measured."""

    host_cores: float = math.nan
    cpu_share: float = math.nan
    """`quota_share` under a quota, or else `machine_share`. After a run, a pinned host's own."""
    link_share: float = math.nan
    network_mbit_s_out: float = math.nan
    network_mbit_s_in: float = math.nan
    soft_quota: float = 0.0
    """1 if `host_cores` and `cpu_share` describe one host's soft quota."""


def usage_by_node(config: RunConfig, counters: pd.DataFrame) -> pd.DataFrame:
    """Return a row for each actor that has measured its node. Its index is the host, or -1.

    The columns are the gauges of the meter, and these numbers, which are nan if not measured:

    - `own_quota`: 1 if no other host and no client is under the CPU quota, and otherwise 0.
    - `quota_share`: the utilization of the CPU quota, by all processes of the node.
    - `throttled_share`, `throttled_s`: the share of the periods in which the quota was used up, and
      the time for which processes then waited.
    - `lost_quota_share`: the share of a soft quota that expired while the host waited for a core.
    - `excess_quota_share`: what the actors used beyond a soft quota and Ray's idle threads, as a
      share of that quota.
    - `actor_cores`: the cores used by the host's actors.
    - `ray_cores`: the quota used by processes other than the host's actors.
    - `machine_share`: the utilization of all cores of the machine.
    - `core_wait_share`: the share of the time in which the actor was ready, but had no core.
    - `uplink_mbit_s`, `downlink_mbit_s`: the stated or the surveyed rate, whichever is lower.
    - `link_share`: the utilization of these rates, in the busier direction.
    - `lost_core_share`: the highest `core_wait_share` among a pinned host's actors, minus the CPU
      time of the others, for which it may have waited. It is nan under a tighter quota.
    - `congested_share`: the share of the time in which data was queued or acknowledged late.
    - `queued_share`: the share of the time in which data was queued, which no slow reader causes.
    - `network_mbit_s_out`, `network_mbit_s_in`: the traffic of the interface.
    """
    nodes = _usage_by_actor(config, counters)
    return nodes.set_index(nodes["host"].astype(int))


def load_by_actor(config: RunConfig, counters: pd.DataFrame) -> dict[str, NodeLoad]:
    """Return the load in the measurement window, by each actor that has measured its node."""
    nodes = _usage_by_actor(config, counters)
    cpu_share = nodes["quota_share"].fillna(nodes["machine_share"])
    is_pinned_on_own_node = _is_pinned(config, nodes) & (nodes["own_node"] > 0)
    cpu_share = cpu_share.mask(is_pinned_on_own_node, nodes["actor_cores"] / nodes["host_cores"])
    loads = nodes.assign(cpu_share=cpu_share, soft_quota=nodes["soft_quota"].fillna(0.0))
    rows = loads[list(NodeLoad._fields)].to_numpy().tolist()
    return dict(zip(nodes.index, map(NodeLoad._make, rows), strict=True))


def live_load(latest: Mapping[str, float], dilation: float) -> NodeLoad:
    """Return the load of a node now, from its meter's gauges and counts per second of the run."""
    meter = defaultdict(lambda: math.nan, latest)
    cpu_share = quotient(meter["machine_busy_s"], meter["machine_busy_s"] + meter["machine_idle_s"])
    if "quota_cores" in latest:
        used_share = meter["quota_cpu_s"] / meter["quota_cores"] / dilation
        cpu_share = float(np.fmax(used_share, min(meter["quota_exhausted_s"] / dilation, 1.0)))
    out_mbit_s = meter["interface_bytes_out"] * 8e-6 / dilation
    in_mbit_s = meter["interface_bytes_in"] * 8e-6 / dilation
    link_share = quotient(max(out_mbit_s, in_mbit_s), meter["link_mbit_s"])
    cores, is_soft = meter["host_cores"], latest.get("soft_quota", 0.0)
    return NodeLoad(cores, cpu_share, link_share, out_mbit_s, in_mbit_s, is_soft)


def node_columns(config: RunConfig, counters: pd.DataFrame) -> dict[str, float]:
    """Return the columns of a run about the nodes of its hosts: the weakest, or the busiest."""
    nodes = usage_by_node(config, counters)
    hosts = nodes[nodes.index >= 0]
    # Ray's overhead matters where the quota is tightest.
    busiest_first = hosts.sort_values("quota_share", ascending=False)
    return {
        **_hardware_columns(config, counters),
        **{key: float(hosts[key].max()) for key in ("throttled_share", "throttled_s")},
        **{key: float(hosts[key].min()) for key in SURVEYED_LINK},
        **{key: float(hosts[key].max()) for key in ("lost_quota_share", "lost_core_share")},
        **{key: float(hosts[key].max()) for key in ("excess_quota_share", "congested_share")},
        "ray_cores": float(next(iter(busiest_first["ray_cores"]), math.nan)),
    }


def _hardware_columns(config: RunConfig, counters: pd.DataFrame) -> dict[str, float]:
    """Describe the hosts by their first samples, which precede all faults."""
    of_hardware = [*REAL_LIMITS, "host_cpu_id", "own_node"]
    if "host_cores" not in counters:
        return dict.fromkeys(of_hardware, math.nan)
    samples = counters.reindex(columns=["host", "time_s", *of_hardware]).dropna(subset="host_cores")
    hosts = samples[samples["host"] >= 0].sort_values("time_s").drop_duplicates("host")
    # The settings already record a deliberate slowdown, so report the full limits.
    limits = hosts[list(REAL_LIMITS)].agg("max" if config.slow_hosts else "min")
    return {
        **{key: float(limits[key]) for key in REAL_LIMITS},
        "host_cpu_id": float(hosts["host_cpu_id"].drop_duplicates().sum(min_count=1)),
        "own_node": float(hosts["own_node"].min()),
    }


def _is_pinned(config: RunConfig, nodes: pd.DataFrame) -> pd.Series[bool]:
    """Return whether each row is of a host that its pinned cores limit, and no tighter quota."""
    has_tighter_quota = nodes["quota_cores"] <= nodes["host_cores"]
    return (nodes["host"] >= 0) & ~has_tighter_quota & (config.cores_per_host > 0)


def _usage_by_actor(config: RunConfig, counters: pd.DataFrame) -> pd.DataFrame:
    if "host_cores" not in counters:
        return _NO_NODES
    span = config.warmup_s, config.duration_s
    real_s = config.duration_s * config.dilation
    columns = ["actor", "host", "time_s", "send_queue_bytes", "delayed_bytes", *_GAUGES]
    samples = in_window(counters.reindex(columns=columns), *span).dropna(subset="host_cores")
    nodes = samples.groupby("actor")[["host", *_GAUGES]].min().astype(float)
    by_actor = sums_in_window(counters, *span, by="actor", columns=_COUNTS)
    sums = by_actor.loc[nodes.index]
    actors_s = sums_in_window(counters, *span, by="host", columns=["cpu_s"])["cpu_s"]
    has_quota = nodes["quota_cores"].notna()
    throttled_share = (sums["quota_exhausted_s"] / real_s).clip(upper=1.0).where(has_quota)
    used_cores = (sums["quota_cpu_s"] / real_s).where(sums["quota_cpu_s"] > 0)
    actor_cores = nodes["host"].map(actors_s) / real_s
    link_bytes = sums[["interface_bytes_out", "interface_bytes_in"]].max(axis=1)
    uplink_mbit_s = np.fmin(nodes["link_mbit_s"], nodes[SURVEYED_UPLINK])
    downlink_mbit_s = np.fmin(nodes["link_mbit_s"], nodes[SURVEYED_DOWNLINK])
    out_mbit_s = sums["interface_bytes_out"] * 8e-6 / real_s
    in_mbit_s = sums["interface_bytes_in"] * 8e-6 / real_s
    is_soft = nodes["soft_quota"] > 0
    # Linux also counts the time in which the actor waits for its cgroup's quota.
    wait_s = (sums["core_wait_s"] - sums["quota_exhausted_s"].mask(is_soft, 0.0)).clip(lower=0.0)
    ready_s = by_actor["cpu_s"] + by_actor["core_wait_s"]
    most_ready_s = ready_s.groupby(counters.groupby("actor")["host"].first()).max()
    lost_s = (nodes["host"].map(most_ready_s - actors_s) - sums["quota_exhausted_s"]).clip(lower=0)
    queues = samples.dropna(subset="send_queue_bytes")
    waits = queues[["send_queue_bytes", "delayed_bytes"]] >= QUEUE_BYTES_MIN
    shares_group = nodes["quota_group"].notna() & nodes["quota_group"].duplicated(keep=False)
    own_quota = (nodes["own_node"] > 0) & ~(nodes["has_clients"] > 0) & ~shares_group | is_soft
    used_share = used_cores / nodes["quota_cores"]
    # A window may also include the burst of a soft quota.
    used_share = used_share.mask(is_soft & (used_share > 1), 1.0)
    # A fault may change the quota, and on a slow core the same work takes longer.
    paid_cores = np.fmax(used_cores, sums["quota_used_s"] / real_s)
    allowed_cores = np.fmax(nodes["quota_cores"], paid_cores)
    actor_count = nodes["host"].map(counters.groupby("host")["actor"].nunique())
    excess_cores = (actor_cores - allowed_cores - RAY_IDLE_CORES_MAX * actor_count).clip(lower=0.0)
    return nodes.assign(
        own_quota=own_quota.astype(float),
        # A cgroup that does not count CPU time has used at least its throttled periods.
        quota_share=np.fmax(used_share, throttled_share),
        throttled_share=throttled_share,
        throttled_s=sums["throttled_s"].where(has_quota),
        lost_quota_share=(sums["quota_lost_s"] / real_s).where(is_soft),
        excess_quota_share=(excess_cores / allowed_cores).where(is_soft),
        actor_cores=actor_cores,
        ray_cores=(used_cores - actor_cores).clip(lower=0.0).where(own_quota).mask(is_soft, 0.0),
        machine_share=sums["machine_busy_s"] / (sums["machine_busy_s"] + sums["machine_idle_s"]),
        core_wait_share=(wait_s / real_s).where(sums["core_wait_s"] > 0),
        uplink_mbit_s=uplink_mbit_s,
        downlink_mbit_s=downlink_mbit_s,
        link_share=np.fmax(out_mbit_s / uplink_mbit_s, in_mbit_s / downlink_mbit_s),
        lost_core_share=(lost_s / real_s).where(_is_pinned(config, nodes)),
        congested_share=waits.any(axis=1).groupby(queues["actor"]).mean(),
        queued_share=waits["send_queue_bytes"].groupby(queues["actor"]).mean(),
        network_mbit_s_out=out_mbit_s.where(link_bytes > 0),
        network_mbit_s_in=in_mbit_s.where(link_bytes > 0),
    )
