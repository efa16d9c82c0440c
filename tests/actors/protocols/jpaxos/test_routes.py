"""Protocols choose the ways of proposals and votes, and the log does the rest."""

from collections.abc import Sequence
from itertools import pairwise

import pytest
from msgspec.structs import replace

from actors.protocols.config import Config
from actors.protocols.jpaxos.replica import JPaxosReplica
from actors.protocols.jpaxos.routes import PassedPropose, RoutedPropose
from actors.protocols.log.failure_detector import HEARTBEAT
from actors.protocols.messages import (
    Accept,
    Alive,
    CatchUpResponse,
    Message,
    Propose,
    Requests,
    Votes,
)
from actors.protocols.node import Effect, Send
from actors.protocols.paxos.paxos import RETRANSMIT
from actors.protocols.paxos.replicated_log import ReplicatedLog
from actors.protocols.types import Instance, NodeId, RemoteProtocolError
from tests.actors.protocols.manual_network import (
    CLIENT_ACTOR,
    Echo,
    ManualNetwork,
    replica,
    replied,
    requests,
)

R0, R1, R2, R3, R4 = map(replica, range(5))


class Passed(RoutedPropose, frozen=True, tag=90):
    """A proposal for the receiver and the replica after it."""


class InOrderLog(ReplicatedLog):
    """Votes for a proposal only when it has all earlier ones, as Raft does."""

    _early: dict[Instance, tuple[NodeId, Propose, bool]]

    def on_message(
        self, sender: NodeId, message: Message, now: float, *, is_relayed: bool = False
    ) -> None:
        self._early = getattr(self, "_early", {})
        if isinstance(message, Propose):
            self._early[message.instance] = sender, message, is_relayed
            while (early := self._early.pop(self.log.end, None)) is not None:
                super().on_message(early[0], early[1], now, is_relayed=early[2])
        else:
            super().on_message(sender, message, now, is_relayed=is_relayed)


class PassingReplica(JPaxosReplica):
    """The leader sends proposals to one replica, which passes them on, and the votes back."""

    _log_type = InOrderLog

    def replicate(self, proposal: Propose) -> None:
        self.out.send(self.others[0], Passed(proposal))

    def send_vote(self, vote: Accept, sender: NodeId, message: Passed) -> None:
        if sender == R0:
            self.out.broadcast([each for each in self.others if each != R0], message)
            self.send_votes(vote, [self.me])
        else:
            self.out.send(sender, vote)

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        super().on_message(sender, message, now)
        if isinstance(message, Accept) and self.me != 0:
            self.send_votes(message, [sender.number])


class Cluster(ManualNetwork):
    def __init__(self, kind: type[JPaxosReplica] = PassingReplica, replicas: int = 5) -> None:
        config = Config(replicas=replicas, clients=10)
        self.replicas = [kind(me, config, Echo()) for me in range(replicas)]
        super().__init__({replica(me): node for me, node in enumerate(self.replicas)})

    def ask(self, sequence: int) -> None:
        self.give(CLIENT_ACTOR, R0, Requests(requests((1, sequence))))


def test_new_proposals_take_the_way_of_the_protocol_and_missing_votes_bring_them_directly() -> None:
    nodes = Cluster()
    nodes.ask(1)
    assert [(each.receiver, type(each.message)) for each in nodes.lose(sender=R0)] == [(R1, Passed)]
    nodes.expire(R0, RETRANSMIT)
    assert {each.receiver for each in nodes.on_wire(Propose)} == {R1, R2, R3, R4}
    nodes.deliver(Propose)
    assert {each.receiver for each in nodes.on_wire(Accept)} == {R0}
    assert replied(nodes.settle_for_clients()) == [(1, 1)]


