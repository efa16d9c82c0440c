"""Measures how busy the resources of a run were, and whether its requests waited to be proposed.

These numbers are stored with the run. `detection` decides its bottleneck from them.

- `busiest_resource`, `busiest_share`: the most utilized resource of a host, and its utilization.
- `batch_loss_share`: the share of the capacity that was lost because batches were small.
- `backlog_share`: the share of the time in which a full batch waited for a place in the window.
- `machine_share`: the utilization of the physical cores that ran the experiment.
- `client_link_share`: the utilization of the busiest link of a node with only clients.

The input is the table `counters`, with periodic samples of each actor of the run.
"""

import math
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
import pandas as pd
from msgspec.structs import replace
from numpy.typing import ArrayLike

from actors.protocols.config import WRITES_PER_SYNC
from actors.protocols.registry import PROTOCOLS
from experiments.errors import InputError
from experiments.metrics.bottlenecks.host_resources import RESOURCE_OF_USAGE, capacities
from experiments.metrics.bottlenecks.unequal_hosts import capacities_by_host, slow_resources
from experiments.metrics.host_usage import USAGE, follow_leader, usage_by_host
from experiments.metrics.measurement_window import Floats, in_window, sums_in_window
from experiments.metrics.node_usage import usage_by_node
from experiments.model.capacity import (
    BALANCE_TOLERANCE,
    LARGE_BATCH_BYTES,
    batch_settings,
    capacity,
)
from experiments.schema.bottleneck import (
    FOLLOWER_LAG_SHARE_MAX,
    LINKS,
    RESOURCES,
    SATURATED_SHARE,
    Bottleneck,
    Cause,
    Place,
)
from experiments.schema.measures import REAL_LIMITS, SURVEYED_LINK
from experiments.schema.rows import Run, as_run, is_external
from experiments.suite.run_config import RunConfig

EVIDENCE = (
    "busiest_share",
    "batch_loss_share",
    "backlog_share",
    "machine_share",
    "client_link_share",
    "batch_bytes_mean",
)
"""The numbers that `evidence` returns, beside the text `busiest_resource`."""

TIE_SHARE = 0.02
"""Resources whose utilizations differ by less than this are equally busy."""

EFFICIENT_SHARE = 0.97
"""Batches waste nothing if they allow this share of the capacity with very large batches."""

FULL_LINK_SHARE = 0.92
"""An unmodelled link with this utilization is the busiest resource, however busy the CPUs are."""

SLOW_READER_SHARE = 0.85
"""An actor with this utilization of its CPU reads late, and so Linux acknowledges late.

So does an actor that waits for a core.
"""

CORE_WAIT_SHARE_MIN = 0.15
"""A busy machine holds back an actor that waits for a core for this share of the time."""

_CLIENTS = -1
"""In place of a host in `counters`, for a client actor."""

Utilizations = dict[Cause, ArrayLike]
"""For each resource, its utilization at each host."""

_COUNTERS = (
    "cpu_s", "modelled_execution_s", "modelled_sync_s", "modelled_write_s",
    "batches", "batch_bytes", "batch_requests",
)  # fmt: skip


