"""The S-Paxos replica: stores batches, orders their ids and executes them.

S-Paxos offloads the leader by separating the dissemination of requests from their ordering. Paxos
orders only the ids of batches, not their payloads.

- The leader proposes only ids of stable batches, in sequence for each origin. A value holds many
  ids.
- Batches are executed in decided order. Execution waits for missing payloads, but ordering does
  not.
- After a view change an id may be ordered twice. Replicas ignore the second time.
- The replica sends the replies to the coordinator of its host.

`ordering` is the Paxos layer, and `_dissemination` stores the payloads.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from actors.protocols.config import Config
from actors.protocols.execution.executor import Executor
from actors.protocols.execution.service import Service
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.failure_detector import HEARTBEAT
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.log.peers import Peers
from actors.protocols.log.recovery import IncarnationVector
from actors.protocols.log.replica import LogReplica
from actors.protocols.messages import AppendEntries, CatchUpResponse, Message, Propose, Reads
from actors.protocols.node import Effect, EffectBuffer
from actors.protocols.paxos.replicated_log import ReplicatedLog
from actors.protocols.request_batch import RequestBatch
from actors.protocols.spaxos.batch_ids import ID_BYTES, SequenceSet, decode_ids, encode_ids
from actors.protocols.spaxos.dissemination import Dissemination
from actors.protocols.spaxos.executor import BatchExecutor
from actors.protocols.spaxos.fetching import FETCH
from actors.protocols.spaxos.messages import (
    BatchAck,
    BatchPayload,
    BatchQuery,
    BatchReplies,
    ReplyQuery,
)
from actors.protocols.types import (
    BatchId,
    NodeId,
    RemoteProtocolError,
    ReplicaId,
    host_of_origin,
    is_member,
)

_WITH_VALUES = Propose, AppendEntries, CatchUpResponse
"""The messages that extend the log. A replica drops them while its `Backlog` is too long."""


class SPaxosReplica(LogReplica):
    """A replica of S-Paxos."""

    _dissemination_type: type[Dissemination] = Dissemination
    _log_type: type[LeaderLog] = ReplicatedLog

    def __init__(
        self, me: ReplicaId, config: Config, service: Service, records: Sequence[bytes] = ()
    ) -> None:
        self._me = me
        self._replicas = config.replicas
        self._clients = config.clients
        self._out = EffectBuffer()
        journal = DurableState(config, self._out, records)
        self._epochs = IncarnationVector(me, config, journal.epoch)
        peers = Peers(me, config)
        self._dissemination = self._dissemination_type(
            peers, config, journal, self._epochs, self._out
        )
        self._payloads = self._dissemination.payloads
        self._stability = self._dissemination.stability
        self._fetcher = self._dissemination.fetcher
        self.executor: Executor = BatchExecutor(service, config.clients, self._dissemination)
        self.ordering = self._log_type(
            me,
            config,
            journal,
            self._out,
            self.executor,
            payloads=self._dissemination,
            epochs=self._epochs,
            peers=peers,
            announce_at_once=True,
        )
        self._log = self.ordering.log
        self._ordered: defaultdict[int, SequenceSet] = defaultdict(SequenceSet)  # By origin.
        self._repeated = 0  # Ids ordered more than once.
        self._proposed_or_ordered: defaultdict[int, SequenceSet] | None = None  # Leader only.
        self._queue = self._dissemination.backlog.queue
        self._queue_max = self._dissemination.backlog.queue_max
        self._first_origin = 0  # The next proposal begins with the batches of this origin.
        self._ids_max = max(1, config.batch_bytes_max // ID_BYTES)
        self._backlog_max = config.execution_backlog_max
        self._broadcasts_at_last_drain = 0

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message of a replica or a coordinator, or reads of clients."""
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
            dropped = self._fetcher.on_query(sender.number, message)
            if dropped is not None:
                self.ordering.send_log_truncated(sender.number, dropped)
        elif type(message) is ReplyQuery and sender == NodeId("coordinator", self._me):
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
        if self._log.has_new_decisions:
            self._enqueue_decided()  # First: a new leader must not propose these ids.
        self._propose()
        while self._log.has_new_decisions:  # A single replica decides immediately.
            self._enqueue_decided()
            self._propose()
        self.ordering.finish_step(self._now)

        # An acknowledgement may wait for a broadcast, to share its frames. It stops waiting if one
        # leaves now, or if no instance is open, because then none is to be expected.
        if self._dissemination.has_news:
            is_broadcasting = self._out.broadcasts > self._broadcasts_at_last_drain
            piggyback = is_broadcasting or self.ordering.is_idle
            self._dissemination.send_pending_acks(self._now, piggyback=piggyback)
        self._broadcasts_at_last_drain = self._out.broadcasts

        # Execution takes time, and must not delay the messages for which other replicas wait. So if
        # `_out` holds any effects, return them first. The caller performs them and drains again,
        # until it gets none, so a later call executes.
        if self._queue and not self._out:
            self._execute()
            self._propose()  # A full queue may have stopped the leader from proposing.
        return self._out.drain()

    # --- Proposing ---

    def _propose(self) -> None:
        """As the leader, propose stable batches while the window and the queue have room."""
        if not self.ordering.is_leader:
            self._proposed_or_ordered = None
            return
        if self._proposed_or_ordered is None:
            self._proposed_or_ordered = self._rebuild_proposed()
        while self.ordering.can_propose and len(self._queue) < self._backlog_max:
            batches = self._next_to_propose(self._proposed_or_ordered)
            if not batches:
                return
            self.ordering.propose(encode_ids(batches), self._now)

    def _rebuild_proposed(self) -> "defaultdict[int, SequenceSet]":
        """Return the ids that are ordered, or proposed again by this new leader."""
        proposed = defaultdict(
            SequenceSet, {origin: ordered.copy() for origin, ordered in self._ordered.items()}
        )
        for value in self.ordering.proposed_values():
            for batch in decode_ids(value):
                proposed[batch.origin].add(batch.sequence)
        return proposed

    def _next_to_propose(self, proposed: defaultdict[int, SequenceSet]) -> list[BatchId]:
        """Return as many stable, unproposed ids as fit a value, and add them to `proposed`."""
        batches: list[BatchId] = []
        for batch in self._iter_stable_unproposed(proposed):
            if len(batches) == self._ids_max:
                break
            batches.append(batch)
        for batch in batches:
            proposed[batch.origin].add(batch.sequence)
        if batches:
            self._first_origin = (batches[-1].origin + 1) % len(self._stability.stable)
        return batches

    def _iter_stable_unproposed(self, proposed: defaultdict[int, SequenceSet]) -> Iterator[BatchId]:
        """Yield the stable ids that are not in `proposed`, origin by origin.

        The origins take turns at being first, so that none starves.
        """
        stable = self._stability.stable  # By origin: the sequence up to which batches are stable.
        for origin in (*range(self._first_origin, len(stable)), *range(self._first_origin)):
            if proposed[origin].contiguous_up_to < stable[origin]:
                for sequence in proposed[origin].missing(stable[origin]):
                    yield BatchId(origin, sequence)

    # --- Executing ---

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

    def _enqueue_decided(self) -> None:
        """Queue newly decided batches for execution."""
        for instance, value in self.ordering.take_decided():
            for batch in self._newly_ordered(value):
                self._queue.append((instance, batch))
                if self._payloads.find(batch) is None:
                    self._fetcher.on_decided(batch, self._now)
            self._queue.append((instance, None))

    def _newly_ordered(self, value: bytes) -> list[BatchId]:
        """Return the batches of a decided value that no earlier one has ordered."""
        ids = decode_ids(value)
        new_batches = [batch for batch in ids if self._ordered[batch.origin].add(batch.sequence)]
        self._repeated += len(ids) - len(new_batches)
        return new_batches

    def _execute(self) -> None:
        """Execute queued batches in order, up to the first missing payload."""
        executed: list[BatchId] = []
        while self._queue:
            instance, batch = self._queue[0]
            if batch is None:
                self.ordering.mark_executed(instance)
            else:
                requests = self._payloads.find(batch)
                if requests is None:
                    break
                self._execute_batch(batch, requests)
                executed.append(batch)
            self._queue.popleft()
        if executed:
            self._payloads.mark_executed(executed)

    def _execute_batch(self, batch: BatchId, requests: bytes) -> None:
        replies = self.executor.execute(requests)
        if host_of_origin(batch.origin, self._replicas) == self._me:
            self._reply(replies)

    def _reply(self, replies: RequestBatch) -> None:
        coordinator = NodeId("coordinator", self._me)
        for frame in replies.encode_chunks(0):  # 0: any number of replies may share a frame.
            self._out.send(coordinator, BatchReplies(frame))

    def has_payload(self, batch: BatchId) -> bool:
        """Return whether this replica stores or has executed a batch."""
        return self._payloads.has(*batch)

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
