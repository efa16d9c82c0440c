"""Tells the dashboard which `paxoscope` commands are running, and starts one if no other is.

Each command writes its results into a folder below the root, and is identified by the name of that
folder. There are three sources of information:

- `results.background` is the child process that this server has started for a `Task`, if any.
- `results.cluster` follows the jobs that fill folders from a Ray cluster, if the server has one.
- `results.watcher` reads the progress file that a command writes during its sweep. So it also finds
  commands that were started in a terminal, including those that follow a job on a Ray cluster.
"""

import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path, PurePosixPath
from threading import Lock
from typing import NamedTuple

from dashboards.app import access, tasks
from dashboards.app.background import Task
from dashboards.app.form.destination import numbered_name
from dashboards.app.result_index import ResultIndex, printable
from dashboards.app.sweep_watcher import SEARCH_S
from experiments.errors import InputError
from experiments.jobs import job_file
from experiments.runner.defaults.suite_defaults import with_defaults
from experiments.runner.preparation import PreparedSweep
from experiments.storage import RUNS_FILE, SUITE_FILE
from experiments.storage.progress_file import STALE_AFTER_S, Progress, forget_jobs
from experiments.storage.reproduction_files import OPTIONS_FILE
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite, load_suite

_NS_PER_S = 1e9

changing_folders = Lock()
"""Keeps a second request from replacing or deleting a sweep that is about to run."""


class RunningCommand(NamedTuple):
    """A command that is running."""

    title: str
    folder: str
    progress: Progress | None
    """None while a command of this server starts, and while it writes its report."""
    is_ours: bool = False
    """Whether this server has started it or follows its job, and so can stop it."""
    is_starting: bool = False
    """Whether this server started it, and it has no progress or new run yet."""
    is_job: bool = False
    """Whether it is a job on this server's cluster."""
    is_remote: bool = False
    """Whether it is a job that leaves this machine free, which is no node of that cluster."""
    problem: str = ""
    """Why there is no news of the job, or ""."""
    is_stopping: bool = False
    """Whether the user has stopped it, and it has not ended yet."""

    @property
    def sweep(self) -> str:
        """The result folder that it is filling. A reproduction has one per suite."""
        below = self.progress.sweep_folder if self.progress else "."
        return PurePosixPath(self.folder, below).as_posix()

    @property
    def ending(self) -> tuple[str, str]:
        """The action of `activity.js` that ends it, and its label."""
        return ("abandon", "Give up") if self.problem else ("stop", "Stop")

    @property
    def last_step(self) -> str:
        """What it does after its last run."""
        return "fetching the results" if self.is_job else "writing the report"


class Failure(NamedTuple):
    """A command or a job that has ended with an error."""

    title: str
    folder: str
    reason: str


def running_commands(results: ResultIndex) -> list[RunningCommand]:
    """Return the running commands. The one that this server has started comes first."""
    task = results.background.running
    commands = [_own_command(results, task)] if task else []
    listed = {command.folder for command in commands}
    is_remote = not (results.cluster_state and results.cluster_state.has_this_machine)
    for folder, job in (results.cluster.followed() if results.cluster else {}).items():
        if folder not in listed:
            listed.add(folder)
            progress = None if job.has_ended else results.progress(folder)
            commands.append(
                RunningCommand(
                    folder,
                    folder,
                    progress,
                    is_ours=True,
                    is_starting=progress is None and not job.has_ended,
                    is_job=True,
                    is_remote=is_remote,
                    problem=_for_reader(job.problem, "the cluster is unavailable"),
                    is_stopping=job.is_stopping and not (job.has_ended or job.problem),
                )
            )
    for folder, sweep in results.watcher.sweeps().items():
        if folder not in listed and not sweep.was_killed:
            commands.append(RunningCommand(sweep.progress.title, folder, sweep.progress))
    return commands


def blocking(
    running: Sequence[RunningCommand], folder: str = "", *, is_job: bool = False
) -> list[RunningCommand]:
    """Return the `running` commands that keep another one from starting in a folder.

    Two commands would compete for the cores, which changes what runs on Ray measure. But a remote
    job blocks only other jobs, and its own folder.
    """
    return [each for each in running if is_job or not each.is_remote or each.folder == folder]


