"""Records the messages of a simulation and the changes of its nodes, to show them later."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import NamedTuple, cast

from actors.protocols.clients.client_pool import ClientPool
from actors.protocols.messages import Message
from actors.protocols.node import Node
from actors.protocols.registry import ReplicaNode
from actors.protocols.status import log_of, status_of
from actors.protocols.types import Instance, NodeId, View

MESSAGES_MAX = 100_000


@dataclass(slots=True)
class MessageRecord:
    """A message to one receiver. Its place in `Recording.messages` is its number.

    Times are in seconds. What clients do is recorded one network delay earlier than it is
    simulated, because the simulator adds the delay of a request to that of its reply.
    """

    sender: NodeId
    receiver: NodeId
    message: Message
    size: int
    """In bytes, without framing."""
    sent_s: float
    """When its sender wanted to send it."""
    left_s: float | None = None
    """When it had passed the network interface of its sender."""
    arrived_s: float | None = None
    """When its receiver read it; None if it is lost or still in flight."""


class OpenInstance(NamedTuple):
    """An instance in which a replica has accepted a value, without knowing a decision."""

    instance: Instance
    view: View
    """The view of the value."""
    votes: int
    """The replicas of which it knows that they have accepted this value, with one bit for each."""


class ReplicaState(NamedTuple):
    """What a replica knows."""

    view: View
    """Its ballot or term."""
    is_leader: bool
    first_undecided: Instance
    accepted: tuple[OpenInstance, ...]
    """The open instances from `first_undecided` on."""
    promises: int
    """The replicas that have promised this candidate's view, with one bit for each."""


class StateChange(NamedTuple):
    """The state of a replica from `time_s` on; None if it has crashed."""

    time_s: float
    address: NodeId
    state: ReplicaState | None


class Recording:
    """What has happened in a simulation so far, in order.

    `late_s` delays the messages with these numbers by so many seconds; infinite loses them. Numbers
    are the same in each run of the same configuration, up to the first difference between the runs.
    After `messages_max` messages, no more are recorded.
    """

    def __init__(
        self, late_s: Mapping[int, float] | None = None, *, messages_max: int = MESSAGES_MAX
    ) -> None:
        self.messages: list[MessageRecord] = []
        self.states: list[StateChange] = []
        self.completed: list[tuple[float, int]] = []
        """Times at which clients got replies, and the number of replies by then."""
        self.views_per_term = 1
        """States name terms. Messages name views, of which a term of Raft has several."""
        self._late_s = late_s or {}
        self._messages_max = messages_max
        self._answered: dict[NodeId, int] = {}  # By client actor.
        self._known: dict[NodeId, ReplicaState] = {}  # Of the replicas that are up.

    @property
    def is_full(self) -> bool:
        """Whether messages are no longer recorded."""
        return len(self.messages) == self._messages_max

    def send(self, record: MessageRecord) -> float:
        """Record a message that is sent; return how late it is to arrive, infinite if never."""
        if self.is_full:
            return 0.0
        self.messages.append(record)
        return self._late_s.get(len(self.messages) - 1, 0.0)

    def observe(self, address: NodeId, node: Node, now: float) -> None:
        """Record the changes of a replica or a client actor since the last call."""
        if address.role == "client_actor":
            self._record_completed(address, cast(ClientPool, node), now)
        elif address.role == "replica":
            self._record_state(address, cast(ReplicaNode, node), now)

    def _record_completed(self, address: NodeId, clients: ClientPool, now: float) -> None:
        self._answered[address] = int(clients.counts()["completed"])
        completed = sum(self._answered.values())
        if completed > (self.completed[-1][1] if self.completed else 0):
            self.completed.append((now, completed))

    def _record_state(self, address: NodeId, replica: ReplicaNode, now: float) -> None:
        status, ordering = status_of(replica), log_of(replica)
        self.views_per_term = status.views_per_term
        accepted = tuple(
            OpenInstance(instance, entry.accepted_view // self.views_per_term, entry.voters)
            for instance, entry in (ordering.log.entries_from(status.decided) if ordering else ())
            if entry.accepted_view >= 0
        )
        promises = ordering.promises if ordering else 0
        state = ReplicaState(status.term, status.is_leader, status.decided, accepted, promises)
        if state != self._known.get(address):
            self._known[address] = state
            self.states.append(StateChange(now, address, state))

    def crash(self, address: NodeId, now: float) -> None:
        """Record that a node has crashed."""
        if self._known.pop(address, None) is not None:
            self.states.append(StateChange(now, address, None))
