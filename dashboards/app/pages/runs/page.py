"""Lays out the page of runs, and connects its table, figure and controls."""

import json
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import replace
from html import unescape
from typing import Any

import dash_mantine_components as dmc
import pandas as pd
from dash import (
    ALL,
    ClientsideFunction,
    Dash,
    Input,
    Output,
    State,
    ctx,
    dcc,
    html,
    no_update,
)
from dash.exceptions import PreventUpdate

from dashboards.app import activity, following
from dashboards.app.command_controls import preliminary
from dashboards.app.components import (
    conditions_line,
    error_alert,
    graph,
    help_button,
    link,
    missing_folders,
    no_results,
    sync_url,
    warnings_alert,
)
from dashboards.app.components import table as plain_table
from dashboards.app.pages import live, run
from dashboards.app.pages.runs import controls, current_run, plot_catalog, table, updates
from dashboards.app.pages.runs.plot_catalog import CUSTOM, Selection, select_plot
from dashboards.app.pages.runs.url_state import RunsState
from dashboards.app.result_index import Folder, ResultIndex
from dashboards.findings import conditions
from dashboards.plots.catalogue import CATALOGUE
from dashboards.plots.curves import (
    KEYS,
    PERCENTILES,
    distinguishing_settings,
    varying_settings,
)
from dashboards.report.failures import Failure, attempt
from dashboards.style import theme
from dashboards.style.setting_labels import label
from experiments.analysis.result_checks import PERCENTILE
from experiments.results.statistics import is_valid

_FIGURE_PIXELS = 350
"""Height of a figure with one row of panels. A laptop then shows several rows of the table, too."""


def layout(results: ResultIndex, query: str) -> Any:
    """Return the page for the query of a link."""
    # These come first, so that no change is missed.
    marker = following.page_marker(results, following.Change.RUNS, "")
    followers = updates.components(results)
    folders = results.folders()
    names = [folder.name for folder in folders if not folder.problem]
    if not names:
        return dmc.Stack([_wait_for_results(results), *_unreadable_folders(folders), marker])
    requested = RunsState.from_query(query)
    chosen = tuple(name for name in requested.folders if name in names) or (names[0],)
    known = results.points(chosen).index
    ticked = tuple(name for name in requested.ticked if name in known)
    state = replace(requested, folders=chosen, ticked=ticked)
    choice = dmc.MultiSelect(
        id="runs-folders",
        label="Results",
        data=controls.folder_options(results),
        value=list(chosen),
        searchable=True,
        w="min(100vw - 40px, 400px)",
        styles={"inputField": {"minWidth": 20}},
    )
    choices = dmc.Group(controls.layout(results, state), id="runs-controls", align="end")
    rows = table.table_rows(results, chosen)
    shown = {
        "rows": [row["id"] for row in rows],
        "ticked": list(state.ticked),
        "filters": state.filters,
    }
    # With filters, the table later reports the rows that pass them, and the figure is redrawn.
    first = _drawn(Selection.of(results, state, state.ticked or shown["rows"]))
    explained = help_button("the figure", dmc.Text(first["see"], id="runs-see", size="sm"))
    return dmc.Stack(
        [
            *missing_folders(requested.folders, names),
            dcc.Store(id="runs-link"),
            dcc.Store(id="runs-shown", data=None if state.filters else shown),
            *followers,
            dcc.Store(id="runs-clicked"),
            html.Div(preliminary(results, *chosen), id="runs-preliminary"),
            dmc.Group([choice, choices], align="end"),
            dmc.Text(first["notice"], id="runs-notice", fw=600, size="sm"),
            graph(
                "runs",
                first["figure"],
                first["code"],
                tools=[explained],
            ),
            _toolbar(first["conditions"], first["command"]),
            html.Div(first["comparison"], id="runs-comparison"),
            html.Div(table.grid(results, state, rows), id="runs-rows"),
            html.Div(first["warnings"], id="runs-warnings"),
            dmc.Drawer(
                id="runs-beside",
                position="right",
                size="min(100%, 68rem)",
                closeButtonProps={"aria-label": "Close"},
            ),
            *_unreadable_folders(folders),
        ],
        gap="xs",
        className="runs",
    )


