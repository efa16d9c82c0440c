"""Mencius as users wrote it when every protocol needed a leader and a log."""

from pathlib import Path

import pytest

from actors.checker.scenarios import Case, run_case
from actors.protocols.config import WorkloadConfig
from actors.simulation.system import System
from experiments.errors import InputError
from experiments.extras.teaching.playground import play, read_script
from tests.support.own_protocols import load

PROGRAM = Path(__file__).parent / "program"
BY_THE_TUTORIAL = (PROGRAM / "mencius0.py").read_text()
IN_DISGUISE = (PROGRAM / "mencius_in_disguise.py").read_text()
NAME = "own"


def serving_hosts() -> list[int]:
    system = System(WorkloadConfig(protocol=NAME, clients=6))
    assert system.run_until(60, 1.0)
    assert system.settle(1.0)
    assert system.verdict() == "ok"
    nodes = system.world.nodes.items()
    return sorted(address.number for address, node in nodes if node.counts().get("replies_out"))


def test_clients_go_to_the_leader_unless_a_protocol_says_otherwise(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    load(monkeypatch, NAME, BY_THE_TUTORIAL)
    assert serving_hosts() == [0]


def test_one_more_line_puts_clients_on_all_hosts(monkeypatch: pytest.MonkeyPatch) -> None:
    load(monkeypatch, NAME, BY_THE_TUTORIAL + 'PROTOCOL = PROTOCOL._replace(clients="nearest")\n')
    assert serving_hosts() == [0, 1, 2]
    assert run_case(Case(1, NAME, 5, "none")).problems == []


def test_coordinators_still_get_the_nearest_clients_and_need_no_gauge_of_spaxos(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    gauge = ', "unstable_batches": 0'
    assert gauge in IN_DISGUISE
    protocol = load(monkeypatch, NAME, IN_DISGUISE.replace(gauge, ""))
    assert not protocol.orders_ids
    assert serving_hosts() == [0, 1, 2]


@pytest.mark.parametrize("scenario", ["epoch", "full", "plots-full", "unsynced", "promises"])
def test_the_checker_restarts_no_host_under_crash_stop(
    monkeypatch: pytest.MonkeyPatch, scenario: str
) -> None:
    load(monkeypatch, NAME, IN_DISGUISE)
    outcome = run_case(Case(1, NAME, 3, scenario))
    assert not any("restart" in fault for fault in outcome.faults)
    assert outcome.problems == []


def test_the_playground_restarts_no_host_under_crash_stop(monkeypatch: pytest.MonkeyPatch) -> None:
    load(monkeypatch, NAME, IN_DISGUISE)
    crash = {"faults": "0.005 kill host 1", "duration_ms": "20"}
    assert play(NAME, read_script(crash))["safety"] == "ok"
    with pytest.raises(InputError, match="crash_stop"):
        play(NAME, read_script(crash | {"faults": "0.005 kill host 1; 0.01 restart host 1"}))
