"""What replicas have in common: those with a replicated log, and those without."""

from collections import deque
from collections.abc import Sequence

from actors.protocols.config import Config
from actors.protocols.display import Slot
from actors.protocols.execution.client_sessions import ClientSessions
from actors.protocols.execution.executor import Executor
from actors.protocols.execution.service import Service
from actors.protocols.log.consensus import NO_OP
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.messages import Message, Reads, Requests
from actors.protocols.milestones import BATCHED, DECIDED, Tracer
from actors.protocols.node import Effect, EffectBuffer
from actors.protocols.registry import LEADER, protocol_of, quorums_of
from actors.protocols.status import Status
from actors.protocols.types import (
    NodeId,
    RemoteProtocolError,
    ReplicaId,
    RestartError,
    other_replicas,
)


class LogReplica:
    """Passes events to the replicated log. A protocol adds its own messages, and `drain`."""

    executor: Executor
    ordering: LeaderLog
    _now = 0.0

    def start(self, now: float) -> None:
        """Start the replica."""
        self._now = now
        self.ordering.start(now)

    def suspect_leader(self, now: float) -> None:
        """Start this replica's own next view."""
        self._now = now
        self.ordering.suspect_leader(now)

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message from another replica, or client reads."""
        self._now = now
        if type(message) is Reads:
            self.ordering.reads.on_reads(sender, message)
        else:
            self.ordering.on_message(sender, message, now)

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Suspect the leader soon if it is `peer`."""
        self._now = now
        self.ordering.on_disconnect(peer, now)

    def on_timer(self, name: str, now: float) -> None:
        """Handle a timer."""
        self._now = now
        self.ordering.on_timer(name, now)

    def status(self) -> Status:
        """Return the status of the log."""
        return self.ordering.status()

    def gauges(self) -> dict[str, float]:
        """Return the state of the log."""
        return self.ordering.gauges()

    def counts(self) -> dict[str, float]:
        """Return the numbers of decided and executed requests."""
        return {**self.ordering.counts(), **self.executor.counts()}


class BasicReplica:
    """A replica that serves clients and executes batches. A protocol orders them.

    It passes each batch of new requests to `replicate`. A protocol defines that, and handles its
    own messages, so that every replica calls `execute` for every batch.

    If the protocol sends its clients to the leader, replica 0 always leads. Otherwise nobody does,
    and every replica serves clients.
    """

    def __init__(
        self, me: ReplicaId, config: Config, service: Service, records: Sequence[bytes] = ()
    ) -> None:
        if records and config.crash_model == "crash_stop":
            raise RestartError("a replica cannot restart with crash_model = crash_stop")
        self.me = me
        """This replica's id, from 0."""
        self.others = other_replicas(me, config.replicas)
        """The addresses of all other replicas."""
        self.out = EffectBuffer()
        """Collects the messages to send."""
        self.quorums = quorums_of(config)
        """The quorums that the protocol declares."""
        self.executor = Executor(service, config.clients)
        protocol = protocol_of(config)
        # Two underscores, so that a subclass may use any other name.
        self.__leader = None if protocol and protocol.clients_go_to != "leader" else LEADER
        self.__no_ops = 0
        self.__last_executed: deque[bytes] = deque(maxlen=16)  # For the playground.
        self._sessions = ClientSessions(config, self.out)
        self._replicated = 0
        self._waiting: dict[int, bytes] = {}  # Batches that have overtaken earlier ones.

    def replicate(self, number: int, batch: bytes) -> None:
        """Send a batch of requests to the other replicas. Each replica that has clients calls this.

        It numbers its own batches from 0.
        """
        raise NotImplementedError(f"{type(self).__name__} must define `replicate`")

    def execute(self, number: int, batch: bytes) -> None:
        """Execute a batch after all lower-numbered batches, and reply to this replica's clients.

        `NO_OP` in place of a batch fills an unused number.
        """
        if self._sessions.pending:
            self.out.tracer.mark(DECIDED, batch)
        self._waiting[number] = batch
        while (due := self._waiting.pop(self.__next_number, None)) is not None:
            self.__last_executed.append(due)
            if due == NO_OP:
                self.__no_ops += 1
            else:
                self._sessions.send_replies(self.executor.execute(due))

    def start(self, now: float) -> None:
        """Do nothing."""

    def suspect_leader(self, now: float) -> None:
        """Do nothing, because no leader is ever replaced."""

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:  # noqa: ARG002
        """Handle a message from a client actor. The protocol handles replica messages."""
        if type(message) is not Requests:
            raise RemoteProtocolError(f"{sender} sends {type(message).__name__} to a replica")
        self._sessions.on_requests(sender, message)

    def on_timer(self, name: str, now: float) -> None:
        """Do nothing, because there are no timers."""

    def drain(self) -> Sequence[Effect]:
        """Replicate all requests that have arrived as one batch, or redirect their clients."""
        if self.__leader is not None and self.__leader != self.me:
            self._sessions.redirect(self.__leader)
        elif (requests := self._sessions.take_new_requests()) is not None:
            self._replicated += 1
            batch = requests.encode()
            self.out.tracer.mark(BATCHED, batch)
            self.replicate(self._replicated - 1, batch)
        return self.out.drain()

    def attach_tracer(self, tracer: Tracer) -> None:
        """Report request milestones to `tracer`, for the latency breakdown."""
        self.out.tracer = tracer

    def status(self) -> Status:
        """Return who leads, if anyone does, and how many batches and no-ops were executed."""
        return Status(self.__leader, is_leader=self.__leader == self.me, decided=self.__next_number)

    def show_slot(self, instance: int) -> Slot:
        """Return the batch passed to `execute` for this number, if any, for the playground."""
        age = self.__next_number - instance
        if age <= 0:
            return Slot(self._waiting.get(instance), is_learned=instance in self._waiting)
        is_remembered = age <= len(self.__last_executed)
        return Slot(self.__last_executed[-age] if is_remembered else None, is_learned=True)

    def gauges(self) -> dict[str, float]:
        """Return who leads, and the number of pending requests."""
        return {**self.status().gauges(), "pending_requests": self._sessions.pending}

    def counts(self) -> dict[str, float]:
        """Return the numbers of admitted, answered and executed requests."""
        decided = {"instances_decided": self.status().decided}
        return {**self._sessions.counts(), **decided, **self.executor.counts()}

    @property
    def __next_number(self) -> int:
        """The number of the batch to execute next."""
        return self.executor.batches + self.__no_ops


FixedLeaderReplica = BasicReplica
"""Another name for `BasicReplica`, for protocols in which replica 0 always leads."""
