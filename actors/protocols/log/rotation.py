"""Watches the leader, and replaces it when this replica's turn has come.

The failure detector knows who suspects whom. This module adds what the replica itself does: it
leads, tries to, or has granted a lease. It reports to the others whether it has a leader.
"""

from collections.abc import Callable

from actors.protocols.log.consensus import Consensus
from actors.protocols.log.context import Context
from actors.protocols.log.leadership import Leadership
from actors.protocols.log.learner import Learner
from actors.protocols.messages import Alive
from actors.protocols.types import ReplicaId


class Rotation(Leadership):
    """View v belongs to replica v mod n. `start_view` starts the next one of this replica.

    A recovering replica replaces no leader.
    """

    def __init__(
        self,
        context: Context,
        learner: Learner,
        consensus: Consensus,
        start_view: Callable[[float], None],
    ) -> None:
        super().__init__(context, learner, consensus)
        self._start_view = start_view

    @property
    def election_at(self) -> float | None:
        """When this replica suspects a leader that stays silent; None if it watches none."""
        leader = self._consensus.leader
        if leader == self._me:
            return None
        return self._peers[leader].heard_at + self._peers.suspect_s

    def suspect_leader(self, now: float) -> None:
        """Start this replica's own next view, unless it has granted a lease."""
        if not self._learner.is_recovering and not self.lease.is_granted(now):
            self._start_view(now)
            self.check(now)

    # --- Events ---

    def on_alive(self, sender: ReplicaId, message: Alive, now: float) -> None:
        """Record whom another replica suspects, and whether it has a leader."""
        if self._failure_detector.record_report(
            sender, message.view, message.silent, has_leader=message.has_leader
        ):
            self.check(now)

    def on_restart(self, sender: ReplicaId, now: float) -> None:
        """Record that a replica has restarted. If it was the leader, it will not lead this view."""
        if sender == self._consensus.leader:
            view = self._consensus.view
            self._failure_detector.record_report(sender, view, (), has_leader=False)
            self.check(now)

    def on_crash(self, replica: ReplicaId, now: float) -> None:
        """Suspect the leader soon if its connection has broken."""
        if replica == self._consensus.leader and not self._learner.is_recovering:
            self._failure_detector.record_crash(replica, now)

    def on_election_timeout(self, now: float) -> None:
        """Check whether the leader is lost."""
        self._failure_detector.schedule_suspicion(self._consensus.view, now)
        self.check(now)

    def catch_up_now(self, sender: ReplicaId, now: float) -> None:
        """Fetch missed decisions from `sender` without delay, if no leader will send them."""
        if self._consensus.is_candidate or not self.has_leader:
            self._learner.catch_up.request_now(sender, now)

    # --- Reports ---

    def check(self, now: float, *, is_heartbeat: bool = False) -> None:
        """Replace the leader if it is lost and this replica's turn has come.

        The others must know at once whether it is lost, and that a new one is found. Otherwise the
        next replica in the rotation may replace that one, too. A heartbeat reports in any case.
        """
        if self._learner.is_recovering:
            return
        view = self._consensus.view
        self.has_leader = self._finds_leader(now)
        is_new = self._failure_detector.record_report(
            self._me, view, (), has_leader=self.has_leader
        )
        if is_heartbeat or is_new:
            self.send_alive(self._others, now)
        if self.has_leader:
            return
        most_executed = max(peer.executed for peer in self._peers)
        is_behind = self._learner.executed + self._config.window < most_executed
        if self._failure_detector.should_start_view(view, now, is_behind=is_behind):
            self.suspect_leader(now)

    def _finds_leader(self, now: float) -> bool:
        """Return whether the view has a leader or candidate that need not be replaced."""
        if self.lease.is_granted(now):
            return True  # This replica may not promise another view yet.
        if self._consensus.leader != self._me:
            return self._failure_detector.trusts_leader(self._consensus.view, now)
        is_candidate = self._consensus.is_candidate
        if not (self._consensus.is_leader or is_candidate):
            # A former incarnation has started this view, and nobody else would end it.
            return False
        return self._failure_detector.can_lead(now, is_candidate=is_candidate)

    def on_decisions(self, now: float) -> None:
        """Announce new decisions to replicas that suspect the leader, so that they fetch them."""
        if self._consensus.leader == self._me or self._learner.is_recovering:
            return
        if leaderless := self._failure_detector.leaderless(self._consensus.view):
            self.send_alive([other for other in self._others if other.number in leaderless], now)
