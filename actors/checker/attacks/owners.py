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
        """Crash an owner after it has skipped an instance without voting for a later one.

        It restarts cut off from the others, and all clients go to it. If it has forgotten the skip,
        it suggests a value in that instance.
        """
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

        There are two variants:

        - The owner is cut off, so nobody has its suggestions.
        - The first revoker is cut off, and the others get more suggestions than a promise can list.

        The voters restart after the `Fill`. If no host may crash, the `Fill` may be delayed.
        """
        owner, first, second, *rest = self._shuffled()
        voters = [second, *rest[: self._majority - 2]]
        owner_is_cut_off = owner, 2
        revoker_is_cut_off = first, 5
        variants = owner_is_cut_off, owner_is_cut_off, revoker_is_cut_off
        apart, suggestions = self._rng.choice(variants)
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
        """Return the condition that an owner has so many open instances, or does not count them."""
        return lambda: self._system.replicas[owner].gauges().get("open_instances", inf) >= number
