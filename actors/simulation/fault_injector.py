"""Injects the faults of a schedule into a simulated system, such as crashes and cut links.

`FaultInjector` schedules each fault as an event of the simulator, which is called the `world`. The
base class `Injector` then calls the method for the fault's verb, such as `_kill`, which returns
whether the fault has changed anything. The leader is polled, because faults may be aimed at it.
"""

from collections.abc import Callable

from actors.faults.injector import Injector
from actors.faults.schedule import LOAD_HAS_ENDED, Action, FaultSchedule, ScheduledFault, Target
from actors.protocols.registry import PROTOCOLS
from actors.protocols.speeds import Slowdown
from actors.protocols.types import NodeId
from actors.simulation.system import System

POLL_S = 0.001
"""How often to check who leads, and whether a restarted host has rejoined."""


class FaultInjector(Injector[bool]):
    """Injects the faults of a schedule while the simulator runs.

    The load begins when this object is created and lasts `load_s`, and the measurement window
    begins `window_start_s` later. When the load ends, paused nodes resume and all faults are
    healed. A restart that is not allowed raises RestartError when it is due.
    """

    def __init__(
        self, system: System, schedule: FaultSchedule, window_start_s: float, load_s: float
    ) -> None:
        super().__init__(system.config, PROTOCOLS.find(system.config.protocol), [])
        self._system = system
        self._world = system.world
        self._schedule = schedule
        self._began_at = self._world.now
        self._end_at = self._began_at + load_s
        self._window_began_at = self._began_at + window_start_s
        self._world.schedule(self._end_at, self._end)
        self._schedule_next_fault()
        self._poll_leader()

    def _now_s(self) -> float:
        return self._world.now - self._began_at

    def _schedule_next_fault(self) -> None:
        """Schedule the earliest fault. Call this whenever the schedule may have changed."""
        next_s = self._schedule.next_s
        if next_s < float("inf"):
            due_at = max(self._world.now, self._window_began_at + next_s)
            self._world.schedule(due_at, lambda: self._inject_next(next_s))

    def _inject_next(self, due_s: float) -> None:
        if self._schedule.next_s != due_s:
            return  # A fault may be scheduled more than once, and this one is injected already.
        self._track_leader()
        status = self._system.statuses.get(self._leader)
        # `status.leader` is None in a protocol without a leader.
        leads = status is not None and (status.is_leader or status.leader is None)
        fault = self._schedule.pop_next(self._leader, leads=leads)
        if fault.action.verb == "restart" and not fault.is_skipped:
            self._record_fault(fault, self._restart(*fault.action.targets))
            self._await_recovery(fault)
        else:
            has_hit = not fault.is_skipped and self._act(fault.action)
            self._record_fault(fault, has_hit)
            self._on_applied(fault)
        self._schedule_next_fault()

    def _await_recovery(self, fault: ScheduledFault) -> None:
        """Report a restart as applied once all its nodes have rejoined."""
        (target,) = fault.action.targets
        if all(map(self._system.has_recovered, self._nodes(target))):
            self._record_event("recovered", fault.action.target_name)
            self._on_applied(fault)
        elif self._world.now < self._end_at:
            self._world.schedule(self._world.now + POLL_S, lambda: self._await_recovery(fault))

    def _on_applied(self, fault: ScheduledFault) -> None:
        self._schedule.on_applied(fault, self._world.now - self._window_began_at)
        self._schedule_next_fault()

    def _poll_leader(self) -> None:
        self._track_leader()
        if self._world.now < self._end_at:
            self._world.schedule(self._world.now + POLL_S, self._poll_leader)

    def _track_leader(self) -> None:
        for host, status in self._system.statuses.items():
            if status.is_leader:
                self._on_leads(host, status.view, is_successor=status.is_successor)

    # --- Actions ---

    def _change_links(self, action: Action) -> bool:
        if action.verb == "heal":
            self._heal()
            return True
        host, *others = (target.number for target in action.targets)
        other = others[0] if others else None
        if action.verb == "cut":
            self._system.cut(host, other, one_way=action.one_way)
        else:
            self._system.slow(host, other, action.delay_ms / 1e3)
        return True

    def _heal(self) -> None:
        self._system.reconnect()
        self._world.set_speeds(self._system.config.host_speeds())

    def _limit(self, target: Target, slowdown: Slowdown) -> bool:
        self._world.set_speeds(slowdown.applied(self._world.speeds, target.number))
        return True

    def _suspect(self, target: Target) -> bool:
        self._system.suspect(target.number)
        return True

    def _kill(self, target: Target) -> bool:
        return _apply_to_all(self._system.crash, self._running(target))

    def _restart(self, target: Target) -> bool:
        down = [address for address in self._nodes(target) if address not in self._world.nodes]
        return _apply_to_all(self._system.restart, down)

    def _set_paused(self, target: Target, is_paused: bool) -> bool:
        process = self._world.process
        changed = [
            address for address in self._running(target) if process(address).is_paused != is_paused
        ]
        return _apply_to_all(self._system.pause if is_paused else self._system.resume, changed)

    def _running(self, target: Target) -> list[NodeId]:
        return [address for address in self._nodes(target) if address in self._world.nodes]

    def _end(self) -> None:
        """Remove the faults that would keep running replicas from being compared."""
        network = self._world.network
        for address in self._world.nodes:
            if self._world.process(address).is_paused:
                self._system.resume(address)
                self._record_event("resume", str(address), LOAD_HAS_ENDED)
        is_modelled = self._world.speeds != self._system.config.host_speeds()
        if network.cut or network.slowed_s or is_modelled:
            self._heal()
            self._record_event("heal", detail=LOAD_HAS_ENDED)


def _apply_to_all(act: Callable[[NodeId], None], addresses: list[NodeId]) -> bool:
    """Call `act` for each node; return whether there is any."""
    for address in addresses:
        act(address)
    return bool(addresses)
