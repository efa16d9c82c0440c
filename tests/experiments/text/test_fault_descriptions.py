"""A fault schedule is described with its targets and times."""

import pytest

from experiments.text.fault_descriptions import describe_faults


@pytest.mark.parametrize(
    ("faults", "facts"),
    [
        ("2 kill host leader; +3 restart it", ["leader's host", "2 s", "same host", "3 s later"]),
        ("0.5..1.5 pause host 1", ["host 1 was paused", "between 0.5 and 1.5 s"]),
        ("1 every 5 suspect replica follower", ["follower's replica", "at 1 s", "every 5 s"]),
        ("1 slow host 0 to host 2 by 20ms; 3 heal", ["host 0 to host 2", "20 ms", "restored"]),
        ("2 cut host 0 one-way", ["from host 0 to all other hosts"]),
        (
            "2 cut host 1 from host 0 one-way; 2 cut host 2 from host 0 one-way",
            ["1 to 0 and 2 to 0"],
        ),
        ("2 cut host 0 from host 1; 3 cut host 0 from host 2", ["host 1 at 2 s", "host 2 at 3 s"]),
        ("5 kill node 2", ["Ray node of host 2"]),
        ("1 kill host 0; +1 restart it; +2 kill host 1", ["2 s after that restart"]),
    ],
)
def test_targets_and_times_are_named(faults: str, facts: list[str]) -> None:
    text = describe_faults(faults)
    assert [fact for fact in facts if fact not in text] == []


def test_an_empty_schedule_needs_no_description() -> None:
    assert describe_faults("") == ""