def evidence(config: RunConfig, counters: pd.DataFrame, run: Run) -> dict[str, Any]:
    """Return `busiest_resource` and `EVIDENCE` of a run, whose row has all other columns.

    The times of `config` are those of the measurement window.
    """
    if not run["throughput_rps"] > 0:
        return {"busiest_resource": "", **dict.fromkeys(EVIDENCE, math.nan)}
    span = config.warmup_s, config.duration_s
    by_actor = sums_in_window(counters, *span, by="actor", columns=_COUNTERS)
    host_of_actor = counters.groupby("actor")["host"].first()
    hosts = usage_by_host(counters, *span).set_index("host")
    # A run in slow motion takes `dilation` times its duration in real time.
    physical_cores = by_actor["cpu_s"] / (config.duration_s * config.dilation)
    nodes = _nodes(config, counters)

    if config.is_modelled:
        available = capacities_by_host(run, counters) if config.slow_hosts else capacities(run)
        utilizations, client_link_share = utilizations_of(hosts, available), math.nan
    else:
        utilizations, client_link_share = _measure_unmodelled(
            run, hosts, nodes, physical_cores, host_of_actor
        )
    by_host = by_actor.groupby(host_of_actor).sum().reindex(hosts.index)
    utilizations[Cause.EXECUTION] = by_host["modelled_execution_s"] / config.duration_s
    utilizations[Cause.DISK] = _disk_utilization(by_host / config.duration_s)
    own_share = _machine_share(config, run, physical_cores, host_of_actor)
    by_role, candidates = _by_role(utilizations, hosts["leads"], counters, span), utilizations
    if not config.is_modelled:
        by_role = _without_cpu_behind_full_link(by_role)
        candidates = {resource: utilizations[resource] for resource in by_role}
    busiest = busiest_resource_columns(by_role, hosts["leads"])
    # A slow host can be saturated in both roles, and then neither role's mean shows it.
    busiest_host = busiest_resource_columns(candidates, hosts["leads"])
    # If every host is saturated, roles tell nothing. Overload makes them change all the time.
    is_everywhere = Bottleneck.named(busiest_host["busiest_resource"]).place is Place.EVERY_HOST
    saturates_all = is_everywhere and busiest_host["busiest_share"] >= SATURATED_SHARE
    if saturates_all or busiest_host["busiest_share"] > busiest["busiest_share"]:
        busiest = busiest_host
    # A busy slow CPU explains a lag even if a link is full.
    of_slow_hosts = (
        utilizations if run["follower_lag_share"] > FOLLOWER_LAG_SHARE_MAX else candidates
    )
    return {
        **busiest,
        **_slow_host_columns(of_slow_hosts, hosts.index, slow_resources(run, counters)),
        **_batch_columns(config, run, by_actor, in_window(counters, *span)),
        "machine_share": float(np.fmax(own_share, _shared_cores_share(config, run, nodes))),
        "client_link_share": client_link_share,
    }


def _by_role(
    by_host: Utilizations,
    leads: pd.Series[bool],
    counters: pd.DataFrame,
    span: tuple[float, float],
) -> Utilizations:
    """Return the utilizations after `follow_leader`. Every role executes and writes alike."""
    shares = {column: by_host[RESOURCE_OF_USAGE[column].name] for column in USAGE}
    moved = follow_leader(pd.DataFrame(shares, leads.index).assign(leads=leads), counters, *span)
    return by_host | {RESOURCE_OF_USAGE[column].name: moved[column] for column in USAGE}


def _nodes(config: RunConfig, counters: pd.DataFrame) -> pd.DataFrame:
    """Return `usage_by_node`, with boolean columns that say whose node each row describes."""
    nodes = usage_by_node(config, counters)
    has_host = nodes.index != _CLIENTS
    return nodes.assign(
        has_host=has_host,
        is_of_one_host=has_host & (nodes["own_node"] > 0),
        has_quota_of_one_host=has_host & (nodes["own_quota"] > 0),
    )


