"""`paxoscope submit`: run a suite as a job on a Ray cluster.

The job runs `python3 -m experiments run` on the head, with a result folder there. It links that
folder into Ray's log directory, so that `fetch` can read it.
"""

import json
import secrets
import shlex
import shutil
from collections.abc import Collection
from pathlib import Path
from tempfile import TemporaryDirectory

import pandas as pd

from actors.operating_system import PRINT_PATH_OF_OUTPUT
from actors.plugins.spelling import counted
from experiments.errors import InputError
from experiments.jobs.dependencies import Dependencies, pip_requirements
from experiments.jobs.fetch import SUITE_KEY, OnResults, attach, hints_for
from experiments.jobs.job_client import RayJobClient
from experiments.results import environment
from experiments.results.store import RUNS_FILE, SUITE_FILE, ResultsWriter, all_runs, arrow, encode
from experiments.runner.peak_search import at_peaks
from experiments.runner.progress_display import warn_of_other_version
from experiments.runner.signals import with_hint
from experiments.runner.sweep import pending_runs, rows_of, stored_ids
from experiments.suite import Suite, expand, load_suite
from experiments.suite.overrides import Overrides
from experiments.terminal import Terminal, visible

METADATA_BYTES_MAX = 100_000
"""Ray passes the metadata in one environment variable, which Linux limits to 128 KiB."""

_PREVIOUS_RESULTS = "previous_results"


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
    if not remote_dir.startswith(("/", "~/")):  # Ray removes the working directory of a job.
        raise InputError(f"--remote-dir {remote_dir}: must begin with / or ~/")
    suite = load_suite(path_or_name, overrides)
    client = RayJobClient(address)
    _check_ray_version(client)
    folder = out or suite.default_folder
    with ResultsWriter(folder, suite) as results:
        missing = pending_runs(suite, results)
        replaced = {*stored_ids(missing, results).values()}
        rows = rows_of(expand(at_peaks(suite, results)), results).values()
    if not missing:
        print(visible(f"{suite.name}: all runs are finished"))
        warn_of_other_version(Terminal(), pd.DataFrame(rows))
        return 0
    requirements = pip_requirements(client, dependencies)
    job_id = f"paxoscope-{secrets.token_hex(6)}"
    print(
        visible(f"{suite.name}: {counted(len(missing), 'run')}, submitted as {job_id}"), flush=True
    )
    hints = hints_for(job_id, address, folder)
    with with_hint(lambda: f"this does not stop the job\n{hints}"), TemporaryDirectory() as package:
        _build_job_package(Path(package), suite, folder, replaced)
        runtime_env = {"working_dir": package, **({"pip": requirements} if requirements else {})}
        entrypoint = _entrypoint(job_id, remote_dir, parallel)
        client.submit(job_id, entrypoint, runtime_env, _metadata(suite))
    print(hints)
    return attach(job_id, address, folder, on_results) if follows else 0


def _check_ray_version(client: RayJobClient) -> None:
    version = client.ray_version()
    needed = next(each for each in environment.requirements() if each.name == "ray")
    if not needed.specifier.contains(version):
        raise InputError(f"{client.address}: runs Ray {version}; Paxoscope needs {needed}")


def _entrypoint(job_id: str, remote_dir: str, parallel: int | None) -> str:
    """Return the shell command of a job."""
    folder = f"{remote_dir.rstrip('/')}/{job_id}"
    # A shell expands ~ only outside of quotes.
    quoted = f"~/{shlex.quote(folder[2:])}" if folder[0] == "~" else shlex.quote(folder)
    options = f" --parallel {parallel}" if parallel else ""
    return (
        f"folder={quoted}; "
        f'mkdir -p "$folder" && cp {_PREVIOUS_RESULTS}/* "$folder" && '
        # Standard output is a file in Ray's log directory.
        f'ln -s "$folder" "$(dirname "$({PRINT_PATH_OF_OUTPUT})")/{job_id}" && '
        f"COLUMNS={shutil.get_terminal_size().columns} exec python3 -m experiments run "
        f'"$folder/{SUITE_FILE}" --address auto --out "$folder" --no-report{options}'
    )


def _metadata(suite: Suite) -> dict[str, str]:
    """Return what `attach` needs before the job has started: the suite, or its name."""
    text = suite.to_toml()
    is_short = len(json.dumps(text)) < METADATA_BYTES_MAX
    return {SUITE_KEY: text if is_short else Suite(name=suite.name).to_toml()}


def _build_job_package(
    package: Path, suite: Suite, results: Path, replaced: Collection[str] = ()
) -> None:
    """Copy the code, its commit and the table of runs into a folder, without those `replaced`."""
    environment.copy_code(package)
    previous = package / _PREVIOUS_RESULTS
    previous.mkdir()
    (previous / SUITE_FILE).write_text(suite.to_toml(), encoding="utf-8")
    if (results / RUNS_FILE).is_file():
        table = all_runs(results)
        finished = table[~table["run_id"].isin(replaced)]
        if len(finished):
            (previous / RUNS_FILE).write_bytes(encode(arrow(finished)))
