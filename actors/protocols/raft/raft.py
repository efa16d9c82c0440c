"""Raft's state and log replication, in the order of figure 2 of the paper (USENIX ATC 2014).

`elections` has the rest of that figure: RequestVote, and the rules for candidates.

| figure 2                  | here                                                    |
|---------------------------|---------------------------------------------------------|
| currentTerm, votedFor     | `current_term`, `voted_for`                             |
| log[], commitIndex        | `RaftEntries`, `commit_index`                           |
| lastApplied               | `executed` of the replicated log, whose replica applies |
| nextIndex[], matchIndex[] | `next_index`, `match_index` of each `Peer`              |
| the state of a server     | `role`: follower, candidate or leader                   |
| a term T > currentTerm    | `observe_term`                                          |

Four things go beyond the figure:

- Replica 0 leads term 0 without an election, as if all had voted for it. That is safe, because
  there is no earlier term. After a restart it is a follower like any other.
- The leader pipelines. It advances `next_index` when it sends, and backs up on a rejection. Until
  the follower accepts again, it *probes*: it has only one message in flight, as in etcd. Then the
  repair goes on with one `burst` of messages after the other.
- The leader stores an entry while it replicates it (section 10.2.1 of Ongaro's dissertation).
- The periodic heartbeat is `Alive`, which all replicas send and groups share. An empty
  `AppendEntries` goes only to a follower whose heartbeats show that it is stuck.
"""

from typing import Literal

from actors.protocols.log.burst import Burst
from actors.protocols.log.consensus import NO_OP, Consensus
from actors.protocols.log.context import Context
from actors.protocols.log.durable_state import PromiseRecord, TermRecord
from actors.protocols.log.peers import Peer
from actors.protocols.messages import (
    Alive,
    AppendEntries,
    AppendOk,
    AppendRejected,
    LogTruncated,
    TimeoutNow,
)
from actors.protocols.raft.entries import RaftEntries, encode_entry, term_of, value_of
from actors.protocols.types import Instance, NodeId, RemoteProtocolError, ReplicaId, Term

Role = Literal["follower", "candidate", "leader"]


