"""Turns a failed test case into feedback: what goes wrong, in a student's terms, and when."""

import re
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from actors.checker.scenarios import Case, Outcome, run_case
from actors.checker.violations import Severity, proof_of, severity
from experiments.checking.minimizing import minimize
from experiments.teaching.exercises.catalogue import Exercise
from experiments.teaching.exercises.disjoint_quorums import find_disjoint_quorums
from experiments.teaching.exercises.replay import Finding, Replay
from experiments.teaching.exercises.stalls import stalled_batch, stalled_view

_EXPLANATIONS = (
    (r"error: .*\bMemoryError\b.*", "the code needs too much memory"),
    (r"error: .*?(\w+Error\b.*) \(.*", r"\1"),
    (
        r"specification: at .*, (replica \d+) (?:learns|treats) .*instance (\d+).* chosen.*",
        r"\1 executes instance \2 before a quorum has accepted its batch",
    ),
    (
        r"specification: at .*, (replica \d+) proposes a new value in instance (\d+) .*",
        r"\1 proposes a new batch in instance \2, although an earlier one may be chosen",
    ),
    (
        r"specification: at .*, (replica \d+) proposes in view (\d+), although .*",
        r"\1 proposes in view \2 before a quorum has promised that view (phase 1)",
    ),
    (
        r"durability: (request .*), acknowledged at .* that (replica \d+) has executed",
        r"\2 has not executed \1, although the client has its reply",
    ),
    (r"agreement: position (\d+): (.*), (.*)", r"after \1 requests, \2, but \3"),
    (r"[\w ]+: (?:at [\d.]+ s, )?(.*)", r"\1"),
)
"""The violations of checkers, and their explanations for students. The first match counts."""


class Feedback(NamedTuple):
    """A finding, the case whose replay shows it, and the line of the file if that is known."""

    case: Case
    finding: Finding
    line: int | None = None


def explain(exercise: Exercise, case: Case, outcome: Outcome, later: Iterable[Case]) -> Feedback:
    """Return the feedback on a failed case. One of the `later` cases may show its cause better."""
    worst = severity(outcome.problems[0])
    if worst is Severity.LIVENESS and (
        feedback := _explain_stall(exercise, case, len(outcome.faults))
    ):
        return feedback
    if worst is Severity.SAFETY and "is_quorum" in exercise.methods:
        alike = [other for other in later if other.replicas == case.replicas]
        if feedback := _explain_by_quorums([case, *alike]):
            return feedback
    case, outcome = minimize(case, outcome)
    problem = _cause(outcome.problems, case.protocol)
    proof = proof_of(problem)
    finding = Finding(_for_students(problem), proof[-1].at_s if proof else None)
    return Feedback(case, finding, _line(problem, case.protocol))


def _for_students(problem: str) -> str:
    """Return a violation that a checker reports in the terms of the exercises."""
    return next(
        re.sub(pattern, explanation, problem)
        for pattern, explanation in _EXPLANATIONS
        if re.fullmatch(pattern, problem)
    )


def _explain_stall(exercise: Exercise, case: Case, faults: int) -> Feedback | None:
    """Explain a stall, without faults if it needs none. Minimizing it further would take long."""
    # The exercises that replace a method run Paxos. The others have a fixed leader.
    find = stalled_view if exercise.methods else stalled_batch
    without_faults = case._replace(skipped_faults=frozenset(range(faults)))
    for variant in (without_faults, case):
        replay = Replay.of(variant)
        if replay.problems and (finding := find(replay)):
            return Feedback(variant, finding)
    return None


def _cause(problems: Sequence[str], protocol: str) -> str:
    """Return the violation that explains most: an error in the file, or the first wrong step."""
    errors = (problem for problem in problems if _line(problem, protocol))
    steps = (problem for problem in problems if problem.startswith("specification"))
    return next(errors, None) or next(steps, problems[0])


def _line(problem: str, protocol: str) -> int | None:
    place = re.search(rf"\({protocol}\.py:(\d+), in ", problem)
    return int(place[1]) if place else None


def _explain_by_quorums(cases: Sequence[Case]) -> Feedback | None:
    """Search for two quorums that lose a chosen batch, or else for two that might."""
    harmless = None
    for case in cases:
        pair = find_disjoint_quorums(Replay.of(case))
        if pair and pair.is_overwritten:
            smallest, _ = minimize(case, run_case(case))
            simpler = find_disjoint_quorums(Replay.of(smallest))
            if simpler and simpler.is_overwritten:
                return Feedback(smallest, simpler.finding)
            return Feedback(case, pair.finding)
        if pair and not harmless:
            harmless = Feedback(case, pair.finding)
    return harmless
