"""Multi-Paxos: the rules in the docstring of `actors.protocols.paxos.paxos`."""

import itertools
import random

import pytest

from actors.protocols.config import AcceptTo, Config
from actors.protocols.messages import (
    Accept,
    Accepted,
    Alive,
    CatchUpQuery,
    CatchUpResponse,
    Decide,
    Prepare,
    PrepareOk,
    Probe,
    Propose,
)
from actors.protocols.paxos.paxos import ACCEPTED_BYTES, NO_OP, RETRANSMIT
from actors.protocols.types import RemoteProtocolError
from tests.actors.protocols.manual_network import Envelope, OrderingCluster, replica

R0, R1, R2, R3, R4 = map(replica, range(5))


def cluster(
    n: int = 3, accept_to: AcceptTo = "all", window: int = 4, *, announce_at_once: bool = True
) -> OrderingCluster:
    config = Config(replicas=n, accept_to=accept_to, window=window)
    return OrderingCluster(config, announce_at_once=announce_at_once)


def test_a_replica_ignores_proposals_too_far_ahead_of_its_log() -> None:
    """Otherwise its promise would not fit a frame."""
    nodes = cluster(3, window=2)
    value = bytes(1 << 20)
    fitting = Config().frame_bytes_max // 2 // (len(value) + ACCEPTED_BYTES)
    nodes.give(R0, R1, *(Propose(0, fitting + beyond, value, 0) for beyond in (-1, 0)))
    votes = [envelope.message for envelope in nodes.on_wire(Accept, sender=R1, to=R0)]
    assert votes == [Accept(0, fitting - 1)]


