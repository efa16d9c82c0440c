"""S-Paxos orders only stable batches, each once. The host of a batch replies."""

import pytest

from actors.protocols.config import AcceptTo
from actors.protocols.log.catch_up import CATCH_UP
from actors.protocols.messages import (
    Accept,
    CatchUpQuery,
    CatchUpResponse,
    Message,
    Prepare,
    PrepareOk,
    Propose,
    Replies,
    Requests,
)
from actors.protocols.paxos.paxos import NO_OP
from actors.protocols.spaxos.batch_ids import decode_ids, encode_ids
from actors.protocols.spaxos.fetching import FETCH
from actors.protocols.spaxos.messages import (
    BatchAck,
    BatchPayload,
    BatchReplies,
    BatchStatus,
    ReplyQuery,
)
from actors.protocols.types import BatchId, NodeId, RemoteProtocolError
from tests.actors.protocols.manual_network import (
    CLIENT_ACTOR,
    Envelope,
    coordinator,
    replica,
    replied,
    requests,
    rows,
)
from tests.support.protocols.spaxos_cluster import SPaxosCluster, command

R0, R1, R2, R3, R4 = map(replica, range(5))
C0, C1, C2 = map(coordinator, range(3))


# --- Path of a request ----------------------------------------------------------------------------


@pytest.mark.parametrize("n", [1, 3, 5, 7])
@pytest.mark.parametrize("accept_to", ["all", "leader"])
@pytest.mark.parametrize("ack_delay_ms", [0, 50])
def test_all_replicas_execute_a_request_and_its_host_replies(
    n: int, accept_to: AcceptTo, ack_delay_ms: float
) -> None:
    nodes = SPaxosCluster(replicas=n, accept_to=accept_to, ack_delay_ms=ack_delay_ms)
    nodes.ask(n - 1, (7, 1))
    replies: list[Envelope] = []

    def is_reply(envelope: Envelope) -> bool:
        if isinstance(envelope.message, Replies):
            replies.append(envelope)
        return isinstance(envelope.message, Replies)

    nodes.settle(without=is_reply)
    assert [envelope.sender for envelope in replies] == [coordinator(n - 1)]
    assert replied([envelope.message for envelope in replies]) == [(7, 1)]
    assert nodes.executed() == [[command(7, 1)]] * n


def test_all_replicas_execute_in_the_same_order() -> None:
    nodes = SPaxosCluster()
    for client in range(9):
        nodes.ask(client % 3, (client, 1))
    assert sorted(replied(nodes.settle_for_clients())) == [(client, 1) for client in range(9)]
    first = nodes.services[0].executed
    assert len(first) == 9
    assert nodes.executed() == [first] * 3


def test_the_leader_does_not_propose_an_unstable_batch() -> None:
    """A batch that only one replica stores is never ordered."""
    nodes = SPaxosCluster()
    nodes.ask(1, (7, 1))
    nodes.lose(BatchPayload, to=R0)
    nodes.lose(BatchPayload, to=R2)
    nodes.settle()
    assert [replica.counts()["instances_decided"] for replica in nodes.replicas] == [0, 0, 0]


def test_the_leader_proposes_a_stable_batch_even_if_it_does_not_store_it() -> None:
    nodes = SPaxosCluster(replicas=5)
    nodes.ask(1, (7, 1))
    nodes.lose(BatchPayload, to=R0)
    nodes.deliver(BatchPayload, to=R1)
    nodes.deliver(BatchPayload, to=R2)
    nodes.deliver(BatchAck, to=R0)
    assert nodes.proposed(R1) == []
    nodes.deliver(BatchPayload, to=R3)
    nodes.deliver(BatchAck, to=R0)
    assert nodes.proposed(R1) == [BatchId(1, 1)]


def test_a_value_contains_many_ids_in_sequence_for_each_origin() -> None:
    nodes = SPaxosCluster(window=1, dissemination_window=8)
    nodes.stabilise(2, (0, 1))
    for client in range(1, 4):
        nodes.stabilise(1, (client, 1))
        nodes.stabilise(2, (10 + client, 1))
    nodes.deliver(Propose, to=R1)
    nodes.lose(Propose)
    nodes.deliver(Accept, to=R0)
    found = nodes.proposed(R1)
    assert sorted(found) == [
        *(BatchId(1, s) for s in (1, 2, 3)),
        *(BatchId(2, s) for s in (2, 3, 4)),
    ]
    for origin in (1, 2):
        of_origin = [batch.sequence for batch in found if batch.origin == origin]
        assert of_origin == sorted(of_origin)


