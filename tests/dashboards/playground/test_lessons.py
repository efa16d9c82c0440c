"""Each lesson of the playground shows what it promises, in virtual time."""

from collections.abc import Mapping
from typing import Any

import pytest

from actors.simulation.recording import ReplicaState
from dashboards.playground.lessons import LESSONS
from experiments.teaching.playground import play, read_script
from tests.support.mentions import mentions, numbers

Play = Mapping[str, Any]


def lesson(key: str, protocol: str = "jpaxos") -> Play:
    (found,) = [each for each in LESSONS if each.key == key]
    return play(protocol, read_script({name: str(value) for name, value in found.script.items()}))


def states(a_play: Play, at_ms: float) -> dict[int, ReplicaState]:
    """Return the states of the hosts that are up."""
    latest = {host: state for at, host, state in a_play["states"] if at <= at_ms}
    return {host: state for host, state in latest.items() if state is not None}


def leaders(a_play: Play, at_ms: float) -> set[int]:
    return {host for host, state in states(a_play, at_ms).items() if state.is_leader}


def replies(a_play: Play, from_ms: float, to_ms: float) -> int:
    return sum(from_ms < at <= to_ms for at, _ in a_play["completed"])


def fault_ms(a_play: Play, verb: str) -> list[float]:
    return [at for at, event, *_ in a_play["faults"] if event == verb]


def story(a_play: Play, at_ms: float) -> str:
    """Return what the story says at this time."""
    return str(dict(a_play["story"])[at_ms])


def elected_ms(a_play: Play, host: int) -> float:
    return float(min(at for at, *_ in a_play["states"] if host in leaders(a_play, at)))


@pytest.mark.parametrize("each", LESSONS, ids=lambda each: each.name)
def test_every_lesson_ends_with_replicas_that_agree(each: Any) -> None:
    for protocol in each.script.get("protocols", "jpaxos,spaxos").split(","):
        assert lesson(each.key, protocol)["safety"] == "ok"


def test_work_goes_on_after_two_of_five_crashes_and_stops_after_the_third() -> None:
    a_play = lesson("majority")
    _, second, third = fault_ms(a_play, "kill")
    (restart,) = fault_ms(a_play, "restart")
    assert replies(a_play, second, third) > 0
    assert replies(a_play, third + 2, restart) == 0
    (waiting,) = states(a_play, restart - 1)[0].accepted
    assert (waiting.votes.bit_count(), a_play["votes_needed"]) == (2, 3)
    assert replies(a_play, restart, 1e9) > 0
    assert numbers(story(a_play, third)) == [2, 3, 5, 2], "host 2; a quorum is 3 of 5; 2 remain"


def test_a_leader_that_is_cut_off_proposes_in_vain_while_another_decides() -> None:
    a_play = lesson("two-leaders")
    (cut,), (heal,) = fault_ms(a_play, "cut"), fault_ms(a_play, "heal")
    before, after = states(a_play, cut + 2), states(a_play, heal)
    assert leaders(a_play, heal) == {0, 1}
    assert after[0].first_undecided == before[0].first_undecided
    assert [each.votes for each in after[0].accepted] == [0b1] * len(after[0].accepted) != []
    assert after[1].first_undecided > after[0].first_undecided + 3
    assert leaders(a_play, heal + 10) == {1}
    both = mentions(story(a_play, elected_ms(a_play, 1)))
    assert both >= {"host 0", "ballot 0", "host 1", "ballot 1"}
    stepped_down, _ = a_play["story"][-1]
    assert heal < stepped_down
    assert mentions(story(a_play, stepped_down)) == {"host 0", "ballot 1"}


