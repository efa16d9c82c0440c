"""Records the steps of the replicas of Paxos and Raft in a simulation, without changes to them.

After the run, a specification checks these steps against the rules of the protocol. There are three
sources of steps:

- The journal has the promises and votes. A `StartRecord` among the steps means that a replica has
  forgotten its promises, and makes none until it rejoins. On a disk, the vote of a leader is two
  steps: a `Propose` once the steps before it are synced, and then the vote.
- Each drain of a replica has the messages of elections and of local reads.
- The log of a replica has its decisions. Each becomes a `LearnRecord`, however it was learned.

If a protocol orders the ids of batches, as S-Paxos does, the monitor also records which replicas
store each batch when it is proposed, and any copy that a replica still counts after a restart.
"""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import islice
from typing import cast

from actors.checker.monitor import LogStep, Monitor, Proposal
from actors.checker.raft_specification import RaftSpecification
from actors.checker.specification import VOUCHING, LostCopy, Rejoin, ReplicatedLogSpecification
from actors.protocols.config import ReadsFrom, WorkloadConfig
from actors.protocols.log.durable_state import (
    AcceptRecord,
    AnyRecord,
    CommitRecord,
    LearnRecord,
    PayloadRecord,
    PromiseRecord,
    StartRecord,
    decode,
)
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.log.log import Entry
from actors.protocols.log.reads import lease_length_s
from actors.protocols.messages import (
    AppendEntries,
    Lease,
    Message,
    Prepare,
    PrepareOk,
    Propose,
    ReadIndex,
    RecoveryResponse,
    Replies,
    RequestVote,
    VoteGranted,
    VoteWithEntries,
)
from actors.protocols.node import Effect, Send
from actors.protocols.quorums import bits
from actors.protocols.raft.entries import term_of, value_of
from actors.protocols.registry import PROTOCOLS, ReplicaNode
from actors.protocols.spaxos.batch_ids import decode_ids
from actors.protocols.spaxos.replica import SPaxosReplica
from actors.protocols.status import log_of
from actors.protocols.types import BatchId, Instance, ReplicaId, View
from actors.simulation.process import DrainObserver, Process, WriteState

_SENT_IN_PHASE_1 = (Prepare, PrepareOk, RequestVote, VoteGranted, VoteWithEntries)
_SENT_FOR_READS: dict[ReadsFrom, tuple[type[Message], ...]] = {
    "log": (),
    "any_replica": (ReadIndex,),
    "leader": (Lease, Replies),
}
"""The messages that local reads rely on."""


@dataclass
class _Incarnation:
    """One incarnation of a replica, and how far it is recorded."""

    host: ReplicaId
    replica: ReplicaNode
    ordering: LeaderLog
    has_restored: Callable[[], bool]
    """Whether it has installed a snapshot, and so lacks payloads that it needs no more."""
    has_joined: bool = False
    """Whether it has finished its recovery."""
    is_synced: bool = True
    """Whether a crash could undo nothing now."""
    has_newer_steps: bool = False
    """Whether some recorded steps may have happened after the messages of the next drain."""
    decided: Instance = 0
    """The first instance whose decision is not recorded yet."""
    unsynced: deque[Propose | None] = field(default_factory=deque)
    """For each promise and vote that waits for the disk, the proposal that goes ahead of it."""
    responders: set[tuple[ReplicaId, int]] = field(default_factory=set)
    """The replicas whose responses to its recovery have arrived, each with its incarnation."""
    known_incarnations: list[int] = field(default_factory=list)
    """The incarnation numbers that it knew at its last drain."""

    def note_responses(self) -> None:
        """Fill `responders` from now on."""
        handle = self.ordering._handlers[RecoveryResponse]

        def note(sender: ReplicaId, response: RecoveryResponse, now: float) -> None:
            if response.epoch == self.ordering.journal.epoch:
                self.responders.add((sender, response.epochs[sender]))
            handle(sender, response, now)

        self.ordering._handlers[RecoveryResponse] = note


