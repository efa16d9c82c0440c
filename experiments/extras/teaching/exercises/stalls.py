"""Explains to a student why a test case stalls: who waits for what, and why it never comes.

A stall is one *exchange* that does not complete. In an exchange, a leader sends a *question* to the
other replicas and waits for their *answers*: a batch and its acknowledgements, a proposal and its
votes, or a `Prepare` and its promises. This module finds that exchange in the replay of the case,
and says for each replica at which step it broke off.

`stalled_batch` serves the primary-backup exercises, and `stalled_view` the Paxos exercises. A
replica that is not in `replay.final` has crashed and not restarted.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from actors.protocols.messages import Accept, Prepare, PrepareOk, Propose
from actors.protocols.types import NodeId, ReplicaId, View, leader_of
from experiments.extras.teaching.captions.sentences import named
from experiments.extras.teaching.exercises.replay import Change, Delivery, Finding, Replay

_LEADER = 0
"""The leader in the exercises without elections."""

_TIMER_STOPPED_AFTER_S = 1.0
"""A timer that has not fired for this long at the end of a case has stopped."""


class _MissingAnswer(NamedTuple):
    """Why the answer of a replica is missing."""

    host: ReplicaId
    text: str
    """A template, in which `{who}` stands for the replicas and `{has}` for "has" or "have"."""
    at_s: float | None = None
    """When the exchange with this replica broke off, if a message shows that."""


# --- A fixed leader -----------------------------------------------------------------------------


def stalled_batch(replay: Replay) -> Finding | None:
    """Explain the first batch that a replica never executes, if messages name batches by number."""
    if _LEADER not in replay.final:
        text = f"clients wait forever: replica {_LEADER} has crashed, and nobody takes its place"
        return Finding(text, _last_crash_s(replay))
    if not all(hasattr(delivery.message, "number") for delivery in replay.deliveries):
        return None
    next_batch = {host: state.first_undecided for host, state in replay.final.items()}
    laggard = min(next_batch, key=next_batch.__getitem__)
    leader_batch, laggard_batch = next_batch[_LEADER], next_batch[laggard]
    exchange = _deliveries_of_batch(replay, leader_batch)
    # The leader is stuck if it has sent its next batch, or if no backup lags behind it.
    if exchange or laggard_batch == leader_batch:
        return _explain_waiting_leader(replay, leader_batch, exchange)
    return _explain_lagging_backup(
        laggard, laggard_batch, _deliveries_of_batch(replay, laggard_batch)
    )


def _deliveries_of_batch(replay: Replay, number: int) -> list[Delivery]:
    return [
        delivery
        for delivery in replay.deliveries
        if getattr(delivery.message, "number", None) == number
    ]


def _explain_waiting_leader(replay: Replay, number: int, exchange: Sequence[Delivery]) -> Finding:
    text = f"clients wait forever, because replica {_LEADER} never executes batch {number}."
    missing_answers = _find_missing_answers(replay, _LEADER, exchange, f"batch {number}")
    if not missing_answers:
        answered_s = _last_answer_s(_LEADER, exchange)
        return Finding(f"{text} Yet all backups have answered.", answered_s)
    begun_s = max(
        (change.at_s for change in replay.changes if change.host == _LEADER), default=None
    )
    return Finding(
        f"{text} {_describe_missing_answers(missing_answers)}{_describe_stopped_timer(replay)}",
        _first_break_s(missing_answers, exchange[0].at_s if exchange else begun_s),
    )


def _explain_lagging_backup(host: ReplicaId, number: int, exchange: Sequence[Delivery]) -> Finding:
    text = f"replica {host} never executes batch {number}, although its clients have their replies."
    copies = [delivery for delivery in exchange if delivery.receiver == host]
    if arrived := [delivery for delivery in copies if not delivery.is_lost]:
        message = _message_name(arrived[0])
        cause = f"It receives {message}, but does not execute the batch as number {number}."
        return Finding(f"{text} {cause}", arrived[0].at_s)
    if copies:
        cause = f"{_message_name(copies[-1])} to it is lost, and never sent again."
        return Finding(f"{text} {cause}", copies[-1].at_s)
    return Finding(f"{text} Nobody sends it the batch.", exchange[0].at_s if exchange else None)


def _describe_stopped_timer(replay: Replay) -> str:
    """Return a sentence to append if the leader's timer has stopped firing, or else ''."""
    leader = NodeId("replica", _LEADER)
    fired_s = [
        event.time_s for event in replay.events if event.verb == "timer" and event.address == leader
    ]
    if fired_s and fired_s[-1] < replay.events[-1].time_s - _TIMER_STOPPED_AFTER_S:
        return f" The timer of replica {_LEADER} is not set again after {1e3 * fired_s[-1]:.0f} ms."
    return ""


