"""Locks on nodes, on a real Ray. A lock's node need not exist."""

import json
import sys
from collections.abc import Iterator

import pytest
import ray

from actors.cluster.node_locks import NAMESPACE, NodeLocks
from experiments.runner.on_ray.ray_backend import RayBackend
from tests.support.command import Command
from tests.support.on_ray import wait_until_nothing_is_left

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
    wait_until_nothing_is_left()
    assert locks.try_take(["a"])
    assert NodeLocks().rivals("a").keys() == {"a"}
