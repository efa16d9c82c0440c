"""Describes a fault schedule in English, in the past tense.

A schedule is the text of the setting `faults`, such as "1 kill host 2". `actors.faults.schedule`
parses it into events. Each has a time, and an action with a verb and its targets.
"""

from collections.abc import Iterator, Sequence

from actors.faults.schedule import Action, Event, FaultError, Target, parse, verbs_of
from actors.notation.formatting import listed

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
    return "; ".join(_describe_events(parse(faults)))


def only_slows(faults: str) -> bool:
    """Return whether a schedule slows messages or hosts down, and stops nothing."""
    try:
        verbs = verbs_of(faults)
    except FaultError:  # Stored results can hold any text.
        return False
    return verbs <= {"heal", "slow", "limit"} and bool(verbs - {"heal"})


def name_faults(faults: str) -> str:
    """Return a short title for a schedule: its first event, without the time."""
    action = parse(faults)[0].action
    subject = _name_target(action.targets[0]) if action.targets else ""
    if action.verb == "slow":
        title = f"{subject} was {action.delay_ms:,g} ms slower"
    else:
        title = _describe_action(action, subject)
    return title[0].upper() + title[1:]


def _describe_events(events: Sequence[Event]) -> Iterator[str]:
    """Yield a clause for each event, and a single one for links that are cut together."""
    previous: Event | None = None
    subject = ""
    is_named_by_number = False
    for group in _group_simultaneous_cuts(events):
        first = group[0]
        if first.action.targets:
            target = first.action.targets[0]
            # The target `it` is the previous one. Repeat a name such as "host 2", but not "the
            # leader's host", because that host may have lost its role since.
            keeps_subject = target.who == "it" and is_named_by_number
            if not keeps_subject:
                subject = _name_target(target)
                is_named_by_number = isinstance(target.who, int)
        if len(group) > 1:
            clause = _describe_cuts([event.action for event in group])
        elif first.action.verb == "heal" and any(event.action.slowdown for event in events):
            clause = "all hosts and links were restored"
        else:
            clause = _describe_action(first.action, subject)
        yield f"{clause} {_describe_time(first, previous)}"
        previous = first


def _group_simultaneous_cuts(events: Sequence[Event]) -> list[list[Event]]:
    """Return the events in groups. Only links that are cut together share a group."""
    groups: list[list[Event]] = []
    for event in events:
        if groups and _are_cut_together(groups[-1][0], event):
            groups[-1].append(event)
        else:
            groups.append([event])
    return groups


def _are_cut_together(one: Event, other: Event) -> bool:
    """Return whether two events each cut a link, at the same times and in the same way."""
    return (
        _cuts_link_at_fixed_time(one)
        and _cuts_link_at_fixed_time(other)
        and one.time_s == other.time_s
        and one.every_s == other.every_s
        and one.action.one_way == other.action.one_way
    )


def _cuts_link_at_fixed_time(event: Event) -> bool:
    """Return whether an event cuts the link between two hosts that it names by their numbers."""
    if event.action.verb != "cut" or event.follows or event.until_s:
        return False
    targets = event.action.targets
    return len(targets) == 2 and all(isinstance(target.who, int) for target in targets)


def _describe_cuts(cuts: Sequence[Action]) -> str:
    """Return a clause for several cuts of single links, without their time."""
    is_one_way = cuts[0].one_way
    between = " to " if is_one_way else "\N{EN DASH}"
    pairs = [f"{cut.targets[0].who}{between}{cut.targets[1].who}" for cut in cuts]
    links = listed(pairs)
    if is_one_way:
        return f"messages from host {links} were blocked"
    return f"the links between hosts {links} were cut"


def _describe_action(action: Action, subject: str) -> str:
    """Return a clause for an action, without its time. `subject` names its first target."""
    receivers = "all other hosts"
    if len(action.targets) > 1:
        receivers = _name_target(action.targets[1])
    if slowdown := action.slowdown:
        return f"the {slowdown.resource_name} of {subject} was slowed to {slowdown.share}"
    match action.verb:
        case "heal":
            return "all links were restored"
        case "slow":
            return f"messages from {subject} to {receivers} were delayed by {action.delay_ms:,g} ms"
        case "cut" if action.one_way:
            return f"messages from {subject} to {receivers} were blocked"
        case "cut":
            return f"{subject} was cut off from {receivers}"
    return f"{subject} {_VERBS[action.verb]}"


def _name_target(target: Target) -> str:
    """Return the name of a target, such as "host 2" or "the leader's replica"."""
    part = _PARTS.get(target.part, target.part)
    match target.who:
        case "it":
            return f"the same {part}"
        case "leader":
            return f"the leader's {part}"
        case "follower":
            return f"a follower's {part}"
    if target.part == "node":
        return f"the Ray node of host {target.who}"
    return f"{part} {target.who}"


def _describe_time(event: Event, previous: Event | None) -> str:
    """Return when an event happened, such as "at 2 s" or "1 s later and then every 5 s"."""
    amount = f"{event.time_s:,g} s"
    if event.until_s is not None:
        amount = f"a random time between {event.time_s:,g} and {event.until_s:,g} s"
    if not event.follows:
        when = f"at {amount}"
    elif previous and previous.action.verb == "restart":
        when = f"{amount} after that restart had completed"
    elif event.time_s or event.until_s:
        when = f"{amount} later"
    else:
        when = "at the same time"
    if event.every_s:
        return f"{when} and then every {event.every_s:,g} s"
    return when