def failures(results: ResultIndex) -> list[Failure]:
    """Return the failed commands and jobs that no reader has dismissed."""
    of_jobs = results.cluster.failures() if results.cluster else {}
    hidden = "open the dashboard directly to see why"
    found = [Failure(name, name, _for_reader(reason, hidden)) for name, reason in of_jobs.items()]
    if own := results.background.failure:
        reason = _for_reader(own.reason, hidden) if own.task.submits_job else own.reason
        found.insert(0, Failure(own.task.title, own.task.folder, reason))
    return found


def _for_reader(message: str, substitute: str) -> str:
    """Return a message that may hold the cluster's address. Proxied readers get the substitute."""
    return substitute if message and access.is_proxied() else message


def _own_command(results: ResultIndex, task: Task) -> RunningCommand:
    """Return the state of the task that this server is running."""
    progress = results.progress(task.folder)
    started_at_ns = results.background.started_at_ns
    if progress is not None and _NS_PER_S * progress.updated_at_s < started_at_ns:
        progress = None  # An earlier command was killed, and has left this progress file.
    is_starting = False
    if progress is None:
        is_starting = _last_run_at_ns(results, task.folder) < started_at_ns
    return RunningCommand(
        task.title,
        task.folder,
        progress,
        is_ours=True,
        is_starting=is_starting,
        is_stopping=results.background.is_stopping(task.folder),
    )


def unfinished_folders(results: ResultIndex, running: Sequence[RunningCommand]) -> list[str]:
    """Return the folders of the commands that ended before they had tried all their runs.

    `running` is the result of `running_commands`.
    """
    folders = results.unfinished_commands()
    folders += (
        name for name, jobs in results.jobs_by_folder().items() if jobs.last in jobs.incomplete
    )
    folders += [folder for folder, sweep in results.watcher.sweeps().items() if sweep.was_killed]
    return sorted(set(folders) - {command.folder for command in running})


def stopped_before_first_run(results: ResultIndex) -> str:
    """Return the latest sweep if it was stopped before its first run; otherwise ""."""
    stopped = set(unfinished_folders(results, running_commands(results)))
    begun = [
        (at_ns, name)
        for name, (at_ns, _size) in results.stamps(SUITE_FILE).items()
        if name in stopped and results.awaits_runs(name) and printable(name) == name
    ]
    begun_at_ns, name = max(begun, default=(0, ""))
    return name if begun_at_ns > _last_run_at_ns(results, ".") else ""


def _last_run_at_ns(results: ResultIndex, folder: str) -> int:
    """Return when a run was last stored in a folder or below it, since the epoch; 0 if never."""
    stamps = results.stamps(RUNS_FILE)
    times_ns = [at_ns for name, (at_ns, _size) in stamps.items() if is_within(name, folder)]
    return max(times_ns, default=0)


def is_filling(running: Sequence[RunningCommand], name: str) -> bool:
    """Return whether one of the `running` commands is adding runs to a result folder."""
    return any(command.sweep == name for command in running)


def is_within(name: str, folder: str) -> bool:
    """Return whether a folder is `folder`, or lies below it. Both are relative to the root."""
    return folder in ("", ".", name) or name.startswith(f"{folder}/")


def can_start_suites(results: ResultIndex) -> bool:
    """Return whether pages offer to start suites and the reproduction."""
    return not why_no_suites(results)


def why_no_suites(results: ResultIndex) -> str:
    """Return why the current request cannot start suites, and what to do, or "" if it can."""
    if not results.background.accepts_suites or access.is_proxied():
        return (
            "Others may reach this dashboard over the network or through a proxy, so it cannot "
            "start or change sweeps. Use a terminal, or start the dashboard without --host, "
            "--prefix and --allow-host, and open it directly or through ssh -L."
        )
    if any((results.root / file).is_file() for file in (SUITE_FILE, OPTIONS_FILE)):
        return f"{results.root} holds results itself. To start more, serve its parent."
    return ""


def start(results: ResultIndex, task: Task) -> None:
    """Start a task, unless this server is running it.

    Raise InputError if its folder holds other results, or if another command is `blocking` it.
    """
    running = running_commands(results)
    if any(command.is_ours and command.folder == task.folder for command in running):
        return
    _refuse_if_blocked(results, task)
    if task.is_resumable:  # A resumable task has a fixed folder, which may hold other results.
        conflict = tasks.conflict(task, results.root)
        if conflict:
            raise InputError(conflict)
    results.background.start(task)


