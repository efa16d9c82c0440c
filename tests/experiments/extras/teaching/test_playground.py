"""The content of plays, and the claims that the lessons of the playground make."""

import json
import math
from collections import Counter
from typing import Any

import pytest

from actors.checker.mutant import find_failing_seed
from actors.checker.mutants import MUTANTS
from actors.checker.scenarios import Case, run_case
from actors.protocols.registry import PROTOCOLS, replicated_protocols
from dashboards.playground.lessons import LESSONS
from experiments.errors import InputError
from experiments.extras.checking.case_options import case_settings, read_case
from experiments.extras.teaching.playground import Script, play, play_case, read_script

LARGE_BYTES = 300


def lesson(key: str, **changes: object) -> dict[str, dict[str, Any]]:
    """Play a lesson, with some settings changed."""
    (script,) = [each.script for each in LESSONS if each.key == key]
    settings = {**script, **changes}
    script = read_script({key: str(value) for key, value in settings.items()})
    return {protocol: play(protocol, script) for protocol in ("jpaxos", "spaxos")}


def answered(a_play: dict[str, Any], until_ms: float = 1e9) -> int:
    return max((number for at, number in a_play["completed"] if at <= until_ms), default=0)


def copies(a_play: dict[str, Any]) -> Counter[str]:
    """Return how often each host sends the request to another host."""
    return Counter(
        sender
        for sender, receiver, _, size, *_ in a_play["messages"]
        if size > LARGE_BYTES and sender != "clients" and sender[-1] != receiver[-1]
    )


def test_requests_are_copied_by_the_jpaxos_leader_but_by_any_spaxos_host() -> None:
    plays = lesson("1")
    assert copies(plays["jpaxos"]) == {"r1": 4}
    assert copies(plays["spaxos"]) == {"c0": 4}
    assert [answered(each) for each in plays.values()] == [1, 1]


@pytest.mark.long
def test_spaxos_is_faster_on_slow_networks_and_jpaxos_on_unlimited_ones() -> None:
    slow, fast = lesson("2"), lesson("2", network_mbit_s=0)
    assert answered(slow["spaxos"]) > 1.5 * answered(slow["jpaxos"])
    assert answered(fast["jpaxos"]) > answered(fast["spaxos"])


def test_no_request_is_answered_until_a_new_leader_is_elected() -> None:
    for each in lesson("3").values():
        (elected_ms,) = [at for at, event, who, _ in each["faults"] if who == "replica-1"]
        assert answered(each, elected_ms) == answered(each, until_ms=14.0)
        assert answered(each) > answered(each, elected_ms)
        assert each["safety"] == "ok"


@pytest.mark.parametrize("protocol", sorted({*replicated_protocols()} - {"mencius"}))
@pytest.mark.parametrize("link", ["host 0 from host 2", "host 1 from host 2"])
@pytest.mark.sampled(every=10, first=4)
def test_replies_go_on_under_the_same_leader_if_one_link_is_cut(protocol: str, link: str) -> None:
    """After the time in which relays are replaced, only fetching batches costs throughput."""
    whole, cut = (
        play(protocol, Script(duration_ms=160, faults=faults))
        for faults in ("", f"0.01 cut {link}")
    )
    assert {state.view for *_, state in cut["states"] if state} == {0}
    before, after = (answered(each) - answered(each, until_ms=80) for each in (whole, cut))
    assert after >= (0.6 if PROTOCOLS.find(protocol).coordinator else 0.95) * before


@pytest.mark.system
def test_a_play_is_json_and_reproducible() -> None:
    first, again = (json.dumps(lesson("4", faults="0.01 pause host 0")) for _ in range(2))
    assert first == again


def test_the_start_of_a_play_does_not_depend_on_the_rest() -> None:
    start, whole = (lesson("3", first_ms=first_ms)["jpaxos"] for first_ms in (20, 0))
    assert (start["safety"], start["duration_ms"]) == ("", 20)
    sent = [message[:5] for message in start["messages"]]
    assert sent == [message[:5] for message in whole["messages"][: len(sent)]]


@pytest.mark.long
def test_a_message_of_one_protocol_can_be_dropped_by_its_number() -> None:
    before = lesson("4")
    number = before["spaxos"]["first"] + 20
    after = lesson("4", lose=f"spaxos {number}")
    assert after["jpaxos"] == before["jpaxos"]
    kept, lost = (each["spaxos"]["messages"][20] for each in (before, after))
    assert (kept[:5], lost[6]) == (lost[:5], None)


@pytest.mark.long
def test_a_delayed_message_arrives_late_and_others_overtake_it() -> None:
    number = lesson("4")["jpaxos"]["first"] + 1
    a_play = lesson("4", delay=f"jpaxos {number} 20")["jpaxos"]
    late, *others = (
        message for message in a_play["messages"] if message[:2] == a_play["messages"][1][:2]
    )
    assert late[6] == late[5] + 21
    assert min(message[6] for message in others) < late[6]


