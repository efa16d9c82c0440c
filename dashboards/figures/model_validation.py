"""Plots two checks of the model that gives each host a limited CPU and network.

`capacity_and_throughput` compares three results for the same hosts: their capacity, and their
throughput in the simulator and on Ray. `calibration` shows how much the throughput depends on one
assumption of the model: how the CPU time of a request is *split* between serving its client and
executing it.
"""

import math
from collections.abc import Hashable
from typing import Any

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.bar_groups import bar_labels, groups_layout, measured_bars
from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.curves import Curve
from dashboards.figures.drawing.guides import guide
from dashboards.figures.drawing.hover import hover_text
from dashboards.figures.drawing.traces import measured_line
from dashboards.figures.style import theme
from experiments.schema import THROUGHPUT, as_point, with_variants
from experiments.text import format_si

# --- Computed capacity, virtual time and Ray ----------------------------------------------------


BAR_LABELS = {"limit": "computed limit", "simulation": "simulated", "ray": "on Ray"}
"""The three bars of each protocol: the computed capacity, and the throughput on two backends."""

_OPACITIES = {"limit": 0.0, "simulation": 0.4, "ray": 1.0}
_LEGEND_COLOURS = {"limit": theme.CLEAR, "simulation": theme.NEUTRAL_BACKGROUND, "ray": theme.MUTED}
"""The fill of each kind of bar: the opacity of its protocol's colour, and a grey in the legend."""

_RATES = ("throughput_rps", "throughput_rps_low", "throughput_rps_high")
"""The columns of the median throughput, and of the ends of its interval."""

_ROOM_FOR_LABELS = 1.22
"""The height of the axis relative to the highest bar."""


def validation_bars(points: pd.DataFrame) -> pd.DataFrame:
    """Return a row for each protocol, number of replicas and `bar`, a key of `BAR_LABELS`.

    The row of a backend is its point with the highest throughput, whose index label is in `point`.
    The row "limit" has the computed capacity as its throughput. If there is no valid point
    for a row, its other columns are nan.
    """
    points = with_variants(points)
    measured = points.assign(point=points.index, bar=points["backend"])
    fastest_first = measured.sort_values("throughput_rps", ascending=False, kind="stable")
    capacity_as_throughput = dict.fromkeys(_RATES, fastest_first["capacity_rps"])
    limits = fastest_first.assign(bar="limit", **capacity_as_throughput)
    group_keys = ["protocol", "replicas"]
    bar_keys = [*group_keys, "bar"]
    # Of the rows for one bar, the first is kept, which is the fastest.
    known_bars = pd.concat([limits, fastest_first]).drop_duplicates(bar_keys)

    groups = points[group_keys].drop_duplicates().sort_values(group_keys)
    all_bars = groups.merge(pd.DataFrame({"bar": list(BAR_LABELS)}), how="cross")
    return all_bars.merge(known_bars, how="left", on=bar_keys)


def _compares_backends(points: pd.DataFrame) -> bool:
    """Return whether modelled hosts ran on both backends, and only these and the hosts vary."""
    has_limits = bool(np.isfinite(points["capacity_rps"]).any())
    has_both = {"ray", "simulation"} <= set(points["backend"])
    has_one_point_per_bar = (
        not with_variants(points).duplicated(["protocol", "replicas", "backend"]).any()
    )
    return has_both and has_limits and has_one_point_per_bar


@theme.plot(
    "Computed limit vs. simulator vs. Ray",
    "Each protocol has three bars: the hosts' computed limit, the simulated throughput, and the "
    "throughput of real processes on Ray. Percentages are relative to the limit.",
    caption="Computed host capacity vs. the highest throughput in the simulator and on Ray.",
    applies_to=_compares_backends,
)
def capacity_and_throughput(points: pd.DataFrame) -> go.Figure:
    """Plot the capacity, and the throughput in virtual and real time, by protocol and replicas."""
    rows = validation_bars(points)
    rows["group"] = rows["protocol"].map(theme.label) + rows["replicas"].map(", {} hosts".format)
    rows["number"] = [_bar_text(row) for row in rows.to_dict("records")]
    top = float(np.nanmax(rows[list(_RATES)].to_numpy(np.float64), initial=1.0))
    figure = theme.figure(
        capacity_and_throughput.title,
        **groups_layout(rows),
        yaxis=Axis.of(THROUGHPUT).layout(rows) | {"range": [0, _ROOM_FOR_LABELS * top]},
    )
    for bar, rows_of_bar in rows.groupby("bar", sort=False):
        labels = bar_labels(rows_of_bar, "throughput_rps").update(offsetgroup=str(bar))
        figure.add_traces([_bars(rows_of_bar, str(bar)), _bar_legend(str(bar)), labels])
    return figure


def _bars(rows: pd.DataFrame, bar: str) -> go.Bar:
    marker = {
        "color": [theme.with_opacity(protocol, _OPACITIES[bar]) for protocol in rows["protocol"]],
        "line": {"color": [theme.colour(protocol) for protocol in rows["protocol"]], "width": 1.5},
    }
    hovers = [_bar_hover_text(row) for row in rows.to_dict("records")]
    trace = measured_bars(rows.set_index("point"), THROUGHPUT, hovers)
    return trace.update(offsetgroup=bar, name=BAR_LABELS[bar], showlegend=False, marker=marker)


def _bar_legend(bar: str) -> go.Bar:
    """Return the legend entry of a kind of bar, in grey."""
    marker = {"color": _LEGEND_COLOURS[bar], "line": {"color": theme.MUTED, "width": 1.5}}
    return go.Bar(x=[None], y=[None], name=BAR_LABELS[bar], marker=marker)