def test_a_full_window_of_large_values_is_accepted_at_once() -> None:
    """A follower learns only from a proposal that the values before it are decided."""
    nodes = cluster(5, "leader", window=2, announce_at_once=False)
    value = bytes(Config().frame_bytes_max // 2)
    for _ in range(3):
        nodes.propose(0, value, value)
        nodes.settle()
    assert len(nodes.ordered(0)) == 6


# --- Phase 2 --------------------------------------------------------------------------------------


@pytest.mark.parametrize("n", [1, 3, 5, 7])
@pytest.mark.parametrize("accept_to", ["all", "leader"])
def test_proposals_are_decided_in_order_on_all_replicas(n: int, accept_to: AcceptTo) -> None:
    nodes = cluster(n, accept_to)
    nodes.propose(0, b"a", b"b")
    nodes.settle()
    nodes.propose(0, b"c")
    nodes.settle()
    assert [nodes.ordered(i) for i in range(n)] == [[b"a", b"b", b"c"]] * n


@pytest.mark.parametrize("accept_to", ["all", "leader"])
def test_only_a_majority_decides(accept_to: AcceptTo) -> None:
    nodes = cluster(5, accept_to)
    nodes.propose(0, b"a")
    nodes.deliver(Propose, to=R1)
    nodes.deliver(Accept, to=R0)
    assert nodes.ordered(0) == []
    nodes.deliver(Propose, to=R2)
    nodes.deliver(Accept, to=R0)
    assert nodes.ordered(0) == [b"a"]


def test_each_vote_counts_once() -> None:
    nodes = cluster(5)
    nodes.propose(0, b"a")
    nodes.give(R1, R0, Accept(0, 0), Accept(0, 0), Accept(0, 0))
    assert nodes.ordered(0) == []
    nodes.give(R2, R0, Accept(0, 0))
    assert nodes.ordered(0) == [b"a"]


def test_accepts_may_arrive_before_their_propose() -> None:
    nodes = cluster(5)
    nodes.give(R1, R4, Accept(0, 0))
    nodes.give(R2, R4, Accept(0, 0))
    nodes.give(R3, R4, Accept(0, 0))
    assert nodes.ordered(4) == [], "a majority, but for an unknown value"
    nodes.give(R0, R4, Propose(0, 0, b"a", 0))
    assert nodes.ordered(4) == [b"a"]


def test_a_repeated_propose_repeats_the_accept() -> None:
    nodes = cluster(3)
    nodes.give(R0, R1, Propose(0, 0, b"a", 0))
    nodes.lose()
    nodes.give(R0, R1, Propose(0, 0, b"a", 0))
    assert nodes.on_wire(Accept, sender=R1, to=R0)


def test_the_leader_respects_the_window() -> None:
    nodes = cluster(3, window=2)
    leader = nodes.replicas[0].ordering
    nodes.propose(0, b"a", b"b")
    assert not leader.can_propose
    with pytest.raises(AssertionError):
        leader.propose(b"c", 0.0)
    nodes.give(R1, R0, Accept(0, 1))
    assert not leader.can_propose, "instance 1 is decided, but 0 is not"
    nodes.give(R1, R0, Accept(0, 0))
    assert leader.can_propose


def test_only_the_leader_can_propose_and_never_the_no_op() -> None:
    nodes = cluster(3)
    assert [node.ordering.can_propose for node in nodes.replicas] == [True, False, False]
    with pytest.raises(AssertionError):
        nodes.propose(0, NO_OP)


def test_a_single_replica_decides_immediately() -> None:
    nodes = cluster(1, window=1)
    nodes.propose(0, b"a", b"b")
    assert nodes.ordered(0) == [b"a", b"b"]


# --- accept_to = "leader" -------------------------------------------------------------------------


def test_accepts_go_only_to_the_leader() -> None:
    nodes = cluster(5, "leader")
    nodes.propose(0, b"a")
    nodes.deliver(Propose)
    assert {envelope.receiver for envelope in nodes.on_wire(Accept)} == {R0}


def test_followers_learn_decisions_from_decide() -> None:
    nodes = cluster(5, "leader", announce_at_once=True)
    nodes.propose(0, b"a")
    nodes.deliver(Propose)
    nodes.deliver(Accept)
    assert nodes.ordered(1) == []
    assert len(nodes.on_wire(Decide)) == 4
    nodes.deliver(Decide)
    assert [nodes.ordered(i) for i in range(5)] == [[b"a"]] * 5


def test_followers_learn_decisions_from_the_next_propose() -> None:
    nodes = cluster(5, "leader", announce_at_once=False)
    nodes.propose(0, b"a")
    nodes.settle()
    assert nodes.ordered(1) == []
    nodes.propose(0, b"b")
    nodes.deliver(Propose)
    assert nodes.ordered(1) == [b"a"]


def test_followers_learn_decisions_from_the_next_alive() -> None:
    nodes = cluster(5, "leader", announce_at_once=False)
    nodes.propose(0, b"a")
    nodes.settle()
    nodes.expire(R0, "heartbeat")
    nodes.deliver(Alive)
    assert nodes.ordered(1) == [b"a"]


def test_an_alive_of_a_follower_decides_nothing() -> None:
    """It may know the decision of another value."""
    nodes = cluster(5, "leader")
    nodes.give(R0, R1, Propose(0, 0, b"a", 0))
    nodes.give(R2, R1, Alive(0, 1, 0))
    assert nodes.ordered(1) == []


def test_a_decide_does_not_decide_values_accepted_in_older_views() -> None:
    """The newer leader may have proposed another value."""
    nodes = cluster(5, "leader")
    nodes.give(R0, R4, Propose(0, 0, b"old", 0))
    nodes.give(R1, R4, Decide(1, 1))
    assert nodes.ordered(4) == []
    nodes.give(R2, R4, CatchUpResponse(1, 0, [b"new"]))
    assert nodes.ordered(4) == [b"new"]


def test_a_decide_applies_only_up_to_a_lost_propose() -> None:
    nodes = cluster(5, "leader")
    nodes.give(R0, R1, Propose(0, 0, b"a", 0), Propose(0, 2, b"c", 0), Decide(0, 3))
    assert nodes.ordered(1) == [b"a"]


# --- Views ----------------------------------------------------------------------------------------


def test_a_replica_starts_its_own_next_view() -> None:
    nodes = cluster(5)
    nodes.promote(3)
    assert nodes.replicas[3].ordering.view == 3
    nodes.promote(3)
    assert nodes.replicas[3].ordering.view == 8


def test_a_candidate_leads_only_with_a_majority_of_promises() -> None:
    nodes = cluster(5)
    nodes.promote(1)
    candidate = nodes.replicas[1].ordering
    nodes.deliver(Prepare, to=R2)
    nodes.deliver(PrepareOk)
    assert not candidate.is_leader
    nodes.arrive(nodes.lose(Prepare, to=R3) * 2)
    nodes.deliver(PrepareOk)
    assert candidate.is_leader


def test_a_repeated_promise_counts_once() -> None:
    nodes = cluster(5)
    nodes.promote(1)
    nodes.give(R2, R1, *[PrepareOk(1, 0, [], [])] * 4)
    assert not nodes.replicas[1].ordering.is_leader


def test_a_promise_of_another_view_does_not_count() -> None:
    nodes = cluster(3)
    nodes.promote(1)
    nodes.promote(1)
    nodes.give(R2, R1, PrepareOk(1, 0, [], []))
    assert not nodes.replicas[1].ordering.is_leader


def test_a_replica_ignores_lower_views() -> None:
    nodes = cluster(5)
    nodes.give(R2, R3, Prepare(2, 0))
    nodes.lose()
    nodes.give(R0, R3, Propose(0, 0, b"a", 0))
    nodes.give(R1, R3, Prepare(1, 0))
    assert nodes.on_wire() == []


@pytest.mark.parametrize("accept_to", ["all", "leader"])
def test_a_stale_leader_steps_down(accept_to: AcceptTo) -> None:
    nodes = cluster(3, accept_to)
    nodes.promote(1)
    nodes.settle(without=lambda envelope: R0 in envelope[:2])
    assert nodes.replicas[1].ordering.is_leader
    nodes.propose(0, b"stale")
    nodes.propose(1, b"fresh")
    nodes.settle()
    assert [nodes.ordered(i) for i in range(3)] == [[b"fresh"]] * 3
    assert not nodes.replicas[0].ordering.is_leader


def test_votes_of_an_old_view_decide_nothing_in_a_new_one() -> None:
    nodes = cluster(5)
    nodes.give(R0, R4, Propose(0, 0, b"a", 0))  # Two votes: the leader's and its own.
    nodes.give(R1, R4, Prepare(1, 0))
    nodes.give(R2, R4, Accept(0, 0))
    nodes.give(R3, R4, Accept(0, 0))
    assert nodes.ordered(4) == []


def test_votes_of_two_views_do_not_add_up() -> None:
    nodes = cluster(5)
    nodes.give(R0, R4, Propose(0, 0, b"a", 0))
    nodes.give(R2, R4, Accept(1, 0))
    nodes.give(R3, R4, Accept(1, 0))
    assert nodes.ordered(4) == []
    nodes.give(R1, R4, Propose(1, 0, b"b", 0))
    assert nodes.ordered(4) == [b"b"]


def test_an_early_accept_of_a_higher_view_keeps_the_accepted_value() -> None:
    """A future leader may find no other copy."""
    nodes = cluster(5)
    nodes.give(R0, R4, Propose(0, 0, b"a", 0))
    nodes.give(R2, R4, Accept(1, 0))
    nodes.lose()
    nodes.give(R3, R4, Prepare(3, 0))
    assert nodes.on_wire() == [Envelope(R4, R3, PrepareOk(3, 0, [Accepted(0, 0, b"a")], []))]


def test_a_new_leader_proposes_the_value_accepted_in_the_highest_view() -> None:
    nodes = cluster(5)
    nodes.give(R0, R3, Propose(0, 0, b"own", 0))
    nodes.promote(3)
    nodes.lose()
    nodes.give(R1, R3, PrepareOk(3, 0, [Accepted(0, 2, b"newest")], []))
    nodes.give(R4, R3, PrepareOk(3, 0, [Accepted(0, 1, b"newer")], []))
    assert {envelope.message for envelope in nodes.on_wire(Propose)} == {
        Propose(3, 0, b"newest", 0)
    }


def test_a_new_leader_fills_gaps_before_it_opens_instances() -> None:
    nodes = cluster(3)
    nodes.promote(1)
    nodes.lose()
    nodes.give(R2, R1, PrepareOk(1, 0, [Accepted(0, 0, b"a"), Accepted(2, 0, b"c")], []))
    nodes.propose(1, b"d")
    proposed = [envelope.message for envelope in nodes.on_wire(Propose, to=R2)]
    assert [(m.instance, m.value) for m in proposed] == [
        (0, b"a"),
        (1, NO_OP),
        (2, b"c"),
        (3, b"d"),
    ]


def test_a_new_leader_proposes_its_own_accepted_values() -> None:
    nodes = cluster(3)
    nodes.give(R0, R1, Propose(0, 0, b"a", 0))
    nodes.promote(1)
    nodes.settle(without=lambda envelope: R0 in envelope[:2])
    assert nodes.ordered(1) == [b"a"]


def test_a_new_leader_reports_its_open_proposals() -> None:
    nodes = cluster(3)
    nodes.promote(1)
    nodes.give(R2, R1, PrepareOk(1, 0, [Accepted(1, 0, b"b")], []))
    assert nodes.replicas[1].ordering.proposed_values() == [NO_OP, b"b"]


def test_a_lagging_candidate_catches_up_before_it_leads() -> None:
    """A promise contains no instances below its `undecided`."""
    nodes = cluster(3)
    nodes.propose(0, b"a", b"b")
    nodes.settle(without=lambda envelope: R1 in envelope[:2])
    assert (nodes.ordered(0), nodes.ordered(1)) == ([b"a", b"b"], [])
    nodes.promote(1)
    nodes.deliver(Prepare, to=R2)
    nodes.deliver(PrepareOk)
    assert not nodes.replicas[1].ordering.is_leader
    assert nodes.on_wire(Propose) == []
    nodes.deliver(CatchUpQuery)
    nodes.deliver(CatchUpResponse)
    assert nodes.replicas[1].ordering.is_leader
    assert nodes.ordered(1) == [b"a", b"b"]
    nodes.propose(1, b"c")
    nodes.settle()
    assert [nodes.ordered(i) for i in range(3)] == [[b"a", b"b", b"c"]] * 3


def test_a_candidate_does_not_wait_for_a_crashed_replica_that_knew_more() -> None:
    """A majority that knows no more than the candidate is enough."""
    nodes = cluster(5)
    nodes.propose(0, b"a")
    nodes.deliver(Propose, to=R1)
    nodes.deliver(Propose, to=R2)
    nodes.deliver(Accept, to=R0)
    nodes.lose()
    assert [nodes.ordered(i) for i in range(3)] == [[b"a"], [], []]
    nodes.promote(1)
    nodes.deliver(Prepare, to=R0)
    nodes.deliver(PrepareOk)
    nodes.crash(R0)
    nodes.settle()
    assert nodes.replicas[1].ordering.is_leader
    assert [nodes.ordered(i) for i in range(1, 5)] == [[b"a"]] * 4


@pytest.mark.parametrize(
    "message",
    [Propose(0, 0, b"a", 0), Propose(1, 0, b"a", 0), Prepare(3, 0), Decide(3, 0)],
    ids=str,
)
def test_messages_of_a_leader_are_rejected_from_other_replicas(message: Propose | Prepare) -> None:
    with pytest.raises(RemoteProtocolError):
        cluster(3).give(R2, R1, message)


def test_messages_of_a_replica_to_itself_are_rejected() -> None:
    with pytest.raises(RemoteProtocolError):
        cluster(3).give(R1, R1, Accept(0, 0))


# --- Retransmission -------------------------------------------------------------------------------


def test_a_proposal_is_resent_only_to_replicas_that_have_not_voted() -> None:
    nodes = cluster(5)
    nodes.propose(0, b"a")
    nodes.deliver(Propose, to=R3)
    nodes.deliver(Accept, to=R0)
    nodes.lose()
    nodes.expire(R0, RETRANSMIT)
    assert [envelope.receiver for envelope in nodes.on_wire(Propose)] == [R1, R2, R4]


@pytest.mark.parametrize("tenths", range(1, 10))
def test_a_proposal_is_resent_at_the_first_expiry(tenths: int) -> None:
    """In floats, (t + 0.2) - t is less than 0.2 for many t. This must not delay it."""
    nodes = cluster(3)
    nodes.now = tenths / 10
    nodes.propose(0, b"a")
    nodes.lose()
    nodes.expire(R0, RETRANSMIT)
    assert nodes.on_wire(Propose)


def test_a_prepare_is_resent_only_to_replicas_without_a_promise() -> None:
    nodes = cluster(5)
    nodes.promote(1)
    nodes.deliver(Prepare, to=R3)
    nodes.deliver(PrepareOk)
    nodes.lose()
    nodes.expire(R1, RETRANSMIT)
    assert [envelope.receiver for envelope in nodes.on_wire(Prepare)] == [R0, R2, R4]


def test_unanswered_prepares_back_off() -> None:
    """Promises may be large and still in flight."""
    nodes, sent_at = cluster(3), []
    nodes.promote(1)
    nodes.lose()
    while nodes.now < 5:
        nodes.expire(R1, RETRANSMIT)
        if nodes.lose(Prepare):
            sent_at.append(nodes.now)
    assert sent_at == pytest.approx([0.2, 0.6, 1.4, 3.0, 4.6])


def test_a_replica_whose_link_is_back_gets_another_prepare_at_once() -> None:
    nodes = cluster(3)
    nodes.promote(1)
    while nodes.now < 3.1:
        nodes.expire(R1, RETRANSMIT)
    nodes.lose()
    while not nodes.on_wire(Probe, to=R2):
        nodes.expire(R1, RETRANSMIT)
    nodes.settle(without=lambda each: R0 in each[:2])
    nodes.expire(R1, RETRANSMIT)
    assert [each.receiver for each in nodes.on_wire(Prepare)] == [R2]


def test_decided_proposals_are_not_resent() -> None:
    nodes = cluster(3)
    nodes.propose(0, b"a")
    nodes.settle()
    nodes.expire(R0, RETRANSMIT)
    assert nodes.on_wire() == []
    assert (R0, RETRANSMIT) not in nodes.timers


def test_a_proposal_is_resent_until_it_is_decided() -> None:
    nodes = cluster(3)
    nodes.propose(0, b"a")
    for _ in range(3):
        nodes.lose()
        while not nodes.on_wire(Propose):
            nodes.expire(R0, RETRANSMIT)
    nodes.settle()
    assert nodes.ordered(2) == [b"a"]


def test_a_deposed_leader_resends_no_proposals() -> None:
    nodes = cluster(3)
    nodes.propose(0, b"a")
    nodes.lose()
    nodes.give(R1, R0, Prepare(1, 0))
    nodes.lose()
    nodes.expire(R0, RETRANSMIT)
    assert nodes.on_wire(Propose) == []


def resent_after_s(nodes: OrderingCluster, value: bytes) -> float:
    """Lose a proposal of replica 0; return after how long it is sent again."""
    nodes.propose(0, value)
    nodes.lose()
    proposed_at = nodes.now
    while not nodes.lose(Propose):
        nodes.expire(R0, RETRANSMIT)
    return nodes.now - proposed_at


def test_a_proposal_is_resent_after_its_round_trip_and_a_margin() -> None:
    """Otherwise a slow network would get even more messages."""
    nodes = cluster(3, window=1)
    for value in range(80):
        nodes.propose(0, b"%d" % value)
        nodes.now += 1.0
        nodes.settle()
    assert resent_after_s(nodes, b"lost") == pytest.approx(1.2, abs=0.01)


def test_votes_for_unknown_instances_take_only_limited_memory() -> None:
    """A replica that hears the followers, but not the leader, gets votes for ever."""
    nodes = OrderingCluster(Config(replicas=3, frame_bytes_max=1 << 17))
    for instance in range(0, 100_000, 100):
        nodes.give(R2, R1, Accept(0, instance))
    assert len(nodes.replicas[1].ordering.log) < 100


def test_a_replica_gets_no_copies_while_it_votes_for_earlier_proposals() -> None:
    """Its link is only slow, and copies would delay the next proposals. Others may lack them."""
    nodes = cluster(3, window=10)
    nodes.propose(0, *(b"%d" % value for value in range(10)))
    nodes.lose()
    for instance in range(10):
        nodes.now = nodes.timers[R0, RETRANSMIT] - 0.1
        nodes.give(R1, R0, Accept(0, instance))
        nodes.expire(R0, RETRANSMIT)
        assert nodes.on_wire(Propose, to=R1) == []
    assert nodes.on_wire(Propose, to=R2)


def test_votes_for_later_proposals_do_not_delay_the_copy_of_a_lost_one() -> None:
    """Otherwise new requests could delay it for ever."""
    nodes = cluster(3, window=10)
    nodes.propose(0, b"lost", b"later")
    nodes.lose()
    nodes.now = 0.199
    nodes.give(R1, R0, Accept(0, 1))
    nodes.expire(R0, RETRANSMIT)
    nodes.settle(without=lambda each: isinstance(each.message, Propose))
    nodes.now += 0.001
    nodes.expire(R0, RETRANSMIT)
    assert [each.message.instance for each in nodes.lose(Propose, to=R1)] == [0]


def test_a_pause_of_the_leader_does_not_delay_later_copies() -> None:
    """The answers are as old as the pause, but the network is not slow."""
    nodes = cluster(3, window=10)
    nodes.propose(0, *(b"%d" % value for value in range(10)))
    nodes.now += 60.0
    nodes.settle()
    assert resent_after_s(nodes, b"lost") < 1.0


def test_after_a_slow_phase_copies_are_sent_early_again() -> None:
    nodes = cluster(3, window=1)
    for value in range(160):
        nodes.propose(0, b"%d" % value)
        nodes.now += 5.0 if value < 80 else 0.001
        if value == 79:
            nodes.expire(R0, RETRANSMIT)
        nodes.settle()
    assert resent_after_s(nodes, b"lost") < 0.5


@pytest.mark.parametrize("round_trip_s", [0.3, 1.0, 1.5])
def test_a_slow_network_gets_no_copies_once_its_round_trips_are_known(round_trip_s: float) -> None:
    """An answer that came after a copy once counted as one to this copy, so as a fast one."""
    nodes = cluster(3, window=1)
    for value in range(40):
        nodes.propose(0, b"%d" % value)
        proposals, nodes.wire = nodes.wire, []
        answered_at = nodes.now + round_trip_s
        while nodes.timers.get((R0, RETRANSMIT), answered_at) < answered_at:
            nodes.expire(R0, RETRANSMIT)
        copies = nodes.lose(Propose)
        nodes.now = answered_at
        nodes.arrive(proposals)
        nodes.settle()
        if (R0, RETRANSMIT) in nodes.timers:
            nodes.expire(R0, RETRANSMIT)
    assert copies == []


# --- Random faults --------------------------------------------------------------------------------


@pytest.mark.parametrize("n", [3, 5])
@pytest.mark.parametrize("accept_to", ["all", "leader"])
@pytest.mark.parametrize("seeds", [range(12), pytest.param(range(12, 60), marks=pytest.mark.long)])
def test_replicas_agree_under_any_network_fault(seeds: range, n: int, accept_to: AcceptTo) -> None:
    """Messages are lost, repeated, reordered and delayed. Replicas start views at random."""
    deciding = 0
    for seed in seeds:
        rng = random.Random(seed)
        nodes = cluster(n, accept_to, window=3)
        values = itertools.count()
        late: list[Envelope] = []
        for _ in range(250):
            rng.shuffle(nodes.wire)
            part = nodes.wire[: rng.randint(0, 6)]
            del nodes.wire[: len(part)]
            chance = rng.random()
            if chance < 0.15:
                late += part
            elif chance < 0.3:
                nodes.arrive(part + part)
            elif chance > 0.4:
                nodes.arrive(part)
            if rng.random() < 0.1:
                nodes.arrive(late)
                late = []
            if rng.random() < 0.06:
                nodes.promote(rng.randrange(n))
            for leader, node in enumerate(nodes.replicas):
                if node.ordering.can_propose and rng.random() < 0.5:
                    nodes.propose(leader, b"%d" % next(values))
            if rng.random() < 0.2:
                name = rng.choice(sorted(nodes.timers))
                nodes.expire(*name)
            _assert_agreement(nodes, n)
        deciding += any(nodes.ordered(i) for i in range(n))
    assert deciding > 0.9 * len(seeds)


def _assert_agreement(nodes: OrderingCluster, n: int) -> None:
    longest = max((nodes.ordered(i) for i in range(n)), key=len)
    for i in range(n):
        assert nodes.ordered(i) == longest[: len(nodes.ordered(i))]
