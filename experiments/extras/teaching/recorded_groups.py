"""Records a simulation with several Raft groups, and turns it into a play for the playground.

A play of groups has the keys that `recorded_play` describes, but the single-log keys (`states`,
`timers`, `owners`) are empty. Instead, it has:

- groups: the hosts of each group, by its number
- members: time, host, group, and the `Member` that the host is in this group, or None once the host
  has crashed

The first field of a message is its `group`, except in a heartbeat, which serves several groups.
Each group counts the entries of the play from 1. No two values share a letter.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Literal, NamedTuple

import msgspec

from actors.protocols.config import WorkloadConfig
from actors.protocols.groups.group import groups_of
from actors.protocols.groups.nodes import replicas_by_group
from actors.protocols.messages import AppendEntries, Heartbeats, InGroup, Message, Redirect
from actors.protocols.node import Node
from actors.protocols.types import Instance, NodeId, ReplicaId, View
from actors.simulation.recording import MessageRecord, Recording, ReplicaState
from experiments.extras.teaching.message_contents import Contents, Naming
from experiments.extras.teaching.recorded_play import (
    BEFORE_MS,
    Position,
    completed_rows,
    message_row,
    refused_between,
    refused_in_raft,
    to_ms,
)

Role = Literal["leader", "candidate", "follower"]


class Member(NamedTuple):
    """A host's state in one group."""

    role: Role
    term: View
    commit_index: Instance
    """The last entry of the group's log that the host knows to be committed, and has applied."""


MemberRow = tuple[float, ReplicaId, int, Member | None]
"""A time in ms, a host, a group, and the host's state in this group from then on."""


class GroupRecording(Recording):
    """A recording whose `states` cover the replicas of all groups, by host."""

    def __init__(
        self, config: WorkloadConfig, late_s: Mapping[int, float], *, messages_max: int
    ) -> None:
        super().__init__(late_s, messages_max=messages_max)
        self.is_raft = True
        self.hosts_by_group = [group.hosts for group in groups_of(config)]
        self.state_groups: list[int] = []
        """The group of each item of `states`."""
        self._observers = [Recording() for _ in self.hosts_by_group]

    def observe(
        self,
        address: NodeId,
        node: Node,
        now: float,
        to_simulated_s: Callable[[float], float] = float,
    ) -> None:
        """Record the changes of a client actor, or of each replica of a host."""
        if address.role != "replica":
            super().observe(address, node, now, to_simulated_s)
            return
        for group, replica in replicas_by_group(node).items():
            self._observers[group].observe(address, replica, now, to_simulated_s)
            self._take_states(group)

    def crash(self, address: NodeId, now: float) -> None:
        """Record that a host has crashed, in all its groups."""
        for group, observer in enumerate(self._observers):
            observer.crash(address, now)
            self._take_states(group)

    def _take_states(self, group: int) -> None:
        changes = self._observers[group].states
        self.states += changes
        self.state_groups += [group for _ in changes]
        changes.clear()


def cut_out_groups(recording: GroupRecording, start: Position, end: Position) -> dict[str, Any]:
    """Return the part of a recording between two positions, with times since the first one."""

    def ms(time_s: float) -> float:
        return to_ms(time_s - start.time_s)

    namings = _name_groups(recording, start)
    contents = _GroupContents(recording.hosts_by_group, namings)
    messages = []
    for record in recording.messages[start.messages : end.messages]:
        kind, place = contents.add(record.message)
        messages.append(message_row(record, kind, ms, place))
    return {
        "duration_ms": ms(end.time_s),
        "first": start.messages,
        "messages": messages,
        "kinds": contents.kinds,
        "contents": contents.rows,
        "refused": refused_between(_refused(recording), start, end),
        "groups": recording.hosts_by_group,
        "members": _member_rows(recording, start, end, namings),
        "states": [],
        "timers": [],
        "owners": [],
        "has_ballots": True,
        "is_raft": True,
        "completed": completed_rows(recording, start, end),
    }