# --- Paxos --------------------------------------------------------------------------------------


class _Cause(NamedTuple):
    """How a view fails. Views that fail in the same way have equal causes."""

    is_elected: bool
    has_majority: bool
    missing_answer_texts: frozenset[str]


class _FailedView(NamedTuple):
    """A view in which nothing more is chosen."""

    finding: Finding
    cause: _Cause
    lasts_s: float


def stalled_view(replay: Replay) -> Finding | None:
    """Explain why nothing is chosen any more, if clients wait.

    Even with correct code, a single view may fail because of a fault or a rival candidate. So the
    failed views are grouped by their cause, and the first view of the group that lasts longest in
    total is explained.
    """
    if not any(problem.startswith("liveness: client") for problem in replay.problems):
        return None
    failed_views = list(_failed_views(replay))
    spent_ms: Counter[_Cause] = Counter()
    for failed_view in failed_views:
        spent_ms[failed_view.cause] += round(1e3 * failed_view.lasts_s)
    longest = max(failed_views, key=lambda failed_view: spent_ms[failed_view.cause], default=None)
    return longest.finding if longest else _explain_missing_successor(replay)


def _explain_missing_successor(replay: Replay) -> Finding | None:
    """Explain a stall in which the last leader has crashed, and no other view has begun."""
    view = max((state.view for state in replay.final.values()), default=0)
    leader = leader_of(view, replay.hosts)
    if leader in replay.final or 2 * len(replay.final) <= replay.hosts:
        return None
    text = (
        f"clients wait forever: nobody starts a view after view {view}, which needs a quorum. "
        f"Yet {named(replay.final, 'replica')} are up, which are a majority. "
        f"Replica {leader}, the leader, has crashed."
    )
    return Finding(text, _last_crash_s(replay))


def _last_crash_s(replay: Replay) -> float:
    return max(event.time_s for event in replay.events if event.verb == "crash")


def _failed_views(replay: Replay) -> Iterator[_FailedView]:
    """Yield the views since the last decision whose leaders are still up."""
    leader_changes = _leader_changes_since_last_decision(replay)
    exchanges: defaultdict[View, list[Delivery]] = defaultdict(list)
    for delivery in replay.deliveries:
        if isinstance(delivery.message, Prepare | PrepareOk | Propose | Accept):
            exchanges[delivery.message.view].append(delivery)
    views = sorted(leader_changes)
    # A view ends when the next one begins.
    ends_s = [*(leader_changes[view][0].at_s for view in views[1:]), replay.events[-1].time_s]
    for view, end_s in zip(views, ends_s, strict=False):
        leader = leader_changes[view][0].host
        if leader in replay.final:
            yield from _explain_view(replay, leader_changes[view], exchanges[view], end_s)


def _leader_changes_since_last_decision(replay: Replay) -> dict[View, list[Change]]:
    """Return the state changes of each view's leader, from the view of the last decision on."""
    decided_count = max((change.state.first_undecided for change in replay.changes), default=0)
    last_decision = next(
        (change for change in replay.changes if change.state.first_undecided == decided_count), None
    )
    if last_decision is None:
        return {}
    leader_changes: defaultdict[View, list[Change]] = defaultdict(list)
    for change in replay.changes:
        view = change.state.view
        if view >= last_decision.state.view and change.host == leader_of(view, replay.hosts):
            leader_changes[view].append(change)
    return leader_changes


