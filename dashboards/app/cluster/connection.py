"""Keeps the dashboard in touch with its cluster, in threads, so that no page waits for the cluster.

One thread surveys the nodes and jobs, and starts a `Follower` for each result folder that awaits a
job of this cluster. The folder's job file is the only state. So the same rule follows a job that
was just submitted, one that outlived the previous server, and one that a user wants to fetch.

Jobs are submitted by `paxoscope submit`, as a background command.
"""

import logging
import time
from collections.abc import Callable, Collection, Mapping
from functools import partial
from pathlib import Path
from threading import Event, Lock, Thread
from typing import NamedTuple

from dashboards.app.cluster.follower import Follower
from experiments.errors import ConnectionFailed, InputError, brief
from experiments.jobs.cluster_state import ClusterState
from experiments.jobs.job_client import POLL_S, RayJobClient
from experiments.jobs.job_file import FolderJobs
from experiments.jobs.survey import survey

SURVEY_S = 5.0
"""The time between two surveys, unless a folder names a new job."""

_CLOSE_WAIT_S = 5.0

_log = logging.getLogger(__name__)


class FollowedJob(NamedTuple):
    """A job whose results are on their way into a folder."""

    has_ended: bool
    problem: str
    """Why there is no news of it, or ""."""


class ClusterConnection:
    """The cluster at `address`. `jobs_by_folder` reads the job files below `root`."""

    def __init__(
        self, address: str, root: Path, jobs_by_folder: Callable[[], Mapping[str, FolderJobs]]
    ) -> None:
        self.state = ClusterState(address)
        self._root = root
        self._jobs_by_folder = jobs_by_folder
        self._followers: dict[str, Follower] = {}
        """By folder. Threads replace the whole dictionary."""
        self._sought_ids: Collection[str] = ()
        """The awaited jobs at the last survey. Any that it did not list are unknown here."""
        self._lock = Lock()  # Held while `_followers` is replaced.
        self._survey_lock = Lock()
        self._is_closing = Event()
        self._thread = Thread(target=self._keep_watching, name="cluster", daemon=True)

    def start(self) -> None:
        """Start surveying and following."""
        self._thread.start()

    def close(self) -> None:
        """Stop surveying and following. The jobs go on."""
        with self._lock:
            self._is_closing.set()
        for follower in self._followers.values():
            follower.close(_CLOSE_WAIT_S)

    def followed(self) -> dict[str, FollowedJob]:
        """Return the jobs that are followed or about to be, by folder."""
        sought_ids, state = self._sought_ids, self.state
        jobs = {}
        for folder, job_id in self._awaited_ids().items():
            follower = self._followers.get(folder)
            if follower and follower.job_id == job_id:
                if not follower.has_given_up:
                    jobs[folder] = FollowedJob(follower.has_job_ended, state.problem)
            elif job_id in state.jobs or not (state.problem or job_id in sought_ids):
                jobs[folder] = FollowedJob(has_ended=False, problem=state.problem)
        return jobs

    def failures(self) -> dict[str, str]:
        """Return why jobs failed or cannot be fetched, by folder, until they are dismissed."""
        return {folder: each.failure for folder, each in self._followers.items() if each.failure}

    def dismiss(self, folder: str) -> None:
        """Forget the failure of a folder's job."""
        if follower := self._followers.get(folder):
            follower.failure = ""

    def fetch_again(self, folder: str) -> None:
        """Follow a folder's job anew, if its follower has given up."""
        with self._lock:
            self._followers = {
                name: follower
                for name, follower in self._followers.items()
                if not (name == folder and follower.has_given_up)
            }

    def stop(self, folder: str) -> None:
        """Ask the cluster to stop the job that a folder awaits, if any. Raise InputError."""
        job_id = self._awaited_ids().get(folder)
        if job_id is None:
            return
        if self.state.problem:
            raise InputError(self.state.problem)
        try:
            client = RayJobClient(self.state.address, reconnects=False)
            if job_id in survey(client).jobs:  # A folder may name anyone's job.
                client.stop(job_id)
        except ConnectionFailed as error:
            raise InputError(str(error)) from error

    def _awaited_ids(self) -> dict[str, str]:
        return {name: jobs.awaited for name, jobs in self._jobs_by_folder().items() if jobs.awaited}

    def _keep_watching(self) -> None:
        next_survey_s = 0.0
        while not self._is_closing.is_set():
            awaited = self._awaited_ids()
            has_new_job = any(job_id not in self._sought_ids for job_id in awaited.values())
            if time.monotonic() >= next_survey_s or (has_new_job and not self.state.problem):
                if self._survey():
                    self._sought_ids = set(awaited.values())
                next_survey_s = time.monotonic() + SURVEY_S
            self._update_followers(awaited)
            self._is_closing.wait(POLL_S)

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

    def _update_followers(self, awaited: Mapping[str, str]) -> None:
        """Follow the awaited jobs that the cluster lists, and no job that it has forgotten."""
        with self._lock:
            if self._is_closing.is_set():
                return
            folders = self._jobs_by_folder()
            followers = {}
            for folder, follower in self._followers.items():
                is_current = awaited.get(folder, follower.job_id) == follower.job_id
                if is_current and follower.job_id in self.state.jobs and folder in folders:
                    followers[folder] = follower
                else:
                    follower.close()
            new_follower = partial(Follower, self.state.address, is_cluster_up=self._survey)
            for folder, job_id in awaited.items():
                if folder not in followers and job_id in self.state.jobs:
                    followers[folder] = new_follower(job_id, self._root / folder)
                    followers[folder].start()
            self._followers = followers
