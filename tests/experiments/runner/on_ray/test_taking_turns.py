"""A command waits while another sweep has locked the nodes of a real Ray."""

from collections.abc import Iterator
from pathlib import Path

import pytest
import ray

from actors.cluster import ray_nodes
from actors.cluster.node_locks import NodeLocks
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.storage import progress_file, store
from experiments.suite import Suite, expand
from tests.support.command import Command
from tests.support.on_ray import wait_until_nothing_is_left
from tests.support.polling import wait_until

pytestmark = pytest.mark.ray

SUITE = Suite(
    name="tiny",
    repeats=1,
    base={"replicas": 1, "clients": 2, "client_actors": 1, "warmup_s": 0.1, "duration_s": 0.3}
    | {"soft_quota_cores": 0.0},
)


@pytest.fixture
def rival(live: RayBackend) -> Iterator[NodeLocks]:
    locks = NodeLocks("rival")
    assert locks.try_take(ray_nodes.usable_nodes())
    yield locks
    locks.release()
    wait_until_nothing_is_left()


@pytest.fixture
def waiting(rival: NodeLocks, tmp_path: Path) -> Iterator[Command]:
    """Return a command whose progress file says that it waits for the rival."""

    def is_waiting() -> bool:
        progress = progress_file.load(tmp_path / "out")
        return progress is not None and "rival" in progress.waiting_for

    (tmp_path / "tiny.toml").write_text(SUITE.to_toml())
    address = f"--address={ray.get_runtime_context().gcs_address}"
    command = Command("run", "tiny.toml", "--out=out", "--no-report", address, folder=tmp_path)
    try:
        wait_until(is_waiting)
        yield command
    finally:
        command.kill()


def test_a_command_measures_once_the_other_sweep_has_ended(
    rival: NodeLocks, waiting: Command, tmp_path: Path
) -> None:
    assert not (tmp_path / "out" / store.RUNS_FILE).exists()
    rival.release()
    ended = waiting.ended()
    assert ended.code == 0, ended
    assert ended.err.count("rival") == 1
    assert store.read_runs(tmp_path / "out")["outcome"].to_list() == ["ok"]


@pytest.mark.long
@pytest.mark.parametrize("stop", [Command.press_ctrl_c, Command.terminate])
def test_a_waiting_command_can_be_stopped(waiting: Command, stop) -> None:
    stop(waiting)
    ended = waiting.ended()
    assert "resume with" in ended.err
    assert "Traceback" not in ended.err


@pytest.mark.long
def test_a_backend_keeps_its_turn_between_runs_until_it_is_closed(live: RayBackend) -> None:
    nodes = ray_nodes.usable_nodes()
    with RayBackend(sweep="tiny") as backend:  # It shares the Ray of `live`.
        (run,) = expand(SUITE)
        (node,) = backend.survey(run.config)
        assert node.takes_hosts
        assert NodeLocks().rivals(nodes).keys() == nodes.keys()
        list(backend.run_all([run]))
        assert NodeLocks().rivals(nodes).keys() == nodes.keys()
    wait_until(lambda: not NodeLocks().rivals(nodes))
