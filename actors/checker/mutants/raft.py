"""Deliberate bugs in Raft's elections, entries and repair of logs.

`Elections` follows the paper. `HelpedElections` is a variant in which hosts take turns as
candidates, and voters send the entries that the candidate lacks.
"""

# ruff: noqa: D401 - the docstrings of mutants describe bugs.

from msgspec.structs import replace

from actors.checker.mutant import RAFT, mutant
from actors.protocols.log.durable_state import PromiseRecord
from actors.protocols.log.failure_detector import FailureDetector
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.messages import (
    Alive,
    AppendEntries,
    AppendOk,
    AppendRejected,
    PreVoteOk,
    RequestVote,
    VoteWithEntries,
)
from actors.protocols.raft.elections import Elections
from actors.protocols.raft.entries import RaftEntries, encode_entry, value_of
from actors.protocols.raft.helped import HelpedElections
from actors.protocols.raft.raft import Raft
from actors.protocols.types import Instance, NodeId, ReplicaId, Term, View, leader_of

# --- Elections as published -----------------------------------------------------------------------


@mutant(Elections._may_vote_for, protocols=RAFT)
def two_votes_in_a_term(self: Elections, _candidate: ReplicaId) -> bool:
    """A replica votes for every candidate of its term."""
    self._raft.voted_for = None
    return True


@mutant(Raft.restore, "split-votes", protocols=RAFT)
def vote_not_stored(self: Raft, record: PromiseRecord) -> None:
    """A replica that restarts knows its term, but not that it has voted in it."""
    vote_not_stored.original(self, record)
    self.voted_for = None


@mutant(Raft.become_candidate, protocols=RAFT)
def own_vote_not_recorded(self: Raft, term: Term) -> None:
    """A candidate counts its own vote, and also gives it to a rival."""
    own_vote_not_recorded.original(self, term)
    self.voted_for = None


@mutant(Elections._is_up_to_date, protocols=RAFT)
def logs_not_compared(_self: Elections, _candidate: RequestVote) -> bool:
    """A replica grants votes and pre-votes whatever the candidate's log is."""
    return True


@mutant(Elections._is_up_to_date, "rivals", "plots", "views", protocols=RAFT)
def longer_log_preferred(self: Elections, candidate: RequestVote) -> bool:
    """A voter compares the lengths of the logs, but not the terms of their last entries."""
    return candidate.last_log_index >= self._log.end - 1


@mutant(Elections._has_quorum, "isolated", protocols=RAFT, replicas=(5,))
def pre_vote_without_check_quorum(_self: Elections, _now: float) -> bool:
    """A leader without a majority stays, so its followers refuse every pre-vote."""
    return True


@mutant(Elections.on_alive, "isolated", "views", "crash", protocols=RAFT, replicas=(5, 3))
def former_leader_trusted(self: Elections, sender: ReplicaId, message: Alive, now: float) -> None:
    """Heartbeats of a leader that has stepped down, or has restarted, postpone elections."""
    former_leader_trusted.original(self, sender, replace(message, has_leader=True), now)


@mutant(Elections.on_alive, "idle", protocols=RAFT)
def idle_leader_replaced(self: Elections, sender: ReplicaId, message: Alive, _now: float) -> None:
    """Only entries postpone an election, but heartbeats do not."""
    self._peers.record_suspects(sender, message.silent)


@mutant(Elections.on_pre_vote_ok, "links", protocols=RAFT)
def election_without_pre_votes(
    self: Elections, _sender: ReplicaId, _message: PreVoteOk, now: float
) -> None:
    """A replica that times out raises its term at once, so one broken link deposes the leader."""
    self._start_election(now, is_forced=False)


@mutant(LeaderLog._on_alive, "terms", protocols=RAFT)
def term_of_follower_ignored(
    self: LeaderLog, sender: ReplicaId, message: Alive, now: float
) -> None:
    """A replica learns no term from one without a leader, so neither gets the other's pre-vote."""
    if not message.has_leader:
        message = replace(message, view=min(message.view, self.view))
    term_of_follower_ignored.original(self, sender, message, now)


@mutant(Elections._draw_timeout_s, "outages", protocols=RAFT)
def timeout_without_randomness(self: Elections) -> float:
    """All replicas have the same election timeout, so their votes split again and again."""
    return self._timeout_min_s


# --- Elections in turn ----------------------------------------------------------------------------


@mutant(HelpedElections.on_request_vote, protocols=RAFT)
def vote_for_an_older_log(
    self: HelpedElections, sender: ReplicaId, message: RequestVote, now: float
) -> None:
    """A replica votes for a candidate whose log is older than its own."""
    seemingly_newest = replace(message, last_log_term=1 << 40)  # Higher than any real term.
    vote_for_an_older_log.original(self, sender, seemingly_newest, now)


@mutant(HelpedElections._take_newest_log, "rivals", "plots", "views", protocols=RAFT)
def longest_log_wins(self: HelpedElections, votes: list[VoteWithEntries]) -> None:
    """A candidate mistakes the longest log for the most up-to-date one."""
    longest = max(votes, key=lambda vote: vote.commit_index + len(vote.entries))
    if longest.commit_index + len(longest.entries) >= self._log.end:
        for index, entry in enumerate(longest.entries, longest.commit_index + 1):
            self._raft.append(index, entry)


@mutant(FailureDetector.trusts_leader, "isolated", "links", protocols=RAFT, replicas=(5,))
def pre_vote_with_check_quorum(self: FailureDetector, view: View, now: float) -> bool:
    """A replica connected to its leader refuses to vote, although that leader has no quorum."""
    return leader_of(view, self._replicas) not in self._peers.suspects(now)


