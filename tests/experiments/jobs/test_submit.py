"""`paxoscope submit`, `attach` and `fetch` against a fake job client."""

import os
import platform
import subprocess
import sys
import time
from contextlib import ExitStack
from functools import partial
from importlib import metadata
from pathlib import Path
from typing import Any

import pytest
from ray.job_submission import JobStatus
from typer.testing import Result

from experiments.errors import ConnectionFailed, InputError
from experiments.jobs import dependencies, fetch, submit
from experiments.jobs.job_file import FolderJobs, read_jobs
from experiments.runner.defaults.suite_defaults import with_defaults
from experiments.runner.preparation import prepare_sweep
from experiments.storage import environment, store
from experiments.storage.store import ResultsWriter
from experiments.storage.table_files import ResultsError
from experiments.suite import Suite, expand
from tests.support.fake_backend import FakeBackend
from tests.support.fake_job_client import ADDRESS, JOB, SUITE, FakeClient, invoke
from tests.support.fixed_runs import run_all
from tests.support.records import pretend_release
from tests.support.results.single_run import row_of, tables

PYTHON = f"python=={platform.python_version()}"


def _raise(error: BaseException) -> None:
    raise error


def _submit(*options: str) -> Result:
    Path("tiny.toml").write_text(SUITE)
    return invoke("submit", "tiny.toml", *options)


# --- Submitting ---------------------------------------------------------------------------------


@pytest.mark.parametrize("remote_dir", ["", "here", "./here", "~user/x", "~"])
def test_a_folder_that_ray_would_remove_is_refused(client: FakeClient, remote_dir: str) -> None:
    result = _submit("--remote-dir", remote_dir)
    assert (result.exit_code, client.submitted) == (2, {})
    assert result.stderr == f"paxoscope: --remote-dir {remote_dir}: must begin with / or ~/\n"


def test_a_cluster_with_an_old_ray_is_refused(client: FakeClient) -> None:
    client.version = "2.9.0"
    result = _submit()
    assert (result.exit_code, client.submitted) == (2, {})
    assert "runs Ray 2.9.0; Paxoscope needs ray" in result.stderr


@pytest.mark.system
@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("is_different", [False, True])
def test_dependencies_are_installed_if_the_head_has_other_versions(
    client: FakeClient, is_different: bool
) -> None:
    """If a package is listed twice, the first version counts, because Python imports that one."""
    numpy = "0.1" if is_different else metadata.version("numpy")
    others = [f"{name}=={version}" for name, version in environment.installed_versions().items()]
    client.versions = " ".join([PYTHON, f"numpy=={numpy}", *others, "numpy==0.2"])
    result = _submit()
    assert result.exit_code == 0, result.output
    *_, runtime_env = client.submitted.values()
    assert ("pip" in runtime_env) == is_different
    assert ("the head lacks numpy==" in result.stdout) == is_different


@pytest.mark.parametrize(
    ("name", "version", "installs"),
    [
        ("kaleido", "1.5.99", False),
        ("kaleido", "0.2.1", True),
        ("numpy", "2.3.99", True),
        ("xxhash", "3.6.99", True),
    ],
)
def test_a_supported_version_will_do_unless_it_affects_measurements(
    client: FakeClient, name: str, version: str, installs: bool
) -> None:
    versions = environment.installed_versions() | {name: version}
    client.versions = " ".join([PYTHON, *map("==".join, versions.items())])
    assert bool(dependencies.pip_requirements(client, "auto")) == installs


def test_pinned_dependencies_are_the_local_versions_without_ray(
    client: FakeClient,
) -> None:
    client.versions = PYTHON
    assert _submit("--dependencies", "pinned").exit_code == 0
    *_, runtime_env = client.submitted.values()
    pins = dict(each.split("==") for each in runtime_env["pip"])
    assert {"numpy", "pandas", "pyarrow", "uvloop", "typer"} <= pins.keys()
    assert not {"ray", "pytest", "paxoscope"} & pins.keys()
    assert pins.items() <= environment.installed_versions().items()


