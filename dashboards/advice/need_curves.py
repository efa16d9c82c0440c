"""Plots p99 latency against load for each design of an `Advice`."""

import math

import plotly.graph_objects as go

from dashboards.figures.style import theme
from experiments.extras.advice.answer import Advice
from experiments.extras.advice.assessment import Assessment
from experiments.extras.advice.decision import Decision
from experiments.extras.advice.design import Design
from experiments.extras.advice.plan import Purpose
from experiments.text import figure_text

SHOWN_LOADS = 5
"""Loads above this multiple of the target are omitted. They would squeeze it against the axis."""


def has_need_curves(advice: Advice) -> bool:
    """Return whether any design has run under the needed load, or just below its peak."""
    return any(map(_has_curve, advice.designs))


def _has_curve(design: Design) -> bool:
    """Return whether a design has a point between its low load and its peak."""
    return not design.curve.keys().isdisjoint((Purpose.LOAD.value, Purpose.BELOW_PEAK.value))


@theme.plot(
    "Latency vs. load",
    "Each marker is one simulation; ringed markers have hosts down. A line turns upwards at its "
    "design's peak. A design meets your target if it is not overloaded and its markers at your "
    "load are below the star.",
)
def need_curves(advice: Advice) -> go.Figure:
    """Plot a line for each design that has run, and the need as a point."""
    figure = theme.figure(need_curves.title, height=420)
    decision = advice.decision
    for assessment in decision.assessments:
        if _has_curve(assessment.design):
            _add_design(figure, decision, assessment)
    _add_need(figure, advice)
    latencies_ms = [latency for trace in figure.data for latency in trace.y]
    return figure.update_layout(
        xaxis=theme.linear_axis("Load (requests/s)"),
        yaxis=theme.padded_log_axis("p99 latency (ms)", latencies_ms, theme.PLAIN_TICKS),
        legend={"orientation": "h", "x": 0, "yanchor": "top", "y": -0.25},
    )


def _add_design(figure: go.Figure, decision: Decision, assessment: Assessment) -> None:
    design = assessment.design
    points = sorted(design.curve.values())
    highest_rps = SHOWN_LOADS * (decision.question.load_rps or math.inf)
    # The low load always stays, even if the target load is even lower.
    shown = [points[0], *(point for point in points[1:] if point[0] <= highest_rps)]
    loads_rps, latencies_ms = zip(*shown, strict=True)
    rank = decision.designs.index(design)
    is_recommended = design is decision.recommended
    name = figure_text(f"{design.name} (overloaded)" if assessment.is_overloaded else design.name)
    line = theme.line(design.variant, theme.dash(rank)) | {"width": 4 if is_recommended else 1.5}
    marker = theme.marker(design.variant, rank)
    figure.add_scatter(
        x=loads_rps,
        y=latencies_ms,
        name=name,
        legendgroup=name,
        mode="lines+markers",
        line=line,
        marker=marker,
        hovertemplate="%{y:,.3r} ms at %{x:,.3r} requests/s",
    )
    if design.degraded and design.degraded.p99_ms and Purpose.LOAD.value in design.curve:
        load_rps, _ = design.curve[Purpose.LOAD.value]
        figure.add_scatter(
            x=[load_rps],
            y=[design.degraded.p99_ms],
            name=name,
            legendgroup=name,
            showlegend=False,
            mode="markers",
            marker=marker | {"size": 11, "line": {"width": 3, "color": theme.MUTED}},
            hovertemplate="%{y:,.3r} ms while hosts are down",
        )


def _add_need(figure: go.Figure, advice: Advice) -> None:
    """Mark the need as a point, or as a line if it has only a load or only a latency."""
    load_rps, p99_ms = advice.question.load_rps, advice.question.p99_ms
    guide = {"color": theme.MUTED, "width": 1, "dash": "dot"}
    if load_rps:
        figure.add_vline(load_rps, line=guide)
    if p99_ms:
        figure.add_hline(p99_ms, line=guide)
        figure.add_scatter(
            x=[load_rps or 0],
            y=[p99_ms],
            name="your target",
            mode="markers",
            marker={"symbol": "star", "size": 18, "color": theme.MUTED},
            cliponaxis=False,  # The target is often the end of an axis.
            hovertemplate="%{y:,.3r} ms",
        )