def _measure_unmodelled(
    run: Run,
    hosts: pd.DataFrame,
    nodes: pd.DataFrame,
    physical_cores: pd.Series[float],
    host_of_actor: pd.Series[int],
) -> tuple[Utilizations, float]:
    """Return the utilization of unmodelled hosts' links and cores, and `client_link_share`."""
    # A link also carries the traffic of the clients on the node of its host.
    usage = hosts.copy()
    usage.update(nodes[nodes["is_of_one_host"]])
    busiest_actor_cores = physical_cores.groupby(host_of_actor).max().reindex(hosts.index)
    utilizations = _shares_of_known_limits(
        run, usage, nodes[nodes["has_host"]], busiest_actor_cores
    )

    cpu_shares = np.r_[utilizations[Cause.CPU], physical_cores, nodes["quota_share"]]
    lacks_core = nodes["core_wait_share"] >= CORE_WAIT_SHARE_MIN
    if is_external(run):  # The waits of its processes cannot be seen.
        lacks_core |= nodes["machine_share"] >= SLOW_READER_SHARE
    has_slow_reader = (cpu_shares >= SLOW_READER_SHARE).any() or lacks_core.any()
    wait_shares = nodes["queued_share" if has_slow_reader else "congested_share"]
    congestion, client_link_share = _links_by_congestion(
        usage, nodes.assign(wait_share=wait_shares)
    )
    for link, shares in congestion.items():
        utilizations[link] = np.fmax(utilizations[link], shares)
    return utilizations, client_link_share


def _without_cpu_behind_full_link(utilizations: Utilizations) -> Utilizations:
    """Drop real CPUs if a link is full: they stay busy, with more and smaller reads and batches."""
    if any(np.any(np.asarray(utilizations[link], float) >= FULL_LINK_SHARE) for link in LINKS):
        return {cause: shares for cause, shares in utilizations.items() if cause is not Cause.CPU}
    return utilizations


def _shares_of_known_limits(
    run: Run, usage: pd.DataFrame, host_nodes: pd.DataFrame, busiest_actor_cores: pd.Series[float]
) -> Utilizations:
    """Return each host's usage as a share of the cores and the link rates of its node."""
    keys = [*REAL_LIMITS, *SURVEYED_LINK, "ray_cores"]
    limits = host_nodes[keys].reindex(usage.index).to_dict("records")
    available = [capacities(as_run({**run, **of_host})) for of_host in limits]
    shares = usage[list(USAGE)] / pd.DataFrame(available, usage.index)
    quota_shares = host_nodes.loc[host_nodes["has_quota_of_one_host"], "quota_share"]
    cpu_shares = [shares["cpu_cores"], quota_shares.reindex(usage.index)]
    if not is_external(
        run
    ):  # Unlike an external system, an actor has one thread, so at most one core.
        cpu_shares.append(busiest_actor_cores)
    shares["cpu_cores"] = np.fmax.reduce(cpu_shares)
    return {RESOURCE_OF_USAGE[column].name: shares[column] for column in USAGE}


def _links_by_congestion(usage: pd.DataFrame, nodes: pd.DataFrame) -> tuple[Utilizations, float]:
    """Return the utilization of the hosts' links by their send queues, and `client_link_share`.

    A link is in use for about the share of the time in which data waits for it, whatever rate it
    states. A queue does not show which link on the path is slow. So the link with the most traffic,
    relative to its rate if rates are known, is assumed to be full. An uplink is full only if
    its own host waits, and a downlink only if another node does.
    """
    host_nodes, client_nodes = nodes[nodes["has_host"]], nodes[~nodes["has_host"]]
    traffic = usage[["network_mbit_s_out", "network_mbit_s_in"]]
    rates_mbit_s = host_nodes[["uplink_mbit_s", "downlink_mbit_s"]].reindex(usage.index)
    if rates_mbit_s.notna().all(axis=None):
        traffic = traffic / rates_mbit_s.set_axis(traffic.columns, axis=1)
    share_of_most_traffic = traffic / traffic.max().max()
    client_link_share = client_nodes["link_share"].max()

    host_waits = host_nodes["wait_share"].reindex(usage.index)
    replies_wait_for_client_link = client_link_share >= host_waits.max()
    if replies_wait_for_client_link:  # Then these waits say nothing about the links of the hosts.
        host_waits = pd.Series(math.nan, usage.index)
    sender_waits = np.array([host_waits.drop(host).max() for host in usage.index])

    client_wait = client_nodes["wait_share"].max()
    requests_wait_for_client_link = client_link_share >= client_wait
    # No downlink is full while an uplink carries much more.
    downlink_may_be_full = share_of_most_traffic["network_mbit_s_in"].max() >= 1 / BALANCE_TOLERANCE
    if not downlink_may_be_full:
        client_link_share = np.fmax(client_link_share, client_wait)
    elif not requests_wait_for_client_link:
        sender_waits = np.fmax(sender_waits, client_wait)

    links: Utilizations = {
        Cause.UPLINK: host_waits * share_of_most_traffic["network_mbit_s_out"],
        Cause.DOWNLINK: sender_waits * share_of_most_traffic["network_mbit_s_in"],
    }
    return links, float(client_link_share)


