"""What replicas have in common: those with a replicated log, and those with a fixed leader."""

from collections.abc import Sequence

from actors.protocols.config import Config
from actors.protocols.execution.client_sessions import ClientSessions
from actors.protocols.execution.executor import Executor
from actors.protocols.execution.service import Service
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.replicated_log import ReplicatedLog
from actors.protocols.messages import Message, Reads, Requests
from actors.protocols.node import Effect, EffectBuffer
from actors.protocols.types import NodeId, RemoteProtocolError, ReplicaId, other_replicas


class LogReplica:
    """Passes events to the replicated log. A protocol adds its own messages, and `drain`."""

    executor: Executor
    ordering: ReplicatedLog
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
        """Handle a message of another replica, or reads of clients."""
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

    def gauges(self) -> dict[str, float]:
        """Return the state of the log."""
        return self.ordering.gauges()

    def counts(self) -> dict[str, float]:
        """Return the numbers of decided and executed requests."""
        return {**self.ordering.counts(), **self.executor.counts()}


class FixedLeaderReplica:
    """A replica of a protocol without faults, in which replica 0 always leads.

    The leader passes each batch of new requests to `replicate`. A protocol defines it, and handles
    its own messages, so that every replica calls `execute` for every batch.
    """

    def __init__(
        self, me: ReplicaId, config: Config, service: Service, records: Sequence[bytes] = ()
    ) -> None:
        self.me = me
        self.others = other_replicas(me, config.replicas)
        """The addresses of all other replicas."""
        self.out = EffectBuffer()
        """Collects the messages to send."""
        self.executor = Executor(service, config.clients)
        # Orders nothing. It only reports that replica 0 leads, and how much was executed.
        journal = DurableState(config, self.out, records)
        self.ordering = ReplicatedLog(me, config, journal, self.out, self.executor)
        self._sessions = ClientSessions(config, self.out)
        self._replicated = 0
        self._waiting: dict[int, bytes] = {}  # Batches that have overtaken earlier ones.

    def replicate(self, number: int, batch: bytes) -> None:
        """Send a batch of requests to the other replicas. Only the leader calls this.

        Batches are numbered from 0.
        """
        raise NotImplementedError(f"{type(self).__name__} must define `replicate`")

    def execute(self, number: int, batch: bytes) -> None:
        """Execute a batch after all earlier ones. The leader then replies to the clients."""
        self._waiting[number] = batch
        while (due := self._waiting.pop(self.executor.batches, None)) is not None:
            self._sessions.send_replies(self.executor.execute(due))
            self.ordering.log.skip_to(self.executor.batches)

    def start(self, now: float) -> None:
        """Do nothing."""

    def suspect_leader(self, now: float) -> None:
        """Do nothing, because the leader never changes."""

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:  # noqa: ARG002
        """Handle a message of a client actor. A protocol handles those of replicas."""
        if type(message) is not Requests:
            raise RemoteProtocolError(f"{sender} sends {type(message).__name__} to a replica")
        self._sessions.on_requests(sender, message)

    def on_timer(self, name: str, now: float) -> None:
        """Do nothing, because there are no timers."""

    def drain(self) -> Sequence[Effect]:
        """Replicate all requests that have arrived as one batch, or redirect their clients."""
        if not self.ordering.is_leader:
            self._sessions.redirect(self.ordering.leader)
        elif (requests := self._sessions.take_new_requests()) is not None:
            self._replicated += 1
            self.replicate(self._replicated - 1, requests.encode())
        return self.out.drain()

    def gauges(self) -> dict[str, float]:
        """Return who leads, and the number of pending requests."""
        return {**self.ordering.gauges(), "pending_requests": self._sessions.pending}

    def counts(self) -> dict[str, float]:
        """Return the numbers of admitted, answered and executed requests."""
        return {**self._sessions.counts(), **self.ordering.counts(), **self.executor.counts()}
