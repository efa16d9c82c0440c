"""Mirrors one job into its result folder, in a thread of the dashboard's server."""

import logging
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from threading import Event, Thread

from dashboards import folder_report
from dashboards.app.background import failure_reason
from experiments.errors import ConnectionFailed, ExportFailed, InputError, brief
from experiments.jobs.job_client import POLL_S, RayJobClient, exit_code, has_failed
from experiments.jobs.job_results import results_of
from experiments.jobs.mirror import JobMirror, missing_results
from experiments.jobs.run_download import Download
from experiments.storage.store import FolderInUse

ATTEMPTS_MAX = 5
"""How often in a row a job may fail to be fetched from a cluster that answers."""

_log = logging.getLogger(__name__)


class _ClosingError(Exception):
    """Ends a download between two runs."""


class Follower:
    """Follows a job from `start` until it is fetched, fetching fails for good, or `close`.

    It outlasts any outage. `is_cluster_up` tells an outage from an error that concerns this job.
    """

    def __init__(
        self, address: str, job_id: str, folder: Path, is_cluster_up: Callable[[], bool]
    ) -> None:
        self.job_id = job_id
        self.failure = ""
        """Why the job failed or cannot be fetched. It is empty once it was dismissed."""
        self.is_done = False
        """Whether it has made its last download, or has given up."""
        self.has_job_ended = False
        self._address = address
        self._folder = folder
        self._is_cluster_up = is_cluster_up
        self._failed_attempts = 0
        self._is_closing = Event()
        self._thread = Thread(target=self._run, name=job_id, daemon=True)

    def start(self) -> None:
        """Start the thread."""
        self._thread.start()

    def close(self, wait_s: float = 0.0) -> None:
        """Stop following. The job goes on."""
        self._is_closing.set()
        self._thread.join(wait_s)

    def _run(self) -> None:
        download = self._keep_following()
        self.is_done = True
        if download and download.is_reportable:
            with suppress(InputError, ExportFailed, OSError):  # The pages need no report file.
                folder_report.write(self._folder)

    def _keep_following(self) -> Download | None:
        while not self._is_closing.is_set():
            try:
                return self._follow()
            except FolderInUse, _ClosingError:  # The former if another command holds the folder.
                pass
            except Exception as error:  # Otherwise the job would seem to run forever.
                if not isinstance(error, InputError | ConnectionFailed | OSError):
                    _log.exception("%s cannot be fetched", self.job_id)
                self._failed_attempts = self._failed_attempts + 1 if self._is_cluster_up() else 0
                if self._failed_attempts == ATTEMPTS_MAX:
                    self.failure = brief(f"cannot fetch the results: {error}")
                    break
            self._is_closing.wait(POLL_S)
        return None

    def _follow(self) -> Download | None:
        client = RayJobClient(self._address, reconnects=False)
        results_of(client.job(self.job_id), client).check_folder(self._folder)
        with JobMirror(client, self.job_id, self._folder, self._raise_if_closing) as mirror:
            while not (job := mirror.update()).status.is_terminal():
                self._failed_attempts = 0
                if self._is_closing.wait(POLL_S):
                    return None
            self.has_job_ended = True
            if has_failed(job) and job.driver_exit_code is None:  # It has written no log.
                self.failure = brief(" ".join((job.message or "Ray gives no reason").split()))
            elif has_failed(job):
                log_lines = client.log(self.job_id).splitlines()
                self.failure = brief(failure_reason(exit_code(job), log_lines))
            download = mirror.download(job)
        if missing := missing_results(job, download):
            reasons = self.failure, f"{missing}; fetch it again on Sweeps"
            self.failure = "; ".join(filter(None, reasons))
        return download

    def _raise_if_closing(self) -> None:
        if self._is_closing.is_set():
            raise _ClosingError
