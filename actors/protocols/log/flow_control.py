"""Has a leader wait for followers that fall behind, if `lagging_replicas` is `wait`.

A quorum decides without its slowest replica. To wait for that one all the same, the leader stops
proposing while it has executed too many batches more. Followers report their progress often enough
for that. The leader does not wait for one that it suspects, so a crash costs at most a timeout.
"""

from collections import deque
from math import inf

from actors.protocols.log.context import Context, Part
from actors.protocols.types import Instance

_REPORTS_PER_LAG = 4
"""How often a follower reports within the lag that it may have. Heartbeats would be too rare."""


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
        self._recent: deque[tuple[int, Instance]] = deque(maxlen=self._lag_batches_max + 1)
        """For each recent instance with batches: how many were executed with it, and its end."""
        self._required: Instance = 0
        """Each follower must have executed the instances below this one."""
        self._slowest: float = inf
        self._batches = self._reported_batches = 0

    @property
    def must_wait(self) -> bool:
        """Whether a follower is too far behind this replica."""
        return self._slowest < self._required

    def record_executed(self, executed: Instance, batches: int) -> None:
        """Record that this replica has executed the instances below one, with so many batches."""
        if batches > self._batches:
            self._batches = batches
            self._recent.append((batches, executed))
            while self._recent[0][0] <= batches - self._lag_batches_max:
                _, self._required = self._recent.popleft()

    def read_reports(self, now: float) -> None:
        """Find the slowest follower that is connected."""
        if self.is_on:
            executed = (
                peer.executed
                for number, peer in enumerate(self._peers)
                if number != self._me
                and not peer.is_disconnected
                and self._peers.is_connected(number, now)
            )
            self._slowest = min(executed, default=inf)

    def take_due_report(self) -> bool:
        """Return whether this replica reports its progress now."""
        is_due = self._batches >= self._reported_batches + self._report_batches
        if is_due:
            self._reported_batches = self._batches
        return is_due
