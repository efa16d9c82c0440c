"""Which commands pages may start, how they end and resume, and what the poll reports."""

import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import psutil
import pytest
from flask.testing import FlaskClient
from msgspec.structs import replace

from dashboards.app import (
    activity,
    activity_bar,
    following,
    server,
    server_pipe,
    sweep_watcher,
    tasks,
)
from dashboards.app.background import Task
from dashboards.app.following import Change
from dashboards.app.pages import command_status, current_run
from dashboards.app.result_index import ResultIndex
from experiments.reproduction.folder import name_of
from experiments.runner.progress.time_estimate import still_progress
from experiments.runner.suite_plan import first_stage
from experiments.storage import progress_file
from experiments.storage.progress_file import Progress
from experiments.storage.reproduction_files import OPTIONS_FILE, SCORECARD
from experiments.storage.store import SUITE_FILE, ResultsWriter
from experiments.suite import built_in_suites, load_suite
from tests.support.page_content import texts
from tests.support.pages.dashboard_server import PUBLIC
from tests.support.progress import RUN, moment
from tests.support.records import mark_finished, mark_unfinished

PROGRESS = Progress(suite="mine", runs=4, ended=1, failed=0, updated_at_s=0.0, remaining_s=200.0)


@pytest.fixture
def results(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[ResultIndex]:
    """Return an empty root whose sweeps are seen at once, and never count as killed."""
    monkeypatch.setattr(sweep_watcher, "SEARCH_S", 0.0)
    monkeypatch.setattr(sweep_watcher, "STALE_AFTER_S", float("inf"))
    results = ResultIndex(tmp_path / "results")
    results.background.accepts_suites = True
    yield results
    results.background.close()


@pytest.fixture
def client(results: ResultIndex) -> FlaskClient:
    return server.create(results).server.test_client()


def post(client: FlaskClient, action: str, name: object) -> int:
    return client.post(f"/activity/{action}", json={"name": name}).status_code


def write_progress(results: ResultIndex, folder: str, **changes: Any) -> None:
    """Write what a command in a terminal writes."""
    (results.root / folder).mkdir(parents=True, exist_ok=True)
    progress_file.write(results.root / folder, replace(PROGRESS, **changes))


def wait_for_end(results: ResultIndex) -> None:
    """Wait until the command that the server has started has ended."""
    assert results.background._started is not None
    results.background._started.process.wait()


def store_stopped(results: ResultIndex, name: str, *settings: str) -> Path:
    """Write what a built-in suite leaves if it is interrupted in its first run."""
    folder = results.root / name
    with ResultsWriter(folder, load_suite(name, settings)):
        mark_unfinished(folder)
    return folder


def page_text(results: ResultIndex, path: str, query: str = "") -> str:
    return texts(server.PAGES[path].layout(results, query))


# --- Starting -----------------------------------------------------------------------------------


def test_only_names_of_built_in_suites_are_accepted(
    client: FlaskClient, results: ResultIndex
) -> None:
    path = str(built_in_suites()["intro"])
    for name in (path, "../demo", "demo --set clients=1", "--help", "", None, ["intro"]):
        assert post(client, "start", name) == 400
    as_form = client.post("/activity/start", data='{"name": "intro"}', content_type="text/plain")
    assert as_form.status_code == 415
    assert not results.root.exists()


@pytest.mark.system
def test_a_public_server_offers_the_commands_but_starts_no_suite(results: ResultIndex) -> None:
    client = server.create(results, PUBLIC).server.test_client()
    assert post(client, "start", "intro") == 400
    assert results.background.running is None
    for path in ("/", "/start"):
        assert "paxoscope run intro" in page_text(results, path)
        assert "Run the demo" not in page_text(results, path)


def test_nothing_starts_while_a_terminal_runs_a_sweep(
    client: FlaskClient, results: ResultIndex
) -> None:
    write_progress(results, "mine")
    answer = client.post("/activity/start", json={"name": "intro"})
    assert answer.status_code == 400
    assert "mine" in answer.get_json()["error"]
    assert results.background.running is None


@pytest.mark.system
def test_one_command_runs_at_a_time_and_is_stopped_only_by_its_name(
    client: FlaskClient, results: ResultIndex
) -> None:
    assert post(client, "start", "designs") == 200
    assert post(client, "start", "designs") == 200, "a second click does no harm"
    assert post(client, "start", "intro") == 400
    post(client, "stop", "intro")
    post(client, "dismiss", "designs")  # From a tab that still shows an earlier failure.
    assert results.background.running == tasks.task_named("designs")
    assert "Stop designs" in page_text(results, "/start")
    post(client, "stop", "designs")
    assert (results.background.running, results.background.failure) == (None, None)


@pytest.mark.long
def test_a_failure_stays_in_the_bar_until_it_is_dismissed(
    client: FlaskClient, results: ResultIndex
) -> None:
    results.background.start(Task("wrong", "wrong", ("run", "no_such_suite")))
    wait_for_end(results)
    (row,) = client.get("/activity").get_json()["rows"]
    assert row["has_failed"]
    assert "no_such_suite" in row["text"]
    post(client, "stop", "wrong")
    assert results.background.failure
    post(client, "dismiss", "wrong")
    assert client.get("/activity").get_json()["rows"] == []


@pytest.mark.parametrize("name", ["intro", "reads"])
def test_the_expected_duration_is_the_one_that_the_command_announces(
    name: str, tmp_path: Path
) -> None:
    suite = load_suite(name)
    with ResultsWriter(tmp_path, suite) as writer:
        announced_s = still_progress(first_stage(suite, writer).forecast()).remaining_s()
    assert tasks.expected_s(tasks.task_named(name)) == pytest.approx(announced_s)


# --- Resuming -----------------------------------------------------------------------------------


def test_a_command_that_ended_with_the_server_is_resumed_but_not_a_stopped_one(
    results: ResultIndex,
) -> None:
    task = tasks.task_named("designs")
    activity.start(results, task)
    results.background.close()
    assert activity.resume(results) == task
    results.background.stop(task.folder)
    assert activity.resume(results) is None
    assert [path.name for path in results.root.iterdir()] == [task.folder]


def test_a_command_ends_when_its_server_is_killed(results: ResultIndex) -> None:
    program = f"""
from pathlib import Path
from dashboards.app.background import BackgroundCommand, Task
background = BackgroundCommand(Path({str(results.root)!r}))
background.start(Task("family", "family", ("run", "family"), is_resumable=True))
print(background._started.process.pid, flush=True)
input()
"""
    pipes: Any = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", program], **pipes) as killed:
        assert killed.stdout is not None
        command = psutil.Process(int(killed.stdout.readline()))
        killed.kill()
    until_s = time.monotonic() + 120
    with suppress(psutil.NoSuchProcess):
        while command.status() != psutil.STATUS_ZOMBIE and time.monotonic() < until_s:
            psutil.wait_procs([command], timeout=0.1)
        has_ended = command.status() == psutil.STATUS_ZOMBIE
        command.kill()
        assert has_ended
    assert results.background.interrupted_folder() == "family"


def test_a_command_that_crashed_can_be_resumed(
    client: FlaskClient, results: ResultIndex, monkeypatch: pytest.MonkeyPatch
) -> None:
    store_stopped(results, "intro")
    monkeypatch.setattr(server_pipe, "PROGRAM", "1 / 0")  # Exits like a failed run.
    activity.start(results, tasks.task_named("intro"))
    wait_for_end(results)
    (row,) = client.get("/activity").get_json()["rows"]
    assert "ZeroDivisionError" in row["text"]
    assert row["address"] == "/?folder=intro"
    assert "Resume" in page_text(results, "/", "folder=intro")
    assert activity.resume(results) is None, "a new server would crash it again"


def test_a_built_in_suite_is_not_run_over_one_with_other_settings(results: ResultIndex) -> None:
    store_stopped(results, "intro")
    assert "Resume" in page_text(results, "/", "folder=intro")
    assert "Resume" in page_text(results, "/start")
    suite_file = store_stopped(results, "intro", "replicas=7") / SUITE_FILE
    assert "Resume" not in page_text(results, "/start"), "the card of the built-in suite"
    assert "Resume" in page_text(results, "/", "folder=intro")
    resumed = tasks.task_of_folder("intro", suite_file.parents[1])
    assert any(str(argument).endswith(SUITE_FILE) for argument in resumed.arguments)


def test_the_reproduction_is_started_only_in_a_folder_with_its_options(tmp_path: Path) -> None:
    task = tasks.task_named(tasks.REPRODUCTION)
    folder = tmp_path / task.folder
    folder.mkdir()
    for options, fits in (
        ('{"quick": true, "backend": null}', True),
        ('{"quick": true, "backend": "ray"}', False),
        ("{", False),
    ):
        (folder / OPTIONS_FILE).write_text(options)
        assert (not tasks.conflict(task, tmp_path)) == fits


def test_the_measurement_is_started_only_in_a_folder_with_its_options(tmp_path: Path) -> None:
    task = tasks.task_named(tasks.MEASUREMENT)
    folder = tmp_path / task.folder
    folder.mkdir()
    for options, fits in (
        ('{"quick": true, "evaluation": "measured", "hardware": {}}', True),
        ('{"quick": false, "evaluation": "measured", "hardware": {}}', False),
        ('{"quick": true, "backend": null}', False),
    ):
        (folder / OPTIONS_FILE).write_text(options)
        assert (not tasks.conflict(task, tmp_path)) == fits


def test_the_paper_starts_the_measurement_and_follows_it(
    client: FlaskClient, results: ResultIndex, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(server_pipe, "PROGRAM", "input()")  # Runs until it is stopped.
    assert "paxoscope reproduce measured --quick" in page_text(results, "/paper")
    answer = client.post("/activity/start", json={"name": tasks.MEASUREMENT})
    assert answer.get_json()["address"] == f"/paper?folder={name_of('measured', quick=True)}"
    assert results.background.running.arguments == ("reproduce", "measured", "--quick")
    assert f"{tasks.MEASUREMENT} is running" in page_text(results, "/paper")


def test_the_progress_of_a_killed_sweep_neither_delays_a_start_nor_is_shown_for_it(
    client: FlaskClient, results: ResultIndex, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_progress(results, "designs", updated_at_s=time.time() - 3600)
    assert post(client, "start", "designs") == 400, "while it counts as running, this is said"
    monkeypatch.setattr(sweep_watcher, "STALE_AFTER_S", progress_file.STALE_AFTER_S)
    assert post(client, "start", "designs") == 200
    (command,) = activity.running_commands(results)
    assert command.is_ours
    assert command.progress is None or command.progress.suite == "designs"


def test_nothing_is_resumed_in_a_copy_or_while_another_sweep_runs(
    results: ResultIndex, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(activity, "STALE_AFTER_S", 0.0)
    monkeypatch.setattr(activity, "SEARCH_S", 0.0)
    activity.start(results, tasks.task_named("designs"))
    results.background.close()
    copy = ResultIndex(shutil.copytree(results.root, tmp_path / "copy"))
    assert copy.background.interrupted_folder() is None
    write_progress(results, "mine")
    assert activity.resume(results) is None


# --- What pages show ----------------------------------------------------------------------------


@pytest.mark.long
@pytest.mark.parametrize("path", ["/", "/runs"])
def test_results_are_preliminary_until_their_command_has_finished(
    path: str, results: ResultIndex, root: Path
) -> None:
    folder = shutil.copytree(root / "before", results.root / "mine")
    query = "folder=mine&folders=mine"
    write_progress(results, "other")
    assert "Preliminary" not in page_text(results, path, query)
    mark_unfinished(folder)
    write_progress(results, "mine")
    assert "Preliminary | mine is running" in page_text(results, path, query)
    (folder / progress_file.PROGRESS_FILE).unlink()
    assert "Preliminary" in page_text(results, path, query)
    mark_finished(folder)
    assert "Preliminary" not in page_text(results, path, query)


def test_a_stopped_sweep_with_a_latency_limit_can_be_resumed(results: ResultIndex) -> None:
    store_stopped(results, "intro", "p99_ms_max=20")
    assert "Resume" in texts(command_status.status(results, [], "intro"))


def test_a_stopped_tuning_is_not_resumed_as_a_full_sweep(results: ResultIndex) -> None:
    folder = store_stopped(results, "intro", "p99_ms_max=20")
    mark_unfinished(folder, "tune")
    assert "Resume" not in texts(command_status.status(results, [], "intro"))


def test_the_paper_does_not_suggest_the_reproduction_that_is_running(results: ResultIndex) -> None:
    write_progress(results, "anywhere", suite="reproduction_check", name="reproduction_check")
    assert "paxoscope reproduce" in page_text(results, "/paper"), "this is a suite of the user"
    (results.root / "anywhere" / OPTIONS_FILE).write_text("{}")
    assert "paxoscope reproduce" not in page_text(results, "/paper")
    (results.root / "anywhere" / OPTIONS_FILE).unlink()
    write_progress(results, "anywhere", sweep_folder="srds12_unloaded")  # Of a followed job.
    assert "paxoscope reproduce" not in page_text(results, "/paper")


def test_a_stopped_reproduction_without_verdicts_hides_no_other(results: ResultIndex) -> None:
    stopped = results.root / tasks.REPRODUCTION
    stopped.mkdir(parents=True)
    (stopped / OPTIONS_FILE).write_text("{}")
    mark_unfinished(stopped)
    assert "was stopped" in page_text(results, "/paper")
    (results.root / "finished").mkdir()
    (results.root / "finished" / SCORECARD).write_text("[]")
    assert "was stopped" not in page_text(results, "/paper")
    assert "was stopped" in page_text(results, "/paper", f"folder={stopped.name}")


def test_no_callback_hides_another(client: FlaskClient) -> None:
    """Callbacks without outputs are named after their inputs. One of them starts the polling."""
    names = [callback["output"] for callback in client.get("/_dash-dependencies").get_json()]
    assert len(set(names)) == len(names)


def test_the_latest_sweep_is_shown_even_if_it_was_stopped_before_its_first_run(
    results: ResultIndex, root: Path
) -> None:
    store_stopped(results, "intro")
    assert "intro was stopped" in page_text(results, "/")
    later = shutil.copytree(root / "before", results.root / "later", copy_function=shutil.copy)
    newer_s = time.time() + 10
    os.utime(later / "runs.parquet", (newer_s, newer_s))
    assert activity.stopped_before_first_run(results) == ""


def test_a_command_that_is_slow_to_stop_shows_neither_a_countdown_nor_a_button(
    client: FlaskClient, results: ResultIndex, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(server_pipe, "PROGRAM", "input()")
    results.background.start(Task("mine", "mine", ()))
    write_progress(results, "mine", updated_at_s=time.time())
    with monkeypatch.context() as patch:
        patch.setattr(results.background, "_terminate", lambda _: None)
        post(client, "stop", "mine")
    (row,) = client.get("/activity").get_json()["rows"]
    assert not row["button"]
    for text in (row["text"], current_run.describe(results.watcher.sweeps()["mine"])):
        assert "stopping" in text
        assert "left" not in text


def test_a_sweep_that_still_corrects_runs_does_not_look_finished(
    client: FlaskClient, results: ResultIndex
) -> None:
    write_progress(results, "mine", ended=4, run=RUN)
    (row,) = client.get("/activity").get_json()["rows"]
    assert row["share"] < 1
    assert "repeating" in row["text"]


def test_a_token_changes_only_with_what_it_follows(results: ResultIndex, root: Path) -> None:
    seen = following.tokens(results, Change, "mine")

    def changed() -> set[Change]:
        before = dict(seen)
        seen.update(following.tokens(results, Change, "mine"))
        return {change for change in Change if seen[change] != before[change]}

    write_progress(results, "mine", run=RUN)
    assert changed() == set(Change)
    write_progress(results, "mine", run=RUN, updated_at_s=1.0)
    shutil.copytree(root / "before", results.root / "other")
    assert changed() == set()
    write_progress(results, "mine", run=replace(RUN, moments=(moment(0.5),)))
    assert changed() == {Change.METRICS}
    shutil.copy(root / "before" / "runs.parquet", results.root / "mine")
    assert changed() == {Change.RUNS}


def test_pages_poll_rarely_during_a_run_that_measures_real_cores(
    client: FlaskClient, results: ResultIndex
) -> None:
    for settings, pace in (
        ({}, "sensitive"),
        ({"egress_mbit_s": 100.0}, "watched"),
        ({"faults": "1 kill host leader"}, "watched"),
        ({"backend": "simulation"}, "running"),
    ):
        write_progress(results, "mine", run=replace(RUN, config=replace(RUN.config, **settings)))
        state = client.get("/activity?change=metrics").get_json()
        assert state["poll_ms"] == activity_bar.POLL_MS[pace]
        assert "1 of 4 runs" in state["rows"][0]["text"]
        assert not state["rows"][0]["button"], "only its terminal can stop it"
