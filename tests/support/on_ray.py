"""Runs clusters on the local Ray, finds their processes, and checks that nothing is left."""

import asyncio
import time
from collections.abc import Callable, Coroutine, Iterable
from functools import wraps
from typing import Any

import psutil
import ray
from ray._private import state

from actors.cluster.cluster import Cluster
from actors.protocols.types import NodeId
from experiments.runner.events import Ended
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.unstored_run import last_attempt
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig
from tests.support.safety import assert_safe

TIMEOUT_S = 120.0
"""Longest time that a test waits for an event. After that, it fails."""

SHARED: list[RayBackend] = []
"""The backend that the tests of this process share, once it has started."""


def idle_actors(backend: RayBackend) -> list[Any]:
    """Return the handles of the actors that a backend keeps for later runs."""
    return [handle for of_kind in backend._pool._idle.values() for handle in of_kind]


def run_until_valid(backend: RayBackend, config: RunConfig) -> Ended:
    """Run modelled hosts as a sweep does, with more dilation if busy cores delay their actors."""
    ended = last_attempt(backend.run_all, RunSpec("", config, 0, has_final_windows=True))
    assert_safe(ended.result.safety)
    assert ended.result.outcome == "ok"
    return ended


def in_event_loop[T](work: Callable[..., Coroutine[Any, Any, T]]) -> Callable[..., T]:
    """Turn a coroutine function into a function that runs it in a new event loop."""

    @wraps(work)
    def run(*arguments: Any, **named: Any) -> T:
        return asyncio.run(work(*arguments, **named))

    return run


def processes(cluster: Cluster) -> dict[NodeId, psutil.Process]:
    """Return the process of each actor in a cluster."""
    table = state.actors()
    return {
        address: psutil.Process(table[member.handle._actor_id.hex()]["Pid"])
        for address, member in cluster._group.members.items()
    }


def wait_until_nothing_is_left() -> None:
    """Wait until Ray has removed the actors and placement groups of a driver that has ended."""
    until_s = time.monotonic() + TIMEOUT_S
    while True:
        try:
            assert_nothing_is_left()
            break
        except AssertionError:
            if time.monotonic() > until_s:
                raise
        time.sleep(0.1)  # Ray sends no event for this.


def assert_nothing_is_left(once: Iterable[psutil.Process] = ()) -> None:
    """Assert that Ray has no actors and placement groups, and that the processes in `once` end.

    The node agents and the idle actors of this driver may stay, because they run until it ends.
    """
    driver = ray.get_runtime_context().get_job_id()
    idle = {each._actor_id.hex() for backend in SHARED for each in idle_actors(backend)}
    there = [
        actor
        for key, actor in state.actors().items()
        if actor["State"] != "DEAD" and key not in idle
    ]
    assert [
        each for each in there if (each["ActorClassName"], each["JobID"]) != ("NodeAgent", driver)
    ] == []
    groups = ray.util.placement_group_table().values()
    assert [group for group in groups if group["state"] != "REMOVED"] == []
    _, still_there = psutil.wait_procs(list(once), TIMEOUT_S)
    assert still_there == []
