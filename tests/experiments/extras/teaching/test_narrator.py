"""The narration of a play. Lessons are tested in tests/dashboards/playground/test_lessons.py."""

from typing import Any

import pytest

from actors.checker.scenarios import Case
from actors.protocols.registry import replicated_protocols
from experiments.extras.teaching.playground import play, play_case, read_script
from tests.support.captions import caption, claims, false_claims, told
from tests.support.mentions import mentions, numbers


def played(protocol: str = "jpaxos", **script: object) -> dict[str, Any]:
    """Return a play, after checking all its captions."""
    settings = {"hosts": 5, "duration_ms": 60, **script}
    a_play = play(protocol, read_script({key: str(value) for key, value in settings.items()}))
    assert [*false_claims(a_play)] == []
    return a_play


def story(protocol: str = "jpaxos", **script: object) -> dict[float, str]:
    """Return the text of each moment, by its time in ms."""
    return dict(played(protocol, **script)["story"])


def test_a_crash_is_narrated_with_the_quorum_and_the_hosts_that_remain() -> None:
    said = story(faults="0.01 kill host 4; 0.02 kill host 3; 0.02 kill host 2")
    first, second = claims(said[10]), claims(said[20])
    assert (first["kill"].hosts, first["can_decide"].votes) == ({4}, 4)
    assert (second["kill"].hosts, second["cannot_decide"].votes) == ({2, 3}, 2)


def test_a_cut_link_between_followers_costs_the_leader_no_vote() -> None:
    assert claims(story(faults="0.01 cut host 1 from host 2")[10])["can_decide"].votes == 5


def test_a_partition_is_narrated_with_its_sides_and_the_votes_that_remain() -> None:
    cuts = [f"0.02 cut host {one} from host {other}" for one in (0, 1) for other in (2, 3)]
    said = claims(story(faults="; ".join(["0.01 kill host 4", *cuts]))[20])
    assert (said["partition"].hosts, said["partition"].others) == ({2, 3}, {0, 1})
    assert (said["cannot_decide"].votes, said["cannot_decide"].needed) == (2, 3)


def test_clients_cut_off_from_the_majority_leader_are_named_as_the_reason() -> None:
    """An unexplained lack of replies would suggest that a majority cannot work."""
    cuts = [f"0.01 cut host {one} from host {other}" for one in (0, 1) for other in (2, 3, 4)]
    a_play = played(faults="; ".join(cuts), duration_ms=200)
    waits = [(each.host, each.other) for _, each in told(a_play, "clients_elsewhere")]
    assert waits == [(2, 0), (2, 1)]
    assert claims(caption(a_play, 160)).keys() == {"can_decide", "clients_elsewhere"}
    ((replied_ms, _),) = told(a_play, "replies")
    assert replied_ms > 160


def test_a_paused_leader_must_be_replaced() -> None:
    assert claims(story(faults="0.01 pause host 0")[10]).keys() == {"pause", "no_leader"}


def test_a_leader_of_raft_without_a_majority_steps_down() -> None:
    ((_, resigned),) = told(played("raft", faults="0.01 cut host 0", duration_ms=70), "resigned")
    assert resigned.host == 0


def test_a_slow_host_is_narrated_with_its_delay() -> None:
    slow = claims(story(faults="0.01 slow host 1 by 5ms")[10])["slow"]
    assert (slow.host, slow.delay) == (1, "5")


def test_a_restart_gives_the_leader_its_vote_back() -> None:
    said = claims(story(faults="0.01 kill host 4; 0.02 restart host 4")[20])
    assert (said["restart"].hosts, said["can_decide"].votes) == ({4}, 5)


@pytest.mark.sampled(every=7)
@pytest.mark.parametrize("protocol", replicated_protocols())
@pytest.mark.parametrize(
    "faults",
    [
        "5ms kill host 0; 15ms restart host 0; 70ms cut host 1; 110ms heal",
        "5ms cut host 0 from host 1; 6.5ms pause host 0; 20ms suspect replica 1; "
        "80ms resume host 0",
        "3ms slow host 0 by 50ms; 10ms suspect replica 1; 10.5ms suspect replica 2; "
        "30ms kill host 2",
    ],
    ids=["restart", "pause", "late"],
)
def test_captions_stay_true_when_a_reader_adds_faults(protocol: str, faults: str) -> None:
    played(protocol, hosts=3, clients=1, duration_ms=120, faults=faults)


@pytest.mark.system
def test_a_play_without_faults_ends_with_who_has_disseminated_the_requests() -> None:
    leader, share = numbers(story("jpaxos")[60])
    (largest_share,) = numbers(story("spaxos")[60])
    assert leader == 0
    assert share > 2 * largest_share


def test_no_quorum_size_is_claimed_for_grid_quorums() -> None:
    assert claims(story("compartmentalized", faults="0.01 kill host 4")[10]).keys() == {
        "kill",
        "has_quorum",
    }


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("protocol", sorted({*replicated_protocols()} - {"mencius"}))
def test_an_election_is_narrated_in_the_terms_of_its_protocol(protocol: str) -> None:
    paxos, raft = {"Prepare", "ballot", "chosen"}, {"RequestVote", "term", "committed"}
    faults = "0.01 suspect replica 2; 0.03 pause host 2"
    said = " ".join(story(protocol, faults=faults).values())
    used = {term for term in paxos | raft if term in said}
    assert used - {"chosen", "committed"} != set()
    assert used <= (raft if "raft" in protocol else paxos)
    assert mentions(said) >= {"host 2", "term 1" if "raft" in protocol else "ballot 2"}


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("protocol", ["jpaxos", "raft"])
def test_no_leader_of_a_correct_protocol_is_said_to_skip_phase_1(protocol: str) -> None:
    a_play = play_case(Case(3, protocol, 5, "full"))
    assert told(a_play, "elected")
    assert not told(a_play, "unelected")
