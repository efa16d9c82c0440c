"""Writes the sentences of a paper's methods paragraph about external systems and real hosts.

A real host's link and cores have actual limits, rather than modelled ones. Each function takes a
table of runs, and `paragraph` joins the results.
"""

from collections.abc import Iterator

import numpy as np
import pandas as pd
from numpy.typing import ArrayLike

from actors.notation.formatting import counted_values, format_values, listed
from experiments.analysis.last_suite import LastSuite
from experiments.analysis.real_cores import CoreKind, cores_by_kind, has_lifted_quota
from experiments.analysis.real_hardware import has_clients_on_hosts
from experiments.schema.rows import are_external
from experiments.storage.presentations import protocol_name
from experiments.text.methods.clauses import for_each, protocol_names
from experiments.text.methods.references import cite
from experiments.text.survey_text import survey_sentences

_CORES = {
    CoreKind.QUOTA: "each host had a CPU quota of {}",
    CoreKind.SOFT_QUOTA: "each host had a soft CPU quota of {}, which its processes enforced by "
    "sleeping, so a lightly loaded host ran at full speed",
    CoreKind.PINNED: "each host was pinned to {}",
    CoreKind.UNPINNED: "each host ran unpinned on a node with {}",
    CoreKind.SHARED: "the hosts and clients competed for {} of one machine",
}


def versions(runs: pd.DataFrame) -> str:
    """List the external systems among the runs, each with its citation and its versions."""
    versions_by_system = runs[are_external(runs)].groupby("protocol")["system_version"]
    return listed(
        f"{protocol_name(str(name))}{cite(str(name))} (version {format_values(system_versions)})"
        for name, system_versions in versions_by_system
    )


def hosts(runs: pd.DataFrame) -> Iterator[str]:
    """Describe the links and the cores of real hosts, and whether clients shared their nodes."""
    yield from for_each(runs, [runs["link_mbit_s"] > 0], _links_clause)
    is_lifted = has_lifted_quota(runs)
    limited = runs[~is_lifted]
    for kind, cores in cores_by_kind(limited).items():
        clause = _CORES[kind].format(counted_values(cores, "core"))
        yield from _about_some(limited, limited.index.isin(cores.index), clause)
    if is_lifted.any():
        yield "At the reference rate, hosts had no soft quota, which would have dominated latency."
    yield from _about_some(runs, has_clients_on_hosts(runs), "clients shared a node with a host")


def surveyed_links(suite: LastSuite) -> Iterator[str]:
    """Describe the links that a suite's survey has measured."""
    return survey_sentences(suite.survey)


def _links_clause(runs: pd.DataFrame) -> str:
    rates = runs["link_mbit_s"].dropna()
    return f"each host had a real link of {format_values(rates)} Mbit/s" if len(rates) else ""


def _about_some(runs: pd.DataFrame, holds: ArrayLike, clause: str) -> Iterator[str]:
    marked = runs.assign(holds=np.asarray(holds))
    return for_each(marked, ["holds"], lambda group: clause if group["holds"].all() else "")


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
