"""The replica of S-Paxos as a node: takes the `steps` when messages and timers enable them.

It also handles what lies between the steps: restarts of other replicas, snapshots, and queries for
payloads and replies.
"""

from collections.abc import Sequence

from actors.protocols.config import Config
from actors.protocols.execution.service import Service
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.failure_detector import HEARTBEAT
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.log.peers import Peers
from actors.protocols.log.recovery import IncarnationVector
from actors.protocols.messages import AppendEntries, CatchUpResponse, Message, Propose, Reads
from actors.protocols.milestones import Tracer
from actors.protocols.node import Effect, EffectBuffer
from actors.protocols.paxos.replicated_log import ReplicatedLog
from actors.protocols.request_batch import RequestBatch
from actors.protocols.spaxos.dissemination import Dissemination
from actors.protocols.spaxos.executor import BatchExecutor
from actors.protocols.spaxos.fetching import FETCH
from actors.protocols.spaxos.messages import BatchAck, BatchPayload, BatchQuery, ReplyQuery
from actors.protocols.spaxos.steps import OrderingLayer
from actors.protocols.types import BatchId, NodeId, RemoteProtocolError, ReplicaId, is_member

_WITH_VALUES = Propose, AppendEntries, CatchUpResponse
"""The messages that extend the log. A replica drops them while its `Backlog` is too long."""


class SPaxosReplica(OrderingLayer):
    """A replica of S-Paxos. It is a `LogReplica`."""

    _dissemination_type: type[Dissemination] = Dissemination
    _log_type: type[LeaderLog] = ReplicatedLog

    def __init__(
        self, me: ReplicaId, config: Config, service: Service, records: Sequence[bytes] = ()
    ) -> None:
        out = EffectBuffer()
        journal = DurableState(config, out, records)
        peers = Peers(me, config)
        self._epochs = IncarnationVector(me, config, journal.epoch)
        self._dissemination = self._dissemination_type(peers, config, journal, self._epochs, out)
        executor = BatchExecutor(service, config.clients, self._dissemination)
        ordering = self._log_type(
            me,
            config,
            journal,
            out,
            executor,
            payloads=self._dissemination,
            epochs=self._epochs,
            peers=peers,
            announce_at_once=True,
        )
        super().__init__(
            me, config, out, dissemination=self._dissemination, ordering=ordering, executor=executor
        )
        self._clients = config.clients
        self._queue_max = self._dissemination.backlog.queue_max
        self._broadcasts_at_last_drain = 0

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message from a replica or a coordinator, or client reads."""
        self._now = now
        if type(message) is Reads:
            super().on_message(sender, message, now)
        elif not is_member(sender, self._replicas):
            raise RemoteProtocolError(f"{sender} is not a node of this system")
        elif type(message) is BatchPayload:
            self._dissemination.on_payload(sender, message, now)
        elif type(message) is BatchAck and sender.role == "replica":
            # A replica that restarts may lose its payloads. So forget what it had acknowledged, and
            # ignore a late acknowledgement of its former incarnation.
            is_current = self._epochs.learn_all(sender.number, message.epochs)
            if self._epochs.restarted:
                self._reset_restarted_replicas()
            if is_current:
                self._dissemination.on_ack(sender.number, message, now)
        elif type(message) is BatchQuery and sender.role == "replica":
            self.ordering.record_query(sender.number, now)
            dropped = self._fetcher.on_query(sender.number, message)
            if dropped is not None:
                self.ordering.send_log_truncated(sender.number, dropped)
        elif type(message) is ReplyQuery and sender == self._coordinator:
            RequestBatch.validate(message.requests, self._clients)
            self._reply(self.executor.find_replies(RequestBatch.decode(message.requests)))
        elif len(self._queue) <= self._queue_max or not isinstance(message, _WITH_VALUES):
            super().on_message(sender, message, now)

    def _reset_restarted_replicas(self) -> None:
        for replica in self._epochs.drain_restarted():
            self._stability.reset_replica(replica)

    def on_timer(self, name: str, now: float) -> None:
        """Handle a timer."""
        super().on_timer(name, now)
        if name == FETCH:
            self._fetcher.on_timer(now)
        elif name == HEARTBEAT:
            self._dissemination.on_heartbeat()

    def drain(self) -> Sequence[Effect]:
        """Propose and acknowledge batches. Execute decided ones if there is nothing to send."""
        if self.ordering.take_restored():
            self._skip_restored()
        if self._epochs.restarted:
            self._reset_restarted_replicas()

        self._order()
        self.ordering.finish_step(self._now)

        if self._dissemination.has_news and self._may_vouch():
            # An acknowledgement waits to share the frames of a broadcast. It stops waiting if one
            # leaves now, or if no instance is open, because then none is to be expected.
            is_broadcasting = self._out.broadcasts > self._broadcasts_at_last_drain
            piggyback = is_broadcasting or self.ordering.is_idle
            self._dissemination.send_pending_acks(self._now, piggyback=piggyback)
        self._broadcasts_at_last_drain = self._out.broadcasts

        # Execution takes time, and must not delay the messages for which other replicas wait. So if
        # `_out` holds any effects, return them first. The caller performs them and drains again,
        # until it gets none, so a later call executes.
        if self._queue and not self._out:
            self._execute()
            if self.ordering.is_leader:
                self._propose()  # A full queue may have stopped it.
        return self._out.drain()

    def _may_vouch(self) -> bool:
        """Return whether to tell others who stores batches.

        Until it has recovered, a replica does not know who else has restarted and lost them.
        """
        return not self.ordering.is_recovering

    def _skip_restored(self) -> None:
        """Skip the batches that a restored snapshot covers, and reply to their clients."""
        for origin, sequences in self._payloads.executed.items():
            self._ordered[origin].update(sequences)
        uncovered = [
            (instance, batch)
            for instance, batch in self._queue
            if instance >= self.ordering.executed
            and (batch is None or not self._payloads.is_executed(batch))
        ]
        self._queue.clear()
        self._queue.extend(uncovered)
        self._reply(self.executor.last_replies())

    def has_payload(self, batch: BatchId) -> bool:
        """Return whether this replica stores or has executed a batch."""
        return self._payloads.has(*batch)

    def attach_tracer(self, tracer: Tracer) -> None:
        """Report request milestones to `tracer`, for the latency breakdown."""
        self._out.tracer = tracer

    def gauges(self) -> dict[str, float]:
        """Return the state of the log and the queues."""
        return {
            **super().gauges(),
            "execution_backlog": len(self._queue),
            "stored_batches": len(self._payloads),
        }

    def counts(self) -> dict[str, float]:
        """Return the numbers of decided, executed and fetched batches."""
        return {
            **super().counts(),
            "payloads_fetched": self._fetcher.fetched,
            "ids_repeated": self._repeated,
        }
