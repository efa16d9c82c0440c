"""The dashboard submits, follows, stops and fetches the jobs of a fake cluster."""

from collections.abc import Iterator
from pathlib import Path
from threading import Event
from threading import enumerate as all_threads
from typing import Any

import pytest
from msgspec.structs import replace
from ray.job_submission import JobStatus
from typer.testing import CliRunner

from dashboards.app import activity, server, server_pipe, tasks
from dashboards.app.cluster import connection, follower
from dashboards.app.command_controls import preliminary
from dashboards.app.pages import cluster_jobs, result_sweeps, so_far, start_form
from dashboards.app.result_index import ResultIndex
from dashboards.app.sweep_routes import PATH as SWEEPS
from experiments.cli.app import app
from experiments.errors import ConnectionFailed, InputError
from experiments.jobs import job_file
from experiments.storage import store
from experiments.storage.store import is_finished
from experiments.suite import Suite, load_suite
from experiments.suite.definition import Survey
from tests.support.fake_job_client import ADDRESS, JOB, FakeClient
from tests.support.page_content import texts
from tests.support.pages.dashboard_server import TIMEOUT_S
from tests.support.polling import wait_until

SUITE = Suite(name="tiny", base={"clients": 4})


class Lab:
    """A dashboard whose cluster runs one job, which has finished one run."""

    def __init__(self, client: FakeClient, root: Path) -> None:
        self.client = client
        self.folder = root / "tiny"
        self._connect()

    def _connect(self) -> None:
        self.results = ResultIndex(self.folder.parent)
        self.results.connect_cluster(ADDRESS)
        self.browser = server.create(self.results).server.test_client()
        wait_until(lambda: (state := self.results.cluster_state) and (state.jobs or state.problem))

    def restart(self) -> None:
        self.results.close()
        self._connect()

    def follow(self) -> None:
        assert cluster_jobs.fetch(self.results, JOB) == self.folder.name
        wait_until(lambda: self.runs() == ["a"])

    def runs(self) -> list[str]:
        has_runs = (self.folder / store.RUNS_FILE).exists()
        return list(store.read_runs(self.folder)["run_id"]) if has_runs else []

    def rows(self) -> list[dict[str, Any]]:
        return list(self.browser.get("/activity").get_json()["rows"])

    def click(self, action: str, **options: Any) -> int:
        answer = self.browser.post(f"/activity/{action}", json={"name": "tiny"}, **options)
        return answer.status_code


@pytest.fixture
def lab(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Lab]:
    """Return a lab whose commands only wait until they are stopped."""
    client = FakeClient()
    client.metadata = {"paxoscope_suite": SUITE.to_toml()}
    client.folder, client.status = tmp_path / "head", JobStatus.RUNNING
    client.finish_run("a")
    for module in (connection, follower):
        monkeypatch.setattr(module, "RayJobClient", lambda *_, **__: client)
    monkeypatch.setattr(follower, "POLL_S", 0.02)
    monkeypatch.setattr(connection, "SURVEY_S", 0.02)
    monkeypatch.setattr("dashboards.folder_report.write", lambda _: None)
    monkeypatch.setattr(server_pipe, "PROGRAM", "input()")
    lab = Lab(client, tmp_path / "results")
    yield lab
    lab.results.close()


@pytest.mark.parametrize(
    ("query", "backend", "profiles"),
    [
        ("", "cluster", []),
        ("suite=real_hosts", "cluster", []),
        ("backend=ray", "ray", ["ethernet-10mbit"]),
        ("suite=gain_and_price", "simulation", ["ethernet-10mbit"]),
    ],
)
def test_a_new_form_starts_on_the_real_machines_of_the_cluster(
    lab: Lab, query: str, backend: str, profiles: list[str]
) -> None:
    form = start_form.layout(lab.results, query)
    assert form[{"entry": "backend"}].value == [backend]
    assert form[{"entry": "profile"}].value == profiles


