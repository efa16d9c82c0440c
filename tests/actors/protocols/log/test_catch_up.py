"""A lagging replica fetches decisions from other replicas, and from the leader last."""

import pytest

from actors.protocols.config import Config
from actors.protocols.log.catch_up import CATCH_UP
from actors.protocols.messages import (
    Accept,
    Alive,
    CatchUpQuery,
    CatchUpResponse,
    LogTruncated,
    Prepare,
    PrepareOk,
    Propose,
    SnapshotQuery,
)
from tests.actors.protocols.manual_network import OrderingCluster, replica

R0, R1, R2, R3, R4 = map(replica, range(5))
VALUES = [b"%d" % i for i in range(5)]


def lagging(n: int = 3, lagging_replica: int = 2, **settings: int) -> OrderingCluster:
    """Return a cluster where all replicas but one know that VALUES are decided."""
    nodes = OrderingCluster(Config(replicas=n, window=8, **settings))
    nodes.lose()
    nodes.propose(0, *VALUES)
    nodes.settle(without=lambda envelope: envelope.receiver == replica(lagging_replica))
    for each in range(n):
        if each != lagging_replica:
            nodes.expire(replica(each), "heartbeat")
    return nodes


def queries(nodes: OrderingCluster, seconds: float) -> dict[float, int]:
    """Return the receiver of each query by its time from now. No query is answered."""
    start, found = nodes.now, {}
    while nodes.timers[R2, CATCH_UP] <= start + seconds:
        nodes.expire(R2, CATCH_UP)
        for envelope in nodes.lose(CatchUpQuery):
            found[round(nodes.now - start, 6)] = envelope.receiver.number
    return found


def query_receivers(nodes: OrderingCluster) -> list[int]:
    """Return the receivers of the queries in order. No query is answered."""
    return list(queries(nodes, 3).values())


def test_a_lagging_replica_catches_up() -> None:
    nodes = lagging()
    nodes.deliver(Alive, to=R2)
    nodes.expire(R2, CATCH_UP)
    nodes.settle()
    assert nodes.ordered(2) == VALUES


def test_a_replica_that_has_caught_up_sends_no_query() -> None:
    nodes = OrderingCluster(Config(replicas=3))
    nodes.propose(0, b"a")
    late = nodes.lose(Propose, to=R2)
    nodes.settle()
    nodes.expire(R0, "heartbeat")
    nodes.settle()
    nodes.arrive(late)
    nodes.expire(R2, CATCH_UP)
    assert nodes.on_wire(CatchUpQuery) == []
    assert (R2, CATCH_UP) not in nodes.timers


def test_a_replica_requests_no_decisions_that_may_be_queued() -> None:
    """Otherwise the responses fill a slow network."""
    nodes = lagging()
    alive = nodes.lose(Alive, to=R2)
    nodes.lose()
    for _ in range(30):
        nodes.arrive(alive)
        assert queries(nodes, 0.06) == {}
        nodes.now += 0.06
    nodes.settle()
    assert queries(nodes, 1)


def test_the_first_query_does_not_go_to_the_leader() -> None:
    nodes = lagging()
    nodes.deliver(Alive, to=R2)
    assert query_receivers(nodes)[0] == 1


def test_queries_rotate_through_the_replicas_that_know_more() -> None:
    nodes = lagging(5)
    nodes.deliver(Alive, to=R2)
    assert query_receivers(nodes)[:5] == [3, 4, 1, 0, 3]


def test_replicas_that_do_not_hear_this_one_are_asked_last() -> None:
    """Each query would otherwise begin with their timeouts, and a log could outrun the fetching."""
    nodes = lagging(5)
    nodes.deliver(Alive, to=R2)
    for deaf in (R3, R4):
        nodes.nodes[R2].on_message(deaf, Alive(0, len(VALUES), 0, silent=[2]), nodes.now)
    assert query_receivers(nodes)[:4] == [1, 0, 3, 4]


def test_queries_go_to_the_leader_if_no_other_replica_knows_more() -> None:
    nodes = lagging()
    nodes.deliver(Alive, sender=R0, to=R2)
    assert set(query_receivers(nodes)) == {0}


