"""Sweeps on Ray's real autoscaler, which starts without workers and removes idle ones after 3 s."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from experiments.storage import store
from tests.support.autoscaled import CLIENT, Autoscaled, autoscaled
from tests.support.command import Command, wait_for_replies
from tests.support.safety import assert_safe

pytestmark = [
    pytest.mark.testbed,
    pytest.mark.ray,
    pytest.mark.long,
    pytest.mark.usefixtures("possible"),
]

SUITE = """
repeats = 2
[base]
soft_quota_cores = 0
requests_per_frame_max = 0
protocol = "jpaxos"
clients = 4
client_actors = 1
arrival_rate_rps = 50
warmup_s = 0.2
duration_s = 6
cooldown_s = 0
"""


@contextmanager
def sweep(cluster: Autoscaled, folder: Path, verb: str, *options: str) -> Iterator[Command]:
    (folder / "s.toml").write_text(SUITE)
    command = cluster.python(
        "-m", "experiments", verb, "s.toml", "--out=out", *options, folder=folder
    )
    try:
        yield command
    finally:
        command.kill()


def assert_hosts_were_apart(folder: Path) -> None:
    runs = store.read_runs(folder / "out")
    assert_safe(*runs["safety"])
    assert runs[["outcome", "nodes", "clients_apart"]].to_numpy().tolist() == [["ok", 3, 1]] * 2


def test_a_job_scales_up_survives_a_lost_node_and_lets_the_cluster_shrink(tmp_path: Path) -> None:
    """One group of 1-CPU workers, as in KubeRay's sample."""
    remote = tmp_path / "remote"
    options = "--follow", "--dependencies=cluster", f"--remote-dir={remote}"
    with (
        autoscaled("any", has_jobs=True) as cluster,
        sweep(cluster, tmp_path, "submit", *options) as command,
    ):
        command.read_until("[1/2]")
        (table,) = remote.rglob(store.RUNS_FILE)
        wait_for_replies(table.parent, ended=1)
        victim, *others = cluster.workers()
        assert len(others) == 3
        cluster.kill(victim)
        ended = command.ended()
        assert ended.code == 0, ended
        assert "repeating" in ended.out
        cluster.wait_for_workers(0)
    assert_hosts_were_apart(tmp_path)


def test_a_drained_node_is_replaced_while_the_others_are_held(tmp_path: Path) -> None:
    """Hosts and clients have worker groups of their own."""
    with (
        autoscaled("host", "client_actor") as cluster,
        sweep(cluster, tmp_path, "run", "--no-report", "--set=duration_s=15") as command,
    ):
        wait_for_replies(tmp_path / "out")
        victim, *others = cluster.workers()
        cluster.drain(victim)
        wait_for_replies(tmp_path / "out", ended=1)
        (replacement,) = cluster.workers().keys() - {victim, *others}
        assert cluster.workers().keys() == {replacement, *others}
        ended = command.ended()
        assert ended.code == 0, ended
        cluster.wait_for_workers(0)
    assert_hosts_were_apart(tmp_path)


BUSY_JOB = """
import time, ray

@ray.remote(num_cpus=1)
class Trial:
    def node(self):
        return ray.get_runtime_context().get_node_id()

ray.init(log_to_driver=False)
trials = [Trial.remote() for _ in range(2)]
print("ready", *ray.get([trial.node.remote() for trial in trials]))
time.sleep(1000)
"""

STUCK_JOB = """
import time, ray
from actors.cluster.cluster_status import autoscaler_report

ray.init(log_to_driver=False)
call = ray.remote(num_cpus=0, num_gpus=1)(lambda: None).remote()
while not autoscaler_report().pending_nodes:
    time.sleep(0.2)
print("ready")
time.sleep(1000)
"""

PENDING_NODES = """
import ray
from actors.cluster.cluster_status import autoscaler_report

ray.init(log_to_driver=False)  # The autoscaler would print its events, too.
print(autoscaler_report().pending_nodes)
"""

