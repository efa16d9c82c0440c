"""Tests of the node that hosts the replicas of several groups."""

import numpy as np
import pytest

from actors.protocols.config import WorkloadConfig
from actors.protocols.groups.nodes import create_replica, replicas_by_group
from actors.protocols.messages import Accept, Heartbeats, InGroup, Message, Propose, Requests
from actors.protocols.node import Effect, Send, SetTimer, Throttle
from actors.protocols.registry import ReplicaNode
from actors.protocols.request_batch import U32, ByteStringArray, RequestBatch
from actors.protocols.status import status_of, suspect_leader
from actors.protocols.types import NodeId, RemoteProtocolError
from actors.services.null import NullService
from tests.support.own_protocols import load

CLIENTS = NodeId("client_actor", 0)


def _host(number: int, **settings: object) -> tuple[ReplicaNode, list[Effect]]:
    config = WorkloadConfig(**{"replicas": 5, "groups": 5, "group_replicas": 3, **settings})
    host = create_replica(number, config, lambda _: NullService(), ())
    host.start(0.0)
    return host, _drain(host)


def _drain(host: ReplicaNode) -> list[Effect]:
    return [effect for effects in iter(lambda: [*host.drain()], []) for effect in effects]


def _request(group: int, client: int = 0) -> Message:
    numbers = np.array([client], U32), np.ones(1, U32)
    batch = RequestBatch(*numbers, ByteStringArray.from_bytes_list([b"a"]))
    return InGroup(group, Requests(batch.encode()))


def test_a_single_group_runs_the_replica_of_the_protocol_itself() -> None:
    host, _ = _host(0, groups=1, group_replicas=0)
    assert replicas_by_group(host) == {0: host}


def test_a_leader_proposes_only_to_the_hosts_of_its_group() -> None:
    host, _ = _host(4)
    host.on_message(CLIENTS, _request(4), 0.0)
    (send,) = (each for each in _drain(host) if isinstance(each, Send))
    assert send.to == (NodeId("replica", 0), NodeId("replica", 1))
    assert (send.message.group, type(send.message.message)) == (4, Propose)


def test_each_peer_gets_one_heartbeat_for_all_common_groups() -> None:
    host, effects = _host(2)  # In the groups 0, 1 and 2.
    (timer,) = (each for each in effects if isinstance(each, SetTimer) and "heartbeat" in each.name)
    host.on_timer(timer.name, timer.at)
    sends = [each for each in _drain(host) if isinstance(each, Send)]
    assert {type(each.message) for each in sends} == {Heartbeats}
    groups = sorted((each.to[0].number, [at for at, _ in each.message.groups]) for each in sends)
    assert groups == [(0, [0]), (1, [0, 1]), (3, [1, 2]), (4, [2])]


OWN_HEARTBEAT = """
from paxoscope.protocol import *

class Replica(FixedLeaderReplica):
    def start(self, now):
        self.out.set_timer("heartbeat", 1.0 + self.me)

PROTOCOL = Protocol("own", "a test", Replica)
"""


def test_a_protocol_keeps_its_own_timer_named_heartbeat(monkeypatch: pytest.MonkeyPatch) -> None:
    load(monkeypatch, "own", OWN_HEARTBEAT)
    _, effects = _host(2, protocol="own")
    assert sorted(each.at for each in effects if isinstance(each, SetTimer)) == [1.0, 2.0, 3.0]


@pytest.mark.parametrize(
    ("sender", "message"),
    [(1, Accept(0, 0)), (1, InGroup(2, Accept(0, 0))), (3, InGroup(0, Accept(0, 0)))],
    ids=["no group", "group of other hosts", "sender outside the group"],
)
def test_a_message_that_fits_no_group_is_refused(sender: int, message: Message) -> None:
    host, _ = _host(0)
    with pytest.raises(RemoteProtocolError):
        host.on_message(NodeId("replica", sender), message, 0.0)


def test_backpressure_lasts_until_no_group_asks_for_it() -> None:
    host, _ = _host(0, groups=10, pending_requests_max=1)  # It leads the groups 0 and 5.
    throttles = []
    for sender, message in [
        (CLIENTS, _request(0)),
        (CLIENTS, _request(5, client=1)),
        (NodeId("replica", 1), InGroup(0, Accept(0, 0))),
        (NodeId("replica", 1), InGroup(5, Accept(0, 0))),
    ]:
        host.on_message(sender, message, 0.0)
        throttles.append([each.on for each in _drain(host) if isinstance(each, Throttle)])
    assert throttles == [[True], [], [], [False]]


def test_the_status_names_the_leader_of_the_first_group_and_the_gauge_counts_all() -> None:
    hosts = [_host(number, groups=10)[0] for number in range(5)]
    assert [status_of(host).leader for host in hosts] == [0, 0, 0, None, None]
    assert [host.gauges()["leads"] for host in hosts] == [2] * 5


def test_a_false_suspicion_concerns_all_groups_of_one_leader() -> None:
    host, _ = _host(1, groups=10)
    suspect_leader(host, 0.0)
    replicas = replicas_by_group(host).items()
    assert [group for group, replica in replicas if status_of(replica).view] == [0, 5]
