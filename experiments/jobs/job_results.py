"""Reads the results that a job has stored on its Ray cluster, and copies them to this machine.

A job runs either one suite or a reproduction. `results_of` tells from the metadata of a job which
it is, and returns the matching implementation of `JobResults`.
"""

import json
import re
from contextlib import suppress
from functools import lru_cache, partial
from pathlib import Path
from typing import Protocol

from ray.job_submission import JobDetails

from experiments.errors import InputError
from experiments.jobs.job_client import RayJobClient
from experiments.jobs.local_folder import open_folder
from experiments.jobs.run_download import (
    Download,
    OnRun,
    RemoteFolder,
    SeenRuns,
    download_runs,
    parse_suite,
)
from experiments.reproduction.folder import refuse_users_files
from experiments.storage import store
from experiments.storage.atomic_files import make_folder, replace_files
from experiments.storage.progress_file import PROGRESS_FILE
from experiments.storage.reproduction_files import OPTIONS_FILE, SCORECARD
from experiments.storage.side_files import read_json
from experiments.suite import Suite

SUITE_KEY = "paxoscope_suite"
"""The key of the suite in the metadata of a job."""

REPRODUCTION_KEY = "paxoscope_reproduction"
"""The key of the name of a reproduction, such as reproduction-quick, in the metadata of a job."""

SUBMITTED_KEY = "paxoscope_submitted_at_ms"
"""The key of the time of submission in the metadata of a job, by the submitter's clock."""

_SAFE_NAME = r"\w[\w.-]*"
"""The name of a file or folder that is not hidden. Names from a cluster become paths here."""


class JobResults(Protocol):
    """What a job has stored so far."""

    @property
    def default_folder(self) -> Path:
        """The local folder that the job's command would have used on this machine."""

    def check_folder(self, folder: Path) -> None:
        """Create a folder. Raise InputError if it cannot hold these results."""

    def download(self, folder: Path, on_run: OnRun, seen: SeenRuns) -> Download | None:
        """Copy what a folder lacks into it. Return None if the job has no results yet."""


def results_of(job: JobDetails, client: RayJobClient) -> JobResults:
    """Return the results of a job. Raise InputError unless `paxoscope submit` has started it."""
    metadata = job.metadata or {}
    if SUITE_KEY in metadata:
        # The stored file comes first, because the metadata has only the name of a very long suite.
        text = client.read_result_file(job, store.SUITE_FILE) or metadata[SUITE_KEY]
        return SuiteResults(job, client, parse_suite(job.submission_id, text))
    if re.fullmatch(_SAFE_NAME, metadata.get(REPRODUCTION_KEY, "")):
        return ReproductionResults(job, client, metadata[REPRODUCTION_KEY])
    raise InputError(f"{job.submission_id}: was not submitted by `paxoscope submit`")


def submitted_as(job: JobDetails) -> tuple[str, str] | None:
    """Return the name and the description of what a job runs, or None if it is not Paxoscope's."""
    metadata = job.metadata or {}
    if SUITE_KEY not in metadata:
        return (metadata[REPRODUCTION_KEY], "") if REPRODUCTION_KEY in metadata else None
    return _name_and_description(metadata[SUITE_KEY])


def submitted_at_ms(job: JobDetails) -> int | None:
    """Return when a job was submitted, to compare with local times. The head's clock may differ.

    The jobs of earlier releases have only their start, by the head's clock.
    """
    text = (job.metadata or {}).get(SUBMITTED_KEY, "")
    return int(text) if re.fullmatch("[0-9]{1,13}", text) else job.start_time


@lru_cache(maxsize=1024)  # The dashboard lists all jobs every few seconds.
def _name_and_description(text: str) -> tuple[str, str]:
    try:
        suite = parse_suite(None, text)
    except InputError:  # Another version has submitted it. `results_of` says what is wrong.
        return "", ""
    return suite.name, suite.description


