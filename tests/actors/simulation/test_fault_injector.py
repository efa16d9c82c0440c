"""Tests of fault schedules in the simulator: their effects, times and targets."""

import pytest

from actors.faults.schedule import LOAD_HAS_ENDED, FaultSchedule, parse
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId, RestartError
from actors.protocols.verdict.safety_check import OK
from actors.simulation.fault_injector import FaultInjector
from actors.simulation.network import Network
from actors.simulation.system import System

WINDOW_START_S = 0.5
WINDOW_S = 2.0


def inject(system: System, words: str, window_start_s: float, window_s: float) -> FaultInjector:
    """Inject faults from now on. The load ends with the window."""
    schedule = FaultSchedule(parse(words), window_s=window_s, replicas=system.config.replicas)
    return FaultInjector(system, schedule, window_start_s, window_start_s + window_s)


def run_with_faults(
    words: str, protocol: str = "spaxos", **settings: object
) -> tuple[System, FaultInjector]:
    """Run a system of three hosts during a window with faults."""
    config = WorkloadConfig(
        protocol=protocol,
        clients=4,
        heartbeat_interval_ms=20,
        suspect_timeout_ms=60,
        client_timeout_ms=100,
        **settings,  # type: ignore[arg-type] # Settings of the test.
    )
    # Round trips of 20 ms mean few messages, so that a window is simulated quickly.
    system = System(config, Network(delay_min_s=0.01, delay_max_s=0.011))
    injector = inject(system, words, WINDOW_START_S, WINDOW_S)
    system.world.run(WINDOW_START_S + WINDOW_S)
    return system, injector


def faults_of(injector: FaultInjector) -> list[tuple[float, str, str, str]]:
    """Return the events without view changes, with times rounded to 0.1 s."""
    return [(round(time_s, 1), *rest) for time_s, *rest in injector.events if rest[0] != "view"]


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_killing_a_host_removes_all_its_nodes(protocol: str) -> None:
    system, injector = run_with_faults("1 kill host 2", protocol)
    assert faults_of(injector) == [(1.5, "kill", "host-2", "")]
    assert {address.number for address in system.world.nodes if address.role != "client_actor"} == {
        0,
        1,
    }
    assert system.settle(10.0)
    assert system.verdict() == OK


def test_a_fault_of_the_leader_is_skipped_while_nobody_leads() -> None:
    words = "1 kill host leader; 1.01 pause host leader; +0.1 resume it; 1.02 pause host 2"
    system, injector = run_with_faults(words, "raft")
    events = [(event, target or detail) for _, event, target, detail in faults_of(injector)]
    assert events[:4] == [
        ("kill", "host-0"),
        ("skipped", "pause"),
        ("pause", "host-2"),
        ("skipped", "resume"),
    ]
    assert {*system.replicas} == {1, 2}


def test_faults_at_one_instant_have_the_same_leader() -> None:
    _, injector = run_with_faults("1 kill replica leader; 1 kill coordinator leader")
    assert [each[2] for each in faults_of(injector)] == ["replica-0", "coordinator-0"]


def test_a_restart_takes_effect_when_the_host_has_rejoined() -> None:
    """The next event has a relative time and waits for that."""
    system, injector = run_with_faults(
        "0.5 kill host leader; +0.5 restart it; +0.2 heal", crash_model="epoch"
    )
    at = {event: time_s for time_s, event, _, _ in injector.events}
    assert list(at) == ["kill", "view", "restart", "recovered", "heal"]
    assert at["restart"] - at["kill"] == pytest.approx(0.5)
    assert at["recovered"] - at["restart"] > 0.01, "recovery takes a round trip at least"
    assert at["heal"] - at["recovered"] == pytest.approx(0.2)
    assert system.has_recovered(0)
    assert system.settle(10.0)
    assert system.verdict() == OK


def test_a_single_node_of_a_host_may_be_killed_and_paused() -> None:
    system, _ = run_with_faults(
        "0.5 kill coordinator 1; 0.5 pause replica 2; 0.6 pause client_actor 0"
    )
    assert NodeId("coordinator", 1) not in system.world.nodes
    assert NodeId("replica", 1) in system.world.nodes


def test_a_paused_node_continues_when_it_is_resumed_or_the_window_ends() -> None:
    system, injector = run_with_faults("0.2 pause host follower; +0.2 resume it; 1 pause replica 0")
    assert [event[1:] for event in faults_of(injector)] == [
        ("pause", "host-1", ""),
        ("resume", "host-1", ""),
        ("pause", "replica-0", ""),
        ("resume", "replica-0", LOAD_HAS_ENDED),
    ]
    assert not any(system.world.process(node).is_paused for node in system.world.nodes)
    assert system.settle(10.0)
    assert system.verdict() == OK


def test_repeated_faults_happen_until_the_window_ends() -> None:
    _, injector = run_with_faults("0.25 every 0.5 suspect replica follower")
    suspicions = [event for event in injector.events if event[1] == "suspect"]
    assert [time_s for time_s, *_ in suspicions] == pytest.approx([0.75, 1.25, 1.75, 2.25])
    leaders = ["replica-1", "replica-2", "replica-0", "replica-1"]
    assert [target for _, _, target, _ in suspicions] == leaders
    assert [target for _, event, target, _ in injector.events if event == "view"] == leaders


@pytest.mark.system
def test_links_are_cut_or_slow_until_they_are_healed() -> None:
    config = WorkloadConfig(protocol="spaxos", clients=1)
    system = System(config)
    words = "1 cut host 0 from host 1 one-way; 1 slow host 2 by 20ms; 2 heal"
    injector = inject(system, words, 0.0, 3.0)
    network = system.world.network
    system.world.run(1.5)
    assert (NodeId("replica", 0), NodeId("coordinator", 1)) in network.cut
    assert (NodeId("replica", 1), NodeId("replica", 0)) not in network.cut
    assert network.slowed_s[NodeId("replica", 2), NodeId("replica", 0)] == 0.02
    system.world.run(1.0)
    assert not network.cut
    assert not network.slowed_s
    assert [event[1:] for event in injector.events] == [
        ("cut", "host-0", "from host 1 one-way"),
        ("slow", "host-2", "by 20ms"),
        ("heal", "", ""),
    ]


def test_events_with_equal_times_happen_in_the_written_order() -> None:
    _, injector = run_with_faults("1 kill host 1; 1 pause replica 0; 1 suspect replica 2; 0.5 heal")
    events = [event for _, event, _, _ in injector.events]
    assert events == ["heal", "kill", "pause", "suspect", "resume"]


def test_a_restart_that_the_crash_model_forbids_is_an_error() -> None:
    with pytest.raises(RestartError, match="crash_stop"):
        run_with_faults("0.5 kill host 1; +0.1 restart it")
