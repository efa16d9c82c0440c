"""The fault schedule of a run: what fails, where and when.

An event is written as:

    TIME [every PERIOD] VERB [TARGET] [ARGUMENTS]

Semicolons or new lines separate events. For example, "2 kill host leader; +1 restart it" kills the
leader's host after 2 s, and restarts that host 1 s after the kill. `it` means the latest target
that was named before. Times are in seconds since the measurement window began, and a time such as
2..3 is drawn at random. docs/guides/faults.md#schedule-syntax has more examples.

`parse` turns the text into `Event`s. During a run, a `FaultSchedule` hands them out in order of
time, as `ScheduledFault`s in which `leader`, `follower` and `it` are replaced by numbers. The
simulator and the cluster each inject these faults in their own way.
"""

import heapq
import math
import random
import re
from collections.abc import Sequence
from itertools import count
from typing import Literal, NamedTuple, cast, get_args

import msgspec

from actors.notation.formatting import either
from actors.notation.spelling import NUMBER, did_you_mean, format_number, parse_number, plain
from actors.protocols.speeds import RESOURCES, SHARE, Slowdown
from actors.protocols.types import NodeId, ReplicaId, Role

Verb = Literal["kill", "restart", "pause", "resume", "suspect", "cut", "heal", "slow", "limit"]

Part = Literal["host", "replica", "coordinator", "client_actor", "node"]
"""What a fault can hit. A host is its replica and, if the protocol has one, its coordinator.

`node 2` is the Ray node of host 2, with every actor there.
"""

Who = Literal["leader", "follower", "it"]
"""Targets that are resolved when the event happens. `follower` is the replica after the leader.

With several groups, `leader` is the leader of group 0.
"""

EventRow = tuple[float, str, str, str]
"""Seconds from the start of the load to when it took effect; the event; its target; details."""

FAULTS_MAX = 1000
DELAY_MS_MAX = 60_000
LOAD_HAS_ENDED = "the load has ended"
"""The detail of events that end faults at the end of a load."""

_ACTORS: tuple[Part, ...] = ("host", "replica", "coordinator", "client_actor")


class _Syntax(NamedTuple):
    """How the arguments of a verb are written."""

    parts: tuple[Part, ...]
    """What the verb can hit."""
    arguments: str
    """What follows the verb, as errors show it. Brackets enclose what is optional."""
    example: str


_SYNTAX: dict[Verb, _Syntax] = {
    "kill": _Syntax((*_ACTORS, "node"), " TARGET", "host leader"),
    "restart": _Syntax(("host", "replica", "coordinator"), " TARGET", "host 1"),
    "pause": _Syntax(_ACTORS, " TARGET", "host leader"),
    "resume": _Syntax(_ACTORS, " TARGET", "host 1"),
    "suspect": _Syntax(("replica",), " TARGET", "replica follower"),
    "cut": _Syntax(("host",), " TARGET [from OTHER] [one-way]", "host leader"),
    "heal": _Syntax((), "", ""),
    "slow": _Syntax(("host",), " TARGET [to OTHER] by DELAY", "host leader by 20ms"),
    "limit": _Syntax(("host",), " TARGET RESOURCE to SHARE", "host leader link to 25%"),
}


class FaultError(ValueError):
    """The fault schedule is invalid. The message names the event and what to write, in one line."""


class Target(msgspec.Struct, frozen=True):
    """The target of an event; `it` is the target of the event before."""

    part: Part
    who: int | Who

    def __str__(self) -> str:
        return "it" if self.who == "it" else f"{self.part} {self.who}"

    @property
    def number(self) -> int:
        """The number of a resolved target, as a `ScheduledFault` has them."""
        assert isinstance(self.who, int), self
        return self.who

    def nodes(self, has_coordinators: bool) -> tuple[NodeId, ...]:
        """Return the addresses of a resolved target; a Ray node stands for its host."""
        if self.part in ("replica", "coordinator", "client_actor"):
            return (NodeId(self.part, self.number),)
        roles: tuple[Role, ...] = ("replica", "coordinator") if has_coordinators else ("replica",)
        return tuple(NodeId(role, self.number) for role in roles)


