"""Lays out the page "Runs", and connects its table, figure and controls.

The table has a row for each point of the chosen result folders. The figure shows the ticked rows
or, if none is ticked, all rows that pass the table's filters. A click on a row or a marker opens a
run in a drawer.

The browser keeps the ids of those rows in the store `runs-shown`, and the values of the controls in
`runs-choices`. When either changes, a callback redraws the figure, and writes the reader's choices,
a `RunsState`, into the address of the page.

A *store* is a hidden Dash component that holds a value in the browser. A `ClientsideFunction` names
a callback in the dashboard's JavaScript.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

import dash_mantine_components as dmc
from dash import ALL, ClientsideFunction, Dash, Input, Output, State, ctx, dcc, html, no_update
from dash.exceptions import PreventUpdate

from dashboards.app import activity, following, typed_numbers
from dashboards.app.command_controls import preliminary
from dashboards.app.components import (
    conditions_line,
    graph,
    help_button,
    link,
    no_results,
    note,
    sync_url,
)
from dashboards.app.pages import command_status, current_run, run, sweeps
from dashboards.app.pages.runs import controls, for_paper, selection_view, table, updates
from dashboards.app.pages.runs.figure_menu import Selection, figure_type_of
from dashboards.app.pages.runs_state import RunsState
from dashboards.app.result_index import ResultIndex
from experiments.schema import is_valid
from experiments.text import counted_values

_VIEW = {
    "shown": State("runs-shown", "data"),
    "choices": State("runs-choices", "data"),
    "folders": State("runs-folders", "value"),
}
"""The inputs that determine the figure."""


def layout(results: ResultIndex, query: str) -> Any:
    """Return the page for the query of a link."""
    # Hidden components let the browser notice new runs: `marker` on the page without results, and
    # `update_triggers` on the page with the table. Both record the state of the result files. They
    # are made before the results are read, so that a run that ends in between is not missed.
    marker = following.page_marker(results, following.Change.RUNS, "")
    update_triggers = updates.components(results)
    requested = RunsState.from_query(query)
    if results.is_empty and (not requested.folders or activity.running_commands(results)):
        return dmc.Stack([_page_without_results(results), marker])
    requested = replace(requested, folders=requested.folders or (results.latest(),))
    alerts = sweeps.unavailable(results, requested.folders)
    state = _drop_missing_folders_and_points(results, requested)
    if not state.folders:
        return dmc.Stack([*alerts, marker])
    content = _content(results, state, update_triggers)
    return dmc.Stack([*alerts, *content], gap="xs", className="runs")


def _content(results: ResultIndex, state: RunsState, update_triggers: list[Any]) -> list[Any]:
    """Return the hidden components, the controls, the figure, the table and the drawer."""
    rows = table.table_rows(results, state.folders)
    # What the table shows. Later on, the browser keeps the store `runs-shown` up to date.
    shown = {
        "rows": [row["id"] for row in rows],
        "ticked": list(state.ticked),
        "filters": state.filters,
    }
    # Only the browser can apply the table's filters. So the first figure ignores them, and if there
    # are any, `runs-shown` starts empty. The table then fills it with the rows that pass the
    # filters, which redraws the figure.
    initially_shown = None if state.filters else shown
    chosen = Selection.of(results, state, state.ticked or shown["rows"])
    if len(chosen.points):  # The list of figures must name the one that is drawn.
        state = replace(state, figure=figure_type_of(chosen))
        chosen = replace(chosen, state=state)
    view = selection_view.parts(chosen)
    description = dmc.Text(view["description"], id="runs-see", size="sm")
    choices = html.Div(controls.layout(results, state), id="runs-controls")
    return [
        dcc.Store(id="runs-link"),  # The query for the address of the page.
        dcc.Store(id="runs-shown", data=initially_shown),
        dcc.Store(id="runs-choices", data=controls.choices_of(state)),
        *update_triggers,
        dcc.Store(id="runs-clicked"),  # The id of the row or marker that the drawer shows.
        html.Div(preliminary(results, *state.folders), id="runs-preliminary"),
        html.Div([_folder_choice(results, state), choices], className="choices"),
        html.Div(view["selectors"], id="runs-printed"),
        dmc.Text(view["notice"], id="runs-notice", fw=600, size="sm"),
        graph("runs", view["figure"], view["code"], tools=[help_button("the figure", description)]),
        _toolbar(state, view["conditions"], view["command"], len(rows)),
        html.Div(view["comparison"], id="runs-comparison"),
        html.Div(table.grid(results, state, rows), id="runs-rows"),
        html.Div(view["warnings"], id="runs-warnings"),
        for_paper.dialog(),
        dmc.Drawer(
            id="runs-beside",
            position="right",
            size="min(100%, 68rem)",
            closeButtonProps={"aria-label": "Close"},
        ),
    ]


def _drop_missing_folders_and_points(results: ResultIndex, requested: RunsState) -> RunsState:
    """Return the state of a link without the folders and points that cannot be read."""
    folders = tuple(name for name in requested.folders if not results.problem(name))
    point_ids = results.points(folders).index
    ticked = tuple(point_id for point_id in requested.ticked if point_id in point_ids)
    return replace(requested, folders=folders, ticked=ticked)


def _page_without_results(results: ResultIndex) -> Any:
    """Return the page before the first run has ended: the current run, or how to start one."""
    running = activity.running_commands(results)
    if running:
        return command_status.status(results, running, running[0].folder)
    if unfinished := activity.unfinished_folders(results, running):
        return command_status.status(results, running, unfinished[0])
    return no_results("Nothing to show yet", results.root)


def connect(app: Dash, results: ResultIndex) -> None:
    """Update the figure and the link if the controls or the table change. Open clicked runs."""
    sync_url(app, "runs-link", "/runs")
    app.clientside_callback(
        ClientsideFunction("paxoscope", "rowsShown"),
        Output("runs-shown", "data"),
        Input("runs-table", "virtualRowData"),
        Input("runs-table", "selectedRows"),
        State("runs-table", "filterModel"),
        State("runs-shown", "data"),
    )
    app.clientside_callback(
        ClientsideFunction("view", "countRows"),
        Output("runs-count", "children"),
        Input("runs-shown", "data"),
        Input("runs-table", "rowData"),
    )
    controls.connect(app)
    typed_numbers.connect(app)
    for_paper.connect(app, partial(_selection, results), _VIEW)
    updates.connect(app, results)
    _connect_folders(app, results)
    _connect_settings(app, results)
    _connect_figure(app, results)
    _connect_drawer(app, results)
    _connect_export(app, results)


def _connect_folders(app: Dash, results: ResultIndex) -> None:
    """Replace the controls and the table when other folders are chosen."""

    @app.callback(
        Output("runs-controls", "children"),
        Output("runs-rows", "children"),
        Input("runs-folders", "value"),
        State(controls.SETTINGS_SWITCH, "value"),
        prevent_initial_call=True,
    )
    def show_folders(folders: list[str], settings: str) -> tuple[Any, Any]:
        state = RunsState.of({"folders": folders, "settings": settings})
        rows = table.table_rows(results, state.folders)
        return controls.layout(results, state), table.grid(results, state, rows)


def _connect_settings(app: Dash, results: ResultIndex) -> None:
    """Show or hide the columns of the settings that Paxoscope chose."""

    @app.callback(
        Output("runs-table", "columnDefs", allow_duplicate=True),
        inputs={"settings": Input(controls.SETTINGS_SWITCH, "value"), **_VIEW},
        prevent_initial_call=True,
    )
    def show_columns(settings: str, **view: Any) -> list[dict[str, Any]]:
        view["choices"] = {**view["choices"], "settings": settings}
        return table.columns(results, _state(**view))


def _state(
    shown: Mapping[str, Any] | None, choices: Mapping[str, Any], folders: list[str]
) -> RunsState:
    """Return the reader's choices, given the values of `_VIEW`."""
    if shown is None:  # The table has not loaded yet.
        raise PreventUpdate
    of_table = {"filters": shown["filters"], "ticked": shown["ticked"]}
    return RunsState.of({**choices, **of_table, "folders": folders})


