"""Tests of fault schedules: syntax, errors, timing, targets and documentation."""

import math
import re
from collections.abc import Callable
from pathlib import Path
from typing import get_args

import pytest
from hypothesis import assume, given, reject
from hypothesis import strategies as st

from actors.faults import schedule
from actors.faults.schedule import (
    Action,
    Event,
    FaultError,
    FaultSchedule,
    Part,
    ScheduledFault,
    Target,
    Verb,
    Who,
    parse,
)
from actors.protocols.speeds import RESOURCES, Slowdown
from actors.protocols.types import NodeId
from tests.support.fault_schedules import problems

PAGE = (Path(__file__).parents[3] / "docs" / "guides" / "faults.md").read_text()
WINDOW_S = 10.0


# --- Syntax -------------------------------------------------------------------------------------

LEADER, HOST_0, HOST_1 = Target("host", "leader"), Target("host", 0), Target("host", 1)

EXAMPLES = {
    "2 kill host leader": Event(2.0, Action("kill", (LEADER,))),
    "2 kill node leader": Event(2.0, Action("kill", (Target("node", "leader"),))),
    "2.5 kill client_actor 3": Event(2.5, Action("kill", (Target("client_actor", 3),))),
    "0 pause coordinator follower": Event(
        0.0, Action("pause", (Target("coordinator", "follower"),))
    ),
    "1 resume replica 2": Event(1.0, Action("resume", (Target("replica", 2),))),
    "1 restart host 1": Event(1.0, Action("restart", (HOST_1,))),
    "5 every 0.5 suspect replica follower": Event(
        5.0, Action("suspect", (Target("replica", "follower"),)), every_s=0.5
    ),
    "2 cut host leader": Event(2.0, Action("cut", (LEADER,))),
    "2 cut host leader one-way": Event(2.0, Action("cut", (LEADER,), one_way=True)),
    "2 cut host 0 from host 1": Event(2.0, Action("cut", (HOST_0, HOST_1))),
    "2 cut host 0 from host 1 one-way": Event(2.0, Action("cut", (HOST_0, HOST_1), one_way=True)),
    "2 slow host 0 by 20ms": Event(2.0, Action("slow", (HOST_0,), delay_ms=20.0)),
    "2 slow host 0 to host 1 by 0.5ms": Event(2.0, Action("slow", (HOST_0, HOST_1), delay_ms=0.5)),
    "2 heal": Event(2.0, Action("heal")),
    "1..2.5 heal": Event(1.0, Action("heal"), until_s=2.5),
    "0.5..1 every 3 heal": Event(0.5, Action("heal"), every_s=3.0, until_s=1.0),
}


@pytest.mark.parametrize(("words", "event"), EXAMPLES.items(), ids=EXAMPLES)
def test_an_event_is_parsed_and_formatted(words: str, event: Event) -> None:
    assert parse(words) == (event,)
    assert str(event) == words


def test_semicolons_and_new_lines_separate_events() -> None:
    assert parse("\n 1 heal;;2\theal \r\n\n3 heal;") == parse("1 heal; 2 heal; 3 heal")
    assert parse(" ;\n ") == ()


@pytest.mark.parametrize(
    ("typed", "meant"),
    {
        "2s kill host leader": "2 kill host leader",
        "500 ms kill host leader, +1 s heal,": "0.5 kill host leader; +1 heal",
        "1 every 0.2s heal": "1 every 0.2 heal",
        "1s .. 2s heal": "1..2 heal",
        "2 Slow Host Leader by 20 ms": "2 slow host leader by 20ms",
        "2 slow host 1 by 0.5s": "2 slow host 1 by 500ms",
        "2\u00a0cut host 1 one\u2010way": "2 cut host 1 one-way",
    }.items(),
)
def test_units_commas_and_typography_do_not_change_an_event(typed: str, meant: str) -> None:
    assert "; ".join(map(str, parse(typed))) == meant


def test_it_refers_to_the_last_target() -> None:
    killed, healed, restarted = parse("2 kill replica leader; +1 heal; +3 restart it")
    assert restarted == Event(3.0, Action("restart", (Target("replica", "it"),)), follows=True)
    assert [str(each) for each in (killed, healed, restarted)] == [
        *("2 kill replica leader", "+1 heal", "+3 restart it")
    ]


numbers = st.integers(0, 2) | st.integers(0, 999_999_999)
seconds = st.floats(0, allow_infinity=False, allow_nan=False)
periods = st.floats(0, exclude_min=True, allow_infinity=False, allow_nan=False)
delays = st.floats(0, schedule.DELAY_MS_MAX, exclude_min=True)
WHO = st.one_of(numbers, st.sampled_from(["leader", "follower"]))
HOSTS = st.builds(Target, st.just("host"), WHO)
NODES = st.builds(Target, st.sampled_from(["host", "replica", "coordinator"]), WHO)
RAY_NODES = st.builds(Target, st.just("node"), WHO)
CLIENT_ACTORS = st.builds(Target, st.just("client_actor"), numbers)


