"""Terms and votes as in figure 2 of the Raft paper. `elections` decides when they are used.

Any replica may be a candidate in any term. The view of candidate c in term t is t * n + c, so a
view still names its leader, but only terms are ordered. A replica is in the view of the leader of
its term or, until it knows one, in that of a candidate.
"""

from typing import Any

from actors.protocols.messages import PrepareOk
from actors.protocols.raft.raft import Raft
from actors.protocols.types import NodeId, ReplicaId, View


class PublishedRaft(Raft):
    """Raft whose replicas vote once in a term."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.views_per_term = self._replicas
        self._voted_for: ReplicaId | None = self._me
        """The only candidate that may still get the vote of this term; None if any may."""

    @property
    def next_own_view(self) -> View:
        """The view of this replica in the next term."""
        return (self.term_of(self.view) + 1) * self._replicas + self._me

    def start_view(self, now: float) -> None:
        """Increment the term, vote for this replica, and request the votes of the others."""
        super().start_view(now)
        self._voted_for = self._me

    def may_vote_for(self, candidate: ReplicaId, view: View) -> bool:
        """Return whether the candidate is in this term, and no other one has got the vote."""
        is_current = self.term_of(view) == self.term_of(self.view)
        return is_current and self._voted_for in (None, candidate)

    def vote_for(self, candidate: ReplicaId, view: View) -> None:
        """Vote. The message waits until the view, which names term and candidate, is stored."""
        if view != self.view:
            self._enter_view(view)
        self._voted_for = candidate
        self._out.send(NodeId("replica", candidate), PrepareOk(view, 0, [], []))

    def follow_leader(self, view: View) -> bool:
        """Follow an elected leader, whoever has got the vote. Return false if its term is over."""
        if view != self.view:
            if self.term_of(view) < self.term_of(self.view):
                return False
            self._enter_view(view)
        self._voted_for = self._me
        return True

    def step_down(self) -> None:
        """Stop leading, but stay in the term."""
        self._enter_view(self.view)

    def restore(self, view: View) -> None:
        """Continue in the last stored view, and cast no further vote in its term."""
        self.view = view
        super().restore(view)

    def _follow(self, leader: ReplicaId, view: View) -> bool:
        return self.follow_leader(view) and super()._follow(leader, view)

    def _advance_view(self, view: View) -> None:
        if self.term_of(view) > self.term_of(self.view):
            self._enter_view(view)
            self._voted_for = None