def test_values_respect_their_size_limit() -> None:
    nodes = SPaxosCluster(window=8, batch_bytes_max=20, dissemination_window=8)
    nodes.crash(R0)
    nodes.promote(1)
    for client in range(5):
        nodes.stabilise(2, (client, 1))
    nodes.deliver(Prepare)
    nodes.deliver(PrepareOk)
    values = [decode_ids(e.message.value) for e in nodes.on_wire(Propose, to=R2)]
    assert [len(value) for value in values] == [2, 2, 1]


def test_the_leader_alternates_between_hosts() -> None:
    """Otherwise only the clients of a busy leader's host would be served."""
    nodes = SPaxosCluster(window=6, batch_bytes_max=1, dissemination_window=8)
    nodes.crash(R0)
    nodes.promote(1)
    for client in range(3):
        nodes.stabilise(1, (client, 1))
        nodes.stabilise(2, (client + 10, 1))
    nodes.deliver(Prepare)
    nodes.deliver(PrepareOk)
    assert [batch.origin for batch in nodes.proposed(R2)] == [1, 2, 1, 2, 1, 2]


# --- Missing payloads -----------------------------------------------------------------------------


def test_execution_waits_for_a_missing_payload_but_ordering_does_not() -> None:
    nodes = SPaxosCluster()
    nodes.ask(1, (7, 1))
    (missing,) = nodes.lose(BatchPayload, to=R2)
    nodes.settle()
    nodes.ask(1, (8, 1))
    nodes.settle()
    assert nodes.replicas[2].counts()["instances_decided"] == 2
    assert nodes.executed() == [[command(7, 1), command(8, 1)]] * 2 + [[]]
    nodes.arrive([missing])
    assert nodes.executed()[2] == [command(7, 1), command(8, 1)]


def test_a_missing_payload_is_fetched() -> None:
    """Its coordinator does not resend it, because it is stable."""
    nodes = SPaxosCluster()
    nodes.ask(1, (7, 1))
    nodes.lose(BatchPayload, to=R2)
    nodes.settle()
    for _ in range(2):
        nodes.expire(R2, FETCH)
        nodes.settle()
    assert nodes.executed() == [[command(7, 1)]] * 3


def test_a_missing_payload_is_fetched_after_a_crash_of_its_host() -> None:
    nodes = SPaxosCluster()
    nodes.ask(1, (7, 1))
    nodes.lose(BatchPayload, to=R2)
    nodes.settle()
    nodes.crash(C1)
    nodes.crash(R1)
    for _ in range(4):
        nodes.expire(R2, FETCH)
        nodes.settle()
        if nodes.services[2].executed:
            break
    assert nodes.services[2].executed == [command(7, 1)]


def test_a_leader_with_a_full_backlog_proposes_after_it_has_executed() -> None:
    """In the same step, because no other event may follow."""
    nodes = SPaxosCluster(replicas=3, execution_backlog_max=1, dissemination_window=8)
    nodes.ask(1, (7, 1))
    (missing,) = nodes.lose(BatchPayload, to=R0)
    nodes.settle()
    nodes.ask(1, (8, 1))
    nodes.settle()
    assert nodes.replicas[0].counts()["instances_decided"] == 1
    nodes.arrive([missing])
    assert nodes.proposed(R1) == [BatchId(1, 2)]


# --- Ordered twice --------------------------------------------------------------------------------


def order_again(nodes: SPaxosCluster, *batches: BatchId) -> None:
    """Propose ids again, as a leader may do after a view change."""
    nodes.replicas[0].ordering.propose(encode_ids(list(batches)), nodes.now)
    nodes.drain(R0)
    nodes.settle()


def test_an_id_ordered_twice_is_executed_once() -> None:
    nodes = SPaxosCluster()
    nodes.ask(1, (7, 1))
    nodes.settle()
    order_again(nodes, BatchId(1, 1), BatchId(1, 1))
    assert [replica.executor.batches for replica in nodes.replicas] == [1, 1, 1]
    assert nodes.executed() == [[command(7, 1)]] * 3


