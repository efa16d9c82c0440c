"""The leadership of a group returns to its first host."""

from typing import Any

import pytest

from actors.protocols.config import WorkloadConfig
from actors.protocols.registry import PROTOCOLS
from actors.simulation.network import Network
from actors.simulation.system import System

TIMEOUT_S = 0.2
STEP_S = 0.005
SETTINGS = [
    *({"protocol": name} for name, each in PROTOCOLS.shipped().items() if each.can_form_groups),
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
    assert system.run_until(system.completed + 30, seconds=TIMEOUT_S * 2)
    assert (raft.is_leader, raft.current_term) == (True, term)
