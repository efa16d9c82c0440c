"""Describes how a simulated run has failed: by an exception, or by a stall."""

import traceback
from collections.abc import Iterator, Sequence
from itertools import product
from typing import NamedTuple, Self

from actors.checker.history import History
from actors.checker.proofs import facts_of_stall
from actors.checker.recorder import Recorder
from actors.checker.violations import Fact, Violation
from actors.protocols.groups.nodes import replicas_by_group
from actors.protocols.groups.replica import GroupedReplica
from actors.protocols.status import status_of
from actors.protocols.types import NodeId, describe_error
from actors.simulation.process import Process
from actors.simulation.system import System


def describe_failure(error: Exception, protocol: str, at_s: float = 0.0) -> str:
    """Describe an error, with its node, group, instance and place in the protocol's file."""
    place = _Place.of(error)
    line = f"error: {place}: {describe_error(error, f'{protocol}.py')}"
    if place.node is None or place.node.role != "replica":
        return line
    host = place.node.number
    return Violation(line, [Fact(at_s, f"replica {host} raises the exception", host)])


def describe_stall(system: System, recorder: Recorder) -> str:
    """Describe what the clients, the replicas and the batches wait for."""
    parts = [
        *_unanswered_requests(recorder.history()),
        *_waiting_replicas(system, recorder.histories()),
    ]
    for address, batches in system.unstable_batches().items():
        if batches:
            parts.append(f"{address} has {batches} unstable batches")
    return "; ".join(parts)


class _Place(NamedTuple):
    """What an exception concerns, as far as that is known."""

    node: NodeId | None
    group: object
    instance: object

    @classmethod
    def of(cls, error: Exception) -> Self:
        """Read the place from the variables of the traceback, by their usual names.

        Inner calls override outer ones.
        """
        node = group = instance = None
        for call, _ in traceback.walk_tb(error.__traceback__):
            variables = call.f_locals
            for value in map(variables.get, ("process", "receiver", "address")):
                address = value.address if isinstance(value, Process) else value
                if isinstance(address, NodeId):
                    node = address
            if call.f_globals["__name__"] == GroupedReplica.__module__ and "group" in variables:
                group = getattr(variables["group"], "number", variables["group"])
            instance = getattr(variables.get("message"), "instance", instance)
            instance = variables.get("instance", instance)
        return cls(node, group, instance)

    def __str__(self) -> str:
        parts = [] if self.node is None else [str(self.node)]
        if self.group is not None:
            parts.append(f"group {self.group}")
        if self.instance is not None:
            parts.append(f"instance {self.instance}")
        return ", ".join(parts) or "the simulation"


def _unanswered_requests(history: History) -> Iterator[str]:
    waiting = [request for request, call in history.calls.items() if call.replied is None]
    if len(waiting) == 1:
        yield f"{waiting[0]} unanswered"
    elif waiting:
        yield f"{waiting[0]} and {len(waiting) - 1} more unanswered"


def _waiting_replicas(system: System, histories: Sequence[History]) -> Iterator[str]:
    """Describe each replica of the stalled groups, or of all groups if none is stalled."""
    groups = range(len(histories))
    stalled_groups = [group for group in groups if facts_of_stall(histories[group])]
    for group, host in product(stalled_groups or groups, system.replicas):
        if replica := replicas_by_group(system.replicas[host]).get(group):
            status, executed = status_of(replica), replica.executor.batches
            name = f"host {host} of group {group}" if len(groups) > 1 else f"replica {host}"
            view = "" if status.leader is None else f" in view {status.view}"
            part = f"{name}{view} awaits instance {status.decided} after {executed} batches"
            yield f"{part}, recovering" if status.is_recovering else part
