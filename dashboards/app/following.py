"""Keeps open pages of the dashboard up to date while runs finish and commands start or end.

A page *follows* a kind of `Change`. For each kind, the server computes a *token*: a hash of the
state that matters for it. In the browser, `activity.js` polls the tokens, and updates the page only
when a token differs from the last one. So pages need no timers of their own.

There are two ways to follow:

- A `server.Page` with `follows` gets a `page_marker`. It is laid out again as a whole, and keeps
  its scroll position. A part that follows other changes by itself can be `kept` meanwhile.
- A page contains a `trigger`, a hidden button that `activity.js` clicks. That runs the callbacks
  that have the button's `n_clicks` as an input.
"""

from collections.abc import Iterable
from enum import StrEnum
from hashlib import blake2b
from typing import Any
from urllib.parse import parse_qs

from dash import Dash, Input, Output, Patch, State, dcc, html

from dashboards.app import activity
from dashboards.app.result_index import ResultIndex, Stamp
from experiments.storage import RUNS_FILE
from experiments.storage.progress_file import Progress
from experiments.storage.reproduction_files import SCORECARD

_TIME_STEP_S = 5.0
"""Tokens round a command's remaining time to this step, so that they change less often."""


class Change(StrEnum):
    """What a page can follow. Each kind includes `COMMANDS`."""

    COMMANDS = "commands"
    """A command has started, begun its first run, ended or failed."""
    CLUSTER = "cluster"
    """The cluster's nodes or jobs have changed, or whether it answers."""
    PROGRESS = "progress"
    """A run has started or ended, or the remaining time has changed by some seconds."""
    METRICS = "metrics"
    """Like `PROGRESS`, or the current run has new live metrics."""
    RUNS = "runs"
    """A table of runs was written."""
    SCORECARDS = "scorecards"
    """The scorecard of a reproduction was written, or a table of its runs."""


def trigger(trigger_id: str, change: Change) -> Any:
    """Return a hidden button that is clicked when it appears, and after each change of a kind.

    Its callback needs `running=one_at_a_time(trigger_id)`.
    """
    attributes: Any = {"data-follows": change.value}
    return html.Button(id=trigger_id, hidden=True, **attributes)


def one_at_a_time(trigger_id: str) -> list[tuple[Output, Patch, Patch]]:
    """Return the value for a callback's `running` that holds back its trigger while it runs.

    Dash drops an answer if a newer request was sent, so a slow server would never update the page.
    The callback's other inputs can still make requests overlap. So the store `pending-requests`
    has a list per trigger, with one item for each unanswered request.
    """
    sent, answered = Patch(), Patch()
    sent[trigger_id].append(None)  # A counter would need an initial 0 for each trigger.
    del answered[trigger_id][0]
    return [(Output("pending-requests", "data"), sent, answered)]


def page_marker(results: ResultIndex, change: Change, query: str) -> Any:
    """Return a hidden element with the current token, for `activity.js` to compare with later ones.

    Call this before the page is laid out, so that no change is missed. If the query names a
    `folder` and no `baseline`, the results of other folders do not count.
    """
    folder = "" if "baseline" in parse_qs(query) else requested_folder(query)
    attributes: Any = {
        "data-change": change.value,
        "data-folder": folder,
        "data-token": tokens(results, [change], folder)[change],
    }
    return html.Div(id="followed", hidden=True, **attributes)


def kept(key: str, content: Any) -> Any:
    """Return a hidden component that shows `content` below the page. A page may have one.

    The content stays untouched as long as each new layout of the page has the same `key`.
    """
    return dcc.Store(id="to-keep", data={"key": key, "content": content})


def connect(app: Dash) -> None:
    """Let the browser replace or remove the `kept` content after a page was laid out."""
    app.clientside_callback(
        "(_title, wanted, key) => (wanted?.key ?? '') === key"
        " ? dash_clientside.no_update : [wanted?.content ?? [], wanted?.key ?? '']",
        Output("kept", "children"),
        Output("kept-key", "data"),
        Input("title", "data"),
        State("to-keep", "data", allow_optional=True),
        State("kept-key", "data"),
    )


def requested_folder(query: str) -> str:
    """Return the `folder` in the query of a link, or ""."""
    return parse_qs(query).get("folder", [""])[-1]


def tokens(results: ResultIndex, changes: Iterable[Change], folder: str = "") -> dict[Change, str]:
    """Return a token for each kind of change: a hash that differs after such a change.

    With a `folder`, only the results in it or below it count.
    """
    running = activity.running_commands(results)
    phases = [
        (command.folder, command.is_starting, command.progress is None, command.problem)
        for command in running
    ]
    state_of_commands = (
        phases,
        activity.failures(results),
        results.background.started_at_ns,
        _linked_jobs(results),
        results.cluster_state and bool(results.cluster_state.why_unavailable),
    )
    progresses = [command.progress for command in running if command.progress]
    token_by_change = {}
    for change in changes:
        state: list[object] = [state_of_commands]
        if change in (Change.PROGRESS, Change.METRICS):
            state += [_visible_state(progress, change) for progress in progresses]
            state += [command.is_stopping for command in running]
        elif change == Change.CLUSTER:
            state.append(results.cluster_state)
        elif change == Change.RUNS:
            state += _stamps_within(results, RUNS_FILE, folder)
        elif change == Change.SCORECARDS:
            for reproduction, stamp in _stamps_within(results, SCORECARD, folder):
                state += [reproduction, stamp, *_stamps_within(results, RUNS_FILE, reproduction)]
        token_by_change[change] = blake2b(repr(state).encode(), digest_size=8).hexdigest()
    return token_by_change


def _linked_jobs(results: ResultIndex) -> list[str]:
    """Return the jobs that belong to a folder, and that pages can link to."""
    if (cluster := results.cluster_state) is None:
        return []
    last_ids = (jobs.last for jobs in results.jobs_by_folder().values())
    return sorted(cluster.jobs.keys() & last_ids)


def _stamps_within(results: ResultIndex, file: str, folder: str) -> list[tuple[str, Stamp]]:
    """Return the folder and the stamp (time and size) of each `file` in `folder` or below it."""
    stamps = sorted(results.stamps(file).items())
    return [(name, stamp) for name, stamp in stamps if activity.is_within(name, folder)]


def _visible_state(progress: Progress, change: Change) -> list[object]:
    """Return the progress fields that matter for a kind of change."""
    state: list[object] = [progress.runs, progress.ended, progress.other_running]
    state += [progress.remaining_s // _TIME_STEP_S, progress.waiting_for]
    if run := progress.run:
        state.append(run.run_id)
        if change == Change.METRICS:
            state += [run.moments[-1:], len(run.events)]
    return state