ONE_HOST = "--no-report", "--set=replicas=1", "--set=duration_s=1"


@contextmanager
def other_job(cluster: Autoscaled, program: str) -> Iterator[list[str]]:
    """Run a program, and return the words that it prints after "ready"."""
    command = cluster.python("-c", program)
    try:
        yield command.read_until("ready").split()[1:]
    finally:
        command.kill()


def test_a_cluster_whose_nodes_are_busy_grows_for_a_sweep(tmp_path: Path) -> None:
    with (
        autoscaled("any") as cluster,
        other_job(cluster, BUSY_JOB) as busy,
        sweep(cluster, tmp_path, "run", *ONE_HOST) as command,
    ):
        ended = command.ended()
        assert ended.code == 0, ended
        cluster.wait_for_workers(len(busy))
        assert cluster.workers().keys() == set(busy)
    runs = store.read_runs(tmp_path / "out")
    assert_safe(*runs["safety"])
    assert runs[["outcome", "clients_apart"]].to_numpy().tolist() == [["ok", 1]] * 2
    assert set(store.placement(tmp_path / "out")["node_id"]).isdisjoint(busy)
    assert "repeating" not in ended.out
    assert ended.err.count("autoscaler") == 1, "the second run does not wait"


def test_a_sweep_does_not_wait_for_the_pending_node_of_another_job(tmp_path: Path) -> None:
    with (
        autoscaled("any") as cluster,
        other_job(cluster, STUCK_JOB),
        sweep(cluster, tmp_path, "run", *ONE_HOST) as command,
    ):
        ended = command.ended()  # It times out long before the sweep would give the node up.
        assert ended.code == 0, ended
        assert cluster.python("-c", PENDING_NODES).ended().out.split()[-1] == "1"
    assert_safe(*store.read_runs(tmp_path / "out")["safety"])
    assert "did not join" not in ended.err
    assert ended.err.count("autoscaler") == 1, "the second run does not wait"


NOTEBOOK = """
import time, ray
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.suite import Suite, expand

ray.init(log_to_driver=False)
try:
    with RayBackend() as backend:
        next(backend.run_all(expand(Suite(name="s", base={"replicas": 1, "client_actors": 1}))))
        time.sleep(12)  # Four idle timeouts, without any actor.
        print("idle")
        time.sleep(1000)
except KeyboardInterrupt:
    print("interrupted")
    time.sleep(1000)
"""


def test_idle_nodes_are_held_until_ctrl_c_even_if_the_program_stays_connected() -> None:
    with autoscaled("any") as cluster:
        command = cluster.python("-c", NOTEBOOK)
        try:
            command.read_until("idle")
            assert len(cluster.workers()) == 2
            command.press_ctrl_c()
            command.read_until("interrupted")
            cluster.wait_for_workers(0)
        finally:
            command.kill()


@pytest.mark.flaky(reruns=0)  # The moment of the loss varies, so a retry would hide a race.
@pytest.mark.parametrize("backend", ["ray", "simulation"])
def test_a_ray_client_reports_a_lost_head_in_one_line(tmp_path: Path, backend: str) -> None:
    options = f"--address={CLIENT}", f"--set=backend={backend}", "--set=replicas=1"
    longer = "--set=repeats=50", "--set=network_delay_ms=1"
    with autoscaled("any") as cluster:
        cluster.environment["RAY_CLIENT_RECONNECT_GRACE_PERIOD"] = "2"
        with sweep(cluster, tmp_path, "run", *options, *longer) as command:
            if backend == "ray":
                wait_for_replies(tmp_path / "out")
            else:
                command.read_until("[")
            cluster.kill_all_but(command)
            ended = command.ended()
    line, *rest = [line for line in ended.err.splitlines() if not line.startswith("Waiting for")]
    assert (ended.code, rest) == (1, []), ended.err
    assert "resume with" in line
