"""Components that start and stop commands, and that say that results are preliminary.

The buttons need no callbacks: `activity.js` handles clicks on `data-start` and `data-stop`.
"""

from typing import Any

import dash_mantine_components as dmc
from dash import dcc

from dashboards.app import activity, tasks
from dashboards.app.activity import RunningCommand
from dashboards.app.result_index import ResultIndex


def start_button(results: ResultIndex, name: str, text: str, **props: Any) -> list[Any]:
    """Return a button that starts the task of this name, if there is one and pages may start it.

    They may not if its folder holds other results. The button is disabled while any command runs.
    """
    if name not in tasks.all_tasks() or not activity.can_start_suites(results):
        return []
    if tasks.conflict(tasks.task_named(name), results.root):
        return []
    is_busy = bool(activity.running_commands(results))
    return [dmc.Button(text, disabled=is_busy, **props, **{"data-start": name})]


def running_notice(command: RunningCommand) -> Any:
    """Return a notice that nothing else can start, with a button that names what it stops."""
    if not command.is_ours:
        text = f"A terminal is running {command.title}. Only one sweep runs at a time."
        return dmc.Text(text, size="sm")
    wraps: Any = {"h": "auto", "mih": 36, "py": 6, "styles": {"label": {"whiteSpace": "normal"}}}
    stop = dmc.Button(
        f"Stop {command.title}", variant="default", **wraps, **{"data-stop": command.folder}
    )
    text = "Only one sweep runs at a time. If you stop this one, its finished runs stay."
    return dmc.Group([stop, dmc.Text(text, size="sm")], gap="xs")


def copyable_command(command: str, **props: Any) -> Any:
    """Return a command line with a button that copies it."""
    copy = dcc.Clipboard(content=command, title="Copy the command")
    return dmc.Group([dmc.Code(command, flex=1, **props), copy], wrap="nowrap")


def preliminary(results: ResultIndex, *names: str) -> list[Any]:
    """Return a note if a command that writes one of these folders is running, or has stopped."""

    def is_shown(folder: str) -> bool:
        return any(activity.is_within(name, folder) for name in names)

    for command in activity.running_commands(results):
        if is_shown(command.folder):
            return [_note(f"{command.title} is running. This page fills in as its runs finish.")]
    for folder in filter(is_shown, activity.unfinished_folders(results)):
        text = "The sweep was stopped before its end, so runs are missing."
        if resume := start_button(results, folder, "Resume", size="compact-sm"):
            return [_note(text, *resume)]
        return [_note(f"{text} To resume it, repeat its command.")]
    return []


def _note(text: str, *buttons: Any) -> Any:
    badge = dmc.Badge("Preliminary", color="yellow", variant="light")
    parts = [badge, dmc.Text(text, size="sm"), *buttons]
    return dmc.Group(parts, gap="xs", className="preliminary")
