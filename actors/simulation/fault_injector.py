"""Injects the faults of a schedule into a simulated system, as `actors.cluster` does on Ray."""

from collections.abc import Callable, Sequence

from actors.faults.schedule import (
    LOAD_HAS_ENDED,
    SKIPPED,
    Action,
    FaultSchedule,
    ScheduledFault,
    Target,
)
from actors.protocols.registry import PROTOCOLS
from actors.protocols.types import NodeId, ReplicaId, View
from actors.runtime.metrics import EventRow
from actors.simulation.system import System

POLL_S = 0.001
"""How often to check who leads, and whether a restarted host has rejoined."""


class FaultInjector:
    """Injects the faults of a schedule while the simulator runs.

    The load begins when this object is created and lasts `load_s`, and the measured window begins
    `window_start_s` later. When the load ends, paused nodes resume and all links are restored. A
    restart that is not allowed raises RestartError when it is due.
    """

    def __init__(
        self, system: System, schedule: FaultSchedule, window_start_s: float, load_s: float
    ) -> None:
        self.events: list[EventRow] = []
        self._system = system
        self._world = system.world
        self._has_coordinators = PROTOCOLS.find(system.config.protocol).coordinator is not None
        self._schedule = schedule
        self._view: View = 0
        self._began_at = self._world.now
        self._end_at = self._began_at + load_s
        self._window_began_at = self._began_at + window_start_s
        self._world.schedule(self._end_at, self._end)
        self._plan()
        self._track_leader()

    def _plan(self) -> None:
        """Schedule the next fault. A `+` event is added when the one before it has taken effect."""
        next_s = self._schedule.next_s
        if next_s < float("inf"):
            due_at = max(self._world.now, self._window_began_at + next_s)
            self._world.schedule(due_at, lambda: self._inject_next(next_s))

    def _inject_next(self, due_s: float) -> None:
        if self._schedule.next_s != due_s:
            return  # It has already been injected.
        # A candidate with a higher view has not replaced the leader yet.
        leaders = [(e.view, host) for host, e in self._system.statuses.items() if e.is_leader]
        leader = max(leaders)[1] if leaders else self._system.leader
        fault = self._schedule.pop_next(leader, leads=bool(leaders) or not self._system.has_leader)
        action = fault.action
        if fault.is_skipped:
            self._record_event(SKIPPED, detail=action.verb)
        elif self._act(action):
            self._record_event(action.verb, action.target_name, action.detail)
        if action.verb == "restart" and not fault.is_skipped:
            self._await_recovery(fault)
        else:
            self._on_applied(fault)
        self._plan()

    def _await_recovery(self, fault: ScheduledFault) -> None:
        """Apply a restart when all its nodes have rejoined."""
        (target,) = fault.action.targets
        if all(map(self._system.has_recovered, self._nodes(target))):
            self._record_event("recovered", fault.action.target_name)
            self._on_applied(fault)
        elif self._world.now < self._end_at:
            self._world.schedule(self._world.now + POLL_S, lambda: self._await_recovery(fault))

    def _on_applied(self, fault: ScheduledFault) -> None:
        self._schedule.on_applied(fault, self._world.now - self._window_began_at)
        self._plan()

    def _record_event(self, event: str, target: str = "", detail: str = "") -> None:
        self.events.append((self._world.now - self._began_at, event, target, detail))

    def _track_leader(self) -> None:
        """Record when a replica begins to lead a new view."""
        for host, status in self._system.statuses.items():
            if status.is_leader and status.view > self._view:
                self._view = status.view
                config = self._system.config
                name = PROTOCOLS.find(config.protocol).name_view(config, self._view)
                self._record_event("view", f"replica-{host}", name)
        if self._world.now < self._end_at:
            self._world.schedule(self._world.now + POLL_S, self._track_leader)

    # --- Actions ---

    def _act(self, action: Action) -> bool:
        """Inject a fault; return whether it hit anything."""
        system = self._system
        match action.verb, action.targets:
            case "cut", (target, *other):
                system.cut(target.number, _number(other), one_way=action.one_way)
            case "slow", (target, *other):
                system.slow(target.number, _number(other), action.delay_ms / 1e3)
            case "heal", _:
                system.reconnect()
            case "suspect", (target,):
                system.suspect(target.number)
            case verb, (target,):
                acts: dict[str, Callable[[NodeId], None]] = {
                    "kill": system.crash,
                    "restart": system.restart,
                    "pause": system.pause,
                    "resume": system.resume,
                }
                hit = [each for each in self._nodes(target) if self._can(verb, each)]
                for address in hit:
                    acts[verb](address)
                return bool(hit)
        return True

    def _can(self, verb: str, address: NodeId) -> bool:
        """Return whether a kill, restart, pause or resume would change a node."""
        if verb == "restart":
            return address not in self._world.nodes
        if verb == "kill":
            return address in self._world.nodes
        is_paused = self._world.process(address).is_paused
        return is_paused if verb == "resume" else address in self._world.nodes and not is_paused

    def _nodes(self, target: Target) -> tuple[NodeId, ...]:
        return target.nodes(self._has_coordinators)

    def _end(self) -> None:
        """Remove the faults that would keep running replicas from being compared."""
        network = self._world.network
        for address in self._world.nodes:
            if self._world.process(address).is_paused:
                self._system.resume(address)
                self._record_event("resume", str(address), LOAD_HAS_ENDED)
        if network.cut or network.slowed_s:
            self._system.reconnect()
            self._record_event("heal", detail=LOAD_HAS_ENDED)


def _number(other: Sequence[Target]) -> ReplicaId | None:
    return other[0].number if other else None
