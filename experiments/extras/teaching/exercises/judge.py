"""Judges a student's solution of an exercise: runs test cases, and explains the first failure.

The cases are like those of `paxoscope check`. They have fixed seeds, so the same file always gets
the same verdict. The judge uses no files, processes or threads, so it also works in the
playground.
"""

from collections import Counter
from collections.abc import Iterator
from typing import Any

import msgspec

from actors.checker.scenarios import Case, run_case
from actors.protocols.types import ReplicaId
from actors.simulation.recording import Recording
from experiments.errors import brief
from experiments.extras.checking.case_options import case_settings
from experiments.extras.teaching.exercises.catalogue import Exercise, find_exercise
from experiments.extras.teaching.exercises.feedback import explain
from experiments.extras.teaching.exercises.submission import Mistake, load

CASES = 30
"""Test cases that a file must pass."""

LOAD_MAX = 2.0
"""How often a host may send each batch, in an exercise whose hosts must share the load.

The task allows one copy. The limit is higher because the bytes of small messages count, too.
"""


class Verdict(msgspec.Struct, frozen=True, kw_only=True):
    """The result of a file."""

    exercise: str = ""
    """The name of the exercise that the file is for; empty if that is unknown."""
    passed: bool = False
    reason: str = ""
    """What is wrong, in a few sentences; empty if the file has passed."""
    line: int | None = None
    """The line of the file where it is wrong, if that is known."""
    cases: int = 0
    """Number of test cases, including the one that has failed."""
    play: dict[str, str] = {}
    """The settings of a playground link that shows the failure; empty if there is none."""
    moment_ms: float | None = None
    """The simulated time of the failure in that run, if it happens at a certain moment."""


def judge(source: str, name: str = "") -> Verdict:
    """Return the verdict on a file's source. `find_exercise` identifies its exercise.

    The file's protocol stays registered under the exercise's name, so the playground can run it.
    """
    exercise = find_exercise(source, name)
    if exercise is None:
        advice = "name it after the exercise that it solves, or give --exercise"
        return failure(None, f"this file matches no exercise: {advice}")
    return judge_for(exercise, source)


def judge_for(exercise: Exercise, source: str) -> Verdict:
    """Return the verdict on a file's source for an exercise."""
    cases = 0
    try:
        submission = load(exercise, source)
        verdict = _run_cases(exercise)
        cases = verdict.cases
        submission.check_shared(source)
    except Mistake as mistake:
        return failure(exercise, str(mistake), line=mistake.line, cases=cases)
    return verdict


def failure(
    exercise: Exercise | None, reason: str, *, line: int | None = None, cases: int = 0, **play: Any
) -> Verdict:
    """Return the verdict on a file that fails, with its reason as a sentence.

    `play` holds the fields `play` and `moment_ms` of the verdict, if a run shows the failure.
    """
    text = f"line {line}: {brief(reason)}" if line else brief(reason)
    sentence = f"{text[0].upper()}{text[1:].rstrip('.')}."
    name = exercise.name if exercise else ""
    return Verdict(exercise=name, reason=sentence, line=line, cases=cases, **play)


def _run_cases(exercise: Exercise) -> Verdict:
    """Run test cases until one fails."""
    cases = _generate_cases(exercise)
    for case in cases:
        recording = Recording() if exercise.shares_load else None
        outcome = run_case(case, recording=recording)
        if outcome.problems:
            feedback = explain(exercise, case, outcome, later=cases)
            reason, at_s = feedback.finding
            return failure(
                exercise,
                reason,
                line=feedback.line,
                cases=feedback.case.seed + 1,  # Seeds count the cases from 0.
                play=case_settings(feedback.case),
                moment_ms=None if at_s is None else 1e3 * at_s,
            )
        if recording and (reason := _describe_overload(recording)):
            return failure(exercise, reason, cases=case.seed + 1, play=case_settings(case))
    return Verdict(exercise=exercise.name, passed=True, cases=CASES)


def _generate_cases(exercise: Exercise) -> Iterator[Case]:
    """Yield the test cases, which cycle through the exercise's cluster sizes and fault kinds."""
    for seed in range(CASES):
        replicas = exercise.hosts[seed % len(exercise.hosts)]
        scenario = exercise.scenarios[seed % len(exercise.scenarios)]
        yield Case(seed, exercise.name, replicas, scenario)


def _describe_overload(recording: Recording) -> str:
    """Return a reason to fail if a host sends each batch over `LOAD_MAX` times, or else ''."""
    bytes_by_sender: Counter[ReplicaId] = Counter()
    hosts = set()
    for record in recording.messages:
        if record.sender.role == record.receiver.role == "replica":
            bytes_by_sender[record.sender.number] += record.size
            hosts |= {record.sender.number, record.receiver.number}
    if not hosts:
        return ""
    # Every host but the leader receives each batch once, so the traffic is n - 1 copies of each.
    bytes_of_all_batches = bytes_by_sender.total() / (len(hosts) - 1)
    busiest, sent_bytes = bytes_by_sender.most_common(1)[0]
    if sent_bytes > LOAD_MAX * bytes_of_all_batches:
        return f"replica {busiest} sends every batch {sent_bytes / bytes_of_all_batches:.0f} times"
    return ""
