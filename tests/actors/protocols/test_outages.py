"""After messages were lost, a system replies again soon, however it retransmits and elects."""

import pytest

from actors.protocols.config import WorkloadConfig
from actors.protocols.messages import Alive, Prepare, RequestVote
from actors.protocols.types import NodeId
from actors.simulation.network import Network
from actors.simulation.system import System
from tests.actors.protocols.manual_network import Envelope, coordinator, replica, replied
from tests.actors.protocols.restartable_system import RestartableSystem, command
from tests.support.completion import run_until

R0, R1, R2 = map(replica, range(3))
SUSPECT_S = 1.0


def serves(nodes: RestartableSystem, *hosts: int, without: NodeId | None = None) -> bool:
    """Return whether one of these hosts answers a request, while `without` receives nothing."""
    for host in hosts:
        nodes.ask(host, (7, 1))
    return (7, 1) in replied(nodes.pass_time(0.5, lambda each: each.receiver == without))


# --- Leaders and candidates -----------------------------------------------------------------------


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos", "raft"])
def test_two_leaders_without_a_quorum_find_each_other(protocol: str) -> None:
    """The third replica is down. If both stopped sending, neither would ever have a quorum."""
    nodes = RestartableSystem(protocol, suspect_timeout_ms=SUSPECT_S * 1e3)
    nodes.replicas[1].suspect_leader(nodes.now)
    nodes.drain(R1)
    nodes.settle(without=lambda each: R0 in each[:2])
    assert [each.ordering.is_leader for each in nodes.replicas.values()] == [True, True, False]
    nodes.crash(R2)
    nodes.pass_time(5 * SUSPECT_S, without=lambda _: True)
    nodes.pass_time(3 * SUSPECT_S)
    assert nodes.replicas[0].ordering.view == nodes.replicas[1].ordering.view
    assert serves(nodes, 0, 1)


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos", "raft"])
@pytest.mark.parametrize("missed", [0, 3])
def test_a_candidate_that_receives_nothing_is_replaced(protocol: str, missed: int) -> None:
    """It keeps asking for promises and for the decisions that it has missed, but cannot lead."""
    nodes = RestartableSystem(protocol, suspect_timeout_ms=SUSPECT_S * 1e3)
    for client in range(missed):
        nodes.ask(0, (client, 1))
        nodes.settle(without=lambda each: each.receiver == R1)
    nodes.give(R0, R1, Alive(0, missed, missed))
    nodes.replicas[1].suspect_leader(nodes.now)
    nodes.drain(R1)
    nodes.deliver(Prepare, RequestVote)
    assert {each.ordering.leader for each in nodes.replicas.values()} == {1}
    nodes.pass_time(3 * SUSPECT_S, without=lambda each: each.receiver == R1)
    assert serves(nodes, 0, 2, without=R1)


# --- Retransmissions ------------------------------------------------------------------------------


@pytest.mark.parametrize("protocol", ["jpaxos", "raft", "pigpaxos", "spaxos"])
def test_earlier_losses_do_not_delay_a_retransmission(protocol: str) -> None:
    """The time in which messages were lost is no round trip. Every other request loses none."""
    nodes = RestartableSystem(protocol, retransmit_timeout_ms=200, suspect_timeout_ms=2000)
    for sequence in range(1, 21):
        nodes.ask(0, (1, sequence))
        nodes.pass_time(1.0, without=lambda _: True)
        assert replied(nodes.pass_time(2.0)) == [(1, sequence)]
        assert nodes.serve(0, (2, sequence)) == [(2, sequence)]
    nodes.ask(0, (3, 1))
    nodes.lose()
    assert replied(nodes.pass_time(0.7)) == [(3, 1)]


@pytest.mark.parametrize("protocol", ["spaxos", "sraft"])
def test_earlier_losses_do_not_delay_the_fetch_of_a_batch(protocol: str) -> None:
    """The next batch of its host comes seconds later because clients pause, not the network."""

    def is_lost(envelope: Envelope) -> bool:
        return envelope[:2] == (coordinator(0), R2)

    nodes = RestartableSystem(protocol, fetch_delay_ms=100)
    for sequence in range(1, 11):
        nodes.ask(0, (1, sequence))
        nodes.pass_time(0.5, without=is_lost)
        assert command(1, sequence) in nodes.executed(2)
        nodes.pass_time(3.0)
        nodes.serve(0, (2, sequence))


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize("protocol", ["jpaxos", "pigraft"])
@pytest.mark.parametrize("outage_s", [10, 15, 20, 25])
def test_on_slow_links_replies_resume_a_few_round_trips_after_an_outage(
    protocol: str, outage_s: float
) -> None:
    """The backoff has a limit. Neither a new leader nor a client's retransmission helps here."""
    round_trip_s = 0.8
    config = WorkloadConfig(
        protocol=protocol,
        clients=1,
        retransmit_timeout_ms=20,
        heartbeat_interval_ms=500,
        suspect_timeout_ms=60_000,
        client_timeout_ms=60_000,
    )
    system = System(config, Network(round_trip_s / 2, round_trip_s / 2))
    assert run_until(system, 40, seconds=120)
    system.cut(0)
    system.world.run(outage_s)
    system.reconnect()
    assert run_until(system, system.completed + 1, seconds=10 * round_trip_s)


@pytest.mark.parametrize("answer_s", [0.5, 1.0, 1.3])
def test_a_snapshot_arrives_although_each_answer_takes_many_retransmission_timeouts(
    answer_s: float,
) -> None:
    config = WorkloadConfig(
        clients=1, retained_log_bytes_max=1, retransmit_timeout_ms=20, suspect_timeout_ms=5000
    )
    system = System(config)
    system.cut(2)
    assert run_until(system, 5, seconds=1)
    system.clients[0].stop()
    system.world.run(0.5)
    system.reconnect()
    for host in (0, 1):
        system.slow(host, 2, answer_s)
    assert system.settle(10.0)
    assert system.replicas[2].counts()["snapshots_installed"] == 1