def test_an_id_ordered_twice_is_ignored_after_its_payload_was_dropped() -> None:
    nodes = SPaxosCluster()
    for client in range(3):
        nodes.ask(1, (client, 1))
        nodes.settle()
    assert nodes.replicas[0]._payloads.find(BatchId(1, 1)) is None, "pruned"
    order_again(nodes, BatchId(1, 1))
    nodes.ask(1, (8, 1))
    nodes.settle()
    assert [len(executed) for executed in nodes.executed()] == [4, 4, 4]
    assert nodes.on_wire() == []
    assert all((replica(i), FETCH) not in nodes.timers for i in range(3)), "nothing is fetched"


def test_a_request_in_two_batches_is_executed_once_and_both_hosts_reply() -> None:
    """Its client has timed out and switched hosts."""
    nodes = SPaxosCluster()
    nodes.ask(1, (7, 1))
    nodes.ask(2, (7, 1))
    assert replied(nodes.settle_for_clients()) == [(7, 1), (7, 1)]
    assert nodes.executed() == [[command(7, 1)]] * 3


# --- New leaders ----------------------------------------------------------------------------------


def test_a_new_leader_proposes_all_stable_unordered_ids() -> None:
    nodes = SPaxosCluster(dissemination_window=8)
    nodes.crash(R0)
    for client in range(3):
        nodes.stabilise(1, (client, 1))
        nodes.stabilise(2, (10 + client, 1))
    assert nodes.on_wire(Propose) == []
    nodes.promote(1)
    nodes.deliver(Prepare)
    nodes.deliver(PrepareOk)
    assert sorted(nodes.proposed(R2)) == [BatchId(o, s) for o in (1, 2) for s in (1, 2, 3)]


def test_a_new_leader_does_not_repeat_ids_from_the_log() -> None:
    nodes = SPaxosCluster(replicas=5)
    nodes.stabilise(1, (7, 1))
    nodes.deliver(Propose, to=R2)
    nodes.lose()
    nodes.stabilise(1, (8, 1))
    nodes.lose()
    nodes.promote(1)
    nodes.lose(Prepare, to=R0)
    nodes.deliver(Prepare)
    nodes.deliver(PrepareOk)
    assert nodes.proposed(R3) == [BatchId(1, 1), BatchId(1, 2)]


def test_a_new_leader_does_not_repeat_ids_from_catch_up() -> None:
    """These ids are decided, but not delivered yet."""
    nodes = SPaxosCluster()
    nodes.ask(2, (7, 1))
    nodes.settle(
        without=lambda e: e.receiver == R1 and not isinstance(e.message, BatchPayload | BatchAck)
    )
    assert nodes.replicas[1].counts()["instances_decided"] == 0
    nodes.promote(1)
    nodes.deliver(Prepare)
    nodes.deliver(PrepareOk)
    nodes.deliver(CatchUpQuery)
    nodes.deliver(CatchUpResponse)
    assert nodes.replicas[1].gauges()["leads"] == 1
    assert nodes.proposed(R2) == []


def test_a_reelected_leader_proposes_overruled_ids_again() -> None:
    nodes = SPaxosCluster()
    nodes.stabilise(1, (7, 1))
    assert nodes.proposed(R2) == [BatchId(1, 1)]
    nodes.give(R1, R0, Prepare(1, 0))
    nodes.give(R1, R0, Propose(1, 0, NO_OP, 0))
    nodes.lose()
    nodes.promote(0)
    nodes.give(R2, R0, PrepareOk(3, 0, [], []))
    assert nodes.proposed(R2) == [BatchId(1, 1)]


def test_the_no_op_executes_nothing() -> None:
    nodes = SPaxosCluster()
    nodes.stabilise(2, (7, 1))
    nodes.lose()
    nodes.promote(1)
    nodes.lose()
    nodes.give(R2, R1, PrepareOk(1, 0, [], []))
    nodes.lose(Propose)
    nodes.give(R0, R1, Accept(1, 0))
    assert nodes.services[1].executed == [command(7, 1)]
    nodes.give(R1, R2, Propose(1, 0, NO_OP, 0))
    nodes.give(R1, R2, Propose(1, 1, encode_ids([BatchId(2, 1)]), 1))
    assert nodes.services[2].executed == [command(7, 1)]


# --- Acknowledgements -----------------------------------------------------------------------------


