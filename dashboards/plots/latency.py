"""Plots latency by clients, throughput or region, without load, after faults, and in one run."""

import math
from collections.abc import Sequence
from typing import Any

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.plots import world_map
from dashboards.plots.curves import (
    LATENCIES,
    PERCENTILES,
    Curve,
    group_names,
    grouped_bars,
    groups_layout,
    measure_axis,
    measured_line,
    ring_around,
    split_into_curves,
)
from dashboards.style import theme
from experiments.results.statistics import (
    distribution,
    in_window,
    is_valid,
    measured_window,
    region_names,
)
from experiments.results.window_latency import waiting_at

# --- Against clients ----------------------------------------------------------------------------


_PLACES = ((1, 1), (1, 2), (2, 1), (2, 2))
"""The row and the column of the panel of each percentile."""


@theme.plot(
    "Latency percentiles against clients",
    "All panels have the same axes. A line that is much higher in the p99.9 panel than in the p50 "
    "panel has a long tail. Beyond saturation, more clients only increase the latency. "
    f"{theme.ERROR_BARS}",
)
def latency_by_clients(points: pd.DataFrame) -> go.Figure:
    """Plot the latency against the clients, with one panel per percentile."""
    figure = theme.panels(
        latency_by_clients.title,
        rows=2,
        cols=2,
        shared_xaxes="all",
        shared_yaxes="all",
        subplot_titles=list(PERCENTILES),
        horizontal_spacing=0.04,
        vertical_spacing=0.09,
    )
    for place, measure in zip(_PLACES, PERCENTILES.values(), strict=True):
        for series in split_into_curves(points):
            line = measured_line(series, "clients", measure)
            figure.add_trace(line | {"showlegend": False}, *place)
    figure.update_traces(showlegend=True, row=1, col=1)
    latencies = points[list(PERCENTILES.values())]
    figure.update_xaxes(theme.log_axis("Clients (count)", points["clients"]))
    figure.update_yaxes(theme.log_axis("Latency (ms)", latencies, theme.PLAIN_TICKS))
    figure.update_xaxes(title_text="", row=1)
    figure.update_yaxes(title_text="", col=2)
    return figure.update_layout(height=680)


# --- Against throughput -------------------------------------------------------------------------


_KNEE_PERCENTILE = "p50"
_KNEE_MEASURE = PERCENTILES[_KNEE_PERCENTILE]


@theme.plot(
    "Latency against throughput",
    "Both axes are results, so this is the fairest comparison. Lower and further right is better. "
    "Each line runs from few clients to many (solid: median, dashed: tail). A ring marks the knee "
    "of the median, where throughput divided by latency is highest. Beyond it, latency grows "
    f"faster than throughput. {theme.ERROR_BARS}",
)
def latency_by_throughput(points: pd.DataFrame, percentile: str = "p99") -> go.Figure:
    """Plot the median latency and another `percentile` against throughput.

    Lines connect the points from few clients to many. `percentile` is a key of `curves.LATENCIES`.
    """
    shown = list(dict.fromkeys([_KNEE_PERCENTILE, percentile]))
    latencies = points[[LATENCIES[each] for each in shown]]
    figure = theme.figure(
        latency_by_throughput.title,
        xaxis=theme.linear_axis("Throughput (requests/s)"),
        yaxis=theme.log_axis("Latency (ms)", latencies, theme.PLAIN_TICKS),
    )
    rings = []
    for series in split_into_curves(points):
        rates, medians = (series.rows[key].tolist() for key in ("throughput_rps", _KNEE_MEASURE))
        at_knee = knee(rates, medians)
        figure.add_traces([_latency_line(series, each, at_knee) for each in shown])
        if at_knee is not None:
            group = {"legendgroup": series.name, "showlegend": False}
            ring = ring_around(rates[at_knee], medians[at_knee], theme.colour(series.protocol))
            rings.append(ring.update(name=f"{series.name}, knee", **group))
    in_legend = [ring_around(None, None, theme.MUTED).update(name="knee")] if rings else []
    return figure.add_traces([*rings, *in_legend])


def knee(throughput_rps: Sequence[float], latency_ms: Sequence[float]) -> int | None:
    """Return the index of the knee of a line, where throughput divided by latency is highest.

    This ratio is Kleinrock's power (ICC 1979). Beyond the knee, the latency grows by more percent
    than the throughput. The points are ordered by load; those without a latency (nan) are ignored.
    Return None if the highest ratio is at an end of the line, because the knee may lie beyond it.
    """
    power = np.asarray(throughput_rps, np.float64) / np.asarray(latency_ms, np.float64)
    known = np.flatnonzero(np.isfinite(power))
    if len(known) == 0:
        return None
    best = int(known[power[known].argmax()])
    return None if best in (known[0], known[-1]) else best