def test_a_vote_that_leaves_in_a_later_step_takes_the_way_back() -> None:
    """A log may wait for an earlier proposal before it votes."""
    nodes = Cluster()
    nodes.give(R1, R2, Passed(Propose(0, 1, b"second", 0)))
    assert nodes.on_wire(Accept) == []
    nodes.give(R0, R2, Propose(0, 0, b"first", 0))
    votes = [(each.receiver, each.message) for each in nodes.on_wire(Accept)]
    assert votes == [(R0, Accept(0, 0)), (R1, Accept(0, 1))]


def test_a_proposal_that_the_leader_sends_again_gets_its_vote_directly() -> None:
    nodes = Cluster()
    nodes.give(R1, R2, Passed(Propose(0, 1, b"second", 0)))
    nodes.give(R0, R2, Propose(0, 1, b"second", 0), Propose(0, 0, b"first", 0))
    assert {each.receiver for each in nodes.on_wire(Accept)} == {R0}


def test_a_replica_forgets_the_ways_of_proposals_that_its_log_refuses() -> None:
    nodes = Cluster()
    for instance in range(1, 1000):
        nodes.give(R1, R2, Passed(Propose(0, instance, b"value", 0)))
    assert len(nodes.replicas[2]._routes._received) < 20


def test_a_replica_forgets_the_route_of_a_proposal_that_is_decided_without_its_vote() -> None:
    nodes = Cluster()
    nodes.give(R1, R2, Passed(Propose(0, 1, b"second", 0)))
    nodes.give(R3, R2, CatchUpResponse(0, 0, [b"", b""]))
    nodes.expire(R2, HEARTBEAT)
    assert not nodes.replicas[2]._routes._received


def test_only_a_proposal_from_the_leader_itself_shows_that_it_is_up() -> None:
    nodes = Cluster()
    nodes.now = 10
    nodes.give(R1, R2, Passed(Propose(0, 0, b"value", 0)))
    nodes.give(R0, R3, Passed(Propose(0, 0, b"value", 0)))
    nodes.lose()
    for host in (R2, R3):
        nodes.expire(host, HEARTBEAT)
    has_leader = {each.sender: each.message.has_leader for each in nodes.on_wire(Alive)}  # type: ignore[attr-defined]
    assert has_leader == {R2: False, R3: True}


def test_a_vote_shows_only_that_its_sender_is_up() -> None:
    nodes = Cluster()
    nodes.ask(1)
    nodes.lose()
    nodes.now = 10
    nodes.give(R1, R0, Votes(0, 0, [1, 2]))
    assert nodes.replicas[0].ordering.log.first_undecided == 1
    nodes.lose()
    nodes.expire(R0, HEARTBEAT)
    assert {tuple(each.message.silent) for each in nodes.on_wire(Alive)} == {(2, 3, 4)}  # type: ignore[attr-defined]


def test_silent_replicas_get_no_new_proposals_until_they_answer() -> None:
    nodes = Cluster()
    leader = nodes.replicas[0]

    def others(sequence: int) -> Sequence[NodeId]:
        nodes.ask(sequence)
        nodes.settle()
        return leader.others

    leader.on_disconnect(R1, nodes.now)
    assert others(1) == [R2, R3, R4]
    nodes.give(R3, R0, Alive(0, 1, 1, has_leader=False, silent=[0]))
    assert others(2) == [R2, R4]
    nodes.give(R1, R0, Alive(0, 1, 1))
    nodes.give(R3, R0, Alive(0, 1, 1))
    assert others(3) == [R1, R2, R3, R4]


def test_after_a_way_has_failed_the_leader_sends_proposals_directly_for_a_while() -> None:
    """Otherwise a broken link between followers would delay each proposal."""
    nodes = Cluster()
    failed_at = []
    for sequence in range(1, 300):
        nodes.ask(sequence)
        if nodes.lose(Passed):
            failed_at.append(nodes.now)
        nodes.now += 0.1
        if nodes.timers.get((R0, RETRANSMIT), nodes.now) < nodes.now:
            nodes.expire(R0, RETRANSMIT)
        nodes.settle(without=lambda each: isinstance(each.message, Passed))
    pauses_s = [pause_s for a, b in pairwise(failed_at) if (pause_s := b - a) > 0.5]
    assert len(pauses_s) > 3
    assert all(later > 1.5 * earlier for earlier, later in pairwise(pauses_s))


