"""Plots throughput by clients, replicas, request size or workload, with the computed capacity."""

from collections.abc import Iterator
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.plots.curves import (
    Curve,
    group_names,
    grouped_bars,
    groups_layout,
    legend_entry,
    measure_axis,
    measured_line,
    size_name,
    split_into_curves,
)
from dashboards.style import theme
from experiments.results.peaks import without_lower_loads
from experiments.results.variants import with_variants


@theme.plot(
    "Throughput against clients",
    "Throughput grows with the number of clients until a resource is saturated. Dotted lines show "
    f"the computed limit of modelled hosts. {theme.ERROR_BARS}",
    caption="Throughput against the number of clients.",
)
def throughput_by_clients(points: pd.DataFrame) -> go.Figure:
    """Plot the median throughput against the clients, one line per curve."""
    figure = theme.figure(
        throughput_by_clients.title,
        xaxis=theme.log_axis("Clients (count)", points["clients"]),
        yaxis=theme.linear_axis("Throughput (requests/s)"),
    )
    return figure.add_traces(list(throughput_lines(points, "clients")))


@theme.plot(
    "Throughput against the number of replicas",
    "More replicas do not help if the leader serves all clients. If each replica serves a share, "
    "throughput rises until execution saturates the CPU of every host. Dotted lines show the "
    f"computed limit of modelled hosts. {theme.ERROR_BARS}",
)
def throughput_by_replicas(points: pd.DataFrame) -> go.Figure:
    """Plot the median throughput and the computed limit against the number of replicas."""
    counts = sorted(points["replicas"].unique())
    figure = theme.figure(
        throughput_by_replicas.title,
        xaxis={"title": {"text": "Replicas (count)"}, "tickvals": counts},
        yaxis=theme.linear_axis("Throughput (requests/s)"),
    )
    return figure.add_traces(list(throughput_lines(points, "replicas")))


@theme.plot(
    "Throughput against request or record size",
    "With small payloads the CPU is the bottleneck, and their size hardly matters. Larger ones "
    "saturate the network, first at a leader that sends each request to every follower. Dotted "
    f"lines show the computed limit of modelled hosts. {theme.ERROR_BARS}",
    caption="Throughput against the {size}.",
)
def throughput_by_request_size(points: pd.DataFrame) -> go.Figure:
    """Plot the median throughput and the computed limit against the size of a request."""
    sizes = sorted(points["request_bytes"].unique())
    axis = theme.log_axis(f"{size_name(points)} (bytes)", sizes)
    figure = theme.figure(
        throughput_by_request_size.title,
        xaxis=axis | {"tickvals": sizes, "ticktext": [f"{size:,}" for size in sizes]},
        yaxis=theme.linear_axis("Throughput (requests/s)"),
    )
    return figure.add_traces(list(throughput_lines(points, "request_bytes")))


_RELATIVE = "relative_rps"


def has_workloads(points: pd.DataFrame) -> bool:
    """Return whether each protocol has one point for each of several workloads."""
    of_protocols = with_variants(without_lower_loads(points)).groupby("protocol")["workload"]
    return bool((of_protocols.nunique() > 1).all() and (of_protocols.value_counts() == 1).all())


@theme.plot(
    "Throughput by workload",
    "In each workload, the protocol with the highest throughput has 100%. The numbers are "
    "requests/s. Writes are updates in YCSB A and B, inserts in D and E, and read-modify-writes "
    f"in F. {theme.ERROR_BARS}",
    caption="Throughput in each workload, relative to the protocol with the highest throughput.",
)
def throughput_by_workload(points: pd.DataFrame) -> go.Figure:
    """Plot the median throughput by workload. Each protocol has one point per workload."""
    points = without_lower_loads(points)
    highest = points.groupby("workload")["throughput_rps"].transform("max")
    relative = {
        f"{_RELATIVE}{end}": points[f"throughput_rps{end}"] / highest
        for end in ("", "_low", "_high")
    }
    ordered = points.assign(**relative).sort_values("workload")
    names = ordered["case"].where(ordered["case"] != "", ordered["workload"])
    drawn = ordered.assign(group=group_names(names).str.replace(" (", "<br>(", regex=False))
    figure = theme.figure(
        throughput_by_workload.title,
        **groups_layout(drawn),
        yaxis=measure_axis(drawn, _RELATIVE, "Throughput (% of the highest)", ".0%"),
    )
    numbers = [theme.format_si(rate) for rate in drawn["throughput_rps"]]
    return figure.add_traces(list(grouped_bars(drawn, _RELATIVE, numbers)))