def test_a_lost_vote_is_sent_again_if_no_other_decides() -> None:
    down = "0 kill host 3; 0 kill host 4; 0.001 heal"
    settings = {"hosts": 5, "clients": 1, "accept_to": "leader", "faults": down}
    before = lesson("4", **settings)["jpaxos"]
    row = next(at for at, each in enumerate(before["messages"]) if each[2] == "Accept")
    after = lesson("4", **settings, lose=f"jpaxos {before['first'] + row}")["jpaxos"]
    (resent, *_) = [
        each for each in after["messages"][row + 1 :] if each[:3] == before["messages"][row][:3]
    ]
    assert resent[6] is not None
    assert answered(after) > 0


def test_the_leader_accepts_a_request_after_the_client_has_sent_it() -> None:
    """The picture must not show a value in the log before any message."""
    for a_play in lesson("1").values():
        request = a_play["messages"][0]
        states = [(at, state) for at, _, state in a_play["states"]]
        assert all(state.accepted == () for at, state in states if at < request[6])


@pytest.mark.long
def test_a_full_network_is_no_reason_for_a_new_leader() -> None:
    """Otherwise 7 hosts with 48 clients would keep electing leaders and never answer."""
    for a_play in lesson("2", hosts=7, clients=48).values():
        assert a_play["faults"] == []
        assert a_play["safety"] == "ok"
        assert answered(a_play) > 0


def test_the_end_of_a_play_repairs_nothing() -> None:
    """The last frame must not say that all links work again."""
    for a_play in lesson("4", faults="0.01 cut host 0; 0.02 pause host 1").values():
        events = {event for _, event, *_ in a_play["faults"]}
        assert events == {"cut", "pause", "view"}
        assert a_play["safety"] == "ok"


@pytest.mark.long
def test_a_play_with_too_many_messages_is_cut_off() -> None:
    long = play("spaxos", Script(hosts=7, clients=48, duration_ms=500))
    assert long["duration_ms"] < 500
    assert len(long["messages"]) <= 20_000


@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        ({"hosts": "4"}, "hosts must be 3, 5 or 7"),
        ({"hosts": "3", "leader": "3"}, "leader one of them"),
        ({"clients": "many"}, "Expected `int`"),
        ({"nonsense": "1"}, "unknown field `nonsense`"),
        ({"faults": "1 explode host 0"}, "explode must be"),
        ({"faults": "0.01 kill host 9"}, "host 9 must be from 0 to 2"),
        ({"requests": "soon"}, "such as 9ms host 1"),
        ({"requests": "1ms host 3"}, "one of its hosts"),
        ({"requests": "61ms host 0"}, "a time of the play"),
        ({"lose": "jpaxos"}, "such as jpaxos 17"),
        ({"delay": "jpaxos 17"}, "such as jpaxos 17 20"),
    ],
)
def test_an_invalid_script_is_refused_in_one_line(settings: dict[str, str], reason: str) -> None:
    with pytest.raises(InputError, match=reason) as refused:
        play("jpaxos", read_script(settings))
    assert "\n" not in str(refused.value)


@pytest.mark.parametrize("protocol", replicated_protocols())
def test_each_single_request_is_sent_at_its_time_and_answered(protocol: str) -> None:
    a_play = play(protocol, Script(requests="3ms host 0, 12ms host 0", duration_ms=30))
    assert [each[6] for each in a_play["messages"] if each[2] == "Requests"] == [3, 12]
    assert (answered(a_play), a_play["safety"]) == (2, "ok")


def test_the_leader_of_the_script_leads_from_the_start() -> None:
    states = play("jpaxos", read_script({"leader": "1"}))["states"]
    assert [(host, state[1]) for at, host, state in states if at < 0] == [(0, 0), (1, 1), (2, 0)]


CASE = Case(4502, "spaxos", 5, "views", skipped_faults=frozenset({0, 2}))


@pytest.mark.long
def test_a_played_test_case_has_the_same_events_as_in_the_checker() -> None:
    a_play = play_case(CASE)
    outcome = run_case(CASE)
    assert a_play["safety"] == "ok"
    assert answered(a_play) == outcome.coverage["requests"]
    assert Counter(event for _, event, *_ in a_play["faults"])["suspect"] == sum(
        "election" in fault
        for number, fault in enumerate(outcome.faults)
        if number not in CASE.skipped_faults
    )


def test_the_violation_of_a_test_case_is_shown() -> None:
    mutant = next(mutant for mutant in MUTANTS if mutant.name == "quorum-short")
    found = find_failing_seed(mutant, seeds_max=300, seconds=math.inf)
    assert found is not None
    with mutant.patched():
        assert play_case(found.case)["safety"] == found.problem


def test_the_link_to_a_test_case_contains_all_its_settings() -> None:
    assert read_case(case_settings(CASE)) == CASE


@pytest.mark.parametrize(
    "changes",
    [{"protocol": "rift"}, {"faults": "rain"}, {"replicas": "4"}, {"seed": "-1"}, {"without": "x"}],
)
def test_an_invalid_test_case_is_refused(changes: dict[str, str]) -> None:
    with pytest.raises(InputError, match="no test case"):
        read_case({**case_settings(CASE), **changes})


def test_a_link_without_a_seed_says_what_to_add() -> None:
    with pytest.raises(InputError, match="no test case: add its seed, such as seed=7"):
        read_case({"protocol": "jpaxos"})
