"""The base of all rules for elections: it sends the heartbeats, and decides when to campaign.

`rotation.Rotation` is the rule of Paxos. Raft has two: `raft.elections` and `raft.helped`.
"""

from collections.abc import Callable, Sequence

from actors.protocols.log.consensus import Consensus
from actors.protocols.log.context import Context, Handlers, Part
from actors.protocols.log.failure_detector import SUSPECT, FailureDetector
from actors.protocols.log.learner import Learner
from actors.protocols.log.reads import LeaderLease
from actors.protocols.messages import Alive
from actors.protocols.types import NodeId, ReplicaId


class Leadership(Part):
    """Tracks whether there is a leader, as far as this replica knows.

    Its heartbeats (`Alive`) also report how far `learner`, the replica's log, has decided and
    executed.
    """

    can_split_votes = False
    """Whether several candidates may compete in one view."""

    def __init__(self, context: Context, learner: Learner, consensus: Consensus) -> None:
        super().__init__(context)
        self.has_leader = True
        """Whether this replica is connected to a leader that can decide, or is one."""
        self.lease = LeaderLease(context)
        self.handlers: Handlers = {}
        """The messages of this rule."""
        self.timers: dict[str, Callable[[float], None]] = {SUSPECT: self.on_election_timeout}
        self._learner = learner
        self._consensus = consensus
        self._failure_detector = FailureDetector(context)

    # --- What a rule defines ---

    @property
    def election_at(self) -> float | None:
        """When this replica gives up on a leader that stays silent; None if it waits for none."""
        raise NotImplementedError

    def suspect_leader(self, now: float) -> None:
        """Campaign at once, even against a live leader, unless this replica has granted a lease."""
        raise NotImplementedError

    def on_election_timeout(self, now: float) -> None:
        """Handle the timer that waits for the leader."""
        raise NotImplementedError

    def on_alive(self, sender: ReplicaId, message: Alive, now: float) -> None:
        """Handle the heartbeat of another replica."""
        raise NotImplementedError

    def check(self, now: float, *, is_heartbeat: bool = False) -> None:
        """Update `has_leader` in a new view, or for a heartbeat, which this method sends."""
        raise NotImplementedError

    def on_crash(self, replica: ReplicaId, now: float) -> None:
        """Handle a broken connection, whose replica has probably crashed."""

    def on_restart(self, sender: ReplicaId, now: float) -> None:
        """Handle the news that a replica has restarted without its votes."""

    def on_decisions(self, now: float) -> None:
        """Handle new decisions of this replica."""

    # --- Heartbeats ---

    def start(self, now: float) -> None:
        """Start the timers, as soon as this replica votes."""
        self._failure_detector.start(now)
        self.check(now)

    def on_heartbeat(self, now: float) -> None:
        """Report to the others, and request the lease if this replica leads."""
        self.check(now, is_heartbeat=True)
        if self._consensus.is_leader and self.has_leader:
            self.lease.request(self._consensus.view, now)
        self._failure_detector.schedule_heartbeat(now)

    def send_alive(self, to: Sequence[NodeId], now: float) -> None:
        """Send a heartbeat."""
        undecided, executed = self._learner.log.first_undecided, self._learner.first_unfinished()
        silent = self._peers.suspects(now)
        alive = Alive(self._consensus.view, undecided, executed, self.has_leader, silent)
        self._out.broadcast(to, alive)