class Raft(Consensus):
    """One replica as follower and as leader. Messages wait until earlier records are stored."""

    _log: RaftEntries

    # --- State ---

    def __init__(self, context: Context, log: RaftEntries, *, announce_at_once: bool) -> None:
        super().__init__(context, log, announce_at_once=announce_at_once)
        self.voted_for: ReplicaId | None = 0
        self.votes = 0
        """Who has voted for this candidate, with one bit for each. 0 unless it is a candidate."""
        self.knows_leader = context.journal.epoch == 1
        """Whether `leader` was elected in this term. Otherwise it is a guess, for clients."""
        self.leader_heard_at = 0.0
        self._last_new_index: Instance = -1
        """Up to this entry, the log matches the log of this term's leader."""
        self._leader_commit: Instance = -1
        self._repairs = {number: Burst(context.config) for number in self._numbers}

    @property
    def role(self) -> Role:
        """The state of this server in figure 4 of the paper."""
        if self.is_leader:
            return "leader"
        return "candidate" if self.votes else "follower"

    @property
    def current_term(self) -> Term:
        """The latest term that this replica has seen. Other protocols call it the view."""
        return self.view

    @property
    def commit_index(self) -> Instance:
        """The last entry that is known to be committed."""
        return self._log.first_undecided - 1

    @property
    def promises(self) -> int:
        """The `votes` of this candidate."""
        return self.votes

    def persistent_state(self) -> TermRecord:
        """Return what must survive a crash, beside the entries."""
        return TermRecord(self.current_term, self.voted_for)

    def restore(self, record: PromiseRecord) -> None:
        """Continue as a follower with the term and the vote of a former incarnation."""
        assert isinstance(record, TermRecord)
        self.view, self.voted_for = record.view, record.voted_for
        self.leader = self.leader if record.voted_for is None else record.voted_for

    def vote_for(self, candidate: ReplicaId) -> None:
        """Cast the vote of this term."""
        self.voted_for = candidate
        self._journal.promise(self.persistent_state())
        if not self.knows_leader:
            self.leader = candidate

    # --- AppendEntries RPC: receiver implementation ---

    def on_append_entries(self, sender: ReplicaId, message: AppendEntries, now: float) -> None:
        """Make the log match the leader's, or reject the message."""
        # 1. Reply false if term < currentTerm.
        if not self.follow(sender, message.term, now):
            self._reject(sender, message, self.commit_index + 1)
            return
        # 2. Reply false if the log has no entry at prevLogIndex whose term is prevLogTerm.
        if not self._log.contains(message.prev_log_index, message.prev_log_term):
            self._reject(sender, message, self._conflict_index(message.prev_log_index))
            return
        index = message.prev_log_index
        for entry in message.entries:
            index += 1
            self.append(index, entry)
        self._last_new_index = max(self._last_new_index, index)
        self.learn_commit(message.leader_commit)
        self._out.send(NodeId("replica", sender), AppendOk(message.term, index))

    def append(self, index: Instance, entry: bytes) -> None:
        """Store an entry. A late message conflicts with nothing, so it deletes nothing."""
        term = term_of(entry)
        if index < self._log.end:
            if index <= self.commit_index or self._log.term_at(index) == term:
                return
            # 3. If an existing entry conflicts with a new one, delete it and all that follow it.
            self._log.delete_from(index)
        # 4. Append any new entries not already in the log.
        self._journal.vote(index, term, entry)
        self._log.accept(index, term, entry)

    def learn_commit(self, leader_commit: Instance) -> None:
        """Commit what the leader has announced, as far as the logs are known to match."""
        self._leader_commit = max(self._leader_commit, leader_commit)  # It may overtake entries.
        # 5. Set commitIndex = min(leaderCommit, index of last new entry).
        self._log.commit(min(self._leader_commit, self._last_new_index))

    def _conflict_index(self, index: Instance) -> Instance:
        """Return where the leader should continue: it skips a whole term at once (section 5.3)."""
        if index >= self._log.end:
            return self._log.end
        term = self._log.term_at(index)
        while index - 1 > self.commit_index and self._log.term_at(index - 1) == term:
            index -= 1
        return index

    def _reject(self, sender: ReplicaId, message: AppendEntries, conflict_index: Instance) -> None:
        rejection = AppendRejected(self.current_term, message.prev_log_index, conflict_index)
        self._out.send(NodeId("replica", sender), rejection)

    # --- Rules for all servers ---

    def observe_term(self, term: Term, sender: ReplicaId) -> None:
        """If a message has a term T > currentTerm: set currentTerm = T, convert to follower."""
        if term > self.current_term:
            self.view, self.voted_for = term, None
            self._journal.promise(self.persistent_state())
            self._last_new_index = self._leader_commit = -1
            self.convert_to_follower()
            self.leader = sender  # It knows more about this term.

    def observe_view(self, view: Term, sender: ReplicaId) -> None:
        """Observe the term in a message of the shared log, such as a heartbeat."""
        self.observe_term(view, sender)

    def convert_to_follower(self) -> None:
        """Stop leading or campaigning, and wait for a leader."""
        self.is_leader = self.knows_leader = False
        self.votes, self.successor = 0, None
        self.retransmitter.unanswered.clear()

    def become_candidate(self, term: Term) -> None:
        """Start a later term, and vote for this replica in it."""
        self.views_started += 1
        self.observe_term(term, self._me)
        self.vote_for(self._me)
        self.votes = 1 << self._me

    def follow(self, leader: ReplicaId, term: Term, now: float) -> bool:
        """Follow an elected leader, whoever has got the vote. Return false if its term is over."""
        if term < self.current_term:
            return False
        if term > self.current_term or not self.knows_leader:
            self.observe_term(term, leader)
            self.convert_to_follower()  # Also a candidate of this term.
            self.leader, self.knows_leader = leader, True
        self.leader_heard_at = now
        return True

    # --- Rules for leaders ---

    def become_leader(self, now: float) -> None:
        """Upon election: reset what is known of the followers, and send them a no-op.

        The no-op commits the entries of earlier terms, which counting never does (section 8).
        """
        self.is_leader = self.knows_leader = True
        self.votes = 0
        self.views_won += 1
        for peer in self._peers:
            peer.next_index = self._log.end
            peer.match_index = -1
            peer.is_probing = False
            peer.awaited_index = -1
            peer.stalled = None
        for burst in self._repairs.values():
            burst.reset()
        self._propose(self._log.end, NO_OP, now)
        self.first_of_view = self._next

    def _propose(self, instance: Instance, value: bytes, now: float) -> None:
        """If a command is received from a client: append an entry, and send it to the followers."""
        entry = encode_entry(self.current_term, value)
        self._log.accept(instance, self.current_term, entry)
        self._next = instance + 1
        self.retransmitter.record_sent(instance, self._numbers, now)
        up_to_date = []
        for follower in self._others:
            peer = self._peers[follower.number]
            if peer.is_probing:
                continue
            if peer.next_index == instance:
                peer.next_index += 1
                up_to_date.append(follower)
            else:  # As much as the others get, or its repair would never catch up.
                self._send_entries(follower.number, len(entry))
        self._out.broadcast(up_to_date, self._append_entries(instance, [entry]))
        self._journal.vote(instance, self.current_term, entry)
        self._advance_commit_index(self._me, instance, now)

    def _append_entries(self, first: Instance, entries: list[bytes]) -> AppendEntries:
        prev_log_term = self._log.term_at(first - 1)
        return AppendEntries(
            self.current_term, self._me, first - 1, prev_log_term, entries, self.commit_index
        )

    def _send_entries(self, follower: ReplicaId, bytes_max: int) -> None:
        """Send entries starting at nextIndex, or offer a snapshot if they were dropped."""
        peer, address = self._peers[follower], NodeId("replica", follower)
        if peer.next_index < self._log.first_retained:
            peer.is_probing = True
            peer.awaited_index = peer.next_index
            self._out.send(address, LogTruncated(self._log.first_retained - 1, self.current_term))
            return
        entries = self._log.entries(peer.next_index, bytes_max)
        self._out.send(address, self._append_entries(peer.next_index, entries))
        if not peer.is_probing:
            peer.next_index += len(entries)

    def on_snapshot_sent(self, follower: ReplicaId, next_index: Instance) -> None:
        """Send the entries after a snapshot at once, if the follower waits for that snapshot.

        A late query also gets one, but must not move nextIndex back behind matchIndex.
        """
        peer = self._peers[follower]
        if self.is_leader and peer.next_index < self._log.first_retained <= next_index:
            peer.is_probing = False
            peer.next_index = next_index
            self._repairs[follower].reset()
            self._send_entries(follower, self._config.response_bytes_max)
            peer.awaited_index = peer.next_index - 1

    def on_append_ok(self, sender: ReplicaId, message: AppendOk, now: float) -> None:
        """If successful: update nextIndex and matchIndex for the follower."""
        if self._leads_in(message.term, sender):
            self._record_match(sender, message.match_index, now)
            self._peers[sender].record_vote(message.match_index, now + self._peers.suspect_s)

    def _record_match(self, follower: ReplicaId, match_index: Instance, now: float) -> None:
        peer, end = self._peers[follower], self._log.end
        if match_index >= end:
            raise RemoteProtocolError(f"replica {follower} has entries that its leader lacks")
        for index in range(max(peer.match_index + 1, self._log.first_undecided), match_index + 1):
            self.retransmitter.record_answer(index, follower, now)
            self._advance_commit_index(follower, index, now)
        peer.match_index = max(peer.match_index, match_index)
        if peer.next_index < end and match_index >= peer.awaited_index:
            peer.is_probing = False
            peer.next_index = max(peer.next_index, match_index + 1)
            if peer.next_index < end:
                self._send_burst(follower, now)
        if follower == self.successor and match_index == end - 1:
            self._out.send(NodeId("replica", follower), TimeoutNow(self.current_term))

    def _send_burst(self, follower: ReplicaId, now: float) -> None:
        """Continue the repair of a follower that has acknowledged the last burst."""
        peer, burst = self._peers[follower], self._repairs[follower]
        burst.end(now)
        burst.begin(now)
        for _ in range(burst.responses):
            self._send_entries(follower, self._config.response_bytes_max)
            if peer.is_probing or peer.next_index == self._log.end:
                break
        peer.awaited_index = max(peer.awaited_index, peer.next_index - 1)

    def on_append_rejected(self, sender: ReplicaId, message: AppendRejected, now: float) -> None:
        """If AppendEntries fails because of log inconsistency: decrement nextIndex and retry.

        In figure 2, matchIndex never falls. But a late rejection looks like a new one, and may move
        nextIndex back to entries that the follower has acknowledged since. Then matchIndex falls,
        too, to stay below it, until the next answer raises both. That is safe: the leader only
        assumes less than it knew, and the votes that it has counted stay.
        """
        peer = self._peers[sender]
        # The entries that were in flight behind a rejected one are rejected, too.
        is_stale = peer.is_probing and message.prev_log_index != peer.next_index - 1
        if self._leads_in(message.term, sender) and not is_stale:
            peer.next_index = min(message.conflict_index, self._log.end - 1)
            peer.match_index = min(peer.match_index, peer.next_index - 1)
            peer.is_probing = True
            peer.awaited_index = peer.next_index - 1
            self._repairs[sender].reset()
            self._repairs[sender].begin(now)
            self._send_entries(sender, self._config.response_bytes_max)

    def _leads_in(self, term: Term, sender: ReplicaId) -> bool:
        """Return whether an answer of `term` is for this leader. A higher term deposes it."""
        self.observe_term(term, sender)
        return self.is_leader and term == self.current_term

    def _advance_commit_index(self, replica: ReplicaId, index: Instance, now: float) -> None:
        """If a majority has matchIndex ≥ N and log[N].term == currentTerm: set commitIndex = N.

        `replica` has reached N = `index`. The entry's `votes` are all replicas that have.
        """
        entry = self._log.entry(index)
        entry.votes.add(self.current_term, replica)
        entry_term = entry.accepted_view
        if entry_term == self.current_term and self._quorums.can_decide(entry.votes.voters):
            self.retransmitter.complete(index, now)
            self._log.commit(index)

    def proposed_values(self) -> list[bytes]:
        """Return the values of the uncommitted entries of this leader, in order."""
        return [value_of(entry) for entry in super().proposed_values()]

    # --- Leaders retry lost messages (section 5.5) ---

    def on_retransmit(self, now: float) -> None:
        """Send uncommitted entries again, except to followers whose repair is in progress."""
        for index, late in self.retransmitter.due(now):
            if index <= self.commit_index:
                self.retransmitter.cancel(index)  # Catch-up has committed it.
                continue
            sent = [each for each in late if self._peers[each].next_index > index]
            message = self._append_entries(index, [self._log.entry(index).value])
            self._resend(index, message, sent, now)

    def on_follower_heartbeat(self, follower: ReplicaId, message: Alive, now: float) -> None:
        """Send an empty AppendEntries to a follower that is stuck, or does not know this leader."""
        peer = self._peers[follower]
        commit_index = message.undecided - 1
        if commit_index > peer.match_index:  # Committed entries match. Relays may drop its answers.
            self._record_match(follower, commit_index, now)
        if self._is_stuck(peer, commit_index, now) or not message.has_leader:
            self._send_entries(follower, 0)

    def _is_stuck(self, peer: Peer, commit_index: Instance, now: float) -> bool:
        """Return whether a follower lags, and has committed nothing for too long."""
        if commit_index >= self.commit_index and peer.next_index == self._log.end:
            peer.stalled = None
            return False
        if peer.stalled is None or peer.stalled[0] != commit_index:
            peer.stalled = commit_index, now
        in_flight_s = 2 * max(each.round_trip_s for each in self._peers)
        return now - peer.stalled[1] >= self._config.catch_up_delay_ms / 1e3 + in_flight_s

    # --- Leadership transfer (section 3.10 of Ongaro's dissertation) ---

    def transfer_leadership(self, successor: ReplicaId) -> None:
        """Stop appending entries. The successor gets `TimeoutNow` once it acknowledges them all."""
        self.successor = successor
        self._send_entries(successor, 0)
