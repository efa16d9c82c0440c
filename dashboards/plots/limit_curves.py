"""Plots the computed peak of each design against the size of requests or the number of hosts."""

import plotly.graph_objects as go
from msgspec.structs import replace

from dashboards.style import theme
from experiments.advice.answer import Design
from experiments.advice.question import Question

ALONG = {"request_bytes": "Request size (bytes)", "replicas": "Hosts (count)"}
"""The settings against which it can plot, with the titles of their axes."""

_VALUES = {"request_bytes": [1 << bits for bits in range(5, 17)], "replicas": [3, 5, 7, 9, 11]}
_SYMBOLS = {"CPU": "circle", "link": "triangle-up", "disk": "square"}


def limit_curves(question: Question, along: str) -> go.Figure:
    """Plot a line for each design, whose markers show its limit, and a mark at the question."""
    configs = [each for each in question.designs().values() if not isinstance(each, str)]
    own = getattr(configs[0], along)
    values, rates = sorted({*_VALUES[along], own}), []
    figure = theme.figure("Where the limit moves (computed)", height=420)
    for rank, config in enumerate(configs):
        points = [Design.computed(replace(config, **{along: value})) for value in values]
        rates += [each.computed_rps for each in points]
        kinds = [next(kind for kind in _SYMBOLS if kind in each.limit) for each in points]
        figure.add_scatter(
            x=values,
            y=[each.computed_rps for each in points],
            name=config.case,
            mode="lines+markers",
            line=theme.line(points[0].variant, theme.dash(rank)),
            marker={"symbol": [_SYMBOLS[kind] for kind in kinds], "size": 8},
            text=[each.limit for each in points],
            hovertemplate="%{y:,.3r} requests/s, limited by %{text}",
        )
    figure.add_vline(own, line={"color": theme.MUTED, "width": 6}, opacity=0.3)
    by_hosts = {"title": {"text": ALONG[along]}, "tickvals": values}
    return figure.update_layout(
        xaxis=by_hosts if along == "replicas" else theme.log_axis(ALONG[along], values),
        yaxis=theme.log_axis("Peak throughput (requests/s)", rates),
        legend={"orientation": "h", "x": 0, "yanchor": "top", "y": -0.25},
    )
