"""Keeps the dashboard in touch with its cluster, in threads, so that no page waits for the cluster.

One thread surveys the nodes and jobs, and starts a `Follower` for each job of this cluster that a
result folder awaits. The folder's job file is the only state. So the same rule follows a job that
was just submitted, one that outlived the previous server, and one that a user wants to fetch.

Jobs are submitted by `paxoscope submit`, as a background command.
"""

import logging
from collections.abc import Callable, Collection, Mapping
from pathlib import Path
from threading import Event, Lock, Thread
from typing import NamedTuple

from dashboards.app.cluster.follower import Follower
from experiments.errors import ConnectionFailed, InputError, brief
from experiments.jobs import job_file
from experiments.jobs.cluster_state import ClusterState
from experiments.jobs.job_client import RayJobClient
from experiments.jobs.job_file import FolderJobs
from experiments.jobs.survey import survey

SURVEY_S = 5.0
"""The time between two surveys and searches for job files, unless a page finds a new job."""

_CLOSE_WAIT_S = 5.0

_SURVEY_CLOSE_WAIT_S = 1.0
"""A survey stores nothing, so a head that hangs should hardly delay the exit."""

_log = logging.getLogger(__name__)


class FollowedJob(NamedTuple):
    """The job whose results are on their way into a folder. Rarely, there are several."""

    ids: list[str]
    has_ended: bool
    problem: str
    """Why there is no news of it, or ""."""
    is_stopping: bool = False


