"""Locks on nodes, on a real Ray. A lock's node need not exist."""

import json
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import psutil
import pytest
import ray
from ray._private import state

from actors.cluster import node_locks
from actors.cluster.node_locks import NAMESPACE, NodeLocks
from experiments.runner.on_ray.ray_backend import RayBackend
from tests.support.command import Command
from tests.support.on_ray import wait_until_nothing_is_left
from tests.support.polling import wait_until

pytestmark = pytest.mark.ray

HOLDER = """
import signal, sys
from actors.cluster.node_locks import NodeLocks
from experiments.runner.on_ray.ray_connection import RayConnection

with RayConnection(sys.argv[1]):
    locks = NodeLocks("other")
    print("locked", locks.try_take(["b"]), flush=True)
    signal.pause()
"""


def processes_of_locks() -> list[dict[str, Any]]:
    """Return the lock actors that have a process, or wait for one."""
    actors = state.actors().values()
    started = [each for each in actors if each["State"] not in ("DEAD", "DEPENDENCIES_UNREADY")]
    return [each for each in started if "Lock" in each["ActorClassName"]]


@pytest.fixture
def locks(live: RayBackend) -> Iterator[NodeLocks]:
    locks = NodeLocks("mine")
    yield locks
    locks.release()
    wait_until_nothing_is_left()


def test_a_lock_names_its_job_and_excludes_others_until_its_owner_is_killed(
    locks: NodeLocks,
) -> None:
    job = {"runtime_env": {}, "metadata": {"job_submission_id": "paxoscope-17"}}
    holder = Command(
        ray.get_runtime_context().gcs_address,
        program=(sys.executable, "-c", HOLDER),
        environment={"RAY_JOB_CONFIG_JSON_ENV_VAR": json.dumps(job)},
    )
    try:
        assert holder.read_until("locked").split() == ["locked", "True"]
        assert locks.try_take(["a"])
        assert locks.rivals("abc") == {"b": "other (job paxoscope-17)"}
        assert not locks.try_take(["a", "b"])
        assert NodeLocks().rivals("a") == {}, "a sweep that waits holds nothing"
    finally:
        holder.kill()
    wait_until_nothing_is_left()
    assert locks.try_take(["b"])


@pytest.mark.long
def test_a_lock_that_has_died_is_taken_again(locks: NodeLocks) -> None:
    assert locks.try_take(["a"])
    ray.kill(ray.get_actor("paxoscope/lock/a", NAMESPACE))
    wait_until(lambda: not NodeLocks().rivals("a"))
    assert locks.try_take(["a"])
    assert NodeLocks().rivals("a").keys() == {"a"}


def test_all_locks_of_a_sweep_cost_one_process(locks: NodeLocks) -> None:
    assert locks.try_take("ab")
    assert locks.try_take("bcd")
    assert NodeLocks().rivals("abcde").keys() == {*"abcd"}
    assert len(processes_of_locks()) == 1


def test_the_nodes_of_a_keeper_that_does_not_answer_stay_taken(
    locks: NodeLocks, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert locks.try_take("a")
    (keeper,) = (psutil.Process(each["Pid"]) for each in processes_of_locks())
    monkeypatch.setattr(node_locks, "ANSWER_TIMEOUT_S", 0)
    keeper.suspend()
    try:
        assert NodeLocks().rivals("ab") == {"a": node_locks.UNKNOWN_HOLDER}
    finally:
        keeper.resume()


@pytest.mark.long
def test_exactly_one_of_simultaneous_sweeps_gets_the_nodes(locks: NodeLocks) -> None:
    sweeps = [locks, NodeLocks(), NodeLocks()]
    try:
        with ThreadPoolExecutor() as threads:
            assert sum(threads.map(NodeLocks.try_take, sweeps, ["abc", "cba", "bca"])) == 1
    finally:
        for sweep in sweeps:
            sweep.release()


@pytest.mark.long
def test_locks_end_with_their_process_and_are_taken_again(locks: NodeLocks) -> None:
    assert locks.try_take("ab")
    (process,) = processes_of_locks()
    psutil.Process(process["Pid"]).kill()
    wait_until_nothing_is_left()
    wait_until(lambda: locks.try_take("ab"))  # Ray may take a moment to free the names.
    assert NodeLocks().rivals("ab").keys() == {*"ab"}
