"""The story of a play. tests/dashboards/playground/test_lessons.py has those of the lessons."""

import pytest

from actors.checker.scenarios import Case
from actors.protocols.registry import replicated_protocols
from experiments.teaching.playground import play, play_case, read_script
from tests.support.mentions import mentions, numbers


def story(protocol: str = "jpaxos", **script: object) -> dict[float, str]:
    """Return the text of each moment, by its time in ms."""
    settings = {"hosts": 5, "duration_ms": 60, **script}
    a_play = play(protocol, read_script({key: str(value) for key, value in settings.items()}))
    return dict(a_play["story"])


def test_a_crash_is_narrated_with_the_quorum_and_the_hosts_that_remain() -> None:
    told = story(faults="0.01 kill host 4; 0.02 kill host 3; 0.02 kill host 2")
    assert numbers(told[10]) == [4, 3, 5, 4], "host 4; a quorum is 3 of 5; 4 remain"
    assert numbers(told[20]) == [2, 3, 3, 5, 2]
    assert ["progress" in told[at] for at in (10, 20)] == [True, False]


def test_a_cut_link_that_partitions_nothing_leaves_all_hosts() -> None:
    assert numbers(story(faults="0.01 cut host 1 from host 2")[10]) == [1, 2, 3, 5, 5]


def test_a_partition_is_narrated_with_its_sides_and_the_size_of_the_largest() -> None:
    cuts = [f"0.02 cut host {one} from host {other}" for one in (0, 1) for other in (2, 3)]
    told = story(faults="; ".join(["0.01 kill host 4", *cuts]))[20]
    assert "partition" in told
    assert numbers(told) == [2, 3, 0, 1, 3, 5, 2]


def test_a_paused_leader_must_be_replaced() -> None:
    told = story(faults="0.01 pause host 0")[10]
    assert mentions(told) == {"host 0"}
    assert "elect" in told


def test_a_slow_host_is_narrated_with_its_delay() -> None:
    assert numbers(story(faults="0.01 slow host 1 by 5ms")[10]) == [1, 5]


def test_repairs_that_change_nothing_have_no_consequence() -> None:
    assert numbers(story(faults="0.01 kill host 4; 0.02 restart host 4")[20]) == [4]


def test_a_play_without_faults_ends_with_who_has_disseminated_the_requests() -> None:
    leader, share = numbers(story("jpaxos")[60])
    (largest_share,) = numbers(story("spaxos")[60])
    assert leader == 0
    assert share > 2 * largest_share


def test_no_quorum_size_is_claimed_for_grid_quorums() -> None:
    assert numbers(story("compartmentalized", faults="0.01 kill host 4")[10]) == [4]


@pytest.mark.parametrize("protocol", sorted({*replicated_protocols()} - {"mencius"}))
def test_an_election_is_narrated_in_the_terms_of_its_protocol(protocol: str) -> None:
    paxos, raft = {"Prepare", "ballot", "chosen"}, {"RequestVote", "term", "committed"}
    faults = "0.01 suspect replica 2; 0.03 pause host 2"
    told = " ".join(story(protocol, faults=faults).values())
    used = {term for term in paxos | raft if term in told}
    assert used - {"chosen", "committed"} != set()
    assert used <= (raft if "raft" in protocol else paxos)
    assert mentions(told) >= {"host 2", "term 1" if "raft" in protocol else "ballot 2"}


@pytest.mark.parametrize("protocol", ["jpaxos", "raft"])
def test_no_leader_of_a_correct_protocol_is_said_to_skip_phase_1(protocol: str) -> None:
    told = " ".join(text for _, text in play_case(Case(3, protocol, 5, "full"))["story"])
    assert "quorum has" in told
    assert "without a promise" not in told
