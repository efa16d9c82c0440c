"""Raft's elections: RequestVote, and the rules of figure 2 for followers and candidates.

Ongaro's dissertation adds three rules, which keep a replica with bad links from deposing a leader:

- PreVote (section 9.6). A replica increments its term only if a majority would vote for it.
- A replica that has a leader grants no pre-vote, and ignores `RequestVote` (section 4.2.3), unless
  the election is forced: by a transfer of leadership, or by the fault `suspect`.
- CheckQuorum (section 6.2). A leader that is not connected to a majority steps down. Otherwise its
  followers would refuse every pre-vote.

Only the election timeout starts an election. A broken connection does not.
"""

from hashlib import blake2b

from actors.protocols.config import WorkloadConfig
from actors.protocols.log.context import Context
from actors.protocols.log.failure_detector import SUSPECT
from actors.protocols.log.leadership import Leadership
from actors.protocols.log.learner import Learner
from actors.protocols.messages import (
    Alive,
    PreVote,
    PreVoteOk,
    RequestVote,
    VoteGranted,
    VoteRefused,
)
from actors.protocols.raft.entries import RaftEntries
from actors.protocols.raft.options import options_of
from actors.protocols.raft.raft import Raft
from actors.protocols.types import NodeId, ReplicaId


class Elections(Leadership):
    """One replica's election timer, pre-votes and votes."""

    can_split_votes = True

    def __init__(self, context: Context, learner: Learner, raft: Raft, log: RaftEntries) -> None:
        super().__init__(context, learner, raft)
        self._raft, self._log = raft, log
        seed = context.config.seed if isinstance(context.config, WorkloadConfig) else 0
        self._randomness = f"{seed} {self._me} {context.journal.epoch}".encode()
        self._timeout_s = self._timeout_min_s = context.peers.suspect_s
        self._timeout_spread = options_of(context.config).timeout_spread
        self._timer_from = self._campaigned_at = 0.0
        self._pre_votes = 0
        """Who would vote for this replica, with one bit for each; 0 unless it has asked."""
        self._request = RequestVote(0, -1, 0)
        """The request of this replica's latest election."""
        self._refusals = 0
        self.handlers = {
            RequestVote: self.on_request_vote,
            VoteGranted: self.on_vote_granted,
            VoteRefused: self.on_vote_refused,
            PreVote: self.on_pre_vote,
            PreVoteOk: self.on_pre_vote_ok,
        }

    # --- RequestVote RPC: receiver implementation ---

    def on_request_vote(self, sender: ReplicaId, message: RequestVote, now: float) -> None:
        """Vote for a candidate, or refuse it."""
        raft, candidate = self._raft, NodeId("replica", sender)
        # 1. Reply false if term < currentTerm.
        if message.term < raft.current_term:
            self._out.send(candidate, VoteRefused(raft.current_term))
            return
        if self.lease.is_granted(now) or (self._finds_leader(now) and not message.is_forced):
            return  # The candidate asks again.
        raft.observe_term(message.term, sender)
        # 2. If votedFor is null or candidateId, and the log is at least as up to date, grant vote.
        if self._may_vote_for(sender) and self._is_up_to_date(message):
            # Only the first vote resets the timer. Otherwise a candidate that receives no answers,
            # and keeps asking, would delay all other elections.
            if raft.voted_for is None:
                raft.vote_for(sender)
                self._reset_timer(now)
            self._out.send(candidate, VoteGranted(raft.current_term))
        else:
            self._out.send(candidate, VoteRefused(raft.current_term))

    def _may_vote_for(self, candidate: ReplicaId) -> bool:
        return self._raft.voted_for in (None, candidate)

    def _is_up_to_date(self, candidate: PreVote | RequestVote) -> bool:
        """Compare the terms of the last entries, and then the lengths of logs (section 5.4.1)."""
        return (candidate.last_log_term, candidate.last_log_index) >= self._log.last

    # --- Rules for followers ---

    def on_election_timeout(self, now: float) -> None:
        """If the election timeout elapses without a message of the leader: ask for pre-votes."""
        raft = self._raft
        if raft.leader_heard_at > self._timer_from:
            self._set_timer(raft.leader_heard_at, now)
            return
        self._reset_timer(now)
        if raft.role != "leader":
            term = raft.current_term + 1
            last_log_term, last_log_index = self._log.last
            self._pre_votes = 1 << self._me
            self._out.broadcast(self._others, PreVote(term, last_log_index, last_log_term))
            self.on_pre_vote_ok(self._me, PreVoteOk(term), now)  # It may be the only replica.

    def on_alive(self, sender: ReplicaId, message: Alive, now: float) -> None:
        """Postpone the election if the heartbeat is the leader's, and that has not stepped down."""
        if message.has_leader and self._raft.knows_leader and sender == self._raft.leader:
            self._raft.follow(sender, message.view, now)
        self._peers.record_suspects(sender, message.silent)

    def _finds_leader(self, now: float) -> bool:
        """Return whether this replica leads, or has recently had a message of its leader."""
        raft = self._raft
        is_recent = raft.knows_leader and now < raft.leader_heard_at + self._timeout_min_s
        return raft.role == "leader" or is_recent

    # --- Rules for candidates ---

    def _start_election(self, now: float, *, is_forced: bool) -> None:
        """Increment currentTerm, vote for self, reset the election timer, send RequestVote."""
        raft = self._raft
        last_log_term, last_log_index = self._log.last
        self._reset_timer(now)
        if self.lease.is_granted(now):
            return
        raft.become_candidate(raft.current_term + 1)
        self._campaigned_at, self._refusals = now, 0
        self._request = RequestVote(raft.current_term, last_log_index, last_log_term, is_forced)
        self._out.broadcast(self._others, self._request)
        self.on_vote_granted(self._me, VoteGranted(raft.current_term), now)

    def suspect_leader(self, now: float) -> None:
        """Force an election, without pre-votes."""
        self._start_election(now, is_forced=True)

    def on_vote_granted(self, sender: ReplicaId, message: VoteGranted, now: float) -> None:
        """If votes are received from a majority of servers: become leader."""
        raft = self._raft
        if raft.role == "candidate" and message.term == raft.current_term:
            raft.votes |= 1 << sender
            if self._elects(raft.votes):
                raft.become_leader(now)

    def _elects(self, voters: int) -> bool:
        """Return whether these voters elect a leader: by default, whether they are a majority.

        With grid quorums, a row would not do, because two candidates could win different rows.
        """
        return self._quorums.can_promise(voters) and self._quorums.can_decide(voters)

    def on_vote_refused(self, sender: ReplicaId, message: VoteRefused, _now: float) -> None:
        """Do not ask the sender again. If the votes split, the election timeout elapses anew."""
        self._raft.observe_term(message.term, sender)
        if message.term == self._raft.current_term:
            self._refusals |= 1 << sender

    # --- PreVote ---

    def on_pre_vote(self, sender: ReplicaId, message: PreVote, now: float) -> None:
        """Answer if this replica would vote for the sender. That changes nothing in it."""
        is_later = message.term > self._raft.current_term
        is_free = not self._finds_leader(now) and not self.lease.is_granted(now)
        if is_later and is_free and self._is_up_to_date(message):
            self._out.send(NodeId("replica", sender), PreVoteOk(message.term))

    def on_pre_vote_ok(self, sender: ReplicaId, message: PreVoteOk, now: float) -> None:
        """Start an election once a majority would vote, unless a leader has turned up meanwhile."""
        is_next = message.term == self._raft.current_term + 1
        if self._pre_votes and is_next and not self._finds_leader(now):
            self._pre_votes |= 1 << sender
            if self._elects(self._pre_votes):
                self._start_election(now, is_forced=False)

    # --- Heartbeats and CheckQuorum ---

    def check(self, now: float, *, is_heartbeat: bool = False) -> None:
        """With each heartbeat, step down without a majority, or repeat unanswered requests."""
        raft = self._raft
        if is_heartbeat and raft.role == "leader":
            self._reset_timer(now)  # It runs once this replica no longer leads.
            if not self._has_quorum(now):
                raft.convert_to_follower()
        elif is_heartbeat and raft.role == "candidate" and self._are_votes_overdue(now):
            answered = raft.votes | self._refusals
            silent = [other for other in self._others if not answered >> other.number & 1]
            self._out.broadcast(silent, self._request)
        self.has_leader = self._finds_leader(now)
        if is_heartbeat:
            self.send_alive(self._others, now)

    def _are_votes_overdue(self, now: float) -> bool:
        return now >= self._campaigned_at + self._peers.busy_s

    def _has_quorum(self, now: float) -> bool:
        is_new = now < self._campaigned_at + self._timeout_min_s  # Reports may be older.
        return is_new or self._failure_detector.can_lead(now, is_candidate=False)

    # --- The election timer ---

    def start(self, now: float) -> None:
        """Start the timers, as if the leader had just sent a message."""
        self._campaigned_at = self._raft.leader_heard_at = now
        super().start(now)
        self._reset_timer(now)

    @property
    def election_at(self) -> float | None:
        """When the election timer expires; None while this replica leads."""
        if self._raft.role == "leader":
            return None
        return max(self._timer_from, self._raft.leader_heard_at) + self._timeout_s

    def _reset_timer(self, now: float) -> None:
        self._pre_votes = 0
        self._timeout_s = self._draw_timeout_s()
        self._set_timer(now, now)

    def _draw_timeout_s(self) -> float:
        """Return a random election timeout, so that split votes are rare (section 5.2)."""
        self._randomness = blake2b(self._randomness, digest_size=8).digest()
        uniform = int.from_bytes(self._randomness, "little") / 2**64
        return self._timeout_min_s * (1 + self._timeout_spread * uniform)

    def _set_timer(self, since: float, now: float) -> None:
        self._timer_from = since
        self._out.set_timer(SUSPECT, max(now, since + self._timeout_s))
