"""Judges a student's file: runs test cases of `paxoscope check`, and explains the first failure.

It needs no files, processes and threads, so it also works in a browser. Cases have fixed seeds, so
the same file always gets the same verdict.
"""

import re
from collections import Counter
from typing import Any

import msgspec

from actors.checker.scenarios import Case, Outcome, run_case
from actors.protocols.types import ReplicaId
from actors.simulation.recording import Recording
from experiments.checking.case_options import case_settings
from experiments.checking.minimizing import minimize
from experiments.errors import brief
from experiments.teaching.exercises.catalogue import Exercise, find_exercise
from experiments.teaching.exercises.submission import Mistake, load

CASES = 30
"""Test cases that a file must pass."""

LOAD_MAX = 2.0
"""How often a host may send each batch if all must share the load. Small messages count, too."""


class Verdict(msgspec.Struct, frozen=True, kw_only=True):
    """The result of a file."""

    exercise: str = ""
    """The name of the exercise that the file is for; empty if that is unknown."""
    passed: bool = False
    reason: str = ""
    """What is wrong, in one sentence; empty if the file has passed."""
    line: int | None = None
    """The line of the file where it is wrong, if that is known."""
    cases: int = 0
    """Number of test cases, including the one that has failed."""
    play: dict[str, str] = {}
    """The settings of a link to the playground that show the failure; empty if there is none."""
    moment_ms: float | None = None
    """When it happens in that play, if it happens at a certain moment."""


def judge(source: str, name: str = "") -> Verdict:
    """Return the verdict on the text of a file. `find_exercise` says for which exercise it is.

    The protocol can then be played by the name of that exercise.
    """
    exercise = find_exercise(source, name)
    if exercise is None:
        advice = "name it after the exercise that it solves, or give --exercise"
        return failure(None, f"this file matches no exercise: {advice}")
    return judge_for(exercise, source)


def judge_for(exercise: Exercise, source: str) -> Verdict:
    """Return the verdict on the text of a file for an exercise."""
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
    """Return the verdict on a file that fails, with its reason as a sentence."""
    text = f"line {line}: {brief(reason)}" if line else brief(reason)
    sentence = f"{text[0].upper()}{text[1:].rstrip('.')}."
    name = exercise.name if exercise else ""
    return Verdict(exercise=name, reason=sentence, line=line, cases=cases, **play)


def judge_as_json(source: str, name: str = "") -> str:
    """Return the verdict as JSON."""
    return msgspec.json.encode(judge(source, name)).decode()


def _run_cases(exercise: Exercise) -> Verdict:
    """Run test cases until one fails."""
    for seed in range(CASES):
        replicas = exercise.hosts[seed % len(exercise.hosts)]
        scenario = exercise.scenarios[seed % len(exercise.scenarios)]
        case = Case(seed, exercise.name, replicas, scenario)
        recording = Recording() if exercise.shares_load else None
        outcome = run_case(case, recording=recording)
        if outcome.problems:
            return _explain(exercise, *minimize(case, outcome), cases=seed + 1)
        if recording and (reason := _overload(recording)):
            return failure(exercise, reason, cases=seed + 1, play=case_settings(case))
    return Verdict(exercise=exercise.name, passed=True, cases=CASES)


def _overload(recording: Recording) -> str:
    """Return which host sends too much to the others, or nothing."""
    sent: Counter[ReplicaId] = Counter()
    hosts = set()
    for each in recording.messages:
        if each.sender.role == each.receiver.role == "replica":
            sent[each.sender.number] += each.size
            hosts |= {each.sender.number, each.receiver.number}
    once = sum(sent.values()) / (len(hosts) - 1) if hosts else 0.0
    for host, size in sent.most_common(1):
        if size > LOAD_MAX * once:
            return f"replica {host} sends every batch {size / once:.0f} times"
    return ""


# --- Explaining a failure -----------------------------------------------------------------------

_KINDS = ("error", "specification", "durability", "agreement: position", "liveness", "")
"""Checkers whose results explain the most, in order. The empty one stands for all others."""

_WORDS = (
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
    (r"liveness: .*", "clients wait for replies forever, although all faults have ended"),
    (r"[\w ]+: (?:at [\d.]+ s, )?(.*)", r"\1"),
)
"""The violations of checkers, and their explanations for students. The first match counts."""


def _explain(exercise: Exercise, case: Case, outcome: Outcome, *, cases: int) -> Verdict:
    """Return the verdict for a case that fails."""
    found = (each for kind in _KINDS for each in outcome.problems if each.startswith(kind))
    problem = next(found)
    pattern, words = next(each for each in _WORDS if re.fullmatch(each[0], problem))
    place = re.search(rf"\({case.protocol}\.py:(\d+), in ", problem)
    moment = re.search(r"\bat ([\d.]+) s\b", problem)
    return failure(
        exercise,
        re.sub(pattern, words, problem),
        line=int(place[1]) if place else None,
        cases=cases,
        play=case_settings(case),
        moment_ms=1e3 * float(moment[1]) if moment else None,
    )
