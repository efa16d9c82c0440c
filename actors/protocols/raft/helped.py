"""Raft's elections with `elections=helped`, replacing the module `elections`.

- Terms belong to replicas in turn, as the ballots of Paxos do. So votes never split.
- A voter does not refuse a candidate with an older log, but sends what that one lacks. The
  candidate leads once it has the newest log of a quorum, which is all that Raft's safety needs.
- A replica without a leader fetches committed entries from any other.
"""

from actors.protocols.log.context import Context
from actors.protocols.log.learner import Learner
from actors.protocols.log.retransmission import Retransmitter
from actors.protocols.log.rotation import Rotation
from actors.protocols.messages import Alive, RequestVote, VoteWithEntries
from actors.protocols.quorums import bits
from actors.protocols.raft.entries import RaftEntries, term_of
from actors.protocols.raft.raft import Raft
from actors.protocols.types import Instance, NodeId, RemoteProtocolError, ReplicaId, Term, leader_of

CAMPAIGN = "campaign"


class HelpedElections(Rotation):
    """One replica as voter and, in its own terms, as candidate."""

    def __init__(self, context: Context, learner: Learner, raft: Raft, log: RaftEntries) -> None:
        super().__init__(context, learner, raft, self._start_election)
        self._raft, self._log = raft, log
        self._votes: dict[ReplicaId, VoteWithEntries] = {}
        self._requests = Retransmitter[str](
            CAMPAIGN, context.config.retransmit_timeout_ms, self._peers, self._out
        )
        self.handlers = {RequestVote: self.on_request_vote, VoteWithEntries: self.on_vote}
        self.timers[CAMPAIGN] = self._on_retransmit

    # --- Voters ---

    def on_request_vote(self, sender: ReplicaId, message: RequestVote, now: float) -> None:
        """Vote for the owner of a term, and add the uncommitted entries if its log is older."""
        raft = self._raft
        if message.term < raft.current_term or self.lease.is_granted(now):
            return  # A heartbeat brings it the newer term, or it asks again.
        if sender != leader_of(message.term, self._replicas):
            raise RemoteProtocolError(f"replica {sender} does not own term {message.term}")
        raft.observe_term(message.term, sender)
        raft.vote_for(sender)
        is_newer = self._log.last > (message.last_log_term, message.last_log_index)
        uncommitted = self._log.accepted_from(raft.commit_index + 1) if is_newer else []
        vote = VoteWithEntries(
            message.term, raft.commit_index, [accepted.value for accepted in uncommitted]
        )
        self._out.send(NodeId("replica", sender), vote)

    def on_alive(self, sender: ReplicaId, message: Alive, now: float) -> None:
        """Record another replica's report, and fetch what it has committed if no leader will."""
        self._follow_owner()
        self._fetch(sender, message.undecided - 1, now)
        super().on_alive(sender, message, now)

    def _fetch(self, sender: ReplicaId, commit_index: Instance, now: float) -> None:
        """Fetch what `sender` has committed, if this replica is a candidate or has no leader."""
        if self._raft.is_candidate or not self.has_leader:
            self._learner.catch_up.record_peer_progress(sender, commit_index + 1, now)
            self.catch_up_now(sender, now)

    def check(self, now: float, *, is_heartbeat: bool = False) -> None:
        """Replace the owner of the term if it is lost and this replica's turn has come."""
        self._follow_owner()
        super().check(now, is_heartbeat=is_heartbeat)

    def _follow_owner(self) -> None:
        """Take the owner of the term for its leader, because nobody else can be elected."""
        raft = self._raft
        raft.leader = leader_of(raft.current_term, self._replicas)
        raft.knows_leader = raft.is_leader or raft.leader != self._me

    # --- Candidates ---

    def _start_election(self, now: float) -> None:
        """Become a candidate in the next term that belongs to this replica."""
        raft, term = self._raft, self._raft.current_term + 1
        raft.become_candidate(term + (self._me - term) % self._replicas)
        self._out.broadcast(self._others, self._request())
        self._requests.record_sent(CAMPAIGN, (other.number for other in self._others), now)
        self._votes = {self._me: VoteWithEntries(raft.current_term, raft.commit_index, [])}
        self.on_decisions(now)

    def _request(self) -> RequestVote:
        last_log_term, last_log_index = self._log.last
        return RequestVote(self._raft.current_term, last_log_index, last_log_term)

    def on_vote(self, sender: ReplicaId, message: VoteWithEntries, now: float) -> None:
        """Collect votes."""
        if self._raft.is_candidate and message.term == self._raft.current_term:
            self._raft.votes |= 1 << sender
            self._votes[sender] = message
            self._try_become_leader(now)
            self._fetch(sender, message.commit_index, now)

    def on_decisions(self, now: float) -> None:
        """Count the votes again, because catch-up may have brought what they require."""
        self._try_become_leader(now)
        super().on_decisions(now)

    def _counted(self) -> dict[ReplicaId, VoteWithEntries]:
        """Return the votes of the replicas that have committed no more than this one."""
        return {
            voter: vote
            for voter, vote in self._votes.items()
            if vote.commit_index <= self._raft.commit_index
        }

    def _try_become_leader(self, now: float) -> None:
        if self._raft.is_candidate and self._quorums.can_promise(bits(votes := self._counted())):
            self._take_newest_log(list(votes.values()))
            self._votes.clear()
            self._raft.become_leader(now)

    def _take_newest_log(self, votes: list[VoteWithEntries]) -> None:
        """Append only the entries of the newest log, because another may lack committed ones."""
        newest = max(votes, key=_last_entry)
        if _last_entry(newest) > self._log.last:
            for index, entry in enumerate(newest.entries, newest.commit_index + 1):
                self._raft.append(index, entry)

    def _on_retransmit(self, now: float) -> None:
        """Ask again. A restart may also undo commits that this candidate waits for."""
        if not self._raft.is_candidate:
            self._requests.cancel(CAMPAIGN)
            self._votes.clear()
        for _, late in self._requests.due(now):
            if asked := sorted({*late} - self._counted().keys()):
                self._out.broadcast([NodeId("replica", voter) for voter in asked], self._request())
                self._requests.record_resent(CAMPAIGN, asked, now)


def _last_entry(vote: VoteWithEntries) -> tuple[Term, Instance]:
    """Return what `RaftEntries.last` is for the log of a voter, if it has sent entries."""
    if not vote.entries:
        return -1, -1
    return term_of(vote.entries[-1]), vote.commit_index + len(vote.entries)
