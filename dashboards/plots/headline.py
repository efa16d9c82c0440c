"""Plots the two figures that illustrate the main finding, in the dashboard and in reports.

`throughput` draws the points of a sweep. `host_usage` draws bars of how busy the leader and the
other hosts were in one `Comparison` of protocols.
"""

from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
import pandas as pd
import plotly.graph_objects as go
from numpy.typing import NDArray

from dashboards.findings import Comparison, HostLoad
from dashboards.plots.curves import Curve
from dashboards.plots.grid import with_printed_values
from dashboards.plots.layout import AUTOMATIC, Layout, View, place_settings
from dashboards.plots.peak_marks import throughput_bars, throughput_lines
from dashboards.style import setting_labels, theme
from dashboards.style.markup import plain_text
from experiments.results.comparison.dimensions import letters, repeats_protocol
from experiments.results.comparison.variation import KEYS, LOADS
from experiments.results.estimates.intervals import interval
from experiments.results.estimates.peaks import AT
from experiments.results.estimates.points import varying_settings
from experiments.results.measures import THROUGHPUT
from experiments.results.rows import Point, as_point, cell
from experiments.suite import AUTO

_HEIGHT_PIXELS = 330
_PANEL_PIXELS = 220
_LINE_PIXELS = 19
"""Height of a line of text beside the end of a line."""
_CHARACTER_PIXELS = 9
"""Approximate width of a character in the bold label of a line."""
_ROOM_FOR_NUMBERS = 1.35
_ROOM_FOR_RESOURCES = 1.6
"""The length of the axis relative to the longest bar. Labels that name a resource need more."""
_WITHOUT_SCALE = {"showticklabels": False, "showgrid": False, "showline": False, "ticks": ""}


@theme.plot("Throughput", "Each colour is a protocol. Higher is better.")
def throughput(
    comparison: Comparison | None, points: pd.DataFrame | None = None, view: View = AUTOMATIC
) -> go.Figure:
    """Plot the throughput of `points` or, without them, of the curves of a comparison.

    Settings that only have room for a printed value get that of the comparison.
    """
    notes = []
    if points is None:
        assert comparison, "there must be a comparison or points"
        layout = _layout_of_curves(comparison, view)
        notes.append(plain_text(comparison.curves[0].settings))
    else:
        layout = place_settings(points, view)
        if comparison and not view.where and layout.printed:
            keys = [each.setting for each in layout.printed if AUTO not in each.values]
            where = {key: cell(comparison.faster, key) for key in keys}
            layout = place_settings(points, replace(view, x=layout.x, where=where))
    has_lines = any(len(curve.records) > 1 for panel in layout.panels for curve in panel.curves)
    is_single = len(layout.panels) == 1
    if not (layout.is_x_numeric and has_lines):
        height = _PANEL_PIXELS if is_single else 0
        return throughput_bars(throughput.title, layout, notes, panel_height=height)
    if not is_single or view.log_y:
        return throughput_lines(throughput.title, layout, notes)
    return _labelled_lines(layout, notes)


def _layout_of_curves(comparison: Comparison, view: View) -> Layout:
    """Return the layout of compared curves. The best settings of a search change along them."""
    rows = pd.concat([curve.rows for curve in comparison.curves])
    keys = [key for key in KEYS if key in rows and key != comparison.along]
    tuned = {key for curve in comparison.curves for key in varying_settings(curve.rows, keys)}
    return place_settings(rows, view, x=comparison.along, pooled=sorted(tuned - {"peak_role"}))


def _labelled_lines(layout: Layout, notes: Sequence[str]) -> go.Figure:
    """Plot a single panel with the name and the throughput of each curve beside its line."""
    curves = sorted(layout.panels[0].curves, key=lambda curve: curve.records[-1][THROUGHPUT])
    last_rates = np.array([curve.records[-1][THROUGHPUT] for curve in curves])
    texts = [_end_text(curve, layout.x) for curve in curves]
    lines_per_label = 2 + max(text.count("<br>") for text in texts)  # The name has a line, too.
    label_pixels = _LINE_PIXELS * lines_per_label
    plot_pixels = max(_PANEL_PIXELS, label_pixels * len(curves))
    figure = throughput_lines(
        throughput.title, layout, notes, panel_height=plot_pixels, showlegend=False
    )
    # With an automatic range, Plotly would change the scale to make room for the labels.
    top = 1.1 * layout.points["throughput_rps_high"].max() or 1.0
    longest_name = max(len(plain_text(curve.name)) for curve in curves)
    margin = {"l": 56, "r": max(130, _CHARACTER_PIXELS * longest_name + 36)}
    figure.update_layout(yaxis_range=[0, top], margin=margin)
    ends_pixels = plot_pixels * last_rates / top
    shifts = _spread_labels(ends_pixels, label_pixels, plot_pixels) - ends_pixels
    for curve, last_rate, text, shift in zip(curves, last_rates, texts, shifts, strict=True):
        # Text in the colours of protocols would be hard to read on dark paper.
        dot = (
            f'<span style="color: {theme.colour(curve.protocol)}">{theme.glyph(curve.rank)}</span>'
        )
        figure.add_annotation(
            text=f"{dot} <b>{curve.name}</b><br>{text}",
            name=theme.SCREEN_ONLY,
            font={"size": 14},
            x=1.02,
            xref="paper",
            xanchor="left",
            y=last_rate,
            yshift=shift,
            align="left",
            showarrow=False,
        )
    return figure