def test_late_proposals_of_the_old_leader_are_refused_after_the_election() -> None:
    a_play = lesson("late")
    elected = elected_ms(a_play, 1)
    refused = [a_play["messages"][number - a_play["first"]] for number in a_play["refused"]]
    assert {message[1] for message in refused} == {"replica-1", "replica-2"}
    for sender, receiver, kind, _, sent, _, arrived, instance, view in refused:
        assert (sender, kind, view) == ("replica-0", "Propose", 0)
        assert sent < elected < arrived
        assert mentions(story(a_play, arrived)) == {"host 0", "host 1", "host 2", "ballot 1"}
        known = states(a_play, arrived)[int(receiver[-1])]
        assert instance < known.first_undecided, "something else was decided there"


def test_two_candidates_preempt_each_other_until_one_waits() -> None:
    a_play = lesson("candidates")
    first, second, third, *_ = fault_ms(a_play, "suspect")
    elected = elected_ms(a_play, 1)
    assert mentions(story(a_play, first)) == {"host 1", "phase 1", "ballot 1"}
    assert numbers(story(a_play, second)) == [2, 2, 1, 1], "host 2 and its ballot, then host 1"
    assert numbers(story(a_play, third)) == [1, 4, 2, 2]
    assert numbers(story(a_play, elected)) == [13, 1, 9], "the ballot, its leader, the attempts"
    views = [state.view for at, _, state in a_play["states"] if state and first < at < elected]
    assert len(set(views)) >= 8
    assert not any(leaders(a_play, at) for at, *_ in a_play["states"] if first < at < elected)
    assert leaders(a_play, elected) == {1}
    assert replies(a_play, elected, 1e9) > 0


def test_a_request_survives_that_a_majority_accepted_and_nobody_knew_to_be_decided() -> None:
    a_play = lesson("survivor")
    (crash,) = fault_ms(a_play, "kill")
    before = states(a_play, crash - 0.1)
    instance = before[0].first_undecided
    accepted = [each.accepted[0].instance for each in before.values() if each.accepted]
    assert accepted == [instance] * 5, "all have accepted it, none knows that it is decided"
    elected = elected_ms(a_play, 1)
    assert mentions(story(a_play, elected)) >= {f"instance {instance}", "phase 2"}
    assert states(a_play, elected)[1].accepted[0].instance == instance
    assert states(a_play, elected + 5)[1].first_undecided > instance


@pytest.mark.parametrize(
    ("protocol", "found", "decided"),
    [("raft", "entry 2", "committed"), ("jpaxos", "instance 2", "chosen")],
)
def test_a_new_leader_of_raft_counts_votes_only_for_its_own_entry(
    protocol: str, found: str, decided: str
) -> None:
    a_play = lesson("raft", protocol)
    (crash,) = fault_ms(a_play, "kill")
    before = states(a_play, crash - 0.1)
    ends = {host: state.accepted[-1].instance for host, state in before.items()}
    assert ends == {0: 2, 1: 1, 2: 2, 3: 2, 4: 2}, "host 1 has missed the last request"
    (host,), is_raft = leaders(a_play, a_play["duration_ms"]), protocol == "raft"
    assert (host == 1) != is_raft, "only Paxos elects a host with an older log"
    elected = elected_ms(a_play, host)
    assert found in mentions(story(a_play, elected))
    leader = states(a_play, elected)[host]
    in_own_view = {each.instance: each.view == leader.view for each in leader.accepted}
    assert in_own_view == ({2: False, 3: True} if is_raft else {2: True})
    end = leader.accepted[-1].instance + 1
    at, told = next(moment for moment in a_play["story"] if moment[0] > elected)
    assert states(a_play, at)[host].first_undecided == end
    assert (mentions(told), decided in told, "no-op" in told) == ({found}, True, is_raft)
    assert len(a_play["empty"]) == (4 if is_raft else 0), "one for each other host"


def test_a_restarted_leader_does_not_take_the_lead_back() -> None:
    """It used to, after 4 ms, and readers took that for a rule."""
    for protocol in ("jpaxos", "spaxos"):
        a_play = lesson("3", protocol)
        (restart,) = fault_ms(a_play, "restart")
        assert leaders(a_play, restart) == leaders(a_play, a_play["duration_ms"]) == {1}
