"""Figures that compare the peak throughputs that our model predicts with those of real systems.

A `Point` is one configuration of a real system, with the model's peak (`model_rps`) and, if it was
measured, the real one (`measured_rps`). A `Calibration` is a model that was fitted to one system.
"""

from collections.abc import Mapping, Sequence

import plotly.graph_objects as go

from dashboards.plots.guides import guide, shaded_area
from dashboards.style import theme
from dashboards.style.markup import figure_text
from experiments.results.calibration_file import Calibration
from experiments.results.model_errors import CLOSE_SHARE, UNCOUNTED, Point, format_error

_SYMBOLS = ("circle", "square", "diamond", "triangle-up", "triangle-down", "pentagon", "hexagon")
_MARGIN = 1.5
"""The factor by which the axes reach beyond the points."""


def predicted_against_measured(groups: Mapping[str, Sequence[Point]]) -> go.Figure:
    """Plot the model's peak against the measured one, with a colour for each group of points.

    Points that do not test the model, such as those that it was fitted to, are hollow.
    """
    points = [point for group in groups.values() for point in group]
    rates: list[float] = []
    for point in points:
        rates += [rate for rate in (point.model_rps, point.measured_rps) if rate]
    figure = theme.figure(
        "Predicted against measured",
        xaxis=theme.log_axis("Measured peak (requests/s)", rates),
        yaxis=theme.log_axis("Peak of the model (requests/s)", rates),
        height=620,
    )
    figure.add_traces(_error_guides(min(rates) / _MARGIN, max(rates) * _MARGIN))
    for rank, (name, group) in enumerate(groups.items()):
        counted = [point for point in group if point.role not in UNCOUNTED]
        uncounted = [point for point in group if point.role in UNCOUNTED]
        filled = _markers(name, rank, counted, is_hollow=False)
        hollow = _markers(name, rank, uncounted, is_hollow=True)
        # The legend shows a hollow marker only for a group that has no filled ones.
        figure.add_traces([filled.update(showlegend=True), hollow.update(showlegend=not counted)])
    return figure.update_layout(legend_tracegroupgap=0)


def _error_guides(low_rps: float, high_rps: float) -> list[go.Scatter]:
    """Return the band in which a prediction is close, and the line at which it is twice as high."""
    below = 1 - CLOSE_SHARE
    above = 1 + CLOSE_SHARE
    band = shaded_area(
        [low_rps, high_rps, high_rps, low_rps],
        [below * low_rps, below * high_rps, above * high_rps, above * low_rps],
        f"within {CLOSE_SHARE:.0%}",
    )
    twice = guide(
        [low_rps, high_rps],
        [2 * low_rps, 2 * high_rps],
        "twice the measured peak",
        line={"dash": "dot", "width": 1},
    )
    # Plotly's default rank is 1000, so these come last in the legend.
    return [band.update(legendrank=2000), twice.update(legendrank=2001)]


def _markers(name: str, rank: int, points: Sequence[Point], *, is_hollow: bool) -> go.Scatter:
    """Return the markers of some points of the `rank`-th group."""
    symbol = _SYMBOLS[rank % len(_SYMBOLS)]
    return go.Scatter(
        x=[point.measured_rps for point in points],
        y=[point.model_rps for point in points],
        mode="markers",
        name=figure_text(name),
        legendgroup=name,
        marker={
            "color": theme.COLOURS[rank % len(theme.COLOURS)],
            "symbol": f"{symbol}-open" if is_hollow else symbol,
            "size": 10,
            "line": {"width": 1.5 if is_hollow else 0.0},
        },
        text=[figure_text(f"{point.name}: {format_error(point.error)}") for point in points],
        hoverinfo="text+name",
    )


def peaks_by_hosts(calibration: Calibration) -> go.Figure:
    """Plot the model's peaks as lines, and the measured ones as markers, by the number of hosts.

    Only the points with the same conditions as the calibration's `main` point are drawn.
    """
    main = next(point for point in calibration.points if point.name == calibration.main)
    points = [point for point in calibration.points if point.conditions == main.conditions]
    points.sort(key=lambda point: point.replicas)
    host_counts = sorted({point.replicas for point in points})
    figure = theme.figure(
        "Peaks by the number of hosts",
        xaxis={"title": {"text": "Hosts"}, "tickvals": host_counts},
        yaxis=theme.linear_axis("Peak throughput (requests/s)"),
    )
    error_bars = None
    if calibration.error_percent:
        error_bars = {"type": "percent", "value": calibration.error_percent, "thickness": 1}
    for protocol in dict.fromkeys(point.protocol for point in points):
        curve = [point for point in points if point.protocol == protocol]
        figure.add_scatter(
            x=[point.replicas for point in curve],
            y=[point.model_rps for point in curve],
            name=figure_text(f"{calibration.name_of(curve[0])}, model"),
            mode="lines+markers",
            line=theme.line(protocol, "dash"),
            marker={"symbol": "circle-open", "size": 10, "color": theme.colour(protocol)},
            error_y=error_bars,
        )
    measured = [point for point in points if point.measured_rps]
    return figure.add_scatter(
        x=[point.replicas for point in measured],
        y=[point.measured_rps for point in measured],
        name=figure_text(f"{calibration.name_of(measured[0])}, measured"),
        mode="markers",
        marker={"symbol": "diamond", "size": 11, "color": theme.SCHEMES["light"].ink},
        legendrank=0,
    )
