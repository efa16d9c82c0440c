"""Turns the recording of a simulation into a play, which the playground shows in a browser.

`cut_out` returns the play as a dict that JSON can hold, with times in milliseconds. Its keys are:

- messages: for each, the sender, the receiver, the type, the bytes, when it was sent, when it left
  its host, when it arrived (None if lost), and its index in `contents`. A sender or a receiver is
  "clients", "r2" for replica 2, or "c2" for the coordinator that disseminates requests on host 2
- first: the number of the first of these messages
- kinds, contents: the fields of messages, see `message_contents`
- refused: the numbers of proposals and of requests for promises or votes that were rejected
- states: time, host, and its `ReplicaState` with named values, or None once it has crashed
- timers: time, host, and when its election timer expires, or None if it does not run
- first_instance: the first instance to show. Earlier ones were decided before the play
- owners: the host whose turn each instance is from there on, if hosts take turns
- has_ballots: whether the replicas have a replicated log, and so promise ballots or terms
- is_raft: whether that log follows Raft's rules, so that a play is described in Raft's terms
- completed: time, and the number of requests answered by then
- duration_ms: when the play ends
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from actors.protocols.messages import (
    Accept,
    AppendEntries,
    AppendRejected,
    Prepare,
    PreVote,
    PreVoteOk,
    Propose,
    RequestVote,
    VoteRefused,
)
from actors.protocols.types import NodeId, ReplicaId, View
from actors.simulation.recording import (
    MessageRecord,
    Recording,
    ReplicaState,
    StateChange,
    TimerChange,
)
from experiments.extras.teaching.message_contents import Contents, Naming

BEFORE_MS = -1.0
"""The time of the initial state of a play, which is before its first event at 0."""

CLIENTS = "clients"

TIMER_STEP_S = 0.003
"""A play keeps about one election timer restart per interval. Leaders cause many more."""

_OWNERS_MAX = 5000
"""The most instances whose owners a play lists."""


class Position(NamedTuple):
    """A time in a recording, with the numbers of messages and state changes up to then."""

    time_s: float
    messages: int
    states: int

    @classmethod
    def of(cls, recording: Recording, time_s: float) -> Position:
        """Return the current end of a recording."""
        return cls(time_s, len(recording.messages), len(recording.states))

    @classmethod
    def until(cls, recording: Recording, time_s: float) -> Position:
        """Return the position that a recording had at a time."""
        messages = sum(record.sent_s <= time_s for record in recording.messages)
        states = sum(change.time_s <= time_s for change in recording.states)
        return cls(time_s, messages, states)


def cut_out(
    recording: Recording, start: Position, end: Position, *, renumbers: bool = False
) -> dict[str, Any]:
    """Return the part of a recording between two positions, with times since the first one.

    If it `renumbers`, the first instance that is open at the start is number 1, as in the papers.
    """

    def ms(time_s: float) -> float:
        return to_ms(time_s - start.time_s)

    initial_states = _last_states(recording.states[: start.states])
    first_instance = max((state.first_undecided for state in initial_states.values()), default=0)
    # `shift` is subtracted from the number of each instance.
    shift = max(0, first_instance - 1) if renumbers else 0
    naming = Naming(first_instance, shift, recording)
    # Values get their letters in the order in which they are named, so name the states first.
    states: list[tuple[float, ReplicaId, ReplicaState | None]] = [
        (BEFORE_MS, host, naming.state(state)) for host, state in initial_states.items()
    ]
    for time_s, address, state in recording.states[start.states : end.states]:
        if time_s <= end.time_s:
            named_state = None if state is None else naming.state(state)
            states.append((ms(time_s), address.number, named_state))
    contents = Contents(naming)
    messages = [
        message_row(record, type(record.message).__name__, ms, contents.add(record.message))
        for record in recording.messages[start.messages : end.messages]
    ]
    if recording.is_raft:
        refused = refused_in_raft(recording.messages)
    else:
        refused = _refused_in_paxos(recording)
    owners_end = min(max(recording.owners, default=-1) + 1, first_instance + _OWNERS_MAX)
    return {
        "duration_ms": ms(end.time_s),
        "first": start.messages,
        "messages": messages,
        "kinds": contents.kinds,
        "contents": contents.rows,
        "refused": refused_between(refused, start, end),
        "states": states,
        "timers": [
            # `expires_s` is None for a timer that does not run.
            (max(BEFORE_MS, ms(time_s)), host, expires_s and ms(expires_s))
            for time_s, host, expires_s in _timer_changes(recording, start.time_s, end.time_s)
        ],
        "first_instance": naming.instance(first_instance),
        "owners": [
            recording.owners.get(instance) for instance in range(first_instance, owners_end)
        ],
        "has_ballots": recording.quorums is not None,
        "is_raft": recording.is_raft,
        "completed": completed_rows(recording, start, end),
    }


def to_ms(seconds: float) -> float:
    """Return a time in milliseconds, rounded as all times of a play are."""
    rounded = round(1e3 * seconds, 3)
    return int(rounded) if rounded.is_integer() else rounded  # Shorter in JSON.


def refused_between(
    refused: Iterable[tuple[int, float]], start: Position, end: Position
) -> list[int]:
    """Return the numbers of the messages of a play that were refused, given when each one was."""
    return sorted(
        number for number, at_s in refused if number >= start.messages and at_s <= end.time_s
    )


def completed_rows(recording: Recording, start: Position, end: Position) -> list[tuple[float, int]]:
    """Return the times of replies in ms, each with the number of replies since `start`."""
    answered_before = max(
        (count for time_s, count in recording.completed if time_s <= start.time_s), default=0
    )
    return [
        (to_ms(time_s - start.time_s), completed - answered_before)
        for time_s, completed in recording.completed
        if start.time_s < time_s <= end.time_s
    ]


def _last_states(changes: Sequence[StateChange]) -> dict[ReplicaId, ReplicaState]:
    """Return the last state of each host, with all that it has learned."""
    last: dict[ReplicaId, ReplicaState] = {}
    for _, address, state in changes:
        if state is not None:
            earlier = last[address.number].learned if address.number in last else ()
            last[address.number] = state._replace(learned=earlier + state.learned)
    return last


def _timer_changes(recording: Recording, start_s: float, end_s: float) -> list[TimerChange]:
    """Return the changes of election timers, from the last one before the start on."""
    by_host: dict[ReplicaId, list[TimerChange]] = {}
    for change in recording.timers:
        if change.time_s > end_s:
            break
        rows = by_host.setdefault(change.host, [])
        if change.time_s < start_s:
            rows.clear()  # Of the changes before the start, only the last one matters.
        elif len(rows) > 1 and _can_skip(rows[-2], rows[-1], change):
            rows.pop()
        rows.append(change)
    changes = [row for rows in by_host.values() for row in rows]
    return sorted(changes, key=lambda row: row.time_s)


def _can_skip(before: TimerChange, change: TimerChange, after: TimerChange) -> bool:
    """Return whether a change only postpones a running timer, and its neighbours are close."""
    if before.expires_s is None or change.expires_s is None or after.expires_s is None:
        return False
    are_close = after.time_s < before.time_s + TIMER_STEP_S
    return are_close and before.expires_s <= change.expires_s <= after.expires_s


def message_row(
    record: MessageRecord, kind: str, ms: Callable[[float], float], place: int
) -> tuple[Any, ...]:
    """Return a message as a play lists it. `place` is the index of its fields in `contents`."""
    return (
        _short_name(record.sender),
        _short_name(record.receiver),
        kind,
        record.size,
        ms(record.sent_s),
        None if record.left_s is None else ms(record.left_s),
        None if record.arrived_s is None else ms(record.arrived_s),
        place,
    )


def _short_name(address: NodeId) -> str:
    """Return a node's short name, because senders and receivers fill a third of a play."""
    return CLIENTS if address.role == "client_actor" else f"{address.role[0]}{address.number}"


