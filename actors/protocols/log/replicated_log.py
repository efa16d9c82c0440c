"""The replicated log that all protocols share.

It adds consensus, failure detection and recovery to the catch-up and snapshots of `Learner`. A
protocol uses it in a loop:

- The leader calls `propose` while `can_propose`.
- Every replica executes the values from `take_decided`, in order, and calls `mark_executed`.

A replica that needs instances which others have dropped fetches a snapshot.
"""

from actors.protocols.config import Config
from actors.protocols.execution.executor import Executor
from actors.protocols.log.consensus import RETRANSMIT, Consensus
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.failure_detector import HEARTBEAT, SUSPECT
from actors.protocols.log.leadership import Leadership
from actors.protocols.log.learner import Handler, Learner
from actors.protocols.log.log import Log
from actors.protocols.log.peers import Peers
from actors.protocols.log.quorums import Quorums
from actors.protocols.log.reads import LeaderLease, LocalReads
from actors.protocols.log.recovery import RECOVER, IncarnationVector, Recovery
from actors.protocols.log.stored_log import PayloadStore
from actors.protocols.messages import (
    Accept,
    Alive,
    CatchUpQuery,
    CatchUpResponse,
    Decide,
    Lease,
    LogTruncated,
    Message,
    Prepare,
    PrepareOk,
    Probe,
    ProbeReply,
    Propose,
    ReadIndex,
    ReadIndexQuery,
    RecoveryQuery,
    RecoveryResponse,
    SnapshotChunk,
    SnapshotQuery,
)
from actors.protocols.node import EffectBuffer
from actors.protocols.paxos.paxos import Paxos
from actors.protocols.registry import quorums_of
from actors.protocols.status import Status
from actors.protocols.types import (
    Instance,
    NodeId,
    ReplicaId,
    View,
)