def test_the_leader_tries_all_replicas_if_too_few_answer_to_decide() -> None:
    nodes = Cluster()
    for each in (R1, R2, R3):
        nodes.replicas[0].on_disconnect(each, nodes.now)
    nodes.ask(1)
    assert [*nodes.replicas[0].others] == [R1, R2, R3, R4]


@pytest.mark.parametrize(
    ("sender", "message"),
    [
        (CLIENT_ACTOR, Passed(Propose(0, 0, b"value", 0))),
        (R2, Passed(Propose(1, 0, b"value", 0))),  # The receiver leads view 1.
        (CLIENT_ACTOR, Votes(1, 0, [2])),
        (R2, Votes(0, 0, [2])),  # The receiver does not lead view 0.
        (R2, Votes(1, 0, [5])),
        (CLIENT_ACTOR, Accept(1, 0)),
    ],
)
def test_invalid_messages_are_rejected(sender: NodeId, message: Message) -> None:
    with pytest.raises(RemoteProtocolError):
        Cluster().give(sender, R1, message)


class DrainingReplica(JPaxosReplica):
    """Changes the effects by itself, and uses the names of the ways for something else."""

    def __init__(self, me: int, config: Config, *arguments: Echo) -> None:
        super().__init__(me, config, *arguments)
        self.me = self.others = self.out = self.silent = None  # type: ignore[assignment]

    def drain(self) -> Sequence[Effect]:
        effects = super().drain()
        for effect in effects:
            if isinstance(effect, Send) and isinstance(effect.message, Propose | Accept):
                assert len(effect.to) == 2, "proposals and votes go to all others"
        return effects


def test_a_protocol_may_change_the_effects_by_itself() -> None:
    nodes = Cluster(DrainingReplica, replicas=3)
    nodes.ask(1)
    assert replied(nodes.settle_for_clients()) == [(1, 1)]


class Pass(PassedPropose, frozen=True, tag=91):
    """A proposal for a chain of replicas."""

    successors: list[NodeId]


class ForgingReplica(JPaxosReplica):
    """Passes proposals down a chain, and writes wrong votes and values into its messages."""

    def replicate(self, proposal: Propose) -> None:
        self.forge(proposal, self.others)

    def pass_on(self, message: Pass) -> None:
        if message.successors:
            self.forge(message.proposal, message.successors)

    def forge(self, proposal: Propose, successors: Sequence[NodeId]) -> None:
        other = replace(proposal, value=b"other")
        self.out.send(successors[0], Pass(other, [*successors[1:]], voters=[1, 2, 3, 4]))


def test_the_protocol_cannot_change_who_has_accepted_what() -> None:
    nodes = Cluster(ForgingReplica)
    nodes.ask(1)
    for voters in ([], [1], [1, 2], [1, 2, 3]):
        ((_, _, message),) = nodes.on_wire(Pass)
        assert isinstance(message, Pass)
        assert (message.proposal.value, message.voters) == (requests((1, 1)), voters)
        nodes.deliver(Pass)
    ((_, receiver, votes),) = nodes.on_wire()
    assert (receiver, votes) == (R0, Votes(0, 0, [1, 2, 3, 4]))
    assert replied(nodes.settle_for_clients()) == [(1, 1)]


def test_a_protocol_that_passes_proposals_on_must_say_to_whom() -> None:
    class Silent(JPaxosReplica):
        def replicate(self, proposal: Propose) -> None:
            self.out.send(self.others[0], Pass(proposal, []))

    nodes = Cluster(Silent)
    nodes.ask(1)
    with pytest.raises(NotImplementedError, match="Silent must define `pass_on`"):
        nodes.deliver(Pass)
