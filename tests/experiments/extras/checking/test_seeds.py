"""The cases of many seeds, and their result."""

import pytest

from actors.checker.scenarios import SCENARIOS, SCENARIOS_IN_TURN, Case, extra_scenarios
from actors.protocols.registry import replicated_protocols
from experiments.extras.checking import workers
from experiments.extras.checking.case_options import replay_command
from experiments.extras.checking.seeds import (
    CheckResult,
    cases,
    check_seeds,
    describe_coverage,
    scenario_of,
)
from experiments.terminal import Terminal
from tests.support.mentions import numbers


def test_each_seed_is_checked_with_every_protocol_and_size() -> None:
    found = list(cases(["jpaxos", "spaxos"], [3, 5], range(1, 3), "views"))
    assert [(case.seed, case.protocol, case.replicas) for case in found[:5]] == [
        (1, "jpaxos", 3),
        (1, "jpaxos", 5),
        (1, "spaxos", 3),
        (1, "spaxos", 5),
        (2, "jpaxos", 3),
    ]
    assert {case.scenario for case in found} == {"views"}


def test_all_scenarios_take_turns() -> None:
    """If drawn at random, only a fifth of the cases would have crashes and restarts."""
    number = len(SCENARIOS_IN_TURN)
    turns = [case.scenario for case in cases(["spaxos"], [5], range(2 * number), "all")]
    assert turns == [*SCENARIOS_IN_TURN, *extra_scenarios("spaxos")] * 2
    of_all = cases(replicated_protocols(), [5], range(number), "all")
    assert {case.scenario for case in of_all} == set(SCENARIOS) - {"all", "none"}


def test_a_protocol_runs_only_the_extra_scenarios_that_concern_it() -> None:
    common = {"unsynced", "promises", "checkpoints", "idle", "lasting"}
    common |= {"lagging", "transfers", "detours", "swarm", "limits"}
    groups = {"groups", "groups-restarts", "balancing", "successor"}
    raft = {"split-votes", "terms", "late-answers"}
    ids = {"out-of-sequence", "starved", "backlogs", "backlogs-idle", "fetches"}
    assert set(extra_scenarios("spaxos")) == common | ids
    assert set(extra_scenarios("jpaxos")) == common | groups
    assert set(extra_scenarios("raft")) == common | groups | raft
    assert set(extra_scenarios("mencius")) == common | {"skips", "fills", "revokers"}


def test_the_planned_number_of_cases_is_the_number_that_runs(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(
        workers, "results_of", lambda _, bundles, __: (CheckResult(len(each)) for each in bundles)
    )
    result = CheckResult()
    check_seeds((), (), range(1, 101), "all", address=None, console=Terminal(), into=result)
    assert result.cases == result.planned > 0


def test_a_seed_keeps_its_scenario() -> None:
    """Users have stored commands with `--seed` and without `--faults`."""
    found = [scenario_of(seed, "all") for seed in (0, 19, 20, 21, 4711)]
    assert found == ["network", "rivals", "plots-epoch", "network", "plots-epoch"]


def test_sizes_take_turns_too() -> None:
    """Each seed has two, and each scenario gets seven replicas now and then."""
    found = list(cases(["jpaxos"], [], range(8 * len(SCENARIOS_IN_TURN)), "all"))
    scenarios = (*SCENARIOS_IN_TURN, *extra_scenarios("jpaxos"))
    assert len(found) == 16 * len(scenarios)
    assert {case.scenario for case in found if case.replicas == 7} == set(scenarios)
    assert {case.replicas for case in found} == {3, 5, 7}


def test_the_general_generator_gets_an_eighth_of_the_cases_and_displaces_no_scenario() -> None:
    found = list(cases(["jpaxos"], [3, 5], range(3 * len(SCENARIOS_IN_TURN)), "all"))
    assert sum(case.scenario == "swarm" for case in found) > len(found) / 8
    assert len(set(found)) == len(found)
    for size in (3, 5):
        assert {case.scenario for case in found if case.replicas == size} >= {*SCENARIOS_IN_TURN}


def test_the_command_of_a_case_contains_all_its_settings() -> None:
    case = Case(7, "spaxos", 5, "full", 12, frozenset({3, 1}))
    assert replay_command(case) == (
        "paxoscope check --protocol spaxos --replicas 5 --faults full --seed 7 "
        "--requests 12 --without 1,3"
    )


def test_a_result_with_a_failure_is_false_and_shows_how_to_replay_it() -> None:
    case = Case(7, "spaxos", 3, "network")
    found = CheckResult(20, failures={case: ["agreement: two values", "liveness: no reply"]})
    assert CheckResult(20)
    assert not found
    summary, failure, replay = repr(found).splitlines()
    assert summary == "20 cases, 1 failure"
    assert failure.endswith("seed 7: agreement: two values")
    assert replay.endswith(replay_command(case))


def test_coverage_names_what_happened_and_what_never_did() -> None:
    seen, unseen = describe_coverage({"requests": 120, "crashes": 1, "restarts": 0, "internal": 7})
    assert numbers(seen) == [120, 1]
    assert ("restarts" in unseen, "crashes" in unseen) == (True, False)