def _latency_line(series: Curve, percentile: str, at_knee: int | None) -> dict[str, Any]:
    drawn = measured_line(series, "throughput_rps", LATENCIES[percentile])
    if at_knee is not None:
        drawn["hovertext"][at_knee] += f"<br><b>Knee of the {_KNEE_PERCENTILE} line</b>"
    dash = "solid" if percentile == _KNEE_PERCENTILE else "dash"
    name = f"{series.name}, {percentile}"
    return drawn | {"name": name, "line": theme.line(series.protocol, dash)}


# --- Without load -------------------------------------------------------------------------------


_UNLOADED_MEASURE = "latency_ms_mean"
_VOTES = {"all": "votes to all", "leader": "votes to the leader"}


@theme.plot(
    "Latency without load",
    "Clients at every host send so few requests that none waits for another. The latency consists "
    "of message delays and the work of each step. The percentage compares a protocol with JPaxos, "
    "for the same number of replicas n and the same receivers of votes (phase 2b). "
    f"{theme.ERROR_BARS}",
)
def latency_without_load(points: pd.DataFrame) -> go.Figure:
    """Plot the mean latency by n and `accept_to`. Each protocol has one point per combination."""
    ordered = points.sort_values(["accept_to", "replicas", "protocol"])
    pairs = zip(ordered["replicas"], ordered["accept_to"], strict=True)
    drawn = ordered.assign(group=[f"n = {n}<br>{_VOTES[votes]}" for n, votes in pairs])
    numbers = [
        _unloaded_label(*pair)
        for pair in zip(drawn[_UNLOADED_MEASURE], relative_to_jpaxos(drawn), strict=True)
    ]
    figure = theme.figure(
        latency_without_load.title,
        **groups_layout(drawn),
        yaxis=measure_axis(drawn, _UNLOADED_MEASURE, "Mean latency (ms)", theme.PLAIN_TICKS),
    )
    figure.update_layout(legend_title={"text": "Percent: over JPaxos", "font": {"size": 13}})
    return figure.add_traces(list(grouped_bars(drawn, _UNLOADED_MEASURE, numbers)))


def relative_to_jpaxos(points: pd.DataFrame) -> "pd.Series[float]":
    """Return how much higher the latency of each point is than that of JPaxos, as a share.

    Compares points with equal `replicas` and `accept_to`. The result is nan for JPaxos itself, and
    if JPaxos has no such point.
    """
    is_base = points["protocol"] == "jpaxos"
    alike = ["replicas", "accept_to"]
    base = points[is_base].set_index(alike)[_UNLOADED_MEASURE]
    ratios = points[_UNLOADED_MEASURE] / points[alike].join(base, on=alike)[_UNLOADED_MEASURE]
    return (ratios - 1).mask(is_base)


def _unloaded_label(latency_ms: float, more: float) -> str:
    percent = f"<br><b>{more:+.0%}</b>" if math.isfinite(more) else ""
    return theme.format_significant(latency_ms) + percent


# --- Over many trials ---------------------------------------------------------------------------


TRIALS_MIN = 20
"""Minimum number of trials for a meaningful distribution."""

_FAILOVER_TIMES = {
    "leaderless_s": "Time without a leader (s)",
    "unavailability_s": "Longest wait of a client (s)",
}


def has_trials(points: pd.DataFrame) -> bool:
    """Return whether a point with faults has enough repeats for a distribution."""
    return bool(((points["faults"] != "") & (points["repeats"] >= TRIALS_MIN)).any())


@theme.plot(
    "How long a fault stops the clients",
    "Each step is a trial with a fault at another random time. A line shows the share of trials "
    "that took at most the given time. Left: from the fault until another replica leads. Right: "
    "the longest time that a client waited for a reply. A silent crash breaks no connection, so "
    "only a timeout reveals it. Trials that failed keep a line below 100%.",
)
def waits_after_faults(trials: pd.DataFrame) -> go.Figure:
    """Plot the distributions of the time without a leader and of the longest wait over runs.

    `trials` are all runs with faults, including those that failed.
    """
    trials = trials.assign(**{key: trials[key].where(is_valid(trials)) for key in _FAILOVER_TIMES})
    shown = {key: title for key, title in _FAILOVER_TIMES.items() if trials[key].notna().any()}
    figure = theme.panels(
        waits_after_faults.title,
        rows=1,
        cols=len(shown),
        shared_yaxes=True,
        horizontal_spacing=0.05,
    )
    for column, (measure, title) in enumerate(shown.items(), 1):
        for curve in split_into_curves(trials):
            rows = curve.rows.dropna(subset=measure).sort_values(measure)
            rows = pd.concat([rows.head(1), rows])  # The line begins at the shortest time.
            line = {
                "x": rows[measure],
                "y": np.arange(len(rows)) / len(curve.rows),
                "mode": "lines",
                "cliponaxis": False,
                "line": theme.line(curve.protocol, theme.dash(curve.rank)) | {"shape": "hv"},
                "name": curve.name,
                "legendgroup": curve.name,
                "showlegend": column == 1,
                "customdata": rows.index.tolist(),
                "hovertemplate": "%{y:.0%} of the trials: at most %{x:.3~g} s<extra></extra>",
            }
            figure.add_scatter(**line, row=1, col=column)
        figure.update_xaxes(theme.linear_axis(title, theme.PLAIN_TICKS), col=column)
    return figure.update_yaxes(tickformat=".0%").update_yaxes(
        title_text="Share of trials (%)", col=1
    )


