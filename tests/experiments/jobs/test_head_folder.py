"""The results of a job can be fetched after its head has restarted. A shell runs the jobs."""

import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
from ray.job_submission import JobDetails

from experiments.errors import NotOnHeadError
from experiments.jobs import fetch, head_folder
from experiments.jobs.job_file import FolderJobs, read_jobs
from experiments.storage import store
from experiments.storage.store import ResultsWriter, is_finished
from experiments.suite import Suite
from tests.support.fake_job_client import ADDRESS, JOB, SUITE, FakeClient, invoke
from tests.support.records import mark_unfinished

HOME = Path("results/tiny")


@pytest.fixture
def kept(client: FakeClient, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the folder with one run that a rebooted head has kept of its forgotten job."""
    client.folder = folder = tmp_path / "paxoscope" / JOB
    client.finish_run("a")
    logs = tmp_path / "ray/session_2/logs"
    logs.mkdir(parents=True)
    client.folder = logs / JOB
    known_job = client.job

    def job(job_id: str) -> JobDetails:
        if job_id == JOB:
            raise NotOnHeadError("does not exist")
        return known_job(job_id)

    def run(job_id: str, entrypoint: str, *_: Any) -> None:
        environment = {"HOME": str(tmp_path), "PATH": "/usr/bin:/bin:/usr/sbin"}
        with (logs / f"{job_id}.log").open("w") as log:
            subprocess.run(["sh", "-c", entrypoint], stdout=log, env=environment, check=True)

    monkeypatch.setattr(client, "job", job)
    monkeypatch.setattr(client, "submit", run)
    return folder


@pytest.mark.parametrize("has_finished", [False, True])
def test_a_forgotten_job_is_fetched_with_its_state(
    client: FakeClient, kept: Path, has_finished: bool
) -> None:
    head_folder.describe_job(kept, client.metadata)
    if not has_finished:
        mark_unfinished(kept)
    for _ in range(2):
        fetch.fetch(JOB, ADDRESS, None)
    assert list(store.read_runs(HOME)["run_id"]) == ["a"]
    assert is_finished(HOME) == has_finished
    assert read_jobs(HOME) == FolderJobs((JOB,), fetched=frozenset({JOB}))


@pytest.mark.usefixtures("kept")
def test_a_job_without_stored_metadata_is_fetched_but_replaces_no_suite() -> None:
    with ResultsWriter(HOME, Suite.from_toml(f"repeats = 5\n{SUITE}")):
        pass
    assert fetch.attach(JOB, ADDRESS, None) == 1
    assert list(store.read_runs(HOME)["run_id"]) == ["a"]
    assert store.read_suite(HOME)["repeats"] == 5


def test_a_job_without_a_folder_is_reported_with_the_place_that_was_searched(kept: Path) -> None:
    shutil.rmtree(kept)
    result = invoke("fetch", JOB)
    (line,) = result.stderr.splitlines()
    assert (result.exit_code, f"~/paxoscope/{JOB}" in line, HOME.exists()) == (2, True, False)
