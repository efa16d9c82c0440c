"""Turns measured points into Plotly's traces: lines and heat maps.

The protocol of a `Curve` selects its colour, and its `rank` the dashes and the marker.
"""

from collections.abc import Sequence
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.curves import Curve
from dashboards.figures.drawing.hover import curve_hovers, marker_attributes
from dashboards.figures.style import theme

CELLS_AXIS = {**theme.CATEGORY_AXIS, "showline": False}
"""An axis of a heat map. Its values grow by factors, so they are shown as categories."""

_CELLS = {"texttemplate": "%{text}", "hoverinfo": "text", "xgap": 2, "ygap": 2, "zmin": 0}

_CELL_OPACITY_MAX = 0.6
"""The opacity of the cell with the highest value. Text is still readable on it."""


def measured_line(curve: Curve, x: str, y: str, hovers: Sequence[str] = ()) -> dict[str, Any]:
    """Return the trace of a curve, with error bars if the table has intervals of `y`.

    `hovers` replace the usual labels of its points.
    """
    # A dict, because Plotly would validate a go.Scatter twice.
    rows = curve.rows
    texts = list(hovers) or curve_hovers(curve, y)
    return {
        "type": "scatter",
        "x": rows[x].tolist(),
        "y": rows[y].tolist(),
        "error_y": theme.interval(rows, y) if f"{y}_low" in rows else None,
        "mode": "lines+markers",
        "cliponaxis": False,
        "name": curve.name,
        "legendgroup": curve.name,
        "line": theme.line(curve.protocol, theme.dash(curve.rank)),
        "marker": theme.marker(curve.protocol, curve.rank),
        **marker_attributes(rows, texts),
    }


def step_line(curve: Curve, x: Any, y: Any, hover: str, *, is_first: bool) -> go.Scatter:
    """Return a line with steps, such as a distribution, in the style of a curve.

    `hover` is a template for Plotly. `is_first` says whether the line is in the first panel,
    because the legend shows each curve only once.
    """
    return go.Scatter(
        x=list(x),
        y=list(y),
        mode="lines",
        line=theme.line(curve.protocol, theme.dash(curve.rank)) | {"shape": "hv"},
        hovertemplate=hover,
        name=curve.name,
        legendgroup=curve.name,
        showlegend=is_first,
    )


def heat_map(protocol: str, cells: pd.DataFrame, x: str, y: str, **look: Any) -> go.Heatmap:
    """Return a heat map of points by the settings `x` and `y`, in the colour of a protocol.

    `cells` also has the columns `shade` (a number), `text` and `hover`. `look` has further
    attributes of the trace. The axes need `CELLS_AXIS`.
    """
    table = cells.assign(name=cells.index).pivot(index=y, columns=x)
    x_unit = " hosts" if x == "replicas" else ""
    colour_scale = [
        [0, theme.with_opacity(protocol, 0)],
        [1, theme.with_opacity(protocol, _CELL_OPACITY_MAX)],
    ]
    attributes = {**_CELLS, "colorscale": colour_scale, **look}
    return go.Heatmap(
        x=[f"{value:,}{x_unit}" for value in table["shade"].columns],
        y=[f"{value:,}" for value in table.index],
        z=table["shade"],
        text=table["text"].fillna(""),
        hovertext=table["hover"],
        customdata=table["name"].to_numpy(object).tolist(),
        **attributes,
    )
