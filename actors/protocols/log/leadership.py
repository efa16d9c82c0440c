"""Watches the leader, and replaces it when this replica's turn has come.

The failure detector knows who suspects whom. This module adds what the replica itself does: it
leads, tries to, or has granted a lease. It reports to the others whether it has a leader.
"""

from collections.abc import Sequence

from actors.protocols.config import Config
from actors.protocols.log.consensus import Consensus
from actors.protocols.log.failure_detector import FailureDetector
from actors.protocols.log.quorums import Quorums
from actors.protocols.log.reads import LeaderLease
from actors.protocols.log.recovery import Recovery
from actors.protocols.log.stored_log import StoredLog
from actors.protocols.messages import Alive
from actors.protocols.node import EffectBuffer
from actors.protocols.types import Instance, NodeId, ReplicaId, other_replicas


class Leadership:
    """Whether there is a leader, as far as this replica knows. A recovering replica replaces none.

    `stored` is the log whose progress the replica reports.
    """

    def __init__(
        self,
        me: ReplicaId,
        config: Config,
        out: EffectBuffer,
        *,
        quorums: Quorums,
        consensus: Consensus,
        lease: LeaderLease,
        recovery: Recovery,
        stored: StoredLog,
    ) -> None:
        self.has_leader = True
        """Whether this replica is connected to a leader that can decide, or is one."""
        self._me = me
        self._out = out
        self._others = other_replicas(me, config.replicas)
        self._consensus = consensus
        self._lease = lease
        self._recovery = recovery
        self._stored = stored
        self._peers = stored.peers
        self._window = config.window
        self._failure_detector = FailureDetector(stored.peers, quorums, out)

    @property
    def election_at(self) -> float | None:
        """When this replica suspects a leader that stays silent; None if it watches none."""
        leader = self._consensus.leader
        if leader == self._me:
            return None
        return self._peers[leader].heard_at + self._peers.suspect_s

    def start(self, now: float) -> None:
        """Start the timers, as soon as this replica votes."""
        self._failure_detector.start(now)
        self.check(now)

    def suspect_leader(self, now: float) -> None:
        """Start this replica's own next view, unless it has granted a lease."""
        if not self._recovery.in_progress and not self._lease.is_granted(now):
            self._consensus.start_view(now)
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

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Suspect the leader soon if its connection has broken."""
        leader = self._consensus.leader
        if peer == NodeId("replica", leader) and not self._recovery.in_progress:
            self._failure_detector.record_crash(leader, now)

    def on_heartbeat(self, now: float) -> None:
        """Report to the others, and request the lease if this replica leads."""
        self.check(now, is_heartbeat=True)
        if self._consensus.is_leader and self.has_leader:
            self._lease.request(self._consensus.view, now)
        self._failure_detector.schedule_heartbeat(now)

    def on_suspect(self, now: float) -> None:
        """Check whether the leader is lost."""
        self._failure_detector.schedule_suspicion(self._consensus.view, now)
        self.check(now)

    # --- Reports ---

    def check(self, now: float, *, is_heartbeat: bool = False) -> None:
        """Replace the leader if it is lost and this replica's turn has come.

        The others must know at once whether it is lost, and that a new one is found. Otherwise the
        next replica in the rotation may replace that one, too. A heartbeat reports in any case.
        """
        if self._recovery.in_progress:
            return
        view = self._consensus.view
        self.has_leader = self._finds_leader(now)
        is_new = self._failure_detector.record_report(
            self._me, view, (), has_leader=self.has_leader
        )
        if is_heartbeat or is_new:
            self._send_alive(self._others, now)
        if self.has_leader:
            return
        is_behind = self._stored.executed + self._window < max(
            peer.executed for peer in self._peers
        )
        if self._failure_detector.should_start_view(view, now, is_behind=is_behind):
            self.suspect_leader(now)

    def _finds_leader(self, now: float) -> bool:
        if self._lease.is_granted(now):
            return True  # This replica may not promise another view yet.
        if self._consensus.leader != self._me:
            return self._failure_detector.trusts_leader(self._consensus.view, now)
        return not self._consensus.owns_orphaned_view and self._failure_detector.can_lead(
            now, is_candidate=self._consensus.is_candidate
        )

    def inform_leaderless(self, now: float) -> None:
        """Announce new decisions to replicas that suspect the leader, so that they fetch them."""
        if self._consensus.leader == self._me or self._recovery.in_progress:
            return
        if leaderless := self._failure_detector.leaderless(self._consensus.view):
            self._send_alive([other for other in self._others if other.number in leaderless], now)

    def _offered(self) -> Instance:
        """Return the instance below which others may fetch decisions from this replica."""
        return self._stored.log.first_undecided

    def _send_alive(self, to: Sequence[NodeId], now: float) -> None:
        undecided, executed = self._offered(), self._stored.executed
        silent = self._peers.suspects(now)
        alive = Alive(self._consensus.view, undecided, executed, self.has_leader, silent)
        self._out.broadcast(to, alive)
