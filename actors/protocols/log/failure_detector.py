"""The failure detector: decides from the table of peers when a leader is replaced, and by whom.

- A leader that is not connected to a quorum reports that, like CheckQuorum in Raft.
- A replica has lost its leader if it suspects it, or if the leader has no quorum. It reports that
  at once.
- It starts its own next view only if a phase 1 quorum has lost the leader, like PreVote in Raft,
  and if it is connected to a phase 2 quorum.

docs/internals/log.md#failure-detection-and-leader-election shows that no broken link replaces a
leader that can decide, and that one that cannot is replaced.
"""

from collections.abc import Iterable

from actors.protocols.log.context import Context, Part
from actors.protocols.log.peers import EARLY_S
from actors.protocols.quorums import bits
from actors.protocols.types import ReplicaId, View, leader_of

HEARTBEAT = "heartbeat"
SUSPECT = "suspect"

LAST_TURN = 0.5
"""How long the last replica in the rotation waits at most, as a share of `suspect_timeout_ms`.

Even its view then starts before a second timeout. One that is behind waits 1.4 times as long.
"""


class FailureDetector(Part):
    """Knows who has lost the leader, and whose turn it is to replace it."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self._suspect_s = context.peers.suspect_s
        self._turn: tuple[View, float] = (-1, 0.0)
        """A view, and the time from which this replica may replace the leader of that view."""

    def start(self, now: float) -> None:
        """Start the timers."""
        self._peers.start(now)
        if self._replicas > 1:
            self._out.set_timer(SUSPECT, now + self._suspect_s)
        self.schedule_heartbeat(now)

    def schedule_heartbeat(self, now: float) -> None:
        """Set the timer of the next heartbeat."""
        self._out.set_timer(HEARTBEAT, now + self._peers.heartbeat_s)

    def schedule_suspicion(self, view: View, now: float) -> None:
        """Set SUSPECT to when the leader of `view` is lost, unless it sends a message."""
        lost_at = self._peers[leader_of(view, self._replicas)].heard_at + self._suspect_s
        self._out.set_timer(SUSPECT, lost_at if lost_at > now else now + self._suspect_s)

    # --- Messages ---

    def record_report(
        self, replica: ReplicaId, view: View, silent: Iterable[ReplicaId], *, has_leader: bool
    ) -> bool:
        """Record whom a replica suspects, and whether it has a leader in `view`.

        The replica may be this one. Return whether the report differs from its last one.
        """
        peer = self._peers[replica]
        leaderless_in = -1 if has_leader else view
        is_new = self._peers.record_suspects(replica, silent) or leaderless_in != peer.leaderless_in
        peer.leaderless_in = leaderless_in
        if replica == self._me and has_leader:
            self._turn = -1, 0.0  # If the leader is lost again, others have their turn again.
        return is_new

    def record_crash(self, leader: ReplicaId, now: float) -> None:
        """Shorten the wait for a leader that has probably crashed to the time of two heartbeats.

        If it has not, its next heartbeat restores the full timeout.
        """
        peer = self._peers[leader]
        lost_at = min(peer.heard_at + self._suspect_s, now + self._peers.busy_s)
        peer.heard_at = lost_at - self._suspect_s
        self._out.set_timer(SUSPECT, max(now, lost_at))

    # --- Leaders ---

    def can_lead(self, now: float, *, is_candidate: bool) -> bool:
        """Return whether the links are enough to decide and, for a candidate, to get promises."""
        links = self._peers.connected(now)
        has_promises = not is_candidate or self._quorums.can_promise(links)
        return has_promises and self._quorums.can_decide(links)

    def trusts_leader(self, view: View, now: float) -> bool:
        """Return whether the leader of `view` is not suspected, and has a quorum."""
        leader = leader_of(view, self._replicas)
        return self._peers[leader].leaderless_in != view and leader not in self._peers.suspects(now)

    def leaderless(self, view: View) -> list[ReplicaId]:
        """Return the replicas that have no leader in `view`, by their latest reports."""
        return [replica for replica, peer in enumerate(self._peers) if peer.leaderless_in == view]

    def should_start_view(self, view: View, now: float, *, is_behind: bool) -> bool:
        """Return whether to replace the leader of `view` now, or set SUSPECT to this one's turn.

        A replica that `is_behind` the others comes last. As a leader it would first have to fetch
        what it has missed.
        """
        links = self._peers.connected(now)
        is_lost = self._quorums.can_promise(bits(self.leaderless(view)) & links)
        if not (is_lost and self._quorums.can_decide(links)):
            return False
        turn_view, turn_at = self._turn
        if turn_view != view:
            rank = (self._me - view - 1) % self._replicas  # The owner of the next view has rank 0.
            if is_behind:
                rank += self._replicas
            # The square root leaves the most time to the first ranks, which nearly always succeed.
            wait_s = LAST_TURN * self._suspect_s * (rank / self._replicas) ** 0.5
            turn_at = now + wait_s
            self._turn = view, turn_at
        if now < turn_at - EARLY_S:
            self._out.set_timer(SUSPECT, turn_at)
            return False
        return True
