"""Checks that clients which look for the leader find it soon, once the faults have ended."""

from typing import cast

from actors.checker.recorder import RecordedClients
from actors.protocols.types import ReplicaId
from actors.simulation.system import System

SPARE_TIMEOUTS = 4
"""A search may take `client_timeout_ms` per host, and this many more for ignored redirects."""


class LeaderSearch:
    """Measures for how long each client actor tries other hosts while one replica leads."""

    def __init__(self, system: System) -> None:
        self.violations: list[str] = []
        self._system = system
        timeouts = system.config.replicas + SPARE_TIMEOUTS
        self._bound_s = timeouts * system.config.client_timeout_ms / 1e3
        self._astray_since_s: dict[tuple[int, ReplicaId], float] = {}
        """By client actor and the leader that it misses."""

    def observe(self) -> None:
        """Look at the system. Call this at least once in each timeout."""
        now, leader = self._system.world.now, self._system.leader
        status = self._system.statuses.get(leader)
        clients = cast(list[RecordedClients], self._system.clients)
        self._astray_since_s = {
            (number, leader): self._astray_since_s.get((number, leader), now)
            for number, client_actor in enumerate(clients)
            if status and status.is_leader and client_actor.tried_leader() not in (None, leader)
        }
        for (number, _), since_s in self._astray_since_s.items():
            if now - since_s > self._bound_s and not self.violations:
                self.violations.append(
                    f"liveness: replica {leader} leads since {since_s:.6f} s, but client actor "
                    f"{number} tries only other hosts for more than {self._bound_s:g} s"
                )
