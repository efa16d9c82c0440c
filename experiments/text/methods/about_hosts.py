"""Writes the sentences of a paper's methods paragraph about the hosts, their network and faults.

The public functions take a table of runs. The module `paragraph` joins the sentences they yield.
"""

from collections.abc import Iterator, Sequence

import pandas as pd

from actors.notation.formatting import (
    counted_values,
    either,
    format_shares,
    format_si,
    format_span,
    format_values,
    listed,
)
from experiments.analysis.regions import place_in_regions
from experiments.metrics.host_usage import has_single_leader
from experiments.schema.rows import are_external, runs_in
from experiments.storage import presentations
from experiments.suite.defaults import default_settings
from experiments.suite.run_config import DECLARED, Trait, settings_with
from experiments.text.fault_descriptions import describe_faults
from experiments.text.methods.clauses import for_each, protocol_names
from experiments.text.methods.setup import regions_of_clients
from experiments.text.places import place_name
from experiments.text.setting_names import setting_phrases

_CPU_COSTS = settings_with(Trait.CPU_COST)
_BYTE_COSTS = [key for key in settings_with(Trait.OVERHEAD) if key not in _CPU_COSTS]
"""The settings that charge modelled CPU time, and those that add overhead in bytes."""

_LINKS = {"egress_mbit_s": "an uplink", "ingress_mbit_s": "a downlink"}
_TIMEOUTS = ["heartbeat_interval_ms", "suspect_timeout_ms", "client_timeout_ms"]
_TRANSPORTS = {"sockets": "sockets", "tcp": "TCP", "ray": "Ray actor calls"}

DESCRIBED = (
    *("backend", "transport", "dilation", "profile", "regions", "crash_model", "faults"),
    *("network_delay_ms", "jitter_ms", "loss_fraction", "modelled_cores", "execution_threads"),
    *("disk", "disk_sync_ms", "disk_mb_s", "slow_hosts", "hosts_down"),
    *(*_LINKS, *_CPU_COSTS, *_BYTE_COSTS, *_TIMEOUTS),
)
"""The settings that these sentences describe, so that the methods need not list them."""


def backends(runs: pd.DataFrame) -> Iterator[str]:
    """Describe what ran in the simulator, and what on which machines."""
    yield from for_each(runs, ["backend"], _backend_clause)
    ray_runs = runs[runs["backend"] != "simulation"]  # The machine does not change a simulation.
    if ray_runs.empty:
        return
    yield _machine_sentence(ray_runs)
    if ray_runs["dilation"].max() > 1:
        yield _dilation_sentence(ray_runs, len(runs))


def _machine_sentence(ray_runs: pd.DataFrame) -> str:
    machines = ray_runs[["cores", "cpu_model", "memory_bytes", "os"]].drop_duplicates()
    hardware = either(
        f"{cores} cores ({model}) and {format_si(memory)}B of memory, and ran {system}"
        for cores, model, memory, system in machines.itertuples(index=False)
    )
    is_cluster = ray_runs["nodes"].max() > 1
    subject = "The machine that started the runs" if is_cluster else "The machine"
    return f"{subject} had {hardware} with Python {format_values(ray_runs['python_version'])}."


def _dilation_sentence(ray_runs: pd.DataFrame, all_runs_count: int) -> str:
    """Say how much runs were slowed down. The `dilation` of a run is that factor, or 1."""
    dilations = ray_runs.loc[ray_runs["dilation"] > 1, "dilation"]
    subject = "Runs" if len(dilations) == all_runs_count else "Some runs"
    factor = f"{dilations.max():g}"
    if dilations.min() != dilations.max():
        factor = f"up to {factor}"
    return (
        f"{subject} were slowed down by a factor "
        f"of {factor} so that the machine kept up with the model; results are in modelled time."
    )


def _backend_clause(runs: pd.DataFrame) -> str:
    ray = f"Ray {format_values(runs['ray_version'])}"
    match runs["backend"].iloc[0]:
        case "simulation":
            return "the protocols ran in a deterministic discrete-event simulator"
        case "null_actor":
            return f"the clients called an actor of {ray} that does nothing"
    is_tcp = (runs["transport"] == "sockets") & (runs["soft_quota_cores"] > 0)
    transports = either(runs["transport"].mask(is_tcp, "tcp").map(_TRANSPORTS))
    nodes = counted_values(runs["nodes"], "node")
    return f"the replicas were processes on {nodes} of {ray} and communicated over {transports}"


