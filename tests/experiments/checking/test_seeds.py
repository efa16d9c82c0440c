"""The cases of many seeds, and their result."""

from actors.checker.scenarios import EXTRA_SCENARIOS, SCENARIOS, SCENARIOS_IN_TURN, Case
from experiments.checking.replaying import replay_command
from experiments.checking.seeds import CheckResult, cases, scenario_of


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
    """If drawn at random, only a fifth of the cases had crashes and restarts."""
    number = len(SCENARIOS_IN_TURN)
    turns = [case.scenario for case in cases(["spaxos"], [5], range(2 * number), "all")]
    assert set(turns) == set(SCENARIOS) - {"all", "none"}
    assert turns == [*SCENARIOS_IN_TURN, *EXTRA_SCENARIOS] * 2


def test_a_seed_keeps_its_scenario() -> None:
    """Users have stored commands with `--seed` and without `--faults`."""
    found = [scenario_of(seed, "all") for seed in (0, 19, 20, 21, 4711)]
    assert found == ["network", "rivals", "plots-epoch", "network", "plots-epoch"]


def test_sizes_take_turns_too() -> None:
    """Each seed has two, and each scenario gets seven replicas now and then."""
    found = list(cases(["jpaxos"], [], range(8 * len(SCENARIOS_IN_TURN)), "all"))
    scenarios = (*SCENARIOS_IN_TURN, *EXTRA_SCENARIOS)
    assert len(found) == 16 * len(scenarios)
    assert {case.scenario for case in found if case.replicas == 7} == set(scenarios)
    assert {case.replicas for case in found} == {3, 5, 7}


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
