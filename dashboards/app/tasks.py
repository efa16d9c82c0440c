"""The `paxoscope` commands that a button of the dashboard can start, each as a `Task`.

There is one task for each built-in suite, and one for each quick reproduction of the S-Paxos paper.
The name of a task is also its title, and the name of its result folder below the `root`.

The task of any other sweep runs the suite that is stored in its folder. It exists only if the form
on the page "New sweep" would accept that suite. If the sweep has run as a job, its task submits
another one.
"""

import os
import shlex
from functools import cache
from pathlib import Path

import msgspec
from msgspec.structs import replace

from dashboards.app.background import Task
from dashboards.app.form import destination, origins, run_on, size
from dashboards.app.form.fields import NAME
from dashboards.app.form.review import ready_to_start, review
from experiments.errors import InputError
from experiments.jobs.cluster_state import ClusterState
from experiments.jobs.job_file import read_jobs
from experiments.reproduction.real_hosts.stored import HARDWARE_KEY
from experiments.runner.defaults.suite_defaults import with_defaults
from experiments.runner.progress.suite_estimate import expected_total_s
from experiments.storage import SUITE_FILE, ResultsError, read_suite
from experiments.storage.reproduction_files import OPTIONS_FILE, known_options
from experiments.storage.store import is_finished, other_code, unfinished_command
from experiments.suite import Suite, built_in_suites, evaluations, load_suite

DEMO = "intro"
REPRODUCTION = "reproduction-quick"
MEASUREMENT = "reproduction-measured-quick"
REPRODUCTIONS = (MEASUREMENT, REPRODUCTION)

CLUSTER_SUITES = ("leader_cpu", "leader_link")
"""The suites that a dashboard with a cluster offers to run there."""

BOTH_CLUSTER_SUITES = "+".join(CLUSTER_SUITES)
"""The name by which a button starts them. It is no plain name, so no folder has it."""

RESERVED = (*REPRODUCTIONS, "reproduction", "reproduction-measured")
"""The folders of `paxoscope reproduce`, which no sweep may take."""

_OPTIONS = {
    MEASUREMENT: {"quick": True, "evaluation": evaluations.ON_REAL_HOSTS},
    REPRODUCTION: {"quick": True, "backend": None},
}
"""The options that each reproduction stores, apart from the hardware, which its command checks."""

_MEASUREMENT_S = 300.0
"""The usual duration. Only the command knows better, once it has surveyed the hardware."""


@cache
def all_tasks() -> dict[str, Task]:
    """Return the tasks by name."""
    arguments: dict[str, tuple[str, ...]] = {name: ("run", name) for name in built_in_suites()}
    arguments[REPRODUCTION] = ("reproduce", "--quick")
    arguments[MEASUREMENT] = ("reproduce", evaluations.ON_REAL_HOSTS, "--quick")
    return {name: Task(name, name, words, is_resumable=True) for name, words in arguments.items()}


def task_named(name: object, cluster: ClusterState | None = None) -> Task:
    """Return a task by name. Raise InputError otherwise: a request may hold anything."""
    if not isinstance(name, str) or name not in all_tasks():
        names = ", ".join(REPRODUCTIONS)
        raise InputError(f"only {names} and the suites of `paxoscope list` can be started")
    return _on_this_machine(all_tasks()[name], cluster)


def task_of_folder(name: object, root: Path, cluster: ClusterState | None = None) -> Task:
    """Return the task that starts or resumes the sweep of a folder. Raise InputError."""
    if not isinstance(name, str) or not destination.is_plain_name(name):
        return task_named(name, cluster)
    is_job = read_jobs(root / name) is not None and os.path.isfile(root / name / SUITE_FILE)
    if is_job and cluster is None and is_finished(root / name):
        is_job = False  # It has nothing left that would run in the wrong place.
    if name in all_tasks() and not (is_job or _has_other_suite(root / name)):
        return task_named(name, cluster)
    origin = origins.stored(root / name, name)
    if code := other_code(root / name):
        raise InputError(f"{name}: holds runs of {code.name}; choose Edit and rerun")
    if unfinished_command(root / name) == "tune":  # `run` would sweep the whole search space.
        raise InputError(f"{name}: holds a search; repeat `paxoscope tune` in a terminal")
    entries = origin.entries | {NAME: name}
    checked, _ = ready_to_start(review(origin, entries, root, RESERVED, cluster, is_job=is_job))
    # The command reads the file, and not what was checked. It decides anew about the survey.
    if replace(checked.as_asked(), survey=origin.suite.survey) != origin.suite:
        raise InputError(f"{name}: its suite was not stored by Paxoscope; run it in a terminal")
    return stored_task(name, root, cluster, is_job=is_job)


