"""The failure detector: suspects replicas by timeout, and decides who replaces a leader.

- A replica suspects those from which it has received nothing for `suspect_timeout_ms`, and lists
  them in each heartbeat. So every replica knows its *links*: the replicas that it is connected to
  in both directions.
- A leader whose links are not a quorum reports that, like CheckQuorum in Raft.
- A replica has lost its leader if it suspects it, or if the leader has no quorum. It reports that
  at once.
- It starts its own next view only if a phase 1 quorum has lost the leader, like PreVote in Raft,
  and if its own links are a phase 2 quorum.

docs/protocols/failure-detection.md shows that no broken link replaces a leader that can
decide, and that one that cannot is replaced.
"""

from collections.abc import Collection, Iterable

from actors.protocols.config import Config
from actors.protocols.log.quorums import Quorums, bits
from actors.protocols.node import EffectBuffer
from actors.protocols.types import ReplicaId, View, leader_of

HEARTBEAT = "heartbeat"
SUSPECT = "suspect"

LAST_TURN = 0.5
"""How long the last replica in the rotation waits at most, as a share of `suspect_timeout_ms`.

One that is behind waits up to 1.4 times as long.
"""

EARLY_S = 0.001
"""How much too early a timer may expire."""


class FailureDetector:
    """Knows the links of this replica, and who has lost the leader."""

    def __init__(self, me: ReplicaId, config: Config, quorums: Quorums, out: EffectBuffer) -> None:
        self._me = me
        self._replicas = config.replicas
        self._heartbeat_s = config.heartbeat_interval_ms / 1e3
        self._suspect_s = config.suspect_timeout_ms / 1e3
        self._out = out
        self._quorums = quorums
        self._heard_at = [0.0] * config.replicas
        self._silent_for: list[Collection[ReplicaId]] = [frozenset()] * config.replicas
        """The replicas that each one suspects, by its latest report."""
        self._leaderless_in: list[View] = [-1] * config.replicas
        """The view in which each replica has no leader, by its latest report; -1 if it has one."""
        self._turn: tuple[View, float] = (-1, 0.0)
        """When this replica may replace the leader of a view."""

    def start(self, now: float) -> None:
        """Start the timers."""
        self._heard_at = [now] * self._replicas
        if self._replicas > 1:
            self._out.set_timer(SUSPECT, now + self._suspect_s)
        self.schedule_heartbeat(now)

    def schedule_heartbeat(self, now: float) -> None:
        """Set the timer of the next heartbeat."""
        self._out.set_timer(HEARTBEAT, now + self._heartbeat_s)

    def schedule_suspicion(self, view: View, now: float) -> None:
        """Set SUSPECT to when the leader of `view` is lost, unless it sends a message."""
        lost_at = self._heard_at[leader_of(view, self._replicas)] + self._suspect_s
        self._out.set_timer(SUSPECT, lost_at if lost_at > now else now + self._suspect_s)

    # --- Messages ---

    def record_message(self, replica: ReplicaId, now: float) -> None:
        """Record a message of a replica that votes."""
        self._heard_at[replica] = now

    def record_report(
        self, replica: ReplicaId, view: View, silent: Iterable[ReplicaId], *, has_leader: bool
    ) -> bool:
        """Record whom a replica suspects, and if it has a leader. Return whether it is new.

        The replica may be this one.
        """
        report = frozenset(silent), -1 if has_leader else view
        is_new = report != (self._silent_for[replica], self._leaderless_in[replica])
        self._silent_for[replica], self._leaderless_in[replica] = report
        if replica == self._me and has_leader:
            self._turn = -1, 0.0  # If the leader is lost again, others have their turn again.
        return is_new

    def record_crash(self, leader: ReplicaId, now: float) -> None:
        """Shorten the wait for a leader that has probably crashed to the time of two heartbeats.

        If it has not, its next heartbeat restores the full timeout.
        """
        lost_at = min(self._heard_at[leader] + self._suspect_s, now + 2 * self._heartbeat_s)
        self._heard_at[leader] = lost_at - self._suspect_s
        self._out.set_timer(SUSPECT, max(now, lost_at))

    # --- Links ---

    def silent(self, now: float) -> list[ReplicaId]:
        """Return the replicas that this one suspects."""
        self._heard_at[self._me] = now
        late = now - self._suspect_s + EARLY_S
        return [replica for replica, at in enumerate(self._heard_at) if at <= late]

    def _links(self, now: float) -> int:
        """Return the replicas that this one is connected to in both directions, and itself."""
        trusting = bits(r for r, silent in enumerate(self._silent_for) if self._me not in silent)
        return trusting & ~bits(self.silent(now))

    # --- Leaders ---

    def can_lead(self, now: float, *, is_candidate: bool) -> bool:
        """Return whether the links are enough to decide and, for a candidate, to get promises."""
        links = self._links(now)
        has_promises = not is_candidate or self._quorums.can_promise(links)
        return has_promises and self._quorums.can_decide(links)

    def trusts_leader(self, view: View, now: float) -> bool:
        """Return whether the leader of `view` is not suspected, and has a quorum."""
        leader = leader_of(view, self._replicas)
        return self._leaderless_in[leader] != view and leader not in self.silent(now)

    def leaderless(self, view: View) -> list[ReplicaId]:
        """Return the replicas that have no leader in `view`, by their latest reports."""
        return [replica for replica, lost_in in enumerate(self._leaderless_in) if lost_in == view]

    def should_start_view(self, view: View, now: float, *, is_behind: bool) -> bool:
        """Return whether to replace the leader of `view` now, or set SUSPECT to this one's turn.

        A replica that `is_behind` the others comes last. As a leader it would first have to fetch
        what it has missed.
        """
        links = self._links(now)
        is_lost = self._quorums.can_promise(bits(self.leaderless(view)) & links)
        if not (is_lost and self._quorums.can_decide(links)):
            return False
        if self._turn[0] != view:
            rank = (self._me - view - 1) % self._replicas + is_behind * self._replicas
            # The root leaves the most time to the first replicas, which nearly always succeed.
            wait_s = LAST_TURN * self._suspect_s * (rank / self._replicas) ** 0.5
            self._turn = view, now + wait_s
        if now < self._turn[1] - EARLY_S:
            self._out.set_timer(SUSPECT, self._turn[1])
            return False
        return True
