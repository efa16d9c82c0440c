"""Paxoscope shares a process with a program that uses Ray itself, and leaves it as it found it."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from experiments.storage import environment
from tests.support.loopback import refusing_address
from tests.support.on_ray import TIMEOUT_S

pytestmark = pytest.mark.ray

PRELUDE = """
import logging, os, signal, sys, threading
import paxoscope, ray
from ray._private import ray_constants, utils, worker
from ray._private.node import Node
from experiments.runner.on_ray.ray_connection import RayConnection

def state():
    found = {**os.environ, **vars(ray_constants), **vars(utils), **vars(Node)}
    found |= {each: signal.getsignal(each) for each in (signal.SIGINT, signal.SIGTERM)}
    return found | {"logs": worker._worker_logs_enabled, "level": logging.getLogger("ray").level}

def changes(before):
    now = state()
    names = {*before, *now} - {"linux_prctl"}  # A cache of Ray itself.
    return [name for name in names if before.get(name) != now.get(name)]

def run(**options):
    small = {"protocol": "jpaxos", "clients": 1, "warmup_s": 0.1, "duration_s": 0.5}
    return paxoscope.run("demo", case="this machine", **small, **options)
"""


def execute(folder: Path, program: str) -> list[str]:
    """Return the lines that a program prints. Its own Ray contacts nothing but this machine."""
    # Without a provider, Ray's API server would request the metadata addresses of clouds.
    (folder / "ray_bootstrap_config.yaml").write_text("provider: {type: local}\n")
    ended = subprocess.run(
        [sys.executable, "-c", PRELUDE + program],
        cwd=folder,
        env={
            "PATH": os.environ["PATH"],
            "PYTHONPATH": str(environment.ROOT),
            "HOME": str(folder),
            "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",
            "RAY_USAGE_STATS_ENABLED": "0",
        },
        capture_output=True,
        text=True,
        check=False,
        timeout=2 * TIMEOUT_S,
    )
    assert ended.returncode == 0, ended.stderr
    return ended.stdout.splitlines()


AFTER_A_RUN = """
before = state()
print(len(run().runs))
assert not changes(before), changes(before)
assert not ray.is_initialized()

class Output:
    has_greeting = threading.Event()
    flush = staticmethod(sys.stdout.flush)
    def write(self, text):
        if "hello from a task" in text:
            self.has_greeting.set()

ray.init(address="local", num_cpus=1, include_dashboard=False)
sys.stdout = Output()
ray.get(ray.remote(lambda: print("hello from a task", flush=True)).remote())
print(Output.has_greeting.wait(60), file=sys.__stdout__)
"""


@pytest.mark.long
def test_after_a_run_nothing_has_changed_and_the_tasks_of_the_program_print(tmp_path: Path) -> None:
    lines = execute(tmp_path, AFTER_A_RUN)
    assert (lines[0], lines[-1]) == ("1", "True")


AFTER_INIT = """
ray.init(address="local", num_cpus=2, include_dashboard=False)
before, own = state(), ray.get_runtime_context().gcs_address
print(own)
for address in ("OTHER", own, None):
    try:
        run(address=address)
    except paxoscope.InputError as error:
        print(error)
print(bool(run(address=own, backend="simulation", network_delay_ms=1)))
assert not changes(before), changes(before)
print(ray.get(ray.remote(lambda: 7).remote()))
"""


@pytest.mark.long
def test_a_programs_own_ray_is_used_or_refused_with_a_fix(tmp_path: Path) -> None:
    with refusing_address() as other:
        lines = execute(tmp_path, AFTER_INIT.replace("OTHER", other))
    own, elsewhere, too_small, without_address, has_simulated, answer = lines
    assert all(fact in elsewhere for fact in (other, own, "ray.shutdown()"))
    for line in (too_small, without_address):
        assert all(fact in line for fact in ("4 CPUs", "has 2", "ray.shutdown()", "num_cpus=4"))
    assert (has_simulated, answer) == ("True", "7")


WITHOUT_INTERNALS = """
from experiments.runner.on_ray import ray_internals

ray_internals.JobConfig = lambda: "no private options"
for name in ("grpc_utils", "services", "node"):
    sys.modules[f"ray._private.{name}"] = None
del utils.set_sigterm_handler, utils.set_kill_on_parent_death_linux
del ray_constants.RAY_ENABLE_UV_RUN_RUNTIME_ENV, ray._raylet.AuthenticationTokenLoader
ray.init = lambda address, job_config, **_: print(address, job_config, sep=": ")
ray.shutdown = lambda: None
del os.environ["RAY_USAGE_STATS_ENABLED"], os.environ["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"]
ray_constants.ENABLE_RAY_CLUSTER = True
before = state()
for address in (None, "auto"):
    with RayConnection(address):
        assert not worker._worker_logs_enabled, "what exists is still used"
    assert not changes(before), changes(before)
"""


def test_a_connection_goes_on_without_the_private_parts_that_ray_lacks(tmp_path: Path) -> None:
    """The installed Ray needs these parts to start, so its start is mocked."""
    lines = execute(tmp_path, WITHOUT_INTERNALS)
    assert lines == ["local: no private options", "auto: no private options"]


@pytest.mark.long
def test_a_connection_that_fails_changes_nothing(tmp_path: Path) -> None:
    program = """
before = state()
try:
    run(address="OTHER")
except paxoscope.RunFailed:
    print(changes(before))
"""
    with refusing_address() as other:
        assert execute(tmp_path, program.replace("OTHER", other)) == ["[]"]
