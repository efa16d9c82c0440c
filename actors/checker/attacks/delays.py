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
        leader, follower, other, *rest = self._shuffled()
        window = self._system.config.window
        is_full = self._when(lambda log: not log.is_leader or log.open_instances >= window, leader)
        yield self._make_leader(leader)
        yield self._lost_clients(self._others(leader), when=self._leads(leader))
        yield self._delay_link(follower, leader, self._has_opened(leader))
        yield self._division([leader, follower], [other, *rest], one_way=True)
        is_ahead = self._when(lambda one, two: one.log.end >= two.log.end + window, leader, other)
        yield self._wait(f"replica {leader} is a window ahead", is_ahead)
        yield self._suspicion(other, 0.01)
        yield from self._split([follower], self._leads(other))
        yield self._lost_clients(self._others(leader))
        has_no_op = self._when(lambda one, two: one.log.end == two.log.end, leader, other)
        yield self._wait(f"replica {leader} follows", self._follow([leader], other))
        yield self._suspicion(leader, 0.005, has_no_op)
        yield from self._split([leader, *rest[: self._majority - 2]], self._leads(leader))
        yield self._release(self._short_delay(0.01), is_full)
        yield self._reconnection(self._rng.uniform(0.01, 0.03))

    def _batches_out_of_sequence(self) -> Iterator[Fault]:
        """Let a no-op replace the id of a batch, so that later ones of its origin overtake it.

        The new leader proposes that batch again, but this is held back. Meanwhile the former leader
        fetches a snapshot. In the end it leads, and must know which batches are ordered.
        """
        former, leader, *_ = self._shuffled()
        installs = self._grows(former, lambda each: each.counts().get("snapshots_installed", 0))
        yield self._make_leader(former)
        yield self._lost_clients(self._others(leader), when=self._leads(former))
        yield self._delay_proposals(former, 1, after_s=0.06)
        yield self._isolation(former, when=self._has_gap(leader))
        yield self._delay_proposals(leader, self._system.config.window, after_s=0.006)
        yield self._suspicion(leader)
        yield self._reconnection(0.02, self._is_ahead(leader, [former]))
        yield self._release(0.0, installs)
        yield self._suspicion(former, self._short_delay(0.02))

    # --- Steps ---

    def _delay_link(self, sender: ReplicaId, receiver: ReplicaId, when: Condition) -> Fault:
        link = NodeId("replica", sender), NodeId("replica", receiver)

        def act() -> None:
            self._world.holds_back = lambda source, target, _: (source, target) == link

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

            self._world.holds_back = is_held

        words = f"hold back the proposals of the next {number} instances of replica {leader}"
        return Fault(after_s, words, act)

    def _release(self, after_s: float, when: Condition = always) -> Fault:
        return Fault(after_s, "deliver the messages held back", self._world.release_held, when)
