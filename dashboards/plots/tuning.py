"""Plots the effect of settings: batches, windows, pipelining, piggybacking and reads."""

import math

import pandas as pd
import plotly.graph_objects as go

from dashboards.plots.curves import (
    SETTINGS,
    group_names,
    grouped_bars,
    groups_layout,
    heat_map_cells,
    hover_text,
    marker_attributes,
    measure_axis,
    ring_around,
    split_into_curves,
    varying_settings,
)
from dashboards.style import theme
from experiments.results.peaks import as_asked, with_most_clients
from experiments.results.statistics import ENDS, PERCENTILES

# --- Many settings ------------------------------------------------------------------------------


_LATENCY = "latency_ms_p99"


def has_many_settings(points: pd.DataFrame) -> bool:
    """Return whether there are too many combinations of settings to draw a line for each."""
    return len(split_into_curves(points)) > 12


@theme.plot(
    "Highest throughput within a latency",
    "Each marker is one combination of settings. The line connects the best ones: no other "
    "settings of the protocol answer more requests at this latency or a lower one. Point at a "
    "marker to see its settings. If a highest latency was accepted, a dashed line shows it, and a "
    "ring marks the best settings within it.",
)
def best_settings(points: pd.DataFrame, p99_ms_max: float = math.inf) -> go.Figure:
    """Plot throughput against latency, and connect the best points of each protocol.

    Mark the best ones up to the latency `p99_ms_max`, if it is finite.
    """
    figure = theme.figure(
        best_settings.title,
        xaxis=theme.log_axis("Latency p99 (ms)", points[_LATENCY], theme.PLAIN_TICKS),
        yaxis=theme.linear_axis("Throughput (requests/s)"),
    )
    for protocol, rows in points.groupby("protocol"):
        name = theme.label(str(protocol))
        ordered = rows.sort_values([_LATENCY, "throughput_rps"], ascending=[True, False])
        highest = ordered["throughput_rps"].cummax()
        best = ordered[highest > highest.shift(fill_value=0)]
        figure.add_scatter(
            x=best[_LATENCY],
            y=best["throughput_rps"],
            mode="lines",
            line={**theme.line(str(protocol)), "shape": "hv"},
            name=name,
            legendgroup=name,
            hoverinfo="skip",
        )
        figure.add_scatter(
            x=ordered[_LATENCY],
            y=ordered["throughput_rps"],
            mode="markers",
            marker=theme.marker(str(protocol), 0),
            name=name,
            legendgroup=name,
            showlegend=False,
            cliponaxis=False,
            **marker_attributes(
                ordered, [hover_text(name, row) for row in ordered.to_dict("records")]
            ),
        )
        accepted = best[best[_LATENCY] <= p99_ms_max]
        if math.isfinite(p99_ms_max) and len(accepted):
            *_, (x, y) = accepted[[_LATENCY, "throughput_rps"]].to_numpy()
            ring = ring_around(x, y, theme.colour(str(protocol)))
            figure.add_trace(ring.update(legendgroup=name, showlegend=False))
    if math.isfinite(p99_ms_max):
        figure.add_scatter(
            x=[p99_ms_max, p99_ms_max],
            y=[0, points["throughput_rps"].max()],
            mode="lines",
            line={"color": theme.MUTED, "dash": "dash"},
            name=f"accepted: {p99_ms_max:g} ms",
            hoverinfo="skip",
        )
    return figure


# --- Batch size and window ----------------------------------------------------------------------


_SPACING = 0.2
_HEADING_PIXELS = 56


_HEAT_MAPS = {
    "jpaxos": {"window": "Window (open instances)", "batch_bytes_max": "Batch size (bytes)"},
    "spaxos": {
        "dissemination_window": "Dissemination window (open batches a host)",
        "dissemination_batch_bytes_max": "Disseminated batch size (bytes)",
    },
}
"""The settings on the horizontal and the vertical axis of each protocol, with their titles."""