def test_queries_go_to_the_leader_if_the_others_have_crashed() -> None:
    """Regression: a replica never caught up after host 1 had crashed."""
    nodes = lagging()
    nodes.deliver(Alive, to=R2)
    nodes.crash(R1)
    for _ in range(3):
        nodes.expire(R2, CATCH_UP)
        nodes.settle()
        if nodes.ordered(2):
            break
    assert nodes.ordered(2) == VALUES


def test_the_next_query_follows_a_full_response_immediately() -> None:
    nodes = lagging(frame_bytes_max=32)
    nodes.deliver(Alive, to=R2)
    nodes.expire(R2, CATCH_UP)
    nodes.deliver(CatchUpQuery)
    (answer,) = nodes.on_wire(CatchUpResponse)
    assert answer.message == CatchUpResponse(0, 0, VALUES[:2])
    nodes.settle()
    assert nodes.ordered(2) == VALUES


def test_a_burst_that_ends_with_a_known_decision_completes_its_query() -> None:
    """In Mencius, every other response may hold only skips, which their owner has announced."""
    values = [b"%d" % i for i in range(8)]
    nodes = OrderingCluster(Config(replicas=3, window=8, frame_bytes_max=16))
    nodes.lose()
    nodes.propose(0, *values)
    missed = nodes.lose(Propose, to=R2)
    nodes.settle(without=lambda envelope: envelope.receiver == R2)
    nodes.arrive([missed[4]])
    for each in R0, R1:
        nodes.expire(each, "heartbeat")
    nodes.deliver(Alive, to=R2)
    nodes.expire(R2, CATCH_UP)
    for _ in range(2):  # One response, and then a burst of four.
        nodes.deliver(CatchUpQuery)
        nodes.deliver(CatchUpResponse)
    assert [envelope.message.first for envelope in nodes.on_wire(CatchUpQuery)] == [5]


def test_unanswered_queries_back_off() -> None:
    """The response may be queued behind other messages."""
    nodes = lagging()
    nodes.deliver(Alive, to=R2)
    assert list(queries(nodes, 3)) == [0.1, 0.2, 0.4, 0.8, 1.6, 2.6]


def test_the_next_query_goes_to_the_replica_that_responded() -> None:
    """The next replica in the rotation may have crashed. Each query to it would cost a delay."""
    nodes = lagging(frame_bytes_max=16)
    nodes.deliver(Alive, to=R2)
    nodes.crash(R1)
    while not nodes.ordered(2):
        nodes.expire(R2, CATCH_UP)
        nodes.settle()
    assert nodes.ordered(2) == VALUES


def test_a_lagging_replica_that_makes_progress_sends_no_query() -> None:
    """Delayed decisions arrive one after the other."""
    nodes = OrderingCluster(Config(replicas=3, window=8))
    nodes.propose(0, *VALUES)
    waiting = nodes.lose(Propose, to=R2)
    nodes.settle()
    for _ in range(2):
        nodes.expire(R0, "heartbeat")
    nodes.settle()
    for late in waiting[:4]:
        nodes.arrive([late])
        nodes.expire(R2, CATCH_UP)
        assert nodes.on_wire(CatchUpQuery) == []
    nodes.expire(R2, CATCH_UP)
    assert [envelope.message for envelope in nodes.on_wire(CatchUpQuery)] == [CatchUpQuery(4, 5)]


def test_a_lagging_candidate_has_one_query_in_flight() -> None:
    """Otherwise each promise would lead to another copy of the same decisions."""
    nodes = lagging(5)
    nodes.deliver(Alive, to=R2)
    nodes.promote(2)
    nodes.deliver(Prepare)
    nodes.deliver(PrepareOk)
    (query,) = nodes.on_wire(CatchUpQuery)
    assert query.message == CatchUpQuery(0, 5)
    nodes.settle()
    assert nodes.replicas[2].ordering.is_leader


def test_late_responses_have_no_effect() -> None:
    nodes = lagging()
    nodes.deliver(Alive, to=R2)
    nodes.expire(R2, CATCH_UP)
    nodes.deliver(CatchUpQuery)
    answers = nodes.lose(CatchUpResponse)
    nodes.arrive(answers + answers)
    assert nodes.ordered(2) == VALUES


