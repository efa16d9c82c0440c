"""Tests of clients that send their requests to several groups."""

import pytest

from actors.protocols.clients.client_pool import ClientPool
from actors.protocols.config import WorkloadConfig
from actors.protocols.groups.router import GroupRouter
from actors.protocols.messages import InGroup, Redirect
from actors.protocols.node import Send
from actors.protocols.request_batch import RequestBatch
from actors.protocols.types import NodeId, RemoteProtocolError
from actors.services.kv_workload import KvWorkload

Sent = dict[tuple[int, int], set[int]]
"""The clients that send, by group and host."""


def _start(**settings: object) -> tuple[ClientPool, Sent]:
    config = WorkloadConfig(replicas=5, groups=5, group_replicas=3, clients=40, **settings)
    pool = ClientPool(0, config, KvWorkload(config), "replica", "leader", routing=GroupRouter)
    pool.start(0.0)
    return pool, _sent(pool)


def _sent(pool: ClientPool) -> Sent:
    return {
        (each.message.group, each.to[0].number): {
            *RequestBatch.decode(each.message.message.requests).clients.tolist()
        }
        for each in pool.drain()
        if isinstance(each, Send)
    }


def test_requests_go_to_the_first_leader_of_their_group() -> None:
    _, sent = _start()
    assert sorted(sent) == [(group, group) for group in range(5)]
    assert sorted(client for clients in sent.values() for client in clients) == [*range(40)]


def test_a_redirect_names_a_member_and_moves_only_the_clients_of_its_group() -> None:
    pool, first = _start()
    pool.on_message(NodeId("replica", 4), InGroup(4, Redirect(2)), 0.1)
    assert _sent(pool) == {(4, 1): first[4, 4]}


def test_a_broken_connection_moves_only_the_clients_of_groups_that_the_host_led() -> None:
    pool, first = _start()
    pool.on_disconnect(NodeId("replica", 2), 0.1)
    assert _sent(pool) == {(2, 3): first[2, 2]}


def test_a_host_is_asked_again_in_each_of_its_groups_even_without_reads() -> None:
    pool, first = _start(reads_from="any_replica", kv_get_fraction=0.0)
    pool.ask_again([2])
    again = _sent(pool)
    assert sorted(again) == [(0, 2), (1, 2), (2, 2)]
    assert all(clients <= first[group, group] for (group, _), clients in again.items())


@pytest.mark.parametrize("message", [Redirect(0), InGroup(5, Redirect(0)), InGroup(1, Redirect(0))])
def test_a_message_that_fits_no_group_of_its_sender_is_refused(message: Redirect) -> None:
    pool, _ = _start()
    with pytest.raises(RemoteProtocolError):
        pool.on_message(NodeId("replica", 0), message, 0.1)
