"""Attacks that hold chosen messages back, and deliver them when the system has moved on."""

from collections.abc import Iterator

from actors.checker.attacks.steps import AttackSteps
from actors.checker.faults import Condition, Fault, always
from actors.protocols.messages import Message, Propose
from actors.protocols.status import log_of
from actors.protocols.types import NodeId, ReplicaId


class DelayAttacks(AttackSteps):
    """Draws attacks with late messages."""

    def _answers_of_an_earlier_term(self) -> Iterator[Fault]:
        """Deliver the answers of a follower when their leader leads again, with other entries.

        Meanwhile another leader has truncated its log. Only these answers could complete a quorum
        for its new entries. This needs five replicas.
        """
        leader, follower, other, *rest = self._shuffle_hosts()
        window = self._system.config.window
        # The leader appends entries that reach only `follower`, whose answers are held back.
        yield self._make_leader(leader)
        yield self._cut_clients(self._others(leader), when=self._leads(leader))
        yield self._delay_link(follower, leader, self._has_open_instances(leader))
        yield self._partition([leader, follower], [other, *rest], one_way=True)
        is_ahead = self._logs_satisfy(
            lambda one, two: one.log.end >= two.log.end + window, leader, other
        )
        yield self._wait(f"replica {leader} is a window ahead", is_ahead)
        # `other` takes over, and replaces these entries by the no-op that begins its term.
        yield self._force_election(other, 0.01)
        yield from self._repartition([follower], self._leads(other))
        yield self._cut_clients(self._others(leader))
        has_no_op = self._logs_satisfy(lambda one, two: one.log.end == two.log.end, leader, other)
        yield self._wait(f"replica {leader} follows", self._have_joined([leader], other))
        # The first leader is elected again, and is left with one host less than a majority.
        yield self._force_election(leader, 0.005, has_no_op)
        yield from self._repartition([leader, *rest[: self._majority - 2]], self._leads(leader))
        yield self._deliver_withheld(self._short_delay(0.01), self._has_filled_window(leader))
        yield self._heal(self._rng.uniform(0.01, 0.03))

    def _batches_out_of_sequence(self) -> Iterator[Fault]:
        """Let a no-op replace the id of a batch, so that later batches of its origin overtake it.

        This is for S-Paxos, which orders the ids of batches. The new leader proposes the replaced
        batch again, but that proposal is held back. Meanwhile the former leader fetches a snapshot.
        In the end it leads again, and must know which batches are ordered.
        """
        former, leader, *_ = self._shuffle_hosts()
        installs = self._installs_snapshot(former)
        yield self._make_leader(former)
        yield self._cut_clients(self._others(leader), when=self._leads(former))
        yield self._delay_proposals(former, 1, after_s=0.06)
        yield self._isolate_replica(former, when=self._has_gap(leader))
        yield self._delay_proposals(leader, self._system.config.window, after_s=0.006)
        yield self._force_election(leader)
        yield self._heal(0.02, self._is_ahead(leader, [former]))
        yield self._deliver_withheld(0.0, installs)
        yield self._force_election(former, self._short_delay(0.02))

    # --- Steps ---

    def _delay_link(self, sender: ReplicaId, receiver: ReplicaId, when: Condition) -> Fault:
        link = NodeId("replica", sender), NodeId("replica", receiver)

        def act() -> None:
            self._world.withholds = lambda source, target, _: (source, target) == link

        return Fault(0.0, f"hold back messages from replica {sender} to {receiver}", act, when)

    def _delay_proposals(self, leader: ReplicaId, number: int, after_s: float) -> Fault:
        """Hold back the proposals of the next instances that a replica opens."""

        def act() -> None:
            ordering = log_of(self._replica(leader))
            if ordering is None:
                return
            instances = range(ordering.log.end, ordering.log.end + number)

            def is_held(_sender: NodeId, _receiver: NodeId, message: Message) -> bool:
                return type(message) is Propose and message.instance in instances

            self._world.withholds = is_held

        words = f"hold back the proposals of the next {number} instances of replica {leader}"
        return Fault(after_s, words, act)

    def _deliver_withheld(self, after_s: float, when: Condition = always) -> Fault:
        return Fault(after_s, "deliver the messages held back", self._world.deliver_withheld, when)
