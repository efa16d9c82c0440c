"""The graph of the latency on the page "Findings", with a choice of the percentile."""

from collections.abc import Mapping, Sequence
from typing import Any

import dash_mantine_components as dmc
import plotly.graph_objects as go
from dash import Dash, Input, Output, State, dcc
from dash.exceptions import PreventUpdate

from dashboards.app.components import sync_url
from dashboards.app.pages import findings_figures
from dashboards.app.pages.findings_figures import Drawn
from dashboards.app.result_index import ResultIndex
from dashboards.plots.latency_under_load import DEFAULT_PERCENTILE, PERCENTILES, latency_under_load
from dashboards.report.failures import Failure
from dashboards.report.illustrations import Illustration, latency_figure
from dashboards.style import theme

GRAPH = "latency"
"""The name of the graph. Each of its markers carries the id of its row on the page "Runs"."""

_STORED_PERCENTILES = ("p50", "p95", "p99")
"""The choices for a figure that reads no histograms."""


def draw(
    results: ResultIndex, name: str, percentile: str, chosen: Mapping[str, str]
) -> Drawn | None:
    """Draw the figure of a folder, if it has one. An unknown `percentile` gives the default."""
    illustration = results.cached(
        "findings-latency",
        [name],
        lambda: latency_figure(results.findings(name), results.points([name])),
    )
    if illustration is None:
        return None
    if percentile not in _percentiles(illustration):
        percentile = DEFAULT_PERCENTILE
    illustration = illustration.with_options(percentile=percentile)
    return findings_figures.draw(results, name, illustration, chosen)


def layout(drawn: Drawn, chosen: Mapping[str, str]) -> Any:
    """Return the graph, with its choice of the percentile."""
    label: Any = {"aria-label": "Latency percentile"}
    choice = dmc.SegmentedControl(
        id="findings-percentile",
        data=list(_percentiles(drawn.illustration)),
        value=drawn.illustration.options["percentile"],
        size="xs",
        p=2,
        **label,
    )
    stores = dcc.Store(id="findings-link"), dcc.Store(id="findings-chosen", data=dict(chosen))
    return drawn.as_graph(GRAPH, *stores, choice)


def connect(app: Dash, results: ResultIndex, folder_select: str) -> None:
    """Let the figure, its code and the link follow the percentile.

    `folder_select` is the id of the control that holds the name of the folder.
    """
    sync_url(app, "findings-link", "/")
    # The link changes at once, because a redraw of the page takes the percentile from it.
    app.clientside_callback(
        "(percentile, folder) => { const query = new URLSearchParams(location.search);"
        " query.set('folder', folder); query.set('percentile', percentile); return `?${query}`; }",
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
        State("findings-chosen", "data"),
        prevent_initial_call=True,
    )
    def redraw(percentile: str, name: str, chosen: Any) -> tuple[go.Figure, str]:
        if name not in results.readable() or not isinstance(chosen, dict):
            raise PreventUpdate
        drawn = draw(results, name, percentile, chosen)
        if drawn is None:
            raise PreventUpdate
        if isinstance(drawn.figure, Failure):
            return theme.figure(drawn.figure.heading, height=120), drawn.code
        return drawn.figure, drawn.code


def _percentiles(illustration: Illustration) -> Sequence[str]:
    return PERCENTILES if illustration.plot is latency_under_load else _STORED_PERCENTILES