def stop(results: ResultIndex, folder: str) -> None:
    """Stop the command or the job of a folder. Its finished runs stay. Raise InputError."""
    results.background.stop(folder)
    if results.cluster and folder in results.cluster.followed():
        if reason := why_no_suites(results):
            raise InputError(reason)
        results.cluster.stop(folder)


def give_up(results: ResultIndex, folder: str) -> None:
    """Treat a folder's job as stopped, because its cluster is unavailable. Raise InputError."""
    if reason := why_no_suites(results):
        raise InputError(reason)
    if results.cluster:
        results.cluster.give_up(folder)


def start_cluster_suites(results: ResultIndex) -> str:
    """Submit each of `tasks.CLUSTER_SUITES` into a new folder, and return the first folder.

    The jobs take turns on the cluster. Raise InputError.
    """
    if reason := why_no_suites(results):
        raise InputError(reason)
    with changing_folders:
        folders = [numbered_name(name, results.root) for name in tasks.CLUSTER_SUITES]
        jobs = [
            tasks.stored_task(folder, results.root, results.cluster_state, is_job=True)
            for folder in folders
        ]
        _refuse_if_blocked(results, jobs[0])
        for name, folder in zip(tasks.CLUSTER_SUITES, folders, strict=True):
            _store_suite(results.root / folder, with_defaults(load_suite(name)), is_job=True)
        results.background.start(*jobs)
    return folders[0]


def start_suite(
    results: ResultIndex, suite: Suite, folder: str, parent: str = "", *, is_job: bool = False
) -> None:
    """Store a checked suite in a folder below the root, and run it. Raise InputError.

    `parent` is the sweep that it reruns, which becomes its default baseline. If it `is_job`, it
    runs on the cluster.
    """
    if reason := why_no_suites(results):
        raise InputError(reason)
    task = tasks.stored_task(folder, results.root, results.cluster_state, is_job=is_job)
    with changing_folders:
        _refuse_if_blocked(results, task)
        path = results.root / folder
        _store_suite(path, suite, is_job=is_job)
        PreparedSweep(suite, path, results.root / parent if parent else None).record_parent()
        results.background.start(task)


def _store_suite(path: Path, suite: Suite, *, is_job: bool) -> None:
    try:
        with ResultsWriter(path, suite) as results:
            # If the task is stopped before its first run, it can be resumed in the same place.
            results.decide(unfinished="run")
            if is_job:
                job_file.mark_for_cluster(path)
            else:
                forget_jobs(path)
    except OSError as error:
        raise InputError(f"{path}: cannot be written: {error.strerror}") from error


def _refuse_if_blocked(results: ResultIndex, task: Task) -> None:
    if others := blocking(running_commands(results), task.folder, is_job=task.submits_job):
        raise InputError(f"{others[0].title} is running; stop it, or wait until it finishes")
    if not task.submits_job:
        return
    cluster = results.cluster_state
    assert cluster is not None, "only a cluster has such tasks"
    if cluster.why_unavailable:
        raise InputError(cluster.why_unavailable)
    jobs = job_file.read_jobs(results.root / task.folder) or job_file.FolderJobs()
    for job_id in cluster.jobs.keys() & jobs.ids:
        # A new job would repeat its runs. One that was given up on may still be running.
        if job_id in jobs.awaited or not (job_id in jobs.fetched or cluster.jobs[job_id].has_ended):
            raise InputError(f"its job {job_id} is not fetched; fetch it on Sweeps")


def resume(results: ResultIndex) -> Task | None:
    """Start the task that was running when the last server ended, unless a command is running.

    Return that task, or None if nothing was started. The call may block for some seconds.
    """
    interrupted = results.background.interrupted_folder()
    if not interrupted or not can_start_suites(results):
        return None
    if results.watcher.sweeps():
        # A killed sweep looks like a running one until its progress file has become stale. The
        # watcher notices that at its next search of the folders, at most `SEARCH_S` later.
        time.sleep(STALE_AFTER_S + SEARCH_S)
    if blocking(running_commands(results)):
        return None
    with suppress(InputError):  # Another command has started, or has used the folder meanwhile.
        task = tasks.task_of_folder(interrupted, results.root, results.cluster_state)
        start(results, task)
        return task
    return None
