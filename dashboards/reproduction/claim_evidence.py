"""Draws the measurements by which a claim of a published paper was checked.

The `Evidence` of a claim has several series of values, which become lines or bars, and a `Mark` at
the claimed value or range. Each value has a `bound`: "exact", or text such as "at least" if a run
did not reach its peak throughput. `bound_marks` decides how those look.
"""

import math
from collections.abc import Sequence
from itertools import pairwise
from typing import Any

import plotly.graph_objects as go

from dashboards.figures.drawing import bound_marks
from dashboards.figures.style import theme
from experiments.reproduction.claim import estimates_of
from experiments.storage.claim_evidence import Evidence, Mark, Series
from experiments.text import figure_text, format_significant

HEIGHT_PIXELS = 300

_LABEL_SHARE = 1 / 6
"""The share of the horizontal axis that a label may need."""

_SECONDARY_SHADE = -0.4
_MARGIN = {"l": 8, "r": 16, "t": 20 + theme.TITLE_PIXELS, "b": 8}


def draw_evidence(evidence: Evidence) -> go.Figure:
    """Return the figure of a claim, in the size of a card."""
    figure = theme.figure(
        "",
        height=HEIGHT_PIXELS,
        margin=_MARGIN,
        xaxis=_x_axis(evidence),
        yaxis=_y_axis(evidence),
        showlegend=True,
        legend=theme.LEGEND_BELOW | {"font": {"size": 12}},
    )
    for rank, series in enumerate(evidence.series):
        figure.add_trace(_bars(series) if evidence.kind == "bars" else _line(series, rank))
    bounds = {bound for series in evidence.series for bound in series.bounds}
    for entry, _ in bound_marks.explanations(bounds, has_bars=evidence.kind == "bars"):
        figure.add_trace(entry)
    _add_mark(figure, evidence)
    return figure.update_layout(xaxis_title_font_size=12, yaxis_title_font_size=12)


def _line(series: Series, rank: int) -> go.Scatter:
    marker: dict[str, Any] = {"color": theme.colour(series.protocol), "size": 8}
    line = theme.line(series.protocol)
    if series.is_secondary:
        marker["size"] = 5
        line |= {"dash": "dash" if rank % 2 == 0 else "dot", "width": 1.2}
    marker["symbol"] = [bound_marks.symbol("circle", bound) for bound in series.bounds]
    return go.Scatter(
        mode="lines+markers",
        line=line,
        marker=marker,
        cliponaxis=False,
        **_trace_attributes(series),
    )


def _bars(series: Series) -> go.Bar:
    colour = theme.shade(series.protocol, _SECONDARY_SHADE if series.is_secondary else 0)
    marker = bound_marks.bar_marker(series.bounds) | {"color": colour}
    values = _trace_attributes(series) | {"x": [_format_x(x) for x in series.x]}
    return go.Bar(marker=marker, **values)


def _trace_attributes(series: Series) -> dict[str, Any]:
    """Return the coordinates, the name and the hover labels of a series, for a line or for bars."""
    name = figure_text(series.name)
    hovers = []
    for x, y, bound in zip(series.x, series.y, series.bounds, strict=False):
        prefix = "" if bound == "exact" else f"{bound} "
        number = format_significant(y)
        hovers.append(f"<b>{name}</b><br>{_format_x(x)}: {prefix}{number}")
    labels = {"name": name, "hovertext": hovers, "hoverinfo": "text"}
    return {"x": series.x, "y": series.y, "error_y": _error_bars(series), **labels}


def drawn_intervals(series: Series) -> list[tuple[float, float]]:
    """Return the ends of each value's error bar. As in tables, a lower bound has none."""
    return [
        (each.value, each.value) if each.may_be_higher else (each.low, each.high)
        for each in estimates_of(series)
    ]


def _error_bars(series: Series) -> dict[str, Any] | None:
    if not series.intervals:
        return None
    ends = list(zip(series.y, drawn_intervals(series), strict=True))
    return {
        "array": [high - y for y, (_, high) in ends],
        "arrayminus": [y - low for y, (low, _) in ends],
        "visible": True,
        "thickness": 1.2,
        "width": 4,
    }


def _format_x(x: float | str) -> str:
    return figure_text(x) if isinstance(x, str) else f"{x:,.0f}"


def _x_axis(evidence: Evidence) -> dict[str, Any]:
    title = figure_text(evidence.x_title)
    if evidence.kind == "bars":
        return {**theme.CATEGORY_AXIS, "title": {"text": title}}
    x_values = {x for series in evidence.series for x in series.x}
    numbers = sorted(x for x in x_values if not isinstance(x, str))
    if evidence.is_x_log:
        return theme.log_axis(title, numbers)
    axis = theme.linear_axis(title)
    if _have_room_for_labels(numbers):
        axis |= {"tickvals": numbers, "rangemode": "normal"}
    return axis


def _have_room_for_labels(ascending: Sequence[float]) -> bool:
    """Return whether values are far enough apart on a linear axis for a label at each."""
    return all(
        higher - lower >= _LABEL_SHARE * (ascending[-1] - ascending[0])
        for lower, higher in pairwise(ascending)
    )


def _y_axis(evidence: Evidence) -> dict[str, Any]:
    title = figure_text(evidence.y_title)
    values = [value for series in evidence.series for value in series.y]
    ticks = theme.SI_TICKS if max(values, default=0) >= 10_000 else theme.PLAIN_TICKS
    if evidence.is_y_log:
        return theme.log_axis(title, [value for value in values if value > 0], ticks)
    return theme.linear_axis(title, ticks)


def _add_mark(figure: go.Figure, evidence: Evidence) -> None:
    """Mark the claimed value with a line across the figure, or a claimed range with a band."""
    mark = evidence.mark
    end = mark.value if mark.until is None else mark.until
    if mark.axis == "x":
        extent = {"x0": mark.value, "x1": end, "y0": 0, "y1": 1, "yref": "y domain"}
    else:
        extent = {"y0": mark.value, "y1": end, "x0": 0, "x1": 1, "xref": "x domain"}
    if mark.until is None:
        figure.add_shape(type="line", line={"color": theme.MUTED, "dash": "dash"}, **extent)
    else:
        band = {"fillcolor": theme.NEUTRAL_BACKGROUND, "line_width": 0, "layer": "below"}
        figure.add_shape(type="rect", **band, **extent)
    is_log = evidence.is_x_log if mark.axis == "x" else evidence.is_y_log
    figure.add_annotation(_mark_label(mark, is_log=is_log))


def _mark_label(mark: Mark, *, is_log: bool) -> dict[str, Any]:
    end = mark.value if mark.until is None else mark.until
    if is_log and end > 0:
        end = math.log10(end)  # Plotly places annotations, unlike shapes, by the exponent.
    label = {"text": figure_text(mark.label), "showarrow": False, "font": {"size": 12}}
    if mark.axis == "x":
        return label | {
            "x": end,
            "xanchor": "right",
            "y": 1,
            "yref": "y domain",
            "yanchor": "bottom",
        }
    return label | {"y": end, "yanchor": "bottom", "x": 0, "xref": "x domain", "xanchor": "left"}
