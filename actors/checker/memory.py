"""Checks that the memory of nodes is bounded.

The log and the payloads have limits. In the shipped protocols, every other collection belongs to
what is in progress, or has one entry per replica or client. So it is short once all requests are
answered.
"""

from collections import deque
from collections.abc import Iterator, Mapping

from actors.checker.checkers import checker
from actors.protocols.config import WorkloadConfig
from actors.protocols.groups.group import groups_of
from actors.protocols.groups.nodes import replicas_by_group
from actors.protocols.log.log import ENTRY_BYTES
from actors.protocols.node import Node
from actors.protocols.types import NodeId

COLLECTION_MAX = 20
"""The most entries that a collection of a node needs in a test case without crashes."""

_LIMITED = {"_entries", "_executed_payloads", "_undigested", "_handlers"}
"""Collections with limits of their own: log, payloads, what is in no digest yet, and handlers."""


@checker
def memory(nodes: Mapping[NodeId, Node], config: WorkloadConfig, crashes: int = 0) -> Iterator[str]:
    """After executing all requests, a node stores `retained_log_bytes_max` and one entry at most.

    A deposed leader may also keep the instances that it had opened, until others are decided there.
    Each crash of a coordinator may leave batches that never become stable, and adds an origin.
    """
    if config.group_count > 1:
        yield from _of_groups(nodes, config)
        return
    entries_max = config.retained_log_bytes_max // ENTRY_BYTES + 1
    limits = {
        "log_instances": entries_max + config.window,
        "stored_batches": entries_max + crashes * config.dissemination_window,
        "pending_requests": 0,
        "batcher_requests": 0,
    }
    grown = False
    for address, node in nodes.items():
        gauges = node.gauges()
        for name, limit in limits.items():
            if gauges.get(name, 0) > limit:
                grown = True
                yield f"{address} has {name} {gauges[name]:g}, more than {limit}"
    if grown:
        return  # The search below takes longer.
    entries_max = COLLECTION_MAX
    if any(address.role == "coordinator" for address in nodes):
        entries_max += crashes * config.replicas  # Each restart adds origins.
    for address, node in nodes.items():
        for name, entries in _collections(node):
            if entries > entries_max:
                yield f"{address} has {entries} entries in {name}, more than {entries_max}"


def _of_groups(nodes: Mapping[NodeId, Node], config: WorkloadConfig) -> Iterator[str]:
    """Check each group against its share of the limits."""
    for group in groups_of(config):
        own = {at: replicas_by_group(nodes[at])[group.number] for at in filter(group.has, nodes)}
        for excess in memory(own, group.member_config()):
            yield f"in group {group.number}, {excess.partition(': ')[2]}"


def _collections(owner: object) -> Iterator[tuple[str, int]]:
    """Yield the name and the length of each collection of an object and its parts."""
    parts, seen = [("", owner)], {id(owner)}
    for path, part in parts:  # Grows meanwhile.
        if not type(part).__module__.startswith("actors.protocols"):
            continue  # Protocols of your own may store more.
        for name, value in vars(part).items():
            if isinstance(value, dict | set | list | deque):
                if name not in _LIMITED and getattr(value, "maxlen", None) is None:
                    yield path + name, len(value)
            elif hasattr(value, "__dict__") and id(value) not in seen:
                seen.add(id(value))
                parts.append((f"{path}{name}.", value))
