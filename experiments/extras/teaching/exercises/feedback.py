"""Turns a failed test case into feedback: what goes wrong, in a student's terms, and when.

The checkers of a test case report each violation, or *problem*, as a line of the form
"checker: details". `explain` tries three explanations in turn:

1. If the run stalls, it names the message that a replica waits for.
2. If the student has defined the quorums and safety is violated, it names two disjoint quorums.
3. Otherwise, it minimizes the case and rewords the problem that says most about the cause.
"""

import re
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from actors.checker.scenarios import Case, Outcome, run_case
from actors.checker.violations import Severity, proof_of, severity
from experiments.extras.checking.minimizing import minimize
from experiments.extras.teaching.exercises.catalogue import Exercise
from experiments.extras.teaching.exercises.disjoint_quorums import find_disjoint_quorums
from experiments.extras.teaching.exercises.replay import Finding, Replay
from experiments.extras.teaching.exercises.stalls import stalled_batch, stalled_view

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
"""Pairs of a problem pattern and its message for students. The first match counts."""


class Feedback(NamedTuple):
    """A finding, the case whose replay shows it, and the line of the file if that is known."""

    case: Case
    finding: Finding
    line: int | None = None


def explain(exercise: Exercise, case: Case, outcome: Outcome, later: Iterable[Case]) -> Feedback:
    """Return the feedback on a failed case. One of the `later` cases may show its cause better."""
    worst = severity(outcome.problems[0])
    if worst is Severity.LIVENESS:
        feedback = _explain_stall(exercise, case, len(outcome.faults))
        if feedback:
            return feedback
    if worst is Severity.SAFETY and "is_quorum" in exercise.methods:
        cases_of_same_size = [other for other in later if other.replicas == case.replicas]
        if feedback := _explain_by_quorums([case, *cases_of_same_size]):
            return feedback
    case, outcome = minimize(case, outcome)
    problem = _most_telling_problem(outcome.problems, case.protocol)
    proof = proof_of(problem)  # The events that prove the violation.
    finding = Finding(_reword_for_students(problem), proof[-1].at_s if proof else None)
    return Feedback(case, finding, _line_in_student_file(problem, case.protocol))


def _reword_for_students(problem: str) -> str:
    """Restate a checker's violation in the terms of the exercises."""
    return next(
        re.sub(pattern, explanation, problem)
        for pattern, explanation in _EXPLANATIONS
        if re.fullmatch(pattern, problem)
    )


def _explain_stall(exercise: Exercise, case: Case, fault_count: int) -> Feedback | None:
    """Explain a stall, in a run without faults if that fails too. Minimizing would take long."""
    # The exercises that replace a method run Paxos. The others have a fixed leader.
    find_stall = stalled_view if exercise.methods else stalled_batch
    without_faults = case._replace(skipped_faults=frozenset(range(fault_count)))
    for variant in (without_faults, case):
        replay = Replay.of(variant)
        if replay.problems and (finding := find_stall(replay)):
            return Feedback(variant, finding)
    return None


def _most_telling_problem(problems: Sequence[str], protocol: str) -> str:
    """Return the violation that explains most: an error in the file, or the first wrong step."""
    errors = (problem for problem in problems if _line_in_student_file(problem, protocol))
    # The checker "specification" reports steps that break a rule of the protocol.
    wrong_steps = (problem for problem in problems if problem.startswith("specification"))
    return next(errors, None) or next(wrong_steps, problems[0])


def _line_in_student_file(problem: str, protocol: str) -> int | None:
    """Return the line of the student's file that a problem names, if it reports an exception."""
    place = re.search(rf"\({protocol}\.py:(\d+), in ", problem)
    return int(place[1]) if place else None


def _explain_by_quorums(cases: Sequence[Case]) -> Feedback | None:
    """Find disjoint quorums that overwrite a chosen batch, or else the first disjoint ones."""
    fallback = None
    for case in cases:
        pair = find_disjoint_quorums(Replay.of(case))
        if pair and pair.is_overwritten:
            minimized_case, _ = minimize(case, run_case(case))
            minimized_pair = find_disjoint_quorums(Replay.of(minimized_case))
            if minimized_pair and minimized_pair.is_overwritten:
                return Feedback(minimized_case, minimized_pair.finding)
            return Feedback(case, pair.finding)
        if pair and not fallback:
            fallback = Feedback(case, pair.finding)
    return fallback
