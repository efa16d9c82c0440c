"""Checks that the memory of nodes is bounded, during a lasting fault and at the end of a run.

The check of a replica or a coordinator has two parts. First, the sizes that a node reports (its
gauges) must be within the configured limits of the log and the payloads. Then the attributes of the
node are searched for any other collection that has grown. In the built-in protocols, every such
collection belongs to what is in progress, or has one entry per replica or client. So it is short
once all requests are answered.

During a fault, a node may also hold what it cannot execute yet, as far as its limits allow.
"""

from collections import deque
from collections.abc import Collection, Iterator, Mapping

from actors.checker.violations import checker
from actors.protocols.config import WorkloadConfig
from actors.protocols.groups.group import groups_of
from actors.protocols.groups.nodes import replicas_by_group
from actors.protocols.log.log import ENTRY_BYTES
from actors.protocols.log.postponed import postponed_bytes_max
from actors.protocols.node import Node
from actors.protocols.types import NodeId

COLLECTION_MAX = 20
"""The most entries that a collection of a node needs in a test case without crashes."""

_FIXED = {"_handlers"}
"""The attributes that the search always skips, because no setting or fault affects their size."""

_LIMITED = _FIXED | {"_entries", "_executed_payloads"}
"""The attributes that the search skips at the end, when the gauges show their size."""

_OF_TRANSFERS = "_snapshots._outgoing", "_snapshots._parts", "_log_retention._reserves"
"""The collections that must be empty at the end, because each entry stands for a whole state."""


@checker
def memory(nodes: Mapping[NodeId, Node], config: WorkloadConfig, crashes: int = 0) -> Iterator[str]:
    """Report nodes that store too much, although all requests are executed."""
    if config.group_count > 1:
        yield from _check_groups(nodes, config)
    elif excess := list(_check_gauges(nodes, config, crashes)):
        yield from excess
    else:  # The search is slow, so it runs only if the gauges show nothing.
        yield from _check_collections(nodes, config, crashes)


def memory_during_fault(nodes: Mapping[NodeId, Node], config: WorkloadConfig) -> list[str]:
    """Report collections that have outgrown the limits, under a fault that still lasts.

    The case must have had many more requests than these limits allow entries.
    """
    stored = (config.retained_log_bytes_max + postponed_bytes_max(config)) // ENTRY_BYTES
    in_flight = config.replicas * 2 * config.window + config.execution_backlog_max
    entries_max = COLLECTION_MAX + stored + in_flight
    return [
        f"memory: during the fault, {address} has {entries} entries in {name}, "
        f"more than {entries_max}"
        for address, node in nodes.items()
        for name, entries in _collections(node, skipped=_FIXED)
        if entries > entries_max
    ]


def _check_gauges(
    nodes: Mapping[NodeId, Node], config: WorkloadConfig, crashes: int
) -> Iterator[str]:
    """Report gauges above their limits. A node retains `retained_log_bytes_max` and one entry."""
    entries_max = config.retained_log_bytes_max // ENTRY_BYTES + 1
    limits = {
        # A deposed leader keeps the instances that it had opened, until they are decided.
        "log_instances": entries_max + config.window,
        # Each crash of a coordinator may leave batches that are never ordered.
        "stored_batches": entries_max + crashes * config.dissemination_window,
        "pending_requests": 0,
        "batcher_requests": 0,
    }
    for address, node in nodes.items():
        gauges = node.gauges()
        for name, limit in limits.items():
            if gauges.get(name, 0) > limit:
                yield f"{address} has {name} {gauges[name]:g}, more than {limit}"


def _check_collections(
    nodes: Mapping[NodeId, Node], config: WorkloadConfig, crashes: int
) -> Iterator[str]:
    entries_max = COLLECTION_MAX
    if any(address.role == "coordinator" for address in nodes):
        # A restarted coordinator is a new origin of batches, and nodes keep entries per origin.
        entries_max += crashes * config.replicas
    for address, node in nodes.items():
        for name, entries in _collections(node, skipped=_LIMITED):
            limit = 0 if name.endswith(_OF_TRANSFERS) else entries_max
            if entries > limit:
                yield f"{address} has {entries} entries in {name}, more than {limit}"


def _check_groups(nodes: Mapping[NodeId, Node], config: WorkloadConfig) -> Iterator[str]:
    """Check each group against its share of the limits."""
    for group in groups_of(config):
        members = {
            node_id: replicas_by_group(node)[group.number]
            for node_id, node in nodes.items()
            if group.has(node_id)
        }
        for violation in memory(members, group.member_config()):
            yield f"in group {group.number}, {violation.removeprefix('memory: ')}"


def _collections(owner: object, skipped: Collection[str]) -> Iterator[tuple[str, int]]:
    """Yield the dotted path and the length of each collection that an object's attributes reach."""
    queue = [("", owner)]
    seen = {id(owner)}
    for path, part in queue:  # A breadth-first search: the loop appends to `queue`.
        if not type(part).__module__.startswith("actors.protocols"):
            continue  # Protocols of your own may store more.
        for name, value in vars(part).items():
            if isinstance(value, dict | set | list | deque):
                if name not in skipped and getattr(value, "maxlen", None) is None:
                    yield path + name, len(value)
            elif hasattr(value, "__dict__") and id(value) not in seen:
                seen.add(id(value))
                queue.append((f"{path}{name}.", value))
