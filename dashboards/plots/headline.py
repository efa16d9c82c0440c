"""Plots the figures at the top of the first page and of reports: throughput and host usage."""

import math
from collections.abc import Mapping
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.findings import LOADS, VARIED, Comparison, HostLoad, compared_point
from dashboards.plots.curves import measured_line
from dashboards.style import theme
from experiments.results.statistics import interval

_HEIGHT_PIXELS = 330
_PLOT_PIXELS = 200
"""Approximate height of the highest point above the axis."""
_LINE_PIXELS = 19
"""Height of a line of text beside the end of a line."""
_CHARACTER_PIXELS = 9
"""Approximate width of a character in the bold label of a line."""


@theme.plot(
    "Requests answered per second",
    "Each line is a protocol. It becomes flat when a resource is saturated.",
)
def throughput(comparison: Comparison) -> go.Figure:
    """Plot the throughput of each protocol, with its name at the end of the line."""
    along = comparison.along
    values = pd.concat([curve.rows[along] for curve in comparison.curves])
    title = VARIED[along].capitalize()
    if along in LOADS:
        axis = theme.log_axis(title, values)
    else:
        axis = {"title": {"text": title}, "tickvals": sorted(values.unique())}
    longest = max(len(theme.protocol_name(curve.protocol)) for curve in comparison.curves)
    figure = theme.figure(
        throughput.title,
        height=_HEIGHT_PIXELS,
        showlegend=False,
        margin={"l": 56, "r": max(130, _CHARACTER_PIXELS * longest + 36), "b": 48},
        xaxis=axis,
        yaxis=theme.linear_axis(""),
    )
    _label_ends(figure, comparison)
    for curve in comparison.curves:
        line = {"color": theme.colour(curve.protocol), "width": 3}
        look = {"name": theme.label(curve.protocol), "line": line, "marker": {"size": 8}}
        figure.add_trace(measured_line(curve, along, "throughput_rps") | look)
    return figure


def _label_ends(figure: go.Figure, comparison: Comparison) -> None:
    """Add the name and throughput of each protocol beside its line, without overlaps."""
    along = comparison.along
    top = max(curve.rows["throughput_rps"].max() for curve in comparison.curves)
    free_from = -math.inf  # In pixels above the axis.
    for curve in sorted(comparison.curves, key=lambda curve: curve.rows["throughput_rps"].iloc[-1]):
        end = float(curve.rows["throughput_rps"].iloc[-1])
        at = _PLOT_PIXELS * end / top
        shift = max(0.0, free_from - at)
        reached = theme.measured_in_lines(compared_point(curve, along), "throughput_rps")
        words = f"up to {reached}" if along in LOADS else reached
        free_from = at + shift + _LINE_PIXELS * (2 + words.count("<br>"))
        # Text in the colours of protocols would be hard to read on dark paper.
        dot = f'<span style="color: {theme.colour(curve.protocol)}">\N{BLACK CIRCLE}</span>'
        figure.add_annotation(
            text=f"{dot} <b>{theme.label(curve.protocol)}</b><br>{words}",
            font={"size": 14},
            x=1.02,
            xref="paper",
            xanchor="left",
            y=end,
            yshift=shift,
            align="left",
            showarrow=False,
        )


@theme.plot(
    "How busy each host is",
    "Equal bars mean that the work is spread over the hosts.",
)
def host_usage(load: HostLoad) -> go.Figure:
    """Plot the usage of the leader's host and of the others in the compared runs."""
    hosts = load.hosts
    rows = hosts.to_dict("records")
    names = [
        f"{theme.label(str(row['protocol']))}, {'<b>leader</b>' if row['leads'] else 'other hosts'}"
        for row in rows
    ]
    texts = [
        theme.measured_in_lines(row, "used", load.unit) if load.unit else _share(row)
        for row in rows
    ]
    widest = max(0.0 if load.unit else 100.0, hosts["used"].max())
    figure = theme.figure(
        f"{host_usage.title}: {load.resource}",
        height=_HEIGHT_PIXELS,
        showlegend=False,
        margin={"l": 10, "r": 90, "b": 20},
        xaxis={"visible": False, "range": [0, widest]},
        yaxis={
            "autorange": "reversed",
            "showgrid": False,
            "showline": False,
            "ticks": "",
            "ticksuffix": "  ",
        },
    )
    return figure.add_bar(
        x=hosts["used"],
        y=names,
        orientation="h",
        text=texts,
        textposition="outside",
        cliponaxis=False,
        marker={"color": [theme.colour(each) for each in hosts["protocol"]]},
        hoverinfo="skip",
    )


def _share(row: Mapping[Any, Any]) -> str:
    """Return how much of a host is used, in whole percent, with its interval over repeats."""
    value, low, high = (f"{each:.0f}" for each in interval(row, "used"))
    return f"{value}%" if low == value == high else f"{value}%<br>({low}\N{EN DASH}{high})"