def _end_text(curve: Curve, along: str) -> str:
    """Return the highest throughput of a curve along the load, or else its last one."""
    if along not in LOADS:
        return theme.measured_in_lines(curve.records[-1], THROUGHPUT)
    # The role `AT` marks the peak that a search has found. Lower loads exceed it only by noise.
    highest = max(curve.records, key=lambda point: (point["peak_role"] == AT, point[THROUGHPUT]))
    return f"up to {theme.measured_in_lines(highest, THROUGHPUT)}"


def _spread_labels(
    wanted_pixels: NDArray[np.float64], label_pixels: int, top_pixels: int
) -> NDArray[np.float64]:
    """Return heights for labels that are near the wanted ones, which ascend, but do not overlap.

    Each label moves up until it is clear of the one below, as far as those above have room.
    """
    # The labels are clear of each other if their offsets from a tight stack never decrease.
    stacked = label_pixels * np.arange(len(wanted_pixels))
    offsets = np.maximum.accumulate(wanted_pixels - stacked)
    offset_max = top_pixels - stacked[-1]
    heights: NDArray[np.float64] = stacked + np.minimum(offsets, offset_max)
    return heights


@theme.plot(
    "Load on each host",
    "The leader and the other hosts each show their busiest resource.",
)
def host_usage(load: HostLoad, settings: str = "") -> go.Figure:
    """Plot the usage of the leader's host and of the others in the compared runs.

    `settings` is printed, and says which runs of the sweep these are: see `compared_settings`.
    """
    hosts = load.hosts
    rows = hosts.to_dict("records")
    with_leader = {row["protocol"] for row in rows if row["leads"]}
    names = [_bar_name(row, with_leader) for row in rows]
    if load.unit:
        unit = load.unit
        texts = [theme.measured_in_lines(as_point(row), "used", unit) for row in rows]
        longest_bar = max(0.0, hosts["used"].max())
    else:
        unit = "% of capacity"
        texts = [_format_percent(row) for row in rows]
        longest_bar = max(100.0, hosts["used"].max())
    room = _ROOM_FOR_NUMBERS
    if hosts["resource"].nunique() > 1:
        texts = [f"{text} of {row['resource']}" for text, row in zip(texts, rows, strict=True)]
        room = _ROOM_FOR_RESOURCES
    title = f"{load.resource[:1].upper()}{load.resource[1:]} ({unit})"
    figure = theme.figure(
        host_usage.title,
        height=_HEIGHT_PIXELS,
        showlegend=False,
        margin={"l": 10, "r": 10, "b": 48},
        xaxis={"title": {"text": title}, "range": [0, room * longest_bar], **_WITHOUT_SCALE},
        yaxis={**theme.categories(pd.Series(names)), "autorange": "reversed", "ticksuffix": "  "},
    )
    return (
        with_printed_values(figure, settings)
        .update_yaxes(showline=False)
        .add_bar(
            x=hosts["used"],
            y=names,
            orientation="h",
            text=texts,
            textposition="outside",
            constraintext="none",
            cliponaxis=False,
            marker={"color": [theme.colour(protocol) for protocol in hosts["protocol"]]},
            hoverinfo="skip",
        )
    )


def compared_settings(comparison: Comparison, points: pd.DataFrame) -> str:
    """Return the values that the two compared points have of each setting that varies."""
    layout = place_settings(points, x="", directions=[])
    pair = comparison.slower, comparison.faster
    phrases = []
    for key in (*layout.in_legend, *(each.setting for each in layout.printed)):
        texts = [setting_labels.phrase(key, cell(p, key), [p["service"]]) for p in pair]
        if texts[0] == texts[1]:
            phrases.append(texts[0])
        else:
            phrases += map(_of_protocol, pair, texts)
    return "; ".join(filter(None, [*phrases, layout.tuning]))


def _of_protocol(point: Point, setting: str) -> str:
    """Return a setting in words with the protocol of its point, or "" if it adds nothing."""
    name = theme.short_name(point["protocol"])
    if repeats_protocol(setting, point["protocol"]):
        return ""
    return setting if letters(name) in letters(setting) else f"{name} with {setting}"


def _format_percent(row: Mapping[Any, Any]) -> str:
    """Return how much of a host is used, in whole percent, with its interval over repeats."""
    value, low, high = (f"{percent:.0f}" for percent in interval(as_point(row), "used"))
    return f"{value}%" if low == value == high else f"{value}%<br>({low}\N{EN DASH}{high})"


def _bar_name(row: Mapping[Hashable, Any], with_leader: Collection[str]) -> str:
    """Name the protocol and the hosts of a bar. `with_leader` are protocols with one leader."""
    protocol = theme.label(str(row["protocol"]))
    if row["leads"]:
        return f"{protocol}, <b>leader</b>"
    if row["protocol"] in with_leader:
        return f"{protocol}, other hosts"
    return f"{protocol}, all hosts"