def _name_groups(recording: GroupRecording, start: Position) -> list[Naming]:
    """Return a naming for each group, in which its first entry after `start` has the index 1."""
    first_instances = [0 for _ in recording.hosts_by_group]
    for group, change in zip(
        recording.state_groups, recording.states[: start.states], strict=False
    ):
        if change.state is not None:
            first_instances[group] = max(first_instances[group], change.state.first_undecided)
    letters: dict[bytes | str, str] = {}
    return [Naming(first, first - 1, recording, letters) for first in first_instances]


def _member_rows(
    recording: GroupRecording, start: Position, end: Position, namings: Sequence[Naming]
) -> list[MemberRow]:
    """Return each host's initial state in each of its groups, and every change to it."""
    changes: list[MemberRow] = []
    latest: dict[tuple[ReplicaId, int], Member | None] = {}
    initial: dict[tuple[ReplicaId, int], Member | None] = {}
    for number, (time_s, address, state) in enumerate(recording.states[: end.states]):
        host = address.number
        group = recording.state_groups[number]
        member = None if state is None else _as_member(state, namings[group])
        if number < start.states:
            initial[host, group] = member
        elif time_s <= end.time_s and member != latest[host, group]:
            changes.append((to_ms(time_s - start.time_s), host, group, member))
        latest[host, group] = member
    return [(BEFORE_MS, host, group, member) for (host, group), member in initial.items()] + changes


def _as_member(state: ReplicaState, naming: Naming) -> Member:
    role: Role = "follower"
    if state.is_leader:
        role = "leader"
    elif state.promises:
        role = "candidate"
    # A host that has restarted may not yet know of the commits before the play.
    commit_index = max(0, naming.instance(state.first_undecided) - 1)
    return Member(role, state.view, commit_index)


def _refused(recording: GroupRecording) -> Iterator[tuple[int, float]]:
    """Yield the number and arrival time of each request that its receiver has rejected."""
    for group, hosts in enumerate(recording.hosts_by_group):
        records: dict[int, MessageRecord] = {}
        for number, record in enumerate(recording.messages):
            if isinstance(record.message, InGroup) and record.message.group == group:
                records[number] = msgspec.structs.replace(
                    record, message=_unwrap(record.message, hosts)
                )
        numbers = list(records)
        for place, arrived_s in refused_in_raft(list(records.values())):
            yield numbers[place], arrived_s


def _unwrap(wrapped: InGroup[Message], hosts: Sequence[ReplicaId]) -> Message:
    """Return a group's message, with its member numbers translated to hosts."""
    message = wrapped.message
    if isinstance(message, AppendEntries):
        return msgspec.structs.replace(message, leader_id=hosts[message.leader_id])
    if isinstance(message, Redirect):
        return Redirect(hosts[message.leader])
    return message


class _GroupContents:
    """The fields of the messages of all groups, in the two tables of `Contents`."""

    def __init__(
        self, hosts_by_group: Sequence[Sequence[ReplicaId]], namings: Sequence[Naming]
    ) -> None:
        self.kinds: dict[str, tuple[list[str], str | None, str]] = {}
        self._hosts_by_group = hosts_by_group
        self._contents = [Contents(naming) for naming in namings]
        self._places: dict[tuple[int | str, ...], int] = {}

    @property
    def rows(self) -> list[tuple[int | str, ...]]:
        """The fields of each message. Equal messages share a row."""
        return list(self._places)

    def add(self, message: Message) -> tuple[str, int]:
        """Add the fields of a message. Return the kind that it is shown as, and its row."""
        row: tuple[int | str, ...]
        if isinstance(message, Heartbeats):
            kind = "Alive"  # The playground knows heartbeats by this name.
            self.kinds[kind] = ["groups"], None, ""
            row = (", ".join(str(group) for group, _ in message.groups),)
        else:
            assert isinstance(message, InGroup), message
            contents = self._contents[message.group]
            place = contents.add(_unwrap(message, self._hosts_by_group[message.group]))
            kind = type(message.message).__name__
            names, description, caption = contents.kinds[kind]
            self.kinds[kind] = ["group", *names], description, caption
            row = (message.group, *contents.rows[place])
        return kind, self._places.setdefault(row, len(self._places))