@st.composite
def actions(draw: st.DrawFn) -> Action:
    links = st.tuples(HOSTS) | st.tuples(HOSTS, HOSTS).filter(lambda pair: pair[0] != pair[1])
    killed = st.builds(Target, st.sampled_from(["host", "replica", "coordinator"]), numbers)
    targets = {
        "kill": st.tuples(NODES | CLIENT_ACTORS | RAY_NODES),
        "pause": st.tuples(NODES | CLIENT_ACTORS),
        "restart": st.tuples(killed),
        "resume": st.tuples(killed | CLIENT_ACTORS),
        "suspect": st.tuples(st.builds(Target, st.just("replica"), WHO)),
        "cut": links,
        "slow": links,
        "heal": st.just(()),
        "limit": st.tuples(HOSTS),
    }
    verb = draw(st.sampled_from(get_args(Verb)))
    one_way = verb == "cut" and draw(st.booleans())
    delay_ms = draw(delays) if verb == "slow" else 0.0
    slowdowns = st.builds(Slowdown, st.sampled_from(RESOURCES), st.floats(1, 100))
    slowdown = draw(slowdowns) if verb == "limit" else None
    return Action(verb, draw(targets[verb]), one_way, delay_ms, slowdown)


@st.composite
def schedules(draw: st.DrawFn) -> tuple[Event, ...]:
    """Draw a valid sequence of events, some of which target `it`."""
    events: list[Event] = []
    part: Part | None = None
    for action in draw(st.lists(actions(), max_size=6)):
        targets_it = part is not None and draw(st.booleans())
        if targets_it:
            verbs = ["kill"] if part == "node" else ["kill", "pause", "resume"]
            action = Action(draw(st.sampled_from(verbs)), (Target(part, "it"),))  # noqa: PLW2901
        elif action.targets:
            part = action.targets[0].part
        follows = bool(events) and draw(st.booleans())
        events.append(Event(draw(seconds), action, follows, draw(st.none() | periods)))
    return tuple(events)


@given(events=schedules())
def test_formatted_events_are_parsed_to_equal_events(events: tuple[Event, ...]) -> None:
    assert parse("; ".join(map(str, events))) == events


# --- Errors -------------------------------------------------------------------------------------

VERBS = "kill, restart, pause, resume, suspect, cut, heal, slow or limit"
EVENT = "must be TIME [every PERIOD] VERB [TARGET], as in 2 kill host leader"
CUT = "must be TIME cut TARGET [from OTHER] [one-way], as in 2 cut host leader"
SLOW = "must be TIME slow TARGET [to OTHER] by DELAY, as in 2 slow host leader by 20ms"
INVALID = {
    "kill host 1": EVENT,
    "-2 heal": EVENT,
    "nan heal": EVENT,
    "٢ heal": EVENT,
    "2 every heal": f"every must be {VERBS}",
    "2": EVENT,
    "1e999 heal": "finite",
    "2 every 0 heal": "period",
    "+2 heal": "the +",
    "2 kil host 1": f"kil must be {VERBS}; did you mean kill?",
    "2 kill": "must be TIME kill TARGET, as in 2 kill host leader",
    "2 kill leader": "must be TIME kill TARGET, as in 2 kill host leader",
    "2..1 heal": "after 2",
    "2 kill host 1 now": "must be TIME kill TARGET, as in 2 kill host leader",
    "2 kill hots 1": (
        "hots must be host, replica, coordinator, client_actor, node or it; did you mean host?"
    ),
    "2 kill it": "`it`",
    "2 kill host laeder": "host laeder: must be a number, leader or follower",
    "2 kill host -1": "host -1: must be a number, leader or follower",
    "2 kill client_actor leader": "client_actor leader: must be a number",
    "2 restart host leader": "host leader: must be a number",
    "2 restart client_actor 0": (
        "cannot restart a client_actor, only a host, replica or coordinator"
    ),
    "2 pause node 0": "cannot pause a node, only a host, replica, coordinator or client_actor",
    "2 suspect host 1": "cannot suspect a host, only a replica",
    "2 cut host 1 from": CUT,
    "2 cut host 1 one-way from host 2": CUT,
    "2 cut host 1 from host 1": "different",
    "2 slow host 1": SLOW,
    "2 slow host 1 by 20": SLOW,
    "2 slow host 1 by 0ms": "the delay must be more than 0 and at most 60,000 ms",
    "2 slow host 1 by 60001ms": "the delay must be more than 0 and at most 60,000 ms",
    "2 heal host 1": "must be TIME heal, as in 2 heal",
}


