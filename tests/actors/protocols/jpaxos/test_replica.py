"""JPaxos: the leader batches, proposes and replies. The others execute and redirect."""

import pytest

from actors.protocols.config import AcceptTo
from actors.protocols.execution.admission import BATCH
from actors.protocols.log.catch_up import CATCH_UP
from actors.protocols.messages import (
    Accept,
    CatchUpResponse,
    Message,
    Prepare,
    PrepareOk,
    Propose,
    Redirect,
    Replies,
    Requests,
)
from actors.protocols.spaxos.messages import BatchAck, BatchPayload, BatchStatus
from actors.protocols.types import NodeId, RemoteProtocolError
from tests.actors.protocols.manual_network import (
    CLIENT_ACTOR,
    coordinator,
    replica,
    replied,
    requests,
    rows,
)
from tests.support.protocols.jpaxos_cluster import JPaxosCluster

R0, R1, R2 = map(replica, range(3))


@pytest.mark.parametrize("n", [1, 3, 5])
@pytest.mark.parametrize("accept_to", ["all", "leader"])
def test_all_replicas_execute_a_request_and_the_leader_replies(n: int, accept_to: AcceptTo) -> None:
    nodes = JPaxosCluster(replicas=n, accept_to=accept_to)
    nodes.ask(R0, (7, 1))
    assert replied(nodes.settle_for_clients()) == [(7, 1)]
    nodes.expire(R0, "heartbeat")
    nodes.settle()
    assert [service.executed for service in nodes.services] == [[b"   7:   1"]] * n


def test_followers_redirect_to_the_leader() -> None:
    nodes = JPaxosCluster()
    nodes.ask(R2, (1, 1))
    assert nodes.settle_for_clients() == [Redirect(0)]
    assert nodes.replicas[2].gauges()["pending_requests"] == 0


@pytest.mark.parametrize(("reads_from", "replies"), [("log", 1), ("leader", 0)])
def test_a_candidate_does_not_reply_if_leaders_have_leases(reads_from: str, replies: int) -> None:
    """It may learn of a decision before the leader, which answers reads."""
    nodes = JPaxosCluster(reads_from=reads_from)
    nodes.promote(1)
    nodes.ask(R1, (7, 1))
    nodes.give(R2, R1, CatchUpResponse(1, 0, [requests((7, 1))]))
    assert nodes.replicas[1].executor.batches == 1
    assert len(nodes.on_wire(Replies)) == replies


def test_requests_queued_while_the_window_is_full_share_a_value() -> None:
    nodes = JPaxosCluster(window=1)
    for client in range(4):
        nodes.ask(R0, (client, 1))
    assert len(nodes.on_wire(Propose, to=R1)) == 1
    nodes.deliver(Propose, to=R1)
    nodes.lose(Propose)
    nodes.deliver(Accept, to=R0)
    ((_, _, second),) = nodes.on_wire(Propose, to=R1)
    assert isinstance(second, Propose)
    assert [client for client, _, _ in rows(second.value)] == [1, 2, 3]


def test_multi_paxos_orders_one_request_per_instance() -> None:
    nodes = JPaxosCluster("multipaxos", window=2)
    nodes.ask(R0, *((client, 1) for client in range(5)))
    assert len(nodes.on_wire(Propose, to=R1)) == 2
    assert sorted(replied(nodes.settle_for_clients())) == [(client, 1) for client in range(5)]
    assert nodes.replicas[0].counts()["instances_decided"] == 5


def test_a_partial_batch_waits_for_the_batch_delay() -> None:
    nodes = JPaxosCluster(batch_delay_ms=10)
    nodes.ask(R0, (0, 1))
    assert nodes.on_wire(Propose) == []
    assert nodes.timers[R0, BATCH] == 0.01
    nodes.expire(R0, BATCH)
    assert len(nodes.on_wire(Propose, to=R1)) == 1


def test_a_repeated_request_gets_a_reply_but_is_not_executed_again() -> None:
    nodes = JPaxosCluster()
    for _ in range(2):
        nodes.ask(R0, (7, 1))
        assert replied(nodes.settle_for_clients()) == [(7, 1)]
    assert [len(service.executed) for service in nodes.services] == [1, 1, 1]


