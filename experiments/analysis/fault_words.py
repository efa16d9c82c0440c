"""Describes a fault schedule in English, in the past tense."""

from collections.abc import Iterator, Sequence

from actors.faults.schedule import Action, Event, FaultError, Target, parse

_VERBS = {
    "kill": "was killed",
    "restart": "was restarted",
    "pause": "was paused",
    "resume": "was resumed",
    "suspect": "suspected the leader and started an election",
}
_PARTS = {"client_actor": "client process", "node": "Ray node"}


def describe_faults(faults: str) -> str:
    """Return the events of the setting `faults` as clauses, with semicolons between them.

    Times count from the start of the measurement window.
    """
    return "; ".join(_clauses(parse(faults)))


def first_verb(faults: str) -> str:
    """Return what the first event of a schedule does, such as "kill"."""
    return parse(faults)[0].action.verb


def only_slows(faults: str) -> bool:
    """Return whether a schedule delays messages, and stops nothing."""
    try:
        return {event.action.verb for event in parse(faults)} - {"heal"} == {"slow"}
    except FaultError:  # Stored results can hold any text.
        return False


def name_faults(faults: str) -> str:
    """Return a short title for a schedule: its first event, without the time."""
    action = parse(faults)[0].action
    subject = _name(action.targets[0], "") if action.targets else ""
    if action.verb == "slow":
        title = f"{subject} was {action.delay_ms:,g} ms slower"
    else:
        title = _action(action, subject)
    return title[0].upper() + title[1:]


def _clauses(events: Sequence[Event]) -> Iterator[str]:
    before: Event | None = None
    subject = ""
    for first, *others in _simultaneous(events):
        subject = _name(first.action.targets[0], subject) if first.action.targets else subject
        if others:
            what = _links([each.action for each in (first, *others)])
        else:
            what = _action(first.action, subject)
        yield f"{what} {_time(first, before)}"
        before = first


def _simultaneous(events: Sequence[Event]) -> list[list[Event]]:
    """Return the events in groups. A group of several cuts links in the same way at one time."""
    groups: list[list[Event]] = []
    for event in events:
        if groups and _cut_together(groups[-1][0], event):
            groups[-1].append(event)
        else:
            groups.append([event])
    return groups


def _cut_together(one: Event, other: Event) -> bool:
    are_links = all(
        each.action.verb == "cut"
        and [type(target.who) for target in each.action.targets] == [int, int]
        and not (each.follows or each.until_s)
        for each in (one, other)
    )
    kinds = {(each.time_s, each.every_s, each.action.one_way) for each in (one, other)}
    return are_links and len(kinds) == 1


def _links(cuts: Sequence[Action]) -> str:
    between = " to " if cuts[0].one_way else "\N{EN DASH}"
    *some, last = (between.join(str(target.who) for target in cut.targets) for cut in cuts)
    links = f"{', '.join(some)} and {last}"
    if cuts[0].one_way:
        return f"messages from host {links} were blocked"
    return f"the links between hosts {links} were cut"


def _action(action: Action, subject: str) -> str:
    other = _name(action.targets[1], "the host of the previous event") if action.targets[1:] else ""
    others = other or "all other hosts"
    match action.verb:
        case "heal":
            return "all links were restored"
        case "slow":
            return f"messages from {subject} to {others} were delayed by {action.delay_ms:,g} ms"
        case "cut" if action.one_way:
            return f"messages from {subject} to {others} were blocked"
        case "cut":
            return f"{subject} was cut off from {others}"
    return f"{subject} {_VERBS[action.verb]}"


def _name(target: Target, previous: str) -> str:
    """Return the name of a target. `previous` is that of the event before."""
    part = _PARTS.get(target.part, target.part)
    match target.who:
        case "it":  # A leader may have lost its role since.
            return previous if previous[-1:].isdigit() else f"the same {part}"
        case "leader":
            return f"the leader's {part}"
        case "follower":
            return f"a follower's {part}"
    return f"the Ray node of host {target.who}" if target.part == "node" else f"{part} {target.who}"


def _time(event: Event, before: Event | None) -> str:
    time = f"{event.time_s:,g} s"
    if event.until_s is not None:
        time = f"a random time between {event.time_s:,g} and {event.until_s:,g} s"
    if not event.follows:
        time = f"at {time}"
    elif before and before.action.verb == "restart":
        time = f"{time} after that restart had completed"
    else:
        time = f"{time} later" if event.time_s or event.until_s else "at the same time"
    return f"{time} and then every {event.every_s:,g} s" if event.every_s else time
