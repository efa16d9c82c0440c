"""What readers of the site see of the protocols that they edit."""

import json
import re
from typing import Any

import pytest

from experiments.extras.teaching.play_requests import (
    FILES,
    PRINTED_MAX,
    answer_edited,
    answer_verdict,
)
from tests.support.captions import claims
from tests.support.mentions import numbers


def played(name: str, **script: object) -> dict[str, Any]:
    """Play the file of an exercise as it is at first."""
    query = "&".join(f"{key}={value}" for key, value in {"protocols": name, **script}.items())
    (found,) = json.loads(answer_edited(query, name, FILES[name].source))["plays"]
    assert isinstance(found, dict)
    return found


def first_undecided(a_play: dict[str, Any]) -> list[int]:
    """Return how far each host has come, by the last state that the picture shows."""
    last = {host: state[2] for _, host, state in a_play["states"]}
    return [last[host] for host in range(a_play["hosts"])]


def test_the_picture_shows_that_forgetful_backups_fall_behind() -> None:
    leader, *backups = first_undecided(played("forgetful_backup", clients=2))
    assert leader > 10
    assert backups == [0, 0]


def test_no_majority_is_promised_to_a_protocol_without_votes() -> None:
    """The leader of the tutorial waits for all backups, so that one crash stops it."""
    story = dict(played("primary_backup", faults="0.01 kill host 1")["story"])
    assert numbers(story[10]) == [1]
    assert "quorum" not in story[10]


def test_captions_count_votes_by_the_rule_of_the_exercise() -> None:
    """With a quorum of all, captions must not say that 2 votes suffice and work goes on."""
    source = re.sub(r"return replicas .*", "return replicas == 3", FILES["small_quorum"].source)
    query = "protocols=small_quorum&faults=0.01 kill host 2"
    (a_play,) = json.loads(answer_edited(query, "small_quorum", source))["plays"]
    stalled = claims(dict(a_play["story"])[10])["cannot_decide"]
    assert (stalled.votes, stalled.needed, a_play["votes_needed"]) == (2, 3, 3)
    assert all(at < 13 for at, _ in a_play["completed"])


def test_no_quorum_is_claimed_for_a_leader_that_skips_phase_1() -> None:
    story = dict(played("hasty_leader", faults="0.01 suspect replica 1")["story"])
    assert "without a promise" in story[10]
    assert "quorum" not in story[10]


@pytest.mark.parametrize("name", ["forgetful_backup", "lost_message", "late_message"])
@pytest.mark.sampled(every=3)
def test_a_failed_test_is_shown_with_the_text_of_its_verdict(name: str) -> None:
    answer = json.loads(answer_verdict(name, FILES[name].source))
    (shown,) = answer["play"]["plays"]
    assert shown["safety"] == answer["text"]
    assert FILES[name].title in answer["play"]["lesson"]["title"]


@pytest.mark.long
def test_a_play_in_which_clients_wait_forever_ends_soon() -> None:
    """The rest would be 20 s without an answer, and the messages that matter one pixel wide."""
    answer = json.loads(answer_verdict("lost_message", FILES["lost_message"].source))
    (shown,) = answer["play"]["plays"]
    answered_ms = max(at for at, _ in shown["completed"])
    assert answered_ms < shown["duration_ms"] < answered_ms + 1000
    assert shown["faults"] == [], "no link was cut, so nothing needs to be repaired"


@pytest.mark.long
def test_a_vote_for_a_late_proposal_is_not_narrated_as_a_refusal() -> None:
    answer = json.loads(answer_verdict("late_message", FILES["late_message"].source))
    (shown,) = answer["play"]["plays"]
    assert shown["refused"] == []


WRITTEN = [
    ("on_message", "super().on_message(sender, message, now)", "return x"),
    ("__init__", "super().__init__(*arguments)", "x"),
    ("start", 'self.out.set_timer("repeat", now + 0.05)', "x"),
]
"""Methods of an exercise, a line of each, and a wrong one in its place."""


@pytest.mark.parametrize(("method", "line", "wrong"), WRITTEN)
def test_an_error_in_edited_code_is_one_line_with_its_place(
    method: str, line: str, wrong: str
) -> None:
    source = FILES["lost_message"].source.replace(line, wrong, 1)
    at = source.split("\n").index(f"{' ' * 8}{wrong}") + 1
    answer = json.loads(answer_edited("protocols=lost_message", "lost_message", source))
    name_error = "NameError: name 'x' is not defined"
    assert (
        answer["error"] == f"lost_message fails: {name_error} (lost_message.py:{at}, in {method})"
    )
    assert answer["line"] == at
    verdict = json.loads(answer_verdict("lost_message", source))
    assert (verdict["text"], verdict["line"]) == (f"Line {at}: {name_error}.", at)


def test_an_error_that_quotes_a_batch_is_short() -> None:
    source = FILES["lost_message"].source.replace("super().replicate(number, batch)", "{}[batch]")
    answer = json.loads(answer_edited("protocols=lost_message", "lost_message", source))
    assert len(answer["error"]) < 400
    assert "in replicate" in answer["error"]
    assert len(json.loads(answer_verdict("lost_message", source))["text"]) < 400


# --- What it prints -----------------------------------------------------------------------------


def printing(line: str) -> str:
    """Return a file whose backups print something for each batch, and whose test fails."""
    place = "self.out.send(sender, Stored(number))"
    source = FILES["forgetful_backup"].source
    assert place in source
    return source.replace(place, f"{line}; {place}")


def test_a_play_shows_what_its_code_prints(capsys: pytest.CaptureFixture[str]) -> None:
    source = printing('print("host", self.me, "has", number)')
    answer = json.loads(answer_edited("protocols=forgetful_backup", "forgetful_backup", source))
    assert answer["printed"].startswith("host 1 has 0\nhost 2 has 0\nhost 1 has 1\n")
    assert capsys.readouterr().out == ""


def test_a_failed_test_shows_only_what_its_own_play_has_printed() -> None:
    source = printing('print("host", self.me, "has", number)')
    answer = json.loads(answer_verdict("forgetful_backup", source))
    assert not answer["passed"]
    assert answer["printed"].count("host 1 has 0\n") == 1


def test_an_error_comes_with_what_was_printed_before() -> None:
    source = printing('print("here"); x')
    answer = json.loads(answer_edited("protocols=forgetful_backup", "forgetful_backup", source))
    assert "NameError" in answer["error"]
    assert answer["printed"] == "here\n"


def test_endless_text_is_cut() -> None:
    source = printing('print("x" * 9999)')
    answer = json.loads(answer_edited("protocols=forgetful_backup", "forgetful_backup", source))
    assert len(answer["printed"]) == PRINTED_MAX
