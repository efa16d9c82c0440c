"""Lost messages are sent again soon, and queued ones never."""

import pytest

from actors.protocols.config import Config, WorkloadConfig
from actors.protocols.log.consensus import RETRANSMIT
from actors.protocols.log.retransmission import BACKOFF_MAX, RetransmissionTimeout
from actors.protocols.messages import Alive, Decide, Probe, ProbeReply, Propose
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
    while not nodes.on_wire(Probe, to=R1):
        nodes.expire(R0, RETRANSMIT)
    nodes.deliver(Probe, to=R1)
    nodes.deliver(ProbeReply)
    assert nodes.timers[R0, RETRANSMIT] == nodes.now < 1
    nodes.expire(R0, RETRANSMIT)
    assert [each.receiver for each in nodes.on_wire(Propose)] == [R1]


def test_a_probe_may_overtake_a_routed_message() -> None:
    nodes = lost_proposal()
    proposals = nodes.replicas[0].ordering.proposals
    proposals.record_routed(0, nodes.now)
    nodes.now += 0.01
    nodes.give(R1, R0, ProbeReply(nodes.now))
    assert proposals.due(nodes.now) == []


def test_the_reply_to_a_probe_of_another_clock_shows_nothing() -> None:
    nodes = lost_proposal()
    nodes.give(R1, R0, ProbeReply(1e9))
    assert nodes.timers[R0, RETRANSMIT] == 0.2


def test_a_network_without_faults_needs_no_probes() -> None:
    config = WorkloadConfig(clients=10, network_delay_ms=75)
    system = System(config, world=HostSimulator(config))
    system.world.run(5)
    assert system.world.sent[Probe] == 0


def running(protocol: str, **settings: object) -> System:
    config = WorkloadConfig(**{"clients": 4, "network_delay_ms": 5, **settings}, protocol=protocol)
    system = System(config, world=HostSimulator(config))
    system.world.run(0.5)
    return system


def longest_wait_s(system: System, seconds: float) -> float:
    """Return the longest time without a reply."""
    world, longest_s = system.world, 0.0
    end = world.now + seconds
    while world.now < end:
        since, before = world.now, system.completed
        world.wait(lambda before=before: system.completed > before, end - since, 0.02)
        longest_s = max(longest_s, world.now - since)
    return longest_s


@pytest.mark.parametrize("protocol", ["jpaxos", "raft", "spaxos", "pigpaxos", "compartmentalized"])
@pytest.mark.parametrize(
    ("down_s", "up_s", "phase_s"),
    [(0.25, 0.15, 0), (0.05, 0.15, 0), (0.33, 0.14, 0), (0.125, 0.075, 0.01), (0.125, 0.075, 0.05)],
)
@pytest.mark.sampled(every=9, first=1)
def test_flapping_links_of_the_leader_delay_replies_by_less_than_a_second(
    protocol: str, down_s: float, up_s: float, phase_s: float
) -> None:
    """A period may divide the timeout and the heartbeat interval, so that timers always miss."""
    system = running(protocol)
    for cycle in range(int(5 / (down_s + up_s))):
        at = 0.5 + phase_s + cycle * (down_s + up_s)
        system.world.schedule(at, lambda: system.cut(0))
        system.world.schedule(at + down_s, system.reconnect)
    assert longest_wait_s(system, 4.5) < 1


def test_a_lost_probe_is_repeated_although_heartbeats_are_rare() -> None:
    system = running("jpaxos", heartbeat_interval_ms=5000, suspect_timeout_ms=20_000)
    system.world.network.partition([R0], [R1, R2], one_way=True)
    system.world.schedule(0.8, system.reconnect)
    assert longest_wait_s(system, 2) < 0.6


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("protocol", ["pigpaxos", "pigraft", "compartmentalized"])
def test_a_relay_that_receives_nothing_but_sends_heartbeats_costs_one_timeout(
    protocol: str,
) -> None:
    system = running(protocol, suspect_timeout_ms=5000)
    system.world.network.partition([R0], [R1], one_way=True)
    assert longest_wait_s(system, 3) < 0.4


def test_slow_members_of_all_groups_do_not_set_the_latency() -> None:
    system = running("pigpaxos", replicas=5, clients=1)
    for host in (1, 2):
        system.slow(host, None, 0.6)
    system.world.run(6)
    assert longest_wait_s(system, 3) < 0.15


@pytest.mark.long
def test_a_slow_bystander_does_not_delay_catch_up() -> None:
    system = running("jpaxos", replicas=5)
    system.slow(4, None, 4)
    system.world.run(5)
    system.cut(1)
    system.world.run(0.2)
    system.reconnect()
    system.slow(4, None, 4)
    missed = system.replicas[0].ordering.executed
    assert system.world.wait(lambda: system.replicas[1].ordering.executed >= missed, 0.5, 0.02)


def test_a_busy_leader_does_not_announce_decisions_past_its_relays() -> None:
    settings = {"service": "kv", "kv_get_fraction": 0.05, "reads_from": "any_replica"}
    system = running("pigpaxos", replicas=9, clients=20, batch_bytes_max=1, **settings)
    assert system.completed > 20
    assert system.world.sent[Decide] == 0


@pytest.mark.parametrize("protocol", ["raft", "pigraft", "pigpaxos", "multipaxos"])
@pytest.mark.long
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
