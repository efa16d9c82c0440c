"""`paxoscope submit reproduction`, and `fetch` of such a job, against a fake job client."""

import json
from pathlib import Path
from typing import Any

import pytest
from ray.job_submission import JobStatus

from experiments.jobs.job_results import REPRODUCTION_KEY
from experiments.jobs.submit_reproduction import EVALUATIONS, _copy_previous
from experiments.reproduction.folder import lock_options
from experiments.storage import store
from experiments.storage.reproduction_files import known_options
from experiments.storage.store import ResultsWriter, is_finished
from experiments.suite import Suite, built_in_suites, evaluations
from tests.support.fake_job_client import JOB, FakeClient, invoke
from tests.support.records import mark_finished, mark_unfinished
from tests.support.results.single_run import row_of, tables

HERE = Path("results/reproduction-quick")


def _store(folder: Path, *run_ids: str, quick: bool = True) -> None:
    """Store a reproduction that has no scorecard yet, with these runs of one suite."""
    with ResultsWriter(folder / "s", Suite(name="s")) as results:
        for run_id in run_ids:
            results.save_run(row_of(run_id), tables())
    (folder / "kind.json").write_text(json.dumps({"quick": quick, "backend": None}))


@pytest.fixture
def there(client: FakeClient, tmp_path: Path) -> Path:
    """Return the result folder of a job that runs the quick reproduction."""
    client.folder = tmp_path / "head"
    client.metadata = {REPRODUCTION_KEY: HERE.name}
    _store(client.folder, "a", "b")
    return client.folder


def test_the_names_are_those_of_all_evaluations_and_of_no_suite() -> None:
    assert set(EVALUATIONS.values()) == set(evaluations.EVALUATIONS)
    assert EVALUATIONS.keys().isdisjoint(built_in_suites())


def test_a_job_gets_the_previous_runs_and_no_other_files(
    client: FakeClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    _store(HERE, "a")
    (HERE / "notes.txt").write_text("mine")
    sent = {}

    def send(_: str, entrypoint: str, runtime_env: dict[str, Any], __: dict[str, str]) -> None:
        previous = Path(runtime_env["working_dir"]) / "previous_results"
        sent["names"] = {path.name for path in previous.glob("[!.]*")}
        sent["runs"] = set(store.timeline(previous / "s")["run_id"])
        assert " reproduce spaxos --claim=latency --quick " in entrypoint

    monkeypatch.setattr(client, "submit", send)
    result = invoke(
        "submit", "reproduction", "--quick", "--claim=latency", "--dependencies=cluster"
    )
    assert result.exit_code == 0, result.output
    assert sent == {"names": {"kind.json", "s"}, "runs": {"a"}}


def test_an_unfinished_reproduction_is_fetched_without_a_report(there: Path) -> None:
    _store(HERE, "a")
    with ResultsWriter(there / "planned", Suite(name="planned")):
        pass
    (there / "messages").mkdir()
    (there / "messages/counts.parquet").write_text("counts")
    (there / "report.html").write_text("of the cluster")
    result = invoke("fetch", JOB)
    assert "(1 runs fetched" in result.stdout, result.output
    assert set(store.read_runs(HERE / "s")["run_id"]) == {"a", "b"}
    assert (HERE / "messages/counts.parquet").read_text() == "counts"
    assert not (HERE / "report.html").exists()


@pytest.mark.usefixtures("there")
@pytest.mark.parametrize(
    "command", [("submit", "reproduction", "--quick"), ("attach", JOB), ("fetch", JOB)]
)
def test_quick_and_full_runs_are_not_mixed(client: FakeClient, command: tuple[str, ...]) -> None:
    _store(Path("full"), "c", quick=False)
    result = invoke(*command, "--out=full")
    assert (result.exit_code, client.submitted) == (2, {})
    assert list(store.read_runs("full/s")["run_id"]) == ["c"]


def test_a_job_cannot_name_files_outside_of_its_folder(
    client: FakeClient, there: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (there.parent / "outside").write_text("text")
    monkeypatch.setattr(client, "list_result_files", lambda _: ["kind.json", "../outside"])
    assert invoke("fetch", JOB).exit_code == 0
    assert not Path("results/outside").exists()
    client.metadata[REPRODUCTION_KEY] = "../x"
    assert invoke("fetch", JOB).exit_code == 2


@pytest.mark.parametrize(
    ("name", "option"), [("reproduction", "--set=clients=3"), ("demo", "--quick")]
)
def test_options_of_the_other_kind_of_job_are_refused(
    client: FakeClient, name: str, option: str
) -> None:
    result = invoke("submit", name, option)
    assert (result.exit_code, client.submitted) == (2, {})
    assert option.partition("=")[0] in result.stderr


@pytest.mark.parametrize(("status", "code"), [(JobStatus.RUNNING, None), (JobStatus.FAILED, 1)])
def test_fetched_results_are_unfinished_until_the_job_has_tried_all_runs(
    client: FakeClient, there: Path, monkeypatch: pytest.MonkeyPatch, status: str, code: int | None
) -> None:
    job = client.job(JOB)
    monkeypatch.setattr(client, "job", lambda _: job)
    job.status, job.driver_exit_code = status, code
    mark_unfinished(there / "s")
    invoke("fetch", JOB)
    assert not is_finished(HERE / "s")
    job.status, job.driver_exit_code = JobStatus.FAILED, 1  # A run has failed.
    mark_finished(there / "s")
    invoke("fetch", JOB)
    assert is_finished(HERE / "s")


def test_a_first_job_begins_with_a_folder_that_reproduce_accepts(tmp_path: Path) -> None:
    (on_head := tmp_path / "on head").mkdir()
    _copy_previous(tmp_path / "missing", on_head)
    lock_options(on_head, {"quick": True})
    assert known_options(on_head) == {"quick": True}
