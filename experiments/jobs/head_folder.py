"""A job's result folder on the head node, which outlives Ray's record of the job.

Ray serves only its log directory, so a job links its folder there. A restarted head has a new log
directory, and has forgotten all jobs. `recover_job` then makes the link again.
"""

import re
import secrets
import shlex
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

import msgspec
from ray.job_submission import JobDetails, JobStatus, JobType

from actors.operating_system import PRINT_PATH_OF_OUTPUT
from experiments.errors import EXIT_FAILED, InputError
from experiments.jobs.job_client import RayJobClient
from experiments.jobs.job_results import REPRODUCTION_KEY, SUITE_KEY
from experiments.storage.reproduction_files import OPTIONS_FILE
from experiments.storage.store import SUITE_FILE

DEFAULT_PARENT = "~/paxoscope"
"""The default of `--remote-dir`."""

_METADATA_FILE = ".job-metadata.json"

_LOGS = f'"$(dirname "$({PRINT_PATH_OF_OUTPUT})")"'
"""Ray's log directory, for a job's shell. Its standard output is a file there."""


def new_job_id() -> str:
    """Return the ID of a job that has a result folder."""
    return f"paxoscope-{secrets.token_hex(6)}"


def describe_job(initial_files: Path, metadata: Mapping[str, str]) -> None:
    """Add what `recover_job` needs to the files that a job's folder begins with."""
    (initial_files / _METADATA_FILE).write_bytes(msgspec.json.encode(metadata))


def creation_command(job_id: str, parent: str, initial_files: str) -> str:
    """Return a shell command that fills and links a job's folder, and sets `$folder` to it."""
    folder = f"{parent.rstrip('/')}/{job_id}"
    if folder.startswith("~/"):  # A shell expands ~ only outside of quotes.
        quoted_folder = "~/" + shlex.quote(folder.removeprefix("~/"))
    else:
        quoted_folder = shlex.quote(folder)
    return (
        f"folder={quoted_folder}; "
        f'mkdir -p "$folder" && cp -R {initial_files}/. "$folder" && '
        f'ln -s "$folder" {_LOGS}/{job_id}'
    )


def recover_job(client: RayJobClient, job_id: str) -> JobDetails:
    """Return a job that the head has forgotten, with readable results. Raise InputError.

    Its exit code is lost. It counts as failed, so that only its files tell whether it had finished.
    """
    unknown = f"{client.address}: has no job {job_id}"
    if not re.fullmatch("paxoscope-[0-9a-f]{12}", job_id):
        raise InputError(f"{unknown}; `paxoscope submit` prints IDs like paxoscope-0123456789ab")
    linker_id = f"paxoscope-link-{secrets.token_hex(6)}"
    client.submit(linker_id, _link_command(job_id))
    linker = client.wait(linker_id)
    job = JobDetails(
        type=JobType.SUBMISSION,
        submission_id=job_id,
        entrypoint="",
        status=JobStatus.FAILED,
        driver_exit_code=EXIT_FAILED,
        driver_node_id=linker.driver_node_id,
        start_time=0,  # Unless its metadata has a date, any local suite is newer.
    )
    job.metadata = _stored_metadata(client, job)
    if not job.metadata:
        raise InputError(
            f"{unknown}, and no results in {DEFAULT_PARENT}/{job_id}; "
            "if it had a --remote-dir, copy its folder from there"
        )
    return job


def _link_command(job_id: str) -> str:
    """Return a shell command that links a folder again. An earlier link knows any other parent."""
    return (
        f"logs={_LOGS}; "
        f'for folder in "$logs"/../../session_*/logs/{job_id} {DEFAULT_PARENT}/{job_id}; do '
        f'if [ -d "$folder" ]; then exec ln -sfn "$(cd -P "$folder" && pwd)" "$logs/{job_id}"; fi; '
        "done"
    )


def _stored_metadata(client: RayJobClient, job: JobDetails) -> dict[str, str]:
    """Return a job's metadata from its folder. For earlier releases, infer it from the results."""
    with suppress(msgspec.DecodeError, UnicodeDecodeError):
        content = client.read_result_file(job, _METADATA_FILE) or b""
        return msgspec.json.decode(content, type=dict[str, str])
    if suite := client.read_result_file(job, SUITE_FILE):
        return {SUITE_KEY: suite.decode(errors="replace")}
    if client.read_result_file(job, OPTIONS_FILE):
        return {REPRODUCTION_KEY: str(job.submission_id)}
    return {}
