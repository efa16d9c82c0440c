"""Tests of how requests are partitioned by their keys."""

import numpy as np
import pytest

from actors.protocols.clients.client_pool import ClientPool
from actors.protocols.clients.keys import partition
from actors.protocols.config import WorkloadConfig
from actors.protocols.node import Send
from actors.protocols.request_batch import U32, RequestBatch
from actors.protocols.types import NodeId
from actors.services.kv_workload import KvWorkload
from actors.services.null import NullWorkload

CONFIG = WorkloadConfig(service="kv", kv_keys=50, clients=200)
CLIENTS, FIRST = np.arange(200, dtype=U32), np.ones(200, U32)


def test_requests_with_equal_keys_share_their_part() -> None:
    workload = KvWorkload(CONFIG)
    keys, parts = workload.keys(CLIENTS, FIRST), partition(workload, CLIENTS, FIRST, 4)
    assert len({*zip(keys, parts, strict=True)}) == len({*keys})
    assert {*parts} == {0, 1, 2, 3}


@pytest.mark.parametrize("parts", [2, 5, 16])
def test_the_requests_of_one_client_spread_evenly_if_they_have_no_key(parts: int) -> None:
    sequences = np.arange(1, 100_001, dtype=U32)
    chosen = partition(NullWorkload(CONFIG), np.zeros_like(sequences), sequences, parts)
    assert np.bincount(chosen) == pytest.approx([100_000 / parts] * parts, rel=0.05)


def test_an_attribute_named_keys_is_not_taken_for_the_method() -> None:
    workload = NullWorkload(CONFIG)
    expected = partition(workload, CLIENTS, FIRST, 4)
    vars(workload)["keys"] = 100
    assert (partition(workload, CLIENTS, FIRST, 4) == expected).all()


def test_a_request_has_the_same_part_alone_and_among_others() -> None:
    clients, sequences = np.random.default_rng(1).integers(1 << 32, size=(2, 100), dtype=np.uint32)
    workload = NullWorkload(WorkloadConfig())
    alone = [partition(workload, clients[[i]], sequences[[i]], 7).item() for i in range(100)]
    assert alone == partition(workload, clients, sequences, 7).tolist()


def _hosts_of_requests(pool: ClientPool) -> dict[int, int]:
    sends = [each for each in pool.drain() if isinstance(each, Send)]
    return {
        client: send.to[0].number
        for send in sends
        for client in RequestBatch.decode(send.message.requests).clients.tolist()
    }


def test_clients_that_go_by_key_use_the_host_of_each_key_unless_it_has_failed() -> None:
    workload = KvWorkload(CONFIG)
    expected = dict(enumerate(partition(workload, CLIENTS, FIRST, 3).tolist()))
    pool, other = (ClientPool(0, CONFIG, workload, "replica", "key") for _ in range(2))
    pool.start(0.0)
    assert _hosts_of_requests(pool) == expected
    other.start(0.0)
    other.on_disconnect(NodeId("replica", 1), 0.0)
    assert _hosts_of_requests(other) == {at: 2 if host else 0 for at, host in expected.items()}
