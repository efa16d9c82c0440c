"""Draws points as bars in groups, with a bar for each protocol and a number above each bar.

The error bar of a measure comes from the columns with the suffixes `_low` and `_high`. The column
`group` names the group of each bar, as HTML.
"""

from collections.abc import Iterator, Sequence
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.curves import number_duplicates
from dashboards.figures.drawing.hover import hover_text, marker_attributes
from dashboards.figures.style import theme
from experiments.analysis import Estimate
from experiments.schema import Point, cell, points_in, with_variants
from experiments.text import figure_text, number_text, shorten_apart

ROOM_FOR_LABELS = 1.15
"""The axis height relative to the highest error bar."""

_GROUP_NAME_MAX = 36
"""Longer names of groups are shortened to this many characters."""


def group_names(names: pd.Series[str]) -> pd.Series[str]:
    """Shorten and escape users' texts for the column `group`. Different texts stay different."""
    distinct = names.unique()
    labels = [figure_text(name) or "none" for name in shorten_apart(distinct, _GROUP_NAME_MAX)]
    return names.map(dict(zip(distinct, number_duplicates(labels), strict=True)))


def grouped_bars(bars: pd.DataFrame, measure: str) -> Iterator[go.Bar | go.Scatter]:
    """Yield the bars of each protocol and their `bar_labels`, for a figure with `groups_layout`."""
    for protocol, rows in with_variants(bars).groupby("protocol"):
        name = theme.label(str(protocol))
        hovers = [
            hover_text(f"{name}, {cell(row, 'group').replace('<br>', ', ')}", row, measure=measure)
            for row in points_in(rows)
        ]
        protocol_attributes = {"name": name, "legendgroup": name, "offsetgroup": name}
        colour = theme.colour(str(protocol))
        yield measured_bars(rows, measure, hovers).update(protocol_attributes, marker_color=colour)
        yield bar_labels(rows, measure).update(protocol_attributes)


def measured_bars(
    bars: pd.DataFrame, measure: str, hovers: Sequence[str], *, is_horizontal: bool = False
) -> go.Bar:
    """Return a bar with its error bar for each point, at the name of its group."""
    values, groups = bars[measure].to_numpy(), bars["group"].to_numpy()
    errors = theme.interval(bars, measure)
    attributes = marker_attributes(bars, hovers)
    are_upper_bounds = [Estimate.of(point, measure).may_be_lower for point in points_in(bars)]
    if any(are_upper_bounds):
        attributes["marker_pattern"] = theme.hatching(are_upper_bounds)
    if is_horizontal:
        return go.Bar(x=values, y=groups, error_x=errors, orientation="h", **attributes)
    return go.Bar(x=groups, y=values, error_y=errors, **attributes)


def bar_labels(bars: pd.DataFrame, measure: str) -> go.Scatter:
    """Return a label above each error bar: the column `number` if there is one, else the median."""
    return go.Scatter(
        x=bars["group"],
        y=bars[f"{measure}_high"].fillna(0.0),
        mode="text",
        text=[row.get("number") or bar_number(row, measure) for row in points_in(bars)],
        textposition="top center",
        textfont={"size": 12},
        showlegend=False,
        hoverinfo="skip",
    )


def bar_number(point: Point, measure: str) -> str:
    """Return the label of a bar: its median, with the mark of a bound."""
    return number_text(Estimate.of(point, measure))


def groups_layout(bars: pd.DataFrame) -> dict[str, Any]:
    """Return the layout that puts the bars of a group side by side, each below its label."""
    return {"xaxis": theme.categories(bars["group"]), "barmode": "group", "scattermode": "group"}


def measure_axis(
    bars: pd.DataFrame, measure: str, title: str, ticks: str = theme.SI_TICKS
) -> dict[str, Any]:
    """Return the y axis, with space for labels. `title` ends with the unit in parentheses."""
    top = ROOM_FOR_LABELS * float(bars[f"{measure}_high"].max())
    return theme.linear_axis(title, ticks) | {"range": [0, top]}
