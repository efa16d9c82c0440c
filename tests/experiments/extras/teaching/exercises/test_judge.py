"""The judge finds what is wrong with the file of each exercise, and accepts its solution."""

import re
import subprocess
import sys

import pytest

from actors.checker.scenarios import Case, run_case
from experiments.extras.checking.case_options import read_case
from experiments.extras.teaching.exercises.catalogue import EXERCISES, Exercise, find_exercise
from experiments.extras.teaching.exercises.judge import CASES, Verdict, judge
from tests.experiments.extras.teaching.exercises.solutions import solution
from tests.support.mentions import mentions

PROMISED = {
    "forgetful_backup": r"Replica \d never executes batch 0\b.* replies",
    "lost_message": "wait.* forever",
    "small_quorum": r"quorums \{.*\} and \{.*\} do not intersect",
    "hasty_leader": r"view \d+ .*phase 1|new batch in instance \d+.* chosen",
    "wrong_choice": r"proposes .*instance \d+.* chosen",
    "late_message": r"accepts .*view \d+ .*promising view \d+",
    "early_answer": r"executes instance \d+ .*quorum",
    "busy_leader": "Replica 0 .* 4 times",
}
"""What each file does wrong, as a pattern of the facts in its verdict."""

each_exercise = pytest.mark.parametrize("exercise", EXERCISES, ids=lambda each: each.name)


@pytest.mark.system
@each_exercise
@pytest.mark.sampled(every=5, first=4)
def test_a_file_with_a_gap_fails_as_its_text_says(exercise: Exercise) -> None:
    verdict = judge(exercise.source)
    assert (verdict.exercise, verdict.passed) == (exercise.name, False)
    assert re.search(PROMISED[exercise.name], verdict.reason)


@pytest.mark.system
@each_exercise
@pytest.mark.sampled(every=5, first=3)
def test_its_solution_passes_all_cases(exercise: Exercise) -> None:
    assert judge(solution(exercise)) == Verdict(exercise=exercise.name, passed=True, cases=CASES)


def test_no_other_exercise_shows_how_a_backup_executes_a_batch() -> None:
    assert [each.name for each in EXERCISES if "execute(" in each.source] == ["forgetful_backup"]


def test_the_first_exercise_cannot_import_its_solution_as_later_ones_do() -> None:
    verdict = judge(find("lost_message").source, "forgetful_backup")
    assert (verdict.passed, "primary_backup" in verdict.reason) == (False, True)


@pytest.mark.long
def test_the_play_of_a_verdict_shows_the_failure_at_its_moment() -> None:
    verdict = judge(find("late_message").source)
    problems = run_case(read_case(verdict.play)).problems
    assert verdict.moment_ms is not None
    assert any(f"at {verdict.moment_ms / 1e3:.6f} s" in problem for problem in problems)


@pytest.mark.long
def test_the_same_file_gets_the_same_verdict() -> None:
    assert judge(find("wrong_choice").source) == judge(find("wrong_choice").source)


@pytest.mark.long
def test_two_groups_that_never_decide_are_no_solution_either() -> None:
    text = find("small_quorum").source.replace("len(self.others) / 2", "len(self.others) + 1")
    assert re.search(PROMISED["lost_message"], judge(text).reason)


def test_the_judge_needs_only_packages_that_browsers_have() -> None:
    code = (
        "import sys\n"
        "for name in ('pandas', 'psutil', 'pyarrow', 'ray', 'rich', 'multiprocessing'):\n"
        "    sys.modules[name] = None\n"
        "from experiments.extras.teaching.exercises.judge import judge\n"
        "print(judge('', 'small_quorum'))"
    )
    shown = subprocess.run([sys.executable, "-c", code], capture_output=True, check=True, text=True)
    assert "is_quorum" in shown.stdout


@pytest.mark.parametrize(
    "scenario", ["none", "network", "crash", "views", "full", "slow", "rivals", "tight"]
)
@pytest.mark.long
def test_the_paxos_of_the_exercises_tolerates_faults(scenario: str) -> None:
    """All exercises about elections inherit from it."""
    judge(solution(find("early_answer")))  # Makes it known.
    for seed, replicas in ((100, 3), (101, 5), (102, 3)):
        assert run_case(Case(seed, "early_answer", replicas, scenario)).problems == []


# --- Mistakes in files --------------------------------------------------------------------------

RULE = "return replicas >= len(self.others) / 2"


@pytest.mark.parametrize(
    ("rule", "reason"),
    [
        ("return (", "'(' was never closed"),
        ("return {}[replicas]", "KeyError"),
        ("return replicas > self.half", "AttributeError: 'Replica' object has no attribute 'half'"),
        ("import os", " os"),
        ("return eval('True')", " eval"),
        ("return super().is_quorum(replicas)", "base class"),
    ],
)
def test_a_mistake_is_explained_with_its_line(rule: str, reason: str) -> None:
    text = find("small_quorum").source
    line = text.partition(RULE)[0].count("\n") + 1
    verdict = judge(text.replace(RULE, rule))
    assert (verdict.line, mentions(verdict.reason)) == (line, {f"line {line}"})
    assert reason in verdict.reason


@pytest.mark.long
def test_replicas_that_share_memory_are_found() -> None:
    text = solution(find("forgetful_backup"))
    cheat = text.replace("class Replica(", "SEEN = []\n\n\nclass Replica(").replace(
        "case Stored(number):", "case Stored(number):\n                SEEN.append(number)"
    )
    verdict = judge(cheat)
    assert not verdict.passed
    assert "self.SEEN" in verdict.reason


def test_a_file_is_for_the_exercise_that_it_names() -> None:
    text = 'PROTOCOL = Protocol("late_message", "exercise 6", Replica)'
    assert find_exercise(text, "homework_3") is find("late_message")
    assert find_exercise("", "anna_late_message_2") is find("late_message")
    assert find_exercise(text, "small_quorum") is find("small_quorum")
    unknown = judge("print('hello')")
    assert (unknown.exercise, unknown.passed) == ("", False)
    assert "no exercise" in unknown.reason


def find(name: str) -> Exercise:
    """Return an exercise by its name."""
    found = find_exercise("", name)
    assert found is not None
    return found
