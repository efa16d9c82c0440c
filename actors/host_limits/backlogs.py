"""Models what TCP does with the connection to a host that is slow, or has fallen behind.

An uplink is a FIFO queue, which is fair while all connections carry about the same. A host that was
slow, paused, cut off or down breaks that, so from then on its frames pass through a *backlog*:

- While it is slow, frames leave only as fast as it reads them, and the others get that bandwidth.
- While it is paused, only what fits into its socket buffer leaves.
- Its connection gets as much of the uplink as the busiest other one, and whatever is left over. So
  neither its backlog nor its catch-up starves the hosts that form the quorum.
- Its frames take the uplink piece by piece, so a vote for another host does not wait behind them.

Heartbeats wait behind a backlog that a pause has caused, and overtake any other. Beyond
`queue_bytes_max`, a backlog drops frames.

The shares follow self-clocked fair queueing. Each connection counts its bytes, and one with a
backlog may send until its count has reached `HostResources.fair_share_bytes`.
"""

import math
from collections import defaultdict, deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple

from actors.host_limits.client_queue import Timer
from actors.host_limits.resource_budget import CHUNK_BYTES, HostResources
from actors.protocols.config import Config
from actors.protocols.types import NodeId

SOCKET_BUFFER_BYTES = 128 * 1024
"""What a paused process still receives on a connection: Linux's initial buffer size."""

UNREAD_BYTES_MAX = 2 * CHUNK_BYTES
"""How much may wait at a slow host on one connection, beyond what is on its way there."""


class SlowPath(NamedTuple):
    """The path to a slow host."""

    bytes_per_s: float
    round_trip_s: float


@dataclass(slots=True)
class _Chunk:
    ready_at: float
    whole_size: float
    size: float
    """How many of its bytes have not taken the uplink yet."""
    on_left: Callable[[float], None]


@dataclass(slots=True)
class _Backlog:
    chunks: deque[_Chunk] = field(default_factory=deque)
    size: float = 0.0
    room_bytes: float = math.inf
    """What the socket buffer of the peer still takes; infinite unless it is paused."""
    holds_heartbeats: bool = False
    """Set from a pause until the backlog is empty."""
    has_timer: bool = False
    sent_bytes: float = 0.0
    """The end of the last chunk that has taken the uplink, as a position in the connection."""
    read_bytes: float = 0.0
    """The position up to which a slow peer has read."""
    largest_chunk_bytes: float = 0.0


