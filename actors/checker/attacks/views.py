"""Attacks on leaders and candidates: cut them off, replace them, and let them return."""

from collections.abc import Iterator

from actors.checker.attacks.steps import AttackSteps
from actors.checker.faults import Fault, Hosts, always
from actors.protocols.messages import Accept, CatchUpQuery
from actors.protocols.status import status_of
from actors.protocols.types import ReplicaId


class ViewAttacks(AttackSteps):
    """Draws attacks on view changes."""

    def _competing_leaders(self) -> Iterator[Fault]:
        """Make hosts lead one after the other, each cut off in another way when it begins."""
        host = self._host()
        yield self._make_leader(host)
        for turn in range(self._rng.randint(2, 5)):
            if turn:
                waits = self._rng.choice((always, self._has_opened(host), self._is_ahead(host)))
                host = self._host()
                yield self._suspicion(host, self._short_delay(0.04), waits)
            others = self._others(host)
            is_due = self._rng.choice((self._leads(host), self._follow(others, host)))
            yield self._reconnection(0.0, is_due)
            yield from self._cut_around(host, others)
        yield self._reconnection(self._short_delay(0.04))

    def _cut_around(self, host: ReplicaId, others: list[ReplicaId]) -> Iterator[Fault]:
        for _ in range(self._rng.choice((0, 1, 1, 2))):
            some = self._rng.sample(others, self._rng.randint(1, len(others)))
            match self._rng.choice(("mute", "deaf", "apart", "late")):
                case "mute":
                    yield self._division([host], some, one_way=True)
                case "deaf":
                    yield self._division(some, [host], one_way=True)
                case "apart":
                    yield self._division([host, *self._others(host, *some)], some)
                case "late":
                    yield self._slowness(some[0], self._rng.choice((0.01, 0.03)))

    def _reordered_batches(self) -> Iterator[Fault]:
        """Cut off a leader with open instances, replace it, and then make it lead again.

        In S-Paxos this orders some ids twice.
        """
        first, second, *_ = self._shuffled()
        yield self._make_leader(first)
        yield self._division([first], self._others(first), one_way=True, when=self._leads(first))
        opened = self._has_opened(first)
        cut_s = self._rng.uniform(0.0, 0.02)
        yield self._division([first], self._others(first), after_s=cut_s, when=opened)
        yield self._suspicion(second)
        yield self._reconnection(self._short_delay(0.02), self._leads(second))
        yield self._suspicion(first)

    def _lost_decision(self) -> Iterator[Fault]:
        """Let some acceptors receive a vote of the next view, but no message from its leader.

        Only the first leader knows the decided value. The second leader proposes it again, and only
        the first one receives that and votes. Then both are cut off, and the others elect a third
        leader.
        """
        hosts = self._shuffled()
        first, second, *thirds = hosts[: self._majority]
        rest = hosts[self._majority :]
        others = [*thirds, *rest]
        yield self._make_leader(first)
        yield self._division([first, second, *thirds], rest, when=self._leads(first))
        if thirds:
            yield self._division([second], thirds)
        yield from self._split([first], self._is_ahead(first, [second, *thirds]))
        yield self._suspicion(second)
        promised = self._follow(others, second, self._majority - 1)
        yield self._division([second], others, one_way=True, when=promised)
        yield self._reconnection(0.0, self._leads(second))
        yield self._division([second], others, one_way=True)
        yield self._division([first], others, when=self._is_sent(Accept))
        yield self._suspicion(self._rng.choice(rest), self._short_delay(0.01))
        yield self._reconnection(self._rng.uniform(0.02, 0.05))

    def _rival_values(self) -> Iterator[Fault]:
        """Let two leaders propose different values for an instance, and a third one choose.

        Only the first leader has accepted its own value. A quorum has accepted the other one, but
        that is known to none. Of this quorum, the third leader reaches at most one member.
        """
        first, second, voter, *others = self._shuffled()
        quorum = [second, *others[: self._majority - 2]]
        rest = others[self._majority - 2 :]
        yield self._make_leader(first)
        yield self._division([first], self._others(first), one_way=True, when=self._leads(first))
        yield self._division([first], self._others(first), when=self._knows_most(first))
        yield self._suspicion(second)
        yield self._division(self._others(second), [second], one_way=True, when=self._leads(second))
        yield self._division([second], rest)
        yield from self._split(quorum, self._disagree(first, voter))
        yield self._suspicion(self._rng.choice((first, voter)))
        yield self._reconnection(self._rng.uniform(0.02, 0.05))

    def _minority_in_a_later_term(self) -> Iterator[Fault]:
        """Crash a candidate that only a minority has joined, and others until a majority is left.

        These are in different terms, and those in the later one have the older logs.
        """
        leader, candidate, *rest = self._shuffled()
        voters = rest[: self._rng.randint(1, self._down_max)]
        side = [candidate, *voters]
        yield self._make_leader(leader)
        yield self._division(side, self._others(*side), when=self._follow(side, leader, len(side)))
        yield self._suspicion(candidate, 0.0, self._knows_most(leader))
        yield self._crash(candidate, 0.0, self._follow(voters, candidate))
        for host in self._rng.sample(self._others(*side), self._down_max - 1):
            yield self._crash(host, 0.0)

    def _decisions_of_a_later_view(self) -> Iterator[Fault]:
        """Make a leader with one follower learn decisions that were made in a later view.

        They come from the former leader, whom it asks for the decisions of a lower view. The
        follower has accepted other values in these instances.
        """
        former, stale, follower, *rest = self._shuffled()
        yield self._make_leader(former)
        yield self._wait(f"replica {former} leads", self._leads(former))
        yield self._division([former], self._others(former), when=self._is_ahead(former))
        yield self._suspicion(stale)
        promised = self._follow([follower, *rest], stale, len(rest) + 1)
        yield self._division([stale], rest, one_way=True, when=promised)
        yield self._wait(f"replica {stale} leads", self._leads(stale))
        yield from self._stale_leader(stale, follower, [former], rest)
        yield self._division([stale], [former], one_way=True)  # Its question is lost.
        yield self._suspicion(rest[0], 0.0, self._is_sent(CatchUpQuery))
        yield self._division([stale], [former])
        # It has executed more instances than the stale leader has opened.
        is_ahead = self._when(
            lambda one, other: one.executed > other.log.first_undecided + other.open_instances,
            *(former, stale),
        )
        yield self._wait(f"replica {former} is ahead", is_ahead)
        yield from self._stale_leader(stale, follower, [former], rest)
        learns = self._grows(stale, lambda replica: status_of(replica).decided)
        yield self._wait(f"replica {stale} learns decisions", learns)
        yield self._division([stale], [former])
        yield self._reconnection(self._rng.uniform(0.02, 0.08))

    def _stale_leader(
        self, leader: ReplicaId, follower: ReplicaId, reachable: Hosts, others: Hosts
    ) -> Iterator[Fault]:
        """Leave a leader with one follower, and with replicas that only the leader reaches."""
        yield self._reconnection()
        yield self._division([leader, follower], others)
        yield self._division([follower], reachable)
