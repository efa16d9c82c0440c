"""Keeps the page "Runs" up to date while runs are being executed.

One callback updates the rows with the progress of running sweeps. The other updates the rows of
finished runs. For that, the page stores the *stamp* of each result folder: the time and the size of
its table of runs. A folder whose stamp has changed has new runs.

The page is not laid out again, because the reader would lose the order and position of the table.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from dash import Dash, Input, Output, Patch, State, dcc, no_update
from dash.exceptions import PreventUpdate

from dashboards.app import following
from dashboards.app.command_controls import preliminary
from dashboards.app.following import Change
from dashboards.app.pages.runs import controls, table
from dashboards.app.pages.runs.figure_menu import CUSTOM
from dashboards.app.pages.runs_state import RunsState
from dashboards.app.result_index import ResultIndex
from experiments.storage import RUNS_FILE

CHOSEN_STAMPS = "runs-chosen-stamps"
"""The id of a store that changes when a chosen folder has new runs."""


def components(results: ResultIndex) -> list[Any]:
    """Return the hidden parts of the page. Call this before its runs are read."""
    return [
        following.trigger("runs-clock", Change.PROGRESS),
        following.trigger("runs-written", Change.RUNS),
        dcc.Store(id="runs-stamps", data=run_stamps(results)),
        dcc.Store(id=CHOSEN_STAMPS),
    ]


def connect(app: Dash, results: ResultIndex) -> None:
    """Show running sweeps above the table, and update the table when runs were written."""

    @app.callback(
        Output("runs-table", "dashGridOptions"),
        Output("runs-preliminary", "children"),
        Input("runs-clock", "n_clicks"),
        Input("runs-folders", "value"),
        running=following.one_at_a_time("runs-clock"),
        prevent_initial_call=True,
    )
    def show_sweeps(_ticks: int, folders: list[str]) -> tuple[Patch, list[Any]]:
        options = Patch()
        options["pinnedTopRowData"] = table.running_rows(results, folders)
        return options, preliminary(results, *folders)

    @app.callback(
        output={
            "stamps": Output("runs-stamps", "data"),
            "folders": Output("runs-folders", "data"),
            "chosen_stamps": Output(CHOSEN_STAMPS, "data"),
            "rows": Output("runs-table", "rowData"),
            "columns": Output("runs-table", "columnDefs"),
            "controls": Output("runs-controls", "children", allow_duplicate=True),
        },
        inputs={
            "_clicks": Input("runs-written", "n_clicks"),
            "known": State("runs-stamps", "data"),
            "folders": State("runs-folders", "value"),
            "choices": State("runs-choices", "data"),
            "offered": State("runs-offered", "data"),
        },
        running=following.one_at_a_time("runs-written"),
        prevent_initial_call=True,
    )
    def show_new_runs(_clicks: int, **shown: Any) -> dict[str, Any]:
        return changed_parts(results, **shown)


def run_stamps(results: ResultIndex) -> dict[str, str]:
    """Return the stamp of each result folder, as text."""
    stamps = results.stamps(RUNS_FILE)
    # As a number, the time in nanoseconds would be rounded by the browser.
    return {name: repr(stamps[name]) for name in results.names() if name in stamps}


def changed_parts(
    results: ResultIndex,
    known: Mapping[str, str],
    folders: Sequence[str],
    choices: Mapping[str, Any],
    offered: Mapping[str, Mapping[str, str]],
) -> dict[str, Any]:
    """Return the outputs of the callback `show_new_runs`. Raise PreventUpdate if nothing is new.

    The page shows `folders` as they were at the `known` stamps. Its controls have the values
    `choices` and the options `offered`.
    """
    stamps = run_stamps(results)
    if stamps == known:
        raise PreventUpdate
    outputs: dict[str, Any] = dict.fromkeys(
        ("chosen_stamps", "rows", "columns", "controls"), no_update
    )
    outputs["stamps"] = stamps
    outputs["folders"] = controls.folder_options(results)
    if all(stamps.get(name) == known.get(name) for name in folders):
        return outputs
    outputs["chosen_stamps"] = [stamps.get(name) for name in folders]
    outputs["rows"] = table.table_rows(results, folders)
    state = RunsState.of({**choices, "folders": list(folders)})
    outputs["columns"] = table.columns(results, state)
    # The custom figure may have been shown only because there were too few runs for any other.
    if state.figure == CUSTOM:
        state = replace(state, figure="")
    # Replace the controls only if necessary, since that undoes what the reader chooses meanwhile.
    if controls.options(results, state) != offered:
        outputs["controls"] = controls.layout(results, state)
    return outputs
