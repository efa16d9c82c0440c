"""Actors serve one run after the other, unless that could bias a run. On a local Ray."""

import asyncio
import gc
import os
import sys
import threading
from pathlib import Path
from typing import Any, NamedTuple

import psutil
import pytest
import ray

from actors.cluster import actor_pool
from actors.cluster.actor_pool import ActorKind, ActorPool
from actors.protocols.config import WorkloadConfig
from actors.runtime.sampled_runner import SampledRunner
from experiments.errors import RunFailed
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.suite.run_config import RunConfig
from tests.support import command
from tests.support.on_ray import TIMEOUT_S, idle_actors
from tests.support.own_protocols import imported
from tests.support.safety import assert_safe

SHORT = {"replicas": 1, "clients": 4, "warmup_s": 0.0, "duration_s": 0.2, "cooldown_s": 0.0}


class Remains(NamedTuple):
    """What a run could leave in the process of an actor."""

    files: int
    cores: set[frozenset[int]]
    """The cores of each thread."""
    runners: int


def _remains(_: object) -> Remains:
    runners = sum(isinstance(each, SampledRunner) for each in gc.get_objects())
    files = psutil.Process().open_files()
    sockets = psutil.Process().net_connections("all")
    own = [each for each in sockets if "paxoscope" in str(each.laddr)]
    of_runs = [each for each in files if "paxoscope-node-agent" in each.path]
    cores = {
        frozenset(os.sched_getaffinity(each.native_id))
        for each in threading.enumerate()
        if each.native_id
    }
    return Remains(len(own) + len(of_runs), cores, runners)


def _ask(live: RayBackend, question: Any) -> list[Any]:
    return ray.get([each.__ray_call__.remote(question) for each in idle_actors(live)])


def processes_after(live: RayBackend, **settings: Any) -> set[int]:
    """Execute a run, and return the processes that are kept."""
    assert_safe(live.run(RunConfig(**SHORT | settings)).safety)
    return set(_ask(live, lambda _: os.getpid()))


@pytest.fixture
def backend(live: RayBackend) -> RayBackend:
    """Return the shared backend, without the actors of other tests."""
    live._pool.shut_down()
    return live


@pytest.mark.long
@pytest.mark.ray
def test_other_points_reuse_processes_but_repeats_of_one_point_do_not(backend: RayBackend) -> None:
    first = processes_after(backend)
    assert len(first) == 2
    assert processes_after(backend, protocol="raft") == first
    assert processes_after(backend, clients=5, seed=7) == first
    assert not processes_after(backend, seed=7) & first


@pytest.mark.long
@pytest.mark.ray
def test_a_run_leaves_nothing_in_its_processes(live: RayBackend) -> None:
    settings = {"protocol": "spaxos", "crash_model": "full", "network_delay_ms": 1.0}
    processes_after(live, **settings, cores_per_host=1, client_timeout_ms=50_000.0)
    for remains in _ask(live, _remains):
        assert remains == Remains(0, {frozenset(os.sched_getaffinity(0))}, 0)


@pytest.mark.ray
def test_dead_and_failed_actors_are_replaced(backend: RayBackend) -> None:
    killed, kept = map(psutil.Process, processes_after(backend))
    killed.kill()
    now = processes_after(backend, clients=5)
    assert (len(now), kept.pid in now, killed.pid in now) == (2, True, False)
    with pytest.raises(RunFailed):
        backend.run(
            RunConfig(**SHORT, service=imported("tests.support.deliberate_bugs:FAILING_SERVICE"))
        )
    assert idle_actors(backend) == []
    assert psutil.wait_procs([kept], TIMEOUT_S)[1] == []


SERVICE = """
from actors.services.null import NullService, NullWorkload
from actors.services.registry import ServiceDefinition

class Own(NullService):
    def execute(self, commands):
        assert VERSION == 1, "the second version runs"
        return super().execute(commands)

SERVICE = ServiceDefinition(name="own", description="", service=Own, workload=NullWorkload)
"""


@pytest.mark.ray
@pytest.mark.long
def test_a_changed_file_of_the_user_runs_in_new_processes(tmp_path: Path) -> None:
    program = f"""
from pathlib import Path
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.suite.run_config import RunConfig
from tests.support.own_protocols import imported

with RayBackend() as backend:
    for version in (1, 22):
        Path("own.py").write_text({SERVICE!r} + f"VERSION = {{version}}")
        print(backend.run(RunConfig(**{SHORT}, service=imported("own"))).safety)
"""
    ended = command.run("-c", program, program=[sys.executable], folder=tmp_path)
    (verdict,) = ended.out.splitlines()
    assert_safe(verdict)
    assert "the second version runs" in ended.err


# --- Without Ray --------------------------------------------------------------------------------


class Idle:
    """An actor that closes at once."""

    def __init__(self) -> None:
        self.close = self

    async def remote(self) -> None:
        pass


@pytest.fixture
def killed(monkeypatch: pytest.MonkeyPatch) -> list[Idle]:
    killed: list[Idle] = []
    monkeypatch.setattr(actor_pool, "kill_actors", killed.extend)
    monkeypatch.setattr(actor_pool.ray_nodes, "is_ray_gone", lambda: False)
    return killed


@pytest.mark.parametrize(
    ("versions", "replacements"),
    [(["", "a", "", "a"], 0), (["a", "b"], 1), (["a", "", "b"], 1), (["a", "b", "a"], 2)],
)
def test_no_process_sees_two_versions_of_the_files_of_a_user(
    killed: list[Idle], versions: list[str], replacements: int
) -> None:
    pool = ActorPool()
    for version in versions:
        pool.prepare(WorkloadConfig(), version)
        kind = ActorKind.of(Idle, "node", "demo", "replica-0", peers=2)
        asyncio.run(pool.put_back(kind, asyncio.run(pool.take(kind)) or Idle()))
    assert len(killed) == replacements


def test_only_a_few_actors_stay_idle_on_each_node(killed: list[Idle]) -> None:
    pool = ActorPool()
    for node, role in (("a", "replica"), ("a", "coordinator"), ("b", "replica")):
        for _ in range(actor_pool.SPARE_MAX - 1):
            asyncio.run(pool.put_back(ActorKind.of(Idle, node, "demo", role, peers=2), Idle()))
    pool.trim()
    assert len(killed) == actor_pool.SPARE_MAX - 2


@pytest.mark.parametrize("peers", [2, 333, 456])
def test_an_actor_accepts_more_calls_than_its_peers_have_in_flight(peers: int) -> None:
    """Ray accepts 1,000 calls at a time by default, and some calls last for the whole run."""
    kind = ActorKind.of(Idle, "node", "demo", "replica-0", peers)
    assert kind.max_concurrency >= 3 * peers + 1000
