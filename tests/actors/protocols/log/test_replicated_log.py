"""The interface of the replicated log for protocols."""

import pytest

from actors.protocols.config import Config
from actors.protocols.messages import (
    Accept,
    Alive,
    CatchUpQuery,
    CatchUpResponse,
    LogTruncated,
    Message,
    Prepare,
    PrepareOk,
    Propose,
    Redirect,
    Requests,
    SnapshotChunk,
    SnapshotQuery,
)
from actors.protocols.spaxos.messages import BatchAck
from actors.protocols.types import RemoteProtocolError
from tests.actors.protocols.manual_network import (
    CLIENT_ACTOR,
    OrderingCluster,
    coordinator,
    replica,
    requests,
)

R0, R1, R2, R3, R4 = map(replica, range(5))


def test_the_log_is_idle_without_undecided_instances() -> None:
    nodes = OrderingCluster(Config(replicas=3))
    ordering = nodes.replicas[0].ordering
    assert ordering.is_idle
    nodes.propose(0, b"a")
    assert not ordering.is_idle
    nodes.settle()
    assert ordering.is_idle


def test_the_log_accepts_only_its_own_messages() -> None:
    ordering = OrderingCluster(Config()).replicas[0].ordering
    assert all(map(ordering.accepts, [Propose(0, 0, b"", 0), Accept(0, 0), Alive(0, 0, 0)]))
    assert not any(
        map(ordering.accepts, [BatchAck([], []), Redirect(0), Requests(requests((0, 1)))])
    )


@pytest.mark.parametrize("sender", [CLIENT_ACTOR, coordinator(1), R0])
def test_only_other_replicas_may_send_messages(sender: tuple[str, int]) -> None:
    with pytest.raises(RemoteProtocolError):
        OrderingCluster(Config()).give(sender, R0, Accept(0, 0))


def test_the_first_view_has_a_leader_from_the_start() -> None:
    nodes = OrderingCluster(Config())
    assert [node.ordering.is_leader for node in nodes.replicas] == [True, False, False]
    assert {node.ordering.leader for node in nodes.replicas} == {0}


def test_a_single_replica_drops_executed_instances() -> None:
    nodes = OrderingCluster(Config(replicas=1))
    nodes.propose(0, b"a", b"b")
    nodes.expire(R0, "heartbeat")
    assert nodes.replicas[0].gauges()["log_instances"] == 0


def test_a_candidate_has_no_open_instances() -> None:
    nodes = OrderingCluster(Config())
    nodes.propose(0, b"a")
    nodes.promote(0)
    assert nodes.replicas[0].gauges()["open_instances"] == 0
    nodes.settle()
    assert nodes.ordered(2) == [b"a"]


# --- Decisions of a later view --------------------------------------------------------------------


def test_a_leader_joins_the_view_of_a_snapshot() -> None:
    """Otherwise its followers would take its overruled proposals for decided values.

    `a` is decided in view 0, and only replica 0 knows it. Replica 1 leads view 1, where only
    replica 2 accepts `w` in the next instance. Replica 3 leads view 3 without these two, and `x` is
    decided in that instance. Then replica 1 fetches a snapshot from replica 0.
    """
    config = Config(replicas=5, clients=1, accept_to="leader", retained_log_bytes_max=1)
    nodes = OrderingCluster(config, announce_at_once=False)
    nodes.propose(0, b"a")
    nodes.deliver(Propose)
    nodes.deliver(Accept)
    nodes.expire(R0, "heartbeat")
    heartbeats = [each for each in nodes.lose(Alive) if each.receiver in (R1, R3)]
    _lead(nodes, 1, followers=(2, 4))
    nodes.propose(1, b"w")
    nodes.deliver(Propose, to=R2)
    nodes.wire.clear()
    nodes.arrive(heartbeats)
    nodes.expire(R1, "catch_up")
    nodes.deliver(CatchUpQuery)
    nodes.deliver(LogTruncated)
    queries = nodes.lose(SnapshotQuery)
    _lead(nodes, 3, followers=(0, 4))
    nodes.propose(3, b"x")
    nodes.deliver(Propose, to=R0)
    nodes.deliver(Propose, to=R4)
    nodes.deliver(Accept)
    nodes.expire(R3, "heartbeat")
    nodes.deliver(Alive, to=R0)
    nodes.wire.clear()
    nodes.arrive(queries)
    nodes.deliver(SnapshotChunk)
    assert nodes.ordered(1) == [b"a", b"x"]
    assert nodes.replicas[1].ordering.view == 3
    nodes.expire(R1, "heartbeat")
    nodes.deliver(Alive, to=R2)
    assert nodes.ordered(2) == []


def _lead(nodes: OrderingCluster, candidate: int, followers: tuple[int, ...]) -> None:
    """Make a replica the leader of its next view. Only `followers` receive its `Prepare`."""
    nodes.promote(candidate)
    for follower in followers:
        nodes.deliver(Prepare, to=replica(follower))
    nodes.deliver(PrepareOk)
    assert nodes.replicas[candidate].ordering.is_leader


@pytest.mark.parametrize(
    "answer",
    [CatchUpResponse(2, 0, [b"a"]), SnapshotChunk(2, 1, 1, 0, 1, b"\x90")],
    ids=["log", "snapshot"],
)
def test_a_leader_that_learns_decisions_of_a_later_view_steps_down(answer: Message) -> None:
    nodes = OrderingCluster(Config())
    nodes.give(R2, R0, answer)
    assert nodes.replicas[0].ordering.view == 2
    assert not nodes.replicas[0].ordering.is_leader
