"""Plots the effect of settings: batches, windows, pipelining, piggybacking and reads.

The points of a curve differ only in the number of clients.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.curves import Curve, has_few_settings
from dashboards.figures.drawing.facets import Shown, bars, can_share
from dashboards.figures.drawing.grid import Json, Subplot, draw_grid
from dashboards.figures.drawing.guides import guide, halo, legend_entry
from dashboards.figures.drawing.hover import hover_text
from dashboards.figures.drawing.layout import AUTOMATIC, Layout, Panel, View, place_settings
from dashboards.figures.drawing.traces import CELLS_AXIS, heat_map, measured_line
from dashboards.figures.style import theme
from experiments.analysis import (
    LOADS,
    NO_SUITE,
    SweepContext,
    best_first,
    swept_settings,
    tuning_candidates,
    usual_load,
)
from experiments.schema import (
    MEASURES,
    THROUGHPUT,
    Point,
    as_asked,
    cell,
    has_own_latencies,
    has_rates,
    points_in,
    varying_settings,
    without_lower_loads,
)
from experiments.suite import DECLARED
from experiments.text import (
    READS,
    format_si,
    plain_text,
    setting_noun,
    setting_phrase,
    setting_title,
)

# --- Many settings ------------------------------------------------------------------------------


_LATENCY = "latency_ms_p99"

_TUNABLE = (
    *LOADS,
    *("window", "batch_bytes_max", "batch_delay_ms", "ack_delay_ms", "pending_requests_max"),
    *(key for key in DECLARED if key.startswith("dissemination_")),
    "requests_per_frame_max",
)
"""The settings that the figure optimizes over. Others are conditions, and get panels."""

_FRONTIER = "Pareto frontier"
_FRONTIER_MEANING = (
    "Steps show the Pareto frontier: no other configuration of the protocol has more throughput "
    "at the same or lower latency."
)


def has_many_settings(points: pd.DataFrame) -> bool:
    """Return whether there are more than 12 curves, as after `paxoscope tune`.

    The request rates of `load = "auto"` are one curve, whatever Paxoscope chose for each.
    """
    return has_many_points(without_lower_loads(points) if has_rates(points) else points)


def has_many_points(points: pd.DataFrame) -> bool:
    """Like `has_many_settings`, if each request rate counts as a curve."""
    return not has_few_settings(points)


@theme.plot(
    "Highest throughput at each latency",
    "Each marker is one configuration. Hover over it to see its settings.",
    caption="Throughput vs. p99 latency, with one marker per configuration.",
    applies_to=has_many_settings,
)
def best_settings(
    points: pd.DataFrame,
    p99_ms_max: float = math.inf,
    view: View = AUTOMATIC,
    *,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot throughput vs. latency, and connect the best points of each protocol.

    Only the load and the settings that can be tuned differ within a panel. The best ones up to the
    latency `p99_ms_max` are printed, and also marked if it is finite.
    """
    if math.isfinite(p99_ms_max) and has_rates(points):
        if (candidates := tuning_candidates(points, context.suite)).empty:  # No rate was sustained.
            return best_settings(points, view=view, context=context)
        points = candidates
    tunable = [key for key in _TUNABLE if key not in (view.rows, view.columns)]
    layout = place_settings(points.assign(peak_role=""), context, view, x="", pooled=tunable)
    tuned = varying_settings(layout.points, tunable)
    x = Axis(_LATENCY, MEASURES[_LATENCY].title, theme.PLAIN_TICKS, view.log_x is not False)
    y = Axis.of(THROUGHPUT, is_log=bool(view.log_y))
    latencies = np.append(layout.points[_LATENCY].to_numpy(float), p99_ms_max)
    x_axis = x.fitted(latencies[np.isfinite(latencies)])
    rates = [panel.points[THROUGHPUT].to_numpy(float) for panel in layout.panels]
    is_shared = can_share(rates, is_log=y.is_log)
    subplots = []
    for panel, own in zip(layout.panels, rates, strict=True):
        y_axis = y.fitted(np.concatenate(rates) if is_shared else own)
        place = panel.row, panel.column, panel.labels
        traces = _search_traces(panel, tuned, p99_ms_max)
        subplots.append(Subplot(*place, traces, x_axis, y_axis, "x", "y" if is_shared else ""))
    legend, marks = [], []
    drawn = (trace for subplot in subplots for trace in subplot.traces)
    if any(trace.get("meta") == _FRONTIER and len(trace["x"]) > 1 for trace in drawn):
        legend.append(legend_entry(_FRONTIER, line={}))
        marks.append(_FRONTIER_MEANING)
    if math.isfinite(p99_ms_max):
        legend.append(halo(None, None, theme.MUTED, "best"))
        marks.append(
            "The dashed line is the latency target, and a pale disc the best configuration that "
            "meets it."
        )
    # Hover labels have all settings. The notes have those that were asked, and the load.
    asked = {*varying_settings(as_asked(layout.points), tuned), usual_load(points)}
    notes = list(_search_notes(layout, [key for key in tuned if key in asked] or tuned, p99_ms_max))
    if has_rates(points):  # Not all of its points are peaks.
        layout = replace(layout, tuning="")
    return draw_grid(best_settings.title, layout, subplots, legend=legend, notes=notes, marks=marks)


