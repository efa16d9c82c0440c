"""Mirrors a job's progress and finished runs into a local result folder.

The folder then looks like the folder of a local sweep. `submit --follow`, `attach`, `fetch` and
the dashboard all use this.

Ray serves the log directory of the head node over HTTP, and a job links its result folder there. So
its progress and results can be read while it runs and after it has ended.
"""

import time
from contextlib import suppress
from pathlib import Path
from typing import Self

import msgspec
from ray.job_submission import JobDetails, JobStatus

from experiments.jobs import job_file
from experiments.jobs.job_client import POLL_S, RayJobClient
from experiments.jobs.job_results import results_of
from experiments.jobs.run_download import Download, OnRun, SeenRuns
from experiments.storage.progress_file import PROGRESS_FILE, Progress, ProgressFile
from experiments.storage.table_files import ResultsError
from experiments.text import counted


class JobMirror:
    """Mirrors a job into `folder`. Leaving it as a context manager removes its progress file.

    Call `update` every `POLL_S` until the job has ended, and then `download`. Both raise the errors
    of `RayJobClient`, and can be repeated after one. `on_run` may raise to end a download.
    """

    def __init__(
        self, client: RayJobClient, job_id: str, folder: Path, on_run: OnRun = lambda: None
    ) -> None:
        self._client = client
        self._job_id = job_id
        self._folder = folder
        self._on_run = on_run
        self._seen: SeenRuns = set()
        self._progress_file = ProgressFile(folder)
        self._progress: Progress | None = None
        self._progress_read_at_s = 0.0
        self._ended_at_download: int | None = None
        """How many runs the job had ended when `update` last downloaded them."""
        self._total = Download(runs=0, size_bytes=0, is_reportable=False)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self._progress_file.has_written:
            self._progress_file.remove()

    def update(self) -> JobDetails:
        """Return the state of the job. While it runs, copy its progress and its new runs."""
        job = self._client.job(self._job_id)
        if job.status.is_terminal():
            return job
        self._relay_progress(job)
        if self._progress and (ended := self._progress.stored) != self._ended_at_download:
            with suppress(ResultsError):  # Another follower may hold the folder. Try again later.
                self.download(job)
                self._ended_at_download = ended
        return job

    def download(self, job: JobDetails) -> Download | None:
        """Copy the runs that the folder lacks. Raise ResultsError if it cannot take them.

        Return the total of this mirror's downloads, or None if the job has no results.
        """

        def on_run() -> None:
            self._on_run()
            # A stale progress file would mean that the sweep was killed.
            if self._progress and time.monotonic() - self._progress_read_at_s > POLL_S:
                self._relay_progress(job)

        if job.status.is_terminal():  # The last download checks all runs, and retries skipped ones.
            self._seen.clear()
        new = results_of(job, self._client).download(self._folder, on_run, self._seen)
        if new is not None:
            self._total = new._replace(
                runs=self._total.runs + new.runs, size_bytes=self._total.size_bytes + new.size_bytes
            )
        record_download(job, self._folder, new)
        return None if new is None else self._total

    def _relay_progress(self, job: JobDetails) -> None:
        """Copy the job's progress file if it has changed, unless another command writes ours."""
        content = self._client.read_result_file(job, PROGRESS_FILE) or b""
        self._progress_read_at_s = time.monotonic()
        try:
            progress = msgspec.json.decode(content, type=Progress)
        except msgspec.DecodeError, UnicodeDecodeError:  # Missing, or of another version.
            return
        has_changed = progress != self._progress
        self._progress = progress
        if has_changed and not self._progress_file.has_other_writer:
            # The dashboard compares this time with our clock, not with the cluster's.
            self._progress_file.write(msgspec.structs.replace(progress, updated_at_s=time.time()))


def missing_results(job: JobDetails, download: Download | None) -> str:
    """Return what a download lacks although the job should have it, or ""."""
    if download is None:
        return "the job has succeeded without results" if job.status == JobStatus.SUCCEEDED else ""
    if download.skipped_runs:
        return f"the tables of {counted(download.skipped_runs, 'run')} cannot be read on the head"
    return ""


def record_download(job: JobDetails, folder: Path, download: Download | None) -> None:
    """End a folder's wait for a job, if the job had ended before this download."""
    if job.status.is_terminal():
        is_complete = not missing_results(job, download)
        job_file.mark_downloaded(folder, str(job.submission_id), is_complete=is_complete)
