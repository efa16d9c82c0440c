"""The rule that says whether a command runs on this machine or on a cluster."""

import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace

import pytest

from experiments.runner.backends import Backends, worker_pool
from experiments.runner.on_ray import ray_address
from experiments.runner.on_ray.ray_address import describe_place, find_cluster
from experiments.runner.on_ray.ray_pool import RayWorkerPool
from experiments.runner.simulated.local_pool import LocalWorkerPool
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig
from tests.support.fake_backend import leave_backends_closed

HEAD = "192.0.2.10:6379"


@pytest.fixture(autouse=True)
def cluster_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the file that `ray up` has left in a new home folder."""
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr("ray.is_initialized", lambda: False)  # Other tests leave a connection.
    path = tmp_path / "ray_bootstrap_config.yaml"
    path.write_text("provider: {type: local}\n")
    return path


@contextmanager
def autoscaler(*options: str) -> Iterator[None]:
    """Run a process with the options that Ray gives to the autoscaler of a head."""
    command = [
        sys.executable,
        "-c",
        "print(flush=True); input()",
        f"--gcs-address={HEAD}",
        *options,
    ]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        process.stdout.readline()
        try:
            yield
        finally:
            process.kill()


def test_the_workers_of_ray_up_are_known_only_while_its_head_runs(cluster_file: Path) -> None:
    node_types = {"head": {}, "hosts": {"min_workers": 3}, "clients": {"min_workers": 1}}
    cluster_file.write_text(json.dumps({"available_node_types": node_types}))
    assert ray_address.launched_workers() == 0
    with autoscaler(f"--autoscaling-config={cluster_file}"):
        assert ray_address.launched_workers() == 4
        cluster_file.write_text("provider: {type: local}")
        assert ray_address.launched_workers() == 0


def test_files_of_an_earlier_ray_do_not_lead_to_a_cluster(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("RAY_TMPDIR", str(tmp_path))
    (tmp_path / "ray").mkdir()
    (tmp_path / "ray/ray_current_cluster").write_text(HEAD)
    assert find_cluster(None) is None
    assert describe_place(None) == "on this machine"


def test_a_script_on_a_launched_head_uses_its_cluster_while_it_runs(cluster_file: Path) -> None:
    with autoscaler(f"--autoscaling-config={cluster_file}"):
        assert find_cluster(None) == HEAD
        assert HEAD in describe_place(None)
        assert isinstance(worker_pool(None), RayWorkerPool)
        assert isinstance(worker_pool("local"), LocalWorkerPool)
    assert find_cluster(None) is None


def test_the_tilde_of_an_autoscaler_means_its_own_home(
    cluster_file: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with autoscaler(f"--autoscaling-config=~/{cluster_file.name}"):
        assert find_cluster(None) == HEAD
        other_home = tmp_path / "other"
        other_home.mkdir()
        (other_home / cluster_file.name).touch()
        monkeypatch.setenv("HOME", str(other_home))
        assert find_cluster(None) is None


@pytest.mark.parametrize("options", [[], ["--autoscaling-config=/home/other/cluster.yaml"]])
def test_a_ray_of_ray_start_or_of_another_user_is_not_used(options: list[str]) -> None:
    with autoscaler(*options):
        assert find_cluster(None) is None


@pytest.mark.parametrize(
    ("given", "variable", "cluster", "place"),
    [
        (None, HEAD, "auto", HEAD),
        (None, "ray://head:10001", "auto", "ray://head:10001"),
        ("auto", HEAD, "auto", HEAD),
        ("other:6379", HEAD, "other:6379", "other:6379"),
        ("local", HEAD, None, "this machine"),
        (None, "local", None, "this machine"),
        (None, "", None, "this machine"),
        (None, "http://head:8265", None, "this machine"),
    ],
)
def test_a_given_address_overrides_the_environment(
    monkeypatch: pytest.MonkeyPatch,
    given: str | None,
    variable: str,
    cluster: str | None,
    place: str,
) -> None:
    monkeypatch.setenv("RAY_ADDRESS", variable)
    assert find_cluster(given) == cluster
    assert describe_place(given).endswith(place)


def test_a_submitted_program_that_has_connected_itself_keeps_its_cluster(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("RAY_ADDRESS", HEAD)
    monkeypatch.setattr("ray.is_initialized", lambda: True)
    monkeypatch.setattr("ray.get_runtime_context", lambda: SimpleNamespace(gcs_address="own:6379"))
    assert find_cluster(None) == "own:6379"


@pytest.mark.parametrize(
    "config", [RunConfig(), RunConfig(backend="simulation", network_delay_ms=1.0)]
)
@pytest.mark.parametrize(
    ("nodes", "given", "variable", "warnings"),
    [
        ("4", None, "", 1),
        ("1", None, "", 0),
        ("many", None, "", 0),
        ("4", None, HEAD, 0),
        ("4", "auto", "", 0),
        ("4", "local", "", 0),
        ("4", None, "local", 0),
    ],
)
def test_a_slurm_job_whose_other_nodes_would_idle_gets_one_warning(
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
    *,
    config: RunConfig,
    nodes: str,
    given: str | None,
    variable: str,
    warnings: int,
) -> None:
    monkeypatch.setenv("SLURM_JOB_NUM_NODES", nodes)
    monkeypatch.setenv("RAY_ADDRESS", variable)
    ray_address._warn_of_slurm_job.cache_clear()
    leave_backends_closed()
    for _ in range(2):
        Backends(given).open_next([RunSpec("run", config, 0)])
    assert ["slurm.sh" in message for message in caplog.messages] == [True] * warnings
