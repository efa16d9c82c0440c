"""Attacks on the suggestions, skips and revocations of Mencius."""

from collections.abc import Iterator
from math import inf

from actors.checker.attacks.steps import AttackSteps
from actors.checker.faults import Condition, Fault
from actors.protocols.mencius.messages import Fill, FillOk, RevokeOk
from actors.protocols.types import ReplicaId


class OwnerAttacks(AttackSteps):
    """Draws attacks on skips and revocations."""

    def _restart_after_skip(self) -> Iterator[Fault]:
        """Crash an owner after it has skipped an instance without voting for a later one.

        It restarts cut off from the others, and all clients go to it. If it has forgotten the skip,
        it suggests a value in that instance.
        """
        owner, busy, *_ = self._shuffle_hosts()
        yield self._cut_clients(self._others(busy))
        yield self._partition([busy], [owner], one_way=True, after_s=0.03)
        skips = self._grows(owner, lambda replica: replica.counts().get("instances_skipped", 0))
        yield self._wait(f"replica {owner} skips", skips)
        yield self._crash(owner, self._rng.uniform(0.0, 0.01))
        yield from self._repartition([owner])
        yield self._cut_clients(self._others(owner))
        yield from self._restart(owner, self._short_delay(0.005))
        yield self._heal(0.06)

    def _revokers_in_turn(self) -> Iterator[Fault]:
        """Cut a revoker off after its `Fill`, so that a second revoker needs the owner's promise.

        The attack begins in one of two ways:

        - The owner is cut off, so nobody has its suggestions.
        - The first revoker is cut off, and the others get more suggestions than a promise can list.

        The voters restart after the `Fill`. If no host may crash, the `Fill` may be delayed.
        """
        owner, first, second, *rest = self._shuffle_hosts()
        voters = [second, *rest[: self._majority - 2]]  # With `first`, they are a majority.
        # A variant is the host to cut off, and how many open instances of the owner to wait for.
        owner_is_cut_off = owner, 2
        revoker_is_cut_off = first, 5
        variants = owner_is_cut_off, owner_is_cut_off, revoker_is_cut_off
        cut_off_host, suggestions = self._rng.choice(variants)
        yield self._partition(
            [cut_off_host], self._others(cut_off_host), after_s=self._rng.uniform(0.0, 0.02)
        )
        yield self._heal(0.02, self._has_suggested(owner, suggestions))
        yield self._isolate_replica(owner)
        yield self._force_election(first)
        if not self._any_may_crash and self._rng.random() < 0.5:
            yield self._wait("a replica promises", self._is_sent(RevokeOk))
            yield self._delay_messages(first, 0.03)
        yield from self._repartition([owner, *voters], self._is_sent(Fill))
        if self._any_may_crash:
            yield self._wait("a replica accepts the Fill", self._is_sent(FillOk))
            for voter in voters:
                yield self._crash(voter, self._short_delay(0.005))
                yield from self._restart(voter, 0.0)
        yield self._force_election(second, 0.006)
        yield self._heal(0.06)

    def _has_suggested(self, owner: ReplicaId, number: int) -> Condition:
        """Return the condition that an owner has at least `number` open instances.

        It always holds for a protocol that does not report its open instances.
        """
        return lambda: self._system.replicas[owner].gauges().get("open_instances", inf) >= number
