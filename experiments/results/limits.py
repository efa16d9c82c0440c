"""Finds what limited the throughput of a run: the column `limited_by`.

`evidence` measures how busy each resource was, and whether requests waited for the window.
`limited_by` judges a row by these columns. The first of these causes that applies is the limit:

1. Open-loop clients got the rate that they offered.
2. A saturated real system left a follower ever further behind, so its throughput cannot last.
3. A resource of a host was saturated. If small batches wasted it, the limit is their maximum size
   or, if they were not full, the delay for which they wait.
4. A client actor, or the machine that all actors share, was saturated.
5. Full batches, or between regions any batches, waited for the window, or hosts applied
   backpressure.
6. Nothing was busy and nothing waited, so there were too few clients.

Counters do not always show a cause. In virtual time, `experiments.runner.causes` then tries the
`suspects`.
"""

import math
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
from msgspec.structs import replace
from numpy.typing import ArrayLike

from actors.protocols.config import CPU_COSTS, WRITES_PER_SYNC
from actors.protocols.registry import PROTOCOLS
from actors.protocols.spaxos.batch_ids import ID_BYTES
from actors.protocols.verdict.history_verdict import NO_KEYS
from experiments.results.capacity import (
    BALANCE_TOLERANCE,
    LARGE_BATCH_BYTES,
    batch_settings,
    capacity,
    open_batches,
)
from experiments.results.offered_load import answers_offered_rate
from experiments.results.precision import Floats
from experiments.results.statistics import (
    USAGE,
    in_window,
    measured_window,
    sums_in_window,
    usage_by_host,
)
from experiments.suite.run_config import RunConfig, config_of

Row = Mapping[Any, Any]

RESOURCES = UPLINK, DOWNLINK, CPU, DISK = "uplink", "downlink", "CPU", "disk"
"""The limits that belong to the hosts. Only a run that one of them limits has reached a peak."""

WINDOWS = "window", "dissemination_window"
DELAYS = "batch_delay_ms", "dissemination_batch_delay_ms"
BATCH_SIZE, BACKPRESSURE = "batch size", "pending_requests_max"
CLIENTS, OFFERED_RATE = "clients", "offered rate"
OF_SETTINGS = (*WINDOWS, *DELAYS, BATCH_SIZE, BACKPRESSURE, CLIENTS)
"""The limits that a search for the peak removes."""

HARNESS = CLIENT_ACTOR, MACHINE = "client actor", "machine"
"""The limits that belong to the real cores, and not to the system under test."""

LAGGING = "lagging follower"
"""A quorum went on without a follower. That is no peak: the follower would have to catch up."""

FOLLOWER_LAG_SHARE_MAX = 0.05
"""By how much the traffic of followers may differ in a window: some of it is under way."""

LEADER = "the leader"
"""Whose resource it is, as the column `busiest_resource` has it after "of"."""

SATURATED_SHARE = 0.9
"""Utilization from which a modelled resource is saturated."""

IDLE_SHARE = 0.1
"""Below this utilization, batches that grow take hardly any longer, so more clients help."""

TIE_SHARE = 0.02
"""Resources whose utilizations differ by less than this are equally busy."""

REAL_SATURATED_SHARE = 0.85
"""The same for real cores, which also work for the operating system and for Ray."""

RAY_CORES = 0.05
"""What Ray and the supervisor take of a host of a real system, as measured on a test bed."""

BATCH_LOSS_SHARE_MAX = 0.15
"""Share of a saturated resource that small batches may waste."""

BACKLOG_SHARE_MAX = 0.5
"""Share of the time for which a full batch may wait for the window."""

WINDOW_FULL_SHARE_MAX = 2 / 3
"""Share of the time for which the window may be full if the hosts are in several regions."""

EVIDENCE = (
    "busiest_share",
    "batch_loss_share",
    "backlog_share",
    "machine_share",
    "batch_bytes_mean",
)
"""The numbers that `evidence` returns, beside the text `busiest_resource`."""


class Resource(NamedTuple):
    """A resource that a host can have a limited amount of."""

    name: str
    setting: str
    """The setting with the limit. 0 means unlimited."""


RESOURCE_OF_USAGE: Mapping[str, Resource] = {
    "cpu_cores": Resource(CPU, "modelled_cores"),
    "network_mbit_s_out": Resource(UPLINK, "egress_mbit_s"),
    "network_mbit_s_in": Resource(DOWNLINK, "ingress_mbit_s"),
}
"""Resources by their column in `experiments.results.statistics.usage_by_host`."""


