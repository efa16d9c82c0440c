"""A replicated log with one leader at a time. Paxos and Raft each add their rules to it.

It adds views, heartbeats, local reads and recovery to the catch-up and snapshots of `Learner`. A
protocol uses it in a loop:

- The leader calls `propose` while `can_propose`.
- Every replica executes the values from `take_decided`, in order, and calls `mark_executed`.

A replica that needs instances which others have dropped fetches a snapshot.

`LeaderLog` connects the parts that do the work, and passes each message and timer to one of them:

- `_consensus` replicates values, and `_leadership` detects failures and starts elections. A
  subclass for Paxos or Raft creates both.
- `_flow_control` may have the leader wait for a follower that falls behind.
- `reads` answers reads without ordering them, for example under the leader's `_lease`.
- `_recovery` lets a replica rejoin that has lost its votes in a crash. `_epochs` counts the
  restarts of each replica, so that messages from before a restart can be recognized.
"""

from math import inf

from actors.protocols.config import Config
from actors.protocols.execution.executor import Executor
from actors.protocols.log.consensus import Consensus
from actors.protocols.log.context import Context
from actors.protocols.log.durable_state import DurableState, PromiseRecord
from actors.protocols.log.failure_detector import HEARTBEAT
from actors.protocols.log.flow_control import FlowControl
from actors.protocols.log.leadership import Leadership
from actors.protocols.log.learner import Learner, PayloadStore
from actors.protocols.log.log import Log
from actors.protocols.log.peers import Peers
from actors.protocols.log.preferred_leader import PreferredLeader
from actors.protocols.log.reads import LocalReads
from actors.protocols.log.recovery import RECOVER, IncarnationVector, Recovery
from actors.protocols.log.snapshot_transfer import StateSnapshot
from actors.protocols.messages import (
    Alive,
    CatchUpQuery,
    CatchUpResponse,
    Lease,
    LogTruncated,
    Message,
    Probe,
    ProbeReply,
    Propose,
    ReadIndex,
    ReadIndexQuery,
    RecoveryQuery,
    RecoveryResponse,
    SnapshotChunk,
    SnapshotQuery,
    TimeoutNow,
)
from actors.protocols.node import EffectBuffer
from actors.protocols.quorums import Quorums
from actors.protocols.registry import quorums_of
from actors.protocols.status import Status
from actors.protocols.types import BatchId, Instance, NodeId, ReplicaId, View


