"""Deliberate bugs in restarts, in execution and in snapshots."""

# ruff: noqa: D401 - the docstrings of mutants describe bugs.

from collections import deque
from collections.abc import Iterable, Sequence
from typing import Any

from msgspec.structs import replace

from actors.checker.mutant import BOTH, MENCIUS, RAFT, SPAXOS, mutant
from actors.protocols.execution.digests import ExecutionDigests
from actors.protocols.execution.executor import Executor, ReplyCache
from actors.protocols.log.catch_up import CatchUp
from actors.protocols.log.durable_state import (
    AcceptNoOpsRecord,
    AcceptRecord,
    AnyRecord,
    Checkpoint,
    DurableState,
    LearnRecord,
    PromiseRecord,
    TermRecord,
)
from actors.protocols.log.log import Log
from actors.protocols.log.recovery import Recovery, RejoinCondition
from actors.protocols.log.snapshot_transfer import SnapshotId, SnapshotTransfer, StateSnapshot
from actors.protocols.messages import CatchUpQuery, PrepareOk, RecoveryResponse, SnapshotChunk
from actors.protocols.node import Effect, Send
from actors.protocols.paxos.paxos import NO_OP, Paxos
from actors.protocols.paxos.replicated_log import ReplicatedLog
from actors.protocols.request_batch import RequestBatch
from actors.protocols.spaxos.replica import SPaxosReplica
from actors.protocols.types import Instance, ReplicaId, View
from actors.services.kv import KvService
from actors.simulation.process import Process
from actors.simulation.simulator import Simulator

# --- Restarts after a crash -----------------------------------------------------------------------


@mutant(ReplicatedLog._restore, "full", "plots-full")
def votes_not_replayed(self: ReplicatedLog, records: Iterable[AnyRecord]) -> None:
    """A restarted replica does not read its votes (full)."""
    others = [record for record in records if not isinstance(record, AcceptRecord)]
    votes_not_replayed.original(self, others)


@mutant(DurableState.vote, "full", "plots-full")
def votes_not_written(_self: DurableState, *_: object) -> None:
    """A replica votes without storing the vote (full)."""


@mutant(ReplicatedLog._restore, "plots-restarts")
def promises_not_replayed(self: ReplicatedLog, records: Iterable[AnyRecord]) -> None:
    """A restarted replica does not read its promises (full)."""
    others = [record for record in records if not isinstance(record, PromiseRecord)]
    promises_not_replayed.original(self, others)


@mutant(DurableState.rewrite, "plots-restarts")
def checkpoint_ends_at_a_gap(self: DurableState, records: Iterable[AnyRecord]) -> None:
    """A checkpoint leaves out the votes after the first missing instance (full)."""
    kept: list[AnyRecord] = []
    first_missing = 0
    for record in records:
        if isinstance(record, Checkpoint):
            first_missing = record.instance
        if isinstance(record, AcceptRecord | LearnRecord):
            if record.instance > first_missing:
                continue
            first_missing = record.instance + 1
        kept.append(record)
    checkpoint_ends_at_a_gap.original(self, kept)


@mutant(DurableState.rewrite, "checkpoints", protocols=BOTH + RAFT)
def checkpoint_without_last_vote(self: DurableState, records: Sequence[AnyRecord]) -> None:
    """A checkpoint leaves out the vote in the highest instance (full)."""
    votes = [record for record in records if isinstance(record, AcceptRecord)]
    last_vote = votes[-1] if votes else None
    others = [record for record in records if record != last_vote]
    checkpoint_without_last_vote.original(self, others)


@mutant(DurableState.rewrite, "full", "plots-restarts", "checkpoints", protocols=RAFT)
def checkpoint_without_candidate(self: DurableState, records: Iterable[AnyRecord]) -> None:
    """A checkpoint of Raft has the term, but not the vote in it (full)."""
    changed = [
        TermRecord(record.view, None) if isinstance(record, TermRecord) else record
        for record in records
    ]
    checkpoint_without_candidate.original(self, changed)


@mutant(DurableState.rewrite, "full", "plots-restarts", "checkpoints", protocols=BOTH)
def checkpoint_raises_views(self: DurableState, records: Sequence[AnyRecord]) -> None:
    """A checkpoint stores each vote with the current view, not with its own (full)."""
    view = max(record.view for record in records if isinstance(record, PromiseRecord))
    changed = [
        replace(record, view=view) if isinstance(record, AcceptRecord) else record
        for record in records
    ]
    checkpoint_raises_views.original(self, changed)


