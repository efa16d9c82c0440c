"""The leaderless protocol of docs/guides/extend.md works, and nothing gives it a leader."""

import pytest

from actors.checker.scenarios import Case, run_case
from actors.protocols.config import WorkloadConfig
from actors.simulation.system import System
from experiments.extras.checking import message_counts
from experiments.extras.teaching.playground import play, read_script
from tests.docs.pages import example
from tests.support.completion import run_until
from tests.support.own_protocols import load

EXAMPLE = example("Write a leaderless protocol")
NAME = "turns"


@pytest.fixture(autouse=True)
def _loaded(monkeypatch: pytest.MonkeyPatch) -> None:
    load(monkeypatch, NAME, EXAMPLE)


@pytest.mark.parametrize("replicas", [3, 5])
def test_the_example_passes_the_check_without_faults(replicas: int) -> None:
    for seed in range(1, 6):
        assert run_case(Case(seed, NAME, replicas, "none")).problems == []


@pytest.mark.parametrize("scenario", ["network", "crash", "full"])
def test_faults_block_the_example_but_it_stays_safe(scenario: str) -> None:
    outcomes = (run_case(Case(seed, NAME, 3, scenario)) for seed in range(1, 4))
    broken = {problem.partition(":")[0] for each in outcomes for problem in each.problems}
    assert broken == {"liveness"}


def test_every_host_serves_clients_and_none_leads() -> None:
    system = System(WorkloadConfig(protocol=NAME, replicas=5, clients=10))
    assert run_until(system, 100, 1.0)
    assert system.settle(1.0)
    assert system.verdict() == "ok"
    assert all(each.counts()["replies_out"] > 0 for each in system.replicas.values())
    assert not system.has_leader


def test_idle_owners_fill_their_instances_with_no_ops_that_are_not_executed() -> None:
    system = System(WorkloadConfig(protocol=NAME, clients=1, client_actors=1))
    assert run_until(system, 5, 1.0)
    assert system.settle(1.0)
    for replica in system.replicas.values():
        assert replica.executor.batches == system.completed < replica.status().decided


def test_the_example_keeps_nothing_of_decided_instances() -> None:
    system = System(WorkloadConfig(protocol=NAME, clients=2, client_actors=1))
    assert run_until(system, 20, 1.0)
    system.settle(1.0)
    system.world.run(0.1)
    assert all(
        vars(each)["values"] == vars(each)["voters"] == {} for each in system.replicas.values()
    )


def test_the_playground_and_the_count_of_messages_need_no_leader() -> None:
    assert play(NAME, read_script({"duration_ms": "10"}))["safety"] == "ok"
    assert message_counts.count(NAME, "all", 3).network_messages > 0