def _wait_for_results(results: ResultIndex) -> Any:
    """Return the page before the first run has ended: the current run, or how to start one."""
    running = [command.folder for command in activity.running_commands(results)]
    folders = running or activity.unfinished_folders(results)
    if folders:
        return live.status(results, folders[0])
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
    updates.connect(app, results)
    _connect_folders(app, results)
    _connect_figure(app, results)
    _connect_export(app, results)


def _connect_folders(app: Dash, results: ResultIndex) -> None:
    @app.callback(
        Output("runs-controls", "children"),
        Output("runs-rows", "children"),
        Input("runs-folders", "value"),
        prevent_initial_call=True,
    )
    def choose(folders: list[str]) -> tuple[Any, Any]:
        state = RunsState(folders=tuple(folders))
        rows = table.table_rows(results, state.folders)
        return controls.layout(results, state), table.grid(results, state, rows)


def _connect_figure(app: Dash, results: ResultIndex) -> None:
    @app.callback(
        output={
            "figure": Output({"graph": "runs"}, "figure"),
            "code": Output({"code": "runs"}, "data"),
            "notice": Output("runs-notice", "children"),
            "see": Output("runs-see", "children"),
            "conditions": Output("conditions", "children"),
            "axes": Output("runs-axes", "style"),
            "comparison": Output("runs-comparison", "children"),
            "command": Output("runs-command", "value"),
            "warnings": Output("runs-warnings", "children"),
            "link": Output("runs-link", "data"),
        },
        inputs={
            "shown": Input("runs-shown", "data"),
            "choices": {key: Input({"choice": key}, "value") for key in controls.CHOICES},
            "_stamps": Input(updates.CHOSEN_STAMPS, "data"),
            "folders": State("runs-folders", "value"),
        },
        prevent_initial_call=True,
    )
    def redraw(
        shown: Mapping[str, Any] | None,
        choices: Mapping[str, str | None],
        _stamps: object,
        folders: list[str],
    ) -> dict[str, Any]:
        if shown is None:  # The table has not loaded yet.
            raise PreventUpdate
        chosen: dict[str, Any] = {key: value for key, value in choices.items() if value}
        ticked = tuple(shown["ticked"])
        state = RunsState(tuple(folders), filters=shown["filters"], ticked=ticked, **chosen)
        selection = Selection.of(results, state, ticked or shown["rows"])
        return {**_drawn(selection), "link": state.to_query()}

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
        """Show a run beside the table. The row of a running sweep shows the current run."""
        if name is None:
            raise PreventUpdate
        if results.progress(name) is not None:
            return "Running now", current_run.view(name)
        found = _find_run(results, folders, name)
        if found is None:
            return "No valid run", "The runs of this point have failed, or were removed."
        address = run.run_link(*found)
        shown = run.layout(results, address.partition("?")[2])
        return link("Open as a page", address, loads=True), shown


def _find_run(results: ResultIndex, folders: Sequence[str], name: str) -> tuple[str, str] | None:
    """Return the folder and id of a run, given its row or that of its point; None if not found."""
    if "/" in name:
        folder, _, run_id = name.rpartition("/")
        return folder, run_id
    runs = results.runs(folders)
    if runs.empty:
        return None
    of_point = runs[is_valid(runs) & (runs["point"] == name)]
    return None if of_point.empty else (of_point["folder"].iloc[0], of_point["run_id"].iloc[0])


def _connect_export(app: Dash, results: ResultIndex) -> None:
    @app.callback(
        Output("runs-file", "data"),
        Input({"export": ALL}, "n_clicks"),
        State("runs-shown", "data"),
        State("runs-folders", "value"),
        prevent_initial_call=True,
    )
    def export(clicks: list[int | None], shown: Mapping[str, Any], folders: list[str]) -> Any:
        if not any(clicks) or not isinstance(ctx.triggered_id, dict):
            return no_update
        kind = str(ctx.triggered_id["export"])
        wanted = shown["ticked"] or shown["rows"]
        rows = [row for row in table.table_rows(results, folders) if row["id"] in set(wanted)]
        if not rows:
            return no_update
        content = table.as_text(rows, table.columns(results, folders), kind)
        return {"content": content, "filename": f"paxoscope-runs.{kind}"}


# --- Controls -----------------------------------------------------------------------------------


