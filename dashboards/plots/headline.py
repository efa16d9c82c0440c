"""Plots the figures at the top of the first page and of reports: throughput and host usage."""

from collections.abc import Collection, Hashable, Mapping
from typing import Any

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.findings import LOADS, VARIED, Comparison, HostLoad, compared_point
from dashboards.plots.curves import measured_line
from dashboards.style import theme
from experiments.results.measures import MEASURES, THROUGHPUT
from experiments.results.statistics import interval

_HEIGHT_PIXELS = 330
_FRAME_PIXELS = 120
"""Approximate height of the title and of the horizontal axis."""
_LINE_PIXELS = 19
"""Height of a line of text beside the end of a line."""
_CHARACTER_PIXELS = 9
"""Approximate width of a character in the bold label of a line."""
_ROOM_FOR_NUMBERS = 1.35
_ROOM_FOR_RESOURCES = 1.6
_WITHOUT_SCALE = {"showticklabels": False, "showgrid": False, "showline": False, "ticks": ""}


@theme.plot("Throughput", "Each line is a protocol. It flattens when a resource is saturated.")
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
        showlegend=False,
        margin={"l": 56, "r": max(130, _CHARACTER_PIXELS * longest + 36), "b": 48},
        xaxis=axis,
        yaxis=theme.linear_axis(MEASURES[THROUGHPUT].title),
    )
    _label_ends(figure, comparison)
    for curve in comparison.curves:
        line = {"color": theme.colour(curve.protocol), "width": 3}
        look = {"name": theme.label(curve.protocol), "line": line, "marker": {"size": 8}}
        figure.add_trace(measured_line(curve, along, "throughput_rps") | look)
    return figure


def _label_ends(figure: go.Figure, comparison: Comparison) -> None:
    """Add the name and throughput of each protocol beside its line, and set the height for them."""
    along = comparison.along
    curves = sorted(comparison.curves, key=lambda curve: curve.rows["throughput_rps"].iloc[-1])
    ends = np.array([curve.rows["throughput_rps"].iloc[-1] for curve in curves])
    texts = [
        theme.measured_in_lines(compared_point(each, along), "throughput_rps") for each in curves
    ]
    label = _LINE_PIXELS * (2 + max(text.count("<br>") for text in texts))
    pixels = max(_HEIGHT_PIXELS - _FRAME_PIXELS, label * len(curves))
    # With an automatic range, Plotly would change the scale to make room for the labels.
    top = 1.1 * max(curve.rows["throughput_rps_high"].max() for curve in curves)
    figure.update_layout(height=pixels + _FRAME_PIXELS, yaxis_range=[0, top])
    wanted, steps = pixels * ends / top, label * np.arange(len(curves))
    # Each label moves up until it is clear of the one below, as far as those above have room.
    places = steps + np.minimum(np.maximum.accumulate(wanted - steps), pixels - steps[-1])
    for curve, end, reached, shift in zip(curves, ends, texts, places - wanted, strict=True):
        words = f"up to {reached}" if along in LOADS else reached
        # Text in the colours of protocols would be hard to read on dark paper.
        dot = f'<span style="color: {theme.colour(curve.protocol)}">\N{BLACK CIRCLE}</span>'
        figure.add_annotation(
            text=f"{dot} <b>{theme.label(curve.protocol)}</b><br>{words}",
            name=theme.SCREEN_ONLY,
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
    "Load on each host",
    "Each protocol shows its busiest resource. Equal bars mean that its load is balanced.",
)
def host_usage(load: HostLoad) -> go.Figure:
    """Plot the usage of the leader's host and of the others in the compared runs."""
    hosts = load.hosts
    rows = hosts.to_dict("records")
    led = {row["protocol"] for row in rows if row["leads"]}
    names = [f"{theme.label(str(row['protocol']))}, {_whose(row, led)}" for row in rows]
    texts = [
        theme.measured_in_lines(row, "used", load.unit) if load.unit else _share(row)
        for row in rows
    ]
    room = _ROOM_FOR_NUMBERS
    if hosts["resource"].nunique() > 1:
        texts = [f"{text} of {row['resource']}" for text, row in zip(texts, rows, strict=True)]
        room = _ROOM_FOR_RESOURCES
    resource = f"{load.resource[:1].upper()}{load.resource[1:]} ({load.unit or '% of capacity'})"
    widest = max(0.0 if load.unit else 100.0, hosts["used"].max())
    figure = theme.figure(
        host_usage.title,
        height=_HEIGHT_PIXELS,
        showlegend=False,
        margin={"l": 10, "r": 10, "b": 48},
        xaxis={"title": {"text": resource}, "range": [0, room * widest], **_WITHOUT_SCALE},
        yaxis={**theme.categories(pd.Series(names)), "autorange": "reversed", "ticksuffix": "  "},
    )
    return figure.update_yaxes(showline=False).add_bar(
        x=hosts["used"],
        y=names,
        orientation="h",
        text=texts,
        textposition="outside",
        constraintext="none",
        cliponaxis=False,
        marker={"color": [theme.colour(each) for each in hosts["protocol"]]},
        hoverinfo="skip",
    )


def _share(row: Mapping[Any, Any]) -> str:
    """Return how much of a host is used, in whole percent, with its interval over repeats."""
    value, low, high = (f"{each:.0f}" for each in interval(row, "used"))
    return f"{value}%" if low == value == high else f"{value}%<br>({low}\N{EN DASH}{high})"


def _whose(row: Mapping[Hashable, Any], led: Collection[str]) -> str:
    """Return which hosts a bar stands for. `led` are the protocols with a single leader."""
    if row["leads"]:
        return "<b>leader</b>"
    return "other hosts" if row["protocol"] in led else "all hosts"
