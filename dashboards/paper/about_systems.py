"""Writes the sentences about real systems: their versions, their hosts and their clients."""

from collections.abc import Iterator

import pandas as pd

from dashboards.findings import listed
from dashboards.paper.references import cite
from dashboards.paper.wording import for_each, protocol_names
from dashboards.style import theme
from dashboards.style.phrases import count, values
from experiments.results.host_resources import are_real


def versions(runs: pd.DataFrame) -> str:
    """Return the real systems of some runs, each with its versions."""
    return listed(
        f"{theme.protocol_name(str(name))}{cite(str(name))} (version {values(of_one)})"
        for name, of_one in runs[are_real(runs)].groupby("protocol")["system_version"]
    )


def hosts(runs: pd.DataFrame) -> Iterator[str]:
    """Describe the real limits of hosts."""

    def describe(some: pd.DataFrame) -> str:
        rates, cores = some["link_mbit_s"].dropna(), some["host_cores"].dropna()
        if rates.empty:
            return ""
        cpu = f" and {count(cores, 'core')}" if len(cores) else ""
        return f"each host had a real link of {values(rates)} Mbit/s{cpu}"

    return for_each(runs, [runs["link_mbit_s"] > 0], describe)


def clients(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how a real system and its clients differ from a protocol."""
    real = runs[are_real(runs)]
    if real["faults"].any() or (real["unknown"] > 0).any():
        yield (
            f"Clients of {protocol_names(real)} never repeated an operation whose outcome was "
            "unknown; they sent another one, and the latency ran until one succeeded."
        )
    if (real["kv_writes"].isin(["update", "read_and_update"]) & (real["service"] == "kv")).any():
        yield f"In {protocol_names(real)}, an update wrote the whole record."
    java = real[real["protocol"].isin(["jpaxos_java", "spaxos_java"])]
    if any("main_class" not in options for options in java["protocol_options"]):
        yield (
            "The Java replicas ran the echo service of their build. As shipped, it takes a "
            "snapshot about every 20,000 requests in JPaxos, and every 10 in S-Paxos."
        )
