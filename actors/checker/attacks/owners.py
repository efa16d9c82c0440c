"""Attacks on the owners of instances and on their revokers, as Mencius has them."""

from collections.abc import Iterator
from math import inf

from actors.checker.attacks.steps import AttackSteps
from actors.checker.faults import Condition, Fault
from actors.protocols.mencius.messages import Fill, FillOk, RevokeOk
from actors.protocols.types import ReplicaId


class OwnerAttacks(AttackSteps):
    """Draws attacks on skips and revocations."""

    def _skip_outlived(self) -> Iterator[Fault]:
        """Crash an owner after a skip that no vote implies. It restarts alone, with all clients."""
        owner, busy, *_ = self._shuffled()
        yield self._lost_clients(self._others(busy))
        yield self._division([busy], [owner], one_way=True, after_s=0.03)
        skips = self._grows(owner, lambda replica: replica.counts().get("instances_skipped", 0))
        yield self._wait(f"replica {owner} skips", skips)
        yield self._crash(owner, self._rng.uniform(0.0, 0.01))
        yield from self._split([owner])
        yield self._lost_clients(self._others(owner))
        yield from self._restart(owner, self._short_delay(0.005))
        yield self._reconnection(0.06)

    def _revokers_in_turn(self) -> Iterator[Fault]:
        """Cut a revoker off after its `Fill`. The next one needs the promise of the owner.

        Either nobody has the owner's suggestions, or all but the first revoker have more of them
        than a promise holds. The voters restart after the `Fill` if they may. Else it may be late.
        """
        owner, first, second, *rest = self._shuffled()
        voters = [second, *rest[: self._majority - 2]]
        apart, suggestions = self._rng.choice(((owner, 2), (owner, 2), (first, 5)))
        yield self._division([apart], self._others(apart), after_s=self._rng.uniform(0.0, 0.02))
        yield self._reconnection(0.02, self._has_suggested(owner, suggestions))
        yield self._isolation(owner)
        yield self._suspicion(first)
        if not self._any_may_crash and self._rng.random() < 0.5:
            yield self._wait("a replica promises", self._is_sent(RevokeOk))
            yield self._slowness(first, 0.03)
        yield from self._split([owner, *voters], self._is_sent(Fill))
        if self._any_may_crash:
            yield self._wait("a replica accepts the Fill", self._is_sent(FillOk))
            for voter in voters:
                yield self._crash(voter, self._short_delay(0.005))
                yield from self._restart(voter, 0.0)
        yield self._suspicion(second, 0.006)
        yield self._reconnection(0.06)

    def _has_suggested(self, owner: ReplicaId, number: int) -> Condition:
        """Wait until an owner has so many open instances, if it reports them."""
        return lambda: self._system.replicas[owner].gauges().get("open_instances", inf) >= number
