"""Plots any measure against any other, from one result folder or several."""

from collections.abc import Sequence
from pathlib import PurePosixPath
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.plots.builders import Axis as Axis  # noqa: PLC0414 # Released programs import it here.
from dashboards.plots.builders import Panel, lines
from dashboards.plots.curves import KEYS, LATENCIES, SETTINGS, rows_of, varying_settings
from dashboards.style import theme
from dashboards.style.setting_labels import label
from experiments.results.measures import THROUGHPUT
from experiments.suite.run_config import RunConfig

FACETS_PER_ROW = 3


LATENCY = "latency"
"""The metric that has a column for each percentile."""

_USUAL = ("clients", "arrival_rate_rps", "replicas", "request_bytes", "batch_bytes_max", "window")
NUMBERS = (
    *dict.fromkeys([*_USUAL, *(k for k in SETTINGS if type(getattr(RunConfig(), k)) is not str)]),
)
"""The settings that are numbers. Those that are usually varied come first."""


@theme.plot("Custom", f"Each point is the median of its repeats. {theme.ERROR_BARS}")
def scatter_plot(
    points: pd.DataFrame, x: Axis, y: Axis, *, along: str = "clients", facet: str = ""
) -> go.Figure:
    """Plot `y` against `x`, with one line per curve.

    `points` is a nonempty result of `statistics.aggregate_repeats`. Lines connect them in the order
    of `along`. With `facet`, each value of that setting has its own panel.
    """
    values = sorted(points[facet].unique()) if facet else []
    panels = [Panel(points[points[facet] == each], y, label(facet, each)) for each in values]
    columns = min(FACETS_PER_ROW, len(panels) or 1)
    rows = -(-len(panels) // columns) or 1
    grid: dict[str, Any] = {"columns": columns, "vertical_spacing": min(0.12, 0.6 / rows)}
    figure = lines(
        f"{y.name} against {x.name}", x, panels or [Panel(points, y)], along=along, **grid
    )
    if not figure.data:
        theme.add_placeholder_text(figure, f"not measured: {y.title}", 1, 1)
    return figure.update_layout(height=theme.HEIGHT_PIXELS if rows == 1 else 320 * rows)


@theme.plot(scatter_plot.title, scatter_plot.description)
def custom(
    points: pd.DataFrame, x: str = "", y: str = THROUGHPUT, percentile: str = "p99", facet: str = ""
) -> go.Figure:
    """Draw `scatter_plot` of these measures or settings. `x` is by default `usual_x`."""
    along = x if x in NUMBERS else usual_x(points)
    axes = axis_of(x or along, percentile), axis_of(y, percentile)
    return scatter_plot(points, *axes, along=along, facet=facet)


def axis_of(key: str, percentile: str = "p99") -> Axis:
    """Return the axis of a measure, of a setting, or of a percentile of the `LATENCY`."""
    if key == LATENCY:
        return Axis.of(LATENCIES[percentile], f"Latency, {percentile} (ms)")
    return Axis.of(key)


def usual_x(points: pd.DataFrame) -> str:
    """Return the setting for the horizontal axis: the first that joins points, else `clients`."""
    swept = varying_settings(points, points.columns.intersection([*KEYS]))
    for key in filter(swept.__contains__, NUMBERS):
        if len({*rows_of(points, [each for each in swept if each != key])}) < len(points):
            return key
    return "clients"


def label_by_folder(points: pd.DataFrame) -> pd.DataFrame:
    """Add the folder to the `case` of points or runs if there are several folders.

    Figures then draw separate curves for each folder, as they do for each case.
    """
    folders = points["folder"].unique().tolist()
    if len(folders) < 2:
        return points
    names = points["folder"].map(short_names(folders))
    return points.assign(case=names.where(points["case"] == "", names + ", " + points["case"]))


def short_names(folders: Sequence[str]) -> dict[str, str]:
    """Return the display name of each folder: its last part, or the whole path if not unique."""
    last = {folder: PurePosixPath(folder).name or folder for folder in folders}
    names = list(last.values())
    return {folder: name if names.count(name) == 1 else folder for folder, name in last.items()}
