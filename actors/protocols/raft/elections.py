"""Raft's elections, as in Ongaro's dissertation (sections 3.4, 3.6.1, 6.2 and 9.6).

- A replica that has received nothing from a leader for its election timeout sends `PreVote`. The
  timeout is drawn anew each time. A broken connection starts no election.
- A replica grants a pre-vote unless it has a leader or a newer log. That changes nothing in it.
- With the pre-votes of a majority, the replica increments its term and sends `RequestVote`.
- A replica votes once in a term, and not for a candidate with an older log. If the votes split,
  the candidates time out again.
- A leader that is not connected to a majority steps down (CheckQuorum). Otherwise its followers
  would refuse every pre-vote.
"""

from hashlib import blake2b
from math import inf
from typing import Any

from actors.protocols.config import Config, WorkloadConfig
from actors.protocols.log.failure_detector import SUSPECT
from actors.protocols.log.leadership import Leadership
from actors.protocols.log.quorums import Quorums
from actors.protocols.messages import Alive, PreVote, PreVoteOk, RequestVote
from actors.protocols.raft.entries import RaftEntries
from actors.protocols.raft.options import options_of
from actors.protocols.raft.published import PublishedRaft
from actors.protocols.types import Instance, NodeId, ReplicaId, View, leader_of


class Elections(Leadership):
    """One replica's election timer, pre-votes and votes."""

    _consensus: PublishedRaft

    def __init__(self, me: ReplicaId, config: Config, *arguments: Any, **parts: Any) -> None:
        super().__init__(me, config, *arguments, **parts)
        seed = config.seed if isinstance(config, WorkloadConfig) else 0
        self._randomness = f"{seed} {me} {self._stored.journal.epoch}".encode()
        self._log: RaftEntries = parts["stored"].log
        self._quorums: Quorums = parts["quorums"]
        self._replicas = config.replicas
        self._timeout_min_s = config.suspect_timeout_ms / 1e3
        self._timeout_spread = options_of(config).timeout_spread
        self._timeout_s = self._timeout_min_s
        self._timer_from = 0.0
        self._contact: tuple[View, float] = (0, -inf)
        """The view of the last message from a leader, and when it arrived."""
        self._pre_votes = 0
        """Who would vote for this replica, with one bit for each; 0 unless it has asked."""
        self._campaigned_at = 0.0

    @property
    def election_at(self) -> float | None:
        """When the election timer expires; None while this replica leads."""
        if self._consensus.is_leader:
            return None
        return max(self._timer_from, self._contact[1]) + self._timeout_s

    def start(self, now: float) -> None:
        """Start the timers, as if the leader had just sent a message."""
        super().start(now)
        self._campaigned_at = now
        self._contact = self._consensus.view, now
        self._reset_timer(now)

    # --- Followers ---

    def on_leader_message(self, view: View, now: float) -> None:
        """Follow the leader of `view`, unless its term is over, and postpone the next election."""
        if self._consensus.follow_leader(view):
            self._contact, self._pre_votes, self.has_leader = (view, now), 0, True

    def on_alive(self, sender: ReplicaId, message: Alive, now: float) -> None:
        """Handle a heartbeat. All replicas send them, but only those of a leader count."""
        if message.has_leader and sender == leader_of(message.view, self._replicas):
            self.on_leader_message(message.view, now)
        super().on_alive(sender, message, now)

    def on_pre_vote(self, sender: ReplicaId, message: PreVote, now: float) -> None:
        """Answer if this replica would vote for the sender."""
        raft = self._consensus
        is_later = raft.term_of(message.view) > raft.term_of(raft.view)
        if is_later and self._is_up_to_date(message) and not self._finds_leader(now):
            self._out.send(NodeId("replica", sender), PreVoteOk(message.view))

    def on_request_vote(self, sender: ReplicaId, message: RequestVote, now: float) -> None:
        """Join the term of a candidate, and vote for it if the rules allow that."""
        if self._lease.is_granted(now):
            return  # The candidate asks again.
        self._consensus.observe_view(message.view)
        if self._consensus.may_vote_for(sender, message.view) and self._is_up_to_date(message):
            self._consensus.vote_for(sender, message.view)
            self._reset_timer(now)

    def _is_up_to_date(self, candidate: PreVote | RequestVote) -> bool:
        return (candidate.last_view, candidate.end) >= self._log.last

    def _finds_leader(self, now: float) -> bool:
        raft, (view, heard_at) = self._consensus, self._contact
        if raft.leader == self._me:
            return raft.is_leader
        is_recent = view == raft.view and now < heard_at + self._timeout_min_s
        return is_recent or self._lease.is_granted(now)

    # --- Candidates ---

    def on_suspect(self, now: float) -> None:
        """Request pre-votes, unless a leader has sent a message since the timer was set."""
        _, heard_at = self._contact
        if heard_at > self._timer_from:
            self._set_timer(heard_at, now)
            return
        self._reset_timer(now)
        if not self._consensus.is_leader:
            view = self._consensus.next_own_view
            self._pre_votes = 1 << self._me
            self._out.broadcast(self._others, PreVote(view, *self._log.last))
            self.on_pre_vote_ok(self._me, PreVoteOk(view), now)  # It may be the only replica.

    def on_pre_vote_ok(self, sender: ReplicaId, message: PreVoteOk, now: float) -> None:
        """Start an election once a majority would vote for this replica."""
        raft = self._consensus  # A late vote may have elected it meanwhile.
        if self._pre_votes and message.view == raft.next_own_view and not raft.is_leader:
            self._pre_votes |= 1 << sender
            if self._quorums.can_promise(self._pre_votes):
                self.suspect_leader(now)

    def suspect_leader(self, now: float) -> None:
        """Start an election now, without pre-votes, unless this replica has granted a lease."""
        self._campaigned_at = now
        self._reset_timer(now)
        super().suspect_leader(now)

    def _reset_timer(self, now: float) -> None:
        self._pre_votes = 0
        self._timeout_s = self._draw_timeout_s()
        self._set_timer(now, now)

    def _draw_timeout_s(self) -> float:
        self._randomness = blake2b(self._randomness, digest_size=8).digest()
        uniform = int.from_bytes(self._randomness, "little") / 2**64
        return self._timeout_min_s * (1 + self._timeout_spread * uniform)

    def _set_timer(self, since: float, now: float) -> None:
        self._timer_from = since
        self._out.set_timer(SUSPECT, max(now, since + self._timeout_s))

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Do nothing, because only the timeout starts an election."""

    # --- Leaders ---

    def check(self, now: float, *, is_heartbeat: bool = False) -> None:
        """Step down without a majority, and send the heartbeat if it is due."""
        if is_heartbeat and self._consensus.is_leader:
            self._reset_timer(now)  # It runs once this replica no longer leads.
            if not self._has_quorum(now):
                self._consensus.step_down()
        self.has_leader = self._finds_leader(now)
        if is_heartbeat:
            self._send_alive(self._others, now)

    def _has_quorum(self, now: float) -> bool:
        is_new = now < self._campaigned_at + self._timeout_min_s  # Reports may be older.
        return is_new or self._failure_detector.can_lead(now, is_candidate=False)

    def inform_leaderless(self, now: float) -> None:
        """Do nothing, because only leaders send entries."""

    def _offered(self) -> Instance:
        return super()._offered() if self._consensus.is_leader else 0
