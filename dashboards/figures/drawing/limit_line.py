"""Draws a suite's p99 limit across its latency curves, and marks the highest rate within it."""

from collections.abc import Iterator

import plotly.graph_objects as go

from dashboards.figures.drawing.curves import Curve
from dashboards.figures.drawing.grid import Json
from dashboards.figures.drawing.guides import guide, halo, legend_entry
from experiments.analysis import IS_HIGHEST
from experiments.schema import THROUGHPUT
from experiments.text import limit_phrase

NAME = "limit"

_LINE = {"dash": "longdashdot", "width": 1.2}


def line(limit_ms: float, x_axis: Json) -> Json:
    """Return a horizontal line across a panel."""
    ends = [10**end if x_axis.get("type") == "log" else end for end in x_axis["range"]]
    trace = guide(ends, [limit_ms] * 2, limit_phrase(limit_ms), line=_LINE)
    return dict(trace.update(meta=NAME, showlegend=False).to_plotly_json())


def marks(curve: Curve, colour: str) -> Iterator[Json]:
    """Yield a disc on the p99 of a curve's highest rate within the limit, if it has one."""
    for point in curve.records:
        if point.get(IS_HIGHEST) and point[THROUGHPUT] > 0:
            yield halo(point[THROUGHPUT], point["latency_ms_p99"], colour).to_plotly_json()


def explanation(limit_ms: float) -> tuple[go.Scatter, str]:
    """Return the entry of the legend, and a sentence for the caption."""
    sentence = "The horizontal line is the p99 limit, and a pale disc the highest rate within it."
    return legend_entry(limit_phrase(limit_ms), line=_LINE), sentence
