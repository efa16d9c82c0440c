"""Local reads: linearizable reads that bypass the log (`reads_from`).

A read must see every write that was acknowledged before the read was sent. So a replica executes it
as soon as it has executed all instances below a certain one, the read index:

- With "any_replica", the read index is the highest end of the log among a quorum of replicas. Every
  decided value is known to one of them. These are the quorum reads of Charapko et al. (HotStorage
  2019).
- With "leader", only the leader reads, and knows the index by itself. A lease makes sure that
  nobody else leads. At each heartbeat the leader requests it. A replica that grants it promises no
  higher view until the lease has expired.

`LeaderLease` requests and grants the lease. `LocalReads` keeps the reads until it can answer them.

A lease needs clocks of about equal speed that never stop. Linux's monotonic clock stops while its
machine sleeps, which breaks a lease. Quorum reads need no clocks.
"""

from collections import defaultdict, deque
from itertools import chain
from math import inf

import numpy as np

from actors.protocols.config import Config
from actors.protocols.execution.executor import Executor
from actors.protocols.log.consensus import Consensus
from actors.protocols.log.context import Context, Part
from actors.protocols.log.log import Log
from actors.protocols.messages import Lease, ReadIndex, ReadIndexQuery, Reads, Redirect, Replies
from actors.protocols.milestones import (
    BATCHED,
    DECIDED,
    READ_RECEIVED,
    READ_REDIRECTED,
    REPLIED,
    Milestone,
)
from actors.protocols.quorums import bits
from actors.protocols.request_batch import U32, LastOccurrence, RequestBatch
from actors.protocols.types import Instance, NodeId, RemoteProtocolError, ReplicaId

LEASE_HEARTBEATS = 3
"""The length of a lease in heartbeat intervals, unless `suspect_timeout_ms` is shorter."""

USABLE = 0.8
"""The share of a lease that the leader relies on. So another clock may be a quarter faster."""

Frames = list[tuple[NodeId, bytes]]
"""Messages with reads: each is the client actor that sent it, and an encoded `RequestBatch`."""


def lease_length_s(config: Config) -> float:
    """Return how long a replica that grants a lease promises no higher view."""
    return min(LEASE_HEARTBEATS * config.heartbeat_interval_ms, config.suspect_timeout_ms) / 1e3


class LeaderLease(Part):
    """The lease that this replica holds as the leader, and the one that it has granted."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self._is_used = context.config.reads_from == "leader"
        self._lease_s = lease_length_s(context.config)
        self._requested_at = [-inf] * self._replicas
        """For each replica: when this leader sent the latest request that the replica granted."""
        self._requested_view = -1
        self.granted_until = -inf
        """Until then this replica promises no higher view."""
        self.requested_until = -inf
        """Until about then the others grant the lease that this replica has last requested."""
        self.is_renewed = True
        """Whether this replica requests the lease while it leads."""

    def restart(self, now: float) -> None:
        """Wait for the end of any lease that a former incarnation has granted."""
        if self._is_used:
            self.granted_until = now + self._lease_s

    def request(self, view: int, now: float) -> None:
        """Request the lease for the leader of `view`."""
        if self._is_used and self.is_renewed:
            self._requested_view, self.requested_until = view, now + self._lease_s
            self._out.broadcast(self._others, Lease(view, now))

    def request_first(self, view: int, now: float) -> None:
        """Request the lease, unless that was done in this view. Heartbeats renew it."""
        if self._requested_view < view:
            self.request(view, now)

    def grant(self, leader: ReplicaId, message: Lease, now: float) -> None:
        """Grant the lease to the leader of the current view."""
        self.granted_until = now + self._lease_s
        self._out.send(NodeId("replica", leader), message)

    def on_granted(self, replica: ReplicaId, message: Lease) -> None:
        """Record that `replica` has granted the lease."""
        self._requested_at[replica] = max(self._requested_at[replica], message.sent_s)

    def is_granted(self, now: float) -> bool:
        """Return whether this replica must not promise a higher view yet."""
        return now < self.granted_until

    def is_held(self, at: float) -> bool:
        """Return whether a quorum's grants cover the time `at`, so nobody else led then."""
        valid_since = at - USABLE * self._lease_s
        grantors = bits(
            replica
            for replica, requested_at in enumerate(self._requested_at)
            if requested_at > valid_since
        )
        return self._quorums.can_decide(grantors | 1 << self._me)


