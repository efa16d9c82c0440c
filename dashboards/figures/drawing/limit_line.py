"""Draws a p99 limit across latency curves.

A baseline with another limit has a line of its own.
"""

from collections.abc import Iterator
from typing import NamedTuple

import plotly.graph_objects as go

from dashboards.figures.drawing import baseline
from dashboards.figures.drawing.grid import Json
from dashboards.figures.drawing.guides import guide, legend_entry
from dashboards.figures.drawing.layout import Layout
from dashboards.figures.style import theme
from experiments.text import limit_phrase

NAME = "limit"

_LINE = {"dash": "longdashdot", "width": 1.2}
_BASELINE_LINE = _LINE | {"dash": "longdash", "color": baseline.paler(theme.MUTED)}


class _Limit(NamedTuple):
    limit_ms: float
    name: str
    line: Json


def limits_ms(layout: Layout) -> list[float]:
    """Return the heights of the `lines`, which the y axis must include."""
    return [each.limit_ms for each in _limits(layout)]


def lines(layout: Layout, x_axis: Json) -> Iterator[Json]:
    """Yield a horizontal line across a panel for each limit."""
    ends = [10**end if x_axis.get("type") == "log" else end for end in x_axis["range"]]
    for each in _limits(layout):
        trace = guide(ends, [each.limit_ms] * 2, each.name, line=each.line)
        yield dict(trace.update(meta=NAME, showlegend=False).to_plotly_json())


def explanations(layout: Layout) -> Iterator[tuple[go.Scatter, str]]:
    """Yield each limit's entry of the legend. The first comes with a sentence for the caption."""
    sentence = "A horizontal line is a p99 limit, and a pale disc the highest rate within it."
    for each in _limits(layout):
        yield legend_entry(each.name, line=each.line), sentence
        sentence = ""


def _limits(layout: Layout) -> list[_Limit]:
    limit_ms = layout.operating_point.p99_limit_ms
    before_ms, after_ms = layout.context.differing_limits_ms.values() or (0.0, limit_ms)
    both = [
        _Limit(after_ms, limit_phrase(after_ms), _LINE),
        _Limit(before_ms, f"{baseline.NAME}: {before_ms:,g} ms", _BASELINE_LINE),
    ]
    return [each for each in both if each.limit_ms]
