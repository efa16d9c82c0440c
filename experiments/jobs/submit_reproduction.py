"""`paxoscope submit reproduction`: run `paxoscope reproduce` as a job on a Ray cluster.

A reproduction needs all its runs to judge the claims, so the job gets a copy of the local runs.
"""

import shlex
import shutil
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from experiments.errors import EXIT_FAILED
from experiments.jobs.fetch import OnResults
from experiments.jobs.job_results import REPRODUCTION_KEY, other_kind_error, read_options
from experiments.jobs.submit import Destination, Work, connect, start_job
from experiments.reproduction.folder import stored_result
from experiments.reproduction.selection import wanted_figures
from experiments.storage.reproduction_files import COMMANDS, MESSAGES, OPTIONS_FILE, SCORECARD
from experiments.storage.store import REPORT_FILE, SUITE_FILE
from experiments.suite import evaluations
from experiments.terminal import Terminal, visible

EVALUATIONS = {
    "reproduction": "spaxos",
    "reproduction-measured": "measured",
    "reproduction-family": "family",
}
"""The evaluations of `paxoscope reproduce`, by the names that `submit` takes in place of a suite.

These are also the names of their result folders.
"""


def submit_reproduction(
    name: str,
    figure_ids: Sequence[str],
    claim_ids: Sequence[str],
    destination: Destination,
    *,
    quick: bool,
    out: Path | None,
    follows: bool,
    on_results: OnResults | None = None,
) -> int:
    """Submit one of the `EVALUATIONS`, follow the job if requested, and return the exit code."""
    title = f"{name}-quick" if quick else name
    folder = out or Path("results") / title
    options = read_options(folder)
    if options is not None and options.get("quick") != quick:
        raise other_kind_error(folder, options)
    arguments = ["reproduce", EVALUATIONS[name]]
    arguments += [f"--figure={figure_id}" for figure_id in figure_ids]
    arguments += [f"--claim={claim_id}" for claim_id in claim_ids]
    if quick:
        arguments.append("--quick")
    work = Work(
        announcement=visible(f"{title}:"),
        arguments=shlex.join(arguments),
        metadata={REPRODUCTION_KEY: title},
        copy_previous=partial(_copy_previous, folder),
    )
    client = connect(destination)
    wanted = wanted_figures(EVALUATIONS[name], figure_ids, claim_ids, quick=quick)
    evaluation = None if EVALUATIONS[name] == evaluations.DEFAULT else EVALUATIONS[name]
    kind = {"evaluation": evaluation, "backend": None, "precision": None}
    if stored := stored_result(folder, kind, evaluations.suites_of(wanted), Terminal()):
        return 0 if stored.has_succeeded else EXIT_FAILED
    return start_job(work, client, destination, folder, follows=follows, on_results=on_results)


def _copy_previous(folder: Path, destination: Path) -> None:
    """Copy the reproduction in a folder, if it has one, and none of the user's other files."""
    if not (folder / OPTIONS_FILE).is_file():
        return
    for path in folder.iterdir():
        if path.name in (OPTIONS_FILE, SCORECARD, COMMANDS):
            shutil.copy(path, destination)
        elif path.name == MESSAGES or (path / SUITE_FILE).is_file():  # A folder of results.
            shutil.copytree(
                path, destination / path.name, ignore=shutil.ignore_patterns(REPORT_FILE)
            )
