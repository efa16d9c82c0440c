"""Transfers snapshots to replicas that need instances which others have truncated.

- The source takes a snapshot on request and sends it in chunks. The receiver requests one chunk
  after the other.
- Retransmitted queries for the first chunk go to the latest replica that has offered a snapshot.
  The first answer counts, however late.
- When its backoff has reached `BACKOFF_MAX`, the receiver gives up on the source. It also does
  so if it suspects the source, and another replica offers a snapshot.
- The source drops a snapshot with its last chunk. A query for a dropped one gets the first chunk of
  a new one.
- Each receiver gets a snapshot of its own. With a shared one, a receiver would have to start again
  whenever another one needs a newer snapshot.
"""

from collections.abc import Callable
from typing import NamedTuple

from actors.protocols.config import Config
from actors.protocols.log.peers import Peers
from actors.protocols.log.retransmission import BACKOFF_MAX, Retransmitter
from actors.protocols.messages import SnapshotChunk, SnapshotQuery
from actors.protocols.node import EffectBuffer
from actors.protocols.types import Instance, NodeId, RemoteProtocolError, ReplicaId, View

SNAPSHOT = "snapshot"

SNAPSHOT_BYTES_MAX = 1 << 34


class StateSnapshot(NamedTuple):
    """The state after executing all instances below `instance`, in `batches` batches."""

    instance: Instance
    batches: int
    state: bytes


class SnapshotTransfer:
    """Both sides of the transfer: sends snapshots to others, and receives one."""

    def __init__(self, peers: Peers, config: Config, out: EffectBuffer) -> None:
        self.sent_count = 0
        """Snapshots sent completely."""
        self._out = out
        self._peers = peers
        self._chunk_bytes_max = config.response_bytes_max
        self._outgoing: dict[ReplicaId, StateSnapshot] = {}
        self._source: ReplicaId | None = None
        self._incoming_id = 0  # Number of its batches; 0 = any snapshot.
        self._incoming_instance: Instance = 0
        self._parts: list[bytes] = []
        self._received_bytes = 0
        self._queries = Retransmitter[str](SNAPSHOT, config.retransmit_timeout_ms, peers, out)
        # Peers suspect a recovering replica. So only backoff keeps copies from filling its link.
        self._queries.direct.longest_s *= BACKOFF_MAX
        self._queried: set[ReplicaId] = set()  # Since the last snapshot.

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
        """Send the requested chunk of a snapshot, or the first chunk of a new one.

        `take` takes a new snapshot. `view` is the current view. `start` is the first instance in
        the log: a receiver could not continue from an older snapshot. Return the snapshot once its
        last chunk is sent.
        """
        snapshot = self._outgoing.get(sender)
        if snapshot is None or snapshot.instance < start:
            snapshot = self._outgoing[sender] = take()
        # A late query does not replace the snapshot. Otherwise two series of queries would do so in
        # turn. Chunks of snapshots after equally many batches fit together.
        offset = message.offset if message.batches == snapshot.batches else 0
        whole = snapshot.state
        part = whole[offset : offset + self._chunk_bytes_max]
        chunk = SnapshotChunk(
            view, snapshot.batches, snapshot.instance, offset, len(whole), part, is_leader
        )
        self._out.send(NodeId("replica", sender), chunk)
        if offset + len(part) < len(whole):
            return None
        self.sent_count += 1
        return self._outgoing.pop(sender)

    def release(self, receiver: ReplicaId, executed: Instance) -> None:
        """Drop the snapshot of a receiver that has executed more, and so needs it no longer."""
        snapshot = self._outgoing.get(receiver)
        if snapshot is not None and snapshot.instance < executed:
            del self._outgoing[receiver]

    # --- Receiver ---

    def fetch(self, source: ReplicaId, now: float) -> None:
        """Request a snapshot from `source`, which offers one, unless a transfer is in progress."""
        if source != self._source and self._source in self._peers.suspects(now):
            self._stop()
        if self._source is None:
            self._source = source
            self._request_chunk(source, now)
        elif not self._parts:
            self._source = source

    def on_chunk(
        self, sender: ReplicaId, message: SnapshotChunk, now: float
    ) -> StateSnapshot | None:
        """Store a chunk and request the next one; return the snapshot if it is complete."""
        if not len(message.part) <= message.total_bytes <= SNAPSHOT_BYTES_MAX:
            raise RemoteProtocolError(f"invalid snapshot size: {message.total_bytes} bytes")
        if not self._parts and message.offset == 0 and sender in self._queried:
            self._source = sender
        if sender != self._source:
            return None
        if message.batches != self._incoming_id:
            self._reset(message.batches)
        if message.offset != self._received_bytes:
            return None  # A repeated chunk, or one of another snapshot.
        self._queries.complete(SNAPSHOT, now)
        if not self._parts:
            # The source may take an equal snapshot after a no-op. Raft's begins with the
            # view of the last entry, which belongs to the instance in the same chunk.
            self._incoming_instance = message.instance
        self._parts.append(message.part)
        self._received_bytes += len(message.part)
        if self._received_bytes < message.total_bytes:
            self._request_chunk(sender, now)
            return None
        state = b"".join(self._parts)
        snapshot = StateSnapshot(self._incoming_instance, message.batches, state)
        self._finish()
        return snapshot

    def abandon(self, executed: Instance) -> None:
        """End the transfer if this replica has executed more without the snapshot."""
        if self._parts and self._incoming_instance < executed:
            self._finish()

    def on_timer(self, now: float) -> None:
        """Repeat the query, or give the source up."""
        if self._source is None or not self._queries.due(now):
            return
        if 2 ** self._queries.unanswered[SNAPSHOT].retransmissions < BACKOFF_MAX:
            self._request_chunk(self._source, now)
        else:
            self._stop()  # Catch-up continues and finds another source.

    def _request_chunk(self, source: ReplicaId, now: float) -> None:
        self._queried.add(source)
        query = SnapshotQuery(self._incoming_id, self._received_bytes)
        self._out.send(self._queries.choose_receiver(SNAPSHOT, [source], now), query)

    def _reset(self, batches: int) -> None:
        self._incoming_id = batches
        self._parts.clear()
        self._received_bytes = 0

    def _finish(self) -> None:
        self._queried.clear()
        self._stop()

    def _stop(self) -> None:
        self._source = None
        self._queries.cancel(SNAPSHOT)
        self._reset(0)
