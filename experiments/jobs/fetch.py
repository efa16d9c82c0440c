"""`paxoscope attach`, `fetch` and `stop`: follow a job, fetch its results, or stop it."""

import shlex
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from ray.job_submission import JobDetails

from experiments.errors import EXIT_FAILED, NotOnHeadError
from experiments.jobs import job_file
from experiments.jobs.head_folder import recover_job
from experiments.jobs.job_client import POLL_S, RayJobClient, exit_code
from experiments.jobs.job_results import results_of
from experiments.jobs.mirror import JobMirror, missing_results, record_download
from experiments.jobs.run_download import Download
from experiments.signals import with_hint
from experiments.storage import store
from experiments.terminal import Terminal, visible

LOCK_WAIT_S = 60.0
"""How long to wait for a folder. A dashboard that follows the same job holds it for a while."""

OnResults = Callable[[Path], None]
"""Receives the result folder after a download, if it has enough for a report."""


def attach(job_id: str, address: str, out: Path | None, on_results: OnResults | None = None) -> int:
    """Follow a job until it ends, fetch each run as it finishes, and return its exit code.

    Ctrl-C and a lost connection end this function, not the job. If the head has forgotten the job,
    its runs are still fetched, but its exit code is lost.
    """
    try:
        return _attach(job_id, address, out, on_results)
    except NotOnHeadError:
        fetch(job_id, address, out, on_results)
        return EXIT_FAILED


def _attach(job_id: str, address: str, out: Path | None, on_results: OnResults | None) -> int:
    client = RayJobClient(address)
    results = results_of(client.job(job_id), client)
    folder = out or results.default_folder
    results.check_folder(folder)  # Report an unusable folder at once, and not after the job.
    job_file.add_job(folder, job_id)
    with (
        with_hint(lambda: f"this does not stop the job\n{hints_for(job_id, address, folder)}"),
        JobMirror(client, job_id, folder) as mirror,
    ):
        job = _follow(job_id, client, mirror)
        code = exit_code(job)
        print(f"{job_id}: {job.status.value.lower()}, exit code {code}")
        if job.driver_exit_code is None and code:  # It failed before it could write a log.
            Terminal(stderr=True, highlight=False, soft_wrap=True).print(job.message)
        try:
            download = _download_when_free(mirror, job)
        except store.FolderInUse:  # Probably by a local sweep.
            where = f"{folder}, where another command is writing"
            print(f"results: {where}. If it does not fetch them:")
            print(f"  {_fetch_command(job_id, address, folder)}")
            return code
    _announce(job, address, download, folder, on_results)
    return code or (EXIT_FAILED if missing_results(job, download) else 0)


def fetch(job_id: str, address: str, out: Path | None, on_results: OnResults | None = None) -> None:
    """Download the finished runs of a job that are missing here."""
    client = RayJobClient(address)
    try:
        job = client.job(job_id)
    except NotOnHeadError:
        job = recover_job(client, job_id)
        print(f"{job_id}: the head has restarted, but has kept the results")
    folder = out or results_of(job, client).default_folder
    download = _download_when_free(JobMirror(client, job_id, folder), job)
    if download is not None:  # Only now is the folder known to be the job's.
        job_file.add_job(folder, job_id)
        record_download(job, folder, download)
    _announce(job, address, download, folder, on_results)


def _download_when_free(mirror: JobMirror, job: JobDetails) -> Download | None:
    """Download a job's runs. Raise FolderInUse if the folder stays locked for `LOCK_WAIT_S`."""
    until_s = time.monotonic() + LOCK_WAIT_S
    while time.monotonic() < until_s:
        with suppress(store.FolderInUse):
            return mirror.download(job)
        time.sleep(POLL_S)
    return mirror.download(job)


def _announce(
    job: JobDetails,
    address: str,
    download: Download | None,
    folder: Path,
    on_results: OnResults | None,
) -> None:
    """Print what was fetched, and pass the folder to `on_results`."""
    job_id = str(job.submission_id)
    if download is None:
        print(f"{job_id}: no run has finished")
        return
    size_mb = download.size_bytes / 1e6
    print(visible(f"results: {folder} ({download.runs} runs fetched, {size_mb:.1f} MB)"))
    if missing := missing_results(job, download):
        print(f"{missing}. To try again:")
        print(f"  {_fetch_command(job_id, address, folder)}")
    if download.is_reportable and on_results:
        on_results(folder)


def stop(job_id: str, address: str) -> None:
    """Stop a job and wait until it has ended."""
    client = RayJobClient(address)
    client.stop(job_id)
    print(f"{job_id}: {client.wait(job_id).status.value.lower()}")


def _follow(job_id: str, client: RayJobClient, mirror: JobMirror) -> JobDetails:
    """Print the log of a job and update its mirror, until the job ends."""
    printed_characters = 0
    terminal = Terminal(highlight=False, soft_wrap=True)
    while True:
        job = mirror.update()
        log = client.log(job_id)
        terminal.print(log[printed_characters:], end="")
        printed_characters = len(log)
        if job.status.is_terminal():
            return job
        time.sleep(POLL_S)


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