@pytest.mark.parametrize("reads_from", ["log", "leader"])
def test_a_leader_answers_a_copy_of_an_executed_request_without_ordering_it(
    reads_from: str,
) -> None:
    """On a slow network, clients repeat thousands of requests."""
    nodes = JPaxosCluster(reads_from=reads_from)
    nodes.ask(R0, (7, 1))
    nodes.settle()
    nodes.promote(1)
    nodes.settle()
    nodes.ask_again(R1, (7, 1), (8, 1))
    (proposal, *_) = nodes.on_wire(Propose)
    assert [client for client, _, _ in rows(proposal.message.value)] == [8]
    assert replied([envelope.message for envelope in nodes.on_wire(Replies)]) == [(7, 1)]


def test_a_candidate_orders_a_copy_of_an_executed_request_if_leaders_have_leases() -> None:
    """The old leader may still answer reads, and not know of the request."""
    nodes = JPaxosCluster(reads_from="leader")
    nodes.ask(R0, (7, 1))
    nodes.settle()
    nodes.promote(1)
    nodes.ask_again(R1, (7, 1))
    assert nodes.on_wire(Replies) == []
    assert replied(nodes.settle_for_clients()) == [(7, 1)]


def test_a_deposed_leader_redirects_clients_with_pending_requests() -> None:
    """Its proposals may or may not be ordered, so the clients resend them."""
    nodes = JPaxosCluster(window=1)
    nodes.ask(R0, (0, 1))
    nodes.ask(R0, (1, 1))
    nodes.lose()
    nodes.give(R1, R0, Prepare(1, 0))
    assert nodes.lose(Redirect)[0].message == Redirect(1)
    assert nodes.replicas[0].gauges()["pending_requests"] == 0
    assert nodes.replicas[0].gauges()["batcher_requests"] == 0


def test_a_reelected_leader_redirects_its_clients_to_itself() -> None:
    """It has dropped their requests, so they must resend them."""
    nodes = JPaxosCluster()
    nodes.ask(R0, (7, 1))
    nodes.lose()
    nodes.promote(0)
    assert [envelope.message for envelope in nodes.on_wire(Redirect)] == [Redirect(0)]
    nodes.lose()
    nodes.give(R2, R0, PrepareOk(3, 0, [], []))
    nodes.ask(R0, (7, 1))
    assert nodes.replicas[0].gauges()["pending_requests"] == 1


def test_a_retry_after_a_view_change_is_executed_once() -> None:
    nodes = JPaxosCluster()
    nodes.ask(R0, (7, 1))
    nodes.deliver(Propose, to=R1)
    nodes.lose()
    nodes.promote(1)
    nodes.ask(R1, (7, 1))
    assert replied(nodes.settle_for_clients()) == [(7, 1)]
    for lagging_replica in (R0, R2):
        nodes.expire(lagging_replica, CATCH_UP)
        nodes.settle()
    assert [service.executed for service in nodes.services] == [[b"   7:   1"]] * 3


def test_a_candidate_queues_requests_until_it_leads() -> None:
    nodes = JPaxosCluster()
    nodes.promote(1)
    nodes.ask(R1, (7, 1))
    assert nodes.on_wire(Propose, Redirect) == []
    nodes.lose(Prepare)
    nodes.give(R2, R1, PrepareOk(1, 0, [], []))
    assert nodes.on_wire(Propose)


def test_a_candidate_that_loses_redirects_its_clients() -> None:
    nodes = JPaxosCluster()
    nodes.promote(1)
    nodes.ask(R1, (7, 1))
    nodes.lose()
    nodes.give(R2, R1, Prepare(2, 0))
    assert [envelope.message for envelope in nodes.on_wire(Redirect)] == [Redirect(2)]


@pytest.mark.parametrize(("rows_max", "frames"), [(0, 1), (1, 3), (2, 2)])
def test_reply_frames_respect_the_limit_of_requests(rows_max: int, frames: int) -> None:
    nodes = JPaxosCluster(requests_per_frame_max=rows_max)
    nodes.ask(R0, (0, 1), (1, 1), (2, 1))
    assert len(nodes.settle_for_clients()) == frames


@pytest.mark.parametrize(
    ("sender", "message"),
    [
        (R1, Requests(requests((0, 1)))),
        (CLIENT_ACTOR, Accept(0, 0)),
        (coordinator(0), BatchPayload(0, 1, requests((0, 1)))),
        (R1, BatchAck([0, 0, 0], [])),
        (R1, BatchStatus(1, [0, 0, 0])),
        (CLIENT_ACTOR, Requests(b"garbage")),
        (CLIENT_ACTOR, Requests(requests((100, 1)))),
    ],
    ids=str,
)
def test_invalid_messages_are_rejected(sender: NodeId, message: Message) -> None:
    with pytest.raises(RemoteProtocolError):
        JPaxosCluster().give(sender, R0, message)
