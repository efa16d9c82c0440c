"""Records the messages of a simulation and the changes of its nodes, to show them later.

The simulator calls `Recording.send` for each message, and `Recording.observe` after each step of a
node. `observe` compares a replica with its last recorded state, and records only changes. It sees
the replica's log as a `Slot` for each instance: from the shared log, or from the method `show_slot`
if a user's protocol has one.
"""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple, cast

import msgspec

from actors.protocols.clients.client_pool import ClientPool
from actors.protocols.display import Slot
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.messages import Message
from actors.protocols.node import Node
from actors.protocols.quorums import Quorums
from actors.protocols.raft.entries import RaftEntries, value_of
from actors.protocols.status import log_of, status_of
from actors.protocols.types import Instance, NodeId, ReplicaId, View

MESSAGES_MAX = 100_000

SLOTS_AHEAD = 16
"""For how many instances beyond those that it has learned a replica's `show_slot` is called."""


class MessageRecord(msgspec.Struct):
    """A message to one receiver. Its place in `Recording.messages` is its number.

    Times are in seconds. What clients do is recorded one network delay earlier than it is
    simulated, because the simulator moves a request's delay to its reply.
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
    view: View | None
    """The ballot or term of the value, if the protocol has them."""
    votes: int
    """The replicas whose votes it has counted as the proposer, with one bit for each."""
    value: bytes | str
    """The accepted value. The playground replaces its bytes by a name."""


class LearnedInstance(NamedTuple):
    """An instance whose decision a replica has learned."""

    instance: Instance
    view: View | None
    """The ballot or term in which it has accepted the value; None if it has only fetched it."""
    value: bytes | str


class ReplicaState(NamedTuple):
    """What a replica knows."""

    view: View
    """The ballot or term that the replica is in."""
    is_leader: bool
    first_undecided: Instance
    accepted: tuple[OpenInstance, ...]
    """The open instances from `first_undecided` on."""
    promises: int
    """The replicas that have promised this candidate's view, with one bit for each."""
    learned: tuple[LearnedInstance, ...] = ()
    """The decisions that the replica has learned since its previous state, if it has the values."""
    note: str = ""
    """What the replica's method `show_state` returns, if it has one."""


class StateChange(NamedTuple):
    """The state of a replica from `time_s` on; None if it has crashed."""

    time_s: float
    address: NodeId
    state: ReplicaState | None


class TimerChange(NamedTuple):
    """When the election timer of a host expires, from `time_s` on; None if it does not run."""

    time_s: float
    host: ReplicaId
    expires_s: float | None


