"""`paxoscope submit`: start a job on a Ray cluster, such as one that runs a suite.

The job gets a package with Paxoscope's code and the results that this machine has already, so that
it skips finished runs. It runs `python3 -m experiments` on the head node, with a result folder
there. It links that folder into Ray's log directory, from which `paxoscope fetch` can read it.
"""

import json
import shutil
import time
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import pandas as pd

from actors.notation.formatting import counted
from experiments.analysis.sweep import Sweep
from experiments.errors import EXIT_FAILED, InputError
from experiments.jobs import head_folder, job_file
from experiments.jobs.dependencies import Dependencies, pip_requirements
from experiments.jobs.fetch import OnResults, attach, hints_for
from experiments.jobs.job_client import RayJobClient
from experiments.jobs.job_results import SUBMITTED_KEY, SUITE_KEY
from experiments.runner.outcome import print_outcome
from experiments.runner.preparation import prepare_sweep
from experiments.runner.suite_plan import ask_known_questions, pending_runs
from experiments.runner.suite_run import FinishedSuite
from experiments.schema.validity import OK
from experiments.signals import with_hint
from experiments.storage import environment
from experiments.storage.counting import kept_attempts
from experiments.storage.record import write_record
from experiments.storage.store import (
    RUNS_FILE,
    SUITE_FILE,
    ResultsWriter,
    encode_suite,
)
from experiments.storage.table_files import arrow, encode
from experiments.suite import Suite
from experiments.suite.overrides import Overrides, from_texts
from experiments.terminal import Terminal, visible

METADATA_BYTES_MAX = 100_000
"""Ray passes the metadata in one environment variable, which Linux limits to 128 KiB."""

_PREVIOUS_RESULTS = "previous_results"


class Destination(NamedTuple):
    """Where a job runs."""

    address: str
    """The address of the dashboard of a Ray cluster."""
    dependencies: Dependencies
    remote_dir: str
    """The folder on the head in which the job creates its result folder."""


class Work(NamedTuple):
    """What a job does."""

    announcement: str
    """The beginning of the line that names the job."""
    arguments: str
    """The arguments of `paxoscope` for a shell, in which `$folder` is the result folder."""
    metadata: dict[str, str]
    copy_previous: Callable[[Path], None]
    """Fills a folder with the files that the job's result folder begins with."""


def submit(
    path_or_name: str,
    overrides: Overrides | list[str],
    *,
    address: str,
    out: Path | None,
    follows: bool,
    dependencies: Dependencies,
    remote_dir: str,
    parallel: int | None = None,
    on_results: OnResults | None = None,
) -> int:
    """Submit the missing runs of a suite, follow the job if requested, and return the exit code."""
    destination = Destination(address, dependencies, remote_dir)
    overrides = overrides if isinstance(overrides, Mapping) else from_texts(overrides)
    sweep = prepare_sweep(path_or_name, out, Terminal(), overrides)
    suite, folder = sweep.suite, sweep.folder
    client = connect(destination)
    if not sweep.claim_folder(Terminal(), sweep.other_program()):
        print_outcome(Terminal(), Sweep.read(folder))
        return 0 if FinishedSuite.stored_in(folder, suite).has_succeeded else EXIT_FAILED
    with ResultsWriter(folder, suite) as results:
        ask_known_questions(suite, results)
        missing = pending_runs(suite, results)
        results.decide(unfinished="run" if missing else "")
    if not missing:
        print(visible(f"{suite.name}: all runs are finished"))
        return 0
    options = f" --parallel {parallel}" if parallel else ""
    work = Work(
        announcement=visible(f"{suite.name}: {counted(len(missing), 'run')},"),
        arguments=f'run "$folder/{SUITE_FILE}" --no-report{options}',
        metadata=_metadata(suite),
        copy_previous=partial(_copy_previous, suite, results),
    )
    return start_job(work, client, destination, folder, follows=follows, on_results=on_results)


