"""Marks the throughputs that are not known to be peaks, in a figure that also has peaks."""

from collections.abc import Sequence
from typing import Any

import plotly.graph_objects as go

from dashboards.plots.builders import Axis
from dashboards.plots.curves import Curve
from dashboards.plots.facets import Shown, lines
from dashboards.plots.guides import legend_entry
from dashboards.plots.layout import Layout
from dashboards.plots.traces import measured_line
from dashboards.style import theme
from experiments.results.bottlenecks.limits import is_peak
from experiments.results.comparison.variation import LOADS
from experiments.results.measures import THROUGHPUT

_MEASURES = (Shown(Axis.of(THROUGHPUT)),)


def throughput_lines(
    title: str, layout: Layout, notes: Sequence[str] = (), **options: Any
) -> go.Figure:
    """Plot the throughput as `lines` does, with hollow markers where it is no known peak."""
    if _needs_marks(layout):
        notes = [*notes, "Hollow markers are not known to be peaks."]
        options["draw"] = _marked_line
    return lines(title, layout, _MEASURES, notes=notes, **options)


def _needs_marks(layout: Layout) -> bool:
    """Return whether only some points are peaks. Along a load, the curves show that themselves."""
    curves = [curve for panel in layout.panels for curve in panel.curves]
    kinds = {is_peak(point) for curve in curves for point in curve.records}
    return layout.x not in LOADS and len(kinds) > 1


def _marked_line(curve: Curve, x: str, y: str) -> list[dict[str, Any]]:
    trace = measured_line(curve, x, y)
    shape = trace["marker"]["symbol"]
    symbols = [shape if is_peak(point) else f"{shape}-open" for point in curve.records]
    outline = {"width": 2, "color": theme.colour(curve.protocol)}
    marked = trace | {"marker": trace["marker"] | {"symbol": symbols, "line": outline}}
    if symbols[0] == shape:
        return [marked]
    # The legend would show the first marker, and a hollow one never stands for a protocol.
    entry = legend_entry(curve.name, marker=trace["marker"], line=trace["line"])
    return [marked | {"showlegend": False}, entry.update(legendgroup=curve.name).to_plotly_json()]
