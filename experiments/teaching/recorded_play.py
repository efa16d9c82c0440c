"""Turns the recording of a simulation into a play: rows that JSON can hold, in milliseconds.

- messages: sender, receiver, type, bytes, sent, left, arrived (None if lost), instance and view, if
  it has them; the instance of a promise is the first in which its sender has accepted a value
- first: the number of the first of these messages
- refused: the numbers of proposals and `Prepare`s whose receiver was in a higher view
- empty: the numbers of proposals of a no-op
- is_raft: whether the log follows Raft's rules, so that a play is described in Raft's terms
- states: time, host, and its `ReplicaState`, or None once it has crashed
- completed: time, and the number of requests answered by then
- duration_ms: when the play ends
"""

from bisect import bisect_left
from collections.abc import Callable
from typing import Any, NamedTuple

from actors.protocols.log.consensus import NO_OP
from actors.protocols.messages import Accept, Append, Prepare, PrepareOk, Propose, RequestVote
from actors.protocols.raft.entries import value_of
from actors.protocols.types import Instance, NodeId, ReplicaId, View
from actors.simulation.recording import MessageRecord, Recording


class Position(NamedTuple):
    """How much of a recording there was at a time."""

    time_s: float
    messages: int
    states: int

    @classmethod
    def of(cls, recording: Recording, time_s: float) -> "Position":
        """Return the current end of a recording."""
        return cls(time_s, len(recording.messages), len(recording.states))

    @classmethod
    def until(cls, recording: Recording, time_s: float) -> "Position":
        """Return the place of a time in a recording."""
        messages = sum(each.sent_s <= time_s for each in recording.messages)
        return cls(time_s, messages, sum(each.time_s <= time_s for each in recording.states))


def cut_out(recording: Recording, start: Position, end: Position) -> dict[str, Any]:
    """Return the part of a recording between two positions, with times since the first one."""

    def ms(time_s: float) -> float:
        return round(1e3 * (time_s - start.time_s), 3)

    # The load begins before time 0, when the requests that arrive then are sent.
    before = {each.address.number: each.state for each in recording.states[: start.states]}
    messages = recording.messages[start.messages : end.messages]
    views = _views(recording)
    voted_at = {
        _vote(each, each.sender): each.sent_s
        for each in recording.messages
        if isinstance(each.message, Accept)
    }
    promised = {
        (each.sender, each.message.view)
        for each in recording.messages
        if isinstance(each.message, PrepareOk)
    }
    answered = max(
        (each for time_s, each in recording.completed if time_s <= start.time_s), default=0
    )
    return {
        "duration_ms": ms(end.time_s),
        "first": start.messages,
        "messages": [_row(record, ms, recording.views_per_term) for record in messages],
        "refused": [
            number
            for number, record in enumerate(messages, start.messages)
            if (
                _is_refused(record, views, end.time_s, recording.views_per_term)
                or _is_denied(record, promised, end.time_s)
            )
            # A wrong protocol may vote all the same, and its disk may delay that vote.
            and voted_at.get(_vote(record, record.receiver), -1.0) < (record.arrived_s or 0.0)
        ],
        "empty": [
            number for number, record in enumerate(messages, start.messages) if _is_empty(record)
        ],
        "is_raft": any(
            isinstance(_proposal(each), Append | RequestVote) for each in recording.messages
        ),
        "states": [
            *((BEFORE_MS, host, state) for host, state in before.items()),
            *(
                (ms(time_s), address.number, state)
                for time_s, address, state in recording.states[start.states : end.states]
                if time_s <= end.time_s
            ),
        ],
        "completed": [
            (ms(time_s), completed - answered)
            for time_s, completed in recording.completed
            if start.time_s < time_s <= end.time_s
        ],
    }


BEFORE_MS = -1.0
"""The time at which a play begins."""


def _row(
    record: MessageRecord, ms: Callable[[float], float], views_per_term: int
) -> tuple[Any, ...]:
    view = getattr(_proposal(record), "view", None)
    message, left_s, arrived_s = record.message, record.left_s, record.arrived_s
    return (
        str(record.sender),
        str(record.receiver),
        type(message).__name__,
        record.size,
        ms(record.sent_s),
        None if left_s is None else ms(left_s),
        None if arrived_s is None else ms(arrived_s),
        _instance(message),
        None if view is None else view // views_per_term,
    )


def _instance(message: object) -> Instance | None:
    if isinstance(message, PrepareOk):
        return message.accepted[0].instance if message.accepted else None
    return getattr(message, "instance", None)


Views = dict[ReplicaId, tuple[list[float], list[View]]]
"""When each replica has joined which view."""


def _views(recording: Recording) -> Views:
    views: Views = {}
    for time_s, address, state in recording.states:
        if state is not None:
            times, joined = views.setdefault(address.number, ([], []))
            if not joined or joined[-1] != state.view:
                times.append(time_s)
                joined.append(state.view)
    return views


def _vote(record: MessageRecord, voter: NodeId) -> tuple[Any, ...]:
    """Return who votes for what, if a message is a vote or a proposal."""
    message = record.message
    if isinstance(message, Accept | Propose):
        return voter, message.view, message.instance
    return ()


def _is_refused(record: MessageRecord, views: Views, end_s: float, views_per_term: int) -> bool:
    """Return whether a message asked for something that its receiver had promised not to do."""
    message = _proposal(record)
    if not isinstance(message, Prepare | Propose):
        return False
    if record.arrived_s is None or record.arrived_s > end_s:
        return False
    times, joined = views[record.receiver.number]
    before = bisect_left(times, record.arrived_s)
    return before > 0 and message.view // views_per_term < joined[before - 1]


def _is_denied(record: MessageRecord, promised: set[tuple[NodeId, View]], end_s: float) -> bool:
    """Return whether a candidate of Raft does not get the vote of the receiver."""
    message, arrived_s = record.message, record.arrived_s
    has_arrived = arrived_s is not None and arrived_s <= end_s
    return (
        has_arrived
        and isinstance(message, RequestVote)
        and (record.receiver, message.view) not in promised
    )


def _is_empty(record: MessageRecord) -> bool:
    """Return whether a message proposes a no-op."""
    message = _proposal(record)
    if isinstance(message, Append):
        return value_of(message.value) == NO_OP
    return isinstance(message, Propose) and message.value == NO_OP


def _proposal(record: MessageRecord) -> object:
    """Return the proposal that a message relays, or else the message."""
    return getattr(record.message, "proposal", record.message)