def test_queries_for_truncated_instances_are_not_answered() -> None:
    """All replicas have executed these instances, so the query is old."""
    nodes = lagging()
    nodes.settle()
    nodes.expire(R2, CATCH_UP)
    nodes.settle()
    for number in range(3):
        nodes.expire(replica(number), "heartbeat")
    nodes.settle()
    nodes.give(R2, R1, CatchUpQuery(0, 5))
    assert nodes.on_wire(CatchUpResponse) == []


@pytest.mark.parametrize("first", [-3, 5, 1 << 40])
def test_queries_for_unknown_instances_are_not_answered(first: int) -> None:
    nodes = lagging()
    nodes.give(R2, R1, CatchUpQuery(first, 1 << 50))
    assert nodes.on_wire(CatchUpResponse) == []


def test_instances_that_all_replicas_have_executed_are_dropped() -> None:
    nodes = lagging()
    assert nodes.replicas[0].gauges()["log_instances"] == len(VALUES)
    for _ in range(2):
        for number in range(3):
            nodes.expire(replica(number), "heartbeat")
        nodes.settle()
        if (R2, CATCH_UP) in nodes.timers:
            nodes.expire(R2, CATCH_UP)
            nodes.settle()
        nodes.lose(Accept)
    for number in range(3):
        nodes.expire(replica(number), "heartbeat")
    nodes.settle()
    assert [node.gauges()["log_instances"] for node in nodes.replicas] == [0, 0, 0]


def test_the_log_is_not_truncated_while_one_replica_lags() -> None:
    nodes = lagging()
    nodes.lose(Alive, to=R2)
    nodes.settle()
    nodes.expire(R0, "heartbeat")
    nodes.lose(Alive, to=R2)
    nodes.settle()
    assert nodes.replicas[0].gauges()["log_instances"] == len(VALUES)


def test_a_query_for_dropped_instances_is_answered_with_log_truncated() -> None:
    nodes = lagging()
    nodes.replicas[1].ordering.log.truncate_to_size(0, 3)
    nodes.give(R2, R1, CatchUpQuery(2, 5))
    assert [envelope.message for envelope in nodes.on_wire(CatchUpResponse, LogTruncated)] == [
        LogTruncated(2)
    ]
    nodes.lose(LogTruncated)
    nodes.give(R2, R1, CatchUpQuery(3, 5))
    assert [e.message for e in nodes.on_wire(CatchUpResponse, LogTruncated)] == [
        CatchUpResponse(0, 3, VALUES[3:])
    ]


def test_a_late_query_for_dropped_instances_starts_no_snapshot() -> None:
    """Its sender has executed them meanwhile."""
    nodes = lagging()
    nodes.give(R2, R1, CatchUpQuery(0, 5))
    nodes.settle()
    nodes.replicas[1].ordering.log.truncate_to_size(0, 4)
    nodes.give(R2, R1, CatchUpQuery(0, 5))
    nodes.deliver(LogTruncated)
    assert nodes.on_wire(SnapshotQuery) == []


def test_after_a_snapshot_a_lagging_replica_requests_the_rest() -> None:
    nodes = lagging()
    for host in (0, 1):
        nodes.replicas[host].ordering.log.truncate_to_size(0, 3)
    nodes.deliver(Alive, to=R2)
    nodes.expire(R2, CATCH_UP)
    nodes.settle()
    assert nodes.ordered(2) == VALUES
    assert nodes.replicas[2].counts()["snapshots_installed"] == 1


def test_decisions_are_sent_with_the_view_of_their_sender() -> None:
    """The receiver must enter it before it learns them."""
    nodes = lagging()
    nodes.promote(1)
    nodes.settle()
    nodes.give(R2, R1, CatchUpQuery(0, 5))
    (answer,) = nodes.on_wire(CatchUpResponse)
    assert answer.message == CatchUpResponse(nodes.replicas[1].ordering.view, 0, VALUES)
    assert nodes.replicas[1].ordering.view > 0
