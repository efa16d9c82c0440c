"""Takes steps 2 to 4 of S-Paxos (`steps`) at a replica whose messages may be lost or late.

- An acknowledgement waits briefly, to share a frame with other messages. Heartbeats repeat it.
- The replica tells the coordinator of its host which of that one's batches are stable.
- Acknowledgements carry the incarnation numbers, because a replica may lose its payloads in a
  restart. The receiver then forgets what that replica had acknowledged, and ignores its late ones.

Lists by origin grow when a higher one appears, after a coordinator has restarted (`origin_of`).
"""

from collections.abc import Iterator, Sequence

from actors.protocols.config import Config
from actors.protocols.log.durable_state import DurableState, PayloadRecord
from actors.protocols.log.peers import Peers
from actors.protocols.log.recovery import IncarnationVector
from actors.protocols.milestones import STABLE
from actors.protocols.node import EffectBuffer
from actors.protocols.request_batch import RequestBatch
from actors.protocols.spaxos.batch_ids import SequenceSet
from actors.protocols.spaxos.messages import BatchAck, BatchPayload, BatchStatus
from actors.protocols.spaxos.steps import DisseminationLayer
from actors.protocols.types import NodeId, RemoteProtocolError, ReplicaId, host_of_origin

ACK = "ack"


class Dissemination(DisseminationLayer):
    """One replica's part in the dissemination of batches."""

    def __init__(
        self,
        peers: Peers,
        config: Config,
        journal: DurableState,
        epochs: IncarnationVector,
        out: EffectBuffer,
    ) -> None:
        super().__init__(peers, config, journal, epochs, out)
        self._replicas = config.replicas
        self._clients = config.clients
        self._coordinator = NodeId("coordinator", self._me)
        self._own_origin = self._me  # The latest known origin of this host's coordinator.
        self._reported_stable = 0  # The last stable sequence reported to the coordinator.
        self._is_status_due = False  # Whether to report even if that sequence is unchanged.
        self._ack_delay_s = config.ack_delay_ms / 1e3
        for record in journal.recovered_records:
            if isinstance(record, PayloadRecord):
                self.payloads.add(record.origin, record.sequence, record.requests)
                self._advance(record.origin)

    # --- Messages ---

    def on_payload(self, sender: NodeId, message: BatchPayload, now: float) -> None:
        """Store a payload unless the `backlog` is full, and schedule its acknowledgement."""
        origin, sequence = message.origin, message.sequence
        self._validate(sender, message)
        if sender == self._coordinator and origin > self._own_origin:
            self._own_origin, self._is_status_due = origin, True
        if self._ack_since is None:  # Also repeat the ack of a repeated payload.
            self._ack_since = now
        if sender.role == "coordinator" and sender != self._coordinator:
            self.fetcher.on_disseminated(origin, sequence, now)
        if self.payloads.has(origin, sequence):
            return
        backlog = self.backlog
        has_room = self.payloads.unexecuted_bytes <= backlog.bytes_max  # Saves most batches a call.
        if has_room or sequence <= backlog.last_wanted(origin, now):
            self._store(origin, sequence, message.requests)
            self.fetcher.on_stored(sender, origin, sequence, now)

    def _validate(self, sender: NodeId, message: BatchPayload) -> None:
        if message.origin < 0 or message.sequence < 1:
            raise RemoteProtocolError(f"invalid batch id ({message.origin}, {message.sequence})")
        owner = NodeId("coordinator", host_of_origin(message.origin, self._replicas))
        if sender.role != "replica" and sender != owner:
            raise RemoteProtocolError(f"{sender} sent a payload of origin {message.origin}")
        self.stability.ensure_origin(message.origin)
        RequestBatch.validate(message.requests, self._clients)

    def on_ack(self, sender: ReplicaId, message: BatchAck, now: float) -> None:
        """Record which batches another replica stores."""
        if len(message.held) < self._replicas:
            raise RemoteProtocolError(f"an ack of only {len(message.held)} origins")
        self.stability.ensure_origin(len(message.held) - 1)
        self._count_ack(sender, message.held, now)
        if self.fetcher.paused:
            self.fetcher.resume(message.held, now)

    def on_heartbeat(self) -> None:
        """Repeat messages that may have been lost, and drop payloads."""
        if any(self._held):
            self._acknowledge()
        if self._held[self._own_origin]:
            self._notify_coordinator()
        self.payloads.prune()

    # --- Acknowledgements ---

    def send_pending_acks(self, now: float, *, piggyback: bool) -> None:
        """Report newly stable batches to the coordinator, and send a pending ack if it is due.

        An ack waits up to `ack_delay_ms`, so that it can travel with a broadcast of the ordering
        layer. The caller sets `piggyback` to end the wait: either a broadcast is leaving now,
        or no instance is open, so that none is to be expected.
        """
        if self._is_status_due or self.stability.stable[self._own_origin] != self._reported_stable:
            self._notify_coordinator()
        if self._ack_since is not None:
            due_at = self._ack_since + self._ack_delay_s
            if piggyback or now >= due_at:
                self._acknowledge()
            else:
                self._out.wake_by(ACK, due_at)

    @property
    def has_news(self) -> bool:
        """Whether `send_pending_acks` has anything to do."""
        has_stability_changed = self.stability.stable[self._own_origin] != self._reported_stable
        return has_stability_changed or self._is_status_due or self._ack_since is not None

    def _notify_coordinator(self) -> None:
        """Send the host's coordinator which replicas store its batches."""
        origin = self._own_origin
        stable = self.stability.stable[origin]
        for sequence in range(self._reported_stable + 1, stable + 1):
            if requests := self.payloads.find((origin, sequence)):
                self._out.tracer.mark(STABLE, requests)
        self._is_status_due, self._reported_stable = False, stable
        self._send_status(BatchStatus(origin, self.stability.holders(origin)))

    def _send_status(self, status: BatchStatus) -> None:
        self._out.send(self._coordinator, status)

    # --- Checkpoints, snapshots and recovery ---

    def has(self, origin: int, sequence: int) -> bool:
        """Return whether a batch is stored or executed."""
        return self.payloads.has(origin, sequence)

    def unexecuted(self) -> Iterator[PayloadRecord]:
        """Return the payloads that a checkpoint must include."""
        return self.payloads.unexecuted()

    def executed_by_origin(self) -> list[SequenceSet]:
        """Return the batches that this replica has executed."""
        return [self.payloads.executed[origin] for origin in range(len(self._held))]

    def restore(self, executed: Sequence[SequenceSet]) -> None:
        """Record that a restored snapshot covers these batches, by origin."""
        self.stability.ensure_origin(len(executed) - 1)
        self.payloads.restore(executed)
        for origin in range(len(executed)):
            self._advance(origin)
