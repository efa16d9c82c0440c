"""The command `paxoscope run` on a real Ray."""

import re
import socket
import sysconfig
import tempfile
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import psutil
import pytest
import ray
from typer.testing import CliRunner

from experiments.cli.app import app
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.simulated.simulated_backend import simulate
from experiments.storage import store
from experiments.storage.store import FIRST_COLUMNS, ResultsWriter
from experiments.suite import expand, load_suite
from tests.support.command import Command, Ended, run, wait_for_replies, with_name
from tests.support.fake_backend import FakeBackend
from tests.support.fixed_runs import run_all
from tests.support.on_ray import TIMEOUT_S, wait_until_nothing_is_left
from tests.support.safety import assert_safe

pytestmark = pytest.mark.ray

TINY = """
repeats = 1
[base]
soft_quota_cores = 0
requests_per_frame_max = 0
replicas = 1
clients = 4
warmup_s = 0.1
duration_s = 0.3
cooldown_s = 0.0
[axes]
protocol = ["jpaxos", "spaxos"]
"""


@pytest.fixture
def suite(tmp_path: Path) -> Path:
    path = tmp_path / "tiny.toml"
    path.write_text(TINY)
    return path


@pytest.fixture
def out(tmp_path: Path) -> Path:
    return tmp_path / "out"


def _assert_no_foreign_output(ended: Ended) -> None:
    """Check that nothing in the output comes from Ray or Python."""
    assert ended.err == ""
    without_own = re.sub(r" on (Ray\b|the Ray cluster at)", "", ended.out)
    assert not re.search(r"(?i:\bray\b|raylet|pid=|Traceback)|Warning:", without_own)


def test_a_terminated_sweep_is_completed_by_the_next_run(
    suite: Path, out: Path, decoys: Path
) -> None:
    """Only the requested service is imported from the current folder."""
    (decoys / "own_by_test.py").write_text(CUSTOM_SERVICE)
    arguments = ("run", str(suite), "--out", str(out), "--set", "service=own_by_test:SERVICE")
    # Other tests cannot disturb a modelled CPU, so no finished run has a reason to be repeated.
    arguments += ("--set", "cpu_us_per_executed_request=10000")
    command = Command(*arguments, program=PAXOSCOPE, folder=decoys)
    try:
        command.read_until("[1/2]")
        family = command.family()
        command.terminate()
        ended = command.ended()
    finally:
        command.kill()
    assert (ended.code, ended.err[: ended.err.index(";")]) == (143, "paxoscope: terminated")
    assert "runs are saved; resume with: paxoscope run" in ended.err
    assert len(ended.err.splitlines()) == 1
    assert len(family) > 3  # Ray was running.
    assert psutil.wait_procs(family, TIMEOUT_S)[1] == []
    saved = store.read_runs(out)
    assert len(saved) >= 1
    resumed = run(*arguments, program=PAXOSCOPE, folder=decoys)
    assert resumed.code == 0, resumed
    _assert_no_foreign_output(resumed)
    _assert_results_are_complete(out)
    assert {*saved["started_at"]} <= {*store.read_runs(out)["started_at"]}


@pytest.mark.long
def test_the_actors_of_a_killed_driver_end_too(suite: Path, out: Path) -> None:
    command = Command("run", str(suite), "--out", str(out))
    try:
        command.read_until("[1/2] ")
        family = command.family()
        # Ray's agents are idle, and take a minute to notice that the rest of Ray is gone.
        agents = list(with_name(family, "ray::DashboardAgent", "ray::RuntimeEnvAgent"))
        family[0].kill()
        assert len(family) > 3  # Ray was running.
        assert psutil.wait_procs(set(family) - set(agents), TIMEOUT_S)[1] == []
        for agent in agents:
            with suppress(psutil.NoSuchProcess):
                agent.kill()
    finally:
        command.kill()
    assert set(store.read_runs(out)["outcome"]) == {"ok"}


