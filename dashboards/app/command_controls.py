"""Dash components that start and stop `paxoscope` commands, or mark their results as preliminary.

Results are preliminary while their command is running, and if it was stopped before its end.
The buttons need no callbacks: `activity.js` handles clicks on `data-start` and the like.
"""

import shlex
from collections.abc import Iterator, Sequence
from itertools import chain, filterfalse
from typing import Any

import dash_mantine_components as dmc
from dash import dcc

from dashboards.app import activity, form_links, tasks
from dashboards.app.activity import RunningCommand
from dashboards.app.result_index import ResultIndex
from experiments.errors import InputError
from experiments.jobs.job_file import FolderJobs, read_jobs


def start_button(
    results: ResultIndex, running: Sequence[RunningCommand], name: str, text: str, **props: Any
) -> list[Any]:
    """Return a list with the button that starts the task of this name, or an empty list.

    It is empty if there is no such task, if pages may not start it, or if its folder holds other
    results. The button is disabled while a `running` command blocks the task.
    """
    if not activity.can_start_suites(results):
        return []
    try:
        task = tasks.task_of_folder(name, results.root, results.cluster_state)
    except InputError:
        return []
    if tasks.conflict(task, results.root):
        return []
    is_blocked = bool(activity.blocking(running, name, is_job=task.submits_job))
    return [dmc.Button(text, disabled=is_blocked, **props, **{"data-start": name})]


def running_notice(command: RunningCommand) -> Any:
    """Return a notice that nothing else can start, with a button to stop the named command."""
    if not command.is_ours:
        text = f"A terminal is running {command.title}. Only one sweep runs at a time."
        return dmc.Text(text, size="sm")
    action, label = command.ending
    stop = dmc.Button(
        f"{label} {command.title}",
        variant="default",
        # A long title may take several lines.
        h="auto",
        mih=36,
        py=6,
        styles={"label": {"whiteSpace": "normal"}},
        **{f"data-{action}": command.folder},
    )
    text = "Only one sweep runs at a time. If you stop this one, its finished runs stay."
    return dmc.Group([stop, dmc.Text(text, size="sm")], gap="xs")


def copyable_command(command: str, **props: Any) -> Any:
    """Return a command line with a button that copies it."""
    copy = dcc.Clipboard(content=command, title="Copy the command")
    return dmc.Group([dmc.Code(command, flex=1, **props), copy], wrap="nowrap")


def preliminary(results: ResultIndex, *names: str) -> list[Any]:
    """Return a list with a note if the result folders `names` are incomplete, or an empty list.

    They are incomplete if a command that writes one of them is running, or has stopped early.
    """

    def writes_shown_folder(command_folder: str) -> bool:
        return any(activity.is_within(name, command_folder) for name in names)

    running = activity.running_commands(results)
    for command in running:
        if writes_shown_folder(command.folder):
            text = f"{command.title} is running. This page fills in as its runs finish."
            return [_preliminary_note(text)]
    stopped = activity.unfinished_folders(results, running)
    for folder in chain(stopped, filterfalse(results.is_finished, names)):
        if writes_shown_folder(folder):
            return [_stopped_note(results, running, folder), *_fetch_notes(results, folder)]
    return []


def _stopped_note(results: ResultIndex, running: Sequence[RunningCommand], folder: str) -> Any:
    text = f"{results.label(folder)} was stopped early, so runs are missing."
    if not results.is_of_installed_code(folder):
        has_form = form_links.change_button(results, folder)
        remedy = "choose Edit and rerun" if has_form else "repeat its command"
        return _preliminary_note(f"{text} Another version began it. To measure it anew, {remedy}.")
    if buttons := start_button(results, running, folder, "Resume", size="compact-sm"):
        return _preliminary_note(text, *buttons)
    return _preliminary_note(f"{text} To resume it, repeat its command.")


def _fetch_notes(results: ResultIndex, folder: str) -> Iterator[Any]:
    """Yield the command that fetches a folder's last job, if the head has forgotten that job."""
    cluster = results.cluster_state
    if cluster is None or cluster.why_unavailable or not activity.can_start_suites(results):
        return
    jobs = read_jobs(results.root / folder) or FolderJobs()
    if jobs.last and jobs.last not in {*jobs.fetched, *cluster.jobs}:
        options = "--address", cluster.address, "--out", str(results.root / folder)
        text = (
            "The cluster does not know its job. If the head has restarted, fetch what it has kept:"
        )
        yield dmc.Text(text, size="sm", mt="xs")
        yield copyable_command(shlex.join(["paxoscope", "fetch", jobs.last, *options]))


def _preliminary_note(text: str, *buttons: Any) -> Any:
    badge = dmc.Badge("Preliminary", color="yellow", variant="light")
    children = [badge, dmc.Text(text, size="sm"), *buttons]
    return dmc.Group(children, gap="xs", className="preliminary")
