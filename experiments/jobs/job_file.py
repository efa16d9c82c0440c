"""The file that links a local result folder to its job on a Ray cluster.

It holds no address, so a folder from someone else cannot make a command contact another machine.
This module does not import Ray.
"""

from pathlib import Path

import msgspec
from msgspec.structs import replace

from experiments.storage.atomic_files import make_folder, replace_file
from experiments.storage.progress_file import JOB_FILE
from experiments.storage.side_files import read_side_file


class FolderJobs(msgspec.Struct, frozen=True):
    """The jobs that fill a result folder."""

    ids: tuple[str, ...] = ()
    """In the order in which the folder learned of them. Empty until one has been submitted."""
    fetched: frozenset[str] = frozenset()
    """The jobs that have ended, and whose results are all in the folder."""
    incomplete: frozenset[str] = frozenset()
    """The jobs that have ended, but whose last download lacked results, and those given up on."""

    @property
    def last(self) -> str:
        """The ID of the last job, or ""."""
        return self.ids[-1] if self.ids else ""

    @property
    def awaited(self) -> list[str]:
        """The IDs of the jobs that are still to be followed to their end."""
        return [job_id for job_id in self.ids if job_id not in self.fetched | self.incomplete]


def read_jobs(folder: Path) -> FolderJobs | None:
    """Return the jobs of a folder, or None if its sweep does not run as a job."""
    return read_side_file(folder, JOB_FILE, FolderJobs)


def mark_for_cluster(folder: Path) -> None:
    """Record that a folder's sweep runs as a job, even if none is ever submitted."""
    _write(folder, read_jobs(folder) or FolderJobs())


def add_job(folder: Path, job_id: str) -> None:
    """Make a folder await a job, unless it has all its results. Raise OSError."""
    jobs = read_jobs(folder) or FolderJobs()
    ids = jobs.ids if job_id in jobs.ids else (*jobs.ids, job_id)
    _write(folder, replace(jobs, ids=ids, incomplete=jobs.incomplete - {job_id}))


def mark_downloaded(folder: Path, job_id: str, *, is_complete: bool) -> None:
    """Record the download of a job that has ended, unless the folder has forgotten the job."""
    jobs = read_jobs(folder)
    if jobs is None or job_id not in jobs.ids:
        return
    fetched, incomplete = jobs.fetched - {job_id}, jobs.incomplete - {job_id}
    if is_complete:
        fetched |= {job_id}
    else:
        incomplete |= {job_id}
    _write(folder, FolderJobs(jobs.ids, fetched, incomplete))


def give_up(folder: Path) -> None:
    """End a folder's wait for its jobs. They can still be fetched. Raise OSError."""
    if jobs := read_jobs(folder):
        _write(folder, replace(jobs, incomplete=jobs.incomplete | {*jobs.awaited}))


def _write(folder: Path, jobs: FolderJobs) -> None:
    make_folder(folder)
    replace_file(folder / JOB_FILE, msgspec.json.encode(jobs))
