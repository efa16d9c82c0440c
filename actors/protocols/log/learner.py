"""What every replicated log does, whatever rules order its values.

A `Learner` keeps the decisions, the executed state and the journal of one replica. A *checkpoint*
rewrites the journal as a snapshot and the records that follow.

A learner fetches missed decisions from other replicas (`catch_up`), or a snapshot if they have
dropped these. It also answers their queries, and the probes by which they detect lost messages.

The log truncates instances that all replicas have executed. If a replica is down or lags, it keeps
at most `retained_log_bytes_max` of executed instances. A snapshot covers the older ones. While
it sends one, it keeps more (`retention`).
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import Protocol

from actors.protocols.execution.executor import Executor
from actors.protocols.log.catch_up import CATCH_UP, CatchUp
from actors.protocols.log.context import Context, Handlers
from actors.protocols.log.durable_state import (
    AcceptRecord,
    AnyRecord,
    Checkpoint,
    CommitRecord,
    LearnRecord,
    PromiseRecord,
)
from actors.protocols.log.log import Log
from actors.protocols.log.retention import RETENTION, Retention
from actors.protocols.log.retransmission import on_probe_reply
from actors.protocols.log.snapshot_transfer import SNAPSHOT, SnapshotTransfer, StateSnapshot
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
from actors.protocols.types import (
    Instance,
    NodeId,
    RemoteProtocolError,
    ReplicaId,
    View,
    other_replicas,
)


class PayloadStore(Protocol):
    """Stores payloads outside the log, if values contain only their ids."""

    def held_up_to(self) -> list[int]:
        """Return, per origin, the sequence up to which all batches are stored."""

    def has(self, origin: int, sequence: int) -> bool:
        """Return whether a batch is stored or executed."""

    def unexecuted(self) -> Iterable[AnyRecord]:
        """Return the payloads that a checkpoint must include."""


class Learner:
    """A stored log that learns from its peers. A subclass adds `_handlers` and `_timers`."""

    def __init__(
        self, context: Context, log: Log, executor: Executor, payloads: PayloadStore | None = None
    ) -> None:
        config, self.peers, self.quorums, self.journal, self._out = context
        self.log = log
        self.executed: Instance = 0
        """The first instance that this replica has not executed."""
        self.unacknowledged = 0
        """Decided instances that the slowest replica had not acknowledged at the last heartbeat."""
        self.catch_up = CatchUp(context, log, values_are_ids=payloads is not None)
        self._me = self.peers.me
        self._others = other_replicas(self._me, config.replicas)
        self._executor = executor
        self._unfinished: deque[tuple[Instance, int]] = deque()
        """Instances that wait for an execution thread, with the number of batches to their end."""
        self._payloads = payloads
        self._retained_log_bytes_max = config.retained_log_bytes_max
        self._has_restored = False
        self._snapshots = SnapshotTransfer(self.peers, config, self._out)
        self._snapshots_installed = 0
        self._log_retention = Retention(context)
        self._handlers: Handlers = {
            Probe: self._on_probe,
            ProbeReply: self._on_probe_reply,
            CatchUpQuery: self._on_catch_up_query,
            CatchUpResponse: self._on_catch_up_response,
            LogTruncated: self._on_log_truncated,
            SnapshotQuery: self._on_snapshot_query,
            SnapshotChunk: self._on_snapshot_chunk,
        }
        self._timers: dict[str, Callable[[float], None]] = {
            CATCH_UP: lambda now: self.catch_up.on_timer(self.leader, now),
            SNAPSHOT: self._snapshots.on_timer,
            RETENTION: self._on_retention_timer,
        }

    @property
    def view(self) -> View:
        """The current view. A log without views stays in the first."""
        return 0

    @property
    def leader(self) -> ReplicaId:
        """The leader, which catch-up asks last. A log without one names this replica instead."""
        return self._me

    @property
    def is_recovering(self) -> bool:
        """Whether this replica has restarted without its votes, and not rejoined yet."""
        return False

    def take_decided(self) -> Iterator[tuple[Instance, bytes]]:
        """Yield new decisions in order, each once."""
        return self.log.drain_decided()

    def mark_executed(self, instance: Instance) -> None:
        """Record that this replica has executed all instances up to `instance`."""
        self.executed = instance + 1
        if self._executor.by_thread is not None:
            self._unfinished.append((instance, self._executor.batches))

    def first_unfinished(self) -> Instance:
        """Return `executed` as others learn it: without what waits for an execution thread."""
        unfinished = self._unfinished
        while unfinished and unfinished[0][1] <= self._executor.finished_batches:
            unfinished.popleft()
        return unfinished[0][0] if unfinished else self.executed

    def take_restored(self) -> bool:
        """Return whether a snapshot was restored into the executor since the last call."""
        restored, self._has_restored = self._has_restored, False
        return restored

    def record_query(self, sender: ReplicaId, now: float) -> None:
        """Record that a replica still depends on what this one retains (`retention`)."""
        self._log_retention.record_query(sender, now)

    def _held_payloads(self) -> list[int]:
        return [] if self._payloads is None else self._payloads.held_up_to()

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
        """Record how far a replica has executed, and drop what it no longer needs."""
        peer = self.peers[sender]
        peer.executed = max(peer.executed, message.executed)
        self._snapshots.release(sender, message.executed)
        if self._log_retention.record_progress(sender, message.executed, self.executed, now):
            self._snapshots.keep_only(self._log_retention.receivers)
        self._truncate()

    def _measure_lag(self, now: float) -> None:
        """Update `unacknowledged`. Replicas that were down from the start do not count."""
        positions = (peer.acknowledged(now) for peer in self.peers if peer.executed)
        self.unacknowledged = self.log.first_undecided - min([self.first_unfinished(), *positions])

    def _on_probe(self, sender: ReplicaId, message: Probe, _: float) -> None:
        self._out.send(NodeId("replica", sender), ProbeReply(message.sent_s))

    def _on_probe_reply(self, sender: ReplicaId, message: ProbeReply, now: float) -> None:
        on_probe_reply(self.peers, sender, message, self._out, now)

    # --- Catch-up and snapshots ---

    def _on_catch_up_query(self, sender: ReplicaId, message: CatchUpQuery, now: float) -> None:
        self.record_query(sender, now)
        self.catch_up.on_query(sender, message, self.view)

    def _on_catch_up_response(
        self, sender: ReplicaId, message: CatchUpResponse, now: float
    ) -> None:
        self.catch_up.on_response(sender, message, self.leader, now)

    def _on_log_truncated(self, sender: ReplicaId, message: LogTruncated, now: float) -> None:
        if self._is_obsolete_offer(message):
            return
        if not self._snapshots.is_offer_needless(sender, self.executed, now):
            self._snapshots.fetch(sender, now)

    def _is_obsolete_offer(self, offer: LogTruncated) -> bool:
        """Return whether this replica already has the instance or batch that the sender dropped."""
        if offer.instance < self.executed:
            return True
        if offer.batch is None or self._payloads is None:
            return False
        return self._payloads.has(*offer.batch)

    def _on_snapshot_query(self, sender: ReplicaId, message: SnapshotQuery, now: float) -> None:
        start = self.log.first_retained
        sent_snapshot = self._snapshots.on_query(
            sender, message, self._take_snapshot, self.view, start, is_leader=self._leads_view()
        )
        snapshot_bytes = self._snapshots.outgoing_bytes(sender)
        self._log_retention.reserve(sender, snapshot_bytes, self.executed, now)
        if sent_snapshot is not None:
            self._on_snapshot_sent(sender, sent_snapshot.instance)

    def _on_retention_timer(self, now: float) -> None:
        self._log_retention.on_timer(now)
        self._snapshots.keep_only(self._log_retention.receivers)

    def _leads_view(self) -> bool:
        """Return whether this replica is the elected leader of the current view."""
        return False

    def _on_snapshot_sent(self, receiver: ReplicaId, instance: Instance) -> None:
        """Handle the sending of a snapshot's last chunk. The receiver will next need `instance`.

        By default nothing happens, because the receiver requests that instance itself.
        """

    def _on_snapshot_chunk(self, sender: ReplicaId, message: SnapshotChunk, now: float) -> None:
        self._snapshots.abandon(self.executed)
        snapshot = self._snapshots.on_chunk(sender, message, now)
        if snapshot is not None and self._is_newer(snapshot):
            self._install_snapshot(snapshot)
            self._snapshots_installed += 1
            if self.journal.persists_votes:
                self._write_checkpoint()  # Before later votes, which do not fit the old journal.
            self.catch_up.on_snapshot(sender, self.leader, now)

    def _take_snapshot(self) -> StateSnapshot:
        return StateSnapshot(self.executed, self._executor.batches, self._executor.snapshot())

    def _is_newer(self, snapshot: StateSnapshot) -> bool:
        return snapshot.instance > self.executed or snapshot.batches > self._executor.batches

    def _install_snapshot(self, snapshot: StateSnapshot) -> None:
        self._executor.restore(snapshot.state)
        self._has_restored = True
        self.log.skip_to(snapshot.instance)
        self.executed = snapshot.instance

    def _truncate(self) -> None:
        """Drop the instances that all replicas have executed, and old ones."""
        self.peers[self.peers.me].executed = self.executed
        self.log.truncate(min(peer.executed for peer in self.peers))
        bytes_max = self._retained_log_bytes_max + self.peers.reserved_bytes
        self.log.truncate_to_size(bytes_max, self.executed)

    # --- The journal ---

    def _restore(self, records: Iterable[AnyRecord]) -> None:
        """Replay the journal after a restart. It has votes only if `crash_model` is `full`."""
        for record in records:
            match record:
                case PromiseRecord():
                    self._restore_promise(record)
                case AcceptRecord(instance, view, value) if instance >= self.log.first_retained:
                    self.log.accept(instance, view, value)
                case CommitRecord(undecided):
                    self._restore_decided(undecided)
                case LearnRecord(instance, value) if instance >= self.log.first_retained:
                    self.log.decide(instance, value)
                case Checkpoint(instance, state):
                    self._install_snapshot(StateSnapshot(instance, 0, state))
                case _:
                    pass  # A record of another module, or one older than the checkpoint.

    def _promise(self) -> PromiseRecord:
        """Return the record of the current view."""
        return PromiseRecord(self.view)

    def _restore_promise(self, record: PromiseRecord) -> None:
        """Continue in a view that a former incarnation has promised."""

    def _restore_decided(self, undecided: Instance) -> None:
        for instance in range(self.log.first_undecided, undecided):
            entry = self.log.find(instance)
            assert entry is not None, "a value is stored before its decision"
            self.log.decide(instance, entry.value)

    def _compact_journal(self) -> bool:
        """Write a checkpoint if one is due and worth its cost; return whether one was written."""
        if not self.journal.needs_checkpoint:
            return False
        if self.journal.postpone_checkpoint(self._records_after_snapshot()):
            return False
        self._write_checkpoint()
        return True

    def _write_checkpoint(self) -> None:
        snapshot = self._take_snapshot()
        checkpoint = Checkpoint(snapshot.instance, snapshot.state)
        self.journal.rewrite([checkpoint, *self._records_after_snapshot()])

    def _records_after_snapshot(self) -> Iterator[AnyRecord]:
        """Yield what a checkpoint must copy, because a snapshot does not cover it."""
        yield self._promise()
        for instance, entry in self.log.entries_from(self.executed):
            if entry.accepted_view >= 0:
                yield AcceptRecord(instance, entry.accepted_view, entry.value)
            if entry.decided:
                yield LearnRecord(instance, entry.value)
        yield from self._records_beside_entries()

    def _records_beside_entries(self) -> Iterable[AnyRecord]:
        """Return what else a checkpoint must include."""
        return () if self._payloads is None else self._payloads.unexecuted()
