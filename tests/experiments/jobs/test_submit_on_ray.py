"""`paxoscope submit`, `attach`, `fetch` and `stop` on a real cluster of one node."""

import re
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import pytest
import requests
from ray.job_submission import JobStatus
from typer.testing import CliRunner, Result

from experiments.cli.app import app
from experiments.jobs.job_client import RayJobClient
from experiments.metrics.run_metrics import run_metrics
from experiments.runner.simulated.simulated_backend import simulate
from experiments.storage import environment, progress_file, store
from experiments.storage.progress_file import CurrentRun
from experiments.storage.reproduction_files import read_scores
from experiments.storage.store import is_finished
from experiments.suite import expand, load_suite
from tests.support import ray_head
from tests.support.command import Command
from tests.support.on_ray import TIMEOUT_S
from tests.support.polling import wait_until
from tests.support.ray_head import BIN, Head
from tests.support.suites import begin_with

pytestmark = pytest.mark.ray(own_cluster=True)

ROOT = Path(__file__).parents[3]

SUITE = """
repeats = 1
[base]
soft_quota_cores = 0
requests_per_frame_max = 0
warmup_s = 0.1
duration_s = 0.3
cooldown_s = 0.0
clients = 8
arrival_rate_rps = 100.0
replicas = 1
protocol = "unreplicated"
"""