class Backlogs:
    """The backlogs of one actor. The calls of `timer` must wait while that actor is paused.

    `reserve(ready_at, size)` reserves the uplink, and returns when those bytes have left.
    """

    def __init__(
        self,
        config: Config,
        resources: HostResources,
        timer: Timer,
        reserve: Callable[[float, float], float],
    ) -> None:
        self._has_uplink = bool(config.egress_mbit_s)
        self._queue_bytes_max = config.queue_bytes_max
        self._resources = resources
        self._timer = timer
        self._reserve = reserve
        self._by_peer: dict[NodeId, _Backlog] = {}
        self._slow_paths: Mapping[NodeId, SlowPath] = {}
        self._counts: defaultdict[NodeId, float] = defaultdict(float)
        """The bytes of each connection, on the scale of the fair share."""

    @property
    def size(self) -> float:
        """How many bytes wait."""
        return sum(backlog.size for backlog in self._by_peer.values() if backlog.chunks)

    # --- Frames ---

    def applies_to(self, peer: NodeId, *, is_urgent: bool) -> bool:
        """Return whether a frame must pass through a backlog."""
        backlog = self._by_peer.get(peer)
        if backlog is None:
            return False
        return not is_urgent or (backlog.holds_heartbeats and bool(backlog.chunks))

    def is_full(self, peer: NodeId) -> bool:
        """Return whether the backlog of a peer drops further frames."""
        return self._by_peer[peer].size > self._queue_bytes_max

    def put(
        self, peer: NodeId, ready_at: float, size: float, on_left: Callable[[float], None]
    ) -> None:
        """Queue a chunk. Once all of it is reserved, `on_left` gets the time at which it leaves."""
        backlog = self._by_peer[peer]
        if not backlog.chunks:
            self._forget_idle_time(peer)
        backlog.chunks.append(_Chunk(ready_at, size, size, on_left))
        backlog.size += size
        backlog.largest_chunk_bytes = max(backlog.largest_chunk_bytes, size)
        self._release(peer, backlog)

    def count(self, peer: NodeId, size: float) -> None:
        """Count bytes that are about to take the uplink without a backlog."""
        if self._by_peer and peer not in self._by_peer:
            self._forget_idle_time(peer)
            self._counts[peer] += size
            self._resources.raise_fair_share(self._counts[peer])

    def awaited_position(self, peer: NodeId) -> float:
        """Return what to pass to `on_read` for the chunk that has just left; 0 if nothing."""
        return self._by_peer[peer].sent_bytes if peer in self._slow_paths else 0.0

    def on_read(self, peer: NodeId, position: float = math.inf) -> None:
        """Note that a peer has read, or lost, everything up to a position."""
        if backlog := self._by_peer.get(peer):
            backlog.read_bytes = max(backlog.read_bytes, min(position, backlog.sent_bytes))
            if backlog.chunks:  # By the timer, because a paused sender sends nothing.
                self._timer.call_at(self._timer.now(), partial(self._continue, peer, backlog))

    # --- Peers ---

    def pace(self, paths: Mapping[NodeId, SlowPath]) -> None:
        """Send to these peers only as fast as they read, and to all others without waiting."""
        former, self._slow_paths = self._slow_paths, paths if self._has_uplink else {}
        for peer in sorted({*former, *self._slow_paths}):
            self.on_behind(peer)
            self.on_read(peer)

    def on_behind(self, peer: NodeId) -> None:
        """Note that a peer has missed a frame, so that it will catch up."""
        if self._has_uplink and peer not in self._by_peer and peer.role != "client_actor":
            self._by_peer[peer] = _Backlog()

    def pause(self, peer: NodeId) -> None:
        """Note that a peer has stopped reading."""
        self.on_behind(peer)
        if backlog := self._by_peer.get(peer):
            backlog.room_bytes = min(backlog.room_bytes, SOCKET_BUFFER_BYTES)
            backlog.holds_heartbeats = True

    def resume(self, peer: NodeId) -> None:
        """Note that a peer reads again."""
        backlog = self._by_peer.get(peer)
        if backlog is not None and backlog.room_bytes < math.inf:
            backlog.room_bytes = math.inf
            self._forget_idle_time(peer)
            self._plan_release(peer, backlog)

    def discard(self, peer: NodeId) -> None:
        """Lose the backlog of a connection that has ended."""
        if peer in self._by_peer:
            self._by_peer[peer] = _Backlog()

    def clear(self) -> None:
        """Lose all backlogs."""
        self._by_peer.clear()
        self._slow_paths = {}

    # --- Turns ---

    def _forget_idle_time(self, peer: NodeId) -> None:
        """Leave a connection only its share of what still waits for the uplink."""
        now = self._timer.now()
        least_bytes = self._resources.fair_share_bytes(now) - self._resources.unsent_bytes(now)
        self._counts[peer] = max(self._counts[peer], least_bytes)

    def _release(self, peer: NodeId, backlog: _Backlog) -> None:
        """Reserve the uplink for as much of a backlog as may leave now."""
        while backlog.chunks and (allowed_bytes := self._allowed_bytes(peer, backlog)) >= 1:
            chunk = backlog.chunks[0]
            piece = min(chunk.size, allowed_bytes)
            left_at = self._reserve(max(chunk.ready_at, self._timer.now()), piece)
            self._counts[peer] += piece
            backlog.room_bytes -= piece
            backlog.size -= piece
            chunk.size -= piece
            if not chunk.size:
                backlog.chunks.popleft()
                backlog.sent_bytes += chunk.whole_size
                chunk.on_left(left_at)
        if not backlog.chunks and backlog.room_bytes == math.inf:
            backlog.holds_heartbeats = False
        self._plan_release(peer, backlog)

    def _allowed_bytes(self, peer: NodeId, backlog: _Backlog) -> float:
        now = self._timer.now()
        if self._waits_for_reader(peer, backlog):
            return 0.0
        if self._idle_at <= now:  # Nobody else needs the uplink.
            self._resources.raise_fair_share(self._counts[peer] + CHUNK_BYTES)
        return min(backlog.room_bytes, self._resources.fair_share_bytes(now) - self._counts[peer])

    def _waits_for_reader(self, peer: NodeId, backlog: _Backlog) -> bool:
        """Return whether a slow peer has enough to read until a further chunk could arrive."""
        path = self._slow_paths.get(peer)
        if path is None:
            return False
        queued_s = max(0.0, self._resources.uplink_free_at - self._timer.now())
        on_the_way_bytes = path.bytes_per_s * (queued_s + path.round_trip_s)
        # Only whole chunks are reported as read. Waiting for a large one would leave the link idle.
        unread_bytes_max = max(UNREAD_BYTES_MAX, backlog.largest_chunk_bytes)
        return backlog.sent_bytes - backlog.read_bytes >= unread_bytes_max + on_the_way_bytes

    @property
    def _idle_at(self) -> float:
        """When the uplink has sent all that is reserved, to within the timer's resolution."""
        return self._resources.uplink_free_at - self._timer.resolution_s

    def _plan_release(self, peer: NodeId, backlog: _Backlog) -> None:
        may_send = backlog.room_bytes >= 1 and not self._waits_for_reader(peer, backlog)
        if backlog.chunks and may_send and not backlog.has_timer:
            backlog.has_timer = True
            due_at = max(self._timer.now(), self._idle_at)
            self._timer.call_at(due_at, partial(self._on_timer, peer, backlog))

    def _on_timer(self, peer: NodeId, backlog: _Backlog) -> None:
        backlog.has_timer = False
        self._continue(peer, backlog)

    def _continue(self, peer: NodeId, backlog: _Backlog) -> None:
        if self._by_peer.get(peer) is backlog:  # Otherwise it is lost.
            self._release(peer, backlog)
