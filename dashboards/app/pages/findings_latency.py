"""The graph of latency against throughput on the page "Findings", with a choice of the percentile.

`layout` draws the graph when the page opens, and `connect` redraws it for another percentile.
Throughout, `name` is the name of a result folder. A *point* is one combination of settings in that
folder, and its *runs* are the repeated measurements with those settings.
"""

from collections.abc import Iterator
from functools import partial
from typing import Any

import dash_mantine_components as dmc
import pandas as pd
import plotly.graph_objects as go
from dash import Dash, Input, Output, State, dcc
from dash.exceptions import PreventUpdate

from dashboards.app.components import error_alert, figure_help, graph, sync_url
from dashboards.app.figure_code import figure_code
from dashboards.app.result_index import ResultIndex
from dashboards.plots.catalogue import entry_of
from dashboards.plots.latency_under_load import (
    DEFAULT_PERCENTILE,
    PERCENTILES,
    curves_along_load,
    latency_under_load,
)
from dashboards.report.failures import Failure, attempt
from dashboards.style import theme
from experiments.results.points import is_valid

GRAPH = "latency"
"""The name of the graph. Each of its markers carries the id of its row on the page "Runs"."""

_CURVES_MAX = 12
"""More lines cannot be told apart."""


def layout(results: ResultIndex, name: str, percentile: str) -> Iterator[Any]:
    """Yield the graph of a folder, if the figure suits its runs.

    An unknown `percentile` is replaced by the default.
    """
    if _runs_to_draw(results, name).empty:
        return
    if percentile not in PERCENTILES:
        percentile = DEFAULT_PERCENTILE
    drawn = _draw(results, name, percentile)
    if isinstance(drawn, Failure):
        yield error_alert(drawn.heading, drawn.reason)
        return
    label: Any = {"aria-label": "Latency percentile"}
    choice = dmc.SegmentedControl(
        id="findings-percentile", data=list(PERCENTILES), value=percentile, size="xs", p=2, **label
    )
    tools = [dcc.Store(id="findings-link"), choice, figure_help(latency_under_load)]
    yield graph(GRAPH, drawn, _python_code(results, name, percentile), tools=tools)


def connect(app: Dash, results: ResultIndex, folder_select: str) -> None:
    """Let the figure, its code and the link follow the percentile.

    `folder_select` is the id of the control that holds the name of the folder.
    """
    sync_url(app, "findings-link", "/")
    # The link changes at once, because a redraw of the page takes the percentile from it.
    app.clientside_callback(
        "(percentile, folder) => `?${new URLSearchParams({ folder, percentile })}`",
        Output("findings-link", "data"),
        Input("findings-percentile", "value"),
        State(folder_select, "value"),
        prevent_initial_call=True,
    )

    @app.callback(
        Output({"graph": GRAPH}, "figure"),
        Output({"code": GRAPH}, "data"),
        Input("findings-percentile", "value"),
        State(folder_select, "value"),
        prevent_initial_call=True,
    )
    def redraw(percentile: str, name: str) -> tuple[go.Figure, str]:
        if percentile not in PERCENTILES or name not in results.readable():
            raise PreventUpdate
        drawn = _draw(results, name, percentile)
        if isinstance(drawn, Failure):
            drawn = theme.figure(drawn.heading, height=120)
        return drawn, _python_code(results, name, percentile)


def _runs_to_draw(results: ResultIndex, name: str) -> pd.DataFrame:
    """Return the valid runs of the points to draw, with the id of their point as the index."""

    def select_runs() -> pd.DataFrame:
        runs = results.runs([name])
        chosen = runs[is_valid(runs) & runs["point"].isin(_point_ids_to_draw(results, name))]
        return chosen.set_index("point").drop(columns="folder")

    return results.cached("findings-latency-runs", [name], select_runs)


def _point_ids_to_draw(results: ResultIndex, name: str) -> list[str]:
    """Return the points that the headline compares or, without a comparison, all of them.

    Return an empty list if the figure would be of no use: there are no latencies, there are too
    many curves, or a finding with its own figure has only single points.
    """
    findings = results.findings(name)
    points = results.points([name])
    if findings.comparison:
        compared = [
            point_id for curve in findings.comparison.curves for point_id in curve.rows.index
        ]
        points = points[points.index.isin(compared)]
    if not points["latency_ms_p50"].notna().any():
        return []
    curves = curves_along_load(points)
    has_lines = any(len(curve.records) > 1 for curve in curves)
    # Single points add nothing to a finding that has its own figure, such as one about faults.
    if len(curves) > _CURVES_MAX or (findings.plot and not has_lines):
        return []
    return list(points.index)


def _draw(results: ResultIndex, name: str, percentile: str) -> go.Figure | Failure:
    entry = entry_of(latency_under_load)
    folder = results.path(name)
    draw = partial(entry.draw, folder, _runs_to_draw(results, name), percentile=percentile)
    key = ("findings-latency", percentile)
    return results.cached(key, [name], lambda: attempt(latency_under_load, draw))


def _python_code(results: ResultIndex, name: str, percentile: str) -> str:
    """Return a program that draws the same figure, for the graph's menu "Share"."""
    run_ids = _runs_to_draw(results, name)["run_id"].tolist()
    if len(run_ids) == is_valid(results.runs([name])).sum():
        run_ids = []  # The program need not list them all.
    folders = {results.path(name): ""}
    return figure_code(folders, latency_under_load.__name__, run_ids, percentile=percentile)
