"""Nodes may store what their settings allow, and nothing that grows."""

from collections import deque

import pytest

from actors.checker.memory import COLLECTION_MAX, memory
from actors.protocols.clients.client_pool import ClientPool
from actors.protocols.config import Config, WorkloadConfig
from actors.protocols.jpaxos.replica import JPaxosReplica
from actors.protocols.log.log import ENTRY_BYTES
from actors.protocols.request_batch import EMPTY
from actors.protocols.types import NodeId
from actors.services.null import NullService
from tests.actors.protocols.restartable_system import RestartableSystem

REPLICA = NodeId("replica", 1)


class IdleNode(ClientPool):
    """A node with certain gauges."""

    def __init__(self, gauges: dict[str, float]) -> None:
        self._gauges = gauges

    def gauges(self) -> dict[str, float]:
        return self._gauges


LIMITED = Config(retained_log_bytes_max=2 * ENTRY_BYTES, window=4)


@pytest.mark.parametrize(
    ("name", "most"),
    [
        ("log_instances", 3 + LIMITED.window),  # A deposed leader may keep its open instances.
        ("stored_batches", 3),
        ("pending_requests", 0),
        ("batcher_requests", 0),
    ],
)
def test_a_node_may_store_one_entry_above_the_limit_and_no_requests(name: str, most: int) -> None:
    assert memory({REPLICA: IdleNode({name: most})}, LIMITED) == []
    (violation,) = memory({REPLICA: IdleNode({name: most + 1})}, LIMITED)
    assert violation == f"memory: replica-1 has {name} {most + 1}, more than {most}"


def test_a_deposed_leader_may_keep_its_open_instances_if_nobody_writes_any_more() -> None:
    nodes = RestartableSystem("jpaxos", retained_log_bytes_max=1, window=4)
    for client in range(4):
        nodes.ask(0, (client, 1))
    nodes.pass_time(3, without=lambda each: 0 in (each.sender.number, each.receiver.number))
    nodes.pass_time(3)
    assert nodes.replicas[0].gauges()["log_instances"] == 4
    assert memory(nodes.nodes, nodes.config) == []


def test_the_collections_of_a_node_and_its_parts_must_not_grow() -> None:
    replica = JPaxosReplica(1, WorkloadConfig(), NullService())
    assert memory({REPLICA: replica}, LIMITED) == []
    replica.ordering.reads._arrived += [(REPLICA, EMPTY.encode())] * (COLLECTION_MAX + 3)
    (violation,) = memory({REPLICA: replica}, LIMITED)
    assert violation == (
        f"memory: replica-1 has {COLLECTION_MAX + 3} entries in ordering.reads._arrived, "
        f"more than {COLLECTION_MAX}"
    )


def test_a_collection_with_a_limit_of_its_own_may_be_long() -> None:
    replica = JPaxosReplica(1, WorkloadConfig(), NullService())
    latest = deque(range(2 * COLLECTION_MAX), maxlen=2 * COLLECTION_MAX)
    vars(replica)["latest"] = latest
    assert memory({REPLICA: replica}, LIMITED) == []
    vars(replica)["latest"] = deque(latest)
    assert memory({REPLICA: replica}, LIMITED) != []
