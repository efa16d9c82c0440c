"""The steps of S-Paxos (SRDS 2012), in the order in which a request passes them.

The *dissemination layer* brings the requests to the replicas, and all hosts share that work:

1. A coordinator sends each batch of requests to all replicas.
2. A replica stores the payload.
3. It acknowledges to all others what it stores.
4. A batch is stable once f + 1 replicas store it, so its payload survives f crashes.

The *ordering layer* is Paxos on the ids of batches, so the leader sends no requests:

5. The leader proposes the ids of stable batches.
6. Every replica learns the decided ids. After a view change, one may come twice.
7. It executes the batches in that order. Execution waits for a missing payload, but Paxos does not.
8. The host that created a batch replies to its clients.

`coordinator`, `dissemination` and `replica` each extend one class of this file. They add what the
steps leave open: when to take them, and what to do about losses, restarts and snapshots.
"""

from collections import defaultdict
from collections.abc import Iterator
from itertools import islice
from math import inf

from actors.protocols.config import Config
from actors.protocols.execution.executor import Executor
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.log.peers import Peers
from actors.protocols.log.recovery import IncarnationVector
from actors.protocols.log.replica import LogReplica
from actors.protocols.milestones import DECIDED
from actors.protocols.node import EffectBuffer
from actors.protocols.request_batch import RequestBatch
from actors.protocols.spaxos.backlog import Backlog
from actors.protocols.spaxos.batch_ids import ID_BYTES, SequenceSet, decode_ids, encode_ids
from actors.protocols.spaxos.fetching import Fetcher
from actors.protocols.spaxos.messages import BatchAck, BatchPayload, BatchReplies
from actors.protocols.spaxos.payloads import Payloads
from actors.protocols.spaxos.stability import Stability
from actors.protocols.types import BatchId, NodeId, ReplicaId, host_of_origin, other_replicas


class BatchSender:
    """Step 1, at a coordinator."""

    def __init__(self, origin: int, config: Config, out: EffectBuffer) -> None:
        self._origin = origin
        self._sequence = 0  # The number of the last batch sent.
        self._replicas = tuple(NodeId("replica", i) for i in range(config.replicas))
        self._out = out

    def _disseminate(self, requests: RequestBatch) -> BatchPayload:
        """Step 1: give a batch the next id, and send it to all replicas."""
        self._sequence += 1
        payload = BatchPayload(self._origin, self._sequence, requests.encode())
        self._out.broadcast(self._replicas, payload)
        return payload


class DisseminationLayer:
    """Steps 2 to 4, at a replica."""

    def __init__(
        self,
        peers: Peers,
        config: Config,
        journal: DurableState,
        epochs: IncarnationVector,
        out: EffectBuffer,
    ) -> None:
        self.stability = Stability(peers.me, config)
        self.payloads = Payloads(config, self.stability, peers)
        self.backlog = Backlog(config, self.payloads, peers)
        self.fetcher = Fetcher(peers, config, self.stability, self.backlog, out)
        self._me = peers.me
        self._others = other_replicas(peers.me, config.replicas)
        self._journal = journal
        self._epochs = epochs
        self._out = out
        self._held = self.stability.held[peers.me]
        """By origin, the sequence up to which all batches are here. `stability` updates it."""
        self._ack_since: float | None = None
        """Since when an acknowledgement is pending."""

    def _store(self, origin: int, sequence: int, requests: bytes) -> None:
        """Step 2: store a payload. Later messages wait until the journal has it."""
        self._journal.payload(origin, sequence, requests)
        self.payloads.add(origin, sequence, requests)
        self._advance(origin)

    def _advance(self, origin: int) -> None:
        """Count this replica as a holder of all batches of an origin up to its first gap."""
        self.stability.ensure_origin(origin)
        held = max(self._held[origin], self.payloads.executed[origin].contiguous_up_to)
        while self.payloads.has(origin, held + 1):
            held += 1
        if held > self._held[origin]:
            self.stability.record(self._me, origin, held)

    def _acknowledge(self) -> None:
        """Step 3: send the others, for each origin, the sequence up to which all is stored here."""
        self._ack_since = None
        self._out.broadcast(self._others, BatchAck(self.held_up_to(), self._epochs.vector()))

    def held_up_to(self) -> list[int]:
        """Return, per origin, the sequence up to which all batches are stored or executed."""
        return list(self._held)

    def _count_ack(self, sender: ReplicaId, held: list[int], now: float) -> None:
        """Step 4: count the sender as a holder. With f + 1 holders, `stability.stable` advances."""
        known = self.stability.held[sender]
        for origin, sequence in enumerate(held):
            if sequence > known[origin]:
                self.stability.record(sender, origin, sequence)
                if sequence > self._held[origin]:
                    self.fetcher.on_known(origin, sequence, now)


