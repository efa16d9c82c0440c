"""Each wrong program gets its own feedback, which is true of the replay at its moment."""

import re
from functools import cache
from unittest import mock

import pytest

from actors.checker import case_run
from actors.checker.scenarios import Case
from actors.protocols.messages import Accept, Propose
from experiments.extras.checking.case_options import read_case
from experiments.extras.teaching.exercises.judge import Verdict, judge
from experiments.extras.teaching.exercises.replay import Delivery, Replay
from experiments.extras.teaching.exercises.stalls import stalled_view
from experiments.extras.teaching.play_requests import read_recorded_case
from tests.experiments.extras.teaching.exercises.wrong_programs import wrong_program
from tests.support.mentions import numbers

STALLS = {
    "no acknowledgement": ("Store", r"batch 0\. Store reaches replicas 1 and 2, but no answer"),
    "counts itself": ("Stored", r"batch 0\. .*all backups have answered"),
    "off by one": ("Store", r"Replica 1 never executes batch 0, .* receives Store"),
    "timer fires once": ("Cop(y|ied)", r"is lost, .* never sent .* timer .* after 50 ms"),
    "ignores repeats": ("Copied", r"Copied from .* is lost, and a repeated Copy gets no answer"),
    "chain too short": ("Copy", r"Nobody sends batch 0 to replica 4"),
    "quorum of all": ("", r"which are a majority\. Replicas? .* crashed"),
    "no return": ("Accept", r"instance 0\. .* votes of replicas 0, 1 and 2, "),
    "only higher views": ("Propose", r"Propose reaches replicas 1 and 2, but no answer"),
    "never leads": ("PrepareOk", r"never leads it\. .* promises of replicas .* majority\.$"),
    "no Prepare": ("", r"never leads it\. Nobody sends Prepare to"),
}
"""The message at which the replay of each mistake opens, and the facts of its feedback."""


@cache
def judged(mistake: str) -> tuple[Verdict, Replay]:
    """Return the verdict on a wrong program and its replay. Stalls end early, to save time."""
    with mock.patch.object(case_run, "RECOVERY_DEADLINE_S", 1.5):
        verdict = judge(wrong_program(mistake))
        return verdict, Replay.of(read_case(verdict.play))


def at_the_moment(verdict: Verdict, replay: Replay) -> list[Delivery]:
    assert verdict.moment_ms
    return [each for each in replay.deliveries if 1e3 * each.at_s == verdict.moment_ms]


@pytest.mark.sampled(every=10, first=1)
@pytest.mark.parametrize("mistake", STALLS)
def test_a_stall_is_explained_and_opens_where_its_exchange_breaks_off(mistake: str) -> None:
    message, facts = STALLS[mistake]
    verdict, replay = judged(mistake)
    assert re.search(facts, verdict.reason)
    assert sum(bool(re.search(each, verdict.reason)) for _, each in STALLS.values()) == 1
    shown = at_the_moment(verdict, replay)
    assert not message or any(re.fullmatch(message, type(m.message).__name__) for m in shown)
    assert ("is lost" in verdict.reason) <= any(each.is_lost for each in shown)


@pytest.mark.system
def test_a_leader_that_waits_for_a_crashed_follower_is_shown_at_the_last_vote() -> None:
    with mock.patch.object(case_run, "RECOVERY_DEADLINE_S", 1.5):
        exercise = judge(wrong_program("quorum of all")).exercise
        replay = Replay.of(Case(2, exercise, 3, "crash"))
    reason, at_s = stalled_view(replay)
    assert re.search(r"votes of replicas 0 and 1, .* Replica 2 has crashed", reason)
    assert Accept in {type(each.message) for each in replay.deliveries if each.at_s == at_s}


@pytest.mark.parametrize("mistake", ["no acknowledgement", "no return", "only higher views"])
def test_a_mistake_that_needs_no_fault_is_shown_without_one(mistake: str) -> None:
    verdict, replay = judged(mistake)
    assert {"crash", "cut", "suspect"}.isdisjoint(event.verb for event in replay.events)
    assert "fault" not in verdict.reason


@pytest.mark.long
def test_a_small_quorum_is_shown_with_a_disjoint_one() -> None:
    """Two replicas are a quorum of three, but not of five."""
    verdict, replay = judged("quorum of two")
    voters, promisers, *_ = map(numbers, re.findall(r"\{.*?\}", verdict.reason))
    assert replay.hosts == 5
    assert min(len(voters), len(promisers)) >= 2
    assert set(voters).isdisjoint(promisers)
    assert {each.sender for each in at_the_moment(verdict, replay)} & {*voters, *promisers}
    instance = int(re.findall(r"instance (\d+)", verdict.reason)[0])
    proposals = [each.message for each in replay.deliveries if isinstance(each.message, Propose)]
    values = {each.value for each in proposals if each.instance == instance}
    assert len(values) > 1 or "can miss" in verdict.reason


def test_the_link_of_a_verdict_opens_at_its_moment() -> None:
    verdict = judge(wrong_program("off by one"))
    opened = read_recorded_case(verdict.play | {"t": f"{verdict.moment_ms:.3f}"}, "Mine")
    assert opened["time"] == pytest.approx(verdict.moment_ms, abs=0.001)
    assert opened["time"] in {row[6] for row in opened["plays"][0]["messages"]}, "as it arrives"
