"""Models the threads that execute requests on a host with more cores than threads.

A state machine executes its requests in order, so each group has one thread, unless
`execution_threads` says otherwise. A thread uses one core at a time, and the other cores serve the
network meanwhile. The node applies its requests to its state at once, but a batch counts as
executed only when its thread has finished it:

- Replies wait until their group has finished all earlier requests. Messages to other hosts do not.
- Counters, heartbeats and flow control see only finished batches (`Executor.by_thread`).
- While `execution_backlog_max` batches of a group wait, the node reads nothing from other hosts.
  So a replica whose execution cannot keep up falls behind, as a real one does.
- The threads of a paused process stop when the batch in progress ends. The process is not told of
  a pause, but notices that the timer of that batch is overdue.
"""

import math
from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from functools import partial
from itertools import count

from actors.host_limits.client_queue import Timer
from actors.host_limits.resource_budget import HostResources
from actors.protocols.config import Config
from actors.protocols.execution.executor import Executed, Executor
from actors.protocols.groups.replica import GroupExecutors

LATE_RESOLUTIONS_MAX = 100
"""How late a timer may be, in multiples of its resolution, before the rest counts as a pause.

That is 50 ms on Ray, where a busy machine must not slow the threads down, and 0 in the simulator.
"""


@dataclass(slots=True, order=True)
class _Batch:
    """What a group has executed in one drain. Batches finish in the order in which they compare."""

    ends_at: float
    number: int
    group: int
    executed: Executed
    """The totals of its group when it has finished."""
    callbacks: list[Callable[[float], None]] = field(default_factory=list)
    is_finished: bool = False


@dataclass(slots=True)
class _Group:
    executor: Executor
    threads_free_at: list[float]
    unfinished: deque[_Batch] = field(default_factory=deque)
    reserved_batches: int = 0
    reserved_requests: int = 0
    busy_s: float = 0.0
    """The mean time that each of its threads has worked."""

    @property
    def new_requests(self) -> int:
        return self.executor.executed_here - self.reserved_requests


class ExecutionThreads:
    """The execution threads of one replica. A host without groups has only group 0.

    The calls of `timer` must wait while the replica is paused.
    """

    def __init__(
        self, config: Config, resources: HostResources, executor: Executor, timer: Timer
    ) -> None:
        self._host = executor if isinstance(executor, GroupExecutors) else None
        executors = self._host.by_group if self._host else {0: executor}
        self._groups: dict[int, _Group] = {}
        for number, each in executors.items():
            each.by_thread = Executed(each.batches, each.requests)
            free_at = [-math.inf] * config.execution_threads
            self._groups[number] = _Group(each, free_at, reserved_batches=each.batches)
        self._resources = resources
        self._timer = timer
        self._numbers = count()
        self._backlog_max = config.execution_backlog_max
        self._has_flow_control = config.lagging_replicas == "wait"
        self.has_room_at = -math.inf
        """When fewer than `execution_backlog_max` batches wait in every group."""
        self.drain_node: Callable[[], None] = lambda: None
        """Lets the node's flow control act on finished batches. The node's runner sets it."""

    def reserve(self, now: float, request_s: float) -> None:
        """Reserve cores for the requests executed since the last call, each taking `request_s`."""
        for number, group in self._groups.items():
            if group.new_requests or group.executor.batches != group.reserved_batches:
                self._postpone_after_pause(now)
                self._reserve_batch(number, now, request_s)

    def _reserve_batch(self, number: int, now: float, request_s: float) -> None:
        """Divide a batch among the threads of its group that are free first."""
        group = self._groups[number]
        requests, free_at = group.new_requests, group.threads_free_at
        group.reserved_requests += requests
        group.reserved_batches = group.executor.batches
        group.busy_s += requests * request_s / len(free_at)
        free_at.sort()
        threads = min(requests, len(free_at))
        for thread in range(threads):
            share_s = requests * request_s / threads
            free_at[thread] = self._resources.reserve_thread(max(now, free_at[thread]), share_s)
        executed = Executed(group.executor.batches, group.executor.requests)
        earlier_end_at = group.unfinished[-1].ends_at if group.unfinished else now
        batch = _Batch(max(now, earlier_end_at, *free_at), next(self._numbers), number, executed)
        group.unfinished.append(batch)
        if len(group.unfinished) >= self._backlog_max:
            self.has_room_at = max(self.has_room_at, group.unfinished[-self._backlog_max].ends_at)
        self._timer.call_at(batch.ends_at, partial(self._on_timer, batch))

    def when_finished(
        self, now: float, act: Callable[[float], None], groups: Iterable[int] | None = None
    ) -> None:
        """Call `act` with the time when some groups, by default all, have finished their work."""
        numbers = self._groups if groups is None else groups
        queues = (self._groups[number].unfinished for number in numbers)
        last = max((queue[-1] for queue in queues if queue), default=None)
        if last is None:
            act(now)
        else:
            last.callbacks.append(act)

    def _on_timer(self, awaited: _Batch) -> None:
        """Finish the batches that are due. Wait again if a pause has postponed the awaited one."""
        now = self._timer.now()
        self._postpone_after_pause(now)
        while (batch := self._next_batch()) and batch.ends_at <= now + self._timer.resolution_s:
            self._finish(batch)
        if not awaited.is_finished:
            self._timer.call_at(awaited.ends_at, partial(self._on_timer, awaited))

    def _next_batch(self) -> _Batch | None:
        queues = (group.unfinished for group in self._groups.values())
        return min((queue[0] for queue in queues if queue), default=None)

    def _finish(self, batch: _Batch) -> None:
        group = self._groups[batch.group]
        group.unfinished.popleft()
        group.executor.by_thread = batch.executed
        batch.is_finished = True
        for act in batch.callbacks:
            act(batch.ends_at)
        if self._has_flow_control:
            if self._host is not None:
                self._host.wake(batch.group)
            self.drain_node()

    def _postpone_after_pause(self, now: float) -> None:
        """Postpone all work by as long as the next batch is overdue, and reserve cores for that."""
        resumed_at = now - LATE_RESOLUTIONS_MAX * self._timer.resolution_s
        overdue = self._next_batch()
        if overdue is None or overdue.ends_at >= resumed_at:
            return
        stopped_at = overdue.ends_at

        def postponed(at: float) -> float:
            return resumed_at + (at - stopped_at) if at >= stopped_at else at

        self.has_room_at = postponed(self.has_room_at)
        for group in self._groups.values():
            for batch in group.unfinished:
                batch.ends_at = postponed(batch.ends_at)
            for thread, free_at in enumerate(group.threads_free_at):
                if free_at > stopped_at:
                    starts_at = max(free_at, resumed_at)
                    lost_s = postponed(free_at) - starts_at
                    group.threads_free_at[thread] = self._resources.reserve_thread(
                        starts_at, lost_s
                    )

    def pending_s(self, now: float, request_s: float) -> float:
        """Return about how long until the requests that are not reserved yet are executed."""
        waits_s = [0.0]
        for group in self._groups.values():
            if requests := group.new_requests:
                queued_s = max(0.0, min(group.threads_free_at) - now)
                waits_s.append(queued_s + request_s * max(requests / len(group.threads_free_at), 1))
        return max(waits_s)

    @property
    def busiest_s(self) -> float:
        """How long the busiest thread has worked."""
        return max(group.busy_s for group in self._groups.values())