class OrderingLayer(LogReplica):
    """Steps 5 to 8, at a replica. `ordering` is its Paxos."""

    def __init__(
        self,
        me: ReplicaId,
        config: Config,
        out: EffectBuffer,
        *,
        dissemination: DisseminationLayer,
        ordering: LeaderLog,
        executor: Executor,
    ) -> None:
        self.ordering = ordering
        self.executor = executor
        self._me = me
        self._replicas = config.replicas
        self._coordinator = NodeId("coordinator", me)
        self._out = out
        self._log = ordering.log
        self._payloads = dissemination.payloads
        self._stability = dissemination.stability
        self._fetcher = dissemination.fetcher
        self._queue = dissemination.backlog.queue
        self._ordered: defaultdict[int, SequenceSet] = defaultdict(SequenceSet)  # By origin.
        self._repeated = 0  # Ids ordered more than once.
        self._proposed_or_ordered: defaultdict[int, SequenceSet] | None = None  # Leader only.
        self._first_origin = 0  # The next proposal begins with the batches of this origin.
        self._ids_max = max(1, config.batch_bytes_max // ID_BYTES)
        self._backlog_max = config.execution_backlog_max
        self._open_batches = config.dissemination_window * config.replicas

    def _order(self) -> None:
        """Take steps 5 and 6 until neither has anything left to do."""
        if self._log.has_new_decisions:
            self._enqueue_decided()  # First: a new leader must not propose these ids.
        if not self.ordering.is_leader:
            self._proposed_or_ordered = None
            return
        self._propose()
        while self._log.has_new_decisions:  # A single replica decides immediately.
            self._enqueue_decided()
            self._propose()

    def _propose(self) -> None:
        """Step 5: as the leader, propose stable ids while the window and the queue have room."""
        if self._proposed_or_ordered is None:
            self._proposed_or_ordered = self._rebuild_proposed()
        while self.ordering.can_propose and len(self._queue) < self._backlog_max:
            batches = self._next_to_propose(self._proposed_or_ordered)
            if not batches:
                return
            self.ordering.propose(encode_ids(batches), self._now)

    def _rebuild_proposed(self) -> defaultdict[int, SequenceSet]:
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
        batches = list(islice(self._iter_stable_unproposed(proposed), self._ids_max))
        batches = self._within_room(batches, proposed)
        for batch in batches:
            proposed[batch.origin].add(batch.sequence)
        if batches:
            self._first_origin = (batches[-1].origin + 1) % len(self._stability.stable)
        return batches

    def _within_room(
        self, ids: list[BatchId], proposed: defaultdict[int, SequenceSet]
    ) -> list[BatchId]:
        """Return the ids that fit the next value. The origins share limited room equally."""
        if not ids or (room := self._room(proposed)) >= len(ids):
            return ids
        turns = sorted(ids, key=lambda each: each.sequence - proposed[each.origin].contiguous_up_to)
        return turns[: int(room)]

    def _room(self, proposed: defaultdict[int, SequenceSet]) -> float:
        """Return how many batches the next value may order; infinity if nobody holds it back.

        Ids pile up while the leader waits for a slow replica, which may be itself. If one value
        took them all, the service would stop until that replica had worked them off.
        """
        batches_max = self.ordering.batches_max
        if self._stability.missing_here > self._open_batches:
            batches_max = min(batches_max, self.executor.batches + self._backlog_max)
        if batches_max == inf:
            return inf
        free = batches_max - sum(sequences.size for sequences in proposed.values())
        # A value that took all the room would later free it all at once. Half breaks such lumps up.
        return max(0, (free + 1) // 2)

    def _iter_stable_unproposed(self, proposed: defaultdict[int, SequenceSet]) -> Iterator[BatchId]:
        """Yield the stable ids that are not in `proposed`, origin by origin.

        The origins take turns at being first, so that none starves.
        """
        stable = self._stability.stable  # By origin: the sequence up to which batches are stable.
        for origin in (*range(self._first_origin, len(stable)), *range(self._first_origin)):
            if proposed[origin].contiguous_up_to < stable[origin]:
                for sequence in proposed[origin].missing(stable[origin]):
                    yield BatchId(origin, sequence)

    def _enqueue_decided(self) -> None:
        """Step 6: queue the batches of newly decided values, and fetch those that are missing."""
        for instance, value in self.ordering.take_decided():
            for batch in self._newly_ordered(value):
                self._queue.append((instance, batch))
                requests = self._payloads.find(batch)
                if requests is None:
                    self._fetcher.on_decided(batch, self._now)
                elif host_of_origin(batch.origin, self._replicas) == self._me:
                    self._out.tracer.mark(DECIDED, requests)
            self._queue.append((instance, None))

    def _newly_ordered(self, value: bytes) -> list[BatchId]:
        """Return the batches of a decided value that no earlier one has ordered."""
        ids = decode_ids(value)
        new_batches = [batch for batch in ids if self._ordered[batch.origin].add(batch.sequence)]
        self._repeated += len(ids) - len(new_batches)
        return new_batches

    def _execute(self) -> None:
        """Step 7: execute the queued batches in order, up to the first missing payload."""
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
        """Step 8: send replies to the coordinator of this host, which passes them on to clients."""
        for frame in replies.encode_chunks(0):  # 0: any number of replies may share a frame.
            self._out.send(self._coordinator, BatchReplies(frame))