def test_a_job_from_elsewhere_is_listed_until_it_has_a_folder(lab: Lab) -> None:
    assert JOB in texts(cluster_jobs.job_list(lab.results))
    lab.follow()
    assert JOB not in texts(cluster_jobs.job_list(lab.results))
    assert [row["button"] for row in lab.rows()] == ["Stop"]


def test_the_next_server_fetches_what_a_job_finished_meanwhile(lab: Lab) -> None:
    lab.follow()
    lab.results.close()
    assert lab.client.status == JobStatus.RUNNING
    lab.client.finish_run("b")
    lab.client.status = JobStatus.SUCCEEDED
    lab.restart()
    wait_until(lambda: is_finished(lab.folder) and not lab.rows())
    assert lab.runs() == ["a", "b"]


def test_a_stopped_job_is_resumed_by_another_job(lab: Lab) -> None:
    lab.follow()
    assert lab.click("stop") == 200
    wait_until(lambda: not lab.rows())
    assert lab.runs() == ["a"]
    assert lab.click("start") == 200
    task = lab.results.background.running
    assert task is not None
    assert task.arguments == ("submit", str(lab.folder / store.SUITE_FILE), "--address", ADDRESS)


def test_a_stopped_job_is_not_resumed_on_this_machine(lab: Lab) -> None:
    lab.follow()
    lab.results.close()
    without_cluster = server.create(ResultIndex(lab.folder.parent)).server.test_client()
    answer = without_cluster.post("/activity/start", json={"name": "tiny"})
    assert "--address" in answer.get_json()["error"]


@pytest.mark.parametrize("outage", [ConnectionFailed("is off"), InputError("rejects this token")])
def test_an_outage_is_one_line_and_loses_nothing(lab: Lab, outage: Exception) -> None:
    lab.follow()
    lab.client.outage = outage
    wait_until(lambda: [row["text"] for row in lab.rows()] == [str(outage)])
    assert str(outage) in texts(cluster_jobs.job_list(lab.results))
    assert (lab.click("stop"), lab.runs()) == (400, ["a"])
    lab.client.finish_run("b")
    lab.client.outage = None
    wait_until(lambda: lab.runs() == ["a", "b"])


def _give_up(lab: Lab) -> None:
    lab.follow()
    assert lab.click("abandon") == 400
    lab.client.outage = ConnectionFailed("is off")
    wait_until(lambda: [row["action"] for row in lab.rows()] == ["abandon"])
    assert lab.click("abandon", headers={"X-Forwarded-For": "somewhere"}) == 400
    assert lab.click("abandon") == 200
    wait_until(lambda: not lab.rows())


def test_a_sweep_that_was_given_up_on_stays_stopped_and_can_be_deleted(lab: Lab) -> None:
    _give_up(lab)
    lab.restart()
    (row,) = lab.browser.get(SWEEPS).get_json()["sweeps"]
    assert (row["status"], lab.runs()) == ("stopped", ["a"])
    assert lab.browser.post(f"{SWEEPS}/delete", json={"name": "tiny"}).status_code == 200


def test_a_job_that_was_given_up_on_is_offered_if_its_cluster_returns(lab: Lab) -> None:
    _give_up(lab)
    lab.client.finish_run("b")
    lab.client.outage = None
    wait_until(lambda: JOB in texts(cluster_jobs.job_list(lab.results)))
    assert (lab.click("start"), lab.runs()) == (400, ["a"])
    cluster_jobs.fetch(lab.results, JOB)
    wait_until(lambda: lab.runs() == ["a", "b"])


def test_the_page_of_a_forgotten_job_names_the_command_that_fetches_it(
    lab: Lab, monkeypatch: pytest.MonkeyPatch
) -> None:
    lab.follow()
    monkeypatch.setattr(lab.client, "jobs", list)
    command = f"paxoscope fetch {JOB} --address {ADDRESS} --out {lab.folder}"
    wait_until(lambda: command in texts(preliminary(lab.results, "tiny")))


