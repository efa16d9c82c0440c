"""Fetches the payloads that a replica lacks from replicas that store them.

A replica first waits for `fetch_delay_ms`, and while the payloads may be in flight. It does not
wait if it is not connected to their coordinator's host. For each origin, at most one `Burst` of
queries is in flight.

Probes cannot show that a payload is lost, because a coordinator has its own connections. A late
payload is *announced* once the replica of its own host has acknowledged it. That acknowledgement
takes the same link, so it overtakes a payload in a send queue, but not one that is merely delayed.

1. A delayed link costs little more total throughput than a cut one, although the clients behind it
   may get far less. A payload that is not announced is fetched after one wait, whatever its
   coordinator delivers meanwhile.
2. A saturated link gets no payload twice. A payload that arrives after its announcement reveals a
   send queue. Announced payloads are then not fetched, until one is skipped or none has been
   overtaken for `suspect_timeout_ms`.

Until a queue is revealed, and on a link that is both delayed and saturated, rule 1 wins. It covers
only fetching: under `wait`, `flow_control` still awaits a follower behind a delayed link.

A `Retransmitter` times the waits and the queries by origin, and chooses whom to ask next.

The fetching of an origin *pauses* while the replica has no room (`Backlog`), or if an undecided
batch has no holder left that may be up. That batch may be lost for good, and nothing waits for
it. Any acknowledgement of a missing batch ends the pause, and heartbeats repeat them.
"""

from collections import defaultdict
from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from actors.protocols.config import Config
from actors.protocols.log.burst import Burst
from actors.protocols.log.peers import Peers
from actors.protocols.log.retransmission import Retransmitter
from actors.protocols.node import EffectBuffer
from actors.protocols.spaxos.backlog import Backlog
from actors.protocols.spaxos.messages import BatchPayload, BatchQuery
from actors.protocols.spaxos.stability import Stability
from actors.protocols.types import BatchId, NodeId, RemoteProtocolError, ReplicaId, host_of_origin

FETCH = "fetch"


class Gap(NamedTuple):
    """The missing batches of an origin."""

    awaited: int
    """The sequence whose arrival is progress: the first missing one, or the last requested one."""
    last: int
    """The highest sequence that was known when the wait began. Later ones may be in flight."""