def capacities(run: Row) -> dict[str, float]:
    """Return the limit of each of `RESOURCE_OF_USAGE` on a host of a run, or inf without one."""
    found = {usage: run[each.setting] or math.inf for usage, each in RESOURCE_OF_USAGE.items()}
    if not any(run[key] for key in CPU_COSTS):
        found["cpu_cores"] = math.inf  # `modelled_cores` limits only modelled CPU.
    link_mbit_s = run.get("link_mbit_s", math.nan)
    real: dict[str, float] = dict.fromkeys(found, float(link_mbit_s))
    cores = run.get("host_cores", math.nan)
    real["cpu_cores"] = max(cores - RAY_CORES, cores / 2)
    return {
        key: real[key] if most == math.inf and real[key] > 0 else most
        for key, most in found.items()
    }


def own_capacities(run: Row) -> dict[str, float]:
    """Return the `capacities` without the cores of a machine that real hosts share."""
    is_shared = is_real(run) and not (run["link_mbit_s"] > 0 or run["cores_per_host"])
    return capacities(run) | ({"cpu_cores": math.inf} if is_shared else {})


def is_real(run: Any) -> Any:
    """Return whether a run or a point is of a real system; of a table, for each row."""
    return (run.get("system_version", "") != "") | (run.get("host_cores", math.nan) > 0)


def is_undecided(run: Row) -> bool:
    """Return whether the check of linearizability has left the safety of a valid run open.

    For a protocol and a service without keys, it is enough that the replicas agree.
    """
    if is_real(run):
        return bool(run.get("undecided")) or not run["linearizability_checked"] > 0
    return run.get("undecided", "") not in ("", NO_KEYS)


def limited_by(run: Row) -> str:
    """Return what limited a run; "" if it has faults, or if it answered nothing."""
    if run["faults"] or not run["throughput_rps"] > 0:
        return ""
    return next(name for name, applies in _causes(run, config_of(run)) if applies)


def _causes(run: Row, config: RunConfig) -> Iterator[tuple[str, bool]]:
    rate = config.arrival_rate_rps
    is_answered = bool(answers_offered_rate(run["throughput_rps"], rate, measured_window(run)[1]))
    yield OFFERED_RATE, is_answered and not run["overloaded"] > 0
    least = SATURATED_SHARE if config.is_limited else REAL_SATURATED_SHARE
    is_saturated = run["busiest_share"] >= least
    # If clients are spread over the hosts, one host may have one more.
    lag_share_max = FOLLOWER_LAG_SHARE_MAX + 1 / config.clients
    yield LAGGING, is_saturated and run.get("follower_lag_share", 0.0) > lag_share_max
    is_wasted, names = run["batch_loss_share"] > BATCH_LOSS_SHARE_MAX, batch_settings(config)
    has_room = run.get("batch_bytes_mean", math.nan) < getattr(config, names.size) / 2
    # A search finds the peak with the batches that the user has asked for.
    is_asked = (
        config.tuned and (names.delay if has_room else names.size) not in config.tuned.split()
    )
    yield names.delay if has_room else BATCH_SIZE, is_saturated and is_wasted and not is_asked
    yield busiest(run).resource, is_saturated
    yield CLIENT_ACTOR, run["cpu_cores_busiest_client_actor"] >= REAL_SATURATED_SHARE
    yield MACHINE, run["machine_share"] >= REAL_SATURATED_SHARE
    yield names.window, run["backlog_share"] > BACKLOG_SHARE_MAX
    # With dissemination, the leader has its own window. It limits if few ids fit an instance.
    has_few_ids = config.batch_bytes_max // ID_BYTES < config.dissemination_window * names.hosts
    is_full = run["window_full_share"] > BACKLOG_SHARE_MAX
    yield WINDOWS[0], names.disseminates and has_few_ids and is_full
    # Between regions, even a batch that is not full waits for up to a long round trip.
    yield "window", bool(config.regions) and run["window_full_share"] > WINDOW_FULL_SHARE_MAX
    yield BACKPRESSURE, config.clients > config.pending_requests_max * names.hosts
    yield CLIENTS, True


def suspects(run: Row) -> list[str]:
    """Return what else than `limited_by` may have limited a run: settings, and last a resource.

    Batches that are not full grow with the clients. Whether that helps more than a larger window,
    or than waiting for requests, depends on how long the larger batches take.
    """
    limit, names = run["limited_by"], batch_settings(config_of(run))
    if run["backlog_share"] > BACKLOG_SHARE_MAX or run["clients"] == 1:
        return []
    if limit in (names.delay, BATCH_SIZE):
        return [*dict.fromkeys([CLIENTS, names.delay, limit]), busiest(run).resource]
    if limit in (CLIENTS, *WINDOWS) and run["busiest_share"] > IDLE_SHARE * (limit == CLIENTS):
        return [*dict.fromkeys([CLIENTS, WINDOWS[0], names.window]), busiest(run).resource]
    return []


class Busiest(NamedTuple):
    """The two parts of the column `busiest_resource`. Both are empty if nothing was busy."""

    resource: str
    host: str