class LocalReads(Part):
    """The reads that wait at one replica. Each passes three queues, in this order.

    1. `_arrived`, until this replica begins to determine its read index.
    2. `_asking`, until a quorum has answered the query for the index, or has granted the lease.
    3. `_waiting`, until this replica has executed all instances below the index.
    """

    def __init__(
        self,
        context: Context,
        consensus: Consensus,
        lease: LeaderLease,
        log: Log,
        executor: Executor,
    ) -> None:
        super().__init__(context)
        self._consensus, self._lease, self._log, self._executor = consensus, lease, log, executor
        self._reads_from = context.config.reads_from
        self._last_rows = LastOccurrence(context.config.clients)
        self._rows_per_frame = context.config.requests_per_frame
        self._arrived: Frames = []
        self._asking: Frames = []
        self._asked_at = 0.0
        """When the leader moved the reads to `_asking`. Its lease must cover this time."""
        # The incarnation is in the high bits, so that answers to a former one do not count.
        self._query = context.journal.epoch << 32
        """The number of the latest `ReadIndexQuery`."""
        self._answered = 0
        """The replicas that have answered the latest query, with one bit for each."""
        self._index: Instance = 0
        """The highest end of a log among these answers."""
        self._waiting: deque[tuple[Instance, Frames]] = deque()
        """Each read index with the reads that wait for it, from the oldest to the newest."""

    def on_reads(self, sender: NodeId, message: Reads) -> None:
        """Store requests of clients until `finish_step`."""
        if self._reads_from == "log" or sender.role != "client_actor":
            raise RemoteProtocolError(f"{sender} sends reads, with reads_from {self._reads_from}")
        RequestBatch.validate(message.requests, self._config.clients)
        self._arrived.append((sender, message.requests))
        self._out.tracer.mark(READ_RECEIVED, message.requests)

    def finish_step(self, executed: Instance, now: float) -> None:
        """Answer reads as far as possible. Call it once per drain."""
        if self._reads_from == "leader" and self._consensus.leader != self._me:
            self._redirect()
        elif self._reads_from == "leader":
            self._read_at_leader(now)
        elif self._arrived and not self._asking:
            self._ask_others()
        self.answer(executed)

    def _queues(self) -> list[Frames]:
        """Return all reads that wait here, from the oldest to the newest."""
        return [*(frames for _, frames in self._waiting), self._asking, self._arrived]

    @property
    def pending(self) -> int:
        """The number of reads that wait here."""
        headers = (RequestBatch.header(frame) for _, frame in chain(*self._queues()))
        return sum(count for count, _ in headers)

    def _ask_others(self) -> None:
        """Ask all replicas where their logs end, to find the index of the newly arrived reads."""
        self._asking, self._arrived = self._arrived, []
        self._trace_asking(BATCHED)
        self._query += 1
        self._answered = 1 << self._me
        self._index = self._log.end
        self._out.broadcast(self._others, ReadIndexQuery(self._query, 0))
        self._conclude()

    def _redirect(self) -> None:
        """Redirect all clients that wait here to the leader."""
        for client_actor in dict.fromkeys(sender for sender, _ in chain(*self._queues())):
            self._out.send(client_actor, Redirect(self._consensus.leader))
        for _, frame in chain(*self._queues()):
            self._out.tracer.mark(READ_REDIRECTED, frame)
        self._arrived.clear()
        self._asking.clear()
        self._waiting.clear()

    def _read_at_leader(self, now: float) -> None:
        """Give reads their index, once a quorum has granted a lease that covers `_asked_at`.

        The lease need not be valid any longer when the grants arrive, because a round trip may take
        longer than a lease lasts.
        """
        while self._consensus.is_leader and (self._asking or self._arrived):
            if not self._asking:
                self._asking, self._arrived, self._asked_at = self._arrived, [], now
                self._trace_asking(BATCHED)
            self._lease.request_first(self._consensus.view, now)
            if not self._lease.is_held(self._asked_at):
                return
            # Only leaders reply to writes, so this one knows of all that were acknowledged.
            read_index = max(self._consensus.first_of_view, self._log.first_undecided)
            self._wait_for(read_index)

    def _wait_for(self, read_index: Instance) -> None:
        self._trace_asking(DECIDED)
        self._waiting.append((read_index, self._asking))
        self._asking = []

    def _trace_asking(self, milestone: Milestone) -> None:
        for _, frame in self._asking:
            self._out.tracer.mark(milestone, frame)

    def on_query(self, sender: ReplicaId, message: ReadIndexQuery, now: float) -> None:
        """Send another replica the end of this one's log, for its read index."""
        self._consensus.fill_up_to(message.awaited, now)
        self._out.send(NodeId("replica", sender), ReadIndex(message.number, self._log.end))

    def on_index(self, sender: ReplicaId, message: ReadIndex) -> None:
        """Record how far another replica knows the log."""
        if message.number == self._query and self._asking:
            self._answered |= 1 << sender
            self._index = max(self._index, message.end)
            self._conclude()

    def _conclude(self) -> None:
        """End the query if a quorum has answered. Its reads then wait for the highest answer."""
        if self._quorums.can_promise(self._answered):
            self._wait_for(self._index)

    def on_heartbeat(self, now: float) -> None:
        """Repeat the query for the read index, because messages may have been lost.

        A former leader may have left an instance undecided. If reads wait for that instance, the
        present leader has to fill it with a no-op. So the query names the highest awaited index.
        """
        self.drop_retries()
        if self._reads_from == "any_replica" and (self._asking or self._waiting):
            awaited = max((index for index, _ in self._waiting), default=0)
            self._consensus.fill_up_to(awaited, now)
            self._out.broadcast(self._others, ReadIndexQuery(self._query, awaited))

    def drop_retries(self) -> None:
        """Keep the first copy of each client's latest read. Without a quorum, retries pile up."""
        if not any(self._queues()):
            return
        latest_sequence = np.zeros(self._config.clients, U32)  # By client.
        for _, frame in chain(*self._queues()):
            reads = RequestBatch.decode(frame)
            np.maximum.at(latest_sequence, reads.clients, reads.sequences)
        for frames in self._queues():
            kept_frames: Frames = []
            for sender, frame in frames:
                reads = RequestBatch.decode(frame)
                if reads := reads.where(reads.sequences == latest_sequence[reads.clients]):
                    latest_sequence[reads.clients] = 0  # So that no later copy matches.
                    kept_frames.append((sender, reads.encode()))
            frames[:] = kept_frames
        self._waiting = deque((index, frames) for index, frames in self._waiting if frames)

    def answer(self, executed: Instance) -> None:
        """Answer the reads that waited for the instances below `executed`."""
        while self._waiting and self._waiting[0][0] <= executed:  # The oldest read index.
            _, frames = self._waiting.popleft()
            by_client_actor: defaultdict[NodeId, list[bytes]] = defaultdict(list)
            for sender, frame in frames:
                by_client_actor[sender].append(frame)
            for client_actor, encoded_requests in by_client_actor.items():
                requests = RequestBatch.decode_many(encoded_requests)
                is_last_of_client = self._last_rows.mask(requests.clients)
                requests = requests.where(is_last_of_client)  # A retry gets no second reply.
                replies = self._executor.read(requests)
                self._out.tracer.mark(REPLIED, replies.encode_ids())
                for encoded in replies.encode_chunks(self._rows_per_frame):
                    self._out.send(client_actor, Replies(encoded))
