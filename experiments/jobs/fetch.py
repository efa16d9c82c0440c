"""Follows a job, fetches its results, or stops it.

Ray serves the log directory of the head over HTTP, and a job links its result folder there. So its
progress and results can be read while it runs and after it has ended.
"""

import shlex
import tempfile
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

import msgspec
from ray.job_submission import JobDetails

from experiments.errors import EXIT_FAILED, InputError
from experiments.jobs.job_client import POLL_S, RayJobClient, exit_code
from experiments.results import store
from experiments.results.journal import JOURNAL_FILE
from experiments.results.progress_file import PROGRESS_FILE, Progress, ProgressFile
from experiments.results.tables import OK
from experiments.runner.signals import with_hint
from experiments.runner.sweep import finished_runs
from experiments.suite import Suite
from experiments.terminal import Terminal, visible

SUITE_KEY = "paxoscope_suite"
"""The key of the suite in the metadata of a job."""

OnResults = Callable[[Path], None]
"""Receives the result folder after a download, if the folder has any runs."""


def attach(job_id: str, address: str, out: Path | None, on_results: OnResults | None = None) -> int:
    """Follow a job until it ends, fetch its results, and return its exit code.

    Ctrl-C and a lost connection end this function, not the job.
    """
    client = RayJobClient(address)
    suite = _suite(client.job(job_id), client)
    folder = out or suite.default_folder
    with suppress(store.FolderInUse), store.ResultsWriter(folder, suite):
        pass  # Raises if the results could not be stored in the end.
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
    return code if code or has_results else EXIT_FAILED


def fetch(job_id: str, address: str, out: Path | None, on_results: OnResults | None = None) -> None:
    """Download the finished runs of a job that are missing here."""
    client = RayJobClient(address)
    _download(client.job(job_id), client, out, on_results)


def _download(
    job: JobDetails, client: RayJobClient, out: Path | None, on_results: OnResults | None
) -> bool:
    """Do what `fetch` does, and return whether the job has finished any run."""
    suite = _suite(job, client)
    # First: its rows may join the table meanwhile.
    journal = client.read_result_file(job, JOURNAL_FILE) or b""
    table = client.read_result_file(job, store.RUNS_FILE)
    if table is None:
        print(f"{job.submission_id}: no run has finished")
        return False
    folder = out or suite.default_folder
    with store.ResultsWriter(folder, suite) as results, tempfile.TemporaryDirectory() as copy:
        (Path(copy) / JOURNAL_FILE).write_bytes(journal)
        (Path(copy) / store.RUNS_FILE).write_bytes(table)
        count, size, there = 0, len(table), store.all_runs(copy)
        finished = finished_runs(there["run_id"], results)
        for row in there[~there["run_id"].isin(finished)].to_dict("records"):
            paths = {name: f"{name}/{row['run_id']}.parquet" for name in store.TABLES}
            files = {
                name: client.read_result_file(job, path) or b"" for name, path in paths.items()
            }
            # The run may have started again meanwhile.
            if all(files.values()) and row["checksums"] in {"", store.checksums(files)}:
                results.save_evidence(row["run_id"], _evidence(job, client, row))
                results.copy_run({str(key): value for key, value in row.items()}, files)
                count, size = count + 1, size + sum(map(len, files.values()))
        has_rows = bool(results.outcomes())
    print(visible(f"results: {folder} ({count} runs fetched, {size / 1e6:.1f} MB)"))
    if has_rows and on_results:
        on_results(folder)
    return True


def _evidence(job: JobDetails, client: RayJobClient, run: Mapping[Any, Any]) -> dict[str, bytes]:
    """Return the files that an unsafe run has kept."""
    names = [store.HISTORY_FILE, *map(store.LOG_FILE.format, range(run["replicas"]))]
    found = {
        name: client.read_result_file(job, f"{store.EVIDENCE_FOLDER}/{run['run_id']}/{name}")
        for name in (names if run["safety"] not in ("", OK) else ())
    }
    return {name: content for name, content in found.items() if content is not None}


def stop(job_id: str, address: str) -> None:
    """Stop a job and wait until it has ended."""
    client = RayJobClient(address)
    client.stop(job_id)
    print(f"{job_id}: {client.wait(job_id).status.value.lower()}")


def _follow(job_id: str, client: RayJobClient, folder: Path) -> JobDetails:
    """Print the log of a job and copy its progress file, for the dashboard, until the job ends."""
    copy, latest, printed = ProgressFile(folder), None, 0
    terminal = Terminal(highlight=False, soft_wrap=True)
    try:
        while True:
            job = client.job(job_id)
            log = client.log(job_id)
            terminal.print(log[printed:], end="")
            printed = len(log)
            if job.status.is_terminal():
                return job
            content = client.read_result_file(job, PROGRESS_FILE)
            if content and content != latest:
                with suppress(msgspec.DecodeError, UnicodeDecodeError):  # Of another version.
                    progress = msgspec.json.decode(content, type=Progress)
                    # The clock of the cluster may differ.
                    copy.write(msgspec.structs.replace(progress, updated_at_s=time.time()))
            latest = content
            time.sleep(POLL_S)
    finally:
        copy.remove()


def _suite(job: JobDetails, client: RayJobClient) -> Suite:
    """Return the suite of a job. Its metadata may have no more than the name."""
    name = (job.metadata or {}).get(SUITE_KEY)
    if name is None:
        raise InputError(f"{job.submission_id}: was not submitted by `paxoscope submit`")
    whole = client.read_result_file(job, store.SUITE_FILE)
    try:
        return Suite.from_toml(whole.decode() if whole else name)
    except ValueError as error:
        raise InputError(f"{job.submission_id}: its suite cannot be read: {error}") from error


def hints_for(job_id: str, address: str, folder: Path) -> str:
    """Return the commands that follow a job, fetch its results and stop it."""
    where = shlex.join([job_id, "--address", address])
    out = shlex.join(["--out", str(folder)])
    return (
        f"  follow the job and fetch the results:  paxoscope attach {where} {out}\n"
        f"  fetch the finished runs:               {_fetch_command(job_id, address, folder)}\n"
        f"  stop the job:                          paxoscope stop {where}"
    )


def _fetch_command(job_id: str, address: str, folder: Path) -> str:
    return shlex.join(["paxoscope", "fetch", job_id, "--address", address, "--out", str(folder)])