# --- Rejected messages --------------------------------------------------------------------------


def refused_in_raft(records: Sequence[MessageRecord]) -> Iterator[tuple[int, float]]:
    """Yield the number and arrival time of each request that its receiver has rejected.

    A rejection is matched with the latest request that had arrived before it was sent. A refused
    `PreVote` gets no answer, so it counts as rejected if no `PreVoteOk` exists for it.
    """
    granted_pre_votes = {
        (record.sender, record.receiver, record.message.term)
        for record in records
        if isinstance(record.message, PreVoteOk)
    }
    # The arrival time and number of each request that is not yet matched with a rejection.
    # The key is its sender, its receiver, and its `prev_log_index` (None for a RequestVote).
    open_requests: dict[tuple[Any, ...], list[tuple[float, int]]] = defaultdict(list)
    for number, record in enumerate(records):
        message = _unwrap_relayed(record)
        sender = record.sender
        receiver = record.receiver
        index = getattr(message, "prev_log_index", None)
        if isinstance(message, AppendRejected | VoteRefused):
            requests = open_requests[receiver.number, sender, index]
            arrived = [(at_s, request) for at_s, request in requests if at_s <= record.sent_s]
            if arrived:
                arrived_s, latest_request = max(arrived)
                requests.remove((arrived_s, latest_request))
                yield latest_request, arrived_s
        elif record.arrived_s is None:
            continue
        elif isinstance(message, AppendEntries | RequestVote):
            # A relay may have forwarded the entries, but the rejection goes to the leader.
            asker = getattr(message, "leader_id", sender.number)
            open_requests[asker, receiver, index].append((record.arrived_s, number))
        elif (
            isinstance(message, PreVote)
            and (receiver, sender, message.term) not in granted_pre_votes
        ):
            yield number, record.arrived_s


