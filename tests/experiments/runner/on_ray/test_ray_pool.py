"""Simulated runs as Ray tasks."""

import os
import signal
from pathlib import Path

import msgspec
import psutil
import pytest
import ray

from actors.runtime.cores import available_cores
from experiments.errors import RunFailed
from experiments.runner.events import Ended
from experiments.runner.on_ray import ray_pool
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.on_ray.ray_connection import RayConnection
from experiments.runner.on_ray.ray_pool import RayWorkerPool
from experiments.runner.simulated import simulated_backend
from experiments.runner.simulated.local_pool import map_unordered
from experiments.runner.simulated.simulated_backend import SimulatedBackend, simulate
from experiments.storage import store
from experiments.suite import RunSpec
from tests.support.command import Command
from tests.support.fake_backend import FakeBackend
from tests.support.on_ray import TIMEOUT_S, wait_until_nothing_is_left
from tests.support.recorded_sweep import SUITE, assert_equal_results, sweep

pytestmark = pytest.mark.ray


@pytest.fixture
def address(live: RayBackend) -> str:
    """Return the address of the Ray that the tests share."""
    return ray.get_runtime_context().gcs_address


def on_ray(address: str, at_once: int = 2) -> SimulatedBackend:
    """Return a backend with few tasks at once, which does not overload this machine."""
    return SimulatedBackend(RayWorkerPool(address), at_once)


@pytest.mark.long
def test_ray_tasks_give_the_same_results_as_this_process(address: str, tmp_path: Path) -> None:
    sweep(tmp_path / "tasks", on_ray(address))
    sweep(tmp_path / "here", FakeBackend(simulate))
    assert_equal_results(tmp_path / "tasks", tmp_path / "here")
    assert ray.is_initialized(), "the connection of others is left as it was"


def test_as_many_tasks_run_at_once_as_the_cluster_has_cores(address: str) -> None:
    """This Ray has many more logical CPUs, for actors that are mostly idle."""
    with RayWorkerPool(address) as tasks:
        assert tasks.count == available_cores() < ray.cluster_resources()["CPU"]


def test_the_cores_of_a_machine_with_several_nodes_count_once(
    address: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    nodes = 3 * ray.nodes()
    monkeypatch.setattr(ray, "nodes", lambda: nodes)
    with RayWorkerPool(address) as tasks:
        assert tasks.count == available_cores()


def test_lost_nodes_have_no_cores(address: str, monkeypatch: pytest.MonkeyPatch) -> None:
    (node,) = [each for each in ray.nodes() if each["Alive"]]
    head, lost = node | {"Resources": {}}, node | {"NodeID": "0" * 56}
    for nodes in ([lost], [lost | {"Alive": False}], []):
        monkeypatch.setattr(ray, "nodes", lambda nodes=nodes: [head, *nodes])
        with pytest.raises(RunFailed, match="has no CPUs"):
            RayWorkerPool(address).__enter__()


def test_a_node_with_other_code_is_refused(address: str, monkeypatch: pytest.MonkeyPatch) -> None:
    with RayWorkerPool(address):  # Ray copies a task, with the names it uses, at its first call.
        pass
    monkeypatch.setattr(ray_pool, "code_digest", lambda: "that of this command")
    with pytest.raises(RunFailed, match="a node runs a different code version than this command"):
        RayWorkerPool(address).__enter__()


def test_a_lost_task_is_a_failed_run_and_the_sweep_continues(
    address: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(simulated_backend, "_simulate", die_in_second_repeat)
    sweep(tmp_path, on_ray(address))
    by_repeat = store.read_runs(tmp_path).groupby("repeat")["outcome"].unique()
    assert by_repeat[0] == ["ok"]
    (reason,) = by_repeat[1]
    assert reason.startswith("its Ray task was lost: ")


def die_in_second_repeat(run: RunSpec) -> Ended:
    if run.repeat == 1:
        os.kill(os.getpid(), signal.SIGKILL)
    return Ended(run, simulate(run.config))


@pytest.mark.long
def test_a_lost_task_can_succeed_at_the_second_attempt(address: str, tmp_path: Path) -> None:
    with RayWorkerPool(address) as tasks:
        _, (_, result) = map_unordered(tasks, die_at_first, [tmp_path / "tried"], tries=2)
    assert result == "done"


def die_at_first(tried: Path) -> str:
    if not tried.exists():
        tried.touch()
        os.kill(os.getpid(), signal.SIGKILL)
    return "done"


def test_an_exception_in_a_task_is_returned_unchanged(address: str) -> None:
    with RayWorkerPool(address) as tasks:
        _, (_, result) = map_unordered(tasks, fail, [3])
    assert isinstance(result, RunFailed)
    assert str(result) == "it never ends: 3"


def fail(given: int) -> None:
    raise RunFailed(f"it never ends: {given}")


# --- The command --------------------------------------------------------------------------------


@pytest.fixture
def suite(tmp_path: Path) -> Path:
    """Return the file of a suite with many short runs."""
    path = tmp_path / "many.toml"
    many = msgspec.structs.replace(SUITE, name="many", repeats=100)
    path.write_text(many.to_toml())
    return path


@pytest.mark.parametrize("where", ["processes", "tasks"])
@pytest.mark.long
def test_ctrl_c_leaves_no_processes_and_loses_no_finished_run(
    suite: Path, tmp_path: Path, address: str, where: str
) -> None:
    on = ["--address", address, "--parallel", "2"] if where == "tasks" else []
    command = Command("run", str(suite), "--out", str(tmp_path / "out"), *on)
    try:
        command.read_until("[3/200] ")
        family = command.family()
        command.press_ctrl_c()
        ended = command.ended()
    finally:
        command.kill()
    assert (ended.code, ended.err.splitlines()[1:]) == (130, [])
    assert ended.err.startswith("paxoscope: interrupted; ")
    _, still_there = psutil.wait_procs(family, TIMEOUT_S)
    assert still_there == []
    kept = store.read_runs(tmp_path / "out")
    assert f"{len(kept)} of 200 runs are saved; resume with: paxoscope run" in ended.err
    lines = [line for line in ended.out.splitlines() if line.startswith("[")]
    assert 3 <= len(lines) <= len(kept) <= len(lines) + 1
    assert set(kept["outcome"]) == {"ok"}
    assert len(store.timeline(tmp_path / "out")["run_id"].unique()) == len(kept)
    if where == "tasks":
        wait_until_nothing_is_left()


def test_an_existing_connection_is_used_and_left_open(live: RayBackend) -> None:
    before = ray.get_runtime_context().get_job_id()
    address = ray.get_runtime_context().gcs_address
    for same in (None, address, address.replace("127.0.0.1", "localhost")):
        with RayConnection(same):
            assert ray.get_runtime_context().get_job_id() == before
    assert ray.is_initialized()