def stored_task(
    folder: str, root: Path, cluster: ClusterState | None = None, *, is_job: bool = False
) -> Task:
    """Return the task that runs the suite in a folder, which the caller has checked.

    If it `is_job`, the task submits it to the `cluster`. Raise InputError if there is none.
    """
    suite_file = str(root.absolute() / folder / SUITE_FILE)
    if not is_job:
        task = Task(folder, folder, ("run", suite_file), is_resumable=True)
        return _on_this_machine(task, cluster)
    if cluster is None:
        raise InputError(run_on.NO_CLUSTER)
    # The job needs no resuming: it outlives the server, and the next one follows it.
    return Task(folder, folder, ("submit", suite_file, "--address", cluster.address))


def _on_this_machine(task: Task, cluster: ClusterState | None) -> Task:
    """Return a task that stays off the cluster. Only jobs run there."""
    address = run_on.local_address(cluster)
    return task._replace(arguments=(*task.arguments, "--address", address)) if address else task


def conflict(task: Task, root: Path) -> str:
    """Return why a task must not run into its folder below `root`, or "" if it may.

    The folder may hold results of a command with other settings. The task would overwrite the file
    that records those settings, and mix its runs with theirs.
    """
    built_in = all_tasks().get(task.folder)
    if built_in is None or task.arguments[: len(built_in.arguments)] != built_in.arguments:
        return ""  # It runs whatever its folder holds.
    folder = root / task.folder
    has_suite = os.path.isfile(folder / SUITE_FILE)
    has_options = os.path.isfile(folder / OPTIONS_FILE)  # Only a reproduction writes this file.
    if task.folder in REPRODUCTIONS:
        holds_other_results = has_suite or (has_options and not _has_own_options(folder))
    else:
        holds_other_results = has_options or (has_suite and not _has_built_in_suite(folder))
    if holds_other_results:
        return f"{folder} holds results with other settings; rename that folder to start over"
    return ""


def _has_own_options(folder: Path) -> bool:
    """Return whether a folder has the options of the reproduction of the same name."""
    options = {key: value for key, value in known_options(folder).items() if key != HARDWARE_KEY}
    return options == _OPTIONS[folder.name]


def _has_built_in_suite(folder: Path) -> bool:
    """Return whether a folder's last suite is the built-in suite of the same name."""
    try:
        stored = msgspec.convert(read_suite(folder), Suite)
    except ResultsError, msgspec.ValidationError:
        return False
    built_in = load_suite(folder.name)
    return replace(stored.as_asked(), description=built_in.description, survey=None) == built_in


def _has_other_suite(folder: Path) -> bool:
    """Return whether a folder has the name of a built-in suite, but stores another one."""
    has_suite = folder.name in built_in_suites() and os.path.isfile(folder / SUITE_FILE)
    return has_suite and not _has_built_in_suite(folder)


def has_built_in_points(folder: Path) -> bool:
    """Return whether a folder has the points of the built-in suite of the same name."""
    try:
        stored = origins.stored(folder, folder.name).suite
        built_in = origins.built_in(folder.name).suite
    except InputError:
        return False
    return destination.has_same_points(stored, built_in)


def command_line(task: Task, root: Path) -> str:
    """Return the command that does the same in a terminal, from the server's working directory."""
    words = ["paxoscope", *task.arguments]
    if root != Path("results"):  # That is where the command writes by default.
        words += ["--out", str(root / task.folder)]
    return shlex.join(words)


def expected_s(task: Task) -> float:
    """Return how long a task takes on this machine if none of its runs has finished."""
    if task.folder == MEASUREMENT:
        return _MEASUREMENT_S
    if task.folder == REPRODUCTION:
        return _reproduction_s()
    _, name_or_path, *_ = task.arguments
    return size.expected_time_s(with_defaults(load_suite(name_or_path)))


@cache
def _reproduction_s() -> float:
    evaluation = evaluations.EVALUATIONS[evaluations.DEFAULT]
    names = evaluations.suites_of(evaluation.figures_for(quick=True))
    return expected_total_s(load_suite(name, evaluations.SUITES[name]) for name in names)