def _refused_in_paxos(recording: Recording) -> Iterator[tuple[int, float]]:
    """Yield the number and arrival time of each stale `Prepare` or `Propose`.

    Paxos sends no rejections. So a message counts as rejected if its receiver was in a higher
    ballot when it arrived, and has not voted for it afterwards.
    """
    views = _view_changes(recording)
    voted_at = {
        _vote_key(record, record.sender): record.sent_s
        for record in recording.messages
        if isinstance(record.message, Accept)
    }
    for number, record in enumerate(recording.messages):
        message = _unwrap_relayed(record)
        arrived_s = record.arrived_s
        if arrived_s is not None and isinstance(message, Prepare | Propose):
            join_times, joined_views = views[record.receiver.number]
            views_before = bisect_left(join_times, arrived_s)  # How many it had joined by then.
            # In some protocols, several views make up one of the ballots that states record.
            ballot = message.view // recording.views_per_term
            is_stale = views_before > 0 and ballot < joined_views[views_before - 1]
            if not is_stale:
                continue
            # A flawed protocol may vote for a stale proposal, perhaps only after a write to disk.
            vote_sent_s = voted_at.get(_vote_key(record, record.receiver), -1.0)  # -1 if never.
            if vote_sent_s < arrived_s:
                yield number, arrived_s


def _view_changes(recording: Recording) -> dict[ReplicaId, tuple[list[float], list[View]]]:
    """Return two parallel lists for each replica: when it joined a view, and which one."""
    views: dict[ReplicaId, tuple[list[float], list[View]]] = {}
    for time_s, address, state in recording.states:
        if state is not None:
            times, joined = views.setdefault(address.number, ([], []))
            if not joined or joined[-1] != state.view:
                times.append(time_s)
                joined.append(state.view)
    return views


def _vote_key(record: MessageRecord, voter: NodeId) -> tuple[Any, ...]:
    """Return a key that is equal for a proposal and for the vote of `voter` for it."""
    message = record.message
    if isinstance(message, Accept | Propose):
        return voter, message.view, message.instance
    return ()


def _unwrap_relayed(record: MessageRecord) -> object:
    """Return the proposal that a message relays, or else the message."""
    return getattr(record.message, "proposal", record.message)
