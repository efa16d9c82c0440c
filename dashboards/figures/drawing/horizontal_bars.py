"""Axes and end labels for panels of stacked horizontal bars."""

from collections.abc import Iterable, Sequence

import numpy as np
import pandas as pd

from dashboards.figures.drawing.facets import can_share
from dashboards.figures.drawing.grid import Json, Subplot
from dashboards.figures.style import theme

_ROOM_FOR_LABELS = 1.25
"""The axis length relative to the longest bar."""


def name_axis(names: Iterable[str]) -> Json:
    """Return a y axis that lists the bars from top to bottom. The names are HTML."""
    axis = theme.categories(pd.Series(list(names), dtype=object))
    count = max(len(axis["categoryarray"]), 1)
    return axis | {"range": [count - 0.4, -0.6], "ticklabelstandoff": 6, "showline": False}


def length_axis(title: str, longest: float) -> Json:
    """Return an x axis with room for a label after the longest bar."""
    end = _ROOM_FOR_LABELS * longest if longest > 0 else 1.0
    look = {"range": [0, end], "nticks": 6, "tickangle": 0, "showgrid": False}
    return theme.linear_axis(title, theme.PLAIN_TICKS) | look


def end_labels(names: Iterable[str], ends: Iterable[float], texts: Iterable[str]) -> Json:
    """Return a trace that prints a text after each bar."""
    return {
        "type": "scatter",
        "mode": "text",
        "x": list(ends),
        "y": list(names),
        "text": [f"\N{NO-BREAK SPACE}{text}" for text in texts],
        "textposition": "middle right",
        "cliponaxis": False,
        "hoverinfo": "skip",
        "showlegend": False,
    }


def share_length_axis(subplots: Sequence[Subplot]) -> None:
    """Give the subplots one x range, unless that would make some bars too short to read."""
    ends = [subplot.x["range"][1] for subplot in subplots if subplot.traces]
    if ends and can_share([np.array([end]) for end in ends]):
        for subplot in subplots:
            subplot.x["range"] = [0, max(ends)]
