"""Which processes of a Ray cluster count as a run's own, rather than as background load."""

import os
import sys

import psutil
import pytest
import ray

from actors.cluster.ray_processes import cpu_by_process_s
from experiments.runner.on_ray.ray_backend import RayBackend
from tests.support.command import Command, with_name
from tests.support.on_ray import wait_until_nothing_is_left

pytestmark = pytest.mark.ray

OTHER_JOB = """
import os, signal, sys
import ray
from experiments.runner.on_ray.ray_connection import RayConnection

@ray.remote(num_cpus=0)
class Actor:
    def pid(self):
        return os.getpid()

with RayConnection(sys.argv[1]):
    actor, task = Actor.remote(), ray.remote(lambda: os.getpid())
    print("workers", *ray.get([actor.pid.remote(), task.remote()]), flush=True)
    signal.pause()
"""


def test_rays_services_and_this_jobs_workers_count_but_no_other_jobs(live: RayBackend) -> None:
    @ray.remote(num_cpus=0)
    class Actor:
        def pid(self) -> int:
            return os.getpid()

    actor = Actor.remote()
    job = Command(ray.get_runtime_context().gcs_address, program=(sys.executable, "-c", OTHER_JOB))
    try:
        others = set(map(int, job.read_until("workers").split()[1:]))
        own = ray.get(actor.pid.remote())
        counted = cpu_by_process_s().keys()
    finally:
        job.kill()
        ray.kill(actor)
    services = with_name(psutil.Process().children(recursive=True), "raylet", "gcs_server")
    assert {own, *(each.pid for each in services)} <= counted
    assert len(others) == 2
    assert counted.isdisjoint(others)
    wait_until_nothing_is_left()
