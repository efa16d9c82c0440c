"""Decides from the table of peers which owners are lost, and who revokes them.

- Each heartbeat lists the suspects of its sender, and says whether it is connected to a quorum.
  Only a replica with a quorum can decide anything. Changes are reported at once.
- An owner is *lost* if it reports that it has no quorum, or if nobody who has one receives its
  messages. So a single broken link revokes nobody.
- Of the replicas that have a quorum and know of the loss, the next one after the owner revokes it.

A heartbeat is the message `Alive`, which protocols with a leader use, too. Its `silent` lists the
suspects. Here `has_leader` means "has a quorum", and `leaderless` lists the replicas without one.
A set of replicas is an int with one bit for each.
"""

from actors.protocols.log.context import Context, Part
from actors.protocols.log.failure_detector import SUSPECT, FailureDetector
from actors.protocols.log.learner import Learner
from actors.protocols.messages import Alive
from actors.protocols.quorums import bits
from actors.protocols.types import ReplicaId

VIEW = 0
"""Mencius has no views. Each replica leads its own instances, if it is connected to a quorum."""


class LostOwners(Part):
    """Sends the heartbeats of a replica. `learner` is the log whose progress they report."""

    def __init__(self, context: Context, learner: Learner) -> None:
        super().__init__(context)
        self.to_revoke: list[ReplicaId] = []
        """The lost owners that this replica revokes."""
        self._learner = learner
        self._detector = FailureDetector(context)

    def start(self, now: float) -> None:
        """Start the timers."""
        self._detector.start(now)

    def on_heartbeat(self, now: float) -> None:
        """Report to the others. Set a timer if a peer will time out before the next heartbeat."""
        self.check(now, is_heartbeat=True)
        self._detector.schedule_heartbeat(now)
        timeouts = (peer.heard_at + self._peers.suspect_s for peer in self._peers)
        early_timeouts = [
            timeout_at
            for timeout_at in timeouts
            if now < timeout_at < now + self._peers.heartbeat_s
        ]
        if early_timeouts:
            self._out.set_timer(SUSPECT, min(early_timeouts))

    def on_alive(self, sender: ReplicaId, message: Alive, now: float) -> None:
        """Record whom another replica suspects, and whether it has a quorum."""
        is_new = self._detector.record_report(
            sender, VIEW, message.silent, has_leader=message.has_leader
        )
        is_sender_suspected = self._peers[self._peers.me].suspects >> sender & 1
        if is_new or is_sender_suspected:
            self.check(now)

    def on_disconnect(self, peer: ReplicaId, now: float) -> None:
        """Suspect a replica soon, because its connection has broken."""
        self._detector.record_crash(peer, now)

    def check(self, now: float, *, is_heartbeat: bool = False) -> None:
        """Report this replica's links if they have changed, and choose whom it revokes."""
        peers, silent = self._peers, self._peers.suspects(now)
        is_new = peers.record_suspects(peers.me, silent)
        has_quorum = self._detector.can_lead(now, is_candidate=True)
        is_new |= self._detector.record_report(peers.me, VIEW, silent, has_leader=has_quorum)
        if is_new or is_heartbeat:
            undecided, executed = (
                self._learner.log.first_undecided,
                self._learner.first_unfinished(),
            )
            self._out.broadcast(self._others, Alive(VIEW, undecided, executed, has_quorum, silent))
        without_quorum = self._detector.leaderless(VIEW)
        with_quorum = peers.connected(now) & ~bits(without_quorum)
        doubtful = sorted({*silent, *without_quorum}) if has_quorum else []
        self.to_revoke = [owner for owner in doubtful if self._is_revoker(owner, with_quorum)]

    def _is_revoker(self, owner: ReplicaId, with_quorum: int) -> bool:
        """Return whether to revoke an owner that this replica suspects, or that has no quorum.

        `with_quorum` has those that have a quorum among this replica and its connected peers. Any
        of them that do not suspect the owner are preferred: they know best whether it is lost.
        """
        replicas = len(self._peers)
        candidates = (with_quorum & ~self._peers[owner].suspected_by) or with_quorum
        ring = ((owner + step) % replicas for step in range(1, replicas))
        revoker = next(replica for replica in ring if candidates >> replica & 1)
        return revoker == self._peers.me
