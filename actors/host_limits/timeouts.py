"""Finds settings with which hosts suspect each other although none has failed.

An election takes a round trip between the farthest hosts, and a sync of the disk if promises are
stored. `suspect_timeout_ms` must be longer.
"""

from itertools import combinations

from actors.protocols.clients.regions import parse
from actors.protocols.config import WorkloadConfig


def timeout_conflict(config: WorkloadConfig) -> str:
    """Return which step of an election takes longer than the timeout, or "" if none does."""
    regions = parse(config.regions)
    pairs = combinations(range(min(config.replicas, len(regions.names))), 2)
    farthest_ms = max((regions.delay_ms(*pair) for pair in pairs), default=0.0)
    syncs_ms = sorted(config.limits_of(host).disk_sync_ms for host in range(config.replicas))
    steps_ms = {
        "a round trip": 2 * (config.network_delay_ms + farthest_ms),
        "a sync": syncs_ms[config.majority - 1] if config.crash_model == "full" else 0.0,
    }
    steps_ms["a round trip with a sync"] = sum(steps_ms.values())
    for step, time_ms in steps_ms.items():
        if time_ms >= config.suspect_timeout_ms and config.replicas > 1:
            timeout = f"suspect_timeout_ms is only {config.suspect_timeout_ms:,g}"
            return f"{step} takes {time_ms:,g} ms, but {timeout}"
    return ""
