"""The part of injecting faults that the simulator and the cluster share.

A fault has a verb and a target, as in "kill host leader". `Injector` calls the subclass's method
for the verb, records what happened, and tracks the leader.

The *leader* is the replica that has led the highest view so far; a mere candidate does not replace
it. If that replica is down or no longer leads, a fault about the leader is skipped. In a protocol
without a leader, such faults hit replica 0.
"""

from abc import ABC, abstractmethod
from collections.abc import Awaitable
from functools import partial

from actors.faults.schedule import BY_TRANSFER, SKIPPED, Action, EventRow, ScheduledFault, Target
from actors.protocols.config import Config
from actors.protocols.registry import Protocol
from actors.protocols.speeds import Slowdown
from actors.protocols.types import NodeId, ReplicaId, View


class Injector[Hit: bool | Awaitable[bool]](ABC):
    """Appends faults and their consequences to `events`. Subclasses wait until faults are due.

    `Hit` says whether a fault has changed anything: a bool in the simulator, an awaitable on Ray.
    """

    def __init__(self, config: Config, protocol: Protocol, events: list[EventRow]) -> None:
        self.events = events
        self._leader: ReplicaId = 0
        self._view: View = 0
        self._name_view = partial(protocol.name_view, config)
        self._has_coordinators = protocol.coordinator is not None

    def _on_leads(self, host: ReplicaId, view: View, *, is_successor: bool) -> None:
        """Record that a replica leads a view. A successor was handed the leadership."""
        if view > self._view:
            suffix = f" {BY_TRANSFER}" if is_successor else ""
            self._record_event("view", f"replica-{host}", self._name_view(view) + suffix)
        if view >= self._view:
            self._leader = host
            self._view = view

    def _act(self, action: Action) -> Hit:
        """Inject a fault other than a restart, which takes longer."""
        if action.verb in ("cut", "slow", "heal"):
            return self._change_links(action)
        (target,) = action.targets
        if action.slowdown:
            return self._limit(target, action.slowdown)
        if action.verb == "suspect":
            return self._suspect(target)
        if action.verb == "kill":
            return self._kill(target)
        return self._set_paused(target, action.verb == "pause")

    def _nodes(self, target: Target) -> tuple[NodeId, ...]:
        return target.nodes(self._has_coordinators)

    def _record_fault(self, fault: ScheduledFault, has_hit: bool) -> None:
        if fault.is_skipped:
            self._record_event(SKIPPED, detail=fault.action.verb)
        elif has_hit:
            self._record_event(fault.action.verb, fault.action.target_name, fault.action.detail)

    def _record_event(self, event: str, target: str = "", detail: str = "") -> None:
        self.events.append((self._now_s(), event, target, detail))

    @abstractmethod
    def _now_s(self) -> float:
        """Return the time of the run since the load began."""

    @abstractmethod
    def _change_links(self, action: Action) -> Hit: ...

    @abstractmethod
    def _limit(self, target: Target, slowdown: Slowdown) -> Hit: ...

    @abstractmethod
    def _suspect(self, target: Target) -> Hit: ...

    @abstractmethod
    def _kill(self, target: Target) -> Hit: ...

    @abstractmethod
    def _set_paused(self, target: Target, is_paused: bool) -> Hit: ...