@pytest.mark.parametrize("printed", ["python==3.13.1", "python==3.15.1", "sh: python3: not found"])
def test_a_head_without_a_supported_python_is_refused(client: FakeClient, printed: str) -> None:
    client.versions = printed
    result = _submit()
    (line,) = result.stderr.splitlines()
    assert (result.exit_code, ">=3.14" in line, len(client.submitted)) == (2, True, 1)


def test_the_versions_of_a_real_python_are_read(
    client: FakeClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    def run(_: str, entrypoint: str) -> None:
        command = entrypoint.replace("python3", sys.executable, 1)
        printed = subprocess.check_output(["sh", "-c", command], text=True)
        client.versions = f"Running entrypoint for job: {entrypoint}\n{printed}"

    monkeypatch.setattr(client, "submit", run)
    assert dependencies.pip_requirements(client, "auto") == []


def test_a_job_continues_the_local_record(tmp_path: Path) -> None:
    home, on_head = tmp_path / "home", tmp_path / "head"
    on_head.mkdir()
    lengths = {"duration_s": 0.1, "warmup_s": 0.1}
    suite = with_defaults(Suite(name="tiny", repeats=2, base={"clients": 1, **lengths}))
    with ResultsWriter(home, suite) as results, FakeBackend() as backend:
        run_all(suite, expand(suite)[:1], backend=backend, results=results)
    submit._copy_previous(suite, results, on_head)
    assert store.record_of(on_head) == store.record_of(home)
    assert prepare_sweep(str(on_head / store.SUITE_FILE), on_head).suite == suite


@pytest.mark.system
def test_the_package_holds_the_code_the_suite_and_finished_runs(tmp_path: Path) -> None:
    """The packaged code reports its own version and commit, not the installed ones."""
    home, package = tmp_path / "home", tmp_path / "package"
    package.mkdir()
    suite = Suite(name="tiny", repeats=2, base={"duration_s": 0.1, "warmup_s": 0.1})
    finished, missing = expand(suite)
    with ResultsWriter(home, suite) as results, FakeBackend() as backend:
        run_all(suite, [finished, missing], backend=backend, results=results)
    (home / "latency" / f"{missing.run_id}.parquet").unlink()
    with ResultsWriter(home, suite) as results:
        copy_previous = partial(submit._copy_previous, suite, results)
    submit._build_job_package(package, copy_previous)
    assert list(store.read_runs(package / "previous_results")["run_id"]) == [finished.run_id]
    names = {path.name for path in package.iterdir()}
    code = {"actors", "experiments", "dashboards", "paxoscope", "COMMIT"}
    assert names == {*code, "previous_results"}
    assert {path.name for path in (package / "previous_results").iterdir()} == {
        "suite.toml",
        "record.json",
        ".record.json",
        "runs.parquet",
    }
    (package / "experiments" / "__init__.py").write_text('__version__ = "9.8.7"')
    program = "from experiments.storage import environment as e; print(e.describe())"
    shown = subprocess.run(
        [sys.executable, "-c", program], cwd=package, capture_output=True, text=True, check=True
    ).stdout
    assert "'paxoscope_version': '9.8.7'" in shown
    assert f"'commit': '{environment.commit()}'" in shown


@pytest.mark.long
def test_a_job_repeats_no_run_that_equals_another(client: FakeClient, tmp_path: Path) -> None:
    """In virtual time, the second run of one suite is the first of the other."""
    package = tmp_path / "package"
    package.mkdir()
    simulated = {"backend": "simulation", "network_delay_ms": 1.0}
    suites = [Suite(name="s", repeats=2, base={**simulated, "seed": seed}) for seed in (1, 2)]
    for suite in suites:
        with ResultsWriter("results/s", suite) as results, FakeBackend() as backend:
            run_all(suite, expand(suite), backend=backend, results=results)
    with ResultsWriter("results/s", suites[0]) as results:
        submit._copy_previous(suites[0], results, package)
    assert len(store.all_runs(package)) == 4
    client.folder, client.metadata["paxoscope_suite"] = Path("results/s"), suites[0].to_toml()
    assert "(4 runs fetched" in invoke("fetch", JOB, "--out", "home").stdout


@pytest.mark.system
def test_a_job_retries_a_damaged_run(client: FakeClient, monkeypatch: pytest.MonkeyPatch) -> None:
    stated = {"soft_quota_cores": 0.0, "requests_per_frame_max": 0, "duration_s": 5.0}
    load = {"client_actors": 2, "clients": 2, "regions": "a b 20"}
    suite = Suite(name="far", repeats=1, base=stated | load)
    with ResultsWriter("results/far", suite) as results, FakeBackend() as backend:
        run_all(suite, expand(suite), backend=backend, results=results)
    for path in Path("results/far/timeline").iterdir():
        path.write_bytes(b"damaged")
    sent: list[bool] = []

    def send(_: str, __: str, runtime_env: dict[str, Any], ___: dict[str, str]) -> None:
        sent.append((Path(runtime_env["working_dir"]) / "previous_results/runs.parquet").exists())

    monkeypatch.setattr(client, "submit", send)
    Path("far.toml").write_text(suite.to_toml())
    result = invoke("submit", "far.toml", "--dependencies=cluster")
    assert "far: 1 run, submitted as " in result.stdout
    assert sent == [False]


def test_no_job_repeats_what_this_or_another_release_has_finished(client: FakeClient) -> None:
    stated = {"clients": 1, "soft_quota_cores": 0.0, "requests_per_frame_max": 0}
    suite = Suite(name="tiny", repeats=1, base=stated)
    Path("tiny.toml").write_text(suite.to_toml())
    with ResultsWriter("results/tiny", suite) as results, FakeBackend() as backend:
        run_all(suite, expand(suite), backend=backend, results=results)
    assert invoke("submit", "tiny.toml").stdout == "tiny: all runs are finished\n"
    pretend_release(Path("results/tiny"), "0.9.0")
    result = invoke("submit", "tiny.toml")
    assert (result.exit_code, "0.9.0" in result.stdout) == (0, True)
    assert read_jobs(Path("results/tiny")) is None


def test_ctrl_c_while_submitting_prints_how_to_find_the_job(
    client: FakeClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(client, "submit", lambda *_: _raise(KeyboardInterrupt()))
    result = _submit("--dependencies=cluster")
    assert result.exit_code == 130
    job_id = result.stdout.split()[-1]
    assert result.stderr.startswith("paxoscope: interrupted; this does not stop the job\n")
    assert f"paxoscope attach {job_id} --address {ADDRESS} --out results/tiny" in result.stderr


# --- Following and fetching ---------------------------------------------------------------------


def test_a_job_that_succeeded_without_results_has_failed(client: FakeClient) -> None:
    result = invoke("attach", JOB)
    assert result.exit_code == 1
    assert f"{JOB}: no run has finished" in result.stdout


@pytest.mark.long
def test_the_finished_runs_of_a_job_are_copied_with_their_tables(
    client: FakeClient, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Runs that are finished here are kept. The job may be writing a run at the moment."""
    monkeypatch.setattr("experiments.cli.report.write_report", lambda _: None)
    client.folder, home, suite = tmp_path / "head", tmp_path / "home", Suite(name="s")
    client.metadata["paxoscope_suite"] = suite.to_toml()
    with ResultsWriter(home, suite) as here, ResultsWriter(client.folder, suite) as there:
        for run_id, outcome in (("a", "ok"), ("b", "no quorum")):
            here.save_run(row_of(run_id, outcome=outcome, commit="here"), tables())
        for run_id in ("a", "b", "c", "d"):
            there.save_run(row_of(run_id, commit="there"), tables())
    (client.folder / "events" / "d.parquet").unlink()
    result = invoke("fetch", JOB, "--out", str(home))
    assert "(2 runs fetched" in result.stdout, result.output
    assert store.read_runs(home).set_index("run_id")["commit"].to_dict() == {
        "a": "here",
        "b": "there",
        "c": "there",
    }
    assert set(store.timeline(home)["run_id"]) == {"a", "b", "c"}


@pytest.mark.long
def test_a_job_needs_no_files_of_its_suite_here(client: FakeClient, tmp_path: Path) -> None:
    """Neither its trace nor its protocol: they are on the machine that submitted it."""
    elsewhere = {"protocol": "their_own", "service": "kv", "kv_trace": "/theirs/trace.csv"}
    client.folder, suite = tmp_path / "head", Suite(name="s", base=elsewhere)
    client.metadata["paxoscope_suite"] = suite.to_toml()
    with ResultsWriter(client.folder, suite) as there:
        there.save_run(row_of("a", **elsewhere), tables())
    for command in ("fetch", "attach"):
        result = invoke(command, JOB)
        assert (result.exit_code, result.stderr) == (0, ""), result.output
        assert store.read_runs(Path("results/s"))["protocol"].to_list() == ["their_own"]
        assert Path("results/s/report.html").is_file()


@pytest.mark.long
def test_a_long_suite_is_read_from_the_results_of_its_job(
    client: FakeClient, tmp_path: Path
) -> None:
    """Linux limits the size of job metadata. Short suites stay in it, for earlier versions."""
    values = ", ".join(map(str, range(10**9, 10**9 + 9_000)))
    assert _submit("--dependencies=cluster", f"--set=seed=[{values}]").exit_code == 0
    assert len(client.metadata["paxoscope_suite"]) < 1000
    client.folder = tmp_path / "head"
    whole = Suite(name="tiny", description="the whole suite")
    with ResultsWriter(client.folder, whole) as there:
        there.save_run(row_of("a", suite="tiny"), tables())
    assert invoke("fetch", JOB).exit_code == 0
    assert Suite.from_toml(Path("results/tiny/suite.toml").read_text()) == whole
    assert _submit("--dependencies=cluster", "--set=clients=7").exit_code == 0
    assert "clients = 7" in client.metadata["paxoscope_suite"]


def test_a_job_can_be_followed_twice_into_one_folder(
    client: FakeClient, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """One of them stores the results. Both end like the job."""
    monkeypatch.setattr(fetch, "LOCK_WAIT_S", 0.0)
    client.folder, suite = tmp_path / "head", Suite(name="tiny")
    with ResultsWriter(client.folder, suite) as there:
        there.save_run(row_of("a", suite="tiny"), tables())
    with ResultsWriter(Path("results/tiny"), suite):
        result = invoke("attach", JOB)
    assert (result.exit_code, result.stderr) == (0, "")
    *_, place, command = result.stdout.splitlines()
    assert place.startswith("results: results/tiny, where another command is writing.")
    assert command == f"  paxoscope fetch {JOB} --address {ADDRESS} --out results/tiny"


def test_the_log_of_a_job_cannot_control_the_terminal(client: FakeClient) -> None:
    client.versions = "\x1b]0;title\x07[1/2] done\n"
    assert invoke("attach", JOB).stdout.startswith("]0;title[1/2] done\n")


def test_a_job_of_another_program_is_refused(client: FakeClient) -> None:
    client.metadata = {}
    result = invoke("fetch", JOB)
    assert result.exit_code == 2
    assert result.stderr == f"paxoscope: {JOB}: was not submitted by `paxoscope submit`\n"


def test_a_folder_that_cannot_hold_the_results_is_refused_before_following(
    client: FakeClient, tmp_path: Path
) -> None:
    (tmp_path / "other").mkdir()
    (tmp_path / "other/mine.txt").touch()
    client.on_log = lambda: pytest.fail("followed")
    with pytest.raises(ResultsError):
        fetch.attach(JOB, ADDRESS, tmp_path / "other")


def test_a_job_cannot_choose_a_results_folder_elsewhere(client: FakeClient) -> None:
    client.metadata["paxoscope_suite"] = SUITE.replace("tiny", "../x")
    with pytest.raises(InputError, match="must be one line of text without a slash"):
        fetch.attach(JOB, ADDRESS, None)


@pytest.mark.parametrize(
    ("error", "code", "line"),
    [
        (ConnectionFailed("is off"), 1, "paxoscope: is off; this does not stop the job"),
        (KeyboardInterrupt(), 130, "paxoscope: interrupted; this does not stop the job"),
    ],
)
def test_interrupted_following_prints_how_to_continue(
    client: FakeClient, error: BaseException, code: int, line: str
) -> None:
    client.on_log = lambda: _raise(error)
    result = invoke("attach", JOB)
    assert result.exit_code == code
    first, follow, *_ = result.stderr.splitlines()
    assert first == line
    assert follow.endswith(f"paxoscope attach {JOB} --address {ADDRESS} --out results/tiny")


def test_a_folder_names_the_job_that_was_submitted_for_it(client: FakeClient) -> None:
    assert _submit("--dependencies=cluster").exit_code == 0
    assert read_jobs(Path("results/tiny")) == FolderJobs(tuple(client.submitted))


@pytest.mark.parametrize(("error", "awaited"), [(InputError("no"), 0), (ConnectionFailed("?"), 1)])
def test_a_folder_awaits_a_job_unless_the_head_has_refused_it(
    client: FakeClient, monkeypatch: pytest.MonkeyPatch, error: Exception, awaited: int
) -> None:
    monkeypatch.setattr(client, "submit", lambda *_: _raise(error))
    assert _submit("--dependencies=cluster").exit_code != 0
    assert len((read_jobs(Path("results/tiny")) or FolderJobs()).awaited) == awaited


@pytest.mark.parametrize("command", [fetch.attach, fetch.fetch])
def test_a_command_waits_for_a_folder_that_a_dashboard_holds(
    client: FakeClient, monkeypatch: pytest.MonkeyPatch, command: Any
) -> None:
    client.folder, home = Path("head"), Path("home")
    client.finish_run("a")
    reported: list[Path] = []
    with ExitStack() as dashboard:
        dashboard.enter_context(ResultsWriter(home, Suite.from_toml(SUITE)))
        monkeypatch.setattr("time.sleep", lambda _: dashboard.close())
        command(JOB, ADDRESS, home, reported.append)
    assert (reported, read_jobs(home)) == ([home], FolderJobs((JOB,), frozenset({JOB})))


@pytest.mark.parametrize("ahead_s", [-300, 300])
@pytest.mark.parametrize("is_edited_later", [False, True])
def test_the_clock_of_the_head_does_not_decide_which_suite_is_newer(
    client: FakeClient, monkeypatch: pytest.MonkeyPatch, ahead_s: int, is_edited_later: bool
) -> None:
    """A job may complete its suite. It is fetched an hour after its submission."""
    assert _submit("--dependencies=cluster").exit_code == 0
    client.started_at_ms += 1000 * ahead_s
    client.folder, home = Path("head"), Path("results/tiny")
    client.metadata["paxoscope_suite"] = f"repeats = 2\n{SUITE}"
    client.finish_run("a")
    now_ns = time.time_ns()
    if is_edited_later:
        with ResultsWriter(home, Suite.from_toml(f"repeats = 3\n{SUITE}")):
            os.utime(home / store.SUITE_FILE, ns=(now_ns + 60 * 10**9,) * 2)
    monkeypatch.setattr(time, "time_ns", lambda: now_ns + 3600 * 10**9)
    fetch.fetch(JOB, ADDRESS, home)
    assert store.read_suite(home)["repeats"] == (3 if is_edited_later else 2)


def test_following_fails_if_a_run_cannot_be_fetched(client: FakeClient) -> None:
    client.folder = Path("head")
    client.finish_run("a")
    Path("head/timeline/a.parquet").unlink()
    result = invoke("attach", JOB)
    assert (result.exit_code, f"paxoscope fetch {JOB}" in result.stdout) == (1, True)


def test_a_followed_job_delivers_each_run_before_it_ends(
    client: FakeClient, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(fetch, "POLL_S", 0.0)
    client.folder, client.status = tmp_path / "head", JobStatus.RUNNING
    client.finish_run("a")
    seen = []

    def finish() -> None:
        seen.append(list(store.read_runs("results/tiny")["run_id"]))
        client.finish_run("b")
        client.status = JobStatus.SUCCEEDED

    client.on_log = finish
    assert fetch.attach(JOB, ADDRESS, None) == 0
    assert seen[0] == ["a"]
    assert list(store.read_runs("results/tiny")["run_id"]) == ["a", "b"]
