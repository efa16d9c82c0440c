"""Compartmentalized MultiPaxos: proxies forward proposals, announce decisions and reply."""

import itertools
from collections import Counter

import pytest

from actors.protocols.log.consensus import RETRANSMIT
from actors.protocols.log.failure_detector import HEARTBEAT, SUSPECT
from actors.protocols.messages import Accept, Alive, Propose, Requests, Votes
from actors.protocols.quorums import Grid
from actors.protocols.relays.compartmentalized import CompartmentalizedReplica, Decision
from actors.protocols.relays.pigpaxos import Relay, RelayedPropose
from actors.protocols.types import NodeId, RemoteProtocolError
from tests.actors.protocols.manual_network import CLIENT_ACTOR, Envelope, replica, replied, requests
from tests.actors.protocols.restartable_system import RestartableSystem
from tests.support.protocols.jpaxos_cluster import JPaxosCluster

R0 = replica(0)


def cluster(replicas: int = 9, **settings: object) -> JPaxosCluster:
    return JPaxosCluster("compartmentalized", replicas=replicas, **settings)


def proxy(nodes: JPaxosCluster) -> NodeId:
    (relay,) = nodes.on_wire(Relay)
    return relay.receiver


@pytest.mark.parametrize("replicas", [3, 5, 9, 25])
def test_the_leader_sends_one_message_and_receives_one(replicas: int) -> None:
    nodes = cluster(replicas)
    for sequence in range(1, 8):
        nodes.ask(R0, (1, sequence))
        assert [type(each.message) for each in nodes.on_wire(sender=R0)] == [Relay]
        nodes.deliver(Relay)
        nodes.deliver(RelayedPropose)
        nodes.deliver(Accept)
        assert [type(each.message) for each in nodes.on_wire(to=R0)] == [Votes]
        nodes.settle_for_clients()
    assert [len(service.executed) for service in nodes.services] == [7] * replicas


def test_a_column_votes_and_the_other_replicas_learn_the_decision() -> None:
    nodes = cluster(9)
    nodes.ask(R0, (1, 1))
    first = proxy(nodes)
    nodes.deliver(Relay)
    column = {each.receiver.number for each in nodes.on_wire(RelayedPropose)} | {first.number}
    assert len(column) in {3, 4}  # A proxy outside the column votes too.
    nodes.deliver(RelayedPropose)
    nodes.deliver(Accept)
    assert {each.receiver.number for each in nodes.on_wire(Votes)} == column - {first.number} | {0}
    receivers = {each.receiver.number for each in nodes.on_wire(Decision)}
    assert receivers == {*range(1, 9)} - column


