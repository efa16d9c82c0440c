"""The leadership of a group returns to its first host."""

from typing import Any

import pytest

from actors.protocols.config import WorkloadConfig
from actors.protocols.messages import AppendEntries, TimeoutNow
from actors.protocols.registry import PROTOCOLS
from actors.simulation.network import Network
from actors.simulation.system import System
from tests.support.completion import run_until

TIMEOUT_S = 0.2
STEP_S = 0.005
SETTINGS = [
    *({"protocol": name} for name, each in PROTOCOLS.built_in().items() if each.can_form_groups),
    {"protocol": "raft", "protocol_options": "elections=helped"},
    {"protocol": "jpaxos", "crash_model": "epoch"},
    *({"protocol": name, "service": "kv", "reads_from": "leader"} for name in ("raft", "jpaxos")),
]


def leaders(system: System) -> list[float]:
    return [system.replicas[host].gauges()["leads"] for host in sorted(system.replicas)]


def after_a_crash(**settings: Any) -> System:
    """Return three hosts with a group each, of which host 0 is down and has been replaced."""
    timeouts = {"suspect_timeout_ms": 200, "heartbeat_interval_ms": 20, "client_timeout_ms": 100}
    config = WorkloadConfig(
        **{"groups": 3, "clients": 3, "crash_model": "full"} | timeouts | settings
    )
    system = System(config, Network(0.003, 0.003))
    system.world.run(0.05)
    system.crash(0)
    assert system.world.wait(lambda: sum(leaders(system)) == 3, 10 * TIMEOUT_S, STEP_S)
    return system


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize("settings", SETTINGS, ids=lambda each: " ".join(each.values()))
def test_a_restarted_host_leads_its_group_again(settings: dict[str, str]) -> None:
    system = after_a_crash(**settings)
    system.restart(0)
    restarted_at = system.world.now
    assert system.world.wait(lambda: leaders(system) == [1, 1, 1], 4 * TIMEOUT_S, STEP_S)
    assert system.world.now > restarted_at + 0.9 * TIMEOUT_S
    assert system.settle(10)
    assert (leaders(system), system.verdict()) == ([1, 1, 1], "ok")


@pytest.mark.parametrize("protocol", ["raft", "jpaxos"])
def test_a_transfer_leaves_the_group_without_a_leader_for_one_round_trip(protocol: str) -> None:
    system = after_a_crash(protocol=protocol)
    system.restart(0)
    assert system.world.wait(lambda: sum(leaders(system)) == 2, 4 * TIMEOUT_S, 0.001)
    assert system.world.wait(lambda: leaders(system) == [1, 1, 1], 0.01, 0.001)


def test_sticky_leaders_stay() -> None:
    system = after_a_crash(protocol="raft", group_leaders="sticky")
    system.restart(0)
    system.world.run(5 * TIMEOUT_S)
    assert leaders(system)[0] == 0


@pytest.mark.parametrize("protocol", ["raft", "jpaxos"])
def test_a_flapping_host_does_not_get_the_leadership(protocol: str) -> None:
    system = after_a_crash(protocol=protocol)
    for _ in range(4):
        system.restart(0)
        assert not system.world.wait(lambda: leaders(system)[0] > 0, 0.7 * TIMEOUT_S, STEP_S)
        system.crash(0)
        system.world.run(0.5 * TIMEOUT_S)


def test_a_leader_whose_successor_crashes_during_the_transfer_goes_on() -> None:
    system = after_a_crash(protocol="raft")
    (stand_in,) = (host for host in (1, 2) if system.replicas[host].gauges()["leads"] == 2)
    raft = system.replicas[stand_in].replicas[0].ordering._consensus
    system.restart(0)
    assert system.world.wait(lambda: raft.successor == 0, 4 * TIMEOUT_S, 0.001)
    system.crash(0)
    term = raft.current_term
    assert run_until(system, system.completed + 30, seconds=TIMEOUT_S * 2)
    assert (raft.is_leader, raft.current_term) == (True, term)


def stand_in_of(system: System) -> Any:
    """Return the log of the replica that leads group 0 in place of host 0."""
    logs = [system.replicas[host].replicas[0].ordering for host in (1, 2)]
    return next(log for log in logs if log.is_leader)


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("protocol", ["raft", "jpaxos"])
@pytest.mark.parametrize(("round_trip_share", "leads"), [(0.3, True), (0.6, False)])
def test_a_distant_host_gets_the_leadership_but_a_slow_one_deposes_nobody(
    protocol: str, round_trip_share: float, leads: bool
) -> None:
    system = after_a_crash(protocol=protocol)
    stand_in = stand_in_of(system)
    view = stand_in.view
    system.slow(0, None, round_trip_share * TIMEOUT_S)
    system.restart(0)
    system.world.run(8 * TIMEOUT_S)
    assert (leaders(system)[0], stand_in.view > view) == (leads, leads)


@pytest.mark.parametrize("options", ["", "elections=helped"])
def test_a_leader_does_not_stop_for_a_host_that_cannot_receive_from_it(options: str) -> None:
    system = after_a_crash(protocol="raft", protocol_options=options)
    stand_in = stand_in_of(system)
    system.cut(stand_in.leader, 0, one_way=True)
    system.restart(0)
    assert not system.world.wait(lambda: stand_in._consensus.successor == 0, 8 * TIMEOUT_S, STEP_S)


def test_each_failed_transfer_doubles_the_wait() -> None:
    system = after_a_crash(protocol="raft", clients=1, client_actors=1)
    raft = stand_in_of(system)._consensus
    system.restart(0)
    system.replicas[0].replicas[0].ordering._handlers[TimeoutNow] = lambda *_: None
    waits = []
    for _ in range(3):
        began_at = system.world.now
        assert system.world.wait(lambda: raft.successor == 0, 6 * TIMEOUT_S, STEP_S)
        waits.append(int((system.world.now - began_at) / TIMEOUT_S))
        assert system.world.wait(lambda: raft.successor is None, 2 * TIMEOUT_S, STEP_S)
    assert waits == [1, 2, 4]


def test_a_longer_wait_tolerates_no_longer_lag() -> None:
    system = after_a_crash(protocol="raft", clients=1, client_actors=1)
    raft = stand_in_of(system)._consensus
    system.restart(0)
    handlers = system.replicas[0].replicas[0].ordering._handlers
    handlers[TimeoutNow] = lambda *_: None
    for _ in range(2):
        assert system.world.wait(lambda: raft.successor == 0, 4 * TIMEOUT_S, STEP_S)
        assert system.world.wait(lambda: raft.successor is None, 2 * TIMEOUT_S, STEP_S)
    system.world.run(TIMEOUT_S)
    handlers[AppendEntries] = lambda *_: None
    assert not system.world.wait(lambda: raft.successor == 0, 5 * TIMEOUT_S, STEP_S)
