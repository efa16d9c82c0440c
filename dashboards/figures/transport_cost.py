"""Plots what it costs to send messages as calls of Ray actors, compared with sockets.

`cost_per_curve` prepares a table of points. `transport_costs` draws it, with a curve for each
protocol and transport against the number of clients. The backend `null_actor` is a baseline: an
actor that does nothing when called.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.curves import Curve, points_with
from dashboards.figures.drawing.facets import Shown, lines
from dashboards.figures.drawing.hover import hover_text
from dashboards.figures.drawing.layout import AUTOMATIC, View, place_settings
from dashboards.figures.drawing.traces import measured_line
from dashboards.figures.style import theme
from experiments.analysis import NO_SUITE, host_us_per_message
from experiments.schema import MEASURES, Point, cell, points_in, varying_settings
from experiments.storage import CONFIGURATION_COLUMNS
from experiments.text import measure_text, relative_text

_PER_MESSAGE = "host_us_per_message"

PANELS = {
    "throughput_rps": MEASURES["throughput_rps"].title,
    "latency_ms_p50": MEASURES["latency_ms_p50"].title,
    _PER_MESSAGE: "Host CPU (µs/message)",
}
"""The title of each panel, by its measure."""

_MAY_VARY = ("backend", "transport", "case")
"""Settings that distinguish curves, in addition to the protocol and its replicas."""


class _Style(NamedTuple):
    """How the curves of one transport look."""

    name: str
    dash: str
    marker_rank: int


_STYLES = {
    ("ray", "sockets"): _Style("sockets", "solid", 0),
    ("ray", "tcp"): _Style("TCP", "dashdot", 0),
    ("ray", "ray"): _Style("Ray calls", "dash", 1),
    ("null_actor", "ray"): _Style("Null actor", "dot", 2),
}
"""The styles by backend and transport."""


def has_both_transports(runs: pd.DataFrame) -> bool:
    """Return whether some runs use Ray calls, and all other configuration settings are equal."""
    other_settings = [key for key in CONFIGURATION_COLUMNS if key not in _MAY_VARY]
    uses_calls = (runs["transport"] == "ray") & (runs["backend"] != "simulation")
    return bool(uses_calls.any() and not varying_settings(runs, other_settings))


def cost_per_curve(runs: pd.DataFrame, counters: pd.DataFrame) -> pd.DataFrame:
    """Return one row per curve and number of clients. `runs` must be valid.

    It is a table of points with `host_us_per_message`, and with `curve`, the name of each curve.
    A row has the name of its first run.
    """
    per_message = host_us_per_message(runs, counters).rename(_PER_MESSAGE)
    measured = runs[runs["backend"] != "simulation"].join(per_message, on="run_id")
    points = points_with(measured, _PER_MESSAGE)
    return points.assign(curve=[*map(_curve_name, points_in(points))])


def _curve_name(point: Point) -> str:
    style = _STYLES[point["backend"], point["transport"]]
    if point["backend"] == "null_actor":  # It runs no protocol.
        return style.name
    return f"{theme.label(point['protocol'])}, {style.name}"


def summary_sentences(table: pd.DataFrame) -> Iterator[str]:
    """Yield sentences, as HTML, about the table of `cost_per_curve` with the most clients."""
    at_most_clients = table[table["clients"] == table["clients"].max()]
    for protocol, rows in at_most_clients[at_most_clients["backend"] == "ray"].groupby("protocol"):
        by_transport = rows.sort_values("repeats").set_index("transport").to_dict("index")
        ray = by_transport.pop("ray", None)
        sockets = next(iter(by_transport.values()), None)  # Both other transports are sockets.
        if ray and sockets:
            ratios = {key: relative_text(ray, sockets, key) for key in PANELS}
            yield (
                f"<b>{theme.label(str(protocol))}</b>, Ray calls vs. sockets: "
                f"{ratios['throughput_rps']} the throughput, {ratios['latency_ms_p50']} the "
                f"median latency, and {ratios['host_us_per_message']} the CPU time per message."
            )
    null_points = points_in(table[table["backend"] == "null_actor"].sort_values("clients"))
    if null_points:
        fewest_clients = null_points[0]
        busiest = max(null_points, key=lambda point: float(point["throughput_rps"]))
        yield (
            "An empty Ray call has a round-trip time of "
            f"{measure_text(fewest_clients, 'latency_ms_p50', 'ms')}. An actor serves at most "
            f"{measure_text(busiest, 'throughput_rps')} calls per second."
        )


@theme.plot(
    "Actor runtime overhead",
    "The same code sends its messages over sockets or as Ray calls. The gap between two lines of "
    "one colour is the overhead of Ray calls. A message can carry many requests, and a call many "
    "messages.",
    caption="Throughput, median latency and CPU time per message vs. client count, for each "
    "transport.",
    applies_to=has_both_transports,
)
def transport_costs(table: pd.DataFrame, view: View = AUTOMATIC) -> go.Figure:
    """Plot the table of `cost_per_curve` vs. clients, with one panel per measure.

    `layout.meta["sentences"]` has `summary_sentences`.
    """
    layout = place_settings(
        table, NO_SUITE, view, x="clients", directions=["rows"], in_legend=_MAY_VARY
    )
    measures = [Shown(Axis.of(measure, title, is_log=True)) for measure, title in PANELS.items()]
    figure = lines(transport_costs.title, layout, measures, measures_in="columns", draw=_line)
    sentences = list(summary_sentences(layout.points))
    return figure.update_layout(
        legend=theme.LEGEND_BELOW, meta=figure.layout.meta | {"sentences": sentences}
    )


def _line(curve: Curve, x: str, y: str) -> list[dict[str, Any]]:
    """Return the line of a curve, with the name and the style of its transport."""
    first_point = curve.records[0]
    style = _STYLES[first_point["backend"], first_point["transport"]]
    hovers = [
        hover_text(cell(row, "curve"), row, {PANELS[_PER_MESSAGE]: measure_text(row, _PER_MESSAGE)})
        for row in curve.records
    ]
    look = {
        "line": theme.line(curve.protocol, style.dash),
        "marker": theme.marker(curve.protocol, style.marker_rank),
        "hovertext": hovers,
    }
    return [measured_line(replace(curve, label=cell(first_point, "curve")), x, y) | look]