@pytest.mark.long
def test_a_local_ray_that_dies_is_restarted_and_no_run_is_lost(suite: Path, out: Path) -> None:
    suite.write_text(TINY.replace("repeats = 1", "repeats = 2"))
    # The clients must run until their progress has been seen, on however slow a machine.
    settings = ("protocol=unreplicated", "duration_s=4", "arrival_rate_rps=100")
    command = Command(
        *("run", str(suite), "--out", str(out), "--no-report"),
        *(word for each in settings for word in ("--set", each)),
    )
    try:
        for number, part in enumerate(("raylet", "gcs_server")):
            wait_for_replies(out, ended=number)
            (process,) = with_name(command.family(), part)
            process.kill()
        ended = command.ended()
    finally:
        command.kill()
    assert ended.err == ""
    assert ended.code == 0
    assert store.read_runs(out)["outcome"].to_list() == ["ok", "ok"]


FAULTY = """
repeats = 1
[base]
soft_quota_cores = 0
requests_per_frame_max = 0
replicas = 3
clients = 8
crash_model = "full"
warmup_s = 0.1
duration_s = 600.0
faults = "0 pause host 1; 0 kill host 2"
"""


@pytest.fixture
def short_folder() -> Iterator[Path]:
    """Return a folder with a path that is short enough for Ray's sockets."""
    with tempfile.TemporaryDirectory(prefix="px", ignore_cleanup_errors=True) as folder:
        yield Path(folder)


def test_ctrl_c_during_faults_leaves_no_processes_and_no_files(
    tmp_path: Path, out: Path, short_folder: Path
) -> None:
    """This includes paused processes, which do not react to Ctrl-C."""
    (tmp_path / "faulty.toml").write_text(FAULTY)
    arguments = ("run", str(tmp_path / "faulty.toml"), "--out", str(out))
    command = Command(*arguments, environment={"TMPDIR": str(short_folder)})
    try:
        command.read_until("faulty: ")
        family = _wait_for_paused(command)
        assert list(short_folder.glob("paxoscope-*/*/replica-*/journal"))
        command.press_ctrl_c()
        assert command.ended().code == 130
    finally:
        command.kill()
    _, still_there = psutil.wait_procs(family, TIMEOUT_S)
    assert still_there == []
    assert not list(short_folder.glob("paxoscope-*"))


def _wait_for_paused(command: Command) -> list[psutil.Process]:
    """Wait until a process of a command is paused; return all of its processes."""
    deadline = time.monotonic() + TIMEOUT_S
    while time.monotonic() < deadline:
        family = command.family()
        with suppress(psutil.NoSuchProcess):
            if any(process.status() == psutil.STATUS_STOPPED for process in family):
                return family
        time.sleep(0.1)
    raise AssertionError("nobody is paused")


def _assert_results_are_complete(out: Path) -> None:
    runs = store.read_runs(out)
    assert tuple(runs.columns[: len(FIRST_COLUMNS)]) == (
        *("suite", "protocol", "replicas", "clients", "repeat", "seed", "outcome", "safety"),
        *("throughput_rps", "latency_ms_mean", "latency_ms_p50", "latency_ms_p95"),
        *("latency_ms_p99", "latency_ms_p999"),
    )
    assert sorted(runs["protocol"]) == ["jpaxos", "spaxos"]
    assert_safe(*runs["safety"])
    assert set(runs["outcome"]) == {"ok"}
    assert (runs["throughput_rps"] > 0).all()
    for table in (store.timeline, store.latency, store.counters):  # No faults, no events.
        assert set(table(out)["run_id"]) == set(runs["run_id"])
    assert "<html" in (out / "report.html").read_text(encoding="utf-8").lower()


@pytest.fixture
def address(live: RayBackend) -> str:
    """Return the address of the Ray that the tests share."""
    return ray.get_runtime_context().gcs_address