class LeaderLog(Learner):
    """One replica's copy of the log.

    It takes snapshots of `executor`, and restores snapshots into it. Only if values contain ids, it
    needs `payloads`, with the `epochs` and `peers` that they use. By default it uses the quorums
    that its protocol declares.

    With `accept_to = "leader"`, the leader announces decisions with its next message, or
    immediately if `announce_at_once`.
    """

    specification: str
    """The name of the rules by which the checker judges this log, such as "paxos" or "raft"."""
    _entries_type: type[Log] = Log
    _consensus: Consensus
    _leadership: Leadership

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
        peers, quorums = peers or Peers(me, config), quorums or quorums_of(config)
        self._context = context = Context(config, peers, quorums, journal, out)
        super().__init__(context, self._entries_type(), executor, payloads)
        self._epochs = epochs or IncarnationVector(me, config, journal.epoch)
        self._recovery = Recovery(peers, config, self._epochs, out)
        self._create_rules(context, announce_at_once=announce_at_once)
        self.proposals = self._consensus.retransmitter
        """Decides when open proposals are retransmitted."""
        self.can_split_votes = self._leadership.can_split_votes
        self._lease = self._leadership.lease
        self.reads = LocalReads(context, self._consensus, self._lease, self.log, executor)
        disseminated = config.dissemination_window * config.replicas
        self._flow_control = FlowControl(
            context, self.log, config.window if payloads is None else disseminated, executor
        )
        self._answers_reads = config.reads_from != "log"
        self._preferred_leader: PreferredLeader | None = None
        self._transferred_view: View | None = None
        self._last_persisted_commit: Instance = 0
        self._handlers |= {
            Alive: self._on_alive,
            TimeoutNow: self._on_timeout_now,
            RecoveryQuery: self._on_recovery_query,
            RecoveryResponse: self._on_recovery_response,
            Lease: self._on_lease,
            ReadIndexQuery: self.reads.on_query,
            ReadIndex: lambda sender, message, _: self.reads.on_index(sender, message),
            **self._leadership.handlers,
        }
        self._timers |= {
            HEARTBEAT: self._on_heartbeat,
            RECOVER: self._on_recovery_timer,
            **self._leadership.timers,
        }
        self._restore(journal.recovered_records)

    # --- What Paxos and Raft define ---

    def _create_rules(self, context: Context, *, announce_at_once: bool) -> None:
        """Create `_consensus` and `_leadership`, and register the handlers of the former."""
        raise NotImplementedError

    def leader_of(self, view: View) -> ReplicaId | None:
        """Return the leader of a view, or None if this replica does not know it."""
        raise NotImplementedError

    def proposer_of(self, proposal: Propose) -> NodeId:
        """Return the leader that has made a proposal."""
        raise NotImplementedError

    def on_routed(self, sender: NodeId, proposal: Propose, now: float) -> None:
        """Handle a proposal that has taken a route of the protocol, and may overtake others."""
        leader = self.proposer_of(proposal)
        self.on_message(leader, proposal, now, is_relayed=sender != leader)

    def _on_progress_report(self, sender: ReplicaId, message: Alive, now: float) -> None:
        """Learn from a heartbeat which instances are decided, and who lacks them."""
        raise NotImplementedError

    def _on_fetched(self, now: float) -> None:
        """Continue after catch-up or a part of a snapshot has arrived."""

    # --- Interface for protocols ---

    @property
    def view(self) -> int:
        """The current view."""
        return self._consensus.view

    term = view

    @property
    def view_and_leader(self) -> tuple[View, ReplicaId]:
        """The current view and `leader`. In Raft, each may change without the other."""
        return self._consensus.view, self._consensus.leader

    @property
    def leader(self) -> ReplicaId:
        """The leader of the current view, or until one is elected the best guess."""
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
        """Whether this replica leads, its window has a free slot, and it waits for no follower."""
        flow_control = self._flow_control
        if flow_control.is_on and not flow_control.has_room(
            self._consensus.next_instance - self.executed
        ):
            return False
        return self._consensus.can_propose

    @property
    def batches_max(self) -> float:
        """How many batches flow control lets the log hold since its start; infinity if off."""
        return self._flow_control.batches_max if self._flow_control.is_on else inf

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

    def prefer_leader(self, replica: ReplicaId) -> None:
        """Transfer the leadership to another replica whenever that one is fit to lead."""
        self._preferred_leader = PreferredLeader(
            self._context, self._consensus, self._lease, replica
        )

    def mark_executed(self, instance: Instance) -> None:
        """Record that this replica has executed all instances up to `instance`."""
        super().mark_executed(instance)
        if self._flow_control.is_on:
            self._flow_control.record_executed(self.executed, self._executor.batches)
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
            self._leadership.on_decisions(now)
        if not self._compact_journal() and has_progressed:
            self.journal.decide(undecided)
        if self._answers_reads and not self.is_recovering:
            self.reads.finish_step(self.executed, now)
        if self._flow_control.is_on and self._flow_control.take_due_report():
            self._report_to_leader(now)

    def _report_to_leader(self, now: float) -> None:
        if self.leader != self._me and not self.is_recovering:
            self._leadership.send_alive([NodeId("replica", self.leader)], now)

    def _restore_promise(self, record: PromiseRecord) -> None:
        self._consensus.restore(record)

    def start(self, now: float) -> None:
        """Start the timers, or the recovery if this replica has forgotten its votes."""
        self.journal.start()
        if self.journal.epoch > 1:  # This is a restart, before which it may have granted a lease.
            self._lease.restart(now)
        if self.is_recovering:
            self._recovery.send_queries(now)
        else:
            self._leadership.start(now)
            self._update_flow_control(now)

    @property
    def is_recovering(self) -> bool:
        """Whether this replica has restarted and not rejoined yet."""
        return self._recovery.in_progress

    def known_incarnation(self, replica: ReplicaId) -> int:
        """Return the latest incarnation number of a replica that this one knows."""
        return self._epochs[replica]

    def suspect_leader(self, now: float) -> None:
        """Start this replica's own next view, unless it has granted a lease."""
        self._leadership.suspect_leader(now)

    def send_log_truncated(self, replica: ReplicaId, batch: BatchId | None = None) -> None:
        """Refer `replica` to a snapshot, because the requested data, such as `batch`, was dropped.

        A recovering replica gives no snapshots, so it does not offer one.
        """
        if not self.is_recovering:
            self._out.send(NodeId("replica", replica), LogTruncated(self.executed, batch=batch))

    def status(self) -> Status:
        """Return who leads, and how many instances are decided."""
        consensus = self._consensus
        return Status(
            consensus.leader,
            consensus.is_leader,
            consensus.view,
            is_recovering=self._recovery.in_progress,
            decided=self.log.first_undecided,
            can_split_votes=self.can_split_votes,
            is_successor=consensus.view == self._transferred_view,
        )

    def gauges(self) -> dict[str, float]:
        """Return the view, leadership, open instances, length of the log, and waiting reads."""
        return {
            **self.status().gauges(),
            "open_instances": self.open_instances,
            "log_instances": len(self.log),
            "unacknowledged_instances": self.unacknowledged,
            **({"pending_requests": self.reads.pending} if self._answers_reads else {}),
        }

    def counts(self) -> dict[str, float]:
        """Return the numbers of decisions, started and won views, and transferred snapshots."""
        begun, won = self._consensus.views_started, self._consensus.views_won
        return {**super().counts(), "views_begun": begun, "views_won": won}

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
        view, was_leader = self._consensus.view, self._consensus.is_leader
        if not is_relayed and kind not in _SENT_WHILE_RECOVERING:
            self.peers[sender.number].heard_at = now
        self._handlers[kind](sender.number, message, now)
        if self._consensus.view > view:
            self._leadership.check(now)
        if self._consensus.is_leader != was_leader:
            self._update_flow_control(now)

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Do not rely on a replica whose connection has broken. If it leads, suspect it soon."""
        if peer in self._others:
            self.peers[peer.number].is_disconnected = True
            self._leadership.on_crash(peer.number, now)
            self._update_flow_control(now)

    def _on_alive(self, sender: ReplicaId, message: Alive, now: float) -> None:
        self._consensus.observe_view(message.view, sender)
        self._on_progress_report(sender, message, now)
        self._record_progress(sender, message, now)
        self.peers[sender].is_disconnected = False
        self._leadership.on_alive(sender, message, now)
        self._update_flow_control(now)

    def _on_heartbeat(self, now: float) -> None:
        self._truncate()
        self._measure_lag(now)
        self._leadership.on_heartbeat(now)
        self._update_flow_control(now)
        self.reads.on_heartbeat(now)
        if self._preferred_leader is not None:
            self._preferred_leader.on_heartbeat(self.first_unfinished(), now)

    def _update_flow_control(self, now: float) -> None:
        self._flow_control.read_reports(self.view if self.is_leader else None, now)

    def _on_timeout_now(self, sender: ReplicaId, message: TimeoutNow, now: float) -> None:
        """Start an election at once, because the leader hands over its leadership."""
        if message.view == self.view and sender == self.leader_of(message.view):
            self.suspect_leader(now)
            self._transferred_view = self.view if self.view > message.view else None

    def _on_lease(self, sender: ReplicaId, message: Lease, now: float) -> None:
        """Count a grant as the leader, or grant the leader's request. Both are a `Lease`."""
        if message.view == self.view and self.is_leader:
            self._lease.on_granted(sender, message)
        elif message.view == self.view and sender == self.leader_of(message.view):
            self._lease.grant(sender, message, now)

    # --- Decisions of other replicas ---
    # A replica joins the sender's view before it takes these decisions. Otherwise a deposed leader
    # could announce an instance as decided in its own view, in which it proposed another value.
    # See "Why announced decisions are safe" in docs/internals/log.md.

    def _on_catch_up_response(
        self, sender: ReplicaId, message: CatchUpResponse, now: float
    ) -> None:
        self._consensus.observe_view(message.view, sender)
        super()._on_catch_up_response(sender, message, now)
        self._on_fetched(now)

    def _leads_view(self) -> bool:
        return self._consensus.is_leader

    def _on_snapshot_chunk(self, sender: ReplicaId, message: SnapshotChunk, now: float) -> None:
        self._consensus.observe_view(message.view, sender)
        super()._on_snapshot_chunk(sender, message, now)
        self._on_fetched(now)

    def _install_snapshot(self, snapshot: StateSnapshot) -> None:
        super()._install_snapshot(snapshot)
        self._flow_control.record_executed(self.executed, self._executor.batches)

    # --- Recovery ---

    def _on_recovery_timer(self, now: float) -> None:
        self._recovery.send_queries(now)
        self.reads.drop_retries()  # There are no heartbeats yet.

    def _on_recovery_query(self, sender: ReplicaId, message: RecoveryQuery, now: float) -> None:
        if not self._epochs.learn(sender, message.epoch):
            return  # Sent by a former incarnation.
        self.record_query(sender, now)
        # A late copy may arrive when its sender has rejoined, and leads a later view.
        if sender == self.leader and message.epoch > self._consensus.leader_epoch:
            self._consensus.leader_epoch = message.epoch
            self._leadership.on_restart(sender, now)
        if self.is_leader or self.leader not in (sender, self._me):
            # A candidate does not answer, because it does not know yet which instances are open.
            next_instance = self._consensus.next_instance if self.is_leader else 0
            self._recovery.respond(sender, self.view, next_instance, self._held_payloads())

    def _on_recovery_response(self, sender: ReplicaId, message: RecoveryResponse, _: float) -> None:
        self._epochs.learn_all(sender, message.epochs)
        self._recovery.on_response(sender, message)

    def _try_rejoin(self, now: float) -> None:
        view = self._recovery.finish(self.executed, self._held_payloads())
        if view is not None:
            self._consensus.restore(PromiseRecord(view))
            self.journal.promise(self._promise())
            self._leadership.start(now)


_SENT_WHILE_RECOVERING = {RecoveryQuery, CatchUpQuery, SnapshotQuery, Probe}
"""A recovering replica sends these, too. So they are no sign that their sender can vote."""
_ALLOWED_WHILE_RECOVERING = {
    Alive,
    ProbeReply,
    CatchUpResponse,
    LogTruncated,
    SnapshotChunk,
    RecoveryResponse,
}
"""The only messages that a recovering replica handles. None of them makes it vote."""