def regions(runs: pd.DataFrame) -> Iterator[str]:
    """Describe the regions of the hosts and clients, and how far apart they are."""
    return for_each(runs, ["regions", "client_actors"], _regions_clause)


def _regions_clause(runs: pd.DataFrame) -> str:
    # `client_actors` is the number of processes that run the clients. Each lies in one region.
    region_setting, client_actors = runs[["regions", "client_actors"]].iloc[0]
    if not region_setting:
        return ""
    replicas_max = runs["replicas"].max()
    places = place_in_regions(region_setting, replicas_max, client_actors)
    hosts = listed(map(place_name, places.hosts))
    if smaller_sizes := set(runs["replicas"]) - {replicas_max}:
        hosts += f" (smaller systems used the first {format_values(smaller_sizes)})"
    # In Paxoscope's own protocols, host 0 leads at first. In a user's protocol, another host may.
    are_built_in_protocols = runs["protocol"].isin(presentations.built_in_protocols()).all()
    if are_built_in_protocols and have_single_leader(runs).all() and replicas_max > 1:
        hosts += f", with the initial leader in {place_name(places.hosts[0])}"
    clause = f"the hosts were in {hosts}; the clients were {regions_of_clients(places)}"
    if places.round_trips_ms:
        clause += f"; round trips between regions took {format_span(places.round_trips_ms)} ms"
    return clause


def network(runs: pd.DataFrame) -> Iterator[str]:
    """Describe what was modelled of the network."""
    yield from for_each(runs, ["case", runs["regions"] != ""], _network_clause)
    yield from for_each(runs, ["case"], _overhead_clause)
    yield from for_each(runs, ["case"], _jitter_and_loss_clause)


def _network_clause(runs: pd.DataFrame) -> str:
    links = _describe_links(runs)
    has_regions = bool(runs["regions"].iloc[0])
    if not runs["network_delay_ms"].any():
        if links:
            return f"we modelled {links} per host"
        return "" if has_regions else "we modelled neither bandwidth nor delay"
    round_trip = f"{format_values(2 * runs['network_delay_ms'])} ms"
    if has_regions:
        delay = f"{round_trip} added to every round trip, also within a region"
    else:
        delay = f"a round trip of {round_trip} between hosts and to clients"
    if links:
        return f"we modelled {links} per host, and {delay}"
    return f"we modelled {delay}, with unlimited bandwidth"


def _describe_links(runs: pd.DataFrame) -> str:
    """Return the modelled links of a host, such as "a full-duplex link of 100 Mbit/s", or ""."""
    is_symmetric = (runs["egress_mbit_s"] == runs["ingress_mbit_s"]).all()
    links = {"egress_mbit_s": "a full-duplex link"} if is_symmetric else _LINKS
    phrases = []
    for setting, link in links.items():
        rates = runs[setting]  # A rate of 0 means no limit.
        if rates.any():
            or_unlimited = "" if rates.all() else " (or no limit)"
            phrases.append(f"{link} of {format_values(rates[rates > 0])} Mbit/s{or_unlimited}")
    return " and ".join(phrases)


def _overhead_clause(runs: pd.DataFrame) -> str:
    costs = _describe_costs(runs, _BYTE_COSTS)
    return f"we added {costs}" if costs else ""


def _jitter_and_loss_clause(runs: pd.DataFrame) -> str:
    clauses = []
    if runs["jitter_ms"].any():
        mean = format_values(runs["jitter_ms"])
        clauses.append(f"messages had exponentially distributed jitter with a mean of {mean} ms")
    if runs["loss_fraction"].any():
        lost = format_shares(runs["loss_fraction"])
        clauses.append(f"{lost} of all messages were lost and then retransmitted, as in TCP")
    return ", and ".join(clauses)


def cpu(runs: pd.DataFrame) -> Iterator[str]:
    """Describe the modelled CPU costs of a host."""

    def describe(group: pd.DataFrame) -> str:
        if costs := _describe_costs(group, _CPU_COSTS):
            cores = counted_values(group["modelled_cores"], "core")
            clause = f"each host had a modelled CPU with {cores}, which took {costs}"
            if (group["modelled_cores"] > 1).any() and group["cpu_us_per_executed_request"].any():
                threads = counted_values(group["execution_threads"], "thread")
                clause += f", and each replica executed requests in {threads}"
            return clause
        return "we did not model CPU cost" if group["backend"].iloc[0] == "simulation" else ""

    has_cpu_costs = runs[list(_CPU_COSTS)].any(axis=1)
    return for_each(runs, ["case", "backend", has_cpu_costs], describe)


