"""Plots any measure or setting against any other, from one result folder or several.

This is the figure whose axes the user chooses. A line connects the points of one protocol that
differ only in the setting `along`.
"""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import PurePosixPath

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.curves import LATENCIES
from dashboards.figures.drawing.facets import Shown, lines, setting_axis
from dashboards.figures.drawing.layout import AUTOMATIC, View, place_settings
from dashboards.figures.drawing.view import such_as
from dashboards.figures.style import theme
from experiments.analysis import NO_SUITE, SETTINGS, SweepContext
from experiments.errors import InputError
from experiments.schema import MEASURES, THROUGHPUT
from experiments.suite import RunConfig, one_of

LATENCY = "latency"
"""The name of an axis that shows whichever percentile of the latency the reader has chosen."""

_USUAL = ("clients", "arrival_rate_rps", "replicas", "request_bytes", "batch_bytes_max", "window")
_NUMERIC = [key for key in SETTINGS if not isinstance(getattr(RunConfig(), key), str)]

NUMBERS = tuple(dict.fromkeys([*_USUAL, *_NUMERIC]))
"""The numeric settings, the commonly varied ones first."""


@theme.plot("Custom", "Each marker is one combination of settings.")
def scatter_plot(
    points: pd.DataFrame,
    x: Axis,
    y: Axis,
    *,
    along: str = "clients",
    facet: str = "",
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot `y` vs. `x`, with one line per curve.

    `points` is a nonempty result of `points.aggregate_repeats`. Lines connect them in the order
    of `along`. With `facet`, each value of that setting has its own column of panels.
    """
    layout = place_settings(points, context, View(columns=facet), x=along)
    return lines(f"{y.name} vs. {x.name}", layout, [Shown(y)], x=x)


@theme.plot(scatter_plot.title, scatter_plot.description)
def custom(
    points: pd.DataFrame,
    x: str = "",
    y: str = THROUGHPUT,
    percentile: str = "p99",
    facet: str = "",
    *,
    view: View = AUTOMATIC,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot a measure or a numeric setting `y` vs. a measure or a setting `x`.

    `facet` is another name for the columns of the view. Raises InputError for an unknown name.
    """
    percentile = view.percentile or percentile
    is_against_measure = x == LATENCY or x in MEASURES
    along = view.x if is_against_measure else view.x or x
    columns = view.columns or ("" if facet == along else facet)
    layout = place_settings(
        points, context, replace(view, x=along, columns=columns, percentile=percentile)
    )
    x_axis = axis_of(x, percentile) if is_against_measure else setting_axis(layout)
    y_axis = axis_of(y, percentile)
    return lines(f"{y_axis.name} vs. {x_axis.name}", layout, [Shown(y_axis)], x=x_axis)


def axis_of(key: str, percentile: str = "p99") -> Axis:
    """Return the axis of a measure, of a numeric setting, or of a percentile of the `LATENCY`."""
    if key == LATENCY:
        return latency_axis(percentile)
    if key not in MEASURES and key not in NUMBERS:
        advice = such_as(key, [LATENCY, *MEASURES, *NUMBERS])
        raise InputError(f"axis {key!r}: must be a measure or a numeric setting, {advice}")
    return Axis.of(key)


def latency_axis(percentile: str) -> Axis:
    """Return the axis of a key of `LATENCIES`. Raises InputError for another percentile."""
    if percentile not in LATENCIES:
        raise InputError(f"percentile {percentile!r}: {one_of(percentile, LATENCIES)}")
    return Axis.of(LATENCIES[percentile], f"Latency, {percentile} (ms)")


def label_by_folder(points: pd.DataFrame) -> pd.DataFrame:
    """Add the folder to the `case` of points or runs if there are several folders.

    Figures then give each folder its place, as they do for each case.
    """
    folders = points["folder"].unique().tolist()
    if len(folders) < 2:
        return points
    names = points["folder"].map(short_names(folders))
    has_case = points["case"] != ""
    return points.assign(case=names.mask(has_case, names + ", " + points["case"]))


def short_names(folders: Sequence[str]) -> dict[str, str]:
    """Return the display name of each folder: its last part, or the whole path if not unique."""
    last_parts = {folder: PurePosixPath(folder).name or folder for folder in folders}
    names = list(last_parts.values())
    return {
        folder: name if names.count(name) == 1 else folder for folder, name in last_parts.items()
    }