def _bar_text(row: dict[Hashable, Any]) -> str:
    """Return the text above a bar: its throughput and, if measured, its share of capacity."""
    if math.isnan(row["throughput_rps"]):
        return "not<br>known" if row["bar"] == "limit" else "no valid<br>run"
    rate = format_si(row["throughput_rps"])
    if row["bar"] == "limit" or math.isnan(row["capacity_rps"]):
        return rate
    return f"{rate}<br>{row['throughput_rps'] / row['capacity_rps']:.0%}"


def _bar_hover_text(row: dict[Hashable, Any]) -> str:
    if math.isnan(row["throughput_rps"]):
        return ""  # There is no bar.
    facts = {}
    if not math.isnan(row["capacity_rps"]):
        share = row["throughput_rps"] / row["capacity_rps"]
        facts["Share of limit"] = f"{share:.1%} ({row['bottleneck']})"
    return hover_text(f"{row['group']}, {BAR_LABELS[row['bar']]}", as_point(row), facts)


# --- Calibration --------------------------------------------------------------------------------


BUILT_IN_SHARE = 0.1
"""Share of execution in the CPU time of a request, as Paxoscope's model of a host assumes it."""

_PREDICTED = "spaxos"
"""The protocol whose throughput depends on that share, and is drawn as a band."""
_ORIGINS = {"jpaxos": "fitted at 3 hosts", "spaxos": "predicted", "multipaxos": "predicted"}
"""How the model arrives at the throughput of each protocol, for the legend."""
_BAND_OPACITY = 0.18
_SPLIT_OPACITY = 0.6


def throughput_by_split(points: pd.DataFrame) -> pd.DataFrame:
    """Return the highest throughput for each protocol, split of CPU time and number of replicas.

    The CPU time of a request is split between serving its client and executing it. Columns:
    protocol, share (of execution, from 0 to 1), replicas and throughput_rps. Each row keeps the
    index label of its point.
    """
    cpu_us = points["cpu_us_per_executed_request"] + points["cpu_us_per_client_request"]
    share = (points["cpu_us_per_executed_request"] / cpu_us).round(3)
    keys = ["protocol", "share", "replicas"]
    with_share = points.assign(share=share)
    best = with_share.groupby(keys)["throughput_rps"].idxmax()
    return with_share.loc[best, [*keys, "throughput_rps"]]


@theme.plot(
    "Sensitivity to the assumed execution share",
    "The leader's CPU time per request is fitted, but the share spent on execution is assumed. "
    "The band spans S-Paxos throughput over all tested shares. Each dotted line is one share, and "
    "the solid line uses the host profile's share.",
    caption="Throughput vs. host count, for several assumed execution shares of the CPU time per "
    "request.",
)
def calibration(points: pd.DataFrame) -> go.Figure:
    """Plot throughput vs. replicas: JPaxos as lines, S-Paxos as a band over all shares."""
    rows = throughput_by_split(points)
    figure = theme.figure(
        calibration.title,
        xaxis=Axis.of("replicas").layout(rows),
        yaxis=Axis.of(THROUGHPUT).layout(rows),
    )
    predicted = rows[rows["protocol"] == _PREDICTED]
    figure.add_traces(_split_band(predicted))
    for _, line_rows in rows.groupby(["protocol", "share"]):
        first = line_rows.iloc[0]
        line_points = points.loc[line_rows.index]
        figure.add_trace(_split_line(first["protocol"], first["share"], line_points))
    _label_shares(figure, predicted)
    return figure.update_layout(margin_r=60, legend_traceorder="normal")


def _label_shares(figure: go.Figure, predicted: pd.DataFrame) -> None:
    """Write the share of execution at the right end of each line of the band."""
    for last_point in predicted.groupby("share").tail(1).to_dict("records"):
        place = {
            "x": last_point["replicas"],
            "y": last_point[THROUGHPUT],
            "xanchor": "left",
            "xshift": 8,
        }
        percent = f"{last_point['share']:.0%}"
        text = f"<b>{percent}</b>" if last_point["share"] == BUILT_IN_SHARE else percent
        figure.add_annotation(text=text, showarrow=False, **place)


def _split_band(rows: pd.DataFrame) -> list[go.Scatter]:
    """Return the edges of the band. The space between them is filled."""
    by_replicas = rows.groupby("replicas")["throughput_rps"]
    low = by_replicas.min()
    high = by_replicas.max()
    shares = f"{rows['share'].min():.0%} to {rows['share'].max():.0%}"
    band = {"fill": "tonexty", "fillcolor": theme.with_opacity(_PREDICTED, _BAND_OPACITY)}
    name = f"{theme.label(_PREDICTED)}, {shares}"
    lower = guide(low.index, low, name, line={"width": 0})
    upper = guide(high.index, high, name, line={"width": 0})
    return [lower.update(showlegend=False), upper.update(band)]


def _split_line(protocol: str, share: float, points: pd.DataFrame) -> dict[str, Any]:
    """Return the line for one execution share: solid for the built-in share, else dotted."""
    curve = Curve.of(protocol, points, f"{theme.label(protocol)}, {share:.0%} execution")
    name = f"{theme.label(protocol)} ({_ORIGINS[protocol]})"
    line = measured_line(curve, "replicas", THROUGHPUT) | {"name": name, "error_y": None}
    if share == BUILT_IN_SHARE:
        return line | {"showlegend": True}
    dotted = {"color": theme.with_opacity(protocol, _SPLIT_OPACITY), "dash": "dot", "width": 1.2}
    return line | {"mode": "lines", "line": dotted, "showlegend": False}