class PaxosMonitor(Monitor):
    """Records promises, votes, decisions and the messages of local reads for Paxos's rules."""

    _rules_type = ReplicatedLogSpecification

    def __init__(self, config: WorkloadConfig, clock: Callable[[], float]) -> None:
        super().__init__(config, clock)
        self._incarnations: list[list[_Incarnation]] = [[] for _ in range(config.replicas)]
        self._noted_messages = {*_SENT_IN_PHASE_1, *_SENT_FOR_READS[config.reads_from]}
        if PROTOCOLS.find(config.protocol).orders_ids:
            self._noted_messages |= {Propose, AppendEntries}
        self._proposed: set[tuple[View, Instance]] = set()
        self._synced_payloads: list[set[BatchId]] = [set() for _ in range(config.replicas)]

    def watch(
        self,
        host: ReplicaId,
        replica: ReplicaNode,
        process: Process,
        has_restored: Callable[[], bool],
    ) -> DrainObserver:
        """Begin to record a new incarnation. Raise TypeError if it has no replicated log."""
        ordering = log_of(replica)
        if ordering is None:
            name = type(replica).__name__
            raise TypeError(f'{name} has no replicated log, so its specification must be "none"')
        watched = _Incarnation(host, replica, ordering, has_restored)
        self._incarnations[host].append(watched)
        journal = ordering.journal
        if journal.persists_votes:
            journal.observer = partial(self._note_written, watched)
            process.disk.observer = partial(self._note_synced, watched)
        else:
            journal.observer = partial(self._note_step, watched)
        if ordering.is_recovering:
            self.steps.append(LogStep(self._clock(), host, StartRecord(journal.epoch)))
            watched.note_responses()
        elif not (process.has_sent or process.disk.records):
            # Earlier incarnations have neither sent nor stored anything, so their steps are undone.
            self.steps = [step for step in self.steps if step.host != host]
        return partial(self._observe, watched)

    def all_steps(self) -> Sequence[LogStep]:
        """Return the steps so far, and the decisions after each replica's first gap."""
        return [*self.steps, *self._decided_out_of_order()]

    def rules(self) -> ReplicatedLogSpecification:
        """Return the specification in its initial state."""
        return self._rules_type(self._config.replicas, self.quorums, lease_length_s(self._config))

    # --- Steps ---

    def _note_written(self, watched: _Incarnation, record: AnyRecord) -> None:
        if isinstance(record, AcceptRecord) and watched.ordering.is_leader:
            watched.unsynced.append(Propose(record.view, record.instance, record.value, 0))
            if len(watched.unsynced) == 1:
                self._note_next_proposal(watched)
        elif isinstance(record, PromiseRecord | AcceptRecord):
            watched.unsynced.append(None)

    def _note_synced(self, watched: _Incarnation, encoded: bytes) -> None:
        (record,) = decode([encoded])
        self._note_step(watched, record)
        if isinstance(record, PromiseRecord | AcceptRecord):
            watched.unsynced.popleft()
            self._note_next_proposal(watched)

    def _note_next_proposal(self, watched: _Incarnation) -> None:
        """Record the proposal that no longer waits for the disk, if there is one."""
        if watched.unsynced and (proposal := watched.unsynced[0]):
            self.steps.append(LogStep(self._clock(), watched.host, proposal))

    def _note_step(self, watched: _Incarnation, record: AnyRecord) -> None:
        if isinstance(record, PayloadRecord):
            self._synced_payloads[watched.host].add(BatchId(record.origin, record.sequence))
        if isinstance(record, PromiseRecord) and watched.ordering.is_recovering:
            return  # It has joined a view, but does not vote yet.
        if isinstance(record, PromiseRecord | AcceptRecord | LearnRecord | CommitRecord):
            self.steps.append(LogStep(self._clock(), watched.host, record))
            # A record on a disk is observed only after the drain, so it is not ahead of messages.
            if not watched.ordering.journal.persists_votes:
                watched.has_newer_steps = True

    def _observe(
        self, watched: _Incarnation, effects: Sequence[Effect], writes: WriteState
    ) -> None:
        """Record the messages of a drain, and what the replica has decided before it.

        Decisions are recorded only if the writes are synced. Until then a crash may undo them, and
        no message has revealed them.
        """
        if not watched.has_joined:
            self._observe_recovery(watched, effects)
        for effect in effects:
            if isinstance(effect, Send) and type(effect.message) in self._noted_messages:
                self._note_message(watched, effect.message)
        if self._config.crash_model == "epoch" and effects:
            self._observe_holders(watched)
        # After a postponed drain, the next one has the messages of several events.
        watched.has_newer_steps = writes == "unwritten"
        watched.is_synced = writes == "synced"
        log = watched.ordering.log
        if watched.is_synced and log.first_undecided > watched.decided:
            first = max(watched.decided, log.first_retained)  # A snapshot may have skipped some.
            for instance in range(first, log.first_undecided):
                self.steps.append(self._decision(watched.host, instance, log.entry(instance)))
            watched.decided = log.first_undecided

    def _observe_recovery(self, watched: _Incarnation, effects: Sequence[Effect]) -> None:
        """Record what a replica vouches for while it recovers, or else that it has rejoined."""
        host, epoch = watched.host, watched.ordering.journal.epoch
        if watched.ordering.is_recovering:
            for effect in effects:
                if isinstance(effect, Send) and isinstance(effect.message, VOUCHING):
                    self.steps.append(LogStep(self._clock(), host, effect.message))
            return
        watched.has_joined = True
        if self._config.crash_model == "epoch" and epoch > 1:
            known = watched.ordering.known_incarnation
            current = bits(other for other, number in watched.responders if number >= known(other))
            self.steps.append(LogStep(self._clock(), host, Rejoin(current)))

    def _decision(self, host: ReplicaId, instance: Instance, entry: Entry) -> LogStep:
        return LogStep(self._clock(), host, LearnRecord(instance, entry.value))

    def _decided_out_of_order(self) -> Iterator[LogStep]:
        """Yield decisions after the first undecided instance, also of crashed replicas."""
        for incarnations in self._incarnations:
            for watched in incarnations:
                if watched.is_synced:  # Otherwise its votes may be lost.
                    for instance, entry in watched.ordering.log.entries_from(watched.decided):
                        if entry.decided:
                            yield self._decision(watched.host, instance, entry)

    def _note_message(self, watched: _Incarnation, message: Message) -> None:
        if isinstance(message, Propose | AppendEntries):
            self._note_proposal(watched.host, message)
        elif watched.has_newer_steps and isinstance(message, Lease | ReadIndex):
            pass  # It may be older than a recorded promise or vote, and would then look wrong.
        else:
            self.steps.append(LogStep(self._clock(), watched.host, message))

    # --- Proposals of ids ---

    def _note_proposal(self, leader: ReplicaId, message: Propose | AppendEntries) -> None:
        """Record which replicas store each batch, when a leader first proposes its id."""
        proposed = message.view, message.instance
        is_old_entry = isinstance(message, AppendEntries) and not _is_new(message)
        if is_old_entry or proposed in self._proposed:
            return  # A retransmission.
        self._proposed.add(proposed)
        is_entry = isinstance(message, AppendEntries)
        for batch in decode_ids(value_of(message.value) if is_entry else message.value):
            replicas = range(self._config.replicas)
            holders = (host for host in replicas if self._stores_batch(host, batch, leader))
            enough = tuple(islice(holders, self._config.majority))
            self.proposals.append(Proposal(self._clock(), leader, message.instance, batch, enough))

    def _observe_holders(self, watched: _Incarnation) -> None:
        """Record the lost copies that a replica counts, if it has just learned of a restart.

        A lost copy leads to an unstable proposal only if it happens to complete a quorum.
        """
        replica = watched.replica
        if not isinstance(replica, SPaxosReplica):
            return
        known = replica._epochs.vector()
        if known == watched.known_incarnations:
            return
        watched.known_incarnations = known
        for holder, held in enumerate(replica._stability.held):
            current = [
                cast(SPaxosReplica, each.replica)
                for each in self._incarnations[holder]
                if each.ordering.journal.epoch >= known[holder]
            ]
            for batch in map(BatchId._make, enumerate(held)):
                if batch.sequence and not any(each.has_payload(batch) for each in current):
                    self.steps.append(LogStep(self._clock(), watched.host, LostCopy(holder, batch)))

    def _stores_batch(self, host: ReplicaId, batch: BatchId, leader: ReplicaId) -> bool:
        """Return whether a replica stores a batch.

        While a restarted replica recovers, what its former incarnations stored still counts.

        With the crash model "full", the batch must also be synced. The leader is exempt, because
        its proposal leaves only after the sync of the batch.
        """
        for watched in reversed(self._incarnations[host]):
            if cast(SPaxosReplica, watched.replica).has_payload(batch):
                is_synced = batch in self._synced_payloads[host] or watched.has_restored()
                return is_synced or host == leader or self._config.crash_model != "full"
            if watched.has_joined:
                break
        return False


def _is_new(message: AppendEntries) -> bool:
    """Return whether the last entry is of the sender's term, and may not be committed yet."""
    return message.instance > message.leader_commit and term_of(message.value) == message.term


class RaftMonitor(PaxosMonitor):
    """Records the same steps as `PaxosMonitor`, for Raft's rules."""

    _rules_type = RaftSpecification