def _shared_cores_share(config: RunConfig, run: Run, nodes: pd.DataFrame) -> float:
    """Return the highest utilization of a quota or a machine that belongs to no single host."""
    is_limit = (nodes["soft_quota"] > 0) | (not config.is_modelled)
    is_resource_of_host = nodes["has_quota_of_one_host"] & is_limit
    share = nodes.loc[~is_resource_of_host, "quota_share"].max()
    if run["nodes"] > 1:
        # Other programs may keep a machine busy, and yet give way to the actors. Whether they do
        # cannot be seen for an external system's processes.
        gives_way = (nodes["core_wait_share"] < CORE_WAIT_SHARE_MIN) & (not is_external(run))
        share = np.fmax(share, nodes.loc[~gives_way, "machine_share"].max())
    return float(np.minimum(share, 1.0))


def utilizations_of(
    usage: pd.DataFrame | Mapping[str, Floats], available: pd.DataFrame | Mapping[str, float]
) -> Utilizations:
    """Return the utilization of the links and the cores, given the `USAGE` of each host."""
    return {RESOURCE_OF_USAGE[column].name: usage[column] / available[column] for column in USAGE}


def _disk_utilization(per_second: pd.DataFrame) -> pd.Series[float]:
    """Return the utilization of each host's disk, given its counters per second."""
    writing = per_second["modelled_write_s"]
    # A disk may sync all the time without being saturated, because more requests would share the
    # same syncs. So count only the syncs that this much writing cannot avoid.
    return writing + per_second["modelled_sync_s"].clip(upper=writing / WRITES_PER_SYNC)


def _machine_share(
    config: RunConfig, run: Run, physical_cores: pd.Series[float], host_of_actor: pd.Series[int]
) -> float:
    """Return the utilization of the physical cores that ran the experiment; nan if unknown."""
    share = math.nan
    if run["nodes"] == 1:
        share = physical_cores.sum() / run["cores"] + run["background_cpu_share"]
    if config.is_modelled and config.backend != "simulation":
        # The actor of a modelled host must not saturate its one physical core.
        is_on_host = host_of_actor != _CLIENTS
        share = np.fmax(share, physical_cores[is_on_host].max())
    return float(share)


def busiest_resource_columns(utilizations: Utilizations, leads: ArrayLike) -> dict[str, Any]:
    """Return the columns `busiest_resource` and `busiest_share`. `leads` is true for the leader."""
    by_host = {
        resource: np.asarray(utilizations[resource], float)
        for resource in RESOURCES
        if resource in utilizations
    }
    highest = {
        resource: float(np.fmax.reduce(shares, initial=0.0)) for resource, shares in by_host.items()
    }
    tie_threshold = (1 - TIE_SHARE) * max(highest.values())
    tied = [resource for resource, share in highest.items() if share >= tie_threshold]
    # Clients pile up at a slow host until its links are full, too. So of equally busy resources,
    # the cause is the one that is busiest over all hosts.
    busiest = max(tied, key=lambda resource: np.nansum(by_host[resource]))
    if not highest[busiest]:
        return {"busiest_resource": "", "busiest_share": math.nan}
    place = _busiest_place(by_host[busiest], np.asarray(leads))
    # Work is counted when it is queued, before it is done. So the share may slightly exceed 1.
    share = min(highest[busiest], 1.0)
    return {"busiest_resource": Bottleneck(busiest, place).name, "busiest_share": share}


