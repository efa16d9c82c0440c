"""Marks the throughputs that are bounds: unsustainable ones, and peaks that were not reached."""

from collections.abc import Sequence
from typing import Any

import plotly.graph_objects as go

from dashboards.figures.drawing import bound_marks
from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.curves import Curve
from dashboards.figures.drawing.facets import Shown, lines
from dashboards.figures.drawing.guides import legend_entry
from dashboards.figures.drawing.layout import Layout
from dashboards.figures.drawing.traces import measured_line
from dashboards.figures.style import theme
from experiments.schema import AT, THROUGHPUT, Bottleneck, Bound, Point, points_in
from experiments.suite import SUITES_OF_PEAKS

_MEASURES = (Shown(Axis.of(THROUGHPUT)),)


def throughput_lines(
    title: str, layout: Layout, notes: Sequence[str] = (), **options: Any
) -> go.Figure:
    """Plot the throughput as `lines` does, with hollow markers where it is only a bound."""
    if bounds := set(map(_bound, points_in(layout.points))) - {"exact"}:
        explained = bound_marks.explanations(bounds, has_bars=False)
        notes = [*notes, *(sentence for _, sentence in explained)]
        options["draw"] = _marked_line
    return lines(title, layout, _MEASURES, notes=notes, **options)


def _bound(point: Point) -> Bound:
    """Return a marker's bound. A throughput at a load that the user chose is no lower bound."""
    bound = Bottleneck.of(point).bound
    stands_for_peak = point["peak_role"] == AT or point["suite"] in SUITES_OF_PEAKS
    return "exact" if bound == "at least" and not stands_for_peak else bound


def _marked_line(curve: Curve, x: str, y: str) -> list[dict[str, Any]]:
    trace = measured_line(curve, x, y)
    shape = trace["marker"]["symbol"]
    symbols = [bound_marks.symbol(shape, _bound(point)) for point in curve.records]
    outline = {"width": 2, "color": theme.colour(curve.protocol)}
    marked = trace | {"marker": trace["marker"] | {"symbol": symbols, "line": outline}}
    if symbols[0] == shape:
        return [marked]
    # The legend would show the first marker, and a hollow one never stands for a protocol.
    entry = legend_entry(curve.name, marker=trace["marker"], line=trace["line"])
    return [marked | {"showlegend": False}, entry.update(legendgroup=curve.name).to_plotly_json()]