class ClusterConnection:
    """The cluster at `address`. `jobs_by_folder` reads the job files below `root`."""

    def __init__(
        self, address: str, root: Path, jobs_by_folder: Callable[[], Mapping[str, FolderJobs]]
    ) -> None:
        self.state = ClusterState(address)
        self._root = root
        self._jobs_by_folder = jobs_by_folder
        self._followers: dict[tuple[str, str], Follower] = {}
        """By folder and job ID. Threads replace the whole dictionary."""
        self._stop_failures: dict[str, str] = {}
        """Why the jobs of a folder were not stopped."""
        self._stopped_ids: dict[str, Collection[str]] = {}
        """By folder: the jobs that the user has asked to stop, unless that has failed."""
        self._sought_ids: Collection[str] = ()
        """The awaited jobs at the last survey. Any that it did not list are unknown here."""
        self._lock = Lock()  # Held while `_followers` is replaced.
        self._survey_lock = Lock()
        self._is_closing = Event()
        self._is_survey_due = Event()
        self._thread = Thread(target=self._keep_watching, name="cluster", daemon=True)

    def start(self) -> None:
        """Start surveying and following."""
        self._thread.start()

    def close(self) -> None:
        """Stop surveying and following. The jobs go on."""
        with self._lock:
            self._is_closing.set()
        self._is_survey_due.set()
        for follower in self._followers.values():
            follower.close(_CLOSE_WAIT_S)
        self._thread.join(_SURVEY_CLOSE_WAIT_S)

    def followed(self) -> dict[str, FollowedJob]:
        """Return the jobs that are followed or about to be, by folder.

        An awaited job counts until the cluster has answered that it does not know it.
        """
        sought_ids, state, followers = self._sought_ids, self.state, self._followers
        jobs = {}
        for folder, folder_jobs in self._jobs_by_folder().items():
            has_ended: dict[str, bool] = {}
            for job_id in folder_jobs.awaited:
                if follower := followers.get((folder, job_id)):
                    if not follower.is_done:
                        has_ended[job_id] = follower.has_job_ended
                elif job_id in state.jobs or job_id not in sought_ids:
                    has_ended[job_id] = job_id in state.jobs and state.jobs[job_id].has_ended
                    if not state.problem:
                        self._is_survey_due.set()
            if has_ended:
                is_stopping = has_ended.keys() <= set(self._stopped_ids.get(folder, ()))
                jobs[folder] = FollowedJob(
                    list(has_ended), all(has_ended.values()), state.problem, is_stopping
                )
        return jobs

    def failures(self) -> dict[str, str]:
        """Return why jobs failed, or cannot be fetched or stopped, by folder, until dismissed."""
        followers = self._followers.items()
        failures = {folder: each.failure for (folder, _), each in followers if each.failure}
        return failures | self._stop_failures

    def dismiss(self, folder: str) -> None:
        """Forget the failures of a folder's jobs."""
        self._stop_failures.pop(folder, None)
        for (name, _), follower in self._followers.items():
            if name == folder:
                follower.failure = ""

    def follow(self, folder: str, job_id: str) -> None:
        """Follow a job that a folder awaits without delay, and anew if its follower is done."""
        with self._lock:
            self._followers = {
                key: follower
                for key, follower in self._followers.items()
                if not (key == (folder, job_id) and follower.is_done)
            }
        self._is_survey_due.set()

    def stop(self, folder: str) -> None:
        """Have the followed jobs of a folder stopped, without waiting. Raise InputError."""
        job = self.followed().get(folder)
        if job is None:
            return
        if job.problem:
            raise InputError(job.problem)
        self._stop_failures.pop(folder, None)
        self._stopped_ids[folder] = job.ids
        Thread(target=self._send_stop, args=(folder, job.ids), name="stop", daemon=True).start()

    def give_up(self, folder: str) -> None:
        """Stop waiting for the jobs of a folder, whose cluster is unavailable. Raise InputError."""
        job = self.followed().get(folder)
        if job is None:
            return
        if not job.problem:
            raise InputError("the cluster answers again")
        with self._lock:
            try:
                job_file.give_up(self._root / folder)
            except OSError as error:
                raise InputError(f"{folder}: cannot be written: {error.strerror}") from error
            for (name, _), follower in self._followers.items():
                if name == folder:
                    follower.close()
            self._followers = {
                key: each for key, each in self._followers.items() if key[0] != folder
            }
        self._stop_failures.pop(folder, None)

    def _send_stop(self, folder: str, job_ids: Collection[str]) -> None:
        is_any_new = any(job_id not in self.state.jobs for job_id in job_ids)
        try:
            if is_any_new and not self._survey():
                raise ConnectionFailed(self.state.problem)
            client = RayJobClient(self.state.address, reconnects=False)
            for job_id in self.state.jobs.keys() & job_ids:  # A folder may name anyone's job.
                client.stop(job_id)
        except (InputError, ConnectionFailed) as error:
            self._stopped_ids.pop(folder, None)
            self._stop_failures[folder] = brief(f"cannot stop the job: {error}")

    def _keep_watching(self) -> None:
        while not self._is_closing.is_set():
            folders = self._jobs_by_folder()
            if self._survey():
                self._sought_ids = {job_id for jobs in folders.values() for job_id in jobs.awaited}
            self._update_followers()
            self._is_survey_due.wait(SURVEY_S)
            self._is_survey_due.clear()

    def _survey(self) -> bool:
        """Update the `state`, and return whether the cluster has answered."""
        with self._survey_lock:  # An older answer must not replace a newer one.
            address = self.state.address
            try:
                self.state = survey(RayJobClient(address, reconnects=False))
            except (InputError, ConnectionFailed) as error:
                # The client adds advice on the address, but one that has answered before is right.
                has_answered = self.state.nodes is not None
                is_outage = has_answered and isinstance(error.__cause__, ConnectionFailed)
                problem = brief(str(error.__cause__ if is_outage else error))
                self.state = self.state._replace(problem=problem)
            except Exception as error:  # Another version of Ray may answer differently.
                _log.debug("%s cannot be surveyed", address, exc_info=True)
                problem = f"{address}: unexpected answer: {type(error).__name__}"
                self.state = self.state._replace(problem=problem)
            return not self.state.problem

    def _update_followers(self) -> None:
        """Follow the awaited jobs that the cluster lists, and none that it or a folder forgot."""
        with self._lock:
            if self._is_closing.is_set():
                return
            folders = self._jobs_by_folder()  # A user may have given up during the survey.
            followers = {}
            for (folder, job_id), follower in self._followers.items():
                jobs = folders.get(folder, FolderJobs())
                # A later job supersedes the failure of one that needs no more fetching.
                is_superseded = follower.is_done and job_id in jobs.fetched - {jobs.last}
                if job_id in jobs.ids and job_id in self.state.jobs and not is_superseded:
                    followers[folder, job_id] = follower
                else:
                    follower.close()
            for folder, jobs in folders.items():
                for job_id in jobs.awaited:
                    if (folder, job_id) not in followers and job_id in self.state.jobs:
                        path = self._root / folder
                        follower = Follower(self.state.address, job_id, path, self._survey)
                        followers[folder, job_id] = follower
                        follower.start()
            self._followers = followers
