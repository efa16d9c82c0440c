"""Figures of the model's peaks beside measured ones."""

from collections.abc import Mapping, Sequence

import plotly.graph_objects as go

from dashboards.style import theme
from dashboards.style.markup import figure_text
from experiments.results.calibration_file import CalibratedPoint, Calibration
from experiments.results.model_errors import CLOSE_SHARE, FITTED, Point, format_error

_SYMBOLS = ("circle", "square", "diamond", "triangle-up", "triangle-down", "pentagon", "hexagon")
_MARGIN = 1.5
"""The factor by which the axes reach beyond the points."""


def predicted_against_measured(groups: Mapping[str, Sequence[Point]]) -> go.Figure:
    """Plot the model's peak against the measured one. Fitted points are hollow."""
    points = [each for group in groups.values() for each in group]
    rates = [rate for each in points for rate in (each.model_rps, each.measured_rps) if rate]
    low, high = min(rates) / _MARGIN, max(rates) * _MARGIN
    figure = theme.figure(
        "Predicted against measured",
        xaxis=theme.log_axis("Measured peak (requests/s)", rates),
        yaxis=theme.log_axis("Peak of the model (requests/s)", rates),
        height=620,
    )
    band = [share * rate for share, rate in _corners(low, high)]
    figure.add_scatter(
        x=[rate for _, rate in _corners(low, high)],
        y=band,
        mode="none",
        fill="toself",
        fillcolor=theme.NEUTRAL_BACKGROUND,
        name=f"within {CLOSE_SHARE:.0%}",
        hoverinfo="skip",
        legendrank=2000,
    )
    figure.add_scatter(
        x=[low, high],
        y=[2 * low, 2 * high],
        mode="lines",
        line={"color": theme.MUTED, "dash": "dot", "width": 1},
        name="twice the measured peak",
        hoverinfo="skip",
        legendrank=2001,
    )
    for rank, (name, group) in enumerate(groups.items()):
        symbol = _SYMBOLS[rank % len(_SYMBOLS)]
        colour = theme.COLOURS[rank % len(theme.COLOURS)]
        for is_fitted in (False, True):
            shown = [each for each in group if (each.role == FITTED) == is_fitted]
            figure.add_scatter(
                x=[each.measured_rps for each in shown],
                y=[each.model_rps for each in shown],
                mode="markers",
                name=figure_text(name),
                legendgroup=name,
                showlegend=not is_fitted or len(shown) == len(group),
                marker={
                    "color": colour,
                    "symbol": f"{symbol}-open" if is_fitted else symbol,
                    "size": 10,
                    "line": {"width": 1.5 * is_fitted},
                },
                text=[figure_text(f"{each.name}: {format_error(each.error)}") for each in shown],
                hoverinfo="text+name",
            )
    return figure.update_layout(legend_tracegroupgap=0)


def _corners(low: float, high: float) -> list[tuple[float, float]]:
    below, above = 1 - CLOSE_SHARE, 1 + CLOSE_SHARE
    return [(below, low), (below, high), (above, high), (above, low)]


def peaks_by_hosts(calibration: Calibration) -> go.Figure:
    """Plot the peaks of the main point's workload against the number of hosts."""
    main = next(each for each in calibration.points if each.name == calibration.main)
    points = [each for each in calibration.points if each.conditions == main.conditions]
    points.sort(key=lambda each: each.replicas)
    counts = sorted({each.replicas for each in points})
    figure = theme.figure(
        "Peaks by the number of hosts",
        xaxis={"title": {"text": "Hosts"}, "tickvals": counts},
        yaxis=theme.linear_axis("Peak throughput (requests/s)"),
    )
    curves: dict[str, list[CalibratedPoint]] = {}
    for each in points:
        curves.setdefault(each.protocol, []).append(each)
    percent = calibration.error_percent
    for protocol, curve in curves.items():
        figure.add_scatter(
            x=[each.replicas for each in curve],
            y=[each.model_rps for each in curve],
            name=figure_text(f"{calibration.name_of(curve[0])}, model"),
            mode="lines+markers",
            line=theme.line(protocol, "dash"),
            marker={"symbol": "circle-open", "size": 10, "color": theme.colour(protocol)},
            error_y={"type": "percent", "value": percent, "thickness": 1} if percent else None,
        )
    measured = [each for each in points if each.measured_rps]
    return figure.add_scatter(
        x=[each.replicas for each in measured],
        y=[each.measured_rps for each in measured],
        name=figure_text(f"{calibration.name_of(measured[0])}, measured"),
        mode="markers",
        marker={"symbol": "diamond", "size": 11, "color": theme.SCHEMES["light"].ink},
        legendrank=0,
    )