@pytest.mark.long
def test_an_existing_ray_is_used_and_left_unchanged(
    address: str, suite: Path, out: Path, decoys: Path
) -> None:
    """Even if its driver is killed. The cluster imports nothing from the current folder."""
    arguments = ("run", str(suite), "--out", str(out), "--address", address)
    command = Command(*arguments, program=PAXOSCOPE, folder=decoys)
    try:
        command.read_until("[1/2] ")
        (driver, *_) = command.family()
        driver.kill()
    finally:
        command.kill()
    wait_until_nothing_is_left()
    ended = run(*arguments, program=PAXOSCOPE, folder=decoys)
    assert ended.code == 0, ended
    _assert_no_foreign_output(ended)
    _assert_results_are_complete(out)
    wait_until_nothing_is_left()
    assert len(ray.nodes()) == 1


@pytest.mark.long
def test_a_sweep_that_was_simulated_here_can_be_continued_on_a_cluster(
    address: str, suite: Path, out: Path, decoys: Path
) -> None:
    """The cluster imports nothing from the current folder."""
    virtual = ["backend=simulation", "network_delay_ms=1"]
    begun = load_suite(str(suite), [*virtual, "protocol=jpaxos"])
    with ResultsWriter(out, begun) as writer, FakeBackend(simulate) as backend:
        run_all(begun, expand(begun), backend=backend, results=writer)
    options = ("--out", str(out), "--no-report", "--address", address, "--parallel", "2")
    settings = [word for each in virtual for word in ("--set", each)]
    ended = run("run", str(suite), *options, *settings, program=PAXOSCOPE, folder=decoys)
    assert ended.code == 0, ended
    assert "tiny: 1 run, about" in ended.out
    runs = store.read_runs(out)
    assert list(runs["protocol"]) == ["jpaxos", "spaxos"]
    assert_safe(*runs["safety"])


def test_an_address_without_ray_is_reported_in_one_line(
    suite: Path, out: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Also an invalid address, for which Ray would retry for minutes or use another port."""
    monkeypatch.setattr(ray, "is_initialized", lambda: False)
    monkeypatch.setattr(ray, "shutdown", lambda: None)  # Other tests use the connection.
    arguments = ["run", str(suite), "--out", str(out), "--address"]
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{unused.getsockname()[1]}"
        ended = CliRunner().invoke(app, [*arguments, address])
    reason = f"no run can start: cannot connect to {address}: nothing answers there"
    assert ended.stderr.startswith(f"paxoscope: {reason}: ConnectionRefusedError")
    assert (ended.exit_code, len(ended.stderr.splitlines())) == (1, 1)
    ended = CliRunner().invoke(app, [*arguments, "127.0.0.1:99999"])
    right = "like HOST:6379 or ray://HOST:10001, with a port from 1 to 65535"
    reason = f"cannot connect to 127.0.0.1:99999: the address must look {right}"
    assert ended.stderr == f"paxoscope: {reason}, not '127.0.0.1:99999'\n"
    assert ended.exit_code == 2


CUSTOM_SERVICE = """
from actors.services.null import NullService, NullWorkload
from actors.services.registry import ServiceDefinition

SERVICE = ServiceDefinition(name="own", description="", service=NullService, workload=NullWorkload)
"""


DECOY = """
import pathlib
pathlib.Path(__file__).parent.joinpath(f"{__name__}.imported").touch()
raise ImportError(f"{__name__} is that of the current folder")
"""


@pytest.fixture
def decoys(tmp_path: Path) -> Iterator[Path]:
    """Return a folder with modules named like real packages, and check that none is imported."""
    for name in ("actors", "experiments", "dashboards"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "__init__.py").write_text(DECOY)
    for name in ("pyarrow", "cython", "numpy", "pandas", "plotly"):
        (tmp_path / f"{name}.py").write_text(DECOY)
    yield tmp_path
    assert list(tmp_path.rglob("*.imported")) == []


PAXOSCOPE = [str(Path(sysconfig.get_path("scripts")) / "paxoscope")]