class SuiteResults:
    """The `JobResults` of a suite."""

    def __init__(self, job: JobDetails, client: RayJobClient, suite: Suite) -> None:
        self.default_folder = suite.default_folder
        self._read = partial(client.read_result_file, job)
        self._list_files = partial(client.list_result_files, job)
        self._suite = suite
        self._started_at_ms = submitted_at_ms(job)

    def check_folder(self, folder: Path) -> None:
        """Create a folder. Raise InputError if it holds anything but results of this suite."""
        if store.sweeps_in(folder):  # Only the job's record can tell whether it may add runs.
            store.StoredRuns(folder, self._suite).load()
            return
        with suppress(store.FolderInUse), open_folder(folder, self._suite, self._started_at_ms):
            pass  # Opening a writer creates the folder and checks it.

    def download(self, folder: Path, on_run: OnRun, seen: SeenRuns) -> Download | None:
        """Copy the finished runs that a folder lacks into it."""
        remote = RemoteFolder(self._read, self._list_files, self._started_at_ms)
        return download_runs(remote, self._suite, folder, on_run, seen)


class ReproductionResults:
    """The `JobResults` of a reproduction: a folder for each suite, and a few other files."""

    def __init__(self, job: JobDetails, client: RayJobClient, name: str) -> None:
        self.default_folder = Path("results") / name
        self._job = job
        self._client = client

    def check_folder(self, folder: Path) -> None:
        """Create a folder. Raise InputError if it holds a reproduction with other options."""
        refuse_users_files(folder)
        make_folder(folder)
        remote_content = self._read(OPTIONS_FILE)
        local_options = read_options(folder)
        if remote_content is None or local_options is None:
            return
        if _parse_options(remote_content, OPTIONS_FILE) != local_options:
            raise other_kind_error(folder, local_options)

    def download(self, folder: Path, on_run: OnRun, seen: SeenRuns) -> Download | None:
        """Copy the finished runs of each suite into a folder, and then the other files."""
        remote_paths = self._client.list_result_files(self._job)
        safe_paths = [
            name for name in remote_paths if re.fullmatch(f"({_SAFE_NAME}/)?{_SAFE_NAME}", name)
        ]
        if OPTIONS_FILE not in safe_paths:
            return None
        self.check_folder(folder)
        suite_folders = {
            Path(name).parts[0] for name in safe_paths if name.endswith(f"/{store.SUITE_FILE}")
        }
        # The report is not copied, but written here from the results. The scorecard is read before
        # the runs and written after them, so it never judges runs that are missing here.
        skipped = {*suite_folders, store.REPORT_FILE, PROGRESS_FILE}
        other_contents = {
            name: self._read(name) for name in safe_paths if Path(name).parts[0] not in skipped
        }
        other_files = {
            folder / name: content for name, content in other_contents.items() if content
        }
        downloads = [
            self._download_suite(name, folder, on_run, seen) for name in sorted(suite_folders)
        ]
        for path in other_files:
            make_folder(path.parent)
        replace_files(other_files, folder)
        finished = [download for download in downloads if download is not None]
        return Download(
            runs=sum(download.runs for download in finished),
            size_bytes=sum(download.size_bytes for download in finished),
            is_reportable=(folder / SCORECARD).is_file(),
            skipped_runs=sum(download.skipped_runs for download in finished),
        )

    def _download_suite(
        self, name: str, folder: Path, on_run: OnRun, seen: SeenRuns
    ) -> Download | None:
        def read(path: str) -> bytes | None:
            return self._read(f"{name}/{path}")

        suite = parse_suite(self._job.submission_id, read(store.SUITE_FILE) or b"")
        list_files = partial(self._client.list_result_files, self._job)
        remote = RemoteFolder(read, list_files, submitted_at_ms(self._job))
        return download_runs(remote, suite, folder / name, on_run, seen)

    def _read(self, name: str) -> bytes | None:
        return self._client.read_result_file(self._job, name)


def read_options(folder: Path) -> dict[str, object] | None:
    """Return the options of the reproduction in a folder, or None if it has none."""
    path = folder / OPTIONS_FILE
    return read_json(path, dict[str, object]) if path.is_file() else None


def other_kind_error(folder: Path, options: dict[str, object]) -> InputError:
    """Return the error for a folder with a reproduction that has other `options` than a job."""
    return InputError(f"{folder}: holds a reproduction of another kind, {options}; choose --out")


def _parse_options(content: bytes, where: str) -> dict[str, object]:
    try:
        return dict(json.loads(content))
    except (TypeError, ValueError) as error:
        raise InputError(f"{where}: not the options of a reproduction: {error}") from error