@mutant(DurableState.rewrite, "full", "plots-restarts", "checkpoints", protocols=MENCIUS)
def checkpoint_without_no_ops(self: DurableState, records: Iterable[AnyRecord]) -> None:
    """A checkpoint of Mencius leaves out the votes for the no-ops of revokers (full)."""
    others = [record for record in records if not isinstance(record, AcceptNoOpsRecord)]
    checkpoint_without_no_ops.original(self, others)


@mutant(Simulator._perform, "full", "plots-full", protocols=BOTH)
def sent_before_synced(self: Simulator, process: Process, effects: Sequence[Effect]) -> None:
    """A replica sends messages before its disk is synced (full)."""
    for effect in effects:
        if isinstance(effect, Send):
            self._send(process, effect)
        else:
            sent_before_synced.original(self, process, [effect])


@mutant(Recovery.__init__, "epoch", "plots-epoch", protocols=BOTH)
def recovery_skipped(self: Recovery, *arguments: Any) -> None:
    """A restarted replica without its votes rejoins at once (epoch)."""
    recovery_skipped.original(self, *arguments)
    self.in_progress = False


@mutant(Recovery.rejoin_condition, "plots-epoch", "epoch", replicas=(3,))
def recovered_too_early(self: Recovery) -> RejoinCondition | None:
    """A replica rejoins before it has the leader's open instances (epoch)."""
    if not self.in_progress or len(self._responses) < self._majority:
        return None
    view = max(response.view for response in self._responses.values())
    return RejoinCondition(view, next_instance=0, held=[])


@mutant(Recovery.rejoin_condition, "plots-restarts", "epoch")
def counted_itself(self: Recovery) -> RejoinCondition | None:
    """A restarted replica counts itself among the majority that has answered (epoch)."""
    self._majority -= 1
    condition: RejoinCondition | None = counted_itself.original(self)
    self._majority += 1
    return condition


@mutant(Paxos._is_stale_promise, "plots-epoch", protocols=SPAXOS, replicas=(5,))
def promise_of_former_life(_self: Paxos, _replica: ReplicaId, _promise: PrepareOk) -> bool:
    """A candidate counts the promise of a former incarnation (epoch)."""
    return False


@mutant(ReplicatedLog._on_recovery_response, "promises", replicas=(5,))
def incarnations_not_recovered(
    self: ReplicatedLog, sender: ReplicaId, message: RecoveryResponse, _now: float
) -> None:
    """A restarted replica does not learn again which others have restarted (epoch)."""
    self._recovery.on_response(sender, message)


@mutant(Paxos.on_prepare_ok, "promises", protocols=BOTH, replicas=(5,))
def late_promise_counted(self: Paxos, sender: ReplicaId, message: PrepareOk, now: float) -> None:
    """A candidate counts a stale promise that arrives after the news of the restart (epoch)."""
    known = list(map(max, message.epochs, self._epochs.vector(), strict=True))
    late_promise_counted.original(self, sender, replace(message, epochs=known), now)


@mutant(Recovery._is_stale, "swarm", replicas=(5,))
def response_of_former_life(_self: Recovery, _sender: ReplicaId, _: RecoveryResponse) -> bool:
    """A replica rejoins on the response of another one that has restarted since (epoch)."""
    return False


@mutant(SPaxosReplica._may_vouch, "swarm", protocols=SPAXOS)
def acknowledged_while_recovering(self: SPaxosReplica) -> bool:
    """A replica acknowledges batches before it knows who else has restarted (epoch)."""
    if self.ordering.is_recovering and self._dissemination._ack_since is not None:
        self._dissemination._acknowledge()
    return not self.ordering.is_recovering


@mutant(SPaxosReplica._may_vouch, "swarm", protocols=SPAXOS)
def stable_while_recovering(self: SPaxosReplica) -> bool:
    """A replica tells its coordinator of stable batches before it has recovered (epoch)."""
    if self.ordering.is_recovering:
        self._dissemination._ack_since = None
    return True


@mutant(Recovery._holds_all, "plots-epoch", protocols=SPAXOS)
def payloads_not_recovered(_self: Recovery, _wanted: list[int], _held: list[int]) -> bool:
    """A replica rejoins before it has fetched the payloads it had stored (epoch)."""
    return True


@mutant(Log.decided_values, "forgotten", "unsynced", replicas=(5,))
def accepted_told_as_decided(
    self: Log, first: Instance, last: Instance, _bytes_max: int
) -> list[bytes]:
    """A restarted replica reports an accepted value as decided (full)."""
    values: list[bytes] = []
    while first + len(values) < last and (entry := self.find(first + len(values))):
        if not entry.decided and entry.accepted_view < 0:  # It has accepted nothing here.
            break
        values.append(entry.value)
    return values


