"""The worst violation comes first, and has a short proof."""

import pickle
from dataclasses import replace

import pytest

from actors.checker import case_run
from actors.checker.checkers import check_all
from actors.checker.recorded_service import RecordedService
from actors.checker.scenarios import Case, run_case
from actors.checker.violations import Fact, Violation, checker_of, proof_of, worst_first
from actors.protocols.paxos.replicated_log import ReplicatedLog
from actors.simulation.system import System
from tests.support.mentions import mentions
from tests.support.protocols.histories import BAD, correct_history, with_logs, with_wrong_decision


def test_safety_comes_before_errors_liveness_and_memory() -> None:
    found = ["memory: a", "liveness: b", "error: c", "state: d", "leadership: e", "agreement: f"]
    assert [each[-1] for each in worst_first(found)] == [*"dfcbea"]


def test_a_violation_is_its_line_and_reaches_another_process_with_its_proof() -> None:
    first, second = Fact(1.0, "a"), Fact(2.0, "b", 0)
    sent = pickle.dumps(Violation("state: wrong", [second, first, second]))
    received = pickle.loads(sent)  # noqa: S301 - our own.
    assert (received, proof_of(received)) == ("state: wrong", (first, second))


def proven(name: str) -> list[str]:
    """Return the violations of a history with an error, whose executions have times."""
    history = BAD[name][0](correct_history())
    return check_all(with_logs(history, lambda each: replace(each, times_s=each.moments)))


def test_the_proof_of_a_disagreement_is_what_both_replicas_execute_there() -> None:
    (violation,) = proven("two swapped at one replica")
    assert [mentions(fact.text) for fact in proof_of(violation)] == [
        {"replica 0", "request 3", "client 1"},
        {"replica 1", "request 3", "client 0"},
    ]


def test_the_proof_of_a_wrong_decision_is_the_votes_of_its_instance() -> None:
    (violation,) = check_all(with_wrong_decision(correct_history()))
    *votes, decision = proof_of(violation)
    assert [vote.host for vote in votes] == [0, 1, 2]
    assert (decision.at_s, decision.host) == (2.0, 1)


@pytest.mark.parametrize("name", BAD)
def test_a_proof_is_short(name: str) -> None:
    for violation in proven(name):
        is_malformed = checker_of(violation) == "validity"  # One event, which its line names.
        assert is_malformed or proof_of(violation), violation
        assert len(proof_of(violation)) <= 6


def test_a_replica_that_only_lags_violates_liveness_and_not_safety(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    _stall_replica_2(monkeypatch)
    problems = run_case(Case(1, "jpaxos", 3, "none")).problems
    assert set(map(checker_of, problems)) == {"liveness"}
    assert proof_of(problems[0])


def _stall_replica_2(monkeypatch: pytest.MonkeyPatch) -> None:
    take_decided = ReplicatedLog.take_decided
    monkeypatch.setattr(
        ReplicatedLog,
        "take_decided",
        lambda self: iter(()) if self._me == 2 else take_decided(self),
    )
    monkeypatch.setattr(case_run, "RECOVERY_DEADLINE_S", 0.2)


def test_a_stall_does_not_hide_a_wrong_state(monkeypatch: pytest.MonkeyPatch) -> None:
    _stall_replica_2(monkeypatch)
    monkeypatch.setattr(RecordedService, "state", lambda _: b"wrong")
    problems = run_case(Case(1, "jpaxos", 3, "none")).problems
    assert [*dict.fromkeys(map(checker_of, problems))] == ["state", "liveness"]


def test_a_stall_does_not_hide_different_digests(monkeypatch: pytest.MonkeyPatch) -> None:
    _stall_replica_2(monkeypatch)
    summaries = System.execution_summaries
    monkeypatch.setattr(
        System,
        "execution_summaries",
        lambda self: [replace(each, digests={1: (each.host, 0)}) for each in summaries(self)],
    )
    problems = run_case(Case(1, "jpaxos", 3, "none")).problems
    assert [*map(checker_of, problems)] == ["verdict", "liveness"]