class ReplicatedLog(Learner):
    """One replica's copy of the log.

    It takes snapshots of `executor`, and restores snapshots into it. Only if values contain ids, it
    needs `payloads`, with the `epochs` and `peers` that they use. By default it uses the quorums
    that its protocol declares.

    With `accept_to = "leader"`, the leader announces decisions with its next message, or
    immediately if `announce_at_once`.
    """

    specification = "paxos"
    """The rules that it follows."""
    _entries_type: type[Log] = Log
    _consensus_type: type[Consensus] = Paxos
    _leadership_type: type[Leadership] = Leadership

    def __init__(
        self,
        me: ReplicaId,
        config: Config,
        journal: DurableState,
        out: EffectBuffer,
        executor: Executor,
        *,
        payloads: PayloadStore | None = None,
        epochs: IncarnationVector | None = None,
        peers: Peers | None = None,
        quorums: Quorums | None = None,
        announce_at_once: bool = False,
    ) -> None:
        peers, log = peers or Peers(me, config), self._entries_type()
        super().__init__(config, peers, log, journal, out, executor=executor, payloads=payloads)
        self.quorums = quorums or quorums_of(config)
        self._epochs = epochs or IncarnationVector(me, config, journal.epoch)
        self._consensus = self._consensus_type(
            me,
            config,
            self.log,
            out,
            peers=self.peers,
            journal=journal,
            epochs=self._epochs,
            quorums=self.quorums,
            announce_at_once=announce_at_once,
        )
        self.proposals = self._consensus.retransmitter
        """Decides when open proposals are retransmitted."""
        self._recovery = Recovery(self.peers, config, self._epochs, out)
        self._answers_reads = config.reads_from != "log"
        self._lease = LeaderLease(me, config, self.quorums, out)
        self._leadership = self._leadership_type(
            me,
            config,
            out,
            quorums=self.quorums,
            consensus=self._consensus,
            lease=self._lease,
            recovery=self._recovery,
            stored=self,
        )
        self.reads = LocalReads(
            me,
            config,
            out,
            executor,
            consensus=self._consensus,
            log=self.log,
            lease=self._lease,
            quorums=self.quorums,
            incarnation=journal.epoch,
        )
        self._last_persisted_commit: Instance = 0
        handlers: dict[type, Handler] = {
            self._consensus.prepare_type: self._on_prepare,
            PrepareOk: self._on_prepare_ok,
            self._consensus.propose_type: self._on_propose,
            Accept: self._consensus.on_accept,
            Decide: self._on_decide,
            Alive: self._on_alive,
            RecoveryQuery: self._on_recovery_query,
            RecoveryResponse: self._on_recovery_response,
            Lease: self._on_lease,
            ReadIndexQuery: self.reads.on_query,
            ReadIndex: lambda sender, message, _: self.reads.on_index(sender, message),
        }
        self._handlers |= handlers
        self._timers |= {
            HEARTBEAT: self._on_heartbeat,
            SUSPECT: self._leadership.on_suspect,
            RETRANSMIT: self._consensus.on_retransmit,
            RECOVER: self._recovery.send_queries,
        }
        self._restore(journal.recovered_records)

    # --- Interface for protocols ---

    @property
    def view(self) -> int:
        """The current view."""
        return self._consensus.view

    @property
    def views_per_term(self) -> int:
        """How many candidates may compete in a term, each with a view of its own."""
        return self._consensus.views_per_term

    @property
    def term(self) -> int:
        """The current ballot or term, which users see instead of the view."""
        return self._consensus.term_of(self.view)

    @property
    def leader(self) -> ReplicaId:
        """The leader of the current view."""
        return self._consensus.leader

    @property
    def is_leader(self) -> bool:
        """Whether this replica leads and has completed phase 1."""
        return self._consensus.is_leader

    @property
    def promises(self) -> int:
        """The replicas that have promised this candidate's view, with one bit for each."""
        return self._consensus.promises

    @property
    def election_at(self) -> float | None:
        """When this replica gives up on a leader that stays silent; None if it waits for none."""
        return None if self.is_recovering else self._leadership.election_at

    @property
    def can_propose(self) -> bool:
        """Whether this replica leads and its window has a free slot."""
        return self._consensus.can_propose

    @property
    def open_instances(self) -> int:
        """Undecided instances that this leader has opened."""
        return self._consensus.open_instances

    @property
    def is_idle(self) -> bool:
        """Whether this replica knows of no undecided instance."""
        return self.log.first_undecided - self.log.first_retained == len(self.log)

    def propose(self, value: bytes, now: float) -> None:
        """Propose `value` in the next instance. Requires `can_propose`."""
        self._consensus.propose(value, now)

    def proposed_values(self) -> list[bytes]:
        """Return the undecided values that this leader has proposed."""
        return self._consensus.proposed_values()

    def learn(self, view: View, instance: Instance, value: bytes, now: float) -> None:
        """Record a value that was decided in `view`, which another replica has announced."""
        # Enter the view first: "Why announced decisions are safe" in docs/protocols/log.md.
        self._consensus.observe_view(view)
        entry = self.log.find(instance)
        is_known = instance < self.log.first_undecided or (entry is not None and entry.decided)
        if not is_known and not self._consensus.is_too_far_ahead(instance, value):
            self.log.decide(instance, value)
            self.journal.learn(instance, value)
            self._consensus.try_become_leader(now)

    def mark_executed(self, instance: Instance) -> None:
        """Record that this replica has executed all instances up to `instance`."""
        self.executed = instance + 1
        if self._answers_reads:
            self.reads.answer(self.executed)

    def finish_step(self, now: float) -> None:
        """Announce and store new decisions, and rejoin if possible. Call it once per drain."""
        if self._recovery.in_progress:
            self._try_rejoin(now)
        self._consensus.broadcast_commit()
        undecided = self.log.first_undecided
        has_progressed = undecided > self._last_persisted_commit
        if has_progressed:
            self._last_persisted_commit = undecided
            self._leadership.inform_leaderless(now)
        if self.journal.needs_checkpoint:
            self._write_checkpoint()
        elif has_progressed:
            self.journal.decide(undecided)
        if self._answers_reads and not self.is_recovering:
            self.reads.finish_step(self.executed, now)

    def _restore_view(self, view: View) -> None:
        self._consensus.restore(view)

    def start(self, now: float) -> None:
        """Start the timers, or the recovery if this replica has forgotten its votes."""
        self.journal.start()
        if self.journal.epoch > 1:
            self._lease.restart(now)
        if self.is_recovering:
            self._recovery.send_queries(now)
        else:
            self._leadership.start(now)

    @property
    def is_recovering(self) -> bool:
        """Whether this replica has restarted and not rejoined yet."""
        return self._recovery.in_progress

    def suspect_leader(self, now: float) -> None:
        """Start this replica's own next view, unless it has granted a lease."""
        self._leadership.suspect_leader(now)

    def send_log_truncated(self, replica: ReplicaId) -> None:
        """Refer `replica` to a snapshot, because the requested data was dropped.

        A recovering replica gives no snapshots, so it does not offer one.
        """
        if not self.is_recovering:
            self._out.send(NodeId("replica", replica), LogTruncated(self.executed))

    def status(self) -> Status:
        """Return who leads, and how many instances are decided."""
        consensus = self._consensus
        return Status(
            consensus.leader,
            consensus.is_leader,
            consensus.view,
            consensus.views_per_term,
            self._recovery.in_progress,
            self.log.first_undecided,
        )

    def gauges(self) -> dict[str, float]:
        """Return the view, leadership, open instances and length of the log."""
        return {
            "view": self.term,
            "leads": float(self.is_leader),
            "open_instances": self.open_instances,
            "log_instances": len(self.log),
            "recovering": float(self.is_recovering),
        }

    def counts(self) -> dict[str, float]:
        """Return the numbers of decisions, started views and transferred snapshots."""
        return {**super().counts(), "views_begun": self._consensus.views_started}

    # --- Events ---

    def on_message(
        self, sender: NodeId, message: Message, now: float, *, is_relayed: bool = False
    ) -> None:
        """Handle a message of another replica, which `is_relayed` if a third one has sent it."""
        kind = type(message)
        if kind not in self._handlers or sender not in self._others:
            raise self._refusal(sender, message)
        if self._recovery.in_progress and kind not in _ALLOWED_WHILE_RECOVERING:
            return
        view = self._consensus.view
        if not is_relayed and kind not in _SENT_WHILE_RECOVERING:
            self.peers[sender.number].heard_at = now
        self._handlers[kind](sender.number, message, now)
        if self._consensus.view > view:
            self._leadership.check(now)

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Do not rely on a replica whose connection has broken. Suspect such a leader soon."""
        if peer in self._others:
            self.peers[peer.number].is_disconnected = True
        self._leadership.on_disconnect(peer, now)

    def _on_prepare(self, sender: ReplicaId, message: Prepare, now: float) -> None:
        if not self._lease.is_granted(now):  # Otherwise the candidate asks again.
            self._consensus.on_prepare(sender, message)

    def _on_prepare_ok(self, sender: ReplicaId, message: PrepareOk, now: float) -> None:
        self._catch_up.record_peer_progress(sender, message.undecided, now)
        self._consensus.on_prepare_ok(sender, message, now)
        self._catch_up_now(sender, now)

    def _catch_up_now(self, sender: ReplicaId, now: float) -> None:
        """Catch up without delay if no leader will send the missing decisions."""
        if self._consensus.is_candidate or not self._leadership.has_leader:
            self._catch_up.request_now(sender, now)

    def _on_propose(self, sender: ReplicaId, message: Propose, now: float) -> None:
        self._consensus.on_propose(sender, message, now)
        self._catch_up.record_peer_progress(sender, message.undecided, now)

    def _on_decide(self, sender: ReplicaId, message: Decide, now: float) -> None:
        self._consensus.on_decide(sender, message)
        self._catch_up.record_peer_progress(sender, message.undecided, now)

    def _on_alive(self, sender: ReplicaId, message: Alive, now: float) -> None:
        self._consensus.observe_view(message.view)
        if sender == self.leader and message.view == self.view:
            self._consensus.learn_decided_below(message.view, message.undecided)
        self._record_progress(sender, message, now)
        self._catch_up_now(sender, now)
        self.peers[sender].is_disconnected = False
        self._leadership.on_alive(sender, message, now)

    def _on_heartbeat(self, now: float) -> None:
        self._truncate()
        self._leadership.on_heartbeat(now)
        self.reads.on_heartbeat(now)

    def _on_lease(self, sender: ReplicaId, message: Lease, now: float) -> None:
        if message.view == self.view and self.is_leader:
            self._lease.on_granted(sender, message)
        elif message.view == self.view and sender == self.leader:
            self._lease.grant(sender, message, now)

    # --- Decisions of other replicas ---
    # Enter their view first: "Why announced decisions are safe" in docs/protocols/log.md.

    def _on_catch_up_response(
        self, sender: ReplicaId, message: CatchUpResponse, now: float
    ) -> None:
        self._consensus.observe_view(message.view)
        super()._on_catch_up_response(sender, message, now)
        self._consensus.try_become_leader(now)

    def _on_snapshot_chunk(self, sender: ReplicaId, message: SnapshotChunk, now: float) -> None:
        self._consensus.observe_view(message.view)
        super()._on_snapshot_chunk(sender, message, now)
        self._consensus.try_become_leader(now)

    # --- Recovery ---

    def _on_recovery_query(self, sender: ReplicaId, message: RecoveryQuery, now: float) -> None:
        if self._epochs.learn(sender, message.epoch):
            return  # Sent by a former incarnation.
        if sender == self.leader:
            self._leadership.on_restart(sender, now)
        elif self.leader != self._me or self.is_leader:
            # A candidate does not answer, because it does not know yet which instances are open.
            opened = self._consensus.next_instance if self.is_leader else 0
            self._recovery.respond(sender, self.view, opened, self._held_payloads())

    def _on_recovery_response(self, sender: ReplicaId, message: RecoveryResponse, _: float) -> None:
        self._epochs.learn_all(sender, message.epochs)
        self._recovery.on_response(sender, message)

    def _try_rejoin(self, now: float) -> None:
        view = self._recovery.finish(self.executed, self._held_payloads())
        if view is not None:
            self._consensus.restore(view)
            self.journal.promise(self.view)
            self._leadership.start(now)


_SENT_WHILE_RECOVERING = {RecoveryQuery, CatchUpQuery, SnapshotQuery, Probe}
"""A replica sends these even if it has restarted and does not vote yet."""
_ALLOWED_WHILE_RECOVERING = {
    Alive,
    ProbeReply,
    CatchUpResponse,
    LogTruncated,
    SnapshotChunk,
    RecoveryResponse,
}