class Action(msgspec.Struct, frozen=True):
    """What happens to which targets."""

    verb: Verb
    targets: tuple[Target, ...] = ()
    """The target, if the verb has one, and the other host of a link, if it is not all others."""
    one_way: bool = False
    delay_ms: float = 0.0
    slowdown: Slowdown | None = None

    def __str__(self) -> str:
        target = str(self.targets[0]) if self.targets else ""
        return " ".join(word for word in (self.verb, target, self.detail) if word)

    @property
    def target_name(self) -> str:
        """The name of the target in the result tables, such as host-0."""
        return f"{self.targets[0].part}-{self.targets[0].who}" if self.targets else ""

    @property
    def detail(self) -> str:
        """The arguments after the target, if any."""
        preposition = "from" if self.verb == "cut" else "to"
        words = [f"{preposition} {other}" for other in self.targets[1:]]
        if self.one_way:
            words.append("one-way")
        if self.delay_ms:
            words.append(f"by {format_number(self.delay_ms)}ms")
        if self.slowdown:
            words.append(f"{self.slowdown.resource} to {self.slowdown.share}")
        return " ".join(words)


class Event(msgspec.Struct, frozen=True):
    """An action and its time.

    `time_s` counts from the start of the measurement window. If the event `follows`, it counts from
    each time that the event before takes effect. With `until_s` it happens at a random time up to
    then. With `every_s` the event repeats until the window ends.
    """

    time_s: float
    action: Action
    follows: bool = False
    every_s: float | None = None
    until_s: float | None = None

    def __str__(self) -> str:
        time = f"{'+' if self.follows else ''}{format_number(self.time_s)}"
        if self.until_s is not None:
            time += f"..{format_number(self.until_s)}"
        every = f" every {format_number(self.every_s)}" if self.every_s is not None else ""
        return f"{time}{every} {self.action}"


def parse(text: str) -> tuple[Event, ...]:
    """Return the events of a fault schedule, in the order written; raise FaultError."""
    events: list[Event] = []
    # A comma separates events, too, unless it is inside of a number.
    for event_text in re.split(r"[;\n]|,(?=\s|$)", plain(text)):
        if words := " ".join(event_text.split()):
            try:
                events.append(_parse_event(words.lower(), events))
            except FaultError as error:
                raise FaultError(f"{describe_position(len(events), words)}: {error}") from None
    return tuple(events)


def verbs_of(text: str) -> set[str]:
    """Return the verbs that occur in a fault schedule; raise FaultError."""
    return {event.action.verb for event in parse(text)}


NOBODY = -1
"""In place of the leader, while none leads."""

SKIPPED = "skipped"
"""The event of a fault that had no leader to hit. Its detail is the verb."""

BY_TRANSFER = "by transfer"
"""The end of the detail of a view event if the former leader has handed over its leadership."""


class ScheduledFault(NamedTuple):
    """An event that is due. Every target of its action is resolved to a number."""

    time_s: float
    action: Action
    event: int
    """The position of the event in the schedule."""
    it: int | None
    """The number that `it` stands for in events that follow."""

    @property
    def is_skipped(self) -> bool:
        """Whether it is about the leader, and nobody led when that was resolved."""
        return any(target.who == NOBODY for target in self.action.targets)


