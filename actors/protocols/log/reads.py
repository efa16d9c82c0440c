"""Local reads: linearizable reads that bypass the log (`reads_from`).

A read must see every write that was acknowledged before the read was sent. So a replica executes it
as soon as it has executed all instances below a certain one, the read index:

- With "any_replica", it asks the others where their logs end. Every decided value is known to one
  of a quorum. These are the quorum reads of Charapko et al. (HotStorage 2019).
- With "leader", only the leader reads, and knows the index by itself. A lease makes sure that
  nobody else leads. At each heartbeat the leader requests it. A replica that grants it promises no
  higher view until the lease has expired.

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
from actors.protocols.quorums import bits
from actors.protocols.request_batch import U32, LastOccurrence, RequestBatch
from actors.protocols.types import Instance, NodeId, RemoteProtocolError, ReplicaId

LEASE_HEARTBEATS = 3
"""Length of a lease, unless `suspect_timeout_ms` is shorter."""

USABLE = 0.8
"""The share of a lease that the leader relies on. So another clock may be a quarter faster."""

Frames = list[tuple[NodeId, bytes]]
"""Requests of client actors, which arrived together."""


def lease_length_s(config: Config) -> float:
    """Return how long a replica that grants a lease promises no higher view."""
    return min(LEASE_HEARTBEATS * config.heartbeat_interval_ms, config.suspect_timeout_ms) / 1e3


class LeaderLease(Part):
    """The lease that this replica holds as the leader, and the one that it has granted."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self._is_used = context.config.reads_from == "leader"
        self._lease_s = lease_length_s(context.config)
        self._requested_at = [-inf] * self._replicas  # The latest request granted.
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
        """Return whether nobody else can have led at this time."""
        since = at - USABLE * self._lease_s
        granted = bits(
            replica for replica, asked_at in enumerate(self._requested_at) if asked_at > since
        )
        return self._quorums.can_decide(granted | 1 << self._me)


class LocalReads(Part):
    """The reads that wait at one replica."""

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
        # The reads whose index is being determined, by query `_query` or by the lease at
        # `_asked_at`.
        self._asking: Frames = []
        self._asked_at = 0.0
        # Answers to queries of a former incarnation must not count.
        self._query = context.journal.epoch << 32
        self._answered = 0  # One bit per replica.
        self._index: Instance = 0
        self._waiting: deque[tuple[Instance, Frames]] = deque()

    def on_reads(self, sender: NodeId, message: Reads) -> None:
        """Store requests of clients until `finish_step`."""
        if self._reads_from == "log" or sender.role != "client_actor":
            raise RemoteProtocolError(f"{sender} sends reads, with reads_from {self._reads_from}")
        RequestBatch.validate(message.requests, self._config.clients)
        self._arrived.append((sender, message.requests))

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
        return sum(RequestBatch.header(frame)[0] for _, frame in chain(*self._queues()))

    def _ask_others(self) -> None:
        self._asking, self._arrived = self._arrived, []
        self._query += 1
        self._answered = 1 << self._me
        self._index = self._log.end
        self._out.broadcast(self._others, ReadIndexQuery(self._query, 0))
        self._conclude()

    def _redirect(self) -> None:
        """Redirect all clients that wait here to the leader."""
        for client_actor in dict.fromkeys(sender for sender, _ in chain(*self._queues())):
            self._out.send(client_actor, Redirect(self._consensus.leader))
        self._arrived.clear()
        self._asking.clear()
        self._waiting.clear()

    def _read_at_leader(self, now: float) -> None:
        """Find the index of reads that arrived while the lease was held.

        By the time that this is known, the lease may have expired: a round trip may take longer.
        """
        while self._consensus.is_leader and (self._asking or self._arrived):
            if not self._asking:
                self._asking, self._arrived, self._asked_at = self._arrived, [], now
            self._lease.request_first(self._consensus.view, now)
            if not self._lease.is_held(self._asked_at):
                return
            # Only leaders reply to writes, so this one knows of all that were acknowledged.
            index = max(self._consensus.first_of_view, self._log.first_undecided)
            self._waiting.append((index, self._asking))
            self._asking = []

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
        if self._quorums.can_promise(self._answered):
            self._waiting.append((self._index, self._asking))
            self._asking = []

    def on_heartbeat(self, now: float) -> None:
        """Ask again, because messages may have been lost.

        An instance that is known but not decided may have been given up by its leader. If reads
        wait for one, the present leader has to fill it.
        """
        if any(self._queues()):
            self._drop_retries()
        if self._reads_from == "any_replica" and (self._asking or self._waiting):
            awaited = max((index for index, _ in self._waiting), default=0)
            self._consensus.fill_up_to(awaited, now)
            self._out.broadcast(self._others, ReadIndexQuery(self._query, awaited))

    def _drop_retries(self) -> None:
        """Keep the first copy of each client's latest read. Without a quorum, retries pile up."""
        latest = np.zeros(self._config.clients, U32)  # By client; 0 once its read is kept.
        for _, frame in chain(*self._queues()):
            reads = RequestBatch.decode(frame)
            np.maximum.at(latest, reads.clients, reads.sequences)
        for frames in self._queues():
            kept: Frames = []
            for sender, frame in frames:
                reads = RequestBatch.decode(frame)
                if reads := reads.where(reads.sequences == latest[reads.clients]):
                    latest[reads.clients] = 0
                    kept.append((sender, reads.encode()))
            frames[:] = kept
        self._waiting = deque((index, frames) for index, frames in self._waiting if frames)

    def answer(self, executed: Instance) -> None:
        """Answer the reads that waited for the instances below `executed`."""
        while self._waiting and self._waiting[0][0] <= executed:
            _, frames = self._waiting.popleft()
            by_client_actor: defaultdict[NodeId, list[bytes]] = defaultdict(list)
            for sender, frame in frames:
                by_client_actor[sender].append(frame)
            for client_actor, arrived in by_client_actor.items():
                requests = RequestBatch.decode_many(arrived)
                requests = requests.where(self._last_rows.mask(requests.clients))  # No retries.
                replies = self._executor.read(requests)
                for encoded in replies.encode_chunks(self._rows_per_frame):
                    self._out.send(client_actor, Replies(encoded))