def connect(destination: Destination) -> RayJobClient:
    """Return a client of a cluster. Raise InputError if no job can run there."""
    remote_dir = destination.remote_dir
    if not remote_dir.startswith(("/", "~/")):  # Ray removes the working directory of a job.
        raise InputError(f"--remote-dir {remote_dir}: must begin with / or ~/")
    client = RayJobClient(destination.address)
    _check_ray_version(client)
    return client


def start_job(
    work: Work,
    client: RayJobClient,
    destination: Destination,
    folder: Path,
    *,
    follows: bool,
    on_results: OnResults | None,
) -> int:
    """Start a job, and return the exit code. If it `follows`, fetch its results into `folder`."""
    requirements = pip_requirements(client, destination.dependencies)
    job_id = head_folder.new_job_id()
    print(f"{work.announcement} submitted as {job_id}", flush=True)
    hints = hints_for(job_id, destination.address, folder)
    with with_hint(lambda: f"this does not stop the job\n{hints}"), TemporaryDirectory() as package:
        _build_job_package(Path(package), work.copy_previous)
        runtime_env: dict[str, object] = {"working_dir": package}
        if requirements:
            runtime_env["pip"] = requirements
        entrypoint = _entrypoint(job_id, destination.remote_dir, work.arguments)
        metadata = work.metadata | {SUBMITTED_KEY: str(time.time_ns() // 1_000_000)}
        head_folder.describe_job(Path(package) / _PREVIOUS_RESULTS, metadata)
        is_refused = False
        try:
            client.submit(job_id, entrypoint, runtime_env, metadata)
        except InputError:
            is_refused = True
            raise
        finally:
            if not is_refused:  # The head may have accepted the job, even if its answer was lost.
                job_file.add_job(folder, job_id)
    print(hints)
    return attach(job_id, destination.address, folder, on_results) if follows else 0


def _check_ray_version(client: RayJobClient) -> None:
    version = client.ray_version()
    needed = next(package for package in environment.requirements() if package.name == "ray")
    if not needed.specifier.contains(version):
        raise InputError(f"{client.address}: runs Ray {version}; Paxoscope needs {needed}")


def _entrypoint(job_id: str, remote_dir: str, arguments: str) -> str:
    """Return the shell command of a job.

    It fills the result folder with the previous results, links it into Ray's log directory, and
    runs Paxoscope with the width of this terminal.
    """
    return (
        f"{head_folder.creation_command(job_id, remote_dir, _PREVIOUS_RESULTS)} && "
        f"COLUMNS={shutil.get_terminal_size().columns} exec python3 -m experiments "
        f'{arguments} --address auto --out "$folder"'
    )


def _metadata(suite: Suite) -> dict[str, str]:
    """Return what `attach` needs before the job has started: the suite, or its name."""
    text = suite.to_toml()
    is_short = len(json.dumps(text)) < METADATA_BYTES_MAX
    return {SUITE_KEY: text if is_short else Suite(name=suite.name).to_toml()}


def _build_job_package(package: Path, copy_previous: Callable[[Path], None]) -> None:
    """Copy the code, its commit and the previous results into a folder."""
    environment.copy_code(package)
    previous = package / _PREVIOUS_RESULTS
    previous.mkdir()
    copy_previous(previous)


def _copy_previous(suite: Suite, results: ResultsWriter, previous: Path) -> None:
    """Copy a suite, its record and its rows into the folder `previous`.

    The job gets no tables, so it learns that a run's tables are damaged by not getting its rows.
    """
    (previous / SUITE_FILE).write_bytes(encode_suite(suite))
    write_record(previous, results.record)
    history = results.history
    kept = kept_attempts(history.rows.values())
    intact = (row for row in kept if row["outcome"] != OK or not results.damaged_table(row))
    run_ids = {attempt["run_id"] for row in intact for attempt in history.attempts_like(row)}
    if rows := [row for run_id, row in history.rows.items() if run_id in run_ids]:
        (previous / RUNS_FILE).write_bytes(encode(arrow(pd.DataFrame(rows))))