class FaultSchedule:
    """The events of a run in the order in which they are due.

    Wait until `next_s`, take the event by `pop_next`, inject it, and call `on_applied`. That may
    happen late and in any order. Nothing is due after the window. `seed` determines random times.
    """

    def __init__(
        self, events: Sequence[Event], *, window_s: float, replicas: int, seed: int = 0
    ) -> None:
        self._events = events
        self._random = random.Random(seed)  # noqa: S311 - a simulation, reproducible by design.
        self._window_s = window_s
        self._replicas = replicas
        self._order = count()
        self._due: list[tuple[float, int, int, int | None]] = []
        """A heap of (time, order of planning, position in `_events`, number that `it` means)."""
        self._last_target: dict[int | None, int] = {}
        """By the position of an event: the number of the host or actor that it hit last."""
        self._last_due_s = math.nan
        self._leader = NOBODY  # Who led when the last event was due.
        for index, event in enumerate(events):
            if not event.follows:
                self._plan(self._draw_s(event), index, None)

    @property
    def next_s(self) -> float:
        """When the next event is due; infinite if none is planned."""
        return self._due[0][0] if self._due else math.inf

    def pop_next(self, leader: ReplicaId, *, leads: bool = True) -> ScheduledFault:
        """Remove and return the event due at `next_s`, resolved for the latest leader.

        If `leads` is false, that replica no longer leads, and an event about the leader is skipped.
        But events that are due at the same time hit the same leader, even if the first stops it.

        Raise FaultError if it is about `it`, and the event that it means has not happened yet.
        """
        time_s, _, index, it = heapq.heappop(self._due)
        event = self._events[index]
        if event.every_s is not None:
            self._plan(time_s + event.every_s, index, it)
        if it is None:
            it = self._last_target.get(_find_referent_of_it(self._events[:index]))
        if leads:
            self._leader = leader
        elif time_s != self._last_due_s:
            self._leader = NOBODY
        self._last_due_s = time_s
        follower = (leader + 1) % self._replicas
        targets = self._resolve_targets(index, follower, it)
        if targets:
            it = self._last_target[index] = targets[0].number
        action = msgspec.structs.replace(event.action, targets=tuple(targets))
        return ScheduledFault(time_s, action, index, it)

    def _resolve_targets(self, index: int, follower: ReplicaId, it: int | None) -> list[Target]:
        """Return the targets of an event, with numbers for `leader`, `follower` and `it`."""
        event = self._events[index]
        numbers = {"leader": self._leader, "follower": follower, "it": it}
        targets = []
        for target in event.action.targets:
            number = numbers.get(str(target.who), target.who)
            if number is None:
                reason = (
                    "happens before the event that `it` refers to; give a relative time, with +"
                )
                raise FaultError(f"{describe_position(index, str(event))}: {reason}")
            targets.append(Target(target.part, number))
        return targets

    def on_applied(self, fault: ScheduledFault, now: float) -> None:
        """Plan the event that follows an event that has taken effect at `now`."""
        next_index = fault.event + 1
        if next_index < len(self._events) and self._events[next_index].follows:
            self._plan(now + self._draw_s(self._events[next_index]), next_index, fault.it)

    def _draw_s(self, event: Event) -> float:
        """Return the time of an event, or a random one in its range."""
        if event.until_s is None:
            return event.time_s
        return self._random.uniform(event.time_s, event.until_s)

    def _plan(self, time_s: float, index: int, it: int | None) -> None:
        if time_s < self._window_s:
            heapq.heappush(self._due, (time_s, next(self._order), index, it))


# --- Parsing ------------------------------------------------------------------------------------

_DELAY = rf"{NUMBER} ?m?s"
_TIME = rf"{NUMBER}(?: ?m?s\b)?"
_EVENT = re.compile(
    rf"(\+?) ?({_TIME})(?: ?\.\. ?({_TIME}))?(?: every ({_TIME}))? (\S+)( .+)?", re.ASCII
)
"""The groups are: a leading +, the time, the end of its range, the period, verb and arguments."""
_ARGUMENTS = {"TARGET": r"it|\S+ \S+", "OTHER": r"it|\S+ \S+", "DELAY": _DELAY}
_ARGUMENTS |= {"RESOURCE": "|".join(RESOURCES), "SHARE": SHARE}


def _parse_event(words: str, before: Sequence[Event]) -> Event:
    match = _EVENT.fullmatch(words)
    if not match:
        raise FaultError("must be TIME [every PERIOD] VERB [TARGET], as in 2 kill host leader")
    plus, time, until, period, verb, arguments = match.groups()
    follows = bool(plus)
    time_s = float(parse_number(time, "s"))
    every_s = float(parse_number(period, "s")) if period else None
    until_s = float(parse_number(until, "s")) if until else None
    if math.inf in (time_s, every_s, until_s) or every_s == 0:
        raise FaultError("times must be finite, and a period must be positive")
    if until_s is not None and until_s <= time_s:
        raise FaultError(f"the range of a random time must end after {format_number(time_s)}")
    if follows and not before:
        raise FaultError("the first event cannot have a relative time; remove the +")
    if verb not in _SYNTAX:
        raise FaultError(_describe_unknown_word(verb, tuple(_SYNTAX)))
    action = _parse_action(cast(Verb, verb), arguments or "", before)
    return Event(time_s, action, follows, every_s, until_s)