def test_an_ack_leaves_with_a_broadcast_of_the_same_step() -> None:
    nodes = SPaxosCluster(replicas=5, ack_delay_ms=50)
    nodes.stabilise(1, (7, 1))
    nodes.deliver(Propose, to=R2)
    nodes.lose()
    nodes.nodes[R2].on_message(C1, BatchPayload(1, 2, requests((8, 1))), nodes.now)
    nodes.give(R0, R2, Propose(0, 1, encode_ids([BatchId(1, 1)]), 0))
    assert nodes.on_wire(Accept, sender=R2)
    assert nodes.on_wire(BatchAck, sender=R2)


def test_an_ack_waits_at_most_the_delay() -> None:
    nodes = SPaxosCluster(replicas=5, ack_delay_ms=50)
    nodes.give(R0, R2, Propose(0, 0, encode_ids([BatchId(1, 1)]), 0))
    nodes.lose()
    nodes.give(C1, R2, BatchPayload(1, 2, requests((8, 1))))
    assert nodes.on_wire(BatchAck) == []
    nodes.expire(R2, "ack")
    assert len(nodes.on_wire(BatchAck, sender=R2)) == 4


def test_an_ack_leaves_immediately_if_no_instance_is_open() -> None:
    """The leader waits for it, and no broadcast may follow."""
    nodes = SPaxosCluster(ack_delay_ms=50)
    nodes.ask(1, (7, 1))
    nodes.deliver(BatchPayload)
    assert len(nodes.on_wire(BatchAck, sender=R1)) == 2
    assert len(nodes.on_wire(BatchAck, sender=R2)) == 2


# --- Copies of requests ---------------------------------------------------------------------------


def test_a_copy_of_an_executed_request_is_answered_without_ordering_it() -> None:
    """Its client has changed the host. The window of the new one is full, as on a slow network."""
    nodes = SPaxosCluster(dissemination_window=1)
    nodes.ask(1, (7, 1))
    nodes.settle()
    nodes.ask(2, (8, 1))
    nodes.lose(BatchPayload)
    nodes.give(CLIENT_ACTOR, C2, Requests(requests((7, 1), (9, 1)), are_copies=True))
    nodes.deliver(ReplyQuery)
    nodes.deliver(BatchReplies)
    assert replied([envelope.message for envelope in nodes.lose(Replies)]) == [(7, 1)]
    nodes.give(R2, C2, BatchStatus(2, [1, 1, 1]))
    assert [client for client, _, _ in rows(nodes.wire[0].message.requests)] == [9]


# --- Invalid messages -----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("sender", "message"),
    [
        (CLIENT_ACTOR, Requests(requests((0, 1)))),
        (C1, BatchAck([1, 1, 1], [])),
        (C1, BatchStatus(1, [1, 1, 1])),
        (R1, BatchReplies(b"")),
        (C1, ReplyQuery(requests((0, 1)))),
        (C0, ReplyQuery(requests((100, 1)))),
        (C1, Accept(0, 0)),
        (C1, BatchPayload(2, 1, requests((0, 1)))),
        (R1, BatchAck([1], [])),
        (R1, BatchAck([1, 1, 1], [1, 1, 1])),
        (NodeId("replica", 3), BatchAck([1, 1, 1], [])),
        (NodeId("replica", 3), Accept(0, 0)),
        (NodeId("coordinator", 3), BatchPayload(3, 1, requests((0, 1)))),
    ],
    ids=str,
)
def test_invalid_messages_are_rejected(sender: NodeId, message: Message) -> None:
    with pytest.raises(RemoteProtocolError):
        SPaxosCluster().give(sender, R0, message)


def test_a_replica_that_missed_everything_fetches_decisions_and_payloads() -> None:
    nodes = SPaxosCluster()
    for client in range(3):
        nodes.ask(1, (client, 1))
        nodes.settle(without=lambda envelope: envelope.receiver == R2)
    assert nodes.services[2].executed == []
    nodes.expire(R0, "heartbeat")
    nodes.expire(R1, "heartbeat")
    nodes.settle()
    for _ in range(3):
        for name in (CATCH_UP, FETCH):
            if (R2, name) in nodes.timers:
                nodes.expire(R2, name)
                nodes.settle()
    assert nodes.executed() == [[command(client, 1) for client in range(3)]] * 3
