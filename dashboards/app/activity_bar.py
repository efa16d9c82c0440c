"""The server's side of the activity bar, which lists the running commands below the menu.

In the browser, `activity.js` draws the bar. It polls `PATH` for the rows, and posts to the routes
below `PATH` when a reader clicks a button to start or stop a command, or to dismiss a failure.

These are plain Flask routes, because Dash's callbacks are costly in the browser. Posts must be
JSON, which foreign websites cannot send.
"""

from collections.abc import Callable
from functools import partial
from typing import Any
from urllib.parse import urlencode

from dash import Dash
from flask import request

from dashboards.app import activity, following, tasks
from dashboards.app.activity import Failure, RunningCommand
from dashboards.app.following import Change
from dashboards.app.result_index import ResultIndex
from experiments.errors import InputError
from experiments.storage import CurrentRun
from experiments.storage.progress_file import Progress
from experiments.text import format_duration

PATH = "/activity"

POLL_MS = {"idle": 2000, "running": 1000, "watched": 500, "sensitive": 5000}
"""The time between two polls: while nothing runs, while a command runs, while a page shows the
live metrics of a run, and during a run that `is_sensitive`."""

REDRAW_MS = {"usual": 2000, "sensitive": 30_000}
"""The minimum time between updates of a page's results, claims or figures."""


def connect(app: Dash, results: ResultIndex) -> None:
    """Add the routes of `activity.js`."""

    def poll() -> dict[str, Any]:
        changes = [change for change in Change if change in request.args.getlist("change")]
        return _poll_answer(results, changes, request.args.get("folder", ""))

    def start() -> tuple[dict[str, str], int]:
        try:
            if reason := activity.why_no_suites(results):
                raise InputError(reason)
            if _requested_name() == tasks.BOTH_CLUSTER_SUITES:
                return {"address": results_link(activity.start_cluster_suites(results))}, 200
            task = tasks.task_of_folder(_requested_name(), results.root, results.cluster_state)
            activity.start(results, task)
        except InputError as error:
            return {"error": str(error)}, 400
        if task.folder in tasks.REPRODUCTIONS:
            return {"address": f"/paper?{urlencode({'folder': task.folder})}"}, 200
        return {"address": results_link(task.folder)}, 200

    def dismiss() -> dict[str, str]:
        name = str(_requested_name())
        results.background.dismiss(name)
        if results.cluster:
            results.cluster.dismiss(name)
        return {}

    app.server.add_url_rule(PATH, view_func=poll)
    app.server.add_url_rule(f"{PATH}/dismiss", view_func=dismiss, methods=["POST"])
    for action, end in (("stop", activity.stop), ("abandon", activity.give_up)):
        view = partial(_end_command, results, end)
        app.server.add_url_rule(f"{PATH}/{action}", action, view, methods=["POST"])
    app.server.add_url_rule(f"{PATH}/start", view_func=start, methods=["POST"])


def results_link(folder: str) -> str:
    """Return the address of the page "Results" for the command of a folder."""
    return f"/?{urlencode({'folder': folder})}"


def progress_text(progress: Progress) -> str:
    """Return how far a command has come, such as "4 of 44 runs, about 2 min left"."""
    parts = [f"{progress.ended} of {progress.runs} runs"]
    if progress.is_only_correcting:
        parts.append("repeating some with corrected settings")
    if progress.waiting_for:
        parts.append(f"waiting for {progress.waiting_for}")
    else:
        parts.append(f"about {format_duration(progress.remaining_s)} left")
    if progress.failed:
        parts.append(f"{progress.failed} failed")
    return ", ".join(parts)


def is_sensitive(run: CurrentRun) -> bool:
    """Return whether an open page could disturb a run by competing for its cores.

    That is a real-time run without modelled costs and without faults. Modelled hosts leave the
    cores idle for a part of the time, and runs with faults are meant to be watched.
    """
    return run.is_live and not run.config.has_costs and not run.config.faults


def _end_command(
    results: ResultIndex, end: Callable[[ResultIndex, str], None]
) -> tuple[dict[str, str], int]:
    try:
        end(results, str(_requested_name()))
    except InputError as error:
        return {"error": str(error)}, 400
    return {}, 200


def _requested_name() -> object:
    """Return the `name` in the body of the current request, unchecked, or None."""
    body = request.get_json()  # Flask refuses a body whose content type is not JSON.
    return body.get("name") if isinstance(body, dict) else None


def _poll_answer(results: ResultIndex, changes: list[Change], folder: str) -> dict[str, Any]:
    """Return the rows of the bar, the tokens of `changes`, and the time until the next poll.

    The open page updates itself when its token changes.
    """
    running = activity.running_commands(results)
    rows = [_command_row(command) for command in running]
    rows += map(_failure_row, activity.failures(results))
    local = [each for each in running if not each.is_remote]
    if any(map(is_sensitive, _current_runs(local))):
        pace = "sensitive"
    elif Change.METRICS in changes and any(run.is_live for run in _current_runs(running)):
        pace = "watched"
    elif running:
        pace = "running"
    else:
        pace = "idle"
    return {
        "rows": rows,
        "tokens": following.tokens(results, changes, folder),
        "poll_ms": POLL_MS[pace],
        "redraw_ms": REDRAW_MS["sensitive" if pace == "sensitive" else "usual"],
    }


def _current_runs(running: list[RunningCommand]) -> list[CurrentRun]:
    return [each.progress.run for each in running if each.progress and each.progress.run]


def _command_row(command: RunningCommand) -> dict[str, Any]:
    progress = command.progress
    if progress is not None:
        share_done = progress.ended / max(1, progress.runs + progress.is_only_correcting)
        text = progress_text(progress)
    elif command.is_starting:
        share_done = 0.0
        text = "starting"
    else:
        share_done = 1.0
        text = command.last_step
    if command.is_stopping:
        text = "stopping; finished runs stay"
    if command.problem:
        text = command.problem
    elif command.is_job:
        text = f"on the cluster: {text}"
    action, label = command.ending
    return {
        "folder": command.folder,
        "title": command.title,
        "text": text,
        "share": share_done,
        "address": results_link(command.folder),
        "button": label if command.is_ours and not command.is_stopping else "",
        "action": action,
        "has_failed": False,
    }


def _failure_row(failure: Failure) -> dict[str, Any]:
    return {
        "folder": failure.folder,
        "title": failure.title,
        "text": f"failed: {failure.reason}",
        "share": 0.0,
        "address": results_link(failure.folder),
        "button": "Dismiss",
        "action": "dismiss",
        "has_failed": True,
    }
