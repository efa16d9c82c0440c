"""What every replicated log does, whatever rules order its values.

It fetches missed decisions from other replicas, by catch-up or as a snapshot. It answers their
queries and probes, and truncates what all of them have executed.
"""

from collections.abc import Callable
from typing import Any

from actors.protocols.config import Config
from actors.protocols.execution.executor import Executor
from actors.protocols.log.catch_up import CATCH_UP, CatchUp
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.log import Log
from actors.protocols.log.peers import Peers
from actors.protocols.log.retransmission import on_probe_reply
from actors.protocols.log.snapshot_transfer import SNAPSHOT, SnapshotTransfer
from actors.protocols.log.stored_log import PayloadStore, StoredLog
from actors.protocols.messages import (
    Alive,
    CatchUpQuery,
    CatchUpResponse,
    LogTruncated,
    Message,
    Probe,
    ProbeReply,
    SnapshotChunk,
    SnapshotQuery,
)
from actors.protocols.node import EffectBuffer
from actors.protocols.types import NodeId, RemoteProtocolError, ReplicaId, other_replicas

Handler = Callable[[ReplicaId, Any, float], None]


class Learner(StoredLog):
    """A stored log that learns from its peers. A subclass adds its `_handlers` and `_timers`."""

    def __init__(
        self,
        config: Config,
        peers: Peers,
        log: Log,
        journal: DurableState,
        out: EffectBuffer,
        *,
        executor: Executor,
        payloads: PayloadStore | None = None,
    ) -> None:
        super().__init__(config, peers, log, journal, executor=executor, payloads=payloads)
        self._me = peers.me
        self._others = other_replicas(peers.me, config.replicas)
        self._out = out
        self._catch_up = CatchUp(peers, config, log, journal, out)
        self._snapshots = SnapshotTransfer(peers, config, out)
        self._snapshots_installed = 0
        self._handlers: dict[type, Handler] = {
            Probe: self._on_probe,
            ProbeReply: self._on_probe_reply,
            CatchUpQuery: self._on_catch_up_query,
            CatchUpResponse: self._on_catch_up_response,
            LogTruncated: self._on_log_truncated,
            SnapshotQuery: self._on_snapshot_query,
            SnapshotChunk: self._on_snapshot_chunk,
        }
        self._timers: dict[str, Callable[[float], None]] = {
            CATCH_UP: lambda now: self._catch_up.on_timer(self.leader, now),
            SNAPSHOT: self._snapshots.on_timer,
        }

    @property
    def leader(self) -> ReplicaId:
        """The replica that catch-up asks last. Without a leader that is this one, so nobody."""
        return self._me

    def counts(self) -> dict[str, float]:
        """Return the numbers of decisions and of transferred snapshots."""
        return {
            "instances_decided": self.log.first_undecided,
            "snapshots_given": self._snapshots.sent_count,
            "snapshots_installed": self._snapshots_installed,
        }

    # --- Events ---

    def accepts(self, message: Message) -> bool:
        """Return whether `message` is one of the log's messages."""
        return type(message) in self._handlers

    def on_timer(self, name: str, now: float) -> bool:
        """Handle a timer; return whether it is one of the log's timers."""
        self._out.record_expiry(name)
        handler = self._timers.get(name)
        if handler is not None:
            handler(now)
        return handler is not None

    def _refusal(self, sender: NodeId, message: Message) -> RemoteProtocolError:
        """Return the error for a message that has no handler, or is not from another replica."""
        if self.accepts(message):
            return RemoteProtocolError(f"{sender} is not another replica")
        return RemoteProtocolError(f"{sender} sends {type(message).__name__} to a replica")

    def _record_progress(self, sender: ReplicaId, message: Alive, now: float) -> None:
        """Record how far a replica is, and drop what it no longer needs."""
        self._catch_up.record_peer_progress(sender, message.undecided, now)
        peer = self.peers[sender]
        peer.executed = max(peer.executed, message.executed)
        self._snapshots.release(sender, message.executed)
        self._truncate()

    def _on_probe(self, sender: ReplicaId, message: Probe, _: float) -> None:
        self._out.send(NodeId("replica", sender), ProbeReply(message.sent_s))

    def _on_probe_reply(self, sender: ReplicaId, message: ProbeReply, now: float) -> None:
        on_probe_reply(self.peers, sender, message, self._out, now)

    # --- Catch-up and snapshots ---

    def _on_catch_up_query(self, sender: ReplicaId, message: CatchUpQuery, _: float) -> None:
        self._catch_up.on_query(sender, message, self.view)

    def _on_catch_up_response(
        self, sender: ReplicaId, message: CatchUpResponse, now: float
    ) -> None:
        self._catch_up.on_response(sender, message, self.leader, now)

    def _on_log_truncated(self, sender: ReplicaId, message: LogTruncated, now: float) -> None:
        if message.instance >= self.executed:
            self._snapshots.fetch(sender, now)

    def _on_snapshot_query(self, sender: ReplicaId, message: SnapshotQuery, _: float) -> None:
        start = self.log.first_retained
        self._snapshots.on_query(sender, message, self._take_snapshot, self.view, start)

    def _on_snapshot_chunk(self, sender: ReplicaId, message: SnapshotChunk, now: float) -> None:
        self._snapshots.abandon(self.executed)
        snapshot = self._snapshots.on_chunk(sender, message, now)
        if snapshot is not None and self._is_newer(snapshot):
            self._install_snapshot(snapshot)
            self._snapshots_installed += 1
            if self.journal.persists_votes:
                self._write_checkpoint()  # Before later votes, which do not fit the old journal.
            self._catch_up.on_progress(sender, self.leader, now)
