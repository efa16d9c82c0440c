"""The coordinator of an S-Paxos host: receives requests, disseminates them and replies.

Each host runs a coordinator beside its replica. The coordinator sends each batch to every replica.
Until the batch is stable, the coordinator retransmits it to the replica of its host, from which the
others fetch what they lack. It closes a batch when fewer than `dissemination_window` of its batches
are unstable. The replica of its host executes the batch and returns the replies.

The coordinator has a new origin after each restart, so that its ids are never used twice.
"""

from collections.abc import Sequence

from actors.protocols.config import Config
from actors.protocols.execution.admission import Admission
from actors.protocols.execution.batcher import Batcher
from actors.protocols.log.durable_state import DurableState
from actors.protocols.messages import Message, Requests
from actors.protocols.milestones import BATCHED, Tracer
from actors.protocols.node import Effect, EffectBuffer
from actors.protocols.paxos.paxos import RETRANSMIT
from actors.protocols.request_batch import RequestBatch
from actors.protocols.spaxos.messages import BatchPayload, BatchReplies, BatchStatus, ReplyQuery
from actors.protocols.spaxos.stability import stable_up_to
from actors.protocols.spaxos.steps import BatchSender
from actors.protocols.types import (
    MAX_RESTARTS,
    NodeId,
    RemoteProtocolError,
    ReplicaId,
    RestartError,
    origin_of,
)


class SPaxosCoordinator(BatchSender):
    """The coordinator of one host."""

    def __init__(self, me: ReplicaId, config: Config, records: Sequence[bytes] = ()) -> None:
        self._me = me
        out = EffectBuffer()
        self._journal = DurableState(config, out, records)
        super().__init__(origin_of(me, self._journal.epoch, config.replicas), config, out)
        if self._journal.epoch > MAX_RESTARTS:
            raise RestartError(f"a coordinator can start at most {MAX_RESTARTS} times")
        self._batcher = Batcher(
            config.dissemination_batch_bytes_max, config.dissemination_batch_delay_ms / 1e3
        )
        self._admission = Admission(config, self._out, self._batcher)
        """Admits each request once, and routes its reply. Until then, the request is *pending*."""
        self._clients = config.clients
        self._stability_quorum = config.stability_quorum
        self._window = config.dissemination_window
        self._retransmit_s = config.retransmit_timeout_ms / 1e3
        self._stable = 0  # All batches up to this number are stable.
        self._unstable: dict[int, tuple[BatchPayload, float]] = {}
        """Each unstable batch and the time from which it is retransmitted, by sequence."""
        self._now = 0.0

    def start(self, now: float) -> None:
        """Start the coordinator."""
        self._now = now
        self._journal.start()

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message of a client actor or of this host's replica."""
        self._now = now
        if type(message) is Requests:
            self._admission.on_requests(sender, message)
        elif sender != self._replicas[self._me]:
            raise RemoteProtocolError(f"{sender} sends {type(message).__name__} to a coordinator")
        elif type(message) is BatchReplies:
            RequestBatch.validate(message.replies, self._clients)
            self._admission.send_replies(RequestBatch.decode(message.replies))
        elif type(message) is BatchStatus:
            self._on_batch_status(message)
        else:
            raise RemoteProtocolError(f"{type(message).__name__} is not for a coordinator")

    def on_timer(self, name: str, now: float) -> None:
        """Handle a timer."""
        self._now = now
        self._out.record_expiry(name)
        if name == RETRANSMIT:
            self._retransmit()

    def drain(self) -> Sequence[Effect]:
        """Admit requests, and disseminate batches as far as the window allows."""
        requests = self._admission.take_new_requests()
        if requests is not None:
            self._batcher.add(requests, self._now)
            if self._admission.has_copies:
                # Clients have retransmitted some of these requests, which may be executed already.
                # Only the replica knows, so ask it for the replies that it has stored.
                query = ReplyQuery(requests.without_payloads().encode())
                self._out.send(self._replicas[self._me], query)
        if self._batcher.queued_requests:
            for batch in self._admission.due_batches(self._has_room, self._now):
                # Leave out the requests that were answered while they waited in the batcher.
                pending = self._admission.select_pending(batch)
                if len(pending):
                    self._await_stability(self._disseminate(pending))
        return self._out.drain()

    def _has_room(self) -> bool:
        return len(self._unstable) < self._window

    def _await_stability(self, payload: BatchPayload) -> None:
        self._out.tracer.mark(BATCHED, payload.requests)
        due_at = self._now + self._retransmit_s
        self._unstable[payload.sequence] = payload, due_at
        self._out.wake_by(RETRANSMIT, due_at)

    def _on_batch_status(self, message: BatchStatus) -> None:
        """Forget the batches that have become stable.

        `message.held` has, for each replica, the sequence up to which it stores all batches.
        """
        if len(message.held) != len(self._replicas):
            raise RemoteProtocolError(f"a batch status of {len(message.held)} replicas")
        if message.origin != self._origin:
            return  # For a former incarnation.
        stable = min(stable_up_to(message.held, self._stability_quorum), self._sequence)
        for sequence in range(self._stable + 1, stable + 1):
            del self._unstable[sequence]
        self._stable = max(self._stable, stable)

    def _retransmit(self) -> None:
        """Send unstable batches again to the replica of this host, which costs no bandwidth.

        If it has restarted, it also learns from this the origin of its coordinator.
        """
        for payload, due_at in self._unstable.values():
            if self._now >= due_at:
                self._out.send(self._replicas[self._me], payload)
            self._out.wake_by(RETRANSMIT, self._now + self._retransmit_s)

    def attach_tracer(self, tracer: Tracer) -> None:
        """Report the milestones of requests to `tracer`, for the latency breakdown."""
        self._out.tracer = tracer

    def gauges(self) -> dict[str, float]:
        """Return the numbers of pending and queued requests and unstable batches."""
        return {**self._admission.gauges(), "unstable_batches": len(self._unstable)}

    def counts(self) -> dict[str, float]:
        """Return the numbers of admitted, batched and answered requests."""
        return self._admission.counts()