# --- By region ----------------------------------------------------------------------------------


_MARKS = {
    "p50": {"type": "bar"},
    "p99": {"type": "scatter", "mode": "markers"},
}


def has_regions(points: pd.DataFrame) -> bool:
    """Return whether there is a point for each protocol and number of hosts, all with regions."""
    is_repeated = points.duplicated(["protocol", "replicas"])
    return not is_repeated.any() and bool((points["regions"] != "").all())


def has_map(points: pd.DataFrame) -> bool:
    """Return whether the places of all regions are known."""
    return has_regions(points) and region_names(points) <= world_map.PLACES.keys()


@theme.plot(
    "Latency by region",
    "How long clients in each region wait for a reply. Bars show the median, and marks the "
    f"99th percentile. {theme.ERROR_BARS}",
)
def latency_by_region(regions: pd.DataFrame) -> go.Figure:
    """Plot the latency by region. `regions` is the result of `statistics.latency_by_region`."""
    regions = regions.assign(place=group_names(regions["region"].map(world_map.place_name)))
    sizes = sorted(regions["replicas"].unique())
    figure = theme.panels(
        latency_by_region.title,
        rows=len(sizes),
        cols=1,
        shared_xaxes=True,
        shared_yaxes="all",
        subplot_titles=[f"{size} hosts" for size in sizes],
        vertical_spacing=0.1,
    )
    for (size, protocol), rows in regions.groupby(["replicas", "protocol"]):
        name, row = theme.label(str(protocol)), sizes.index(size) + 1
        for percentile, trace in _MARKS.items():
            measure = PERCENTILES[percentile]
            drawn = {
                "x": rows["place"],
                "y": rows[measure],
                "error_y": theme.interval(rows, measure),
                "name": name,
                "legendgroup": name,
                "offsetgroup": name,
                "showlegend": row == 1 and trace["type"] == "bar",
                "marker": {"color": theme.colour(str(protocol))},
                "hovertext": [
                    f"{name}, {percentile}: {theme.measured(point, measure, 'ms')}"
                    for point in rows.to_dict("records")
                ],
                "hoverinfo": "text",
                "customdata": rows["run"],
            }
            figure.add_trace({**drawn, **trace}, row, 1)
    figure.update_xaxes(theme.categories(regions["place"]))
    figure.update_yaxes(theme.linear_axis("Latency (ms)", theme.PLAIN_TICKS))
    height = 120 + 260 * len(sizes)
    return figure.update_layout(height=height, barmode="group", scattermode="group")


_NEAR_DEGREES = 15
"""Labels of regions with a smaller distance are on different sides of their marks."""

_EQUALLY_FAST = 1.02
"""A map names all protocols that take less than so many times as long as the fastest."""


@theme.plot(
    "Fastest protocol around the world",
    "The protocol with the lowest median latency in each region, with its interval over repeats. "
    "Filled regions have a host.",
)
def latency_map(regions: pd.DataFrame) -> go.Figure:
    """Plot a map for the most hosts. `regions` is as for `latency_by_region`."""
    rows = regions[regions["replicas"] == regions["replicas"].max()]
    rows = rows.sort_values("latency_ms_p50")
    lowest = rows.groupby("region")["latency_ms_p50"].transform("min")
    names = rows[rows["latency_ms_p50"] <= _EQUALLY_FAST * lowest].groupby("region")["protocol"]
    fastest = names.agg(lambda each: " or ".join(map(theme.label, sorted(each))))
    rows = rows.drop_duplicates("region").assign(fastest=lambda each: each["region"].map(fastest))
    places = [world_map.PLACES[region] for region in rows["region"]]
    has_northern_neighbour = [
        any(0 < y - latitude < _NEAR_DEGREES > abs(x - longitude) for y, x in places)
        for latitude, longitude in places
    ]
    figure = theme.figure(
        latency_map.title,
        showlegend=False,
        margin={"l": 0, "r": 0, "b": 0},
        xaxis={"visible": False, "range": [-135, 160]},
        yaxis={"visible": False, "range": [-40, 72]},
    )
    figure.add_trace(world_map.land())
    colours = [theme.colour(protocol) for protocol in rows["protocol"]]
    return figure.add_scatter(
        x=[longitude for _, longitude in places],
        y=[latitude for latitude, _ in places],
        mode="markers+text",
        marker={
            "color": colours,
            "size": 12,
            "symbol": ["circle" if each else "circle-open" for each in rows["has_host"]],
            "line": {"color": colours, "width": 2},
        },
        text=[
            f"<b>{point['fastest']}</b><br>{theme.measured_in_lines(point, 'latency_ms_p50', 'ms')}"
            for point in rows.to_dict("records")
        ],
        textposition=["bottom center" if each else "top center" for each in has_northern_neighbour],
        textfont={"size": 14},
        hovertext=rows["region"].map(world_map.place_name),
        hoverinfo="text",
        customdata=rows["run"],
    )