def _search_traces(panel: Panel, tuned: Sequence[str], p99_ms_max: float) -> list[Json]:
    """Return the markers and the frontier of each protocol, and the marks of a finite bound."""
    has_bound = math.isfinite(p99_ms_max)
    traces = []
    for curve in panel.curves:
        ordered = curve.rows.sort_values([_LATENCY, THROUGHPUT], ascending=[True, False])
        traces.append(_pareto_frontier(curve, ordered).to_plotly_json())
        hovers = [_trial_hover_text(curve.name, point, tuned) for point in curve.records]
        markers = measured_line(curve, _LATENCY, THROUGHPUT, hovers)
        traces.append(markers | {"mode": "markers", "error_y": None})
        for best in _best_of(curve, p99_ms_max) if has_bound else ():
            # The first trace is drawn lowest, so the disc covers no marker.
            traces.insert(0, _mark_best(curve, best).to_plotly_json())
    if has_bound and panel.curves:
        ends = [p99_ms_max] * 2, [0, panel.points[THROUGHPUT].max()]
        bound = guide(*ends, f"target: {p99_ms_max:g} ms", line={"dash": "dash"})
        traces.append(bound.to_plotly_json())
    return traces


def _trial_hover_text(name: str, point: Point, tuned: Sequence[str]) -> str:
    """Add the tuned settings to a hover label, because the figure has no place for them."""
    settings = ", ".join(setting_phrase(key, cell(point, key)) for key in tuned)
    return hover_text(name, point, {"Settings": settings} if tuned else {})


def _search_notes(layout: Layout, tuned: Sequence[str], p99_ms_max: float) -> Iterator[str]:
    """Yield notes on how the markers differ and, if there is one panel, the best settings."""
    if not tuned:
        return
    yield f"Markers differ in: {', '.join(map(setting_noun, tuned))}."
    for curve in layout.panels[0].curves if len(layout.panels) == 1 else ():
        for best in _best_of(curve, p99_ms_max):
            phrases = (setting_phrase(key, cell(best, key)) for key in tuned)
            yield f"Best for {plain_text(curve.name)}: {', '.join(phrases)}."


def _pareto_frontier(curve: Curve, by_latency: pd.DataFrame) -> go.Scatter:
    """Return a line through the points that no lower-latency point matches in throughput."""
    highest_so_far = by_latency[THROUGHPUT].cummax()
    is_new_highest = highest_so_far > highest_so_far.shift(fill_value=0)
    best = by_latency[is_new_highest]
    name = curve.name
    steps = {
        **theme.line(curve.protocol, theme.dash(curve.rank)),
        "shape": "hv",
    }  # A staircase: across, then up.
    frontier = guide(best[_LATENCY], best[THROUGHPUT], name, line=steps)
    return frontier.update(legendgroup=name, showlegend=False, meta=_FRONTIER)


def _best_of(curve: Curve, p99_ms_max: float) -> list[Point]:
    """Return the curve's best point within the bound, or an empty list."""
    return points_in(best_first(curve.rows, p99_ms_max).head(1))


def _mark_best(curve: Curve, best: Point) -> go.Scatter:
    """Return a pale disc at a point."""
    disc = halo(cell(best, _LATENCY), best[THROUGHPUT], theme.colour(curve.protocol))
    return disc.update(legendgroup=curve.name, showlegend=False)


# --- Batch size and window ----------------------------------------------------------------------


_SPACING = 0.2
"""The share of the width between two heat maps, where the first has its colour scale."""
_HEADING_PIXELS = 56

_HEAT_MAPS = {
    "jpaxos": ("window", "batch_bytes_max"),
    "spaxos": ("dissemination_window", "dissemination_batch_bytes_max"),
}
"""The settings on the horizontal and the vertical axis of each protocol."""


@theme.plot(
    "Throughput by batch size and window",
    "Cells show throughput in requests/s; a stronger colour is higher. Each protocol has its own "
    "colour scale.",
    caption="Throughput in requests/s by batch size and window.",
)
def throughput_by_batch_and_window(points: pd.DataFrame) -> go.Figure:
    """Plot the median throughput by batch size and window. Each cell has one point."""
    protocols = [protocol for protocol in _HEAT_MAPS if (points["protocol"] == protocol).any()]
    figure = theme.panels(
        throughput_by_batch_and_window.title,
        cols=len(protocols),
        subplot_titles=[theme.label(protocol) for protocol in protocols],
        horizontal_spacing=_SPACING,
    )
    for column, protocol in enumerate(protocols, start=1):
        window_title, batch_title = map(setting_title, _HEAT_MAPS[protocol])
        right_edge = figure.get_subplot(1, column).xaxis.domain[1]
        cells = _heat_map(protocol, points[points["protocol"] == protocol], right_edge)
        figure.add_trace(cells, row=1, col=column)
        figure.update_xaxes(title_text=window_title, col=column)
        figure.update_yaxes(title_text=batch_title, col=column)
    figure.update_xaxes(CELLS_AXIS).update_yaxes(CELLS_AXIS)
    return figure.update_layout(margin_t=theme.TITLE_PIXELS + _HEADING_PIXELS)


