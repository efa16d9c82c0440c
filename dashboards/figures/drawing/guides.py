"""Traces that are reading aids, not data: guide lines, marks and legend entries."""

from collections.abc import Iterable, Mapping
from typing import Any

import plotly.graph_objects as go

from dashboards.figures.style import theme

_MODES = {"line": "lines", "marker": "markers"}
"""The mode of a scatter trace that draws each of these attributes."""


def guide(x: Iterable[Any], y: Iterable[Any], name: str, **look: Mapping[str, Any]) -> go.Scatter:
    """Return a trace without hover labels, which is grey unless `look` sets its colour.

    `look` has Plotly's attributes `line`, `marker` or both. Only what it names is drawn.
    """
    mode = "+".join(_MODES[part] for part in look)
    styles = {part: {"color": theme.MUTED, **style} for part, style in look.items()}
    return go.Scatter(x=list(x), y=list(y), name=name, mode=mode, hoverinfo="skip", **styles)


def shaded_area(x: Iterable[Any], y: Iterable[Any], name: str) -> go.Scatter:
    """Return a pale grey polygon with these corners."""
    outline = guide(x, y, name, line={"width": 0})
    return outline.update(fill="toself", fillcolor=theme.NEUTRAL_BACKGROUND)


def halo(x: float | None, y: float | None, colour: str, name: str = "") -> go.Scatter:
    """Return a pale disc that marks a point. Add it before the data, so that it covers none."""
    disc = guide([x], [y], name, marker={"color": colour, "opacity": 0.3, "size": 18})
    return disc.update(cliponaxis=False)


def legend_entry(name: str, **look: Mapping[str, Any]) -> go.Scatter:
    """Return a trace without points, which only adds an entry to the legend.

    `look` is as for `guide`.
    """
    return guide([None], [None], name, **look)
