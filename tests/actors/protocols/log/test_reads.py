"""Reads that are not ordered: who answers them, what they wait for, and leases."""

import pytest

from actors.protocols.config import ReadsFrom, WorkloadConfig
from actors.protocols.messages import Prepare, Reads, Requests
from actors.protocols.registry import PROTOCOLS
from actors.protocols.types import NodeId, RemoteProtocolError
from actors.simulation.network import Network
from actors.simulation.system import System
from tests.actors.protocols.manual_network import replica, requests
from tests.actors.protocols.restartable_system import RestartableSystem
from tests.support.completion import run_until

PAIRS = [
    (name, reads_from)
    for name, protocol in PROTOCOLS.built_in().items()
    for reads_from in protocol.reads_from[1:]
]


def system(reads_from: ReadsFrom, **settings: str | float) -> System:
    defaults = {"clients": 12, "service": "kv", "kv_get_fraction": 1.0, "client_timeout_ms": 100}
    config = WorkloadConfig(reads_from=reads_from, **{**defaults, **settings})
    return System(config, Network(delay_min_s=0.001, delay_max_s=0.002))


def answers(running: System, seconds: float) -> int:
    """Return how many requests are answered in `seconds`."""
    before = running.completed
    running.world.run(seconds)
    return running.completed - before


@pytest.mark.parametrize(("protocol", "reads_from"), PAIRS)
@pytest.mark.sampled(every=6, first=2)
def test_reads_are_answered_but_not_ordered(protocol: str, reads_from: ReadsFrom) -> None:
    running = system(reads_from, protocol=protocol, kv_get_fraction=0.5)
    assert run_until(running, 300, seconds=10)
    assert running.settle(10)
    assert running.verdict() == "ok"
    reads = int(running.reads.sum())
    assert 0.4 < reads / running.completed < 0.6
    assert {each.executor.requests for each in running.replicas.values()} == {
        running.completed - reads
    }
    # Nobody has sent them as ordinary requests, either.
    assert running.world.sent[Reads] > 0 < running.world.sent[Requests]


def test_any_replica_answers_reads_while_nobody_leads() -> None:
    running = system("any_replica", suspect_timeout_ms=60_000)
    assert answers(running, 0.05)
    running.crash(0)
    answers(running, 0.15)  # Clients of the crashed host look for another one.
    assert answers(running, 0.05)
    assert running.leader == 0


def test_a_replica_without_a_quorum_answers_no_reads() -> None:
    running = system("any_replica")
    running.cut(1)
    running.cut(2)
    answers(running, 0.05)
    assert not answers(running, 0.5)


def test_the_leader_fills_instances_for_which_reads_wait() -> None:
    """Their leader may have failed before anybody else accepted a value."""
    running = system("any_replica")
    for host in (1, 2):
        running.replicas[host].ordering.log.entry(2)
    assert answers(running, 0.5)
    assert {each.ordering.executed for each in running.replicas.values()} == {3}


def test_the_leader_fills_instances_for_which_only_its_own_reads_wait() -> None:
    running = system("any_replica", clients=1, client_timeout_ms=60_000)
    for host in (1, 2):
        running.replicas[host].ordering.log.entry(2)
    assert answers(running, 0.5)


def test_answers_to_queries_are_no_sign_of_a_leader() -> None:
    """Only host 1 reaches a quorum here. Others answered its queries, so it never took over."""
    running = system("any_replica", replicas=5, kv_get_fraction=0.8, suspect_timeout_ms=200)
    answers(running, 0.1)
    running.crash(3, 4)
    running.cut(0, 2)
    assert run_until(running, running.completed + 100, seconds=3)
    assert running.replicas[1].ordering.is_leader


@pytest.mark.parametrize("reads_from", ["log", "leader"])
def test_a_lease_hardly_delays_the_replacement_of_a_crashed_leader(reads_from: ReadsFrom) -> None:
    running = system(reads_from, suspect_timeout_ms=10_000)
    answers(running, 0.25)
    running.crash(0)
    running.world.run(0.01)  # As with TCP, its last messages arrive before the disconnect.
    running.disconnect(0)
    running.world.run(0.4)
    assert running.replicas[1].ordering.is_leader


@pytest.mark.parametrize("accept_to", ["all", "leader"])
def test_the_leader_answers_without_messages_between_replicas(accept_to: str) -> None:
    running = system("leader", accept_to=accept_to, heartbeat_interval_ms=100)
    answers(running, 0.05)
    sent = sum(running.world.sent.values())
    answered = answers(running, 0.04)
    assert sum(running.world.sent.values()) - sent <= 2 * (answered + 12)
    assert answered > 100


def test_nobody_replaces_a_leader_until_its_lease_has_expired() -> None:
    running = system("leader", heartbeat_interval_ms=50, suspect_timeout_ms=1000)
    assert answers(running, 0.1)
    running.cut(0)
    running.suspect(1)
    running.world.run(0.09)
    assert running.leader == 0
    running.world.run(0.1)
    running.suspect(1)
    running.world.run(0.05)
    assert running.replicas[1].ordering.is_leader


def test_a_leader_that_restarts_during_a_lease_is_replaced_when_the_lease_ends() -> None:
    """It may neither continue its view nor start another one yet, and must not spin meanwhile."""
    nodes = RestartableSystem("jpaxos", service="kv", reads_from="leader", crash_model="full")
    nodes.pass_time(0.25)
    nodes.restart(replica(0))
    assert nodes.on_wire(Prepare) == []
    nodes.pass_time(0.1)
    assert not any(each.ordering.is_leader for each in nodes.replicas.values())
    nodes.pass_time(2 * nodes.config.suspect_timeout_ms / 1e3)
    (leader,) = (host for host, each in nodes.replicas.items() if each.ordering.is_leader)
    assert nodes.serve(leader, (7, 1)) == [(7, 1)]


def test_a_leader_whose_lease_has_expired_answers_no_reads() -> None:
    running = system("leader", heartbeat_interval_ms=50, client_timeout_ms=60_000)
    running.cut(0)
    answers(running, 0.15)
    assert not answers(running, 0.5)


def test_a_leader_answers_reads_even_if_a_round_trip_takes_longer_than_its_lease() -> None:
    running = system("leader", heartbeat_interval_ms=50, client_timeout_ms=60_000)
    for host in (1, 2):
        running.slow(host, 0, 0.2)
    assert answers(running, 2)


def test_a_replica_refuses_reads_that_have_to_be_ordered() -> None:
    running = system("log")
    message = Reads(requests((1, 1)))
    with pytest.raises(RemoteProtocolError, match="with reads_from log"):
        running.replicas[0].on_message(NodeId("client_actor", 0), message, 1.0)


@pytest.mark.parametrize("reads_from", ["any_replica", "leader"])
def test_retried_reads_without_a_quorum_count_once_and_do_not_pile_up(
    reads_from: ReadsFrom,
) -> None:
    running = system(reads_from, suspect_timeout_ms=60_000)
    running.cut(1)
    running.cut(2)
    answers(running, 0.5)
    pending = []
    for _ in range(20):
        answers(running, 0.25)
        pending.append(running.replicas[0].gauges()["pending_requests"])
    assert min(pending) == 12, "each client's read"
    assert max(pending) <= 3 * 12, "and its retries since the last heartbeat"
    running.reconnect()
    assert running.settle(10)
    assert {each.gauges()["pending_requests"] for each in running.replicas.values()} == {0}
