"""Has a leader wait for followers that fall behind, if `lagging_replicas` is `wait`.

A quorum decides without its slowest replica. To wait for that replica anyway, the leader limits the
batches that a follower has not acknowledged (`progress`), like `Inflights` in etcd's raft.

The leader does not wait for a silent follower, so a crash costs at most a timeout. A follower that
returns may be far beyond the limit. The leader then slows down until it has caught up.
"""

from bisect import bisect_right
from collections import deque
from math import inf
from operator import attrgetter
from typing import NamedTuple

from actors.protocols.log.context import Context, Part
from actors.protocols.types import Instance, ReplicaId

CATCH_UP_SHARE = 0.5
"""The share of its speed that a leader keeps for clients while it lets a follower catch up."""

_REPORTS_PER_LAG = 4
"""How often a follower reports within the lag that it may have. Heartbeats would be too rare."""


class _Prefix(NamedTuple):
    """The instances below `end`, and the number of batches in them."""

    end: Instance
    batches: int


class _Credit(NamedTuple):
    """A follower's progress, and the `position` from which its lag counts.

    They differ only while a follower that has returned catches up.
    """

    acknowledged: Instance
    position: float

    def advanced_to(self, acknowledged: Instance) -> "_Credit":
        if acknowledged < self.acknowledged:  # A late vote. No instance may earn credit twice.
            return self
        earned = CATCH_UP_SHARE * (acknowledged - self.acknowledged)
        return _Credit(acknowledged, max(acknowledged, self.position + earned))


class FlowControl(Part):
    """Knows whether a leader must wait, and when a follower must report.

    In Mencius, each replica is both. `open_batches` may be under way in the whole system.
    """

    def __init__(self, context: Context, open_batches: int) -> None:
        super().__init__(context)
        config = context.config
        self.is_on = config.lagging_replicas == "wait"
        # By default that is 64, as many messages as the authors' JPaxos and S-Paxos queue.
        lag_batches = config.execution_backlog_max // 2
        self._report_batches = max(1, lag_batches // _REPORTS_PER_LAG)
        # A report is up to two round trips old: one for the decision, and one for the report.
        self._lag_batches_max = lag_batches + 2 * open_batches
        self._open_batches = open_batches
        self._recent = deque([_Prefix(0, 0)], maxlen=self._lag_batches_max + 2)
        """The executed prefixes, from the one that each follower must have acknowledged."""
        self._credits: dict[ReplicaId, _Credit] = {}  # Only the awaited followers have one.
        self._slowest: float = inf
        self._reported_batches = 0

    @property
    def must_wait(self) -> bool:
        """Whether a follower is too far behind this replica."""
        return self._slowest < self._recent[0].end

    @property
    def batches_max(self) -> int:
        """How many batches the log may hold, counted from its start and with open proposals."""
        reached = bisect_right(self._recent, self._slowest, key=attrgetter("end"))
        if not reached:
            return 0
        return self._recent[reached - 1].batches + self._lag_batches_max + self._open_batches

    def has_room(self, unexecuted: int) -> bool:
        """Return whether a leader with this many unexecuted proposals may make another."""
        return self._recent[-1].batches + unexecuted < self.batches_max

    def record_executed(self, executed: Instance, batches: int) -> None:
        """Record that this replica has executed the instances below one, with so many batches."""
        if batches > self._recent[-1].batches:
            self._recent.append(_Prefix(executed, batches))
            while self._recent[1].batches <= batches - self._lag_batches_max:
                self._recent.popleft()

    def read_reports(self, now: float) -> None:
        """Find the slowest follower that is responsive."""
        if self.is_on:
            self._credits = {
                follower: self._credit_of(follower, now)
                for _, follower in self._others
                if self._peers.is_responsive(follower, now)
            }
            self._slowest = min((each.position for each in self._credits.values()), default=inf)

    def _credit_of(self, follower: ReplicaId, now: float) -> _Credit:
        """Return a follower's new credit. A follower that returns starts right at the limit."""
        acknowledged = self._peers[follower].acknowledged(now)
        credit = self._credits.get(follower) or _Credit(acknowledged, self._recent[0].end)
        return credit.advanced_to(acknowledged)

    def take_due_report(self) -> bool:
        """Return whether this replica reports its progress now."""
        batches = self._recent[-1].batches
        is_due = batches >= self._reported_batches + self._report_batches
        if is_due:
            self._reported_batches = batches
        return is_due
