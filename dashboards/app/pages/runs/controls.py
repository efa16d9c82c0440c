"""The drop-down lists above the figure of the page "Runs": which figure, percentile and axes.

Each list sets one field of `RunsState`, the reader's choices. What it offers depends on the
*points* of the chosen result folders, which have one row for each combination of settings. The
lists of axes are visible only for the figure `CUSTOM`.
"""

from collections.abc import Mapping
from typing import Any

import dash_mantine_components as dmc

from dashboards.app.components import report_link, select
from dashboards.app.pages.runs.metrics import METRICS, SETTINGS
from dashboards.app.pages.runs.plot_catalog import CUSTOM, can_draw, select_plot
from dashboards.app.pages.runs.url_state import RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.plots.catalogue import CATALOGUE
from dashboards.plots.curves import KEYS, LATENCIES, varying_settings
from dashboards.plots.scatter import usual_x

CHOICES = ("figure", "percentile", "y", "x", "facet")
"""The fields of `RunsState` that have a control with the id {"choice": field}."""


def layout(results: ResultIndex, state: RunsState) -> list[Any]:
    """Return the controls for the folders of a state, set to its choices."""
    points = results.points(state.folders)
    if points.empty:  # The callbacks need the controls even if these have nothing to offer.
        return [*(_select(key, "", {}, "") for key in CHOICES), dmc.Box(id="runs-axes")]
    offered = options(results, state)
    shown_figure = select_plot(state, points)
    axes = [
        _select("y", "Vertical axis", offered["y"], state.y),
        _select("x", "Horizontal axis", offered["x"], state.x or usual_x(points)),
        _select("facet", "Split by", offered["facet"], state.facet),
    ]
    return [
        _select("figure", "Figure", offered["figure"], shown_figure, width=340),
        _select("percentile", "Latency percentile", offered["percentile"], state.percentile),
        dmc.Group(axes, id="runs-axes", align="end", style=axes_style(shown_figure)),
        dmc.Box(report_link(state.folders[0]), pb=6),
    ]


def options(results: ResultIndex, state: RunsState) -> dict[str, dict[str, str]]:
    """Return what each of the `CHOICES` offers: the text of each value."""
    points = results.points(state.folders)
    if points.empty:
        return {key: {} for key in CHOICES}
    figures = {name: CATALOGUE[name].plot.title for name in CATALOGUE if can_draw(name, points)}
    varied = varying_settings(points, KEYS)
    x = state.x or usual_x(points)
    settings = {key: axis.title for key, axis in SETTINGS.items() if key in varied or key == x}
    axes = {key: metric.title for key, metric in METRICS.items()} | settings
    return {
        "figure": figures,
        "percentile": {name: name for name in LATENCIES},
        "y": axes,
        "x": axes,
        "facet": {"": "(nothing)"} | {key: key for key in varied},
    }


def folder_options(results: ResultIndex) -> list[dict[str, str]]:
    """Return the options of the list of folders. The folder "." is labelled with its real name."""
    root = results.root.absolute().name
    return [{"value": name, "label": root if name == "." else name} for name in results.readable()]


def axes_style(figure: str) -> dict[str, str]:
    """Return the style of the axis controls. They are hidden unless the axes are custom."""
    return {} if figure == CUSTOM else {"display": "none"}


def _select(key: str, label: str, names: Mapping[str, str], value: str, width: int = 170) -> Any:
    menu = {"width": 340, "position": "bottom-start"}
    return select(
        {"choice": key}, label, names, value, searchable=True, w=width, comboboxProps=menu
    )
