"""Lets pages follow results and commands without a reload, and without a timer of their own.

One script, `activity.js`, polls the server for a token of each kind of `Change`. A page asks for
more only when its token has changed. There are two ways to follow:

- A `server.Page` with `follows` is laid out again as a whole, and keeps its scroll position.
- A `trigger` in a page fires the callbacks that have its `n_clicks` as an input.
"""

from collections.abc import Iterable
from enum import StrEnum
from hashlib import blake2b
from typing import Any
from urllib.parse import parse_qs

from dash import Output, html

from dashboards.app import activity
from dashboards.app.result_index import ResultIndex, Stamp
from experiments.results.progress_file import Progress
from experiments.results.reproduction_files import SCORECARD
from experiments.results.store import RUNS_FILE

_TIME_STEP_S = 5.0
"""A smaller change of the remaining time updates only the bar."""


class Change(StrEnum):
    """What a page can follow. Each kind includes `COMMANDS`."""

    COMMANDS = "commands"
    """A command has started, begun its first run, ended or failed."""
    PROGRESS = "progress"
    """A run has started or ended, or the remaining time has changed by some seconds."""
    METRICS = "metrics"
    """Like `PROGRESS`, or the current run has new live metrics."""
    RUNS = "runs"
    """A table of runs was written."""
    SCORECARDS = "scorecards"
    """The scorecard of a reproduction was written."""


def trigger(trigger_id: str, change: Change) -> Any:
    """Return a hidden button that is clicked when it appears, and after each change of a kind.

    Its callback needs `running=one_at_a_time(trigger_id)`.
    """
    attributes: Any = {"data-follows": change.value}
    return html.Button(id=trigger_id, hidden=True, **attributes)


def one_at_a_time(trigger_id: str) -> list[tuple[Output, bool, bool]]:
    """Return the argument `running` of a callback that disables its trigger until it has answered.

    Dash drops an answer if a newer request was sent, so a slow server would never update the page.
    """
    return [(Output(trigger_id, "disabled"), True, False)]


def page_marker(results: ResultIndex, change: Change, query: str) -> Any:
    """Return a hidden element by which the script knows when its page is out of date.

    Call this before the page is laid out, so that no change is missed. If the query names a
    `folder`, the results of other folders do not count.
    """
    folder = requested_folder(query)
    attributes: Any = {
        "data-change": change.value,
        "data-folder": folder,
        "data-token": tokens(results, [change], folder)[change],
    }
    return html.Div(id="followed", hidden=True, **attributes)


def requested_folder(query: str) -> str:
    """Return the `folder` in the query of a link, or ""."""
    return parse_qs(query).get("folder", [""])[-1]


def tokens(results: ResultIndex, changes: Iterable[Change], folder: str = "") -> dict[Change, str]:
    """Return a token for each kind of change: a hash that differs after such a change.

    With a `folder`, only the results in it or below it count.
    """
    running = activity.running_commands(results)
    phases = [
        (command.folder, command.is_starting, command.progress is None) for command in running
    ]
    commands = (phases, results.background.failure, results.background.started_at_ns)
    progresses = [command.progress for command in running if command.progress]
    found = {}
    for change in changes:
        state: list[object] = [commands]
        if change in (Change.PROGRESS, Change.METRICS):
            state += [_visible_state(progress, change) for progress in progresses]
        elif change == Change.RUNS:
            state += _stamps_within(results, RUNS_FILE, folder)
        elif change == Change.SCORECARDS:
            state += _stamps_within(results, SCORECARD, folder)
        found[change] = blake2b(repr(state).encode(), digest_size=8).hexdigest()
    return found


def _stamps_within(results: ResultIndex, file: str, folder: str) -> list[tuple[str, Stamp]]:
    """Return the stamps of the files of this name in a folder or below it, with their folders."""
    stamps = sorted(results.stamps(file).items())
    return [(name, stamp) for name, stamp in stamps if activity.is_within(name, folder)]


def _visible_state(progress: Progress, change: Change) -> list[object]:
    """Return the parts of a progress that count for a kind of change."""
    state: list[object] = [progress.runs, progress.ended, progress.other_running]
    state.append(progress.remaining_s // _TIME_STEP_S)
    if run := progress.run:
        state.append(run.run_id)
        if change == Change.METRICS:
            state += [run.moments[-1:], len(run.events)]
    return state