@pytest.mark.parametrize(("words", "reason"), INVALID.items(), ids=INVALID)
def test_an_invalid_event_is_refused_in_one_line(words: str, reason: str) -> None:
    with pytest.raises(FaultError) as refusal:
        parse(words)
    where, _, what = str(refusal.value).partition("): ")
    assert where == f"event 1 ({words}"
    assert reason in what
    assert "\n" not in what


INVALID_SECOND_EVENTS = {
    "1 kill host 1; +1 suspect it": "cannot suspect a host, only a replica",
    "1 kill node 0; +1 restart it": "cannot restart a node, only a host, replica or coordinator",
}


@pytest.mark.parametrize(
    ("words", "reason"), INVALID_SECOND_EVENTS.items(), ids=INVALID_SECOND_EVENTS
)
def test_an_error_names_the_position_and_the_text_of_an_event(words: str, reason: str) -> None:
    with pytest.raises(FaultError) as refusal:
        parse(words)
    assert str(refusal.value) == f"event 2 ({words.partition('; ')[2]}): {reason}"


WORDS = [
    *VERBS.replace(",", "").split(),
    *(
        "host",
        "node",
        "replica",
        "client_actor",
        "leader",
        "it",
        "every",
        "from",
        "to",
        "by",
        "one-way",
    ),
    *("0", "1", "+1", "2.5", "20ms", ";", "\n", "\x1b"),
]


@pytest.mark.long
@given(st.text() | st.lists(st.sampled_from(WORDS)).map(" ".join))
def test_any_text_is_parsed_or_refused_in_one_printable_line(text: str) -> None:
    try:
        parse(text)
    except FaultError as refusal:
        assert str(refusal).isprintable()  # noqa: PT017 - many texts are read.


def test_an_error_truncates_long_words() -> None:
    with pytest.raises(FaultError) as refusal:
        parse(f"2 {'x' * 10_000}")
    assert len(str(refusal.value)) < 300


# --- Timing -------------------------------------------------------------------------------------


def play(
    words: str, leaders: Callable[[float], int] = lambda _: 0, restart_s: float = 0.0
) -> list[tuple[float, str]]:
    """Return the time and text of each fault. Restarts take `restart_s`, other faults no time."""
    timeline = FaultSchedule(parse(words), window_s=WINDOW_S, replicas=3)
    seen: list[tuple[float, str]] = []
    reports: list[tuple[float, ScheduledFault]] = []
    while min(timeline.next_s, *(time_s for time_s, _ in reports), math.inf) < math.inf:
        reports.sort(key=lambda report: report[0])
        if reports and reports[0][0] <= timeline.next_s:
            now, occurrence = reports.pop(0)
            timeline.on_applied(occurrence, now)
            continue
        now = timeline.next_s
        occurrence = timeline.pop_next(leaders(now))
        assert occurrence.time_s == now
        seen.append((now, str(occurrence.action)))
        took_s = restart_s if occurrence.action.verb == "restart" else 0.0
        reports.append((now + took_s, occurrence))
    return seen


def test_events_are_sorted_by_time() -> None:
    assert play("3 heal; 1 kill host 2; 3 kill host 1") == [
        (1.0, "kill host 2"),
        (3.0, "heal"),
        (3.0, "kill host 1"),
    ]


def test_leader_and_follower_are_resolved_when_an_event_is_due() -> None:
    words = "1 every 4 cut host leader from host follower"
    assert play(words, leaders=lambda now: int(now) % 3) == [
        (1.0, "cut host 1 from host 2"),
        (5.0, "cut host 2 from host 0"),
        (9.0, "cut host 0 from host 1"),
    ]


def test_it_keeps_its_target_when_the_leader_changes() -> None:
    words = "2 kill host leader; +3 heal; +1 restart it; 7 slow it by 1ms"
    assert play(words, leaders=lambda now: int(now >= 3)) == [
        (2.0, "kill host 0"),
        (5.0, "heal"),
        (6.0, "restart host 0"),
        (7.0, "slow host 0 by 1ms"),
    ]


def test_a_relative_event_waits_for_a_slow_restart() -> None:
    words = "1 kill host 0; +1 restart it; +1 kill host 1; +1 restart it; +1 heal"
    assert play(words, restart_s=2.5) == [
        (1.0, "kill host 0"),
        (2.0, "restart host 0"),
        (5.5, "kill host 1"),
        (6.5, "restart host 1"),
    ], "the last would come when the window has ended"