def test_the_welcome_submits_both_cluster_suites_into_new_folders(
    lab: Lab, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    calls, root = tmp_path / "calls", lab.results.root
    record = f"import sys; print(*sys.argv[1:], file=open({str(calls)!r}, 'a'))"
    monkeypatch.setattr(server_pipe, "PROGRAM", record)
    assert ADDRESS in texts(so_far.results_layout(lab.results, ""))
    (root / "leader_cpu").mkdir(parents=True)
    (root / "leader_cpu/mine.txt").touch()
    answer = lab.browser.post("/activity/start", json={"name": tasks.BOTH_CLUSTER_SUITES})
    assert answer.get_json() == {"address": "/?folder=leader_cpu-2"}
    folders = [root / "leader_cpu-2", root / "leader_link"]
    expected = [f"submit {each}/suite.toml --address {ADDRESS} --out {each}" for each in folders]
    wait_until(lambda: calls.exists() and calls.read_text().splitlines() == expected)
    for name, folder in zip(tasks.CLUSTER_SUITES, folders, strict=True):
        assert load_suite(str(folder / store.SUITE_FILE)) == load_suite(name)
        assert tasks.task_of_folder(folder.name, root, lab.results.cluster_state).submits_job


def test_the_welcome_warns_of_a_cluster_with_too_few_machines(
    lab: Lab, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert "share" not in texts(so_far.results_layout(lab.results, ""))
    two_nodes = dict([*lab.client.nodes().items()][:2])
    monkeypatch.setattr(lab.client, "nodes", lambda: two_nodes)
    wait_until(lambda: "share 2 nodes" in texts(so_far.results_layout(lab.results, "")))


@pytest.mark.parametrize("name", tasks.CLUSTER_SUITES)
@pytest.mark.parametrize("is_job", [False, True])
def test_a_surveyed_sweep_can_be_resumed(lab: Lab, name: str, is_job: bool) -> None:
    suite, root = load_suite(name), lab.results.root
    survey = Survey(can_pin=True, client_actors_max=2)
    sized = {"request_bytes": 4000} | suite.base
    with store.ResultsWriter(root / name, replace(suite, survey=survey, base=sized)):
        if is_job:
            job_file.mark_for_cluster(root / name)
    task = tasks.task_of_folder(name, root, lab.results.cluster_state)
    assert (task.submits_job, tasks.conflict(task, root)) == (is_job, "")


def test_no_job_is_submitted_during_an_outage(lab: Lab) -> None:
    lab.client.outage = ConnectionFailed("is off")
    wait_until(lambda: lab.results.cluster_state and lab.results.cluster_state.problem)
    with pytest.raises(InputError, match="is off"):
        activity.start_suite(lab.results, SUITE, "tiny", is_job=True)
    assert not lab.folder.exists()


def test_a_failed_job_shows_the_reason_in_its_log_until_that_is_dismissed(lab: Lab) -> None:
    lab.follow()
    lab.client.versions = "[1/2] done\npaxoscope: <b>no node</b>\n"
    lab.client.exit_code, lab.client.status = 2, JobStatus.FAILED
    wait_until(lambda: [row["text"] for row in lab.rows()] == ["failed: <b>no node</b>"])
    lab.click("dismiss")
    assert lab.rows() == []


def test_a_job_that_cannot_be_fetched_is_offered_again(lab: Lab) -> None:
    lab.folder.mkdir(parents=True)
    (lab.folder / "mine.txt").touch()
    job_file.add_job(lab.folder, JOB)
    wait_until(lambda: [row["has_failed"] for row in lab.rows()] == [True])
    assert JOB in texts(cluster_jobs.job_list(lab.results))
    (lab.folder / "mine.txt").unlink()
    lab.follow()


def test_a_job_that_this_cluster_does_not_know_is_not_running(lab: Lab) -> None:
    job_file.add_job(lab.folder, "of-another-cluster")
    wait_until(lambda: not lab.rows())
    assert (lab.click("stop"), lab.client.status) == (200, JobStatus.RUNNING)


def test_a_job_blocks_other_jobs_but_not_this_machine(lab: Lab) -> None:
    lab.follow()
    with pytest.raises(InputError, match="tiny is running"):
        activity.start_suite(lab.results, SUITE, "second", is_job=True)
    with pytest.raises(InputError, match="tiny is running"):
        activity.start_suite(lab.results, SUITE, "tiny")
    activity.start_suite(lab.results, SUITE, "second")
    task = lab.results.background.running
    assert task is not None
    assert task.arguments[2:] == ("--address", "local")


def test_jobs_cannot_be_stopped_or_fetched_through_a_proxy(lab: Lab) -> None:
    proxied = {"X-Forwarded-For": "somewhere"}
    with lab.browser.application.test_request_context(headers=proxied):
        assert cluster_jobs.job_list(lab.results) == []
        with pytest.raises(InputError, match="proxy"):
            cluster_jobs.fetch(lab.results, JOB)
    lab.follow()
    assert (lab.click("stop", headers=proxied), lab.client.status) == (400, JobStatus.RUNNING)


@pytest.mark.parametrize(("name", "folder"), [("../<b>", "job"), ("demo", "demo-job")])
def test_a_job_cannot_choose_any_folder(lab: Lab, name: str, folder: str) -> None:
    lab.client.metadata = {"paxoscope_reproduction": name}
    wait_until(lambda: name in texts(cluster_jobs.job_list(lab.results)))
    assert cluster_jobs.fetch(lab.results, JOB) == folder


@pytest.mark.parametrize("address", ["head:6379", "javascript:1", "http://me:secret@head:8265"])
def test_an_address_that_pages_cannot_link_to_is_refused(tmp_path: Path, address: str) -> None:
    result = CliRunner().invoke(app, ["dashboard", str(tmp_path), "--address", address])
    assert (result.exit_code, len(result.stderr.splitlines())) == (2, 1)
    assert "secret" not in result.output
    assert ("password" in result.stderr) == ("@" in address)


@pytest.mark.parametrize("options", [[], ["--prefix", "/lab"]])
def test_the_environment_names_no_cluster(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, options: list[str]
) -> None:
    served = []
    monkeypatch.setattr(
        server, "serve", lambda *_, **given: served.append(given["cluster_address"])
    )
    monkeypatch.setattr("experiments.jobs.local_head.find_job_address", lambda: None)
    monkeypatch.setenv("RAY_API_SERVER_ADDRESS", "auto")
    result = CliRunner().invoke(app, ["dashboard", str(tmp_path), *options])
    assert (result.exit_code, result.output, served) == (0, "", [None])


def test_a_later_job_does_not_hide_a_running_one(lab: Lab) -> None:
    for job_id in (JOB, "of-another-cluster"):
        job_file.add_job(lab.folder, job_id)
    wait_until(lambda: lab.runs() == ["a"])
    assert lab.click("stop") == 200
    wait_until(lambda: lab.client.status == JobStatus.STOPPED and not lab.rows())


@pytest.mark.parametrize("lost", ["timeline/a.parquet", store.RUNS_FILE])
def test_a_job_with_missing_results_is_reported_and_offered_again(lab: Lab, lost: str) -> None:
    assert lab.client.folder is not None
    path = lab.client.folder / lost
    aside = path.rename(path.with_suffix(".aside"))
    lab.client.status = JobStatus.SUCCEEDED
    cluster_jobs.fetch(lab.results, JOB)
    wait_until(lambda: [row["has_failed"] for row in lab.rows()] == [True])
    assert activity.unfinished_folders(lab.results, []) == ["tiny"]
    assert "Fetch again" in texts(cluster_jobs.job_list(lab.results))
    aside.rename(path)
    lab.follow()
    wait_until(lambda: is_finished(lab.folder) and not lab.rows())


@pytest.mark.parametrize("name", ["demo", tasks.REPRODUCTION])
def test_a_built_in_task_stays_on_this_machine(lab: Lab, name: str) -> None:
    root = lab.results.root
    with store.ResultsWriter(root / name, load_suite("demo")):
        task = tasks.task_of_folder(name, root, lab.results.cluster_state)
    assert task.arguments[2:] == ("--address", "local")
    assert bool(tasks.conflict(task, root)) == (name == tasks.REPRODUCTION)


def test_stop_does_not_wait_for_the_head_but_reports_its_failure(
    lab: Lab, monkeypatch: pytest.MonkeyPatch
) -> None:
    has_timed_out = Event()

    def hang(_job_id: str) -> None:
        has_timed_out.wait(TIMEOUT_S)
        raise ConnectionFailed("hangs")

    monkeypatch.setattr(lab.client, "stop", hang)
    lab.follow()
    assert (lab.click("stop"), activity.failures(lab.results)) == (200, [])
    has_timed_out.set()
    wait_until(lambda: any("hangs" in row["text"] for row in lab.rows()))
    lab.click("dismiss")
    assert activity.failures(lab.results) == []


def test_a_job_on_this_machine_blocks_local_sweeps(
    lab: Lab, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(lab.client, "node_ips", lambda: {"127.0.0.1"})
    wait_until(lambda: lab.results.cluster_state and lab.results.cluster_state.has_this_machine)
    lab.follow()
    with pytest.raises(InputError, match="tiny is running"):
        activity.start_suite(lab.results, SUITE, "second")


def test_a_malformed_suite_leaves_the_cluster_available(lab: Lab) -> None:
    lab.client.metadata = {"paxoscope_suite": f"x = {3000 * '['}{3000 * ']'}"}
    lab.restart()
    assert lab.results.cluster_state is not None
    assert lab.results.cluster_state.problem == ""


def test_a_job_still_holds_its_folder_after_a_restart_during_an_outage(lab: Lab) -> None:
    lab.follow()
    lab.client.outage = ConnectionFailed("is off")
    lab.restart()
    assert [row["text"] for row in lab.rows()] == ["is off"]
    with pytest.raises(InputError, match="tiny is running"):
        activity.start_suite(lab.results, SUITE, "tiny")


def test_proxied_readers_do_not_learn_the_address(lab: Lab) -> None:
    proxied = {"X-Forwarded-For": "somewhere"}
    lab.follow()
    assert list(result_sweeps.job_button(lab.results, "tiny"))
    with lab.browser.application.test_request_context(headers=proxied):
        assert not list(result_sweeps.job_button(lab.results, "tiny"))
    lab.client.outage = ConnectionFailed(f"{ADDRESS}: is off")
    wait_until(lambda: ADDRESS in lab.rows()[0]["text"])
    assert ADDRESS not in lab.browser.get("/activity", headers=proxied).text


def test_closing_ends_a_download_between_two_runs(
    lab: Lab, monkeypatch: pytest.MonkeyPatch
) -> None:
    lab.client.finish_run("b")
    read, is_reading = lab.client.read_result_file, Event()
    cluster = lab.results.cluster
    assert cluster is not None

    def read_slowly(job: Any, name: str) -> bytes | None:
        if name == "timeline/a.parquet":
            is_reading.set()
            wait_until(
                lambda: any(each._is_closing.is_set() for each in cluster._followers.values())
            )
        return read(job, name)

    monkeypatch.setattr(lab.client, "read_result_file", read_slowly)
    cluster_jobs.fetch(lab.results, JOB)
    assert is_reading.wait(TIMEOUT_S)
    lab.results.close()
    assert lab.runs() == ["a"]
    assert not {"cluster", JOB} & {thread.name for thread in all_threads()}
