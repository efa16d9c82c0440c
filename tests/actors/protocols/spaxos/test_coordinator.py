"""The coordinator batches, disseminates and resends requests, and replies."""

import msgspec
import pytest

from actors.protocols.config import Config
from actors.protocols.execution.admission import BATCH
from actors.protocols.log.durable_state import StartRecord, decode
from actors.protocols.messages import Alive, Message, Replies, Requests
from actors.protocols.spaxos.coordinator import RETRANSMIT, SPaxosCoordinator
from actors.protocols.spaxos.messages import BatchPayload, BatchReplies, BatchStatus
from actors.protocols.types import MAX_RESTARTS, NodeId, RemoteProtocolError, RestartError
from tests.actors.protocols.manual_network import (
    CLIENT_ACTOR,
    ManualNetwork,
    columns,
    coordinator,
    replica,
    requests,
    rows,
)

ME = coordinator(1)
MY_REPLICA = replica(1)


def only_coordinator(**settings: float) -> ManualNetwork:
    """Return the coordinator of host 1 without any replica."""
    return ManualNetwork({ME: SPaxosCoordinator(1, Config(**{"clients": 20, **settings}))})


def ask(nodes: ManualNetwork, *asked: tuple[int, int], client_actor: NodeId = CLIENT_ACTOR) -> None:
    nodes.give(client_actor, ME, Requests(requests(*asked)))


def payloads(nodes: ManualNetwork) -> list[tuple[int, int, list[int]]]:
    """Remove all payloads from the network; return (replica, sequence, clients) of each."""
    found = []
    for _, receiver, message in nodes.lose(BatchPayload):
        assert isinstance(message, BatchPayload)
        assert message.origin == 1
        found.append((receiver.number, message.sequence, [c for c, _, _ in rows(message.requests)]))
    return found


def executed(*answered: tuple[int, int]) -> BatchReplies:
    return BatchReplies(columns(*((c, s, b"reply") for c, s in answered)).encode())


def test_an_idle_coordinator_sends_requests_immediately_to_all_replicas() -> None:
    nodes = only_coordinator()
    ask(nodes, (3, 1), (4, 1))
    assert payloads(nodes) == [(0, 1, [3, 4]), (1, 1, [3, 4]), (2, 1, [3, 4])]


def test_the_coordinator_respects_the_dissemination_window() -> None:
    nodes = only_coordinator(dissemination_window=2)
    for client in range(5):
        ask(nodes, (client, 1))
    assert {(sequence, *clients) for _, sequence, clients in payloads(nodes)} == {(1, 0), (2, 1)}
    nodes.give(MY_REPLICA, ME, BatchStatus(ME.number, [1, 0, 0]))
    assert payloads(nodes) == [], "one holder of three does not make it stable"
    nodes.give(MY_REPLICA, ME, BatchStatus(ME.number, [1, 1, 0]))
    assert payloads(nodes) == [(i, 3, [2, 3, 4]) for i in range(3)], "queued requests share a batch"


def test_batches_respect_their_size_limit() -> None:
    nodes = only_coordinator(dissemination_batch_bytes_max=len(requests((0, 1), (1, 1))))
    ask(nodes, *((client, 1) for client in range(4)))
    assert [clients for to, _, clients in payloads(nodes) if to == 0] == [[0, 1], [2, 3]]


def test_a_partial_batch_waits_for_the_batch_delay() -> None:
    nodes = only_coordinator(dissemination_batch_delay_ms=50)
    ask(nodes, (0, 1))
    nodes.now = 0.02
    ask(nodes, (1, 1))
    assert payloads(nodes) == []
    assert nodes.timers[ME, BATCH] == 0.05
    nodes.expire(ME, BATCH)
    assert payloads(nodes) == [(i, 1, [0, 1]) for i in range(3)]


def test_the_delay_starts_again_for_the_next_batch() -> None:
    nodes = only_coordinator(dissemination_batch_delay_ms=50)
    ask(nodes, (0, 1))
    nodes.expire(ME, BATCH)
    nodes.now = 1.0
    ask(nodes, (1, 1))
    assert nodes.timers[ME, BATCH] == 1.05


def test_a_batch_is_resent_only_to_the_local_replica() -> None:
    """The others fetch it there. On a slow network, copies for all would take too long."""
    nodes = only_coordinator(replicas=5)
    ask(nodes, (0, 1))
    nodes.lose()
    nodes.give(MY_REPLICA, ME, BatchStatus(ME.number, [0, 1, 0, 1, 0]))
    nodes.expire(ME, RETRANSMIT)
    assert [to for to, _, _ in payloads(nodes)] == [ME.number]


@pytest.mark.parametrize("tenths", range(1, 10))
def test_an_unstable_batch_is_resent_at_the_first_expiry(tenths: int) -> None:
    nodes = only_coordinator()
    nodes.now = tenths / 10
    ask(nodes, (0, 1))
    nodes.lose()
    nodes.expire(ME, RETRANSMIT)
    assert payloads(nodes) == [(ME.number, 1, [0])]


def test_a_stable_batch_is_not_resent() -> None:
    """Replicas that lack it fetch it from others."""
    nodes = only_coordinator()
    ask(nodes, (0, 1))
    nodes.lose()
    nodes.give(MY_REPLICA, ME, BatchStatus(ME.number, [0, 1, 1]))
    nodes.expire(ME, RETRANSMIT)
    assert payloads(nodes) == []
    assert (ME, RETRANSMIT) not in nodes.timers


