"""A user's protocol from the manual of 1.2, with neither a leader nor a log."""

from pathlib import Path

import pytest

from actors.checker.scenarios import Case, run_case
from actors.protocols.config import WorkloadConfig
from actors.simulation.system import System
from experiments.errors import InputError
from experiments.extras.teaching.playground import play, read_script
from tests.support.completion import run_until
from tests.support.own_protocols import load

TURNS = (Path(__file__).parent / "program" / "turns.py").read_text()
NAME = "own"


def serving_hosts() -> list[int]:
    system = System(WorkloadConfig(protocol=NAME, clients=6))
    assert run_until(system, 60, 1.0)
    assert system.settle(1.0)
    assert system.verdict() == "ok"
    nodes = system.world.nodes.items()
    return sorted(address.number for address, node in nodes if node.counts().get("replies_out"))


def test_clients_go_to_the_leader_unless_a_protocol_says_otherwise(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    load(monkeypatch, NAME, TURNS + "PROTOCOL = PROTOCOL._replace(clients=None)\n")
    assert serving_hosts() == [0]


def test_clients_of_the_nearest_host_use_all_hosts(monkeypatch: pytest.MonkeyPatch) -> None:
    load(monkeypatch, NAME, TURNS)
    assert serving_hosts() == [0, 1, 2]
    assert run_case(Case(1, NAME, 5, "none")).problems == []


@pytest.mark.parametrize("scenario", ["epoch", "full", "plots-full", "unsynced", "promises"])
def test_the_checker_restarts_no_host_under_crash_stop(
    monkeypatch: pytest.MonkeyPatch, scenario: str
) -> None:
    load(monkeypatch, NAME, TURNS)
    outcome = run_case(Case(1, NAME, 3, scenario))
    assert not any("restart" in fault for fault in outcome.faults)
    kinds = {problem.partition(":")[0] for problem in outcome.problems}
    assert kinds <= {"liveness"}, "the protocol tolerates no crash, but stays safe"


def test_the_playground_restarts_no_host_under_crash_stop(monkeypatch: pytest.MonkeyPatch) -> None:
    load(monkeypatch, NAME, TURNS)
    crash = {"faults": "0.005 kill host 1", "duration_ms": "20"}
    assert "never answered" in play(NAME, read_script(crash))["safety"]
    with pytest.raises(InputError, match="crash_stop"):
        play(NAME, read_script(crash | {"faults": "0.005 kill host 1; 0.01 restart host 1"}))