class Fetcher:
    """Requests missing payloads, and answers such requests."""

    def __init__(
        self,
        peers: Peers,
        config: Config,
        stability: Stability,
        backlog: Backlog,
        out: EffectBuffer,
    ) -> None:
        self.fetched = 0
        """Payloads requested from other replicas."""
        self.paused: set[int] = set()
        """The origins whose missing batches are neither awaited nor requested."""
        self._backlog = backlog
        self._peers = peers
        self._payloads = backlog.payloads
        self._stability = stability
        self._held = stability.held[peers.me]
        """By origin, the sequence up to which all batches are here. `stability` updates it."""
        self._out = out
        self._batches_max = config.fetch_batches_max
        self._response_bytes_max = config.response_bytes_max
        self._frame_bytes_max = config.frame_bytes_max
        self._known: defaultdict[int, int] = defaultdict(int)  # The highest sequence, by origin.
        self._decided: defaultdict[int, int] = defaultdict(int)  # The same, of the decided ones.
        self._gaps: dict[int, Gap] = {}  # By origin.
        self._bursts: defaultdict[int, Burst] = defaultdict(partial(Burst, config))  # By origin.
        self._queue_seen_until: dict[int, float] = {}
        """By origin, until when its last overtaken payload counts as evidence of a send queue."""
        self._queries = Retransmitter[int](FETCH, config.fetch_delay_ms, peers, out)

    def on_decided(self, batch: BatchId, now: float) -> None:
        """Record that the payload of a decided batch is missing."""
        self._stability.ensure_origin(batch.origin)
        self._decided[batch.origin] = max(self._decided[batch.origin], batch.sequence)
        self.on_known(batch.origin, batch.sequence, now)

    def on_known(self, origin: int, sequence: int, now: float) -> None:
        """Record that a batch exists, and so all earlier ones of its origin."""
        self._known[origin] = max(self._known[origin], sequence)
        if sequence > self._held[origin] and origin not in self._gaps and origin not in self.paused:
            self._wait(origin, now)

    def resume(self, held: Sequence[int], now: float) -> None:
        """End the pauses of the origins of which another replica has just acknowledged more."""
        for origin in sorted(self.paused):
            if origin < len(held) and held[origin] > self._held[origin]:
                self.paused.remove(origin)
                self._wait(origin, now)

    def on_disseminated(self, origin: int, sequence: int, now: float) -> None:
        """Record that another host's coordinator has sent a payload, before it is stored."""
        if sequence > self._held[origin] + 1:
            self._queue_seen_until.pop(origin, None)
        elif sequence <= self._announced(origin):
            self._queue_seen_until[origin] = now + self._peers.suspect_s

    def _has_queue(self, origin: int, now: float) -> bool:
        """Return whether an origin's coordinator is working off a send queue to this replica."""
        if now >= self._queue_seen_until.get(origin, now):
            return False
        return not self._peers[host_of_origin(origin, len(self._peers))].is_disconnected

    def _announced(self, origin: int) -> int:
        """Return the sequence up to which an origin's own host has acknowledged its batches."""
        return self._stability.held[host_of_origin(origin, len(self._peers))][origin]

    def _is_queued(self, origin: int, now: float) -> bool:
        """Return whether an origin's first missing payload is probably in its send queue."""
        return self._announced(origin) > self._held[origin] and self._has_queue(origin, now)

    def on_stored(self, sender: NodeId, origin: int, sequence: int, now: float) -> None:
        """Record that a payload has arrived. Continue at once if it completes a response."""
        if (gap := self._gaps.get(origin)) is not None:
            held = self._held[origin]
            if sender.role == "replica" and self._queries.is_queried(origin):
                self._on_response(sender.number, origin, sequence, now)
            elif held >= gap.awaited and max(held, self._announced(origin)) >= gap.last:
                self._wait(origin, now)
        self.on_known(origin, sequence, now)

    def _on_response(self, sender: ReplicaId, origin: int, sequence: int, now: float) -> None:
        gap = self._gaps[origin]
        if sequence != gap.awaited:
            self._queries.record_part(origin, now)
            return
        self._queries.complete(origin, now)
        self._bursts[origin].end(now)
        if self._held[origin] < gap.last and not self._is_queued(origin, now):
            self._fetch(origin, gap.last, now, first=sender)
        else:
            self._wait(origin, now)

    def on_timer(self, now: float) -> None:
        """Request the batches that are overdue."""
        for origin, gap in list(self._gaps.items()):
            held = self._held[origin]
            is_delayed = self._announced(origin) <= held < gap.last
            if held >= gap.awaited and not is_delayed:  # By payloads, or by a snapshot.
                self._wait(origin, now)
        for origin, _ in self._queries.due(now):
            self._bursts.pop(origin, None)
            if self._queries.is_queried(origin) and self._may_be_lost(origin, now):
                self._pause(origin)
            elif self._is_queued(origin, now):
                self._wait(origin, now)
            else:
                self._fetch(origin, self._known[origin], now)

    def _may_be_lost(self, origin: int, now: float) -> bool:
        """Return whether the first missing batch is undecided, and its holders are suspected."""
        held = self._held[origin]
        suspects = self._peers.suspects(now)
        return held >= self._decided[origin] and all(
            sequence <= held or replica in suspects
            for replica, sequence in enumerate(self._stability.holders(origin))
        )

    def _pause(self, origin: int) -> None:
        self._forget(origin)
        self.paused.add(origin)

    def _forget(self, origin: int) -> None:
        self._queries.cancel(origin)
        self._gaps.pop(origin, None)
        self._bursts.pop(origin, None)

    def _wait(self, origin: int, now: float) -> None:
        """Wait for the missing batches of an origin. Fetch them if its host is not connected."""
        self._forget(origin)
        if self._held[origin] < self._known[origin] and len(self._peers) > 1:
            host = host_of_origin(origin, len(self._peers))
            if self._peers.is_connected(host, now) or self._has_queue(origin, now):
                self._gaps[origin] = Gap(self._held[origin] + 1, self._known[origin])
                self._queries.expect(origin, now)
            else:
                self._fetch(origin, self._known[origin], now)

    def _fetch(self, origin: int, last: int, now: float, first: ReplicaId = -1) -> None:
        """Request as many batches up to the sequence `last` as fit a burst.

        The replica `first` is asked first, unless it is -1. The host of the origin is asked last.
        """
        start = self._held[origin] + 1
        wanted = int(min(last, self._backlog.last_wanted(origin, now)))
        if wanted < start:
            self._pause(origin)
            return
        held = self._stability.holders(origin)
        replicas = len(self._peers)
        ring = [(origin + step) % replicas for step in range(1, replicas + 1)]
        others = sorted(
            (replica for replica in ring if replica != self._peers.me),
            key=lambda replica: replica != first,
        )
        holders = [replica for replica in others if held[replica] >= start] or others
        burst = self._bursts[origin]
        burst.begin(now, is_repeated=self._queries.is_queried(origin))
        receiver = self._queries.choose_receiver(origin, holders, now)
        batches_fitting = self._response_bytes_max // self._payloads.last_bytes
        per_query = max(1, min(batches_fitting, self._batches_max))
        # If the receiver is not known to store even the first batch, ask it for all of them.
        receiver_holds = held[receiver.number]
        available = min(wanted, receiver_holds) if receiver_holds >= start else wanted
        end = min(available, start + burst.responses * per_query - 1)
        sequences = [
            sequence
            for sequence in range(start, end + 1)
            if not self._payloads.has(origin, sequence)
        ]
        assert sequences[0] == start, (origin, start, sequences)
        self._gaps[origin] = Gap(sequences[-1], last)
        self.fetched += len(sequences)
        for offset in range(0, len(sequences), per_query):
            self._out.send(receiver, BatchQuery(origin, sequences[offset : offset + per_query]))

    def on_query(self, sender: ReplicaId, message: BatchQuery) -> BatchId | None:
        """Send the requested payloads that this replica stores, up to the size of a frame.

        Return the last one that is executed and dropped, for which the sender needs a snapshot.
        """
        origin = message.origin
        dropped = None
        room_bytes = self._frame_bytes_max
        if origin < 0:
            raise RemoteProtocolError(f"invalid origin {origin}")
        self._stability.ensure_origin(origin)
        for sequence in message.sequences[: self._batches_max]:
            requests = self._payloads.find((origin, sequence))
            if requests is None:
                # A query may come late: its sender has acknowledged the batch meanwhile.
                is_needed = sequence > self._stability.held[sender][origin]
                if is_needed and self._payloads.has(origin, sequence):
                    dropped = BatchId(origin, sequence)
            elif room_bytes > 0:
                room_bytes -= len(requests)
                self._out.send(NodeId("replica", sender), BatchPayload(origin, sequence, requests))
        return dropped
