"""Follows a job of `paxoscope submit` on a Ray cluster, fetches its results, or stops it.

Ray serves the log directory of the head node over HTTP, and a job links its result folder there. So
its progress and results can be read while it runs and after it has ended.
"""

import shlex
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import msgspec
from ray.job_submission import JobDetails, JobStatus

from experiments.errors import EXIT_FAILED
from experiments.jobs.job_client import POLL_S, RayJobClient, exit_code
from experiments.jobs.job_results import results_of
from experiments.signals import with_hint
from experiments.storage import store
from experiments.storage.progress_file import (
    PROGRESS_FILE,
    UNFINISHED_FILE,
    Progress,
    ProgressFile,
    mark_finished,
    mark_unfinished,
)
from experiments.terminal import Terminal, visible

OnResults = Callable[[Path], None]
"""Receives the result folder after a download, if it has enough for a report."""


def attach(job_id: str, address: str, out: Path | None, on_results: OnResults | None = None) -> int:
    """Follow a job until it ends, fetch its results, and return its exit code.

    Ctrl-C and a lost connection end this function, not the job.
    """
    client = RayJobClient(address)
    results = results_of(client.job(job_id), client)
    folder = out or results.default_folder
    results.check_folder(folder)  # Report an unusable folder at once, and not after the job.
    with with_hint(lambda: f"this does not stop the job\n{hints_for(job_id, address, folder)}"):
        job = _follow(job_id, client, folder)
        code = exit_code(job)
        print(f"{job_id}: {job.status.value.lower()}, exit code {code}")
        if job.driver_exit_code is None and code:  # It failed before it could write a log.
            Terminal(stderr=True, highlight=False, soft_wrap=True).print(job.message)
        try:
            has_results = _download(job, client, folder, on_results)
        except store.FolderInUse:  # Probably by another `attach`.
            where = f"{folder}, where another command is writing"
            print(f"results: {where}. If it does not fetch them:")
            print(f"  {_fetch_command(job_id, address, folder)}")
            return code
    if code == 0 and not has_results:
        return EXIT_FAILED
    return code


def fetch(job_id: str, address: str, out: Path | None, on_results: OnResults | None = None) -> None:
    """Download the finished runs of a job that are missing here."""
    client = RayJobClient(address)
    _download(client.job(job_id), client, out, on_results)


def _download(
    job: JobDetails, client: RayJobClient, out: Path | None, on_results: OnResults | None
) -> bool:
    """Download the runs that the local folder lacks. Return whether the job has any results yet."""
    results = results_of(job, client)
    folder = out or results.default_folder
    download = results.download(folder)
    if download is None:
        print(f"{job.submission_id}: no run has finished")
        return False
    if _has_tried_all_runs(job, client):
        mark_finished(folder)
    elif download.runs:  # Otherwise, another command may have completed the folder.
        mark_unfinished(folder)
    size_mb = download.size_bytes / 1e6
    print(visible(f"results: {folder} ({download.runs} runs fetched, {size_mb:.1f} MB)"))
    if download.is_reportable and on_results:
        on_results(folder)
    return True


def _has_tried_all_runs(job: JobDetails, client: RayJobClient) -> bool:
    if job.driver_exit_code == EXIT_FAILED:  # Either some runs failed, or the sweep itself.
        return UNFINISHED_FILE not in client.list_result_files(job)
    return bool(job.status == JobStatus.SUCCEEDED)


def stop(job_id: str, address: str) -> None:
    """Stop a job and wait until it has ended."""
    client = RayJobClient(address)
    client.stop(job_id)
    print(f"{job_id}: {client.wait(job_id).status.value.lower()}")


def _follow(job_id: str, client: RayJobClient, folder: Path) -> JobDetails:
    """Print the log of a job and copy its progress file, for the dashboard, until the job ends."""
    local_progress = ProgressFile(folder)
    last_content: bytes | None = None
    printed_characters = 0
    terminal = Terminal(highlight=False, soft_wrap=True)
    try:
        while True:
            job = client.job(job_id)
            log = client.log(job_id)
            terminal.print(log[printed_characters:], end="")
            printed_characters = len(log)
            if job.status.is_terminal():
                return job
            content = client.read_result_file(job, PROGRESS_FILE)
            if content and content != last_content:
                with suppress(msgspec.DecodeError, UnicodeDecodeError):  # Another version wrote it.
                    progress = msgspec.json.decode(content, type=Progress)
                    # The dashboard compares this time with our clock, not with the cluster's.
                    local_progress.write(
                        msgspec.structs.replace(progress, updated_at_s=time.time())
                    )
            last_content = content
            time.sleep(POLL_S)
    finally:
        local_progress.remove()


def hints_for(job_id: str, address: str, folder: Path) -> str:
    """Return the commands that follow a job, fetch its results and stop it."""
    job_arguments = shlex.join([job_id, "--address", address])
    out_option = shlex.join(["--out", str(folder)])
    return (
        f"  follow the job and fetch the results:  paxoscope attach {job_arguments} {out_option}\n"
        f"  fetch the finished runs:               {_fetch_command(job_id, address, folder)}\n"
        f"  stop the job:                          paxoscope stop {job_arguments}"
    )


def _fetch_command(job_id: str, address: str, folder: Path) -> str:
    return shlex.join(["paxoscope", "fetch", job_id, "--address", address, "--out", str(folder)])