def test_a_relative_event_follows_every_repetition() -> None:
    """Even if the next repetition comes first. Each repetition has its own `it`."""
    words = "1 every 4 kill host leader; +5 restart it"
    assert play(words, leaders=lambda now: int(now) // 4) == [
        (1.0, "kill host 0"),
        (5.0, "kill host 1"),
        (6.0, "restart host 0"),
        (9.0, "kill host 2"),
    ]


def test_a_relative_event_may_repeat() -> None:
    assert play("1 kill host 2; +2 every 3 suspect replica 1") == [
        (1.0, "kill host 2"),
        (3.0, "suspect replica 1"),
        (6.0, "suspect replica 1"),
        (9.0, "suspect replica 1"),
    ]


def test_a_relative_event_is_due_after_the_previous_one_took_effect() -> None:
    timeline = FaultSchedule(parse("2 heal; +1 heal"), window_s=WINDOW_S, replicas=3)
    occurrence = timeline.pop_next(leader=0)
    assert timeline.next_s == math.inf
    timeline.on_applied(occurrence, 4.5)
    assert timeline.next_s == 5.5


TIMES = st.sampled_from(["1", "2", "3", "+0", "+1", "+2", "1 every 2", "3 every 3", "+1 every 3"])
HOST_FAULTS = st.sampled_from(
    ["kill host leader", "kill it", "restart it", "cut it", "slow it by 1ms"]
)


@given(
    first=st.sampled_from(["1", "3", "1 every 2"]),
    rest=st.lists(st.tuples(TIMES, HOST_FAULTS | st.just("heal")), max_size=5),
    restart_s=st.integers(0, 9),
)
def test_every_valid_schedule_can_run(
    first: str, rest: list[tuple[str, str]], restart_s: float
) -> None:
    """In particular, `it` always has a target, however long a restart takes."""
    words = "; ".join([f"{first} kill host 2", *map(" ".join, rest)])
    try:
        assume(not problems(words))
    except FaultError:
        reject()
    seen = play(words, restart_s=restart_s)
    assert [time_s for time_s, _ in seen] == sorted(time_s for time_s, _ in seen)
    assert all(time_s < WINDOW_S for time_s, _ in seen)
    assert len(seen) >= sum(not event.follows for event in parse(words))


@given(words=st.sampled_from(sorted(EXAMPLES)), leader=st.integers(0, 2))
def test_due_events_have_numbered_targets(words: str, leader: int) -> None:
    timeline = FaultSchedule(parse(words), window_s=WINDOW_S, replicas=3)
    action = timeline.pop_next(leader).action
    assert "leader" not in str(action)
    assert "follower" not in str(action)


# --- Targets ------------------------------------------------------------------------------------


def test_a_host_is_its_replica_and_its_coordinator() -> None:
    replica, coordinator = NodeId("replica", 1), NodeId("coordinator", 1)
    assert HOST_1.nodes(has_coordinators=True) == (replica, coordinator)
    assert HOST_1.nodes(has_coordinators=False) == (replica,)
    assert Target("coordinator", 1).nodes(has_coordinators=True) == (coordinator,)
    assert Target("client_actor", 1).nodes(has_coordinators=False) == (NodeId("client_actor", 1),)


def test_an_action_provides_the_columns_of_an_event_row() -> None:
    [event] = parse("2 cut host 0 from host 1 one-way")
    action = event.action
    row = (action.verb, action.target_name, action.detail)
    assert row == ("cut", "host-0", "from host 1 one-way")


# --- Documentation ------------------------------------------------------------------------------


def test_the_documented_examples_are_valid() -> None:
    [examples] = re.findall(r"^```faults\n(.*?)^```", PAGE, re.DOTALL | re.MULTILINE)
    for words in examples.splitlines():
        assert problems(words) == []


def test_every_verb_and_target_is_documented() -> None:
    documented = set(re.findall(r"^\| `(\w+)", PAGE, re.MULTILINE))
    assert {*get_args(Verb), *get_args(Part), *get_args(Who)} <= documented


def test_a_random_time_is_in_its_range_and_depends_only_on_the_seed() -> None:
    def times(seed: int) -> list[float]:
        schedule = FaultSchedule(
            parse("1..2 kill host 0; +1..3 restart it"), window_s=WINDOW_S, replicas=3, seed=seed
        )
        fault = schedule.pop_next(0)
        schedule.on_applied(fault, fault.time_s)
        return [fault.time_s, schedule.next_s - fault.time_s]

    drawn = [times(seed) for seed in range(20)]
    assert all(1 <= killed <= 2 and 1 <= after <= 3 for killed, after in drawn)
    assert len({killed for killed, _ in drawn}) == 20
    assert times(7) == drawn[7]
