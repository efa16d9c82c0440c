"""Figures of the model's peaks beside measured ones."""

from collections.abc import Mapping, Sequence

import plotly.graph_objects as go

from dashboards.plots.curves import guide, shaded_area
from dashboards.style import theme
from dashboards.style.markup import figure_text
from experiments.results.calibration_file import Calibration
from experiments.results.model_errors import CLOSE_SHARE, UNCOUNTED, Point, format_error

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
    below, above = 1 - CLOSE_SHARE, 1 + CLOSE_SHARE
    corners = [below * low, below * high, above * high, above * low]
    band = shaded_area([low, high, high, low], corners, f"within {CLOSE_SHARE:.0%}")
    dotted = {"dash": "dot", "width": 1}
    twice = guide([low, high], [2 * low, 2 * high], "twice the measured peak", line=dotted)
    figure.add_traces([band.update(legendrank=2000), twice.update(legendrank=2001)])
    for rank, (name, group) in enumerate(groups.items()):
        symbol = _SYMBOLS[rank % len(_SYMBOLS)]
        colour = theme.COLOURS[rank % len(theme.COLOURS)]
        for is_hollow in (False, True):
            shown = [each for each in group if (each.role in UNCOUNTED) == is_hollow]
            figure.add_scatter(
                x=[each.measured_rps for each in shown],
                y=[each.model_rps for each in shown],
                mode="markers",
                name=figure_text(name),
                legendgroup=name,
                showlegend=not is_hollow or len(shown) == len(group),
                marker={
                    "color": colour,
                    "symbol": f"{symbol}-open" if is_hollow else symbol,
                    "size": 10,
                    "line": {"width": 1.5 * is_hollow},
                },
                text=[figure_text(f"{each.name}: {format_error(each.error)}") for each in shown],
                hoverinfo="text+name",
            )
    return figure.update_layout(legend_tracegroupgap=0)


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
    percent = calibration.error_percent
    for protocol in dict.fromkeys(each.protocol for each in points):
        curve = [each for each in points if each.protocol == protocol]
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
