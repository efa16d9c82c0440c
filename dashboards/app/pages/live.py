"""The page "Live", which watches one running `paxoscope` command.

At the top is the first screen of its runs, which a callback redraws after each run. Below it,
`status` shows the current run. Once the command has ended, `status` says how, and comes first.

A command is identified by the `folder` into which it writes. For a single suite, that is the result
folder. A reproduction runs several suites, and has a result folder for each inside its `folder`.
"""

from collections.abc import Sequence
from pathlib import PurePosixPath
from typing import Any
from urllib.parse import urlencode

import dash_mantine_components as dmc
from dash import Dash, Input, Output, State, dcc

from dashboards.app import activity, following
from dashboards.app.activity import RunningCommand
from dashboards.app.command_controls import start_button, still_running_note
from dashboards.app.components import error_alert, link
from dashboards.app.following import Change
from dashboards.app.pages import current_run, start
from dashboards.app.pages.result_screen import Screen
from dashboards.app.result_index import ResultIndex
from experiments.errors import InputError


def layout(results: ResultIndex, query: str) -> Any:
    """Return the page for the `folder` in the query of a link, or for any running command."""
    folder = following.requested_folder(query)
    running = activity.running_commands(results)
    if not folder and running:
        folder = running[0].folder
    parts = [status(results, running, folder)]
    if folder:
        finished = [
            dcc.Store(id="live-folder", data=folder),
            following.trigger("live-runs", Change.RUNS),
            dmc.Stack(id="live-finished", gap="xs"),
        ]
        is_running = any(command.folder == folder for command in running)
        parts = [*finished, *parts] if is_running else [*parts, *finished]
    return dmc.Stack(parts)


def connect(app: Dash, results: ResultIndex) -> None:
    """Draw the first screen again when a run has finished."""

    @app.callback(
        Output("live-finished", "children"),
        Input("live-runs", "n_clicks"),
        State("live-folder", "data"),
        running=following.one_at_a_time("live-runs"),
        prevent_initial_call=True,
    )
    def show_finished_runs(_clicks: int, folder: str) -> Any:
        try:
            return _finished_runs(results, folder)
        except InputError as error:  # Results vanished or were damaged meanwhile.
            return error_alert("The finished runs cannot be shown", str(error))


def status(results: ResultIndex, running: Sequence[RunningCommand], folder: str) -> Any:
    """Return the current run of the command that writes a folder, or else how it has ended.

    `running` is the result of `activity.running_commands`.
    """
    for command in running:
        if command.folder == folder:
            return _running_view(command)
    is_unfinished = folder in activity.unfinished_folders(results, running)
    failure = results.background.failure
    if failure and failure.task.folder == folder:
        alert = error_alert(f"{failure.task.title} has failed", failure.reason)
        if is_unfinished:
            return dmc.Stack([alert, _stopped_alert(results, running, folder)])
        return alert
    if is_unfinished:
        return _stopped_alert(results, running, folder)
    start_link = link("New sweep", start.PATH)
    if folder and _shown_folder(results, folder):
        return dmc.Alert(start_link, title=f"{folder} has finished", color="teal")
    return dmc.Alert(start_link, title="Nothing is running here", color="blue")


def _stopped_alert(results: ResultIndex, running: Sequence[RunningCommand], folder: str) -> Any:
    text = dmc.Text("Finished runs are saved. Repeating the command runs the rest.", size="sm")
    content = dmc.Group([text, *start_button(results, running, folder, "Resume")])
    return dmc.Alert(content, title=f"{folder} was stopped", color="yellow")


def _running_view(command: RunningCommand) -> Any:
    if command.progress is not None:
        return current_run.view(command.folder)
    if command.is_starting:
        text = "The first run will appear in a few seconds."
        return dmc.Alert(text, title=f"{command.title} is starting", color="blue")
    return dmc.Alert("Writing the report.", title="All runs have finished", color="teal")


def _finished_runs(results: ResultIndex, folder: str) -> list[Any]:
    """Return the first screen of the current suite of a command, with links to its results."""
    name = _shown_folder(results, folder)
    if name is None:
        return []
    links = [
        link("See the results", f"/?{urlencode({'folder': name})}"),
        link("See the runs", f"/runs?{urlencode({'folders': name})}"),
    ]
    if folder in results.reproductions():
        links.insert(0, link("See the verdicts", f"/paper?{urlencode({'folder': folder})}"))
    running = activity.running_commands(results)
    notes = [still_running_note(command) for command in running if command.folder == folder]
    return [*notes, Screen(results, name).layout(links)]


def _shown_folder(results: ResultIndex, folder: str) -> str | None:
    """Return the result folder of the suite that a command is running.

    If there is none with runs, return the latest result folder of the command, or None.
    """
    if progress := results.progress(folder):
        current = PurePosixPath(folder, progress.sweep_folder).as_posix()
        if not results.problem(current):
            return current
    for name in results.names():
        parent = PurePosixPath(name).parent.as_posix()  # A reproduction has a folder per suite.
        if folder in (name, parent) and not results.problem(name):
            return name
    return None
