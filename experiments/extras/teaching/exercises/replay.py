"""Runs a failed test case of an exercise again, and records its messages and replicas' states.

A test case is a deterministic simulation, so the replay fails in the same way. `stalls` and
`disjoint_quorums` search the `Replay` for the cause, and describe it to the student in a `Finding`.
"""

from collections.abc import Iterator
from typing import NamedTuple

from actors.checker.scenarios import Case, run_case
from actors.protocols.messages import Message
from actors.protocols.types import ReplicaId
from actors.simulation.recording import Recording, ReplicaState
from actors.simulation.trace import Event


class Finding(NamedTuple):
    """What goes wrong, in sentences, and the moment at which the replay shows it."""

    text: str
    at_s: float | None


class Delivery(NamedTuple):
    """A message between two replicas, and the time at which it arrives or is lost."""

    at_s: float
    sender: ReplicaId
    receiver: ReplicaId
    message: Message
    is_lost: bool


class Change(NamedTuple):
    """The new state of a running replica, from `at_s` on."""

    at_s: float
    host: ReplicaId
    state: ReplicaState


class Replay(NamedTuple):
    """All that happens in a case, in order of time."""

    hosts: int
    """The number of replicas."""
    problems: list[str]
    """The violations that the checkers report; empty if the case passes."""
    events: list[Event]
    deliveries: list[Delivery]
    changes: list[Change]
    final: dict[ReplicaId, ReplicaState]
    """The last state of each replica that is up in the end."""

    @classmethod
    def of(cls, case: Case) -> Replay:
        """Run a case, and return its replay."""
        events: list[Event] = []
        recording = Recording(messages_max=0)  # Only states: the events contain the messages.
        problems = run_case(case, events.append, recording).problems
        states = [
            (change.time_s, change.address.number, change.state) for change in recording.states
        ]
        last_states = {host: state for _, host, state in states}
        # The state of a crashed replica is None.
        return cls(
            hosts=case.replicas,
            problems=problems,
            events=events,
            deliveries=list(_deliveries_between_replicas(events)),
            changes=[Change(at_s, host, state) for at_s, host, state in states if state],
            final={host: state for host, state in last_states.items() if state},
        )


def _deliveries_between_replicas(events: list[Event]) -> Iterator[Delivery]:
    for at_s, verb, receiver, sender, message in events:
        if sender and receiver and sender.role == receiver.role == "replica":
            assert isinstance(message, Message)
            yield Delivery(at_s, sender.number, receiver.number, message, verb == "lose")
