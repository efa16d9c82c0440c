"""Writes the sentences about hosts: where they ran, what was modelled, and how they failed."""

from collections.abc import Iterator, Sequence

import pandas as pd

from dashboards.findings import listed
from dashboards.paper.wording import for_each, protocol_names
from dashboards.plots.world_map import place_name
from dashboards.style import theme
from dashboards.style.phrases import count, either, percent, span, values
from dashboards.style.setting_labels import defaults
from experiments.analysis.fault_words import describe_faults
from experiments.analysis.placement import placement
from experiments.results.host_resources import are_real
from experiments.results.host_usage import has_single_leader
from experiments.results.rows import runs_in
from experiments.suite.run_config import DECLARED, Trait, settings_with

_CPU_COSTS = settings_with(Trait.CPU_COST)
_BYTE_COSTS = [key for key in settings_with(Trait.OVERHEAD) if key not in _CPU_COSTS]
_LINKS = {"egress_mbit_s": "an uplink", "ingress_mbit_s": "a downlink"}
_TIMEOUTS = ["heartbeat_interval_ms", "suspect_timeout_ms", "client_timeout_ms"]
_TRANSPORTS = {"sockets": "sockets", "tcp": "TCP", "ray": "Ray actor calls"}

DESCRIBED = (
    *("backend", "transport", "dilation", "profile", "regions", "crash_model", "faults"),
    *("network_delay_ms", "jitter_ms", "loss_fraction", "modelled_cores"),
    *("disk", "disk_sync_ms", "disk_mb_s"),
    *(*_LINKS, *_CPU_COSTS, *_BYTE_COSTS, *_TIMEOUTS),
)


def backends(runs: pd.DataFrame) -> Iterator[str]:
    """Describe what ran in the simulator, and what on which machines."""
    yield from for_each(runs, ["backend"], _backend)
    real = runs[runs["backend"] != "simulation"]  # The machine does not change a simulation.
    if real.empty:
        return
    machines = real[["cores", "cpu_model", "memory_bytes", "os"]].drop_duplicates()
    described = either(
        f"{cores} cores ({model}) and {theme.format_si(memory)}B of memory, and ran {system}"
        for cores, model, memory, system in machines.itertuples(index=False)
    )
    which = " that started the runs" if real["nodes"].max() > 1 else ""
    yield f"The machine{which} had {described} with Python {values(real['python_version'])}."
    if (dilation := real["dilation"].max()) > 1:
        modelled = real.loc[real["dilation"] > 1, "dilation"]
        factor = f"{'' if modelled.min() == dilation else 'up to '}{dilation:g}"
        yield (
            f"{'Runs' if len(modelled) == len(runs) else 'Some runs'} were slowed down by a factor "
            f"of {factor} so that the machine kept up with the model; results are in modelled time."
        )


def _backend(runs: pd.DataFrame) -> str:
    ray = f"Ray {values(runs['ray_version'])}"
    match runs["backend"].iloc[0]:
        case "simulation":
            return "the protocols ran in a deterministic discrete-event simulator"
        case "null_actor":
            return f"the clients called an actor of {ray} that does nothing"
    transports = either(runs["transport"].map(_TRANSPORTS))
    nodes = count(runs["nodes"], "node")
    return f"the replicas were processes on {nodes} of {ray} and communicated over {transports}"


def regions(runs: pd.DataFrame) -> Iterator[str]:
    """Describe in which regions hosts and clients were, and how far these are apart."""
    return for_each(runs, ["regions", "client_actors"], _regions)


def _regions(runs: pd.DataFrame) -> str:
    table, actors = runs[["regions", "client_actors"]].iloc[0]
    if not table:
        return ""
    most = runs["replicas"].max()
    placed = placement(table, most, actors)
    hosts = listed(map(place_name, placed.hosts))
    if fewer := {*runs["replicas"]} - {most}:
        hosts += f" (smaller systems used the first {values(fewer)})"
    # In a user's protocol, another host may lead at first.
    if runs["protocol"].isin(theme.PROTOCOLS).all() and are_led(runs).all() and most > 1:
        hosts += f", with the initial leader in {place_name(placed.hosts[0])}"
    of_clients = pd.Series(placed.client_actors).value_counts(sort=False)
    clients = listed(map(place_name, of_clients.index))
    if len(of_clients) > 1:
        are_same = {*placed.hosts} == {*placed.client_actors}
        clients = f"all {len(of_clients)} regions" if are_same else clients
        clients = f"spread {'evenly ' if of_clients.nunique() == 1 else ''}over {clients}"
    else:
        clients = f"in {clients}"
    text = f"the hosts were in {hosts}; the clients were {clients}"
    if placed.round_trips_ms:
        text += f"; round trips between regions took {span(placed.round_trips_ms)} ms"
    return text


def network(runs: pd.DataFrame) -> Iterator[str]:
    """Describe what was modelled of the network."""
    yield from for_each(runs, ["case", runs["regions"] != ""], _network)
    yield from for_each(runs, ["case"], _overheads)
    yield from for_each(runs, ["case"], _disturbances)