def test_a_late_batch_status_does_not_revoke_stability() -> None:
    nodes = only_coordinator(dissemination_window=1)
    ask(nodes, (0, 1))
    nodes.give(
        MY_REPLICA,
        ME,
        BatchStatus(ME.number, [1, 1, 0]),
        BatchStatus(ME.number, [0, 1, 0]),
        BatchStatus(ME.number, [1, 1, 0]),
    )
    nodes.lose()
    ask(nodes, (1, 1))
    assert len(payloads(nodes)) == 3
    assert nodes.nodes[ME].gauges()["unstable_batches"] == 1


def test_clients_get_replies_when_their_batch_is_executed() -> None:
    nodes = only_coordinator()
    ask(nodes, (0, 1), (1, 7))
    nodes.lose()
    nodes.give(MY_REPLICA, ME, executed((0, 1), (1, 7)))
    ((_, receiver, message),) = nodes.wire
    assert isinstance(message, Replies)
    assert (receiver, rows(message.replies)) == (CLIENT_ACTOR, [(0, 1, b"reply"), (1, 7, b"reply")])
    assert nodes.nodes[ME].gauges()["pending_requests"] == 0


def test_a_retry_of_a_pending_request_is_not_batched_again() -> None:
    nodes = only_coordinator()
    ask(nodes, (0, 1))
    nodes.lose()
    ask(nodes, (0, 1))
    assert payloads(nodes) == []


def test_a_queued_request_that_was_answered_is_not_disseminated() -> None:
    """Its client had sent it to another host too. A snapshot has brought the reply."""
    nodes = only_coordinator(dissemination_window=1)
    ask(nodes, (0, 1))
    ask(nodes, (1, 1))
    nodes.lose()
    nodes.give(MY_REPLICA, ME, executed((0, 1), (1, 1)), BatchStatus(ME.number, [1, 1, 1]))
    assert payloads(nodes) == []


def test_an_overloaded_coordinator_stops_reading_until_it_has_replied() -> None:
    nodes = only_coordinator(pending_requests_max=2)
    ask(nodes, (0, 1), (1, 1))
    assert nodes.throttled[ME]
    nodes.give(MY_REPLICA, ME, executed((0, 1), (1, 1)))
    assert not nodes.throttled[ME]


@pytest.mark.parametrize(
    ("sender", "message"),
    [
        (replica(0), executed((0, 1))),
        (replica(0), BatchStatus(ME.number, [1, 1, 1])),
        (CLIENT_ACTOR, BatchStatus(ME.number, [1, 1, 1])),
        (MY_REPLICA, Requests(requests((0, 1)))),
        (MY_REPLICA, Alive(0, 0, 0)),
        (MY_REPLICA, BatchStatus(ME.number, [1, 1])),
        (MY_REPLICA, BatchReplies(b"garbage")),
        (MY_REPLICA, executed((1 << 22, 1))),
        (CLIENT_ACTOR, Requests(b"garbage")),
    ],
    ids=str,
)
def test_invalid_messages_are_rejected(sender: NodeId, message: Message) -> None:
    with pytest.raises(RemoteProtocolError):
        only_coordinator().give(sender, ME, message)


# --- Incarnations ---------------------------------------------------------------------------------


def in_incarnation(epoch: int) -> ManualNetwork:
    """Return the coordinator of host 1 in incarnation `epoch`."""
    config = Config(clients=20, crash_model="epoch")
    records: list[bytes] = []
    for _ in range(epoch):
        nodes = ManualNetwork({ME: SPaxosCoordinator(1, config, records)})
        records += [store.record for store in nodes.stored[ME]]
    return nodes


@pytest.mark.parametrize(("epoch", "origin"), [(1, 1), (2, 4), (3, 7)])
def test_each_incarnation_has_its_own_origin(epoch: int, origin: int) -> None:
    """It does not know which sequences the former one has used."""
    nodes = in_incarnation(epoch)
    ask(nodes, (0, 1))
    (message,) = {envelope.message for envelope in nodes.on_wire(BatchPayload)}
    assert (message.origin, message.sequence) == (origin, 1)


def test_the_incarnation_number_is_stored_before_the_first_batch_is_sent() -> None:
    nodes = in_incarnation(2)
    assert nodes.on_wire() == []
    assert [store.lazy for store in nodes.stored[ME]] == [False]
    assert [decode([store.record]) for store in nodes.stored[ME]] == [[StartRecord(2)]]


def test_a_batch_status_of_a_former_incarnation_is_ignored() -> None:
    nodes = in_incarnation(2)
    ask(nodes, (0, 1))
    nodes.give(MY_REPLICA, ME, BatchStatus(1, [1, 1, 1]))
    assert nodes.nodes[ME].gauges()["unstable_batches"] == 1
    nodes.give(MY_REPLICA, ME, BatchStatus(4, [1, 1, 1]))
    assert nodes.nodes[ME].gauges()["unstable_batches"] == 0


def test_the_number_of_incarnations_is_limited() -> None:
    config = Config(crash_model="epoch")
    records = [msgspec.msgpack.encode(StartRecord(epoch + 1)) for epoch in range(MAX_RESTARTS)]
    assert SPaxosCoordinator(1, config, records[:-1]).counts()
    with pytest.raises(RestartError):
        SPaxosCoordinator(1, config, records)
