"""Transfers snapshots to replicas that need instances which others have truncated.

A replica that is asked for such instances *offers* a snapshot instead. The lagging replica, the
*receiver*, then fetches it from one *source*. A snapshot is identified by its content, because two
snapshots of one state may differ in their bytes.

- The source takes a snapshot on request and sends it in chunks. The receiver requests several
  chunks at a time (a `burst`), and the next ones when these have arrived.
- Retransmitted queries for the first chunk go to the latest replica that has offered a snapshot.
  The first answer counts, however late.
- When its backoff has reached `BACKOFF_MAX`, the receiver gives up on the source. It also does
  so if it suspects the source, and another replica offers a snapshot.
- The source keeps a snapshot until the receiver has executed it, because any chunk may be lost. It
  drops it sooner if the receiver falls silent (`retention`). A query for a dropped one gets the
  first chunk of a new one.
- For a short time after a transfer, the receiver ignores the offers of other replicas. Only the
  source has kept the log that follows the snapshot (`retention`).
- Each receiver gets a snapshot of its own. With a shared one, a receiver would have to start again
  whenever another one needs a newer snapshot.
"""

import zlib
from collections.abc import Callable, Set
from math import inf
from typing import NamedTuple

from actors.protocols.config import Config
from actors.protocols.log.burst import Burst, responses_max
from actors.protocols.log.peers import Peers
from actors.protocols.log.retransmission import BACKOFF_MAX, Retransmitter
from actors.protocols.messages import SnapshotChunk, SnapshotQuery
from actors.protocols.node import EffectBuffer
from actors.protocols.types import Instance, NodeId, RemoteProtocolError, ReplicaId, View

SNAPSHOT = "snapshot"

SNAPSHOT_BYTES_MAX = 1 << 34


class SnapshotId(NamedTuple):
    """Identifies a snapshot. The default stands for any."""

    batches: int = 0
    checksum: int = 0


class StateSnapshot(NamedTuple):
    """The state after executing all instances below `instance`, in `batches` batches."""

    instance: Instance
    batches: int
    state: bytes

    def identify(self) -> SnapshotId:
        """Return its id in a transfer, for which all its bytes are read."""
        return SnapshotId(self.batches, zlib.crc32(self.state))