def busiest(run: Row) -> Busiest:
    """Return the busiest resource of a run or a point, and whose it is."""
    return Busiest(*run["busiest_resource"].partition(" of ")[::2])


# --- Evidence -----------------------------------------------------------------------------------


def evidence(config: RunConfig, counters: pd.DataFrame, run: Row) -> dict[str, Any]:
    """Return `busiest_resource` and `EVIDENCE` of a run, whose row has all other columns.

    The times of `config` are those of the measurement window.
    """
    if not run["throughput_rps"] > 0:
        return {"busiest_resource": "", **dict.fromkeys(EVIDENCE, math.nan)}
    span = config.warmup_s, config.duration_s
    columns = ["cpu_s", "modelled_sync_s", "modelled_write_s", "batches", "batch_bytes"]
    actors = sums_in_window(counters, *span, by="actor", columns=[*columns, "batch_requests"])
    host_of = counters.groupby("actor")["host"].first()
    hosts = usage_by_host(counters, *span).set_index("host")
    disks = actors.groupby(host_of).sum().reindex(hosts.index) / config.duration_s
    # More requests would share the syncs. So these count only as far as they are unavoidable.
    unavoidable = disks["modelled_sync_s"].clip(upper=disks["modelled_write_s"] / WRITES_PER_SYNC)
    real_cores = actors["cpu_s"] / (config.duration_s * config.dilation)
    shares = _shares(run, hosts) | {DISK: disks["modelled_write_s"] + unavoidable}
    if not (config.is_limited or is_real(run)):  # An actor has one thread.
        shares[CPU] = real_cores.groupby(host_of).max().reindex(hosts.index)
    machine = real_cores.sum() / run["cores"] + run["background_cpu_share"]
    if run["nodes"] != 1:
        machine = math.nan
    if config.is_limited and config.backend != "simulation":
        machine = pd.Series([machine, real_cores[host_of >= 0].max()]).max()
    batches, batch_bytes, requests = actors[["batches", "batch_bytes", "batch_requests"]].sum()
    backlog = loss = math.nan
    if batches:
        backlog = _backlog_share(config, in_window(counters, *span), batch_bytes / requests)
        loss = _batch_loss_share(config, run["throughput_rps"], batch_bytes / batches)
    return {
        **_busiest(shares, hosts["leads"]),
        "batch_loss_share": loss,
        "backlog_share": backlog,
        "machine_share": float(machine),
        "batch_bytes_mean": batch_bytes / batches if batches else math.nan,
    }


def _shares(run: Row, usage: pd.DataFrame | Mapping[str, Floats]) -> dict[str, ArrayLike]:
    """Return the utilization of the modelled links and cores, given the `USAGE` of hosts."""
    return {RESOURCE_OF_USAGE[key].name: usage[key] / most for key, most in capacities(run).items()}


def _busiest(shares: Mapping[str, ArrayLike], leads: ArrayLike) -> dict[str, Any]:
    """Return the resource with the highest utilization; each array has a value for each host."""
    by_host = {name: np.asarray(shares[name], float) for name in RESOURCES if name in shares}
    peaks = {name: float(np.fmax.reduce(used, initial=0.0)) for name, used in by_host.items()}
    # Clients pile up at a slow host until its links are full. What limits all hosts is the cause.
    tied = [name for name, most in peaks.items() if most >= (1 - TIE_SHARE) * max(peaks.values())]
    name = max(tied, key=lambda each: np.nansum(by_host[each]))
    used, most = by_host[name], peaks[name]
    if not most:
        return {"busiest_resource": "", "busiest_share": math.nan}
    other = "a follower" if np.any(leads) else "the busiest host"
    host = LEADER if np.asarray(leads)[(used == most).argmax()] else other
    if len(used) > 1 and most <= BALANCE_TOLERANCE * np.fmin.reduce(used):
        host = "every host"
    # Work counts when it is reserved, so the share may slightly exceed 1.
    return {"busiest_resource": f"{name} of {host}", "busiest_share": min(most, 1.0)}


def _backlog_share(config: RunConfig, samples: pd.DataFrame, request_bytes: float) -> float:
    """Return the share of samples in which a full batch waited, at the actor with the highest."""
    if "batcher_requests" not in samples:
        return math.nan
    fitting = getattr(config, batch_settings(config).size) // request_bytes
    full = max(1, fitting) if _batches_requests(config) else 1
    return float((samples["batcher_requests"] >= full).groupby(samples["actor"]).mean().max())


