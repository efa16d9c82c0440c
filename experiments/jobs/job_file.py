"""The file that links a local result folder to its job on a Ray cluster.

It holds no address, so a folder from someone else cannot make a command contact another machine.
This module does not import Ray.
"""

from pathlib import Path

import msgspec
from msgspec.structs import replace

from experiments.storage.atomic_files import make_folder, replace_file
from experiments.storage.side_files import read_side_file

JOB_FILE = ".job.json"


class FolderJobs(msgspec.Struct, frozen=True):
    """The jobs that fill a result folder."""

    ids: tuple[str, ...] = ()
    """In order: each resumes the previous one. Empty until the first has been submitted."""
    is_fetched: bool = False
    """Whether the last job has ended, and its results are in the folder."""

    @property
    def last(self) -> str:
        """The ID of the last job, or ""."""
        return self.ids[-1] if self.ids else ""

    @property
    def awaited(self) -> str:
        """The ID of the job whose results are still to be fetched, or ""."""
        return "" if self.is_fetched else self.last


def read_jobs(folder: Path) -> FolderJobs | None:
    """Return the jobs of a folder, or None if its sweep does not run as a job."""
    return read_side_file(folder, JOB_FILE, FolderJobs)


def mark_for_cluster(folder: Path) -> None:
    """Record that a folder's sweep runs as a job, even if none is ever submitted."""
    _write(folder, read_jobs(folder) or FolderJobs())


def add_job(folder: Path, job_id: str) -> None:
    """Make a job the last one of a folder, unless the folder knows it. Raise OSError."""
    known = (read_jobs(folder) or FolderJobs()).ids
    if job_id not in known:
        _write(folder, FolderJobs((*known, job_id)))


def mark_fetched(folder: Path, job_id: str) -> None:
    """Record that a job has ended and was fetched, unless a later one has been submitted."""
    if (jobs := read_jobs(folder)) and jobs.awaited == job_id:
        _write(folder, replace(jobs, is_fetched=True))


def _write(folder: Path, jobs: FolderJobs) -> None:
    make_folder(folder)
    replace_file(folder / JOB_FILE, msgspec.json.encode(jobs))