def _describe_costs(runs: pd.DataFrame, keys: Sequence[str]) -> str:
    """List the settings among `keys` that are above 0, with their values and units."""
    phrases = []
    for key in keys:
        if runs[key].any():
            template = DECLARED[key].phrase  # A phrase with "{}" in place of the value.
            phrases.append(template.format(format_values(runs[key])))
    return listed(phrases)


def storage(runs: pd.DataFrame) -> Iterator[str]:
    """Describe what replicas wrote to stable storage, and what that cost."""
    return for_each(runs, ["crash_model", "backend", "disk_sync_ms", "disk_mb_s"], _storage_clause)


def _storage_clause(runs: pd.DataFrame) -> str:
    """Return the clause for a `crash_model`, which says what survives a crash.

    That is nothing ("crash_stop"), a count of restarts ("epoch"), or all promises and votes
    ("full").
    """
    if are_external(runs).any():  # An external system decides for itself what it stores.
        is_synced = runs["crash_model"].iloc[0] == "full"
        return f"replicas {'synced' if is_synced else 'did not sync'} their logs to a disk"
    match runs["crash_model"].iloc[0]:
        case "crash_stop":
            return "replicas kept their state in memory only"
        case "epoch":
            return "replicas kept their state in memory, and stored only an epoch at each start"
    sync_ms, mb_s = runs[["disk_sync_ms", "disk_mb_s"]].iloc[0]
    disk = "the disk of their machine"
    if sync_ms or mb_s:
        bandwidth = f"wrote {mb_s:,g} MB/s" if mb_s else "had unlimited bandwidth"
        disk = f"a modelled disk that took {sync_ms:g} ms per sync and {bandwidth}"
    elif runs["backend"].iloc[0] == "simulation":
        disk = "a modelled disk that took 0 to 2 ms per sync (uniformly distributed) at any size"
    return f"replicas synced every promise and vote, with group commit, to {disk}"


def unequal_hosts(runs: pd.DataFrame) -> Iterator[str]:
    """Describe the hosts that were slower, faster or down from the start."""
    for key in ("slow_hosts", "hosts_down"):
        if runs[key].any():
            phrases = setting_phrases(key, sorted(runs[key].unique())).values()
            yield f"We ran {listed(f'with {phrase}' for phrase in phrases)}."


def faults(runs: pd.DataFrame) -> Iterator[str]:
    """Describe what failed, and when."""
    if runs["faults"].any():
        yield "We injected faults, timed from the start of the measurement."
        yield from for_each(
            runs, ["faults"], lambda group: describe_faults(group["faults"].iloc[0])
        )
        yield from target_of_leader_faults(runs)
        # `faults` lists events, separated by semicolons. A time such as "+1" counts from the
        # previous event. A slow restart may push that time past the end of the measurement.
        if runs["faults"].str.contains("restart.*; [+]").any():
            yield "Events that would have followed the end of the measurement were skipped."


def target_of_leader_faults(runs: pd.DataFrame) -> Iterator[str]:
    """Say which host a fault of "the leader" hit, in runs with several leaders or none."""
    ambiguous = runs[~have_single_leader(runs) & runs["faults"].str.contains("leader")]
    with_one_group = ambiguous[ambiguous["groups"] == 1]
    if len(with_one_group) < len(ambiguous):
        yield "With several groups, faults target the first group's leader."
    if len(with_one_group):
        protocols = protocol_names(with_one_group)
        yield f"In runs of {protocols} without a single leader, host 0 took its place."


def have_single_leader(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return whether each run had a single leader."""
    return pd.Series(map(has_single_leader, runs_in(runs)), runs.index, bool)


def timeouts(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how failures were detected, if there were faults or the timeouts were changed."""

    def describe(group: pd.DataFrame) -> str:
        default = default_settings(
            "none", "none"
        )  # With neither a host profile nor a workload preset.
        are_defaults = all((group[key] == default[key]).all() for key in _TIMEOUTS)
        if are_defaults and not group["faults"].any():
            return ""
        heartbeat, suspect, client = (format_values(group[key]) for key in _TIMEOUTS)
        whom = "the leader" if have_single_leader(group).all() else "a host"
        return (
            f"the heartbeat interval was {heartbeat} ms, the timeout for suspecting {whom} "
            f"{suspect} ms, and the minimum client timeout {client} ms"
        )

    return for_each(runs, ["case"], describe)