@mutant(CatchUp.on_query, "unsynced", protocols=BOTH, replicas=(5,))
def query_taken_as_proof(
    self: CatchUp, sender: ReplicaId, message: CatchUpQuery, view: View
) -> None:
    """A replica that is asked for lost decisions treats its accepted values as decided (full)."""
    for instance in range(self._log.first_undecided, message.last):
        entry = self._log.find(instance)
        if entry is None or entry.accepted_view < 0:
            break
        self._log.decide(instance, entry.value)
    query_taken_as_proof.original(self, sender, message, view)


# --- Execution and snapshots ----------------------------------------------------------------------


@mutant(Executor._execute, protocols=BOTH)
def dedup_dropped(self: Executor, requests: RequestBatch) -> RequestBatch:
    """A request ordered twice is executed twice."""
    return self._execute_new(requests)


@mutant(Executor.restore, "full", "network", "views", protocols=BOTH)
def snapshot_without_table(self: Executor, snapshot: bytes) -> None:
    """A replica that installs a snapshot forgets which requests were executed."""
    snapshot_without_table.original(self, snapshot)
    self.last_sequence[:] = 0


@mutant(KvService.restore, "plots", "epoch", protocols=BOTH)
def snapshot_without_state(_self: KvService, _snapshot: bytes) -> None:
    """A replica that installs a snapshot keeps the state of its own service."""


@mutant(KvService.restore, "snapshots", "full", protocols=BOTH)
def snapshot_short_of_a_key(self: KvService, snapshot: bytes) -> None:
    """A replica that installs a snapshot leaves out its last key."""
    snapshot_short_of_a_key.original(self, snapshot)
    if self._values:
        del self._values[max(self._values)]


@mutant(Executor.restore, "snapshots", "full", protocols=BOTH)
def snapshot_without_replies(self: Executor, snapshot: bytes) -> None:
    """A replica that installs a snapshot keeps the replies that it had stored before."""
    replies, self._replies = self._replies, ReplyCache(len(self.last_sequence))
    snapshot_without_replies.original(self, snapshot)
    self._replies = replies


@mutant(Executor.restore, "snapshots", "full", protocols=BOTH)
def snapshot_without_counts(self: Executor, snapshot: bytes) -> None:
    """A replica that installs a snapshot counts only the requests that it executes later."""
    snapshot_without_counts.original(self, snapshot)
    self.execution_count[:] = 0


@mutant(ReplicatedLog._on_snapshot_chunk, "snapshots", protocols=BOTH, replicas=(5,))
def snapshot_without_view(
    self: ReplicatedLog, sender: ReplicaId, message: SnapshotChunk, now: float
) -> None:
    """A leader installs a snapshot from a later view without joining that view."""
    snapshot_without_view.original(self, sender, replace(message, view=0), now)


@mutant(SnapshotTransfer.on_chunk, "tight", protocols=BOTH)
def snapshot_cut_short(
    self: SnapshotTransfer, sender: ReplicaId, message: SnapshotChunk, now: float
) -> StateSnapshot | None:
    """A replica installs a snapshot after its first chunk."""
    only = replace(message, total_bytes=len(message.part))
    snapshot: StateSnapshot | None = snapshot_cut_short.original(self, sender, only, now)
    return snapshot


@mutant(StateSnapshot.identify, "transfers", protocols=BOTH + RAFT)
def snapshots_spliced(self: StateSnapshot) -> SnapshotId:
    """A replica joins the chunks of two snapshots that were taken after equally many batches."""
    return SnapshotId(self.batches)


@mutant(SnapshotTransfer._stop, "snapshots", protocols=BOTH)
def source_never_given_up(self: SnapshotTransfer) -> None:
    """A replica that has a part of a snapshot waits for its source forever."""
    if not (self._parts and self._queried):  # A complete transfer has cleared `_queried`.
        source_never_given_up.original(self)


@mutant(ReplicatedLog._install_snapshot, "network", "views", "snapshots")
def executed_after_gap(self: ReplicatedLog, snapshot: StateSnapshot) -> None:
    """A replica executes the decisions after a gap before a snapshot fills it."""
    for _, entry in self.log.entries_from(self.log.first_undecided):
        if entry.decided and entry.value != NO_OP:
            self._executor.execute(entry.value)
    executed_after_gap.original(self, snapshot)


@mutant(ExecutionDigests.__init__, "network", protocols=BOTH)
def digests_kept(self: ExecutionDigests, *arguments: Any) -> None:
    """A replica keeps the digest of each batch."""
    digests_kept.original(self, *arguments)
    self._recent = deque(self._recent)


@mutant(Log.truncate_to_size, "crash", protocols=BOTH)
def log_kept_forever(_self: Log, _bytes_max: int, _below: Instance) -> None:
    """The log grows while a replica is down."""
