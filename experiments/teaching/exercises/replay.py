"""Runs a failed test case again, and answers questions about its messages and replicas."""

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
    """A message between two replicas, when it arrives or is lost."""

    at_s: float
    sender: ReplicaId
    receiver: ReplicaId
    message: Message
    is_lost: bool


class Change(NamedTuple):
    """The state of a replica from a time on."""

    at_s: float
    host: ReplicaId
    state: ReplicaState


class Replay(NamedTuple):
    """All that happens in a case, in order of time."""

    hosts: int
    problems: list[str]
    events: list[Event]
    deliveries: list[Delivery]
    changes: list[Change]
    final: dict[ReplicaId, ReplicaState]
    """The last state of each replica that is up in the end."""

    @classmethod
    def of(cls, case: Case) -> "Replay":
        """Run a case."""
        events: list[Event] = []
        recording = Recording(messages_max=0)
        problems = run_case(case, events.append, recording).problems
        states = [
            (change.time_s, change.address.number, change.state) for change in recording.states
        ]
        last = {host: state for _, host, state in states}
        return cls(
            case.replicas,
            problems,
            events,
            list(_between_replicas(events)),
            [Change(at_s, host, state) for at_s, host, state in states if state],
            {host: state for host, state in last.items() if state},
        )


def _between_replicas(events: list[Event]) -> Iterator[Delivery]:
    for at_s, verb, receiver, sender, message in events:
        if sender and receiver and sender.role == receiver.role == "replica":
            assert isinstance(message, Message)
            yield Delivery(at_s, sender.number, receiver.number, message, verb == "lose")