def _selection(results: ResultIndex, **view: Any) -> Selection:
    """Return what the reader has selected, given the values of `_VIEW`."""
    state = _state(**view)
    return Selection.of(results, state, state.ticked or view["shown"]["rows"])


def _connect_figure(app: Dash, results: ResultIndex) -> None:
    """Draw the figure again when the selected rows, the controls or the results change."""
    adapted = {
        key: {name: Output({"choice": key}, name) for name in names}
        for key, names in controls.ADAPTED.items()
    }

    @app.callback(
        output={
            "figure": Output({"graph": "runs"}, "figure"),
            "code": Output({"code": "runs"}, "data"),
            "notice": Output("runs-notice", "children"),
            "description": Output("runs-see", "children"),
            "conditions": Output("conditions", "children"),
            "controls": adapted,
            "selectors": Output("runs-printed", "children"),
            "comparison": Output("runs-comparison", "children"),
            "command": Output("runs-command", "value"),
            "warnings": Output("runs-warnings", "children"),
            "link": Output("runs-link", "data"),
        },
        inputs={
            "shown": Input("runs-shown", "data"),
            "choices": Input("runs-choices", "data"),
            # This store changes when a chosen folder has new runs. Its value is not needed.
            "_stamps": Input(updates.CHOSEN_STAMPS, "data"),
            "folders": _VIEW["folders"],
        },
        prevent_initial_call=True,
    )
    def redraw(_stamps: object, **view: Any) -> dict[str, Any]:
        chosen = _selection(results, **view)
        return {**selection_view.parts(chosen), "link": chosen.state.to_query()}


