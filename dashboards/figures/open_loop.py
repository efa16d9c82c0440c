"""Plots the latency of protocols against the offered load, for open-loop clients.

Each curve has the points of one protocol at all rates.
"""

from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.curves import Curve, split_into_curves
from dashboards.figures.drawing.facets import Shown, lines, title_against
from dashboards.figures.drawing.guides import legend_entry
from dashboards.figures.drawing.hover import hover_text
from dashboards.figures.drawing.layout import AUTOMATIC, View, place_settings
from dashboards.figures.drawing.traces import measured_line
from dashboards.figures.style import theme
from experiments.analysis import NO_SUITE, SweepContext, sustained_load
from experiments.schema import Point, cell
from experiments.text import format_significant, format_three_digits


def open_loop_points(points: pd.DataFrame) -> pd.DataFrame:
    """Return the points with open-loop clients, ordered by offered load.

    `points` is the result of `points.aggregate_repeats`. The new column `kept_up` says whether
    the system sustained the offered load. If not, its latency depends on the length of the run, so
    `points` has none. This function fills in what was observed.
    """
    arriving = points[points["arrival_rate_rps"] > 0].sort_values("arrival_rate_rps")
    return arriving.assign(
        kept_up=sustained_load(arriving),
        latency_ms_p50=arriving["observed_ms_p50"],
        latency_ms_p99=arriving["observed_ms_p99"],
    )


def has_offered_loads(points: pd.DataFrame) -> bool:
    """Return whether something was measured at several offered loads."""
    offered = points[points["arrival_rate_rps"] > 0]
    return any(len(curve.records) > 1 for curve in split_into_curves(offered, "arrival_rate_rps"))


_OVERLOADED = "overloaded"

LOAD_PANELS = {
    "latency_ms_p50": "p50 from arrival",
    "latency_ms_p99": "p99 from arrival",
    "service_ms_p99": "p99 service time",
}


@theme.plot(
    "Latency vs. offered load",
    "Latency starts when a request arrives, so it includes queueing at the client. Service time "
    "starts when the request is sent, and is all that closed-loop clients measure.",
    caption="Latency vs. offered load: median and p99 from a request's arrival, and p99 from when "
    "it was sent (service time).",
    applies_to=has_offered_loads,
)
def latency_at_equal_load(
    points: pd.DataFrame, view: View = AUTOMATIC, *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot the latency and service time of open-loop points vs. offered load."""
    rate = "arrival_rate_rps"
    layout = place_settings(open_loop_points(points), context, view, x=rate, directions=["rows"])
    measures = [
        Shown(Axis.of(measure, "Latency (ms)", is_log=True), label)
        for measure, label in LOAD_PANELS.items()
    ]
    hollow = legend_entry(
        _OVERLOADED, marker={"size": 9, "symbol": "circle-open", "line": {"width": 2}}
    )
    meaning = "Hollow markers are overloaded, so their latency grows with the run length."
    return lines(
        title_against(layout, rate, latency_at_equal_load.title, "Latency"),
        layout,
        measures,
        measures_in="columns",
        draw=_load_line,
        marks={_OVERLOADED: (hollow, meaning)},
    )


def _load_line(curve: Curve, x: str, y: str) -> list[dict[str, Any]]:
    """Return the line of a curve, with hollow markers where the system is overloaded."""
    colour = theme.colour(curve.protocol)
    symbols = ["circle" if kept_up else "circle-open" for kept_up in curve.rows["kept_up"]]
    marker = {"color": colour, "size": 9, "symbol": symbols, "line": {"width": 2, "color": colour}}
    hovers = [_load_hover_text(curve.name, point) for point in curve.records]
    kind = None if curve.rows["kept_up"].all() else _OVERLOADED
    return [measured_line(curve, x, y, hovers) | {"marker": marker, "meta": kind}]


def _load_hover_text(name: str, row: Point) -> str:
    # By chance, more requests can arrive than on average.
    share = min(1.0, row["throughput_rps"] / row["arrival_rate_rps"])
    facts = {
        "Offered": f"{format_three_digits(row['arrival_rate_rps'])} requests/s",
        "Served": f"{share:.0%}",
        "Service time p99": f"{format_significant(row['service_ms_p99'])} ms",
        "In flight": f"{row['in_flight']:,.0f} requests",
    }
    state = "" if cell(row, "kept_up") else ", overloaded"
    return hover_text(f"{name}{state}", row, facts)