def _explain_view(
    replay: Replay, changes: Sequence[Change], messages: Sequence[Delivery], end_s: float
) -> Iterator[_FailedView]:
    """Yield what the leader of a view waits for, unless it has nothing to propose.

    `changes` are that leader's states in the view, and `messages` are the view's messages.
    """
    begun_s, host, _ = changes[0]
    view = changes[-1].state.view
    instance = changes[-1].state.first_undecided
    is_elected = any(change.state.is_leader for change in changes)
    if is_elected:
        exchange = [
            delivery
            for delivery in messages
            if getattr(delivery.message, "instance", None) == instance
        ]
        symptom = f"replica {host} leads view {view}, but never executes instance {instance}"
        question, answers = "Propose", "votes"
        if not exchange:
            return
    else:
        exchange = [
            delivery for delivery in messages if isinstance(delivery.message, Prepare | PrepareOk)
        ]
        symptom = f"replica {host} starts view {view}, but never leads it"
        question, answers = "Prepare", "promises"
    missing_answers = _find_missing_answers(replay, host, exchange, question)
    text = f"clients wait forever: {symptom}."
    at_s = _first_break_s(missing_answers, begun_s)
    answered = set(range(replay.hosts)) - {missing.host for missing in missing_answers}
    has_majority = 2 * len(answered) > replay.hosts
    if has_majority:
        text += f" Yet it has the {answers} of {named(answered, 'replica')}, which are a majority."
        # The leader needs no more answers, so only crashed replicas are mentioned.
        missing_answers = [
            missing for missing in missing_answers if missing.host not in replay.final
        ]
        at_s = _last_answer_s(host, exchange)
    cause = _Cause(is_elected, has_majority, frozenset(missing.text for missing in missing_answers))
    text = f"{text} {_describe_missing_answers(missing_answers)}".strip()
    yield _FailedView(Finding(text, at_s), cause, end_s - begun_s)


# --- Where an exchange breaks off ---------------------------------------------------------------


def _find_missing_answers(
    replay: Replay, waiter: ReplicaId, exchange: Sequence[Delivery], question: str
) -> list[_MissingAnswer]:
    """Return the reason for each answer that never reaches `waiter`, the sender of `question`."""
    missing_answers = []
    for host in range(replay.hosts):
        answers = [
            delivery
            for delivery in exchange
            if (delivery.sender, delivery.receiver) == (host, waiter)
        ]
        if host == waiter or any(not delivery.is_lost for delivery in answers):
            continue
        questions = [delivery for delivery in exchange if delivery.receiver == host]
        if host not in replay.final:
            missing_answers.append(_MissingAnswer(host, "{who} {has} crashed"))
        elif questions:
            missing_answers.append(_explain_missing_answer(host, questions, answers))
        else:
            missing_answers.append(_MissingAnswer(host, f"nobody sends {question} to {{who}}"))
    return missing_answers


def _explain_missing_answer(
    host: ReplicaId, questions: Sequence[Delivery], lost_answers: Sequence[Delivery]
) -> _MissingAnswer:
    """Return why a running host has not answered, given its questions and its lost answers."""
    question = _message_name(questions[0])
    arrived = [delivery for delivery in questions if not delivery.is_lost]
    if not arrived:
        return _MissingAnswer(
            host, f"{question} to {{who}} is lost, and never sent again", questions[-1].at_s
        )
    if not lost_answers:
        text = f"{question} reaches {{who}}, but no answer to it goes back to the leader"
        return _MissingAnswer(host, text, arrived[0].at_s)
    last_answer = lost_answers[-1]
    text = f"{_message_name(last_answer)} from {{who}} is lost, and "
    if arrived[-1].at_s > last_answer.at_s:
        return _MissingAnswer(host, f"{text}a repeated {question} gets no answer", last_answer.at_s)
    return _MissingAnswer(host, f"{text}{question} is never sent there again", last_answer.at_s)


def _describe_missing_answers(missing_answers: Sequence[_MissingAnswer]) -> str:
    """Return a sentence for each of the first two reasons, with the replicas that it applies to."""
    # Reasons without a time come last.
    earliest_first = sorted(
        missing_answers, key=lambda missing: (missing.at_s is None, missing.at_s)
    )
    hosts_by_text: defaultdict[str, list[ReplicaId]] = defaultdict(list)
    for missing in earliest_first:
        hosts_by_text[missing.text].append(missing.host)
    sentences = [
        text.format(who=named(hosts, "replica"), has="have" if len(hosts) > 1 else "has")
        for text, hosts in hosts_by_text.items()
    ]
    return " ".join(f"{sentence[0].upper()}{sentence[1:]}." for sentence in sentences[:2])


def _first_break_s(
    missing_answers: Sequence[_MissingAnswer], default_s: float | None
) -> float | None:
    return min(
        (missing.at_s for missing in missing_answers if missing.at_s is not None), default=default_s
    )


def _last_answer_s(waiter: ReplicaId, exchange: Sequence[Delivery]) -> float:
    """Return when `waiter` has the first answer of every replica that answers."""
    first_s: dict[ReplicaId, float] = {}
    for delivery in exchange:
        if delivery.receiver == waiter and not delivery.is_lost:
            first_s.setdefault(delivery.sender, delivery.at_s)
    return max(first_s.values())


def _message_name(delivery: Delivery) -> str:
    return type(delivery.message).__name__