def _heat_map(protocol: str, rows: pd.DataFrame, right: float) -> go.Heatmap:
    """Return a heat map. `right` is the position of its scale, from 0 to 1 of the plotting area."""
    name = theme.label(protocol)
    axes = {key: setting_title(key) for key in _HEAT_MAPS[protocol]}
    hovers = [
        hover_text(name, row, {title: f"{cell(row, key):,}" for key, title in axes.items()})
        for row in points_in(rows)
    ]
    rates = rows[THROUGHPUT]
    cells = rows.assign(hover=hovers, shade=rates, text=rates.map(format_si))
    scale = {"x": right, "thickness": 12, "outlinewidth": 0, "tickformat": theme.SI_TICKS}
    colorbar = scale | {"title": {"text": "requests/s"}}
    window_key, batch_key = axes
    return heat_map(protocol, cells, window_key, batch_key, zmax=rates.max(), colorbar=colorbar)


# --- Ablation -----------------------------------------------------------------------------------


_MEDIAN = "latency_ms_p50"
_SWITCHED_SETTINGS = ["batch_bytes_max", "window", "ack_delay_ms"]
"""The settings for batching, pipelining and piggybacked acknowledgements. They order the cases."""


@theme.plot(
    "Effect of batching, pipelining and piggybacking",
    "Each group enables some of these optimizations, from none to all. Top: throughput, where the "
    "largest step shows which one matters most. Bottom: latency at the same client count.",
    caption="Throughput (top) and median latency (bottom) with and without batching, pipelining "
    "and piggybacking.",
)
def ablation(
    points: pd.DataFrame, view: View = AUTOMATIC, *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot the throughput and median latency of each case. Each protocol has one point per case."""
    layout = place_settings(points, context, view, x="case", directions=["columns"])
    ordered = layout.points.sort_values(_SWITCHED_SETTINGS, kind="stable")
    layout = replace(layout, x_labels=list(ordered["x_label"].unique()))
    return bars(ablation.title, layout, [Shown(Axis.of(THROUGHPUT)), Shown(Axis.of(_MEDIAN))])


# --- Reads --------------------------------------------------------------------------------------


_BARS_IN_HALF_MAX = 10
"""With more bars, their numbers would overlap in a half-width panel."""


def has_readers(points: pd.DataFrame) -> bool:
    """Return whether `reads_from` varies, and nothing else but the protocol and the clients."""
    swept = set(swept_settings(as_asked(points)))
    return "reads_from" in swept and swept <= {"protocol", "clients", "reads_from"}


@theme.plot(
    "Throughput and latency by read path",
    "Top: throughput at the peak, or at the highest client count. Bottom: latency at the lowest "
    "client count.",
    caption="Throughput {high_load} (top) and median latency with {fewest_clients} (bottom), with "
    "reads served {reads}.",
    applies_to=has_readers,
)
def readers(
    points: pd.DataFrame, view: View = AUTOMATIC, *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot the throughput with the most clients and the median latency with the fewest."""
    busy = place_settings(
        points, context, view, x="reads_from", directions=["columns"], at_load="highest"
    )
    idle = place_settings(
        points, context, view, x="reads_from", directions=["columns"], at_load="lowest"
    )
    measures = [
        Shown(Axis.of(THROUGHPUT), busy.note),
        Shown(Axis.of(_MEDIAN), idle.note, layout=idle),
    ]
    by_path = busy.points.sort_values("reads_from", key=lambda paths: paths.map(list(READS).index))
    # The printed values differ between the panels, so they stand in their titles.
    layout = replace(busy, printed=[], tuning="", x_labels=list(by_path["x_label"].unique()))
    return bars(readers.title, layout, measures)


@theme.plot(
    "Read and write latency",
    "Bars show the median latency at the lowest client count.",
    caption="Median read and write latency. Reads were served {reads}.",
    applies_to=has_own_latencies,
)
def reads_and_writes(
    points: pd.DataFrame, view: View = AUTOMATIC, *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot the median latency of reads and of writes, side by side if they have room."""
    layout = place_settings(
        with_reads(points), context, view, directions=["rows"], at_load="lowest"
    )
    measures = [
        Shown(Axis.of(f"{kind}_ms_p50", MEASURES[_MEDIAN].title), f"{kind}s")
        for kind in ("read", "write")
    ]
    has_room = all(len(panel.points) <= _BARS_IN_HALF_MAX for panel in layout.panels)
    title = reads_and_writes.title
    return bars(title, layout, measures, measures_in="columns" if has_room else "rows")


def with_reads(points: pd.DataFrame) -> pd.DataFrame:
    """Return the points or runs that measure reads and writes."""
    return points[points["read_ms_p50"].notna() | points["write_ms_p50"].notna()]
