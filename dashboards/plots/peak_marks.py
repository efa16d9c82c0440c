"""Marks the throughputs that are not known to be peaks, in a figure that also has peaks."""

from collections.abc import Sequence
from functools import partial
from typing import Any

import plotly.graph_objects as go

from dashboards.plots import bound_marks
from dashboards.plots.builders import Axis
from dashboards.plots.curves import Curve
from dashboards.plots.facets import Shown, lines
from dashboards.plots.guides import legend_entry
from dashboards.plots.layout import Layout
from dashboards.plots.traces import measured_line
from dashboards.style import theme
from experiments.results.bottlenecks.limits import Limit
from experiments.results.comparison.variation import LOADS
from experiments.results.estimates.bounds import Bound
from experiments.results.measures import THROUGHPUT

_MEASURES = (Shown(Axis.of(THROUGHPUT)),)


def throughput_lines(
    title: str, layout: Layout, notes: Sequence[str] = (), **options: Any
) -> go.Figure:
    """Plot the throughput as `lines` does, with hollow markers where it is no known peak."""
    if bounds := _bounds_to_mark(layout):
        explained = bound_marks.explanations(bounds, has_bars=False)
        notes = [*notes, *(sentence for _, sentence in explained)]
        options["draw"] = partial(_marked_line, bounds)
    return lines(title, layout, _MEASURES, notes=notes, **options)


def _bounds_to_mark(layout: Layout) -> set[Bound]:
    """Return which bounds get a mark. Lower ones need none along a load, or if all points are."""
    curves = [curve for panel in layout.panels for curve in panel.curves]
    bounds = {Limit.of(point).bound for curve in curves for point in curve.records}
    if layout.x in LOADS or len(bounds) == 1:
        bounds.discard("at least")
    return bounds - {"exact"}


def _marked_line(to_mark: set[Bound], curve: Curve, x: str, y: str) -> list[dict[str, Any]]:
    trace = measured_line(curve, x, y)
    shape = trace["marker"]["symbol"]
    bounds = (Limit.of(point).bound for point in curve.records)
    symbols = [bound_marks.symbol(shape, each) if each in to_mark else shape for each in bounds]
    outline = {"width": 2, "color": theme.colour(curve.protocol)}
    marked = trace | {"marker": trace["marker"] | {"symbol": symbols, "line": outline}}
    if symbols[0] == shape:
        return [marked]
    # The legend would show the first marker, and a hollow one never stands for a protocol.
    entry = legend_entry(curve.name, marker=trace["marker"], line=trace["line"])
    return [marked | {"showlegend": False}, entry.update(legendgroup=curve.name).to_plotly_json()]
