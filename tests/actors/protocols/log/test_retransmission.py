"""Lost messages are sent again soon, and queued ones never."""

import pytest

from actors.protocols.config import Config, WorkloadConfig
from actors.protocols.log.consensus import RETRANSMIT
from actors.protocols.log.failure_detector import HEARTBEAT
from actors.protocols.log.retransmission import BACKOFF_MAX, RetransmissionTimeout
from actors.protocols.messages import Alive, Probe, ProbeReply, Propose
from actors.simulation.host_simulator import HostSimulator
from actors.simulation.system import System
from tests.actors.protocols.manual_network import OrderingCluster, replica
from tests.support.simulated import measure

R0, R1, R2 = map(replica, range(3))

# --- RFC 6298 -------------------------------------------------------------------------------------


def test_the_timeout_follows_the_formulas_of_the_rfc() -> None:
    timeout = RetransmissionTimeout(min_s=0.2)
    timeout.measure(1.0)
    assert timeout.current_s == 1.0 + 4 * 0.5
    timeout.measure(2.0)
    assert timeout.current_s == (7 / 8 + 2 / 8) + 4 * (3 / 4 * 0.5 + 1 / 4)


def test_a_steady_round_trip_keeps_the_minimum_as_its_margin() -> None:
    timeout = RetransmissionTimeout(min_s=0.2)
    for _ in range(50):
        timeout.measure(1.0)
    assert timeout.current_s == pytest.approx(1.2)


def test_backoff_doubles_up_to_a_limit_and_lasts_until_a_round_trip_is_measured() -> None:
    timeout = RetransmissionTimeout(min_s=1)
    assert [timeout.back_off(timeout.current_s) for _ in range(5)] == [2, 4, 8, 8, BACKOFF_MAX]
    timeout.measure(0.0)
    assert timeout.current_s == 1


def lost_proposal() -> OrderingCluster:
    nodes = OrderingCluster(Config(replicas=3))
    nodes.propose(0, b"a")
    nodes.lose()
    return nodes


def test_the_answer_to_a_retransmission_is_no_measurement() -> None:
    nodes = lost_proposal()
    nodes.expire(R0, RETRANSMIT)
    nodes.settle()
    timeout = nodes.replicas[0].ordering.proposals.direct
    assert (timeout.base_s, timeout.current_s) == (0.2, 0.4)


# --- Evidence -------------------------------------------------------------------------------------


def pass_time(nodes: OrderingCluster, seconds: float, *kinds: type) -> list[float]:
    """Deliver only messages of these kinds. Return when the leader sent the proposal to R1."""
    end, sent_at = nodes.now + seconds, []
    while nodes.now < end:
        nodes.expire(*min(nodes.timers, key=nodes.timers.__getitem__))
        nodes.settle(without=lambda each: _is_lost(each, kinds, sent_at, nodes.now))
    return sent_at


def _is_lost(envelope, kinds, sent_at, now) -> bool:
    if isinstance(envelope.message, Propose) and envelope.receiver == R1:
        sent_at.append(round(now, 6))
    return not isinstance(envelope.message, kinds)


def test_a_silent_replica_gets_retransmissions_with_backoff() -> None:
    assert pass_time(lost_proposal(), 6.5) == [0.2, 0.6, 1.4, 3.0, 4.6, 6.2]


def test_a_message_may_be_queued_while_heartbeats_arrive_and_no_probe_is_answered() -> None:
    assert pass_time(lost_proposal(), 10, Alive) == []


def test_an_answered_probe_shows_the_loss_whatever_the_backoff() -> None:
    nodes = lost_proposal()
    pass_time(nodes, 0.65)
    nodes.expire(R1, HEARTBEAT)
    nodes.deliver(Alive, sender=R1, to=R0)
    nodes.deliver(Probe)
    nodes.deliver(ProbeReply)
    assert nodes.timers[R0, RETRANSMIT] == nodes.now < 1
    nodes.expire(R0, RETRANSMIT)
    assert [each.receiver for each in nodes.on_wire(Propose)] == [R1]


def test_the_reply_to_a_probe_of_another_clock_shows_nothing() -> None:
    nodes = lost_proposal()
    nodes.give(R1, R0, ProbeReply(1e9))
    assert nodes.timers[R0, RETRANSMIT] == 0.2


def test_a_network_without_faults_needs_no_probes() -> None:
    config = WorkloadConfig(clients=10, network_delay_ms=75)
    system = System(config, world=HostSimulator(config))
    system.world.run(5)
    assert system.world.sent[Probe] == 0


@pytest.mark.parametrize("protocol", ["jpaxos", "raft", "spaxos", "pigpaxos", "compartmentalized"])
@pytest.mark.parametrize(("down_s", "up_s"), [(0.25, 0.15), (0.05, 0.15), (0.1, 0.1), (0.33, 0.14)])
def test_flapping_links_of_the_leader_delay_replies_by_less_than_a_second(
    protocol: str, down_s: float, up_s: float
) -> None:
    """Periods that divide the timeout make each retransmission by a timer meet a broken link."""
    config = WorkloadConfig(protocol=protocol, clients=4, network_delay_ms=5)
    system = System(config, world=HostSimulator(config))
    for cycle in range(int(6 / (down_s + up_s))):
        at = 1 + cycle * (down_s + up_s)
        system.world.schedule(at, lambda: system.cut(0))
        system.world.schedule(at + down_s, system.reconnect)
    while system.world.now < 6:
        before = system.completed
        system.world.run(0.5)
        assert system.completed > before, system.world.now


@pytest.mark.parametrize("protocol", ["raft", "pigraft", "pigpaxos", "multipaxos"])
def test_reads_at_followers_do_not_wait_for_a_heartbeat(protocol: str) -> None:
    metrics = measure(
        protocol=protocol,
        accept_to="leader",
        replicas=5,
        network_delay_ms=1,
        service="kv",
        kv_writes="put",
        kv_keys=10,
        kv_get_fraction=0.95,
        reads_from="any_replica",
        clients=30,
        arrival_rate_rps=200,
        heartbeat_interval_ms=400,
        warmup_s=0.5,
        duration_s=3,
    )
    assert metrics["latency_ms_p99"] < 10