class SnapshotTransfer:
    """Both sides of the transfer: sends snapshots to others, and receives one."""

    def __init__(self, peers: Peers, config: Config, out: EffectBuffer) -> None:
        self.sent_count = 0
        """Snapshots sent completely."""
        self._out = out
        self._peers = peers
        self._chunk_bytes_max = config.response_bytes_max
        self._chunks_max = responses_max(config)
        # As a source: the snapshot of each receiver, and the receivers that were sent all of it.
        self._outgoing: dict[ReplicaId, StateSnapshot] = {}
        self._outgoing_ids: dict[ReplicaId, SnapshotId] = {}
        self._sent_last_chunk: set[ReplicaId] = set()
        # As the receiver:
        self._source: ReplicaId | None = None
        self._incoming_id = SnapshotId()
        self._incoming_instance: Instance = 0
        self._parts: list[bytes] = []  # The chunks received so far, from the first, without gaps.
        self._early: dict[int, bytes] = {}  # Chunks that have overtaken others, by offset.
        self._received_bytes = 0
        self._burst = Burst(config)
        self._awaited_parts = 0  # The length of `_parts` at which the current burst is complete.
        self._last_source: ReplicaId | None = None
        self._ignores_others_until = -inf
        self._executed_at_last_offer: Instance = 0
        self._queries = Retransmitter[str](SNAPSHOT, config.retransmit_timeout_ms, peers, out)
        # Peers suspect a recovering replica, so its queries count as lost as soon as they time out.
        # Only a long backoff then keeps retransmitted chunks from filling its link.
        self._queries.direct.longest_s *= BACKOFF_MAX
        self._queried: set[ReplicaId] = set()  # The sources asked since the last snapshot.

    # --- Source ---

    def on_query(
        self,
        sender: ReplicaId,
        message: SnapshotQuery,
        take: Callable[[], StateSnapshot],
        view: View,
        start: Instance,
        *,
        is_leader: bool = False,
    ) -> StateSnapshot | None:
        """Send the requested chunks of a snapshot, or the first chunk of a new one.

        `take` takes a new snapshot. `view` is the current view, of which this replica `is_leader`
        or not. `start` is the first instance in the log: a receiver could not continue from an
        older snapshot. Return the snapshot if its last chunk is sent.
        """
        snapshot = self._outgoing.get(sender)
        wants_another = message.offset == 0 and sender in self._sent_last_chunk
        if snapshot is None or snapshot.instance < start or wants_another:
            snapshot = self._outgoing[sender] = take()
            self._outgoing_ids[sender] = snapshot.identify()
            self._sent_last_chunk.discard(sender)
        # A query for another snapshot gets the first chunk of this one. If it caused a new snapshot
        # instead, two series of queries could keep replacing each other's.
        offset, chunks = 0, 1
        if _id_of(message) == self._outgoing_ids[sender]:
            offset = message.offset
            chunks = min(message.chunks, self._chunks_max)
        state, (batches, checksum) = snapshot.state, self._outgoing_ids[sender]
        for _ in range(chunks):
            part = state[offset : offset + self._chunk_bytes_max]
            chunk = SnapshotChunk(
                view, batches, snapshot.instance, offset, len(state), part, is_leader, checksum
            )
            self._out.send(NodeId("replica", sender), chunk)
            offset += len(part)
            if offset >= len(state):
                if sender not in self._sent_last_chunk:
                    self._sent_last_chunk.add(sender)
                    self.sent_count += 1
                return snapshot
        return None

    def outgoing_bytes(self, receiver: ReplicaId) -> int:
        """Return the size of the snapshot that a replica has just queried."""
        return len(self._outgoing[receiver].state)

    def release(self, receiver: ReplicaId, executed: Instance) -> None:
        """Drop the snapshot of a receiver that has installed it, or has executed more."""
        snapshot = self._outgoing.get(receiver)
        if snapshot is None:
            return
        is_installed = receiver in self._sent_last_chunk and snapshot.instance == executed
        if is_installed or snapshot.instance < executed:
            self._drop(receiver)

    def keep_only(self, receivers: Set[ReplicaId]) -> None:
        """Drop the snapshots of all other receivers."""
        for receiver in self._outgoing.keys() - receivers:
            self._drop(receiver)

    def _drop(self, receiver: ReplicaId) -> None:
        del self._outgoing[receiver], self._outgoing_ids[receiver]
        self._sent_last_chunk.discard(receiver)

    # --- Receiver ---

    def fetch(self, source: ReplicaId, now: float) -> None:
        """Request a snapshot from `source`, which offers one, unless a transfer is in progress."""
        if source != self._source and self._source in self._peers.suspects(now):
            self._stop()
        if self._source is None:
            self._source = source
            self._request_burst(source, now)
        elif not self._parts:  # Nothing has arrived yet, so retransmit the query to this source.
            self._source = source

    def is_offer_needless(self, sender: ReplicaId, executed: Instance, now: float) -> bool:
        """Return whether to ignore a snapshot that `sender` offers.

        An offer is needless while the source of the last snapshot supplies the log that follows it.
        That is assumed as long as `executed`, this replica's first unexecuted instance, advances.
        """
        if sender == self._last_source or now >= self._ignores_others_until:
            return False
        if executed > self._executed_at_last_offer:
            self._rely_on(self._last_source, executed, now)
        return True

    def _rely_on(self, source: ReplicaId | None, executed: Instance, now: float) -> None:
        """Ignore the offers of all replicas but `source` for one `suspect_timeout_ms`."""
        self._last_source = source
        self._executed_at_last_offer = executed
        self._ignores_others_until = now + self._peers.suspect_s

    def on_chunk(
        self, sender: ReplicaId, message: SnapshotChunk, now: float
    ) -> StateSnapshot | None:
        """Store a chunk, and request more after a burst; return the snapshot if it is complete."""
        if not len(message.part) <= message.total_bytes <= SNAPSHOT_BYTES_MAX:
            raise RemoteProtocolError(f"invalid snapshot size: {message.total_bytes} bytes")

        # Is the chunk from the right source? Of all that were asked, the first to answer is chosen.
        is_first_chunk = message.offset == 0
        if not self._parts and is_first_chunk and sender in self._queried:
            self._source = sender
        if sender != self._source:
            return None

        # Is it of the right snapshot? Only the first chunk of another restarts the transfer.
        if _id_of(message) != self._incoming_id:
            if message.offset > 0 or message.batches < self._incoming_id.batches:
                return None
            self._reset(_id_of(message))

        # Is it the next chunk? Keep one that has overtaken others, and drop a duplicate.
        if message.offset != self._received_bytes:
            if self._parts and message.offset > self._received_bytes:
                self._early[message.offset] = message.part
            return None

        if not self._parts:
            # Chunks with the same id may name different instances, because a no-op is an instance
            # but no batch.
            self._incoming_instance = message.instance
        self._append(message.part)
        if self._received_bytes < message.total_bytes:
            self._await_more_chunks(sender, now)
            return None
        return self._complete(sender, now)

    def _complete(self, source: ReplicaId, now: float) -> StateSnapshot:
        """End the transfer, and return its snapshot. Raise RemoteProtocolError if it is damaged."""
        state = b"".join(self._parts)
        snapshot = StateSnapshot(self._incoming_instance, self._incoming_id.batches, state)
        if snapshot.identify() != self._incoming_id:
            self._finish()
            raise RemoteProtocolError(f"the snapshot of replica {source} has a wrong checksum")
        self._queries.complete(SNAPSHOT, now)
        self._rely_on(source, snapshot.instance, now)
        self._finish()
        return snapshot

    def _append(self, part: bytes | None) -> None:
        """Append the next part, and those that have arrived before their turn."""
        while part is not None:
            self._parts.append(part)
            self._received_bytes += len(part)
            part = self._early.pop(self._received_bytes, None)

    def _await_more_chunks(self, source: ReplicaId, now: float) -> None:
        """Wait for the rest of the burst, or request the next one."""
        if len(self._parts) < self._awaited_parts:
            self._queries.record_part(SNAPSHOT, now)
            return
        self._queries.complete(SNAPSHOT, now)
        self._burst.end(now)
        self._request_burst(source, now)

    def abandon(self, executed: Instance) -> None:
        """End the transfer if this replica has executed more without the snapshot."""
        if self._parts and self._incoming_instance < executed:
            self._finish()

    def on_timer(self, now: float) -> None:
        """Repeat the query, or give the source up."""
        if self._source is None or not self._queries.due(now):
            return
        backoff = 2 ** self._queries.unanswered[SNAPSHOT].retransmissions
        if backoff < BACKOFF_MAX:
            self._burst.reset()
            self._request_burst(self._source, now)
        else:
            self._stop()  # Catch-up continues and finds another source.

    def _request_burst(self, source: ReplicaId, now: float) -> None:
        self._queried.add(source)
        self._burst.begin(now, is_repeated=self._queries.is_queried(SNAPSHOT))
        self._awaited_parts = len(self._parts) + self._burst.responses
        batches, checksum = self._incoming_id
        query = SnapshotQuery(batches, self._received_bytes, self._burst.responses, checksum)
        self._out.send(self._queries.choose_receiver(SNAPSHOT, [source], now), query)

    def _reset(self, expected: SnapshotId) -> None:
        """Drop the received chunks, and expect another snapshot."""
        self._incoming_id = expected
        self._parts.clear()
        self._early.clear()
        self._awaited_parts = 1
        self._received_bytes = 0

    def _finish(self) -> None:
        """End the transfer, and ignore late answers to its queries."""
        self._queried.clear()
        self._stop()

    def _stop(self) -> None:
        """Give up the current source. A late first chunk may still begin a transfer."""
        self._source = None
        self._burst.reset()
        self._queries.cancel(SNAPSHOT)
        self._reset(SnapshotId())


def _id_of(message: SnapshotQuery | SnapshotChunk) -> SnapshotId:
    return SnapshotId(message.batches, message.checksum)