def test_all_hosts_take_turns_to_reply_to_all_clients() -> None:
    """A proxy also replies to clients that never sent it a request."""
    nodes = cluster(5, clients=4, client_actors=2)
    replies: list[Envelope] = []

    def is_reply(envelope: Envelope) -> bool:
        if envelope.receiver.role == "client_actor":
            replies.append(envelope)
        return envelope.receiver.role == "client_actor"

    for sequence in range(1, 11):
        for client in (0, 3):
            actor = NodeId("client_actor", client // 2)
            nodes.give(actor, R0, Requests(requests((client, sequence))))
            nodes.settle(without=is_reply)
            assert replied([replies[-1].message]) == [(client, sequence)]
            assert replies[-1].receiver == actor
    assert len(replies) == 20
    assert {each.sender.number for each in replies} == {*range(5)}
    assert all(node.gauges()["pending_requests"] == 0 for node in nodes.replicas)


def test_a_silent_column_member_does_not_delay_later_proposals() -> None:
    nodes = cluster(9)
    nodes.ask(R0, (1, 1))
    nodes.deliver(Relay)
    silent = nodes.on_wire(RelayedPropose)[0].receiver
    nodes.crash(silent)
    nodes.settle()
    nodes.expire(R0, RETRANSMIT)
    assert len(nodes.on_wire(Propose, sender=R0)) == 8  # To all other replicas.
    assert replied(nodes.settle_for_clients()) == [(1, 1)]
    nodes.now += 2
    nodes.hear_all()
    for sequence in range(2, 12):
        nodes.ask(R0, (1, sequence))
        assert proxy(nodes) != silent
        nodes.deliver(Relay)
        assert not nodes.on_wire(RelayedPropose, to=silent)
        nodes.settle()


def test_only_a_host_that_is_connected_to_all_is_a_proxy() -> None:
    """Others would miss its decisions, and then reply late when they are proxies."""
    nodes, proxies = cluster(5), set()
    nodes.give(replica(1), R0, Alive(0, 0, 0, silent=[2]))
    for sequence in range(1, 9):
        nodes.ask(R0, (1, sequence))
        proxies.add(proxy(nodes).number)
        nodes.settle()
    assert proxies == {3, 4}


@pytest.mark.parametrize("replicas", [3, 5, 9])
def test_a_slow_host_is_set_aside_for_a_while(replicas: int) -> None:
    """Otherwise all later instances would wait for those in which it takes part."""
    nodes = cluster(replicas)
    sequences = itertools.count(1)

    def asks_slow_host() -> bool:
        nodes.ask(R0, (1, next(sequences)))
        ((_, relay, message),) = nodes.on_wire(Relay)
        assert isinstance(message, Relay)
        is_asked = 1 in {relay.number, *message.members}
        nodes.now += 0.02 if is_asked else 0.001
        nodes.settle()
        return is_asked

    assert True in [asks_slow_host() for _ in range(30)]
    assert True not in [asks_slow_host() for _ in range(30)]
    nodes.now += 10
    nodes.hear_all()
    assert True in [asks_slow_host() for _ in range(30)]


def test_a_slow_proxy_is_better_than_one_that_has_crashed() -> None:
    nodes = cluster(3, window=3)
    leader = nodes.replicas[0]
    assert isinstance(leader, CompartmentalizedReplica)
    leader.on_disconnect(replica(2), nodes.now)
    leader.ordering.peers[1].record_round_trip(0.02, nodes.now)
    leader.ordering.peers[2].record_round_trip(0.001, nodes.now)
    for sequence in range(1, 4):
        nodes.ask(R0, (1, sequence))
        assert proxy(nodes) == replica(1)
        nodes.lose(Relay)


def test_the_leader_replies_for_a_proxy_that_has_crashed() -> None:
    nodes = cluster(5)
    for sequence in range(1, 3):  # The leader replies to the first.
        nodes.ask(R0, (1, sequence))
        failed = proxy(nodes)
        nodes.settle(without=lambda each: each.receiver == CLIENT_ACTOR)
    nodes.replicas[0].on_disconnect(failed, nodes.now)
    nodes.drain(R0)
    assert replied([each.message for each in nodes.on_wire(to=CLIENT_ACTOR)]) == [(1, 2)]


def test_only_replicas_announce_decisions() -> None:
    nodes = cluster(5)
    with pytest.raises(RemoteProtocolError):
        nodes.give(CLIENT_ACTOR, R0, Decision(0, 0, b"value"))


def test_a_decision_of_a_new_view_gives_its_leader_the_full_timeout() -> None:
    """Otherwise the silence of the old leader would count against the new one."""
    nodes = cluster(5)
    nodes.now = 0.9
    nodes.give(replica(3), replica(2), Decision(1, 0, requests((1, 1))))
    nodes.expire(replica(2), SUSPECT)
    assert nodes.replicas[2].ordering.view == 1


def test_each_proxy_serves_each_column() -> None:
    """Whatever divisors the numbers of replicas, proxies and columns share."""
    for replicas in (3, 5, 7, 9):
        nodes = cluster(replicas)
        columns = Grid(replicas).columns
        asked: Counter[tuple[int, ...]] = Counter()
        for sequence in range(1, (replicas - 1) * len(columns) + 1):
            nodes.ask(R0, (1, sequence))
            ((_, relay, message),) = nodes.on_wire(Relay)
            asked[relay.number, *message.members] += 1  # type: ignore[attr-defined]
            nodes.settle()
        assert asked == Counter(
            (host, *(each for each in column if each not in {0, host}))
            for host in range(1, replicas)
            for column in columns
        )


def restarted_without_log() -> RestartableSystem:
    """Return a system where replica 2 has restarted and lacks what the others have dropped."""
    nodes = RestartableSystem(
        "compartmentalized",
        replicas=5,
        crash_model="full",
        retained_log_bytes_max=1,
        heartbeat_interval_ms=100_000,
        suspect_timeout_ms=1_000_000,
    )
    back = replica(2)
    nodes.crash(back)
    for each in nodes.replicas.values():
        each.on_disconnect(back, nodes.now)
    for sequence in range(1, 12):
        nodes.ask(0, (1, sequence))
        nodes.pass_time(0.3)
    for host in (0, 1, 3, 4):
        nodes.expire(replica(host), HEARTBEAT)
    nodes.settle()
    nodes.revive(back)
    return nodes


def with_a_proxy_that_needs_a_snapshot() -> tuple[RestartableSystem, tuple[int, int]]:
    """Return `restarted_without_log` with a proposal in flight to replica 2, and its request."""
    nodes, back = restarted_without_log(), replica(2)
    nodes.expire(back, HEARTBEAT)
    nodes.deliver(Alive, to=R0)
    nodes.lose(Alive)
    for sequence in range(12, 30):
        nodes.ask(0, (1, sequence))
        if nodes.on_wire(Relay, to=back):
            break
        nodes.settle_for_clients()
    assert nodes.replicas[2].ordering.executed == 0
    return nodes, (1, sequence)


def test_a_proxy_replies_to_requests_that_a_snapshot_covers() -> None:
    """The leader relies on its reply."""
    nodes, request = with_a_proxy_that_needs_a_snapshot()
    assert replied(nodes.pass_time(1.0)) == [request]
    assert nodes.replicas[2].counts()["snapshots_installed"] == 1


def test_a_request_that_a_proxy_answers_after_a_snapshot_is_no_longer_pending() -> None:
    """A proxy has pending requests once it leads, and they count towards backpressure."""
    nodes, request = with_a_proxy_that_needs_a_snapshot()
    nodes.settle_for_clients()
    new_leader = nodes.replicas[2]
    new_leader.suspect_leader(nodes.now)
    nodes.drain(replica(2))
    nodes.ask(2, request)
    assert new_leader.gauges()["pending_requests"] == 1
    sent = nodes.settle_for_clients(without=lambda each: type(each.message) in {Propose, Relay})
    assert replied(sent) == [request]
    assert new_leader.counts()["snapshots_installed"] == 1
    assert new_leader.gauges()["pending_requests"] == 0


def test_a_replica_does_not_repeat_replies_of_others_after_a_snapshot() -> None:
    nodes = restarted_without_log()
    nodes.expire(R0, HEARTBEAT)
    assert replied(nodes.pass_time(1.0)) == []
    assert nodes.replicas[2].counts()["snapshots_installed"] == 1


def test_a_proxy_announces_a_decision_that_it_has_dropped_from_its_log() -> None:
    nodes = cluster(5, retained_log_bytes_max=1)
    for sequence in range(1, 40):
        nodes.ask(R0, (1, sequence))
        (relay,) = nodes.on_wire(Relay)
        if (relay.receiver, relay.message.members) == (replica(2), [1, 3]):  # type: ignore[union-attr]
            break
        nodes.settle()
    nodes.deliver(Relay)  # The leader and the proxy are a column, too: they decide.
    nodes.expire(replica(2), HEARTBEAT)
    nodes.lose(Alive)
    nodes.deliver(RelayedPropose)
    nodes.deliver(Accept)
    informed = {each.receiver.number for each in nodes.on_wire(sender=replica(2))}
    assert informed >= {0, 1, 3, 4}


def test_a_candidate_says_that_it_does_not_lead_if_it_cannot_get_the_promises_of_a_row() -> None:
    """It hears a column, which would be enough for a leader."""
    nodes = cluster(5)
    nodes.replicas[1].suspect_leader(nodes.now)
    nodes.drain(replica(1))
    nodes.lose()
    nodes.now += 10
    for other in (3, 4):
        nodes.give(replica(other), replica(1), Alive(1, 0, 0))
    nodes.lose()
    nodes.expire(replica(1), HEARTBEAT)
    assert {each.message.has_leader for each in nodes.on_wire(Alive)} == {False}
