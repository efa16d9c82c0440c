"""The parts that figures over time share: two columns of panels, their legends and their lines."""

from collections.abc import Mapping
from typing import Any

import numpy as np
import plotly.graph_objects as go

from dashboards.figures.style import theme
from dashboards.figures.time_series.event_marks import LABEL_LEVELS, LABEL_PIXELS

HEAD_PIXELS = 24 + LABEL_LEVELS * LABEL_PIXELS
"""Height above a panel for its name and the labels of events."""

_PLOT_PIXELS = 150
_TITLE_GAP_PIXELS = 8
_FOOT_PIXELS = 64
_DOT_PIXELS = 4


def two_columns(title: str, rows: int, *, gap_pixels: int, spacing: float) -> go.Figure:
    """Return a figure with two columns of panels that share their time axis.

    `gap_pixels` lie between the rows, and the share `spacing` of the width between the columns.
    """
    pixels = rows * (_PLOT_PIXELS + gap_pixels) - gap_pixels
    figure = theme.panels(
        title,
        rows=rows,
        cols=2,
        shared_xaxes="all",
        horizontal_spacing=spacing,
        vertical_spacing=gap_pixels / pixels,
    )
    top = HEAD_PIXELS + theme.TITLE_PIXELS + _TITLE_GAP_PIXELS
    margin = {"t": top, "b": _FOOT_PIXELS}
    return figure.update_layout(height=pixels + top + _FOOT_PIXELS, margin=margin)


def legend_above(figure: go.Figure, row: int, column: int) -> dict[str, Any]:
    """Return a horizontal legend above a panel. It is aligned with the panel's outer edge."""
    x_axis, y_axis = figure.get_subplot(row, column)
    (left, right), (_, top) = x_axis.domain, y_axis.domain
    return {
        "x": left if column == 1 else right,
        "xanchor": "left" if column == 1 else "right",
        "y": top,
        "yref": "paper",  # On a phone, the template places legends in the container.
        "yanchor": "bottom",
        "orientation": "h",
        "font": {"size": 11},
        "bgcolor": theme.CLEAR,
    }


def line_over_time(x: Any, y: Any, name: str, look: Mapping[str, Any]) -> go.Scatter:
    """Return a line whose hover label has its name, the time and the value."""
    hover = f"{name}, %{{x:.2f}} s: %{{y:,.3~r}}<extra></extra>"
    # Plotly is slow to convert pandas' types. Lists stay, because a browser can extend only those.
    x, y = (each if isinstance(each, list) else np.asarray(each) for each in (x, y))
    return go.Scatter(x=x, y=y, name=name, line=look, hovertemplate=hover, **line_with_gaps(y))


def line_with_gaps(y: Any) -> dict[str, Any]:
    """Return a line's style. An isolated value between two gaps gets a dot."""
    is_known = np.pad(np.isfinite(np.asarray(y, dtype=float)), 1)
    is_alone = is_known[1:-1] & ~is_known[:-2] & ~is_known[2:]
    if not is_alone.any():
        return {"mode": "lines"}
    dots = {"size": _DOT_PIXELS, "opacity": is_alone.astype(int).tolist(), "line": {"width": 0}}
    return {"mode": "lines+markers", "marker": dots}
