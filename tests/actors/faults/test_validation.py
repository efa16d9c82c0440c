"""Tests of the validation of fault schedules against the settings of a system."""

import re
from typing import get_args

import pytest

from actors.protocols.config import CrashModel
from tests.support.fault_schedules import problems
from tests.support.mentions import numbers

IMPOSSIBLE = {
    "2 kill host 3": "host 3 must be from 0 to 2",
    "2 pause replica 3": "replica 3 must be from 0 to 2",
    "2 kill coordinator 3": "coordinator 3 must be from 0 to 2",
    "2 kill client_actor 2": "client_actor 2 must be from 0 to 1",
    "2 cut host 0 from host 3": "host 3 must be from 0 to 2",
    "2 slow host 0 to host 3 by 1ms": "host 3 must be from 0 to 2",
    "10 heal": "duration_s = 10",
}


@pytest.mark.parametrize(
    "words", ["5 kill host leader; 2 kill it", "1 heal; +1 kill host 1; 1.5 kill it"]
)
def test_it_must_have_a_target_when_an_event_is_due(words: str) -> None:
    [problem] = problems(words)
    assert re.search(r"kill it\): .*`it`.*\+", problem)


@pytest.mark.parametrize(("words", "reason"), IMPOSSIBLE.items(), ids=IMPOSSIBLE)
def test_impossible_faults_are_refused(words: str, reason: str) -> None:
    [problem] = problems(words)
    assert problem.startswith(f"event 1 ({words}): ")
    assert reason in problem


@pytest.mark.parametrize(
    "words",
    [
        "1 kill host 1; 2 restart host 1",
        "1 kill host leader; 2 restart host 1",
        "1 kill host 1; +1 restart replica 1",
        "1 kill replica 1; +1 restart host 1",
        "3 restart host 1; 1 kill host 1",
        "1 kill host 1; +1 heal; +1 restart it",
        "1 every 2 pause client_actor 1; +1 resume it",
        "1 kill host leader; 2 restart it",
        "1 kill host leader; 1 cut host 0 from it",
        "1 every 1 pause host leader; 1.5 every 1 resume it",
    ],
)
def test_possible_faults_are_accepted(words: str) -> None:
    assert problems(words) == []


def test_a_relative_time_counts_from_the_previous_event() -> None:
    assert problems("4 heal; +3 heal; +2.9 heal") == []
    [problem] = problems("4 heal; +3 heal; +3 heal")
    assert re.match(r"event 3 \(\+3 heal\): .*duration_s = 10", problem)


def test_a_protocol_without_coordinators_refuses_their_faults() -> None:
    assert problems("2 kill coordinator leader", has_coordinators=False) == [
        "event 1 (2 kill coordinator leader): this protocol has no coordinator"
    ]


def test_a_single_replica_has_no_follower() -> None:
    assert problems("2 suspect replica follower; 3 kill host 1", replicas=1) == [
        "event 1 (2 suspect replica follower): a single replica has no follower",
        "event 2 (3 kill host 1): host 1 must be 0",
    ]


@pytest.mark.parametrize("crash_model", get_args(CrashModel))
@pytest.mark.parametrize("part", ["host", "replica", "coordinator"])
def test_restarts_need_a_crash_model_with_a_journal(crash_model: CrashModel, part: str) -> None:
    words = f"1 kill {part} 1; +1 restart it"
    refusal = r'event 2 \(\+1 restart it\): .*crash_model = "epoch" or "full"'
    found = [bool(re.match(refusal, each)) for each in problems(words, crash_model=crash_model)]
    assert found == ([True] if crash_model == "crash_stop" else [])


@pytest.mark.parametrize(
    "words",
    ["0 every 0.005 heal", "0 every 5e-324 heal", "0 every 0.02 heal; +0.1 heal; +0.1 heal"],
)
def test_too_many_occurrences_are_refused(words: str) -> None:
    assert problems(words) == ["must be at most 1,000 faults; repeat them less often"]


# --- Ray nodes ------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "words",
    [
        "5 kill node 2",
        "5 kill node leader; +1 kill it",
        "5 kill host 2; +1 kill node 2",
        "2 kill host 1; +1 restart it; 8 kill node 1",
        "2 kill host 2; +1 restart it; 6 kill node 1",
        "1 kill coordinator 0; 2 kill client_actor 0; 3 kill node 1",
    ],
)
def test_nodes_may_be_killed_while_a_majority_remains(words: str) -> None:
    assert problems(words) == []


@pytest.mark.parametrize(
    ("words", "lost"),
    [
        ("5 kill node 1; 6 kill node 2", 2),
        ("2 kill node leader; 6 kill node leader", 2),
        ("2 every 3 kill node leader", 3),
        ("2 kill host 0; 6 kill node 1", 2),
        ("2 cut host 0; +1 kill it; 6 kill node 1", 2),
    ],
)
def test_killing_a_majority_permanently_is_refused(words: str, lost: int) -> None:
    [problem] = problems(words)
    assert numbers(problem) == [lost, 3, 1], "the hosts that stay down, all, and those that may"
    assert problems(words, replicas=9) == []


def test_under_crash_stop_killed_hosts_never_return() -> None:
    words = "2 kill host 2; 6 kill node 1"
    [problem] = problems(words, crash_model="crash_stop")
    assert numbers(problem) == [2, 3, 1]


def test_a_restart_on_a_killed_node_is_refused() -> None:
    words = "2 kill node 1; +3 restart host 1"
    [problem] = problems(words)
    assert re.search("restart host 1.* node", problem)
