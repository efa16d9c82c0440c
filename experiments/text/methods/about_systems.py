"""Writes the sentences of a paper's methods paragraph about external systems and real hosts.

A real host's link and cores have actual limits, rather than modelled ones. Each function takes a
table of runs, and `paragraph` joins the results.
"""

import math
from collections.abc import Iterator

import pandas as pd

from actors.notation.formatting import counted_values, format_values, listed
from experiments.metrics.bottlenecks.host_resources import has_real_hosts, own_capacities
from experiments.schema.rows import are_external, runs_in
from experiments.storage.presentations import protocol_name
from experiments.text.methods.clauses import for_each, protocol_names
from experiments.text.methods.references import cite


def versions(runs: pd.DataFrame) -> str:
    """List the external systems among the runs, each with its citation and its versions."""
    versions_by_system = runs[are_external(runs)].groupby("protocol")["system_version"]
    return listed(
        f"{protocol_name(str(name))}{cite(str(name))} (version {format_values(system_versions)})"
        for name, system_versions in versions_by_system
    )


def hosts(runs: pd.DataFrame) -> Iterator[str]:
    """Describe the bandwidth and the cores of the real hosts that had a link or a node each."""

    def describe(group: pd.DataFrame) -> str:
        rates = group["link_mbit_s"].dropna()
        has_own_cores = [
            has_real_hosts(run) and math.isfinite(own_capacities(run)["cpu_cores"])
            for run in runs_in(group)
        ]
        cores = group["host_cores"][has_own_cores].dropna()
        resources = [f"a real link of {format_values(rates)} Mbit/s"] if len(rates) else []
        if len(cores):
            resources.append(counted_values(cores, "core" if len(rates) else "real core"))
        return f"each host had {listed(resources)}" if resources else ""

    return for_each(runs, [runs["link_mbit_s"] > 0, runs["own_node"] > 0], describe)


def clients(runs: pd.DataFrame) -> Iterator[str]:
    """Describe where external systems and their clients differ from Paxoscope's own protocols."""
    external_runs = runs[are_external(runs)]
    has_unknown_outcomes = external_runs["unknown"] > 0
    if external_runs["faults"].any() or has_unknown_outcomes.any():
        yield (
            f"Clients of {protocol_names(external_runs)} never repeated an operation whose outcome "
            "was unknown; they sent another one, and the latency ran until one succeeded."
        )
    has_updates = external_runs["kv_writes"].isin(["update", "read_and_update"]) & (
        external_runs["service"] == "kv"
    )
    if has_updates.any():
        yield f"In {protocol_names(external_runs)}, an update wrote the whole record."
    java_runs = external_runs[external_runs["protocol"].isin(["jpaxos_java", "spaxos_java"])]
    if any("main_class" not in options for options in java_runs["protocol_options"]):
        yield (
            "The Java replicas ran the echo service of their build. As shipped, it takes a "
            "snapshot about every 20,000 requests in JPaxos of 2021, and every 10 in S-Paxos and "
            "in JPaxos of 2012."
        )
