"""Mandator: acknowledgements go only to the host of a batch, and values contain cuts."""

import pytest

from actors.protocols.log.failure_detector import HEARTBEAT
from actors.protocols.messages import Accept, Decide, Propose
from actors.protocols.spaxos.fetching import FETCH
from actors.protocols.spaxos.mandator import MandatorReplica
from actors.protocols.spaxos.messages import BatchAck, BatchPayload, BatchQuery, BatchStatus
from actors.protocols.types import BatchId, RemoteProtocolError
from tests.actors.protocols.manual_network import coordinator, replica, replied
from tests.actors.protocols.restartable_system import RestartableSystem
from tests.support.protocols.spaxos_cluster import SPaxosCluster, command

R0, R1, R2 = map(replica, range(3))


def cluster(**settings: object) -> SPaxosCluster:
    return SPaxosCluster(MandatorReplica, **settings)


def deliver_each(nodes: SPaxosCluster, *kinds: type) -> None:
    """Deliver all messages of each type in turn, also those that earlier types have caused."""
    for kind in kinds:
        nodes.deliver(kind)


@pytest.mark.parametrize("n", [1, 3, 5, 7])
@pytest.mark.parametrize("accept_to", ["all", "leader"])
def test_all_replicas_execute_a_request_and_its_host_replies(n: int, accept_to: str) -> None:
    nodes = cluster(replicas=n, accept_to=accept_to)
    nodes.ask(n - 1, (7, 1))
    assert replied(nodes.settle_for_clients()) == [(7, 1)]
    assert nodes.executed() == [[command(7, 1)]] * n


def test_acknowledgements_go_only_to_the_host_which_informs_the_leader() -> None:
    nodes = cluster(replicas=5)
    nodes.ask(2, (7, 1))
    nodes.deliver(BatchPayload)
    acks = nodes.on_wire(BatchAck)
    assert {ack.receiver for ack in acks} == {R2}
    assert len(acks) == 4
    nodes.deliver(BatchAck)
    assert {each.receiver for each in nodes.on_wire(BatchStatus)} == {R0, coordinator(2)}
    assert not nodes.on_wire(Propose)
    nodes.deliver(BatchStatus)
    assert nodes.proposed(to=R1) == [BatchId(2, 1)]


def test_an_unstable_batch_reaches_replicas_that_have_missed_it() -> None:
    """They do not fetch it, because they fetch only what is ordered."""
    nodes = RestartableSystem("mandator", replicas=5)
    nodes.ask(1, (7, 1))
    for host in (0, 2, 3):
        nodes.lose(BatchPayload, to=replica(host))
    assert (7, 1) in replied(nodes.pass_time(3))


def test_one_decision_orders_all_waiting_batches() -> None:
    nodes = cluster(window=1, dissemination_window=5, accept_to="leader")
    nodes.ask(0, (1, 1))
    deliver_each(nodes, BatchPayload, BatchAck, BatchStatus)
    assert nodes.proposed(to=R1) == [BatchId(0, 1)]
    for client in range(2, 7):
        nodes.ask(1, (client, 1))
        deliver_each(nodes, BatchPayload, BatchAck, BatchStatus)
    nodes.deliver(Propose)
    nodes.deliver(Accept)
    assert nodes.proposed(to=R1) == [BatchId(1, 5)]
    nodes.settle()
    assert nodes.executed() == [[command(client, 1) for client in range(1, 7)]] * 3


def test_a_new_leader_learns_of_stable_batches_and_orders_them() -> None:
    nodes = cluster()
    nodes.ask(1, (7, 1))
    deliver_each(nodes, BatchPayload, BatchAck, BatchStatus)
    nodes.lose(Propose)
    nodes.promote(2)
    assert replied(nodes.settle_for_clients()) == [(7, 1)]
    assert nodes.executed() == [[command(7, 1)]] * 3


def test_a_heartbeat_repeats_a_lost_batch_status() -> None:
    nodes = cluster()
    nodes.ask(1, (7, 1))
    deliver_each(nodes, BatchPayload, BatchAck)
    nodes.lose(BatchStatus, to=R0)
    nodes.settle()
    assert nodes.executed() == [[]] * 3
    nodes.expire(R1, HEARTBEAT)
    nodes.settle()
    assert nodes.executed() == [[command(7, 1)]] * 3


@pytest.mark.parametrize(
    "message", [BatchStatus(0, [1, 1, 1]), BatchStatus(-1, [1, 1, 1]), BatchStatus(1, [1])]
)
def test_an_invalid_batch_status_is_rejected(message: BatchStatus) -> None:
    node = cluster().replicas[0]
    with pytest.raises(RemoteProtocolError):
        node.on_message(R1, message, 0.0)


def test_a_negative_origin_is_rejected_from_every_host() -> None:
    with pytest.raises(RemoteProtocolError):
        cluster().replicas[0].on_message(R2, BatchStatus(-1, [1, 1, 1]), 0.0)


def test_the_leader_announces_decisions_immediately() -> None:
    nodes = cluster(accept_to="leader")
    nodes.ask(0, (1, 1))
    deliver_each(nodes, BatchPayload, BatchAck, BatchStatus, Propose, Accept)
    assert {each.receiver for each in nodes.on_wire(Decide)} == {R1, R2}


def test_a_leader_fetches_an_unstable_batch_that_it_knows_only_from_a_status() -> None:
    """The heartbeats of its host then tell it nothing new."""
    nodes = cluster()
    nodes.give(R1, R0, BatchStatus(1, [0, 1, 0]))
    nodes.expire(R0, FETCH)
    assert [each.receiver for each in nodes.on_wire(BatchQuery)] == [R1]