@theme.plot(
    "Throughput by batch size and window",
    "Each cell has the throughput in requests/s. Stronger colours mean more. The window grows to "
    "the right, and the batch size to the top. Each protocol has its own colour scale.",
)
def throughput_by_batch_and_window(points: pd.DataFrame) -> go.Figure:
    """Plot the median throughput by batch size and window. Each cell has one point."""
    shown = [protocol for protocol in _HEAT_MAPS if (points["protocol"] == protocol).any()]
    figure = theme.panels(
        throughput_by_batch_and_window.title,
        rows=1,
        cols=len(shown),
        subplot_titles=[theme.label(protocol) for protocol in shown],
        horizontal_spacing=_SPACING,
    )
    for column, protocol in enumerate(shown, start=1):
        window_title, batch_title = _HEAT_MAPS[protocol].values()
        right = figure.get_subplot(1, column).xaxis.domain[1]
        cells = _heat_map(protocol, points[points["protocol"] == protocol], right)
        figure.add_trace(cells, row=1, col=column)
        figure.update_xaxes(title_text=window_title, col=column)
        figure.update_yaxes(title_text=batch_title, col=column)
    # The values grow by factors, so the axes use categories.
    axis = {"type": "category", "showgrid": False, "showline": False, "ticks": ""}
    figure.update_xaxes(axis).update_yaxes(axis)
    return figure.update_layout(margin_t=theme.TITLE_PIXELS + _HEADING_PIXELS)


def _heat_map(protocol: str, rows: pd.DataFrame, right: float) -> go.Heatmap:
    """Return a heat map. `right` is the position of its scale, from 0 to 1 of the plot width."""
    name, axes = theme.label(protocol), _HEAT_MAPS[protocol]
    hovers = [
        hover_text(name, row, {title: f"{row[key]:,}" for key, title in axes.items()})
        for row in rows.to_dict("records")
    ]
    window_key, batch_key = axes
    labelled = rows.assign(hover=hovers, name=rows.index)
    table = labelled.pivot(index=batch_key, columns=window_key)
    throughput = table["throughput_rps"]
    return go.Heatmap(
        x=[f"{window:,}" for window in throughput.columns],
        y=[f"{batch:,}" for batch in throughput.index],
        z=throughput,
        zmin=0,
        zmax=throughput.max(axis=None),
        text=throughput.map(theme.format_si),
        **heat_map_cells(protocol, table),
        colorbar={
            "x": right,
            "thickness": 12,
            "outlinewidth": 0,
            "tickformat": theme.SI_TICKS,
            "title": {"text": "requests/s"},
        },
    )


# --- Ablation -----------------------------------------------------------------------------------


_SWITCHED_SETTINGS = ["batch_bytes_max", "window", "ack_delay_ms"]
"""Settings that the cases switch on. They define the order of the cases."""


@theme.plot(
    "Effect of batching, pipelining and piggybacking",
    "The groups switch these optimisations on, from none to all. The largest step in the upper "
    "panel shows the most important one. The lower panel shows the latency for the same clients. "
    f"{theme.ERROR_BARS}",
)
def ablation(points: pd.DataFrame) -> go.Figure:
    """Plot the throughput and median latency of each case. Each protocol has one point per case."""
    ordered = points.sort_values(_SWITCHED_SETTINGS, kind="stable")
    drawn = ordered.assign(group=group_names(ordered["case"]))
    return _throughput_above_latency(ablation.title, drawn, drawn)