def _slow_host_columns(
    utilizations: Utilizations, hosts: pd.Index[int], slow: Sequence[Bottleneck]
) -> dict[str, str]:
    """Return `busiest_resource` if a `slow` resource is about as busy as any other.

    Senders fill their own links with what a slow host leaves them, so these are not the cause.
    """
    if not slow:
        return {}
    shares = {
        Bottleneck(resource, Place.SLOW_HOST, host=host): share
        for resource, by_host in utilizations.items()
        for host, share in zip(hosts, np.nan_to_num(np.asarray(by_host, float)), strict=True)
    }
    busiest = max(slow, key=lambda resource: shares.get(resource, 0.0))
    is_as_busy = BALANCE_TOLERANCE * shares.get(busiest, 0.0) > min(1.0, max(shares.values()))
    return {"busiest_resource": busiest.name} if is_as_busy else {}


def _busiest_place(shares: Floats, leads: np.ndarray[Any, Any]) -> Place:
    """Return where a resource is busiest, given its utilization at each host."""
    if len(shares) > 1 and np.nanmax(shares) <= BALANCE_TOLERANCE * np.nanmin(shares):
        return Place.EVERY_HOST
    if leads[np.nanargmax(shares)]:
        return Place.LEADER
    return Place.FOLLOWER if leads.any() else Place.BUSIEST_HOST


def _batch_columns(
    config: RunConfig, run: Run, by_actor: pd.DataFrame, samples: pd.DataFrame
) -> dict[str, float]:
    """Return the columns about batches. They are nan if the run has counted none."""
    batches, batch_bytes, requests = by_actor[["batches", "batch_bytes", "batch_requests"]].sum()
    if not batches:
        return dict.fromkeys(("batch_loss_share", "backlog_share", "batch_bytes_mean"), math.nan)
    return {
        "batch_loss_share": _batch_loss_share(config, run["throughput_rps"], batch_bytes / batches),
        "backlog_share": _backlog_share(config, samples, batch_bytes / requests),
        "batch_bytes_mean": batch_bytes / batches,
    }


def _backlog_share(config: RunConfig, samples: pd.DataFrame, request_bytes: float) -> float:
    """Return the share of samples in which a full batch waited, at the worst actor."""
    if "batcher_requests" not in samples:
        return math.nan
    requests_in_full_batch = 1
    protocol = PROTOCOLS.built_in().get(config.protocol)
    if protocol is None or protocol.batches_requests:
        batch_bytes_max = getattr(config, batch_settings(config).size)
        requests_in_full_batch = max(1, batch_bytes_max // request_bytes)
    is_waiting = samples["batcher_requests"] >= requests_in_full_batch
    return float(is_waiting.groupby(samples["actor"]).mean().max())


def _batch_loss_share(config: RunConfig, throughput_rps: float, batch_bytes: float) -> float:
    """Return the share of the capacity that a run lost, if larger batches would be cheaper."""
    measured_bytes = math.ceil(batch_bytes)
    try:
        reachable_rps = _capacity_with_batches(config, measured_bytes)
        ideal_rps = _capacity_with_batches(config, max(LARGE_BATCH_BYTES, measured_bytes))
    except InputError:  # A user's code has failed, which the sweep reports.
        return math.nan
    if not math.isfinite(ideal_rps):
        return math.nan
    if reachable_rps >= EFFICIENT_SHARE * ideal_rps:
        return 0.0
    return max(0.0, 1 - throughput_rps / ideal_rps)


def _capacity_with_batches(config: RunConfig, batch_bytes: int) -> float:
    # With one open batch, each batch bears the cost of its own acknowledgements.
    changes = {"dissemination_window": 1, batch_settings(config).size: batch_bytes}
    return capacity(replace(config.workload_config(), **changes)).throughput_rps