def _parse_action(verb: Verb, arguments: str, before: Sequence[Event]) -> Action:
    syntax = _SYNTAX[verb]
    match = re.fullmatch(_pattern_of(syntax), arguments, re.ASCII)
    if not match:
        example = f"2 {verb} {syntax.example}".strip()
        raise FaultError(f"must be TIME {verb}{syntax.arguments}, as in {example}")
    groups = match.groupdict()
    target_texts = filter(None, (groups.get("TARGET"), groups.get("OTHER")))
    targets = tuple(_parse_target(verb, words, before) for words in target_texts)
    if len(set(targets)) < len(targets):
        raise FaultError("the two hosts must be different")
    delay_ms = float(parse_number(groups.get("DELAY", "0"), "ms"))
    if "DELAY" in groups and not 0 < delay_ms <= DELAY_MS_MAX:
        raise FaultError(f"the delay must be more than 0 and at most {DELAY_MS_MAX:,} ms")
    try:
        slowdown = Slowdown.parse(groups["RESOURCE"], groups["SHARE"]) if verb == "limit" else None
    except ValueError as error:
        raise FaultError(str(error)) from None
    return Action(verb, targets, arguments.endswith(" one-way"), delay_ms, slowdown)


def _pattern_of(syntax: _Syntax) -> str:
    """Return the regular expression of a verb's arguments, with a named group for each."""
    pattern = syntax.arguments.replace(" [", "(?: ").replace("]", ")?")
    for name, values in _ARGUMENTS.items():
        pattern = pattern.replace(name, f"(?P<{name}>{values})")
    return pattern


def _parse_target(verb: Verb, words: str, before: Sequence[Event]) -> Target:
    allowed_parts = _SYNTAX[verb].parts
    part, _, who = words.partition(" ")
    if words == "it":
        referent = _find_referent_of_it(before)
        if referent is None:
            raise FaultError("no earlier event has a target that `it` could refer to")
        part = before[referent].action.targets[0].part
        who = "it"
    if part not in get_args(Part):
        raise FaultError(_describe_unknown_word(part, (*allowed_parts, "it")))
    if part not in allowed_parts:
        raise FaultError(f"cannot {verb} a {part}, only a {either(allowed_parts)}")
    if re.fullmatch(r"\d{1,9}", who, re.ASCII):
        return Target(part, int(who))
    # A leader runs, so it cannot be restarted or resumed.
    needs_number = part == "client_actor" or verb in ("restart", "resume")
    roles = () if needs_number else ("leader", "follower")
    if words != "it" and who not in roles:
        choices = either(("a number", *roles))
        raise FaultError(f"{part} {_abbreviate(who)}: must be {choices}")
    return Target(part, cast(Who, who))


def _find_referent_of_it(events: Sequence[Event]) -> int | None:
    """Return the position of the last event that names a target, which a later `it` refers to."""
    for index in reversed(range(len(events))):
        targets = events[index].action.targets
        if targets and targets[0].who != "it":
            return index
    return None


def describe_position(index: int, words: str) -> str:
    """Return an event's position and text, as the prefix of an error message."""
    return f"event {index + 1} ({_abbreviate(words)})"


def _abbreviate(text: str) -> str:
    """Return a user's text as an error quotes it: printable, and at most 60 characters long."""
    text = text if text.isprintable() else ascii(text)
    return text if len(text) <= 60 else f"{text[:57]}..."


def _describe_unknown_word(wrong: str, known: Sequence[str]) -> str:
    return f"{_abbreviate(wrong)} must be {either(known)}{did_you_mean(wrong, known)}"