def _connect_drawer(app: Dash, results: ResultIndex) -> None:
    """Open a run in a drawer beside the table when its row or its point is clicked."""
    app.clientside_callback(
        ClientsideFunction("paxoscope", "openDrawer"),
        Output("runs-beside", "opened"),
        Output("runs-beside", "title"),
        Output("runs-beside", "children"),
        Output("runs-clicked", "data"),
        Input("runs-table", "cellClicked"),
        Input({"graph": "runs"}, "clickData"),
        prevent_initial_call=True,
    )
    # Closing the drawer clears the last click, so that the same run can be opened again.
    app.clientside_callback(
        ClientsideFunction("paxoscope", "forgetClick"),
        Input("runs-beside", "opened"),
        prevent_initial_call=True,
    )

    @app.callback(
        Output("runs-beside", "title", allow_duplicate=True),
        Output("runs-beside", "children", allow_duplicate=True),
        Input("runs-clicked", "data"),
        State("runs-folders", "value"),
        prevent_initial_call=True,
    )
    def open_run(name: str | None, folders: list[str]) -> tuple[Any, Any]:
        """Return the title and the content of the drawer for the id of a clicked row or marker.

        The id of the row of a running sweep is its folder. `_find_run` explains the other ids.
        """
        if name is None:
            raise PreventUpdate
        if results.progress(name) is not None:
            return "Running now", current_run.view(name)
        folder_and_run_id = _find_run(results, folders, name)
        if folder_and_run_id is None:
            return "No valid run", "The runs of this point have failed, or were removed."
        address = run.run_link(*folder_and_run_id)
        _, _, query = address.partition("?")
        return link("Open as a page", address, loads=True), run.layout(results, query)


def _find_run(results: ResultIndex, folders: Sequence[str], name: str) -> tuple[str, str] | None:
    """Return the folder and the id of the run to open for a click, or None if there is none.

    `name` is "folder/run_id" for a run. Otherwise it is the id of a point, whose first valid run is
    opened.
    """
    if "/" in name:
        folder, _, run_id = name.rpartition("/")
        return folder, run_id
    runs = results.runs(folders)
    if runs.empty:
        return None
    valid_runs = runs[is_valid(runs) & (runs["point"] == name)]
    if valid_runs.empty:
        return None
    return valid_runs["folder"].iloc[0], valid_runs["run_id"].iloc[0]


def _connect_export(app: Dash, results: ResultIndex) -> None:
    """Download the selected rows as CSV or LaTeX when a button is clicked."""

    @app.callback(
        Output("runs-file", "data"),
        inputs={"clicks": Input({"export": ALL}, "n_clicks"), **_VIEW},
        prevent_initial_call=True,
    )
    def export(clicks: list[int | None], **view: Any) -> Any:
        if not any(clicks) or not isinstance(ctx.triggered_id, dict):
            return no_update
        kind, state = str(ctx.triggered_id["export"]), _state(**view)
        wanted = set(state.ticked or view["shown"]["rows"])
        rows = [row for row in table.table_rows(results, state.folders) if row["id"] in wanted]
        if not rows:
            return no_update
        content = table.as_text(rows, table.columns(results, state), kind)
        return {"content": content, "filename": f"paxoscope-runs.{kind}"}


# --- Components ---------------------------------------------------------------------------------


def _folder_choice(results: ResultIndex, state: RunsState) -> Any:
    return dmc.MultiSelect(
        id="runs-folders",
        label="Results",
        data=controls.folder_options(results),
        value=list(state.folders),
        searchable=True,
        size="xs",
        styles={"inputField": {"minWidth": 20}},
    )


def _toolbar(state: RunsState, conditions_text: str, command: str, row_count: int) -> Any:
    """Return the line below the figure: the conditions, and the table's count and buttons."""
    explanations = (
        "Click a row to open its run. Tick rows to plot only those, or two to compare them. "
        "Use the column menus to filter.",
        "Numbers are medians, with the range of the repeats or their 95% confidence interval.",
        '"All settings" adds those that Paxoscope chose for each point, such as windows.',
    )
    button_style: dict[str, Any] = {"variant": "default", "size": "compact-xs"}
    buttons = [
        note(counted_values([row_count], "row"), id="runs-count", fz=13),
        controls.settings_switch(state),
        dmc.CopyButton(
            "Copy the command",
            id="runs-command",
            value=command,
            copiedChildren="Copied",
            **button_style,
        ),
        dmc.Button("CSV", id={"export": "csv"}, **button_style),
        dmc.Button("LaTeX", id={"export": "tex"}, **button_style),
        dcc.Download(id="runs-file"),
        help_button("the table", *explanations),
    ]
    tools = dmc.Group(buttons, gap="xs")
    return html.Div([conditions_line(conditions_text), tools], className="toolbar")