def _toolbar(conditions_text: str, command: str) -> Any:
    """Return the line between the figure and the table: the conditions, and the table's buttons."""
    explanations = (
        "Click a row to open its run. Tick rows to plot only those, or two to compare them. "
        "Filter with the menu of a column.",
        "Numbers are medians, with the range of the repeats or their 95% confidence interval.",
    )
    look: dict[str, Any] = {"variant": "default", "size": "compact-xs"}
    buttons = [
        dmc.CopyButton(
            "Copy the command", id="runs-command", value=command, copiedChildren="Copied", **look
        ),
        dmc.Button("CSV", id={"export": "csv"}, **look),
        dmc.Button("LaTeX", id={"export": "tex"}, **look),
        dcc.Download(id="runs-file"),
        help_button("the table", *explanations),
    ]
    tools = dmc.Group(buttons, gap="xs", wrap="nowrap")
    return html.Div([conditions_line(conditions_text), tools], className="toolbar")


# --- Content ------------------------------------------------------------------------------------


def _drawn(chosen: Selection) -> dict[str, Any]:
    """Return the parts of the page that depend on the choices."""
    if not chosen.state.folders:
        return _nothing_drawn("No results are chosen. Choose some above.")
    if chosen.points.empty:
        return _nothing_drawn("No valid run passes these filters. Remove one of them.")
    name = select_plot(chosen.state, chosen.points)
    drawn, hint = plot_catalog.limit_lines(chosen, name)
    figure = attempt(CATALOGUE[name].plot, lambda: plot_catalog.draw(drawn, name))
    if isinstance(figure, Failure):
        return _nothing_drawn(f"{figure.heading}. {figure.reason}")
    if figure.layout.height == theme.HEIGHT_PIXELS:
        figure.update_layout(height=_FIGURE_PIXELS)
    lacking = plot_catalog.missing(drawn) if name == CUSTOM else []
    return {
        "figure": figure,
        "code": plot_catalog.code(drawn, name),
        "notice": " ".join([*lacking, hint]),  # A text, because components are slow to replace.
        "see": CATALOGUE[name].plot.description,
        "conditions": conditions(chosen.points),
        "axes": controls.axes_style(name),
        "comparison": _comparison(chosen),
        "command": _command(chosen),
        "warnings": warnings_alert(_warnings(chosen), chosen.results.runs(chosen.state.folders)),
    }


def _nothing_drawn(reason: str) -> dict[str, Any]:
    texts = dict.fromkeys(("code", "see", "conditions", "comparison", "command", "warnings"), "")
    figure = theme.figure("", height=120)
    return {**texts, "figure": figure, "axes": {}, "notice": reason}


def _comparison(chosen: Selection) -> Any:
    """Compare two ticked points; return None for any other number."""
    if len(chosen.state.ticked) != 2 or len(chosen.points) != 2:
        return None
    points = [chosen.points.loc[name].to_dict() for name in chosen.state.ticked]
    every = distinguishing_settings(chosen.results.points(chosen.state.folders), KEYS)
    varied = varying_settings(chosen.points, every)
    labels = [[unescape(label(key, point[key])) for key in varied] for point in points]
    names = [", ".join(filter(None, each)) for each in labels]
    return plain_table(["", *names, "second relative to first"], table.compare(*points))


def _command(chosen: Selection) -> str:
    """Return the command that repeats the chosen runs, or their suites."""
    every = chosen.results.points(chosen.state.folders)
    command = ["paxoscope", "run", str(chosen.path / "suite.toml"), "--out", "again"]
    for key in distinguishing_settings(every, KEYS):
        values = chosen.points[key].unique().tolist()
        is_setting = key not in ("folder", "own_files")
        if is_setting and len(values) < every[key].nunique():
            value = values[0] if len(values) == 1 else values
            command += ["--set", f"{key}={value if isinstance(value, str) else json.dumps(value)}"]
    return shlex.join(command)


def _warnings(chosen: Selection) -> pd.DataFrame:
    column = PERCENTILES.get(chosen.state.percentile, PERCENTILE)
    found = chosen.results.warnings(chosen.state.folders, column)
    return found[found["point"].isin(chosen.points.index)]


def _unreadable_folders(folders: Sequence[Folder]) -> list[Any]:
    """Return an alert about the folders that cannot be read, if there are any."""
    reasons = [folder.problem for folder in folders if folder.problem]
    title = (
        f"{len(reasons)} folders cannot be read" if len(reasons) > 1 else "A folder cannot be read"
    )
    return [error_alert(title, *reasons)] if reasons else []
