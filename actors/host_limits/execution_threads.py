"""Models the threads that execute requests on a host with more cores than threads.

A state machine executes its requests in order, so each group has one thread, unless
`execution_threads` says otherwise. A thread uses one core at a time, and the other cores serve the
network meanwhile. The node has executed its requests at once; here they only take time:

- Replies wait until their group has executed all earlier requests. Messages to other hosts do not.
- While `execution_backlog_max` batches of a group wait, the node reads nothing from other hosts.
  So a replica whose execution cannot keep up falls behind, as a real one does.
"""

import math
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass

from actors.host_limits.resource_budget import HostResources
from actors.protocols.config import Config
from actors.protocols.execution.executor import Executor
from actors.protocols.groups.replica import GroupExecutors


@dataclass(slots=True)
class _Group:
    executor: Executor
    threads_free_at: list[float]
    batches_done_at: deque[float]
    """When its latest batches end, the oldest first."""
    reserved_requests: int = 0
    busy_s: float = 0.0
    """The mean time that each of its threads has worked."""

    @property
    def new_requests(self) -> int:
        return self.executor.executed_here - self.reserved_requests


class ExecutionThreads:
    """The execution threads of one replica. A host without groups has only group 0."""

    def __init__(self, config: Config, resources: HostResources, executor: Executor) -> None:
        executors = executor.by_group if isinstance(executor, GroupExecutors) else {0: executor}
        threads, backlog_max = config.execution_threads, config.execution_backlog_max
        self._groups = {
            number: _Group(
                each, [-math.inf] * threads, deque([-math.inf] * backlog_max, backlog_max)
            )
            for number, each in executors.items()
        }
        self._resources = resources
        self.has_room_at = -math.inf
        """When fewer than `execution_backlog_max` batches wait in every group."""

    def reserve(self, now: float, request_s: float) -> None:
        """Reserve cores for the requests executed since the last call, each taking `request_s`."""
        for group in self._groups.values():
            if requests := group.new_requests:
                group.reserved_requests += requests
                self._reserve_batch(group, now, requests, request_s)
                self.has_room_at = max(self.has_room_at, group.batches_done_at[0])

    def _reserve_batch(self, group: _Group, now: float, requests: int, request_s: float) -> None:
        """Divide a batch among the threads of its group that are free first."""
        free_at = group.threads_free_at
        free_at.sort()
        threads = min(requests, len(free_at))
        share_s = requests * request_s / threads
        for thread in range(threads):
            free_at[thread] = self._resources.reserve_thread(max(now, free_at[thread]), share_s)
        group.batches_done_at.append(max(free_at))
        group.busy_s += requests * request_s / len(free_at)

    def done_at(self, groups: Iterable[int] | None = None) -> float:
        """Return when some groups, by default all, have executed what is reserved."""
        numbers = self._groups if groups is None else groups
        return max(self._groups[number].batches_done_at[-1] for number in numbers)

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