# --- Entries --------------------------------------------------------------------------------------


@mutant(Raft.become_leader, protocols=RAFT)
def entries_renamed(self: Raft, now: float) -> None:
    """A new leader puts its own term on the entries of earlier ones."""
    for index in range(self._log.first_undecided, self._log.end):
        entry = self._log.entry(index)
        entry.value = encode_entry(self.view, value_of(entry.value))
        entry.accepted_view = self.view
    entries_renamed.original(self, now)


@mutant(Raft._advance_commit_index, "tight", "plots", "views", protocols=RAFT, replicas=(5, 3))
def earlier_view_counted(self: Raft, replica: ReplicaId, index: Instance, now: float) -> None:
    """A leader commits an entry of an earlier term by counting its replicas (figure 8)."""
    earlier_view_counted.original(self, replica, index, now)
    if self._quorums.can_decide(self._log.entry(index).votes.voters | 1 << self._me):
        self._log.commit(index)


@mutant(Raft.append, protocols=RAFT)
def late_message_truncates(self: Raft, index: Instance, entry: bytes) -> None:
    """A late message removes the entries after its own, although nothing conflicts."""
    late_message_truncates.original(self, index, entry)
    if self._log.first_undecided <= index < self._log.end:
        self._log.delete_from(index + 1)


@mutant(RaftEntries.contains, protocols=RAFT)
def previous_view_ignored(self: RaftEntries, index: Instance, _term: Term) -> bool:
    """A replica appends an entry to any other, without comparing their terms."""
    return index < self.end


@mutant(RaftEntries.delete_from, protocols=RAFT)
def rest_kept_after_a_conflict(self: RaftEntries, index: Instance) -> None:
    """A replica replaces an entry and keeps those after it."""
    self._entries.pop(index, None)


@mutant(Raft.learn_commit, protocols=RAFT)
def decided_without_a_match(self: Raft, leader_commit: Instance) -> None:
    """A replica treats its entries as committed before it has matched them with the leader's."""
    self._log.commit(min(leader_commit, self._log.end - 1))


@mutant(Raft.observe_term, protocols=RAFT)
def match_of_an_earlier_view(self: Raft, term: Term, sender: ReplicaId) -> None:
    """A replica that has compared its log with one leader's trusts the next one, too."""
    last_new_index = self._last_new_index
    match_of_an_earlier_view.original(self, term, sender)
    self._last_new_index = min(last_new_index, self._log.end - 1)


@mutant(RaftEntries.continue_after, "snapshots", "views", "tight", protocols=RAFT)
def snapshot_without_its_view(self: RaftEntries, index: Instance, _term: Term) -> None:
    """A replica that installs a snapshot forgets the term of the last entry in it."""
    snapshot_without_its_view.original(self, index, 0)


@mutant(Raft._propose, protocols=RAFT)
def view_begun_without_an_entry(self: Raft, instance: Instance, value: bytes, now: float) -> None:
    """A new leader appends no no-op, so the entries of earlier terms are never committed."""
    self._next = instance
    if value:
        view_begun_without_an_entry.original(self, instance, value, now)


# --- Repair ---------------------------------------------------------------------------------------


@mutant(Raft.on_append_rejected, protocols=RAFT)
def next_index_never_lowered(
    self: Raft, sender: ReplicaId, message: AppendRejected, _: float
) -> None:
    """A leader does not back up after a rejection, so a gap is never filled."""
    self.observe_term(message.term, sender)


@mutant(Raft._reject, protocols=RAFT)
def mismatch_acknowledged(
    self: Raft, sender: ReplicaId, message: AppendEntries, _: Instance
) -> None:
    """A replica replies true to entries that it has not appended."""
    self._out.send(NodeId("replica", sender), AppendOk(message.term, message.instance))


@mutant(Raft.on_append_ok, protocols=RAFT)
def match_index_from_next_index(
    self: Raft, sender: ReplicaId, message: AppendOk, now: float
) -> None:
    """A leader sets matchIndex to nextIndex - 1, although later entries may be in flight."""
    sent = AppendOk(message.term, max(message.match_index, self._peers[sender].next_index - 1))
    match_index_from_next_index.original(self, sender, sent, now)


@mutant(Raft.on_append_ok, "late-answers", protocols=RAFT, replicas=(5,))
def answer_of_an_earlier_term(self: Raft, sender: ReplicaId, message: AppendOk, now: float) -> None:
    """A leader counts an answer to its earlier term, although its log has changed since."""
    if message.term < self.current_term and message.match_index < self._log.end:
        message = replace(message, term=self.current_term)
    answer_of_an_earlier_term.original(self, sender, message, now)


@mutant(Raft._conflict_index, protocols=RAFT)
def conflict_not_skipped(self: Raft, index: Instance) -> Instance:
    """A follower names the end of its log also if its last entries conflict."""
    return min(index + 1, self._log.end)


@mutant(Raft._send_entries, "tight", "snapshots", "full", protocols=RAFT)
def snapshot_never_offered(self: Raft, follower: ReplicaId, bytes_max: int) -> None:
    """A leader sends nothing to a follower that needs entries which it has dropped."""
    if self._peers[follower].next_index >= self._log.first_retained:
        snapshot_never_offered.original(self, follower, bytes_max)


@mutant(Raft.on_follower_heartbeat, "network", "views", protocols=RAFT)
def lost_repair_not_repeated(_self: Raft, *_: object) -> None:
    """A leader waits for ever for the answer to a repair that was lost."""