def _throughput_above_latency(title: str, busy: pd.DataFrame, idle: pd.DataFrame) -> go.Figure:
    """Plot the throughput of `busy` points, and the median latency of `idle` ones, by `group`."""
    figure = theme.panels(title, rows=2, cols=1, shared_xaxes=True, vertical_spacing=0.06)
    throughputs = [theme.format_si(rate) for rate in busy["throughput_rps"]]
    latencies = [theme.format_significant(ms) for ms in idle["latency_ms_p50"]]
    figure.add_traces(list(grouped_bars(busy, "throughput_rps", throughputs)), rows=1, cols=1)
    figure.add_traces(list(grouped_bars(idle, "latency_ms_p50", latencies)), rows=2, cols=1)
    figure.update_yaxes(measure_axis(busy, "throughput_rps", "Throughput (requests/s)"), row=1)
    figure.update_yaxes(
        measure_axis(idle, "latency_ms_p50", "Median latency (ms)", theme.PLAIN_TICKS), row=2
    )
    figure.update_traces(showlegend=False, row=2)
    layout = groups_layout(busy)
    return figure.update_layout(layout, height=640).update_xaxes(layout["xaxis"])


# --- Reads --------------------------------------------------------------------------------------


READERS = {
    "log": "every replica in order",
    "leader": "the leader with a lease",
    "any_replica": "any replica",
}
"""Who answers reads, by the value of `reads_from`."""


def has_readers(points: pd.DataFrame) -> bool:
    """Return whether the points differ in who answers reads, and else only in clients."""
    varying = {*varying_settings(as_asked(points), ("clients", *SETTINGS))}
    return "reads_from" in varying <= {"clients", "reads_from"}


@theme.plot(
    "Who answers reads",
    "The upper panel has the throughput at the peak, or with the most clients. It is highest if "
    "the reads use all hosts. The lower panel has the latency with the fewest clients. It is "
    f"lowest if a read waits for no other host. {theme.ERROR_BARS}",
)
def readers(points: pd.DataFrame) -> go.Figure:
    """Plot the throughput with the most clients and the median latency with the fewest."""
    drawn = points.assign(group=points["reads_from"].map(READERS))
    drawn = drawn.sort_values("reads_from", key=lambda values: values.map([*READERS].index))
    idle = drawn[drawn["clients"] == drawn["clients"].min()]
    return _throughput_above_latency(readers.title, with_most_clients(drawn), idle)


@theme.plot(
    "Latency of reads and of writes",
    f"The median with the fewest clients. Writes are hatched. {theme.ERROR_BARS}",
)
def reads_and_writes(points: pd.DataFrame) -> go.Figure:
    """Plot the median latency of reads and of writes, side by side."""
    curves = sorted(split_into_curves(with_fewest_clients(points)), key=lambda curve: curve.rank)
    rows = pd.concat([curve.rows.assign(group=curve.settings) for curve in curves])
    if has_readers(points):
        rows = rows.assign(group=rows["reads_from"].map(READERS))
    figure = theme.figure(reads_and_writes.title, **groups_layout(rows))
    both = [_with_latency_of(operation, rows) for operation in ("read", "write")]
    for operation, bars in zip(("reads", "writes"), both, strict=True):
        numbers = [theme.format_significant(ms) for ms in bars["latency_ms_p50"]]
        for trace in grouped_bars(bars, "latency_ms_p50", numbers):
            name = f"{trace.name}, {operation}"
            trace.update(name=name, legendgroup=name, offsetgroup=name)
            if trace.type == "bar":
                trace.marker.pattern = theme.hatching([operation == "writes"] * len(trace.x))
            figure.add_trace(trace)
    title = "Median latency (ms)"
    axis = measure_axis(pd.concat(both), "latency_ms_p50", title, theme.PLAIN_TICKS)
    return figure.update_yaxes(axis)


def with_fewest_clients(points: pd.DataFrame) -> pd.DataFrame:
    """Return the points or runs with the fewest clients, of those that tell reads from writes."""
    known = points[points["read_ms_p50"].notna() | points["write_ms_p50"].notna()]
    idle: pd.DataFrame = known[known["clients"] == known["clients"].min()]
    return idle


def _with_latency_of(operation: str, rows: pd.DataFrame) -> pd.DataFrame:
    """Return rows whose latencies are those of reads or of writes."""
    own = {
        f"{column}{end}": rows[f"{operation}{column.removeprefix('latency')}{end}"]
        for column in PERCENTILES
        for end in ENDS
    }
    return rows.assign(**own)
