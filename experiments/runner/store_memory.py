"""Refuses a run whose key-value store cannot fit in memory.

The estimate has only the store, so it is a lower bound. This machine's memory counts only for runs
on this machine. A cluster's nodes are checked once they are connected.
"""

from collections.abc import Collection, Iterable

from actors.notation.formatting import counted, format_rounded, si_prefix
from actors.runtime.cores import available_memory_bytes
from actors.services.kv_size import store_size
from actors.systems.registry import is_system
from experiments.errors import InputError
from experiments.suite.run_config import RunConfig

_USABLE_SHARE = 0.5
"""The share of the memory that we plan for stores. Logs and processes need the rest."""


def check_fits_here(configs: Iterable[RunConfig]) -> None:
    """Raise InputError if this machine cannot hold all hosts of one of these runs."""
    memory_bytes = available_memory_bytes()
    for config in configs:
        check_fits(config, config.replicas, memory_bytes, "this machine")


def check_fits(config: RunConfig, hosts: int, memory_bytes: float, place: str) -> None:
    """Raise InputError if `place` has too little memory for the stores of `hosts` hosts."""
    needed = needed_bytes(config, hosts)
    if needed <= memory_bytes:
        return
    keys = store_size(config).keys
    if config.kv_trace:
        setting, remedy = "kv_trace", "replay a trace with fewer keys"
    else:
        fitting = str(max(1, int(_USABLE_SHARE * keys * memory_bytes / needed)))
        rounded_down = fitting[0].ljust(len(fitting), "0")
        setting, remedy = "kv_keys", f"use fewer keys, such as kv_keys={rounded_down}"
    raise InputError(
        f"{setting}: a store of {counted(keys, 'key')} needs {format_bytes(needed)} of memory for "
        f"{counted(hosts, 'host')}, but {place} has {format_bytes(memory_bytes)}; {remedy}"
    )


def check_fits_on_any(config: RunConfig, nodes_memory_bytes: Collection[float]) -> None:
    """Raise InputError if no placement on these Ray nodes can hold a run's stores."""
    if not (nodes_memory_bytes and (host_bytes := needed_bytes(config, 1))):
        return
    largest_bytes = max(nodes_memory_bytes)
    if config.backend == "simulation":  # One process has all hosts.
        hosts = config.replicas
    elif sum(memory // host_bytes for memory in nodes_memory_bytes) < config.replicas:
        hosts = int(largest_bytes // host_bytes) + 1  # Some node would get one host too many.
    else:
        return
    check_fits(config, hosts, largest_bytes, "the largest Ray node")


def runs_fitting(run_bytes: float, nodes_memory_bytes: Iterable[float]) -> int:
    """Return how many simulations of this size some machines can hold at once; at least 1."""
    return max(1, sum(int(_USABLE_SHARE * memory / run_bytes) for memory in nodes_memory_bytes))


def needed_bytes(config: RunConfig, hosts: int | None = None) -> float:
    """Return the peak memory of the stores of some hosts, by default of all hosts of a run."""
    if is_system(config.protocol):  # It has a store of its own, which may be on disk.
        return 0.0
    hosts = hosts or config.replicas
    size = store_size(config)
    # Actors take their snapshots at the same time, and the simulator takes one after the other.
    snapshots = 1 if config.backend == "simulation" else hosts
    share_per_host = config.group_size / config.replicas
    return share_per_host * (hosts * size.resident_bytes + snapshots * size.snapshot_bytes)


def format_bytes(size_bytes: float) -> str:
    """Format a size with two significant digits: "480 GB"."""
    scale, prefix = si_prefix(size_bytes)
    return f"{format_rounded(size_bytes / scale, 2)} {prefix}B"
