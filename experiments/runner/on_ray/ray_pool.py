"""Calls a function on many items as Ray tasks, one on each core of a cluster."""

import math
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, suppress
from functools import cache, wraps
from typing import Any, Self

import ray
from ray.exceptions import RayError, RayTaskError
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from actors.cluster import ray_nodes
from actors.cluster.actor_group import failure_reason
from actors.cluster.autoscaler import NodeLease
from actors.cluster.code_version import OTHER_CODE_ADVICE, code_digest
from actors.cluster.demand import Demand
from actors.cluster.node_selector import NodeSelector
from actors.operating_system import allowed_cores, machine_id
from actors.plugins.extensions import importing_users_code
from actors.runtime.cores import CpuQuota, cpu_quota
from experiments.errors import ConnectionFailed, RunFailed, WorkerLost
from experiments.runner.on_ray.ray_address import launched_workers
from experiments.runner.on_ray.ray_connection import RayConnection, noticing_lost_head

CHECK_AFTER_S = 10.0
"""Time without a result after which to check whether Ray still answers."""

ANSWER_TIMEOUT_S = 60.0
"""Time to wait at the start until all nodes have reported their cores."""


class RayWorkerPool:
    """A `WorkerPool` of tasks on the cluster at `address`, or on a local Ray of its own."""

    def __init__(self, address: str | None, sweep: str = "") -> None:
        self._sweep = sweep
        self._connection = RayConnection(address)
        self._running: set[Any] = set()  # Ray types its references as Any.
        self._opened = ExitStack()
        self.count = 0  # Until the cluster is known.

    def __enter__(self) -> Self:
        with ExitStack() as opening:
            opening.enter_context(self._connection)
            opening.enter_context(noticing_lost_head())  # It also covers `__exit__`.
            lease = NodeLease(self._sweep, launched_workers())
            opening.callback(lease.release)
            lease.acquire(Demand(hosts=(NodeSelector(),)))  # Tasks need one node, and use all.
            self.count = _count_cores()
            if not self.count:
                raise RunFailed("the Ray cluster has no CPUs for tasks")
            self._opened = opening.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        with self._opened:
            if self._running and ray_nodes.is_ray_gone():
                return
            for call in self._running:
                with suppress(RayError, RuntimeError):  # Ray may end meanwhile.
                    ray.cancel(call, force=True)

    def submit[T, R](self, work: Callable[[T], R], item: T) -> Any:
        """Start `work(item)` as a task; Ray does not retry a lost task."""
        with noticing_lost_head():
            call = _as_task(work).remote(item)
            self._running.add(call)  # A Ray client's reference needs the head to be hashed.
        return call

    def wait(self, calls: Sequence[Any]) -> Iterator[tuple[Any, Any]]:
        """Wait up to a few seconds for a task to end; yield the ended tasks with their results.

        Raises ConnectionFailed if Ray is gone.
        """
        with noticing_lost_head():
            ended, _ = ray.wait(list(calls), timeout=CHECK_AFTER_S)
        if not ended and ray_nodes.is_ray_gone():
            raise ConnectionFailed("Ray has stopped answering")
        for call in ended:
            self._running.remove(call)
            try:
                with noticing_lost_head():
                    result = ray.get(call)
            except RayTaskError as error:
                result = error.cause
            except RayError as error:
                result = WorkerLost(f"its Ray task was lost: {failure_reason(error)}")
            yield call, result


@cache  # Ray sends the code to the cluster once for each result of `ray.remote`.
def _as_task(work: Callable[[Any], Any]) -> Any:
    @wraps(work)
    def task(item: Any) -> Any:
        with importing_users_code():
            return work(item)

    return ray.remote(num_cpus=1, max_retries=0, scheduling_strategy="SPREAD")(task)


def _count_cores() -> int:
    """Return the number of cores that all nodes together may use for tasks.

    Ray does not know it, because `ray start` accepts any number of CPUs, and several nodes may
    share a machine. So each node reports its cores. Raise RunFailed if a node has other code.
    """
    calls = []
    for node_id in ray_nodes.usable_nodes():
        on_this_node = NodeAffinitySchedulingStrategy(node_id, soft=False)
        calls.append(_cores_of_node.options(scheduling_strategy=on_this_node).remote())
    answered, _ = ray.wait(calls, num_returns=len(calls), timeout=ANSWER_TIMEOUT_S)
    cores_by_machine: dict[str, set[int]] = defaultdict(set)
    quotas_by_machine: dict[str, set[CpuQuota]] = defaultdict(set)
    for call in answered:
        with suppress(RayError):  # The node is lost.
            machine, node_cores, quota, node_digest = ray.get(call)
            if node_digest != code_digest():
                raise RunFailed(
                    f"a node runs a different code version than this command; {OTHER_CODE_ADVICE}"
                )
            cores_by_machine[machine] |= node_cores
            quotas_by_machine[machine].add(quota)
    # The nodes of a machine share its cores, and can use no more than the sum of their CPU quotas.
    total = 0
    for machine, machine_cores in cores_by_machine.items():
        quota_cores = sum(quota.cores for quota in quotas_by_machine[machine])
        total += math.ceil(min(len(machine_cores), quota_cores))
    return total


@ray.remote(num_cpus=0)
def _cores_of_node() -> tuple[str, set[int], CpuQuota, str]:
    """Return this node's machine id, its usable cores, its CPU quota and its code's checksum."""
    return machine_id(), allowed_cores(), cpu_quota(), code_digest()