# --- Lines --------------------------------------------------------------------------------------


CAPACITY_LABEL = "computed limit"


def throughput_lines(points: pd.DataFrame, along: str) -> Iterator[dict[str, Any]]:
    """Yield a line with error bars for the median throughput of each curve, then all limits.

    `points` is the result of `statistics.aggregate_repeats`, and `along` the column of the x axis.
    """
    curves = split_into_curves(points, along)
    for series in curves:
        yield measured_line(series, along, "throughput_rps")
    limited = [series for series in curves if series.rows["capacity_rps"].notna().any()]
    for series in limited:
        yield _capacity_line(series, along)
    if limited:
        yield _capacity_entry()


def _capacity_line(series: Curve, along: str) -> dict[str, Any]:
    """Return the computed limit of a curve. The legend shows and hides both together."""
    return {
        "type": "scatter",
        "x": series.rows[along].tolist(),
        "y": series.rows["capacity_rps"].tolist(),
        "mode": "lines",
        "name": f"{series.name}, {CAPACITY_LABEL}",
        "legendgroup": series.name,
        "showlegend": False,
        "line": _thin_line(theme.colour(series.protocol)),
        "hoverinfo": "skip",
    }


def _capacity_entry() -> dict[str, Any]:
    """Return the one entry of the legend for all computed limits."""
    return dict(legend_entry(CAPACITY_LABEL, line=_thin_line(theme.MUTED)).to_plotly_json())


def _thin_line(colour: str) -> dict[str, Any]:
    return {"color": colour, "dash": "dot", "width": 1.2}


# --- All protocols ------------------------------------------------------------------------------


_PER_HOST = "throughput_rps_per_host"

_LANDSCAPE_ROWS = {
    "throughput_rps": ("Throughput<br>(requests/s)", theme.SI_TICKS),
    _PER_HOST: ("Throughput per host<br>(requests/s)", theme.SI_TICKS),
    "latency_ms_p50": ("Median latency<br>(ms)", theme.PLAIN_TICKS),
}
"""The measure of each row, with the title and tick format of its axis."""


@theme.plot(
    "Throughput and latency by number of hosts",
    "Each column is a payload size. A flat line means that a protocol keeps its throughput as "
    "hosts are added. The middle row divides the throughput by the number of hosts. Dotted lines "
    f"show the computed limit of modelled hosts. {theme.ERROR_BARS}",
    caption="Throughput, throughput per host and median latency against the number of hosts, for "
    "each {size}.",
)
def landscape(points: pd.DataFrame) -> go.Figure:
    """Plot throughput and latency against the number of hosts, with a column per request size."""
    points = points.assign(**{_PER_HOST: points["throughput_rps"] / points["replicas"]})
    sizes = sorted(points["request_bytes"].unique())
    figure = theme.panels(
        landscape.title,
        rows=len(_LANDSCAPE_ROWS),
        cols=len(sizes),
        shared_xaxes=True,
        shared_yaxes="rows",
        column_titles=[f"{size:,} bytes" for size in sizes],
        horizontal_spacing=0.03,
        vertical_spacing=0.05,
    )
    for column, size in enumerate(sizes, 1):
        for curve in split_into_curves(points[points["request_bytes"] == size], "replicas"):
            for row, measure in enumerate(_LANDSCAPE_ROWS, 1):
                line = measured_line(curve, "replicas", measure)
                figure.add_trace(line | {"showlegend": False}, row, column)
            figure.add_trace(_capacity_line(curve, "replicas"), 1, column)
    for row, (title, ticks) in enumerate(_LANDSCAPE_ROWS.values(), 1):
        figure.update_yaxes(rangemode="tozero", tickformat=ticks, row=row)
        figure.update_yaxes(title_text=title, row=row, col=1)
    for name in {trace.legendgroup for trace in figure.data}:
        next(figure.select_traces({"legendgroup": name})).showlegend = True
    if points["capacity_rps"].notna().any():
        figure.add_trace(_capacity_entry())
    figure.update_xaxes(tickvals=sorted(points["replicas"].unique()))
    figure.update_xaxes(title_text="Hosts (count)", row=len(_LANDSCAPE_ROWS))
    return figure.update_layout(height=760, margin_t=48 + theme.TITLE_PIXELS)