def _batch_loss_share(config: RunConfig, throughput_rps: float, batch_bytes: float) -> float:
    """Return the share of the capacity that a run lost, if larger batches would be cheaper."""
    with suppress(Exception):  # A user's protocol or service may fail. The sweep reports that.
        names = batch_settings(config)
        # With a window of 1, no acknowledgement covers several batches.
        alone = replace(config.workload_config(), dissemination_window=1)
        reachable, ideal = (
            capacity(replace(alone, **{names.size: size})).throughput_rps
            for size in (math.ceil(batch_bytes), max(LARGE_BATCH_BYTES, math.ceil(batch_bytes)))
        )
        if math.isfinite(ideal):
            return max(0.0, 1 - throughput_rps / ideal) if reachable < 0.97 * ideal else 0.0
    return math.nan


def _batches_requests(config: RunConfig) -> bool:
    protocol = PROTOCOLS.shipped().get(config.protocol)
    return protocol is None or protocol.batches_requests


def older_evidence(run: Row) -> dict[str, Any]:
    """Return what the row of an older result shows of `evidence`: it has only means of hosts."""
    config = config_of(run)
    whose = ["leader_host", "other_hosts"][: min(2, config.replicas)]
    hosts = {key: np.array([run[f"{key}_{each}"] for each in whose], float) for key in USAGE}
    shares, machine = _shares(run, hosts), math.nan
    if not config.is_limited:
        shares[CPU] = hosts["cpu_cores"] / (1 + batch_settings(config).disseminates)
        cores = run["cpu_us_per_request"] * run["throughput_rps"] / 1e6
        cores += run["cpu_cores_busiest_client_actor"] * config.client_actors
        if run["nodes"] == 1:
            machine = cores / run["cores"] + run["background_cpu_share"]
    has_backlog = run["in_flight"] > math.prod(open_batches(config)) > 0
    return {
        **_busiest(shares, [each == "leader_host" for each in whose]),
        "batch_loss_share": 1 - run["throughput_rps"] / run["capacity_rps"],
        "backlog_share": run["window_full_share"] if has_backlog else 0.0,
        "machine_share": machine,
        "batch_bytes_mean": math.nan,
    }


def with_limits(runs: pd.DataFrame) -> pd.DataFrame:
    """Return runs with `limited_by` and its evidence, which older results do not store."""
    stored = runs.reindex(columns=["limited_by", "busiest_resource", *EVIDENCE])
    older = runs[stored["limited_by"].isna()]
    if older.empty:
        return runs
    rows = []
    for run in older.to_dict("records"):
        found = older_evidence(run)
        rows.append({"limited_by": limited_by(run | found), **found})
    both = pd.concat([stored.drop(older.index), pd.DataFrame(rows, older.index)])
    return runs.assign(**both.astype({"limited_by": str, "busiest_resource": str}))


# --- Words --------------------------------------------------------------------------------------


def is_peak(run: Row) -> bool:
    """Return whether a resource of its hosts limited a run or a point."""
    return run["limited_by"] in RESOURCES


def better_options(run: Row) -> str:
    """Return options with which the protocol of a run or a point has a clearly higher capacity."""
    protocol, config = PROTOCOLS.shipped().get(run["protocol"]), config_of({"seed": 0, **run})
    for options in protocol.tuned_options if protocol and not run["protocol_options"] else ():
        other = capacity(replace(config.workload_config(), protocol_options=options))
        if other.throughput_rps * (1 - BATCH_LOSS_SHARE_MAX) > run["capacity_rps"]:
            return options
    return ""


def saturates_leader(run: Row) -> bool:
    """Return whether a resource of the leader's host limited a run or a point."""
    return is_peak(run) and busiest(run).host == LEADER


def measures_latency(run: Row) -> bool:
    """Return whether the load of a run or a point is meant to stay below the peak.

    Such are an offered rate, clients in regions, and at most one client for each host.
    """
    is_light = bool(run["regions"]) or run["clients"] <= run["replicas"]
    return run["limited_by"] == OFFERED_RATE or (
        is_light and run["limited_by"] in (CLIENTS, *WINDOWS)
    )


def limit_name(run: Row) -> str:
    """Return the limit of a run or a point for a table, such as "uplink of the leader"."""
    return str(run["busiest_resource"] if is_peak(run) else run["limited_by"])


def limit_in_words(run: Row) -> str:
    """Return the limit of a run or a point, to follow "was limited by"; "" if it is unknown."""
    limit = run["limited_by"]
    if is_peak(run):
        return f"the {run['busiest_resource']}"
    if limit in (*WINDOWS, *DELAYS, BACKPRESSURE):
        return f"{limit} = {run[limit]:,.10g}"
    words = {
        BATCH_SIZE: "the size of its batches",
        CLIENTS: f"the number of clients ({run['clients']:,})",
        OFFERED_RATE: f"the offered rate of {run['arrival_rate_rps']:,.0f} requests/s",
        CLIENT_ACTOR: "the CPU of a client actor",
        MACHINE: "the cores of this machine",
        LAGGING: "a quorum that left a follower behind",
    }
    return words.get(limit, "")
