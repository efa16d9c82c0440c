"""The baseline without replication."""

import pytest

from actors.protocols.config import Config
from actors.protocols.jpaxos.unreplicated import StandaloneServer
from actors.protocols.messages import Alive, Replies, Requests
from actors.protocols.node import Send
from actors.protocols.types import NodeId, RemoteProtocolError, RestartError
from tests.actors.protocols.manual_network import CLIENT_ACTOR, Echo, requests, rows

CONFIG = Config(protocol="unreplicated", replicas=1, clients=10)


def server() -> StandaloneServer:
    node = StandaloneServer(0, CONFIG, Echo())
    node.start(0.0)
    return node


def answers(node: StandaloneServer) -> list[tuple[NodeId, list[tuple[int, int]]]]:
    """Drain a server; return the receivers and requests of its replies."""
    found = []
    for effect in node.drain():
        assert isinstance(effect, Send)
        assert isinstance(effect.message, Replies)
        replied = [(client, sequence) for client, sequence, _ in rows(effect.message.replies)]
        found += [(to, replied) for to in effect.to]
    return found


def test_all_arrived_requests_form_one_batch_and_get_replies_in_one_drain() -> None:
    node, other = server(), NodeId("client_actor", 1)
    node.on_message(CLIENT_ACTOR, Requests(requests((1, 1), (2, 1))), 0.0)
    node.on_message(other, Requests(requests((7, 1))), 0.0)
    assert answers(node) == [(CLIENT_ACTOR, [(1, 1), (2, 1)]), (other, [(7, 1)])]
    assert answers(node) == []
    assert node.executor.batches == 1
    assert node.counts()["replies_out"] == node.counts()["requests_executed"] == 3


def test_a_repeated_request_gets_the_stored_reply() -> None:
    node = server()
    for _ in range(2):
        node.on_message(CLIENT_ACTOR, Requests(requests((1, 1))), 0.0)
        assert answers(node) == [(CLIENT_ACTOR, [(1, 1)])]
    assert node.executor.requests == 1


def test_the_server_always_leads() -> None:
    node = server()
    assert list(node.drain()) == []
    node.suspect_leader(1.0)
    assert node.status().is_leader
    assert node.gauges()["leads"]
    assert list(node.drain()) == []


def test_the_server_accepts_only_requests() -> None:
    with pytest.raises(RemoteProtocolError, match="replica-1 sends Alive to a replica"):
        server().on_message(NodeId("replica", 1), Alive(0, 0, 0), 0.0)


def test_the_server_cannot_restart() -> None:
    with pytest.raises(RestartError):
        StandaloneServer(0, CONFIG, Echo(), [b"a former life"])
