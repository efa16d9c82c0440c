"""Has a leader wait for followers that fall behind, if `lagging_replicas` is `wait`.

A quorum decides without its slowest replica. To wait for that replica anyway, the leader limits the
batches that a follower has not acknowledged (`progress`), like `Inflights` in etcd's raft. Each
responsive follower sets a *ceiling* on the batches in the log. A silent one sets none, so a crash
costs at most a timeout.

1. Once a follower has caught up, the lag bound holds, whatever happened before. Its ceiling is then
   `acknowledged + bound`, in which no earlier ceiling appears.
2. A follower beyond the bound slows the leader down, but need not work off its lag first. Its
   ceiling starts at what the leader has executed, and rises by `CATCH_UP_SHARE` per acknowledged
   batch. It does not matter how the lag arose.
3. Flow-control state lives for one leadership. Only a leader has ceilings, and only from its
   current view.
"""

from math import inf
from typing import NamedTuple

from actors.protocols.execution.executor import Executor
from actors.protocols.log.batch_counts import BatchCounts
from actors.protocols.log.context import Context, Part
from actors.protocols.log.log import Log
from actors.protocols.types import Instance, ReplicaId, View

CATCH_UP_SHARE = 0.5
"""The share of its speed that a leader keeps for clients while it lets a follower catch up."""

_REPORTS_PER_LAG = 4
"""How often a follower reports within the lag that it may have. Heartbeats would be too rare."""


class _Ceiling(NamedTuple):
    """The `batches` that the log may hold, given what a follower has `acknowledged`."""

    acknowledged: Instance
    batches: float


class FlowControl(Part):
    """Knows whether a leader must wait, and when a follower must report.

    In Mencius, each replica is both. `open_batches` may be under way in the whole system.
    """

    def __init__(self, context: Context, log: Log, open_batches: int, executor: Executor) -> None:
        super().__init__(context)
        config = context.config
        self.is_on = config.lagging_replicas == "wait"
        # By default that is 64, as many messages as the authors' JPaxos and S-Paxos queue.
        lag_batches = config.execution_backlog_max // 2
        self._report_batches = max(1, lag_batches // _REPORTS_PER_LAG)
        # A report is up to two round trips old: one for the decision, and one for the report.
        # The bound also covers the open proposals.
        self._bound_batches = lag_batches + 3 * open_batches
        self._open_batches = open_batches
        self._executed = BatchCounts(log, config.retained_log_bytes_max, self._bound_batches)
        self._executor = executor
        self._reported_batches = 0
        self._led_view: View | None = None
        self._ceilings: dict[ReplicaId, _Ceiling] = {}

    @property
    def batches_max(self) -> int:
        """How many batches the log may hold, counted from its start and with open proposals."""
        lowest = min((ceiling.batches for ceiling in self._ceilings.values()), default=inf)
        return int(min(lowest, self._finished_batches + self._bound_batches))

    @property
    def _finished_batches(self) -> int:
        """The executed batches, without those that wait for an execution thread."""
        total, by_thread = self._executed.total, self._executor.by_thread
        return total if by_thread is None else min(total, by_thread.batches)

    @property
    def must_wait(self) -> bool:
        """Whether the log lacks room for the open batches of all proposers."""
        return self._executed.total + self._open_batches > self.batches_max

    def has_room(self, unexecuted: int) -> bool:
        """Return whether a leader with this many unexecuted proposals may make another."""
        return self._executed.total + unexecuted < self.batches_max

    def record_executed(self, executed: Instance, batches: int) -> None:
        """Record that this replica has executed `batches` batches below instance `executed`."""
        self._executed.record(executed, batches)

    def read_reports(self, led_view: View | None, now: float) -> None:
        """Update the ceilings. `led_view` is the view that this replica leads, if any."""
        if led_view != self._led_view:
            self._led_view, self._ceilings = led_view, {}
        if self.is_on and led_view is not None:
            self._ceilings = {
                follower: self._ceiling_of(follower, now)
                for _, follower in self._others
                if self._peers.is_responsive(follower, now)
            }

    def _ceiling_of(self, follower: ReplicaId, now: float) -> _Ceiling:
        """Return a follower's new ceiling, by rule 1 or 2."""
        executed, bound = self._executed, self._bound_batches
        reported = self._peers[follower].acknowledged(now)
        last = self._ceilings.get(follower, _Ceiling(reported, 0))
        acknowledged = max(reported, last.acknowledged)  # A late vote must not count a batch twice.
        batches = executed.below(acknowledged)
        if executed.total - batches <= bound:
            return _Ceiling(acknowledged, batches + bound)
        earned = CATCH_UP_SHARE * (batches - executed.below(last.acknowledged))
        room = max(0, last.batches - executed.total) + earned
        return _Ceiling(acknowledged, executed.total + min(room, bound))

    def take_due_report(self) -> bool:
        """Return whether this replica reports its progress now."""
        batches = self._finished_batches
        is_due = batches >= self._reported_batches + self._report_batches
        if is_due:
            self._reported_batches = batches
        return is_due