class Recording:
    """What has happened in a simulation so far, in order.

    `late_s` maps message numbers to extra delays; an infinite delay loses the message. Numbers
    are the same in each run of the same configuration, up to the first difference between the runs.
    After `messages_max` messages, no more are recorded.
    """

    def __init__(
        self, late_s: Mapping[int, float] | None = None, *, messages_max: int = MESSAGES_MAX
    ) -> None:
        self.messages: list[MessageRecord] = []
        self.states: list[StateChange] = []
        self.timers: list[TimerChange] = []
        self.owners: dict[Instance, ReplicaId] = {}
        """Whose turn each instance is, if hosts take turns."""
        self.quorums: Quorums | None = None
        """The quorums by which the replicas count votes; None if they have no replicated log."""
        self.is_raft = False
        self.completed: list[tuple[float, int]] = []
        """Times at which clients got replies, and the number of replies by then."""
        self.views_per_term = 1
        """How many views a term has. Recorded states have terms, but messages have views."""
        self._late_s = late_s or {}
        self._messages_max = messages_max
        self._answered: dict[NodeId, int] = {}  # By client actor.
        self._last_states: dict[NodeId, ReplicaState] = {}  # Of the replicas that are up.
        self._learned_ahead: dict[NodeId, set[Instance]] = {}
        """By replica, the instances beyond its `first_undecided` that it has learned."""
        self._expires_s: dict[NodeId, float | None] = {}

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

    def observe(
        self,
        address: NodeId,
        node: Node,
        now: float,
        to_simulated_s: Callable[[float], float] = float,
    ) -> None:
        """Record the changes of a replica or a client actor since the last call.

        `to_simulated_s` converts a time of the node's clock.
        """
        if address.role == "client_actor":
            self._record_completed(address, cast(ClientPool, node), now)
        elif address.role == "replica":
            log = None if hasattr(node, "show_slot") else log_of(node)
            self._record_state(address, node, log, now)
            if log is not None:
                self.quorums = log.quorums
                self.is_raft = isinstance(log.log, RaftEntries)
                election_at = log.election_at
                expires_s = None if election_at is None else to_simulated_s(election_at)
                self._record_timer(address, expires_s, now)

    def _record_completed(self, address: NodeId, clients: ClientPool, now: float) -> None:
        self._answered[address] = int(clients.counts()["completed"])
        completed = sum(self._answered.values())
        _, completed_before = self.completed[-1] if self.completed else (0.0, 0)
        if completed > completed_before:
            self.completed.append((now, completed))

    def _record_state(
        self, address: NodeId, replica: Any, log: LeaderLog | None, now: float
    ) -> None:
        """Record the state of a replica, if it has changed or the replica has learned something."""
        status = status_of(replica)
        previous = self._last_states.get(address)
        self.views_per_term = status.views_per_term
        first_instance = previous.first_undecided if previous else 0
        if log:
            slots = _slots_from_log(log, first_instance)
        else:
            slots = _slots_from_show_slot(replica, first_instance, status.decided)
        was_open = {entry.instance: entry for entry in previous.accepted} if previous else {}
        already_recorded = self._learned_ahead.get(address, ())
        accepted: list[OpenInstance] = []
        learned: list[LearnedInstance] = []
        learned_ahead: set[Instance] = set()
        for instance, (value, is_learned, view, votes, owner) in slots:
            if owner is not None:
                self.owners[instance] = owner
            if is_learned and instance >= status.decided:
                learned_ahead.add(instance)
            if value is None or instance in already_recorded:
                continue
            if not is_learned:
                accepted.append(OpenInstance(instance, view, votes, value))
                continue
            # Another value in the same view was not accepted, but fetched from a peer as a
            # decision. The slot's view then still belongs to the replaced value.
            open_entry = was_open.get(instance)
            is_fetched = (
                open_entry is not None and open_entry.view == view and open_entry.value != value
            )
            learned.append(LearnedInstance(instance, None if is_fetched else view, value))
        state = ReplicaState(
            status.term,
            status.is_leader,
            status.decided,
            tuple(accepted),
            log.promises if log else 0,
            note=str(replica.show_state()) if hasattr(replica, "show_state") else "",
        )
        self._learned_ahead[address] = learned_ahead
        if learned or state != previous:
            self._last_states[address] = state
            self.states.append(StateChange(now, address, state._replace(learned=tuple(learned))))

    def _record_timer(self, address: NodeId, expires_s: float | None, now: float) -> None:
        if expires_s != self._expires_s.get(address):
            self._expires_s[address] = expires_s
            self.timers.append(TimerChange(now, address.number, expires_s))

    def crash(self, address: NodeId, now: float) -> None:
        """Record that a node has crashed."""
        if self._last_states.pop(address, None) is not None:
            self.states.append(StateChange(now, address, None))
            del self._learned_ahead[address]
            self._record_timer(address, None, now)


def _slots_from_log(ordering: LeaderLog, first: Instance) -> Iterable[tuple[Instance, Slot]]:
    """Yield the instances of a replicated log that have a value, from `first` on."""
    log = ordering.log
    for instance in range(max(first, log.first_retained), log.end):
        entry = log.find(instance)
        if entry is not None and (entry.decided or entry.accepted_view >= 0):
            value = value_of(entry.value) if isinstance(log, RaftEntries) else entry.value
            view = entry.accepted_view
            votes = entry.voters if ordering.is_leader else 0
            yield instance, Slot(value, entry.decided, view if view >= 0 else None, votes)


_SLOT_TYPES = bytes | None, int, int | None, int, int | None
"""The type of each field of a `Slot`, to check what a user's `show_slot` returns."""


def _slots_from_show_slot(
    replica: Any, first: Instance, decided: int
) -> Iterable[tuple[Instance, Slot]]:
    """Yield what a replica shows of its own log, from `first` on."""
    if hasattr(replica, "show_slot"):
        # A replica may skip a long range at once, of which a picture shows only the end.
        for instance in range(max(first, decided - 4 * SLOTS_AHEAD), decided + SLOTS_AHEAD):
            slot = replica.show_slot(instance)
            if not (
                isinstance(slot, Slot) and all(map(isinstance, slot, _SLOT_TYPES, strict=True))
            ):
                expected = "a Slot whose value is bytes, and whose other fields are integers"
                raise TypeError(f"show_slot must return {expected}, not {slot!r:.60}")
            yield instance, slot
