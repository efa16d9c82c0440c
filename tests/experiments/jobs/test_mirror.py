"""A job's progress and finished runs arrive in a local folder."""

import time
from pathlib import Path
from unittest.mock import Mock

import pytest
from msgspec.structs import replace
from ray.job_submission import JobStatus

from experiments.jobs import job_file
from experiments.jobs.job_file import FolderJobs, read_jobs
from experiments.jobs.job_results import results_of
from experiments.jobs.mirror import JobMirror
from experiments.storage import progress_file, store
from experiments.storage.store import ResultsWriter, is_finished
from experiments.suite import Suite
from tests.support.fake_job_client import JOB, SUITE, FakeClient
from tests.support.progress import PROGRESS
from tests.support.records import mark_finished, mark_unfinished

HOME = Path("home")
HEAD = Path("head")


@pytest.fixture(autouse=True)
def _running(client: FakeClient) -> None:
    client.folder, client.status = HEAD, JobStatus.RUNNING
    client.finish_run("a")
    job_file.add_job(HOME, JOB)
    results_of(client.job(JOB), client).check_folder(HOME)


def test_a_folder_is_unfinished_and_awaits_its_job_until_the_last_download(
    client: FakeClient,
) -> None:
    with JobMirror(client, JOB, HOME) as mirror:
        mirror.update()
        assert set(store.timeline(HOME)["run_id"]) == {"a"}
        assert (is_finished(HOME), read_jobs(HOME)) == (False, FolderJobs((JOB,)))
        client.finish_run("b")
        client.status = JobStatus.SUCCEEDED
        download = mirror.download(mirror.update())
    assert download is not None
    assert download.runs == 2
    assert (is_finished(HOME), read_jobs(HOME)) == (True, FolderJobs((JOB,), frozenset({JOB})))


def test_all_progress_is_copied_with_the_local_time_of_its_last_change(client: FakeClient) -> None:
    began_s = time.time()
    remote = progress_file.load(HEAD)
    assert remote is not None
    with JobMirror(client, JOB, HOME) as mirror:
        mirror.update()
        copied = progress_file.load(HOME)
        assert copied is not None
        assert replace(copied, updated_at_s=remote.updated_at_s) == remote
        assert began_s <= copied.updated_at_s <= time.time()
        mirror.update()
        (HEAD / progress_file.PROGRESS_FILE).write_text("{}")
        mirror.update()
        assert progress_file.load(HOME) == copied
    assert progress_file.load(HOME) is None


def test_a_failed_run_is_fetched_once(client: FakeClient) -> None:
    client.finish_run("b", outcome="no quorum")
    mirror = JobMirror(client, JOB, HOME)
    totals = [mirror.download(client.job(JOB)) for _ in range(2)]
    assert [total and total.runs for total in totals] == [2, 2]


def test_a_run_arrives_later_if_another_command_holds_the_folder(client: FakeClient) -> None:
    mirror = JobMirror(client, JOB, HOME)
    with ResultsWriter(HOME, Suite.from_toml(SUITE)):
        mirror.update()
    mirror.update()
    assert list(store.read_runs(HOME)["run_id"]) == ["a"]


def test_fetching_an_earlier_job_leaves_the_later_one_awaited(client: FakeClient) -> None:
    for job_id in (JOB, "later"):
        job_file.add_job(HOME, job_id)
    client.status = JobStatus.STOPPED
    JobMirror(client, JOB, HOME).download(client.job(JOB))
    assert read_jobs(HOME) == FolderJobs((JOB, "later"), fetched=frozenset({JOB}))


@pytest.mark.parametrize(("is_finished_here", "ahead_s"), [(False, 0), (True, 0), (True, 300)])
def test_a_newer_suite_stays_with_its_state(
    client: FakeClient, is_finished_here: bool, ahead_s: int
) -> None:
    """The job is of an earlier release, so only the head's clock dates it."""
    client.started_at_ms += 1000 * ahead_s
    newer = replace(Suite.from_toml(SUITE), repeats=5)
    with ResultsWriter(HOME, newer):
        if not is_finished_here:
            mark_unfinished(HOME)
    client.status = JobStatus.STOPPED if is_finished_here else JobStatus.SUCCEEDED
    for _ in range(2):
        results_of(client.job(JOB), client).check_folder(HOME)
        JobMirror(client, JOB, HOME).download(client.job(JOB))
    assert (store.read_suite(HOME)["repeats"], is_finished(HOME)) == (5, is_finished_here)
    assert list(store.read_runs(HOME)["run_id"]) == ["a"]


def test_a_job_replaces_its_own_earlier_suite(client: FakeClient) -> None:
    """The metadata of a job has only the name of a long suite."""
    client.metadata["paxoscope_suite"] = f"repeats = 5\n{SUITE}"
    client.finish_run("b")
    mark_finished(HEAD)
    client.status = JobStatus.SUCCEEDED
    JobMirror(client, JOB, HOME).download(client.job(JOB))
    assert (store.read_suite(HOME)["repeats"], is_finished(HOME)) == (5, True)


def test_a_download_does_not_make_a_folder_await_a_forgotten_job(client: FakeClient) -> None:
    progress_file.forget_jobs(HOME)
    JobMirror(client, JOB, HOME).download(client.job(JOB))
    assert read_jobs(HOME) is None


def test_a_run_without_tables_is_requested_again_only_at_the_end(
    client: FakeClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    (HEAD / "timeline/a.parquet").unlink()
    read = Mock(wraps=client.read_result_file)
    monkeypatch.setattr(client, "read_result_file", read)
    mirror = JobMirror(client, JOB, HOME)
    mirror.update()
    client.finish_run("b")
    mirror.update()
    assert [call.args[1] for call in read.mock_calls].count("timeline/a.parquet") == 1
    client.status = JobStatus.SUCCEEDED
    download = mirror.download(mirror.update())
    assert download is not None
    assert (download.runs, download.skipped_runs) == (1, 1)
    assert not is_finished(HOME)
    assert read_jobs(HOME) == FolderJobs((JOB,), incomplete=frozenset({JOB}))


@pytest.mark.parametrize("status", [JobStatus.RUNNING, JobStatus.SUCCEEDED])
def test_the_progress_of_a_local_sweep_is_left_alone(client: FakeClient, status: JobStatus) -> None:
    client.status = status
    with ResultsWriter(HOME, Suite.from_toml(SUITE)):
        local = replace(PROGRESS, suite="local", updated_at_s=time.time())
        progress_file.write(HOME, local)
        with JobMirror(client, JOB, HOME) as mirror:
            mirror.update()
    assert progress_file.load(HOME) == local
