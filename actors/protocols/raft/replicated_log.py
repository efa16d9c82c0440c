"""The replicated log with Raft's rules: it passes them their messages, snapshots and relays."""

import heapq
from typing import cast

from msgspec.structs import replace

from actors.protocols.log.consensus import RETRANSMIT
from actors.protocols.log.context import Context
from actors.protocols.log.durable_state import TermRecord
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.log.snapshot_transfer import StateSnapshot
from actors.protocols.messages import (
    RAFT_MESSAGES,
    Accept,
    Alive,
    AppendEntries,
    AppendOk,
    AppendRejected,
    Decide,
    LogTruncated,
    Propose,
    SnapshotChunk,
)
from actors.protocols.raft.elections import Elections
from actors.protocols.raft.entries import RaftEntries, encode_entry, term_of, value_of
from actors.protocols.raft.helped import HelpedElections
from actors.protocols.raft.options import options_of
from actors.protocols.raft.raft import Raft
from actors.protocols.types import Instance, NodeId, ReplicaId, Term

MESSAGES = RAFT_MESSAGES
"""What a protocol with this log sends, beside the shared messages."""

ELECTIONS = {"published": Elections, "helped": HelpedElections}


class RaftLog(LeaderLog):
    """One replica's copy of the log. Votes go to the leader, whatever `accept_to` says."""

    specification = "raft"
    log: RaftEntries
    _entries_type = RaftEntries
    _consensus: Raft

    def _create_rules(self, context: Context, *, announce_at_once: bool) -> None:
        context = context._replace(config=replace(context.config, accept_to="leader"))
        self._consensus = raft = Raft(context, self.log, announce_at_once=announce_at_once)
        elections = ELECTIONS[options_of(context.config).elections]
        self._leadership = elections(context, self, raft, self.log)
        self._early: dict[Instance, AppendEntries] = {}
        """Relayed entries that have overtaken earlier ones, by `prev_log_index`."""
        self._early_indexes: list[Instance] = []  # A heap, because there may be thousands.
        self._handlers |= {
            AppendEntries: self._on_append_entries,
            AppendOk: raft.on_append_ok,
            AppendRejected: raft.on_append_rejected,
            Accept: self._on_relayed_vote,
            Decide: self._on_decide,
        }
        self._timers[RETRANSMIT] = raft.on_retransmit

    def leader_of(self, view: Term) -> ReplicaId | None:
        """Return the leader of the current term, if it is known. Earlier ones no longer matter."""
        raft = self._consensus
        return raft.leader if view == raft.view and raft.knows_leader else None

    def _promise(self) -> TermRecord:
        return self._consensus.persistent_state()

    # --- Commits without entries ---

    def _on_decide(self, sender: ReplicaId, message: Decide, now: float) -> None:
        if self._consensus.follow(sender, message.view, now):
            self._consensus.learn_commit(message.undecided - 1)

    def _on_progress_report(self, sender: ReplicaId, message: Alive, now: float) -> None:
        if self.is_leader:
            self._consensus.on_follower_heartbeat(sender, message, now)
        elif sender == self.leader_of(message.view):
            self._consensus.learn_commit(message.undecided - 1)
        self._append_early(now)  # A snapshot may have filled the gap.

    # --- Relays ---

    def proposer_of(self, proposal: Propose) -> NodeId:
        """Return the leader that has sent entries."""
        return NodeId("replica", cast(AppendEntries, proposal).leader_id)

    def on_routed(self, sender: NodeId, proposal: Propose, now: float) -> None:
        """Handle entries. If they have overtaken others, keep them instead of rejecting them."""
        raft, message = self._consensus, cast(AppendEntries, proposal)
        is_early = message.prev_log_index >= self.log.end
        if not (is_early and raft.follow(message.leader_id, message.term, now)):
            super().on_routed(sender, proposal, now)
        # Count from the end of the log, since a follower learns of commits after its leader.
        elif message.instance < self.log.end + raft.open_instances_max(message.value):
            if message.prev_log_index not in self._early:
                heapq.heappush(self._early_indexes, message.prev_log_index)
            self._early[message.prev_log_index] = message

    def _on_append_entries(self, sender: ReplicaId, message: AppendEntries, now: float) -> None:
        self._consensus.on_append_entries(sender, message, now)
        if self._early:
            self._append_early(now)

    def _append_early(self, now: float) -> None:
        """Append the kept entries whose gap is filled, and drop entries of earlier terms."""
        while self._early:
            early = self._early[self._early_indexes[0]]
            if early.term == self.view and early.prev_log_index >= self.log.end:
                return
            del self._early[heapq.heappop(self._early_indexes)]
            if early.term == self.view:
                self._consensus.on_append_entries(early.leader_id, early, now)

    def _on_relayed_vote(self, sender: ReplicaId, vote: Accept, now: float) -> None:
        self._consensus.on_append_ok(sender, AppendOk(vote.view, vote.instance), now)

    # --- Snapshots (section 7). Each contains the term of the last entry that it covers. ---

    def _take_snapshot(self) -> StateSnapshot:
        snapshot = super()._take_snapshot()
        term = self.log.term_at(snapshot.instance - 1)
        return snapshot._replace(state=encode_entry(term, snapshot.state))

    def _install_snapshot(self, snapshot: StateSnapshot) -> None:
        self.log.continue_after(snapshot.instance - 1, term_of(snapshot.state))
        super()._install_snapshot(snapshot._replace(state=value_of(snapshot.state)))

    def _on_snapshot_sent(self, receiver: ReplicaId, instance: Instance) -> None:
        self._consensus.on_snapshot_sent(receiver, instance)

    def _on_log_truncated(self, sender: ReplicaId, message: LogTruncated, now: float) -> None:
        """Follow the leader that offers a snapshot, since it sends no entries meanwhile."""
        if message.leader_term is not None:
            self._consensus.follow(sender, message.leader_term, now)
        super()._on_log_truncated(sender, message, now)

    def _on_snapshot_chunk(self, sender: ReplicaId, message: SnapshotChunk, now: float) -> None:
        """Follow a leader that sends a chunk, as for the paper's InstallSnapshot.

        Acknowledge a complete snapshot, so that the leader continues after it.
        """
        raft, commit_before = self._consensus, self._consensus.commit_index
        if message.is_from_leader:
            raft.follow(sender, message.view, now)
        super()._on_snapshot_chunk(sender, message, now)
        if raft.commit_index > commit_before and sender == self.leader_of(raft.view):
            self._out.send(NodeId("replica", sender), AppendOk(raft.view, raft.commit_index))
