"""The story of a play. tests/dashboards/playground/test_lessons.py has those of the lessons."""

import pytest

from experiments.teaching.playground import play, read_script


def story(protocol: str = "jpaxos", **script: object) -> str:
    settings = {"hosts": 5, "duration_ms": 60, **script}
    a_play = play(protocol, read_script({key: str(value) for key, value in settings.items()}))
    return " ".join(text for _, text in a_play["story"])


@pytest.mark.parametrize(
    ("faults", "told"),
    [
        (
            "0.01 kill host 3; 0.01 kill host 4",
            "Hosts 3 and 4 crash. 3 of 5 hosts can vote, and 3 votes are enough: work goes on.",
        ),
        ("0.01 cut host 1 from host 2", "The link between hosts 1 and 2 is cut. 5 of 5 hosts"),
        (
            "0.01 kill host 4; 0.02 cut host 0 from host 2; 0.02 cut host 0 from host 3; "
            "0.02 cut host 1 from host 2; 0.02 cut host 1 from host 3",
            "Hosts 2 and 3 can no longer reach hosts 0 and 1. Only 2 of 5 hosts reach each other",
        ),
        ("0.01 pause host 0", "Host 0, the leader, is paused. Nothing is decided until the others"),
        ("0.01 slow host 1 by 5ms", "Messages of host 1 are delayed by 5ms."),
    ],
)
def test_a_fault_is_told_with_its_consequence(faults: str, told: str) -> None:
    assert told in story(faults=faults)


def test_repairs_that_change_nothing_have_no_consequence() -> None:
    told = story(faults="0.01 kill host 4; 0.02 restart host 4")
    assert "Host 4 restarts." in told
    assert told.count("work goes on") == 1


def test_a_play_without_faults_tells_who_has_copied_the_requests() -> None:
    assert "Host 0, the leader, has sent" in story("jpaxos")
    assert "The hosts share the work" in story("spaxos")


def test_nothing_is_said_about_votes_that_depend_on_who_gives_them() -> None:
    told = story("compartmentalized", faults="0.01 kill host 4")
    assert "Host 4 crashes. Whether work goes on depends on who is left" in told
    assert "votes" not in told
