"""Explains a test case that stalls: who waits for what, and why it never comes.

A stall is one exchange that does not complete: a batch and its acknowledgements, a proposal and its
votes, or a `Prepare` and its promises. This module finds that exchange, and says for each replica
at which step it broke off.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from actors.protocols.messages import Accept, Prepare, PrepareOk, Propose
from actors.protocols.types import NodeId, ReplicaId, View, leader_of
from experiments.teaching.captions.sentences import named
from experiments.teaching.exercises.replay import Change, Delivery, Finding, Replay

_LEADER = 0
"""The leader in the exercises without elections."""

_IDLE_S = 1.0
"""A timer that has not fired for so long at the end of a case has stopped."""


class _Gap(NamedTuple):
    """Why the answer of a replica is missing. `text` has `{who}` in its place."""

    host: ReplicaId
    text: str
    at_s: float | None = None


# --- A fixed leader -----------------------------------------------------------------------------


def stalled_batch(replay: Replay) -> Finding | None:
    """Explain the first batch that a replica never executes, if messages name batches by number."""
    if _LEADER not in replay.final:
        crash_s = max(event.time_s for event in replay.events if event.verb == "crash")
        text = f"clients wait forever: replica {_LEADER} has crashed, and nobody takes its place"
        return Finding(text, crash_s)
    if not all(hasattr(delivery.message, "number") for delivery in replay.deliveries):
        return None
    executed = {host: state.first_undecided for host, state in replay.final.items()}
    laggard = min(executed, key=executed.__getitem__)
    exchange = _about_batch(replay, executed[_LEADER])
    if exchange or executed[laggard] == executed[_LEADER]:
        return _waiting_leader(replay, executed[_LEADER], exchange)
    return _lagging_backup(laggard, executed[laggard], _about_batch(replay, executed[laggard]))


def _about_batch(replay: Replay, number: int) -> list[Delivery]:
    return [
        delivery
        for delivery in replay.deliveries
        if getattr(delivery.message, "number", None) == number
    ]


def _waiting_leader(replay: Replay, number: int, exchange: Sequence[Delivery]) -> Finding:
    text = f"clients wait forever, because replica {_LEADER} never executes batch {number}."
    gaps = _gaps(replay, _LEADER, exchange, f"batch {number}")
    if not gaps:
        answered_s = _last_answer_s(_LEADER, exchange)
        return Finding(f"{text} Yet all backups have answered.", answered_s)
    begun_s = max(
        (change.at_s for change in replay.changes if change.host == _LEADER), default=None
    )
    return Finding(
        f"{text} {_in_words(gaps)}{_stopped_timer(replay)}",
        _moment_s(gaps, exchange[0].at_s if exchange else begun_s),
    )


def _lagging_backup(host: ReplicaId, number: int, exchange: Sequence[Delivery]) -> Finding:
    text = f"replica {host} never executes batch {number}, although its clients have their replies."
    copies = [delivery for delivery in exchange if delivery.receiver == host]
    if arrived := [delivery for delivery in copies if not delivery.is_lost]:
        cause = (
            f"It receives {_name(arrived[0])}, but does not execute the batch as number {number}."
        )
        return Finding(f"{text} {cause}", arrived[0].at_s)
    if copies:
        cause = f"{_name(copies[-1])} to it is lost, and never sent again."
        return Finding(f"{text} {cause}", copies[-1].at_s)
    return Finding(f"{text} Nobody sends it the batch.", exchange[0].at_s if exchange else None)


def _stopped_timer(replay: Replay) -> str:
    leader = NodeId("replica", _LEADER)
    fired_s = [
        event.time_s for event in replay.events if event.verb == "timer" and event.address == leader
    ]
    if fired_s and fired_s[-1] < replay.events[-1].time_s - _IDLE_S:
        return f" The timer of replica {_LEADER} is not set again after {1e3 * fired_s[-1]:.0f} ms."
    return ""


# --- Paxos --------------------------------------------------------------------------------------


class _Attempt(NamedTuple):
    """A view in which nothing more is chosen."""

    finding: Finding
    cause: tuple[object, ...]
    """Equal for views that fail alike."""
    lasts_s: float


def stalled_view(replay: Replay) -> Finding | None:
    """Explain why nothing is chosen any more, if clients wait.

    One view may fail by a fault or a rival, through no mistake of the code. So this explains the
    first view that fails in the way that takes most of the time.
    """
    if not any(problem.startswith("liveness: client") for problem in replay.problems):
        return None
    attempts = list(_attempts(replay))
    spent_ms: Counter[tuple[object, ...]] = Counter()
    for attempt in attempts:
        spent_ms[attempt.cause] += round(1e3 * attempt.lasts_s)
    longest = max(attempts, key=lambda attempt: spent_ms[attempt.cause], default=None)
    return longest.finding if longest else None


def _attempts(replay: Replay) -> Iterator[_Attempt]:
    """Yield the views since the last decision whose leaders are still up."""
    decided = max((change.state.first_undecided for change in replay.changes), default=0)
    last_decision = next(
        (change for change in replay.changes if change.state.first_undecided == decided), None
    )
    leader_changes: defaultdict[View, list[Change]] = defaultdict(list)
    for change in replay.changes:
        view = change.state.view
        if (
            last_decision
            and view >= last_decision.state.view
            and change.host == leader_of(view, replay.hosts)
        ):
            leader_changes[view].append(change)
    exchanges: defaultdict[View, list[Delivery]] = defaultdict(list)
    for delivery in replay.deliveries:
        if isinstance(delivery.message, Prepare | PrepareOk | Propose | Accept):
            exchanges[delivery.message.view].append(delivery)
    views = sorted(leader_changes)
    # A view ends when the next one begins.
    ends_s = [*(leader_changes[view][0].at_s for view in views[1:]), replay.events[-1].time_s]
    for view, end_s in zip(views, ends_s, strict=False):
        if leader_changes[view][0].host in replay.final:
            yield from _attempt(replay, leader_changes[view], exchanges[view], end_s)


def _attempt(
    replay: Replay, changes: Sequence[Change], messages: Sequence[Delivery], end_s: float
) -> Iterator[_Attempt]:
    """Yield what the leader of a view waits for, unless it has nothing to propose."""
    begun_s, host, _ = changes[0]
    view = changes[-1].state.view
    instance = changes[-1].state.first_undecided
    leads = any(change.state.is_leader for change in changes)
    if leads:
        exchange = [
            delivery
            for delivery in messages
            if getattr(delivery.message, "instance", None) == instance
        ]
        waits = f"replica {host} leads view {view}, but never executes instance {instance}"
        question, answers = "Propose", "votes"
        if not exchange:
            return
    else:
        exchange = [
            delivery for delivery in messages if isinstance(delivery.message, Prepare | PrepareOk)
        ]
        waits = f"replica {host} starts view {view}, but never leads it"
        question, answers = "Prepare", "promises"
    gaps = _gaps(replay, host, exchange, question)
    text = f"clients wait forever: {waits}."
    at_s = _moment_s(gaps, begun_s)
    answered = set(range(replay.hosts)) - {gap.host for gap in gaps}
    is_majority = 2 * len(answered) > replay.hosts
    if is_majority:
        text += f" Yet it has the {answers} of {named(answered, 'replica')}, which are a majority."
        gaps = [gap for gap in gaps if gap.host not in replay.final]
        at_s = _last_answer_s(host, exchange)
    cause = leads, is_majority, frozenset(gap.text for gap in gaps)
    yield _Attempt(Finding(f"{text} {_in_words(gaps)}".strip(), at_s), cause, end_s - begun_s)


# --- Where an exchange breaks off ---------------------------------------------------------------


def _gaps(
    replay: Replay, waiter: ReplicaId, exchange: Sequence[Delivery], question: str
) -> list[_Gap]:
    """Return why `waiter` lacks the answer of each replica that it has none from."""
    gaps = []
    for host in range(replay.hosts):
        answers = [
            delivery
            for delivery in exchange
            if (delivery.sender, delivery.receiver) == (host, waiter)
        ]
        if host == waiter or any(not delivery.is_lost for delivery in answers):
            continue
        asked = [delivery for delivery in exchange if delivery.receiver == host]
        if host not in replay.final:
            gaps.append(_Gap(host, "{who} {has} crashed"))
        elif asked:
            gaps.append(_gap(host, asked, answers))
        else:
            gaps.append(_Gap(host, f"nobody sends {question} to {{who}}"))
    return gaps


def _gap(host: ReplicaId, asked: Sequence[Delivery], lost: Sequence[Delivery]) -> _Gap:
    """Return why a running host has not answered, given its questions and its `lost` answers."""
    question = _name(asked[0])
    arrived = [delivery for delivery in asked if not delivery.is_lost]
    if not arrived:
        return _Gap(host, f"{question} to {{who}} is lost, and never sent again", asked[-1].at_s)
    if not lost:
        text = f"{question} reaches {{who}}, but no answer to it goes back to the leader"
        return _Gap(host, text, arrived[0].at_s)
    text = f"{_name(lost[-1])} from {{who}} is lost, and "
    if arrived[-1].at_s > lost[-1].at_s:
        return _Gap(host, f"{text}a repeated {question} gets no answer", lost[-1].at_s)
    return _Gap(host, f"{text}{question} is never sent there again", lost[-1].at_s)


def _in_words(gaps: Sequence[_Gap]) -> str:
    """Return a sentence for each kind of gap, the earliest first, and at most two."""
    hosts: defaultdict[str, list[ReplicaId]] = defaultdict(list)
    for gap in sorted(gaps, key=lambda gap: (gap.at_s is None, gap.at_s)):
        hosts[gap.text].append(gap.host)
    sentences = [
        text.format(who=named(alike, "replica"), has="have" if len(alike) > 1 else "has")
        for text, alike in hosts.items()
    ]
    return " ".join(f"{sentence[0].upper()}{sentence[1:]}." for sentence in sentences[:2])


def _moment_s(gaps: Sequence[_Gap], otherwise_s: float | None) -> float | None:
    return min((gap.at_s for gap in gaps if gap.at_s is not None), default=otherwise_s)


def _last_answer_s(waiter: ReplicaId, exchange: Sequence[Delivery]) -> float:
    """Return when `waiter` has the first answer of every replica that answers."""
    first_s: dict[ReplicaId, float] = {}
    for delivery in exchange:
        if delivery.receiver == waiter and not delivery.is_lost:
            first_s.setdefault(delivery.sender, delivery.at_s)
    return max(first_s.values())


def _name(delivery: Delivery) -> str:
    return type(delivery.message).__name__
