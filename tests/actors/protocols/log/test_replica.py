"""`BasicReplica` serves the clients of a protocol that has no replicated log."""

from actors.protocols.config import Config
from actors.protocols.log.replica import BasicReplica
from actors.protocols.messages import Requests
from tests.actors.protocols.manual_network import CLIENT_ACTOR, Echo, requests


def test_a_replica_numbers_its_batches_from_zero() -> None:
    numbers = []

    class Replica(BasicReplica):
        def replicate(self, number: int, _batch: bytes) -> None:
            numbers.append(number)

    node = Replica(0, Config(clients=2), Echo())
    for client in range(2):
        node.on_message(CLIENT_ACTOR, Requests(requests((client, 1))), 0.0)
        node.drain()
    assert numbers == [0, 1]