class Lab:
    """A folder with a suite, from which jobs are sent to a cluster."""

    def __init__(self, head: Head, folder: Path) -> None:
        self.head = head
        self.folder = folder
        self.home = folder / "home"
        self.suite = folder / "tiny.toml"
        self.suite.write_text(SUITE)

    def submit(self, *options: str) -> Command:
        return Command(*self._submission(), *options, folder=ROOT)

    def submit_here(self) -> Result:
        """Submit in this process."""
        return CliRunner().invoke(app, self._submission())

    def attach(self, job_id: str) -> Command:
        return Command("attach", job_id, *self._where(), folder=ROOT)

    def stop(self, job_id: str) -> Result:
        return CliRunner().invoke(app, ["stop", job_id, f"--address={self.head.address}"])

    def _submission(self) -> list[str]:
        options = f"--remote-dir={self.folder}/head", "--dependencies=cluster"
        return ["submit", str(self.suite), *options, *self._where()]

    def _where(self) -> list[str]:
        return [f"--address={self.head.address}", f"--out={self.home}"]

    def ray_job(self, *arguments: str) -> str:
        verb, *others = arguments
        done = subprocess.run(
            [str(BIN / "ray"), "job", verb, "--address", self.head.address, *others],
            env=ray_head.environment(),
            cwd=ROOT,
            capture_output=True,
            text=True,
            timeout=3 * TIMEOUT_S,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout


@pytest.fixture
def lab(head: Head, tmp_path: Path) -> Lab:
    return Lab(head, tmp_path)


def _job_id(output: str) -> str:
    found = re.search(r"submitted as (paxoscope-[0-9a-f]{12})$", output, re.MULTILINE)
    assert found, output
    return found[1]


LIVE_AND_SIMULATED = """
[cases.live]
backend = "ray"
[cases.simulated]
backend = "simulation"
network_delay_ms = 1
"""


def test_a_suite_runs_on_the_cluster_and_its_results_are_fetched(lab: Lab) -> None:
    """Simulations have the same results as here. Packages that are there are not installed.

    The suite is longer than an environment variable can be.
    """
    lab.suite.write_text(f'description = "{200_000 * "x"}"\n{SUITE}{LIVE_AND_SIMULATED}')
    done = lab.submit("--follow", "--parallel=2", "--dependencies=auto").ended()
    assert done.code == 0, done
    assert "installing" not in done.out
    assert "[2/2] " in done.out
    assert f"results: {lab.home} (2 runs fetched" in done.out
    assert (lab.home / "report.html").is_file()
    assert load_suite(str(lab.home / "suite.toml")) == load_suite(str(lab.suite))
    runs = store.read_runs(lab.home).set_index("case")
    assert set(runs["outcome"]) == {"ok"}
    assert set(runs["commit"]) == {environment.commit()}
    assert store.timeline(lab.home).groupby("run_id")["completed"].sum().gt(0).all()
    assert set(store.phases(lab.home)["run_id"]) == set(runs["run_id"])
    (config,) = (
        run.config for run in expand(load_suite(str(lab.suite))) if run.config.case == "simulated"
    )
    here = run_metrics(config, simulate(config).tables)
    for measure in ("throughput_rps", "completed", "latency_ms_p50", "latency_ms_p99"):
        assert runs.loc["simulated", measure] == here[measure]
    assert is_finished(lab.home)


PEAK = """
peak = true
loads_below_peak = 1
[base]
backend = "simulation"
profile = "ethernet-10mbit"
request_bytes = 1000
"""


@pytest.mark.long
def test_a_job_searches_a_peak_and_is_not_submitted_again(lab: Lab) -> None:
    """The leader sends each request twice: 10 Mbit/s carry 620 requests/s."""
    lab.suite.write_text(PEAK)
    done = lab.submit("--follow", "--parallel=1").ended()
    assert done.code == 0, done
    runs = store.read_runs(lab.home).set_index("peak_role")
    assert sorted(runs.index) == ["at", "below"]
    assert runs.loc["at", "limited_by"] == "uplink"
    assert runs.loc["at", "throughput_rps"] == pytest.approx(10e6 / 8 / (2 * 1008), rel=0.05)
    again = lab.submit_here()
    assert (again.exit_code, again.stdout) == (0, "tiny: all runs are finished\n")


@pytest.mark.long
def test_a_job_measures_request_rates_below_its_peak(lab: Lab) -> None:
    lab.suite.write_text(PEAK)
    overrides = "--set=load=auto", "--set=replicas=[3, 5]"
    done = lab.submit("--follow", "--parallel=1", *overrides).ended()
    assert done.code == 0, done
    assert sorted(store.read_runs(lab.home)["arrival_rate_rps"]) == [0, 0, 100, 100]
    again = lab.submit(*overrides).ended()
    assert again.code == 0, again
    assert "all runs are finished" in str(again)


@pytest.mark.long
def test_a_job_can_be_left_running_attached_to_and_stopped(lab: Lab) -> None:
    """Ctrl-C does not stop the job. Its progress is copied here only while it is followed."""
    short_first = begin_with(
        lab.suite, lambda config: config.duration_s < 1, ["duration_s=[0.3, 600]"]
    )
    settings = [f"--set={each}" for each in short_first]
    following = lab.submit("--follow", *settings)
    try:
        following.read_until("[1/2] ")
        first = _wait_for_progress(lab)
        following.press_ctrl_c()
        left = following.ended()
    finally:
        following.kill()
    assert left.code == 130
    job_id = _job_id(left.out)
    assert f"paxoscope stop {job_id} --address {lab.head.address}" in left.err
    assert f"paxoscope attach {job_id} --address {lab.head.address}" in left.err
    assert _has_no_progress_file(lab)

    attached = lab.attach(job_id)
    try:
        again = _wait_for_progress(lab)
        assert again.moments[: len(first.moments)] == first.moments
        assert lab.stop(job_id).stdout == f"{job_id}: stopped\n"
        ended = attached.ended()
    finally:
        attached.kill()
    assert ended.code == 143, ended
    assert f"{job_id}: stopped, exit code 143" in ended.out
    assert _has_no_progress_file(lab)
    assert list(store.read_runs(lab.home)["duration_s"]) == [0.3]
    lab.head.wait_until_nobody_is_alive()


def _wait_for_progress(lab: Lab) -> CurrentRun:
    """Wait until progress of the current run has been copied here, and return it."""
    known: list[CurrentRun] = []

    def is_known() -> bool:
        progress = progress_file.load(lab.home)
        if progress and progress.run and len(progress.run.moments) > 2:
            assert progress.suite == "tiny"
            known.append(progress.run)
        return bool(known)

    _eventually(is_known)
    return known[0]


def _has_no_progress_file(lab: Lab) -> bool:
    return not list(lab.home.glob("progress*"))


def _eventually(holds: Callable[[], bool]) -> None:
    deadline_s = time.monotonic() + 3 * TIMEOUT_S
    while not holds():
        assert time.monotonic() < deadline_s
        time.sleep(0.1)


def _delete_job(head: Head, job_id: str) -> None:
    """Delete a job once Ray's monitor has seen it end. Until then, it could recreate the job."""
    events = head.folder / "ray/session_latest/logs/events/event_JOBS.log"
    wait_until(lambda: f"Completed a ray job {job_id}" in events.read_text())
    requests.delete(f"{head.address}/api/jobs/{job_id}", timeout=TIMEOUT_S).raise_for_status()


def test_results_are_fetched_from_a_head_that_has_forgotten_their_job(lab: Lab) -> None:
    """Like a restart, this removes the job and moves its link into an earlier log directory."""
    lab.suite.write_text(f'{SUITE}backend = "simulation"\nnetwork_delay_ms = 1\n')
    job_id = _job_id(lab.submit_here().stdout)
    assert RayJobClient(lab.head.address).wait(job_id).status == JobStatus.SUCCEEDED
    _delete_job(lab.head, job_id)
    sessions = lab.head.folder / "ray"
    (sessions / "session_earlier/logs").mkdir(parents=True, exist_ok=True)
    (sessions / "session_latest/logs" / job_id).rename(sessions / "session_earlier/logs" / job_id)

    fetched = CliRunner().invoke(app, ["fetch", job_id, *lab._where()])
    assert fetched.exit_code == 0, fetched.output
    assert list(store.read_runs(lab.home)["outcome"]) == ["ok"]
    assert is_finished(lab.home)
    again = lab.submit_here()
    assert (again.exit_code, again.stdout) == (0, "tiny: all runs are finished\n")
    mistyped = CliRunner().invoke(app, ["fetch", "paxoscope-000000000000", *lab._where()])
    assert (mistyped.exit_code, len(mistyped.stderr.splitlines())) == (2, 1)


def test_rays_own_port_is_not_taken_for_its_dashboard(lab: Lab) -> None:
    address = f"http://{lab.head.gcs}"
    result = CliRunner().invoke(app, ["fetch", "x", f"--address={address}"])
    reason = "not Ray's dashboard, such as http://HEAD:8265"
    assert (result.exit_code, result.stderr) == (2, f"paxoscope: {address}: {reason}\n")


@pytest.mark.long
def test_a_failed_job_has_the_exit_code_of_a_failure(lab: Lab) -> None:
    (lab.folder / "head").write_text("a file, where a folder is needed")
    done = lab.submit("--follow").ended()
    assert done.code not in (0, 2)
    assert "no run has finished" in done.out


@pytest.mark.long
def test_ray_job_submit_uploads_a_checkout_without_ignored_files(lab: Lab) -> None:
    run = f"python3 -m experiments run {lab.suite} --address auto --out {lab.home} --no-report"
    shown = lab.ray_job("submit", "--working-dir", ".", "--", "sh", "-c", f"ls -a && {run}")
    listed = shown.splitlines()
    assert "experiments" in listed
    assert not {".venv", ".git", ".mypy_cache"} & {*listed}
    assert list(store.read_runs(lab.home)["outcome"]) == ["ok"]


SCRIPT = """
import sys
import paxoscope

results = paxoscope.run(sys.argv[1], out=sys.argv[2])
print("succeeded:", bool(results))
"""


def _names_the_cluster(output: str, lab: Lab) -> bool:
    """Return whether a sweep ran on the lab's head. Ray gives a job the address of its node."""
    port = lab.head.gcs.rpartition(":")[2]
    return re.search(rf"on the Ray cluster at [\d.]+:{port}\b", output) is not None


@pytest.mark.long
def test_a_script_under_ray_job_submit_uses_the_cluster(lab: Lab) -> None:
    (lab.folder / "script.py").write_text(SCRIPT)
    script = map(str, (lab.folder / "script.py", lab.suite, lab.home))
    shown = lab.ray_job("submit", "--", "python3", *script)
    assert _names_the_cluster(shown, lab)
    assert "succeeded: True" in shown


@pytest.mark.long
def test_a_reproduction_runs_as_a_job_and_is_resumed_by_the_next(lab: Lab) -> None:
    """Its report is written here."""
    command = ["submit", "reproduction", "--quick", "--figure=latency_without_load", "--follow"]
    command += [f"--remote-dir={lab.folder}/head", "--dependencies=cluster", *lab._where()]
    done = Command(*command, folder=ROOT).ended()
    assert done.code == 0, done
    assert _names_the_cluster(done.out, lab)
    assert "reproduced" in {score["verdict"] for score in read_scores(lab.home)}
    assert done.out.endswith(f"report: {lab.home}/report.html\n")
    again = Command(*command, folder=ROOT).ended()
    assert again.code == 0, again
    assert "[1/" not in again.out
    assert "(0 runs fetched" in again.out
