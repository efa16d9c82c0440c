"""Figures that compare the model's peaks and latencies with measurements of external systems.

A `ValidationPoint` has the model's peak (`model_rps`) and, if available, the measured one
(`measured_rps`).
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

import plotly.graph_objects as go

from dashboards.figures.drawing.guides import guide, shaded_area
from dashboards.figures.style import theme
from experiments.extras.calibration.calibration_file import Calibration
from experiments.model.model_errors import (
    CLOSE_SHARE,
    UNCOUNTED,
    Latency,
    Statistic,
    ValidationPoint,
)
from experiments.text import figure_text, format_percent

_SYMBOLS = ("circle", "square", "diamond", "triangle-up", "triangle-down", "pentagon", "hexagon")
_MARGIN = 1.5
"""The factor by which the axes reach beyond the points."""


class _Pair(NamedTuple):
    """A measured value and the model's, as one marker."""

    measured: float
    model: float
    name: str
    is_counted: bool
    """Whether it tests the model, unlike a value that the model was fitted to."""


def predicted_against_measured(groups: Mapping[str, Sequence[ValidationPoint]]) -> go.Figure:
    """Plot the model's peak against the measured one, with a colour for each group of points.

    Points that do not test the model, such as those that it was fitted to, are hollow.
    """
    pairs_by_group = {
        group: [
            _Pair(point.measured_rps, point.model_rps, point.name, point.role not in UNCOUNTED)
            for point in points
            if point.measured_rps
        ]
        for group, points in groups.items()
    }
    return _plot_pairs(pairs_by_group, "peak", "requests/s", theme.SI_TICKS)


def latency_against_measured(groups: Mapping[str, Sequence[Latency]]) -> go.Figure:
    """Plot the model's mean latency against the measured one, like `predicted_against_measured`."""
    pairs_by_group = {
        group: [
            _Pair(
                latency.measured_ms, latency.model_ms, latency.name, latency.role not in UNCOUNTED
            )
            for latency in latencies
            if latency.statistic is Statistic.MEAN
        ]
        for group, latencies in groups.items()
    }
    return _plot_pairs(pairs_by_group, "mean latency", "ms", theme.PLAIN_TICKS)


def _plot_pairs(
    groups: Mapping[str, Sequence[_Pair]], quantity: str, unit: str, ticks: str
) -> go.Figure:
    """Plot the model's values against the measured ones. Empty groups are left out."""
    groups = {name: pairs for name, pairs in groups.items() if pairs}
    values: list[float] = []
    for pairs in groups.values():
        for pair in pairs:
            values += [pair.model, pair.measured]
    figure = theme.figure(
        "Predicted vs. measured",
        xaxis=theme.log_axis(f"Measured {quantity} ({unit})", values, ticks),
        yaxis=theme.log_axis(f"Predicted {quantity} ({unit})", values, ticks),
        height=620,
    )
    figure.add_traces(_error_guides(min(values) / _MARGIN, max(values) * _MARGIN, quantity))
    for rank, (name, pairs) in enumerate(groups.items()):
        counted = [pair for pair in pairs if pair.is_counted]
        uncounted = [pair for pair in pairs if not pair.is_counted]
        filled = _markers(name, rank, counted, is_hollow=False)
        hollow = _markers(name, rank, uncounted, is_hollow=True)
        # The legend shows a hollow marker only for a group that has no filled ones.
        figure.add_traces([filled.update(showlegend=True), hollow.update(showlegend=not counted)])
    return figure.update_layout(legend_tracegroupgap=0)


def _error_guides(low: float, high: float, quantity: str) -> list[go.Scatter]:
    """Return the band in which a prediction is close, and the line at which it is twice as high."""
    below = 1 - CLOSE_SHARE
    above = 1 + CLOSE_SHARE
    band = shaded_area(
        [low, high, high, low],
        [below * low, below * high, above * high, above * low],
        f"within {CLOSE_SHARE:.0%}",
    )
    twice = guide(
        [low, high],
        [2 * low, 2 * high],
        f"twice the measured {quantity}",
        line={"dash": "dot", "width": 1},
    )
    # Plotly's default rank is 1000, so these come last in the legend.
    return [band.update(legendrank=2000), twice.update(legendrank=2001)]


def _markers(name: str, rank: int, pairs: Sequence[_Pair], *, is_hollow: bool) -> go.Scatter:
    """Return the markers of some pairs of the `rank`-th group."""
    symbol = _SYMBOLS[rank % len(_SYMBOLS)]
    errors = [format_percent(pair.model / pair.measured - 1) for pair in pairs]
    return go.Scatter(
        x=[pair.measured for pair in pairs],
        y=[pair.model for pair in pairs],
        mode="markers",
        name=figure_text(name),
        legendgroup=name,
        marker={
            "color": theme.COLOURS[rank % len(theme.COLOURS)],
            "symbol": f"{symbol}-open" if is_hollow else symbol,
            "size": 10,
            "line": {"width": 1.5 if is_hollow else 0.0},
        },
        text=[
            figure_text(f"{pair.name}: {error}") for pair, error in zip(pairs, errors, strict=True)
        ],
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
        "Peak throughput vs. hosts",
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
