"""Attacks on leaders and candidates: cut them off, replace them, and let them return.

A one-way partition drops only the messages from its first group of hosts to the second.
"""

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
        host = self._draw_host()
        yield self._make_leader(host)
        for turn in range(self._rng.randint(2, 5)):
            if turn:
                waits = self._rng.choice(
                    (always, self._has_open_instances(host), self._is_ahead(host))
                )
                host = self._draw_host()
                yield self._force_election(host, self._short_delay(0.04), waits)
            others = self._others(host)
            is_due = self._rng.choice((self._leads(host), self._have_joined(others, host)))
            yield self._heal(0.0, is_due)
            yield from self._cut_around(host, others)
        yield self._heal(self._short_delay(0.04))

    def _cut_around(self, host: ReplicaId, others: list[ReplicaId]) -> Iterator[Fault]:
        """Disturb the links between a host and some of the others, in up to two random ways."""
        for _ in range(self._rng.choice((0, 1, 1, 2))):
            some = self._rng.sample(others, self._rng.randint(1, len(others)))
            match self._rng.choice(("mute", "deaf", "apart", "late")):
                case "mute":
                    yield self._partition([host], some, one_way=True)
                case "deaf":
                    yield self._partition(some, [host], one_way=True)
                case "apart":
                    yield self._partition([host, *self._others(host, *some)], some)
                case "late":
                    yield self._delay_messages(some[0], self._rng.choice((0.01, 0.03)))

    def _reordered_batches(self) -> Iterator[Fault]:
        """Cut off a leader with open instances, replace it, and then make it lead again.

        In S-Paxos this orders some ids twice.
        """
        first, second, *_ = self._shuffle_hosts()
        yield self._make_leader(first)
        yield self._partition([first], self._others(first), one_way=True, when=self._leads(first))
        opened = self._has_open_instances(first)
        cut_s = self._rng.uniform(0.0, 0.02)
        yield self._partition([first], self._others(first), after_s=cut_s, when=opened)
        yield self._force_election(second)
        yield self._heal(self._short_delay(0.02), self._leads(second))
        yield self._force_election(first)

    def _lost_decision(self) -> Iterator[Fault]:
        """Let some acceptors receive a vote of the next view, but no message from its leader.

        Only the first leader knows the decided value. The second leader proposes it again, and only
        the first one receives that and votes. Then both are cut off, and the others elect a third
        leader.
        """
        hosts = self._shuffle_hosts()
        first, second, *thirds = hosts[: self._majority]
        rest = hosts[self._majority :]
        others = [*thirds, *rest]
        yield self._make_leader(first)
        yield self._partition([first, second, *thirds], rest, when=self._leads(first))
        if thirds:
            yield self._partition([second], thirds)
        yield from self._repartition([first], self._is_ahead(first, [second, *thirds]))
        yield self._force_election(second)
        promised = self._have_joined(others, second, self._majority - 1)
        yield self._partition([second], others, one_way=True, when=promised)
        yield self._heal(0.0, self._leads(second))
        yield self._partition([second], others, one_way=True)
        yield self._partition([first], others, when=self._is_sent(Accept))
        yield self._force_election(self._rng.choice(rest), self._short_delay(0.01))
        yield self._heal(self._rng.uniform(0.02, 0.05))

    def _rival_values(self) -> Iterator[Fault]:
        """Let two leaders propose different values for an instance, and a third one choose.

        Only the first leader has accepted the first value. A quorum has accepted the second value,
        but no replica knows that. The third leader reaches at most one member of this quorum.
        """
        first, second, voter, *others = self._shuffle_hosts()
        quorum = [second, *others[: self._majority - 2]]  # `voter` completes it.
        rest = others[self._majority - 2 :]
        yield self._make_leader(first)
        yield self._partition([first], self._others(first), one_way=True, when=self._leads(first))
        yield self._partition([first], self._others(first), when=self._has_longest_log(first))
        yield self._force_election(second)
        yield self._partition(
            self._others(second), [second], one_way=True, when=self._leads(second)
        )
        yield self._partition([second], rest)
        yield from self._repartition(quorum, self._disagree(first, voter))
        yield self._force_election(self._rng.choice((first, voter)))
        yield self._heal(self._rng.uniform(0.02, 0.05))

    def _minority_in_a_later_term(self) -> Iterator[Fault]:
        """Crash a candidate that only a minority has joined, and more hosts up to f in all.

        The bare majority that survives is split between two terms, and the hosts in the later term
        have the older logs.
        """
        leader, candidate, *rest = self._shuffle_hosts()
        voters = rest[: self._rng.randint(1, self._down_max)]
        side = [candidate, *voters]
        yield self._make_leader(leader)
        yield self._partition(
            side, self._others(*side), when=self._have_joined(side, leader, len(side))
        )
        yield self._force_election(candidate, 0.0, self._has_longest_log(leader))
        yield self._crash(candidate, 0.0, self._have_joined(voters, candidate))
        for host in self._rng.sample(self._others(*side), self._down_max - 1):
            yield self._crash(host, 0.0)

    def _decisions_of_a_later_view(self) -> Iterator[Fault]:
        """Make a leader with one follower learn decisions that were made in a later view.

        The stale leader asks the former leader for the decisions of a lower view, and gets those of
        the later view with them. Its follower has accepted other values in these instances.
        """
        former, stale, follower, *rest = self._shuffle_hosts()
        yield self._make_leader(former)
        yield self._wait(f"replica {former} leads", self._leads(former))
        yield self._partition([former], self._others(former), when=self._is_ahead(former))
        yield self._force_election(stale)
        promised = self._have_joined([follower, *rest], stale, len(rest) + 1)
        yield self._partition([stale], rest, one_way=True, when=promised)
        yield self._wait(f"replica {stale} leads", self._leads(stale))
        yield from self._strand_leader(stale, follower, [former], rest)
        yield self._partition([stale], [former], one_way=True)  # The `CatchUpQuery` is lost.
        yield self._force_election(rest[0], 0.0, self._is_sent(CatchUpQuery))
        yield self._partition([stale], [former])
        # Wait until the former leader has executed more instances than the stale one has opened.
        is_ahead = self._logs_satisfy(
            lambda one, other: one.executed > other.log.first_undecided + other.open_instances,
            former,
            stale,
        )
        yield self._wait(f"replica {former} is ahead", is_ahead)
        yield from self._strand_leader(stale, follower, [former], rest)
        learns = self._grows(stale, lambda replica: status_of(replica).decided)
        yield self._wait(f"replica {stale} learns decisions", learns)
        yield self._partition([stale], [former])
        yield self._heal(self._rng.uniform(0.02, 0.08))

    def _strand_leader(
        self, leader: ReplicaId, follower: ReplicaId, reachable: Hosts, others: Hosts
    ) -> Iterator[Fault]:
        """Cut a leader and its follower from `others`, and the follower also from `reachable`."""
        yield self._heal()
        yield self._partition([leader, follower], others)
        yield self._partition([follower], reachable)
