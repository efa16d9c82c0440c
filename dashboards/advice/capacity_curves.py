"""Plots the computed peak throughput against request size or host count.

The figures show the designs of an `Advice`. Nothing is measured here: the peak follows from the
host resource that would saturate first.
"""

import plotly.graph_objects as go

from dashboards.figures.style import theme
from experiments.extras.advice.answer import Advice
from experiments.extras.advice.computing import tuned_config
from experiments.model.capacity import capacity
from experiments.schema import short_name
from experiments.schema.bottleneck import Cause
from experiments.text import figure_text, setting_title

ALONG = {key: setting_title(key) for key in ("request_bytes", "replicas")}
"""The settings available for the x axis, with their axis titles."""

_VALUES = {
    "request_bytes": [1 << bits for bits in range(5, 17)],  # 32 bytes to 64 KiB.
    "replicas": [3, 5, 7, 9, 11],
}
"""The values at which the peaks are computed. The question's own value is added to them."""

_SYMBOLS = {
    Cause.CPU: "circle",
    Cause.EXECUTION: "circle",
    Cause.UPLINK: "triangle-up",
    Cause.DOWNLINK: "triangle-up",
    Cause.DISK: "square",
}


def capacity_curves(advice: Advice, along: str) -> go.Figure:
    """Plot a line per design, with markers that show its bottleneck, and mark the question."""
    question = advice.question
    asked_value = getattr(question.config(), along)
    values = sorted({*_VALUES[along], asked_value})
    # Skip a design with the same peak as another curve, or with another host count.
    designs = [
        design
        for design in advice.designs
        if not design.moves_only_leader and along not in design.settings
    ]
    rates = []
    figure = theme.figure("Computed peak throughput and bottleneck", height=420)
    for design in designs:
        peaks = [capacity(tuned_config(question, design, {along: value})) for value in values]
        rates += [peak.throughput_rps for peak in peaks]
        figure.add_scatter(
            x=values,
            y=[peak.throughput_rps for peak in peaks],
            name=figure_text(design.name),
            mode="lines+markers",
            line=theme.line(design.variant, theme.dash(advice.designs.index(design))),
            marker={"symbol": [_SYMBOLS[peak.bottleneck.cause] for peak in peaks], "size": 8},
            text=[short_name(peak.bottleneck) for peak in peaks],
            hovertemplate="%{y:,.3r} requests/s, bottleneck: %{text}",
        )
    figure.add_vline(asked_value, line={"color": theme.MUTED, "width": 6}, opacity=0.3)
    if along == "replicas":
        x_axis = {"title": {"text": ALONG[along]}, "tickvals": values}
    else:
        x_axis = theme.log_axis(ALONG[along], values)
    return figure.update_layout(
        xaxis=x_axis,
        yaxis=theme.log_axis("Peak throughput (requests/s)", rates),
        legend={"orientation": "h", "x": 0, "yanchor": "top", "y": -0.25},
    )
