"""Gives fault schedules short names, such as "leader crashes"."""

from collections import defaultdict
from collections.abc import Iterable, Sequence

from actors.faults.schedule import Action, Event, FaultError, Target, parse
from actors.notation.formatting import format_value

NO_FAULT = "no fault"

_FAULTS = {
    "kill": "crashes",
    "pause": "pauses",
    "suspect": "suspects",
    "cut": "cut off",
    "slow": "slowed",
    "limit": "slowed",
}
_REPAIRS = {"restart": "restarts", "resume": "resumes", "heal": "heals"}

_FAULTS_NAMED_MAX = 2
_PART_NAMES = {"client_actor": "client process", "node": "node"}


def schedule_names(schedules: Iterable[str]) -> dict[str, str]:
    """Return a different name for each schedule.

    A name lists the first faults. Schedules that share these also get the events in which they
    differ, with their times.
    """
    alike: defaultdict[str, dict[str, Sequence[Event]]] = defaultdict(dict)
    names = {}
    for schedule in dict.fromkeys(schedules):
        try:
            parsed = parse(schedule)
        except FaultError:  # Stored results can hold any text.
            names[schedule] = format_value(schedule)
        else:
            alike[_name(parsed, detailed=())][schedule] = parsed
    for group in alike.values():
        for schedule, events in group.items():
            differing = [
                index
                for index, event in enumerate(events)
                if any(event not in others[index : index + 1] for others in group.values())
            ]
            names[schedule] = _name(events, differing)
    return names


def _name(events: Sequence[Event], detailed: Sequence[int]) -> str:
    """Name the first faults of a schedule, and the `detailed` events with their times."""
    faults = [index for index, event in enumerate(events) if event.action.verb in _FAULTS]
    named = sorted({*faults[:_FAULTS_NAMED_MAX], *detailed})
    parts = [
        _in_detail(events[index]) if index in detailed else _briefly(events[index].action)
        for index in named
    ]
    if further := len(set(faults) - set(named)):
        parts.append(f"{further} more")
    return ", ".join(parts) or NO_FAULT


def _briefly(action: Action) -> str:
    subject = _who(action.targets[0]) if action.targets else ""
    words = [subject, (_FAULTS | _REPAIRS)[action.verb]]
    if len(action.targets) > 1:
        words.append(f"{'from' if action.verb == 'cut' else 'to'} {_who(action.targets[1])}")
    if action.one_way:
        words.append("one way")
    if action.delay_ms:
        words.append(f"by {action.delay_ms:,g} ms")
    if action.slowdown:
        words.append(f"to {action.slowdown.share} of its {action.slowdown.resource_name}")
    return " ".join(filter(None, words))


def _in_detail(event: Event) -> str:
    time = f"{event.time_s:,g}"
    if event.until_s is not None:
        time += f" to {event.until_s:,g}"
    text = f"{_briefly(event.action)} {'after' if event.follows else 'at'} {time} s"
    return f"{text} and every {event.every_s:,g} s" if event.every_s else text


def _who(target: Target) -> str:
    part = _PART_NAMES.get(target.part, target.part)
    if isinstance(target.who, int):
        return f"{part} {target.who}"
    if target.who == "it":
        return ""
    return target.who if target.part == "host" else f"{target.who}'s {part}"