# --- Distribution in one run --------------------------------------------------------------------


FEW_REQUESTS = 10
"""Minimum number of requests above a percentile for it to be meaningful."""

_LABELLED_SHARES = (0.5, 0.9, 0.99, 0.999, 0.9999)
_RAREST = 10 * 1 / (1 - _LABELLED_SHARES[-1])
"""Largest x of a point, beyond the end of the axis. The last request would be at infinity."""


@theme.plot(
    "Distribution of latency",
    "Left: the latency that the given share of requests did not exceed. The line is dotted if "
    "fewer than 10 requests took longer, because such values depend on chance. Right: the number "
    "of requests by latency. Both show the measured window.",
)
def latency_distribution(
    run: "pd.Series[Any]", latency: pd.DataFrame, timeline: pd.DataFrame
) -> go.Figure:
    """Plot the latencies of one run. The tables contain only that run."""
    span = measured_window(run.to_dict())
    answered = latency[latency["bin"].isin(in_window(timeline, *span)["bin"])]
    found = distribution(pd.concat([answered, waiting_at(latency, sum(span))]))
    figure = theme.panels(latency_distribution.title, rows=1, cols=2, horizontal_spacing=0.1)
    line = theme.line(run["protocol"])
    figure.add_traces(_percentile_curve(found, line), rows=1, cols=1)
    figure.add_trace(_histogram(found, line), 1, 2)
    figure.update_xaxes(
        title={"text": "Share of requests (%)"},
        type="log",
        tickvals=[1 / (1 - mark) for mark in _LABELLED_SHARES],
        ticktext=[f"{100 * mark:g}" for mark in _LABELLED_SHARES],
        range=[0, np.log10(1.2 / (1 - _LABELLED_SHARES[-1]))],
        col=1,
    )
    latency_axis = theme.padded_log_axis("Latency (ms)", found["latency_ms"], theme.PLAIN_TICKS)
    figure.update_yaxes(latency_axis, col=1)
    figure.update_xaxes(latency_axis, col=2)
    figure.update_yaxes(theme.linear_axis("Requests (count)"), col=2)
    return figure.update_layout(showlegend=False)


def _percentile_curve(found: pd.DataFrame, line: dict[str, Any]) -> list[go.Scatter]:
    """Return the latency by share of requests, dotted if fewer than `FEW_REQUESTS` took longer."""
    # The line starts at share 0 with the lowest latency.
    found = pd.concat([found.head(1).assign(share=0.0, count=0), found], ignore_index=True)
    rarity = 1 / np.maximum(1 - found["share"], 1 / _RAREST)
    beyond = found["count"].sum() - found["count"].cumsum()
    # The dotted part begins at the last point of the solid part.
    is_few = beyond < FEW_REQUESTS
    parts = {"solid": ~is_few.shift(fill_value=False), "dot": is_few | is_few.shift(-1)}
    hover = "%{text}% took at most %{y:.3~f} ms<extra></extra>"
    return [
        go.Scatter(
            x=rarity[part],
            y=found["latency_ms"][part],
            text=[f"{100 * share:.6g}" for share in found["share"][part]],
            mode="lines",
            line={**line, "dash": dash, "shape": "vh"},
            hovertemplate=hover,
        )
        for dash, part in parts.items()
    ]


def _histogram(found: pd.DataFrame, line: dict[str, Any]) -> go.Scatter:
    return go.Scatter(
        x=found["latency_ms"],
        y=found["count"],
        # If all requests had the same latency, there is only one point and no line.
        mode="lines" if len(found) > 1 else "markers",
        fill="tozeroy",
        line={**line, "shape": "hvh"},
        hovertemplate="%{y:,} took about %{x:.3~f} ms<extra></extra>",
    )
