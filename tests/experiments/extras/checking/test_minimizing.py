"""Making a failing test case smaller."""

from collections import Counter

import pytest

from actors.checker.scenarios import Case, Outcome
from experiments.extras.checking import minimizing


def test_a_failing_case_is_minimized(monkeypatch: pytest.MonkeyPatch) -> None:
    """The case fails only with fault 2 and at least 10 requests."""

    def broken(case: Case) -> Outcome:
        fails = 2 not in case.skipped_faults and case.requests >= 10
        return Outcome(["agreement: broken"] * fails, ["a", "b", "c", "d"], Counter())

    monkeypatch.setattr(minimizing, "run_case", broken)
    case = Case(1, "jpaxos", 3, "all", 50)
    smallest, outcome = minimizing.minimize(case, broken(case))
    assert outcome.problems == ["agreement: broken"]
    assert smallest.skipped_faults == {0, 1, 3}
    assert smallest.requests == 12


def test_minimizing_a_case_keeps_the_kind_of_failure(monkeypatch: pytest.MonkeyPatch) -> None:
    def broken(case: Case) -> Outcome:
        checker = "liveness" if case.skipped_faults else "agreement"
        return Outcome([f"{checker}: broken"], ["a", "b"], Counter())

    monkeypatch.setattr(minimizing, "run_case", broken)
    case = Case(1, "jpaxos", 3, "all", 1)
    assert minimizing.minimize(case, broken(case)) == (case, broken(case))


def test_a_violation_of_safety_never_shrinks_to_a_stall(monkeypatch: pytest.MonkeyPatch) -> None:
    """The case always stalls. Replicas disagree only without fault 0 and with fault 1."""

    def broken(case: Case) -> Outcome:
        disagree = case.skipped_faults & {0, 1} == {0}
        return Outcome([*["agreement: broken"] * disagree, "liveness: stuck"], [*"abc"], Counter())

    monkeypatch.setattr(minimizing, "run_case", broken)
    case = Case(1, "jpaxos", 3, "all", 1, frozenset({0}))
    smallest, outcome = minimizing.minimize(case, broken(case))
    assert (smallest.skipped_faults, outcome.problems[0]) == ({0, 2}, "agreement: broken")