def _network(runs: pd.DataFrame) -> str:
    parts = [text] if (text := _bandwidth(runs)) else []
    if runs["network_delay_ms"].any():
        round_trip = f"{values(2 * runs['network_delay_ms'])} ms"
        if runs["regions"].iloc[0]:
            parts.append(f"{round_trip} added to every round trip, also within a region")
        else:
            parts.append(f"a round trip of {round_trip} between hosts and to clients")
    if not parts:
        return "" if runs["regions"].iloc[0] else "we modelled neither bandwidth nor delay"
    unlimited = "" if text else ", with unlimited bandwidth"
    return f"we modelled {' per host, and '.join(parts)}{unlimited}"


def _bandwidth(runs: pd.DataFrame) -> str:
    """Return the modelled links of a host, such as "a full-duplex link of 100 Mbit/s", or ""."""
    is_symmetric = (runs["egress_mbit_s"] == runs["ingress_mbit_s"]).all()
    links = {"egress_mbit_s": "a full-duplex link"} if is_symmetric else _LINKS
    return " and ".join(
        f"{link} of {values(rates[rates > 0])} Mbit/s{'' if rates.all() else ' (or no limit)'}"
        for key, link in links.items()
        if (rates := runs[key]).any()
    )


def _overheads(runs: pd.DataFrame) -> str:
    costs = _costs(runs, _BYTE_COSTS)
    return costs and f"we added {costs}"


def _disturbances(runs: pd.DataFrame) -> str:
    parts = []
    if runs["jitter_ms"].any():
        mean = values(runs["jitter_ms"])
        parts.append(f"messages had exponentially distributed jitter with a mean of {mean} ms")
    if runs["loss_fraction"].any():
        lost = percent(runs["loss_fraction"])
        parts.append(f"{lost} of all messages were lost and then retransmitted, as in TCP")
    return ", and ".join(parts)


def cpu(runs: pd.DataFrame) -> Iterator[str]:
    """Describe what the work of a host cost."""

    def describe(some: pd.DataFrame) -> str:
        if costs := _costs(some, _CPU_COSTS):
            cores = count(some["modelled_cores"], "core")
            return f"each host had a modelled CPU with {cores}, which took {costs}"
        return "we did not model CPU cost" if some["backend"].iloc[0] == "simulation" else ""

    return for_each(runs, ["case", "backend", runs[[*_CPU_COSTS]].any(axis=1)], describe)


def _costs(runs: pd.DataFrame, keys: Sequence[str]) -> str:
    """Return those of some settings that are above 0, in the words that they declare."""
    return listed(DECLARED[key].words.format(values(runs[key])) for key in keys if runs[key].any())


def storage(runs: pd.DataFrame) -> Iterator[str]:
    """Describe what replicas wrote to stable storage, and what that cost."""
    return for_each(runs, ["crash_model", "backend", "disk_sync_ms", "disk_mb_s"], _storage)


def _storage(runs: pd.DataFrame) -> str:
    if are_real(runs).any():  # What it stores is its own choice.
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


def faults(runs: pd.DataFrame) -> Iterator[str]:
    """Describe what failed, and when."""
    if runs["faults"].any():
        yield "We injected faults, timed from the start of the measurement."
        yield from for_each(runs, ["faults"], lambda some: describe_faults(some["faults"].iloc[0]))
        yield from in_place_of_the_leader(runs)
        if runs["faults"].str.contains("restart.*; [+]").any():  # A restart may take long.
            yield "Events that would have followed the end of the measurement were skipped."


def in_place_of_the_leader(runs: pd.DataFrame) -> Iterator[str]:
    """Say which host the faults of the leader hit in runs without a single one."""
    hit = runs[~are_led(runs) & runs["faults"].str.contains("leader")]
    others = hit[hit["groups"] == 1]
    if len(others) < len(hit):
        yield "With several groups, the leader is that of the first group."
    if len(others):
        yield f"In runs of {protocol_names(others)} without a single leader, host 0 took its place."


def are_led(runs: pd.DataFrame) -> "pd.Series[bool]":
    """Return whether each run had a single leader."""
    return pd.Series(map(has_single_leader, runs_in(runs)), runs.index, bool)


def timeouts(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how failures were detected, if there were faults or the timeouts were changed."""

    def describe(some: pd.DataFrame) -> str:
        usual = defaults("none", "none")
        if not some["faults"].any() and all((some[key] == usual[key]).all() for key in _TIMEOUTS):
            return ""
        heartbeat, suspect, client = (values(some[key]) for key in _TIMEOUTS)
        whom = "the leader" if are_led(some).all() else "a host"
        return (
            f"the heartbeat interval was {heartbeat} ms, the timeout for suspecting {whom} "
            f"{suspect} ms, and the minimum client timeout {client} ms"
        )

    return for_each(runs, ["case"], describe)
