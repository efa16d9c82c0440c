"""Draws one measure in the panels of a layout, with the marks of the comparison table.

A number on the x axis gets lines, and names get bars.
"""

from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any

import plotly.graph_objects as go

from dashboards.figures.drawing import (
    baseline,
    bound_marks,
    crossings,
    limit_line,
    peak_lines,
    reading_marks,
)
from dashboards.figures.drawing.curves import Curve
from dashboards.figures.drawing.grid import Json, Subplot, draw_grid
from dashboards.figures.drawing.guides import legend_entry
from dashboards.figures.drawing.hover import curve_hovers, marker_attributes
from dashboards.figures.drawing.layout import Layout, Panel
from dashboards.figures.drawing.marker_labels import BELOW_FIRST, label_markers, labels_note
from dashboards.figures.drawing.measure_axes import SettingAxis, ThroughputAxis, measure_axes
from dashboards.figures.style import theme
from experiments.analysis import BELOW_PEAK, PROTOCOL, READING, Cell
from experiments.schema import MEDIAN, P99
from experiments.text import OVERLOADED, cell_text, measure_name

_PANEL_HEIGHTS_PIXELS = {1: 220, 2: 150}
_LOW_PANEL_HEIGHT_PIXELS = 130
"""The panel height by row count, and the fallback for more rows."""

_CHARACTERS_ABOVE_BARS_MAX = 48
"""How many characters of numbers fit above the bars in a row of panels."""

_LIGHTEST, _DARKEST = 0.5, -0.3
"""The shares of white and of black in the first and the last shade of a protocol."""

_LINE = {"width": 2.5}
_FURTHER_LINE = {"dash": "dot", "width": 1.5}
_FURTHER_MARK = {"symbol": "line-ew", "size": 12}
_BAR_IN_LEGEND = {"symbol": "square", "size": 11}
_OVERLOAD_MARK = {"symbol": "arrow-up", "size": 10}
_OVERLOAD_STEP_SHARE = 0.04
"""The offset between the overload arrows of successive curves, as a share of the axis."""

_ONLY_A_MARK = {"hoverinfo": "skip", "showlegend": False, "cliponaxis": False}


def measure_panels(
    title: str,
    layout: Layout,
    subject: str,
    measure: str,
    further: Mapping[str, str],
    *,
    against: ThroughputAxis | None = None,
    has_intervals: bool = False,
) -> go.Figure:
    """Plot a measure of points vs. their setting, or `against` their throughput.

    `further` has the name and the column of each percentile drawn above it, with error bars if it
    `has_intervals`. For throughputs, the points need the columns of `with_roles`.
    """
    x = against or SettingAxis(layout)
    columns = [measure, *further.values()]
    limit_ms = layout.operating_point.p99_limit_ms if against and P99 in columns else 0.0
    guides = limit_line.limits_ms(layout) if limit_ms else []
    with_intervals = list(further.values()) if has_intervals else []
    drawn = [*columns, *(f"{column}_high" for column in with_intervals)]
    y_axes = measure_axes(layout, drawn, guides, has_lines=x.has_scale, subject=subject)
    # Bars need a zero, which a logarithmic axis lacks.
    has_bars = not x.has_scale and all(y.get("type") != "log" for y, _ in y_axes)
    drawing = _Drawing(
        layout, x, measure, further, limit_ms, has_bars=has_bars, has_intervals=has_intervals
    )
    subplots = []
    for panel, (y, y_scale) in zip(layout.panels, y_axes, strict=True):
        place = panel.row, panel.column, panel.labels
        subplots.append(Subplot(*place, [*drawing.traces(panel, y)], x.layout, y, "x", y_scale))
    explained = list(drawing.explanations([t for each in subplots for t in each.traces]))
    rows, _ = layout.shape
    mode = "group" if x.has_groups else "overlay"
    figure = draw_grid(
        title,
        layout,
        subplots,
        legend=[*drawing.legend(), *(entry for entry, _ in explained)],
        notes=[labels_note(layout)] if drawing.has_labels else [],
        marks=[sentence for _, sentence in explained if sentence],
        panel_height=_PANEL_HEIGHTS_PIXELS.get(rows, _LOW_PANEL_HEIGHT_PIXELS),
        barmode=mode,
        scattermode=mode,
        bargap=0.25,
        scattergap=0.25,
    )
    if further:  # For the figure's CSV, whose curves would otherwise not name their percentile.
        solid = "median" if measure == MEDIAN else measure_name(measure)
        figure.layout.meta = {**figure.layout.meta, "main_measure": solid}
    return figure


class _Drawing:
    def __init__(
        self,
        layout: Layout,
        x: SettingAxis | ThroughputAxis,
        measure: str,
        further: Mapping[str, str],
        limit_ms: float,
        *,
        has_bars: bool,
        has_intervals: bool,
    ) -> None:
        self._has_intervals = has_intervals
        self._limit_ms = limit_ms
        is_curve = isinstance(x, ThroughputAxis)
        self._rate_rps = layout.operating_point.rate_rps if is_curve else 0.0
        self.has_labels = is_curve and layout.x == "clients"
        """Whether markers are labelled with their client counts, which neither axis shows."""
        self._layout = layout
        self._x = x
        self._measure = measure
        self._further = further
        self._has_bars = has_bars
        self._curves = [curve for panel in layout.panels for curve in panel.curves]
        self._by_name = {curve.name: curve for curve in self._curves}

    def traces(self, panel: Panel, y: Json) -> Iterator[Json]:
        """Yield the traces of a panel that has this y axis."""
        if self._limit_ms:
            yield from limit_line.lines(self._layout, self._x.layout)
        if self._rate_rps:
            yield reading_marks.rate_line(self._rate_rps, y)
        main_traces = [self._main_trace(curve, y) for curve in panel.curves]
        if self.has_labels:
            x = self._x.layout
            label_markers(self._layout, panel.curves, main_traces, x, y, sides=BELOW_FIRST)
        for curve, main_trace in zip(panel.curves, main_traces, strict=True):
            names = {"legendgroup": curve.name, "showlegend": False}
            if self._x.has_groups:  # Otherwise Plotly would set each bar off its name.
                names["offsetgroup"] = self._slot(curve)
            for trace in self._curve_traces(curve, main_trace, y):
                yield trace | names
        current = [curve for curve in panel.curves if not curve.is_baseline]
        if isinstance(self._x, ThroughputAxis) and self._x.has_peaks:
            rows = {curve.name: row for row, curve in enumerate(current)}
            for curve in panel.curves:
                line = peak_lines.traces(curve, self._colour(curve), y, rows.get(curve.name, 0))
                names = {"legendgroup": curve.name, "showlegend": False}
                yield from (trace | names for trace in line)
        # At a limit or a rate, the discs are what a reader looks for.
        if self._x.has_scale and len(current) == 2 and not (self._limit_ms or self._rate_rps):
            one, other = (
                dict(zip(self._x.places(curve), self._cells(curve), strict=True))
                for curve in current
            )
            yield from crossings.marks(one, other, self._x.layout, y)

    def legend(self) -> Iterator[go.Scatter]:
        """Yield a legend entry per curve name, never styled as a bound."""
        for name, curve in self._by_name.items():
            colour = {"color": self._colour(curve)}
            look = {"marker": (_BAR_IN_LEGEND if self._has_bars else self._marker(curve)) | colour}
            if self._has_bars and curve.is_baseline:
                look["marker"] |= baseline.bar_outline(curve.protocol)
            if self._x.has_scale:
                look["line"] = _LINE | colour
            yield legend_entry(name, **look).update(legendgroup=name)

    def explanations(self, traces: Sequence[Json]) -> Iterator[tuple[go.Scatter, str]]:
        """Yield an entry of the legend and any sentence for each kind of mark among some traces."""
        kinds = {trace.get("meta") for trace in traces}
        for name in self._further:
            yield from self._percentile_explanations(name)
        bounds = {cell.estimate.bound for curve in self._curves for cell in self._cells(curve)}
        yield from bound_marks.explanations(bounds, has_bars=self._has_bars)
        if OVERLOADED in kinds:
            sentence = "An arrow marks overload, where latency grows without bound."
            yield legend_entry(OVERLOADED, marker=_OVERLOAD_MARK), sentence
        if peak_lines.NAME in kinds:
            yield peak_lines.explanation()
        if limit_line.NAME in kinds:
            yield from limit_line.explanations(self._layout)
        if reading_marks.RATE_LINE in kinds:
            yield reading_marks.rate_explanation(self._rate_rps)
        cells = (cell for curve in self._curves for cell in self._cells(curve))
        if reading_marks.SIGN in kinds or any(cell.estimate.is_interpolated for cell in cells):
            yield reading_marks.sign_explanation()
        if crossings.NAME in kinds:
            yield crossings.explanation()

    def _percentile_explanations(self, name: str) -> Iterator[tuple[go.Scatter, str]]:
        if self._x.has_scale:
            solid = "median" if self._measure == MEDIAN else measure_name(self._measure)
            sentence = f"Solid lines show the {solid}, and dotted lines the {name}."
            yield legend_entry(solid, line=_LINE), ""
            yield legend_entry(name, line=_FURTHER_LINE), sentence
        else:
            mark = _FURTHER_MARK | {"line": {"width": 2, "color": theme.MUTED}}
            yield legend_entry("median", marker=_BAR_IN_LEGEND if self._has_bars else {}), ""
            yield legend_entry(name, marker=mark), f"Short lines show the {name}, above the median."

    def _main_trace(self, curve: Curve, y: Json) -> Json:
        """Return the markers or bars of a curve's measure."""
        cells = self._cells(curve)
        hovers = curve_hovers(curve, self._measure)
        tildes = tuple(cell.estimate.tilde for cell in cells)
        return {
            **self._values(curve, self._measure, y),
            **(self._bars(curve, cells) if self._has_bars else self._markers(curve, cells)),
            **marker_attributes(curve.rows, hovers),
            "name": curve.name,
            "error_y": theme.interval(curve.rows, self._measure),
            **({"meta": tildes} if any(tildes) else {}),  # For the figure's CSV.
        }

    def _curve_traces(self, curve: Curve, main_trace: Json, y: Json) -> Iterator[Json]:
        """Yield a curve's main trace with the marks around it, from back to front."""
        cells = self._cells(curve)
        if self._limit_ms:
            yield from reading_marks.discs(curve, P99, self._colour(curve))
        for column in (self._measure, *self._further.values()) if self._rate_rps else ():
            yield from reading_marks.discs(curve, column, self._colour(curve))
        yield main_trace
        for name, column in self._further.items():
            yield self._values(curve, column, y) | self._percentile(curve, name, column)
        if self._has_numbers:
            yield _numbers(self._values(curve, f"{self._measure}_high", y), cells)
        else:
            yield from reading_marks.signs(self._x.places(curve), cells, self._colour(curve))
        if any(cell.estimate.is_overloaded for cell in cells):
            yield self._overloads(curve, cells, y)

    @cached_property
    def _has_numbers(self) -> bool:
        if not self._has_bars or self._further:
            return False
        _, columns = self._layout.shape
        bars = columns * len({place for curve in self._curves for place in self._x.places(curve)})
        if self._x.has_groups:
            bars *= len(set(map(self._slot, self._curves)))
        longest = max(len(cell_text(cell)) for c in self._curves for cell in self._cells(c))
        return bars * longest <= _CHARACTERS_ABOVE_BARS_MAX

    def _slot(self, curve: Curve) -> str:
        """Return a curve's place in a group of bars. A group per protocol needs none for others."""
        return f"{curve.rank} {curve.is_baseline}" if self._layout.x == PROTOCOL else curve.name

    def _cells(self, curve: Curve) -> list[Cell]:
        return [
            Cell.of(point, self._measure, is_below_peak=bool(point.get(BELOW_PEAK)))
            for point in curve.records
        ]

    def _values(self, curve: Curve, column: str, y: Json) -> Json:
        values = curve.rows[column]
        if y.get("type") == "log":
            values = values.where(values > 0)
        return {"type": "scatter", "x": self._x.places(curve), "y": values.tolist()}

    def _bars(self, curve: Curve, cells: Sequence[Cell]) -> Json:
        marker = bound_marks.bar_marker([cell.estimate.bound for cell in cells])
        return {"type": "bar", "marker": marker | {"color": self._colour(curve)}}

    def _markers(self, curve: Curve, cells: Sequence[Cell]) -> Json:
        colour = {"color": self._colour(curve)}
        usual = self._marker(curve)
        bounds = [cell.estimate.bound for cell in cells]
        marker = {
            "symbol": [bound_marks.symbol(usual["symbol"], bound) for bound in bounds],
            "size": [usual["size"] + (0 if bound == "exact" else 3) for bound in bounds],
            "line": {"width": 1.8, **colour},
            "opacity": 1,  # Plotly makes markers with several sizes translucent.
        }
        return {
            "mode": "lines+markers" if self._x.has_scale else "markers",
            "line": _LINE | colour,
            "marker": marker | colour,
            "cliponaxis": False,
        }

    def _marker(self, curve: Curve) -> dict[str, Any]:
        symbol = theme.marker(curve.protocol, curve.rank)["symbol"]
        return {"symbol": symbol, "size": 6 if self._x.has_scale else 9}

    def _percentile(self, curve: Curve, name: str, column: str) -> Json:
        colour = {"color": self._colour(curve)}
        texts = [f"{curve.name}, {name}: {cell_text(Cell.of(p, column))} ms" for p in curve.records]
        is_line = self._x.has_scale and curve.rows[column].count() > 1
        return {
            **marker_attributes(curve.rows, texts),
            "mode": "lines" if is_line else "markers",
            "line": _FURTHER_LINE | colour,
            "marker": _FURTHER_MARK | colour | {"line": {"width": 2, **colour}},
            "name": f"{curve.name}, {name}",
            **({"error_y": theme.interval(curve.rows, column)} if self._has_intervals else {}),
        }

    def _overloads(self, curve: Curve, cells: Sequence[Cell], y: Json) -> Json:
        """Return overload arrows at the upper edge, stacked if several curves have them."""
        pairs = zip(self._x.places(curve), cells, strict=True)
        places = [place for place, cell in pairs if cell.estimate.is_overloaded]
        low, high = y["range"]
        height = high - (high - low) * _OVERLOAD_STEP_SHARE * list(self._by_name).index(curve.name)
        return {
            "type": "scatter",
            "x": places,
            "y": [10**height if y.get("type") == "log" else height] * len(places),
            "mode": "markers",
            "marker": _OVERLOAD_MARK | {"color": self._colour(curve)},
            "name": f"{curve.name}, {OVERLOADED}",
            "meta": OVERLOADED,
            **_ONLY_A_MARK,
        }

    def _colour(self, curve: Curve) -> str:
        """Return the protocol's colour. Several curves of one protocol go from light to dark."""
        last_rank = max(each.rank for each in self._curves if each.protocol == curve.protocol)
        if not last_rank:
            return theme.colour(curve.protocol)
        mix = _LIGHTEST + (_DARKEST - _LIGHTEST) * curve.rank / last_rank
        return theme.shade(curve.protocol, mix)


def _numbers(tops: Json, cells: Sequence[Cell]) -> Json:
    """Return the numbers above bars. A reading without one has a dash in place of its bar."""
    # A figure has no footnotes, so it marks only bounds.
    texts = [cell_text(cell, cell.estimate.mark) if cell.has_number else "" for cell in cells]
    heights = list(tops["y"])
    for index, cell in enumerate(cells):
        if cell.point.get(READING) and not cell.has_number:
            texts[index], heights[index] = cell_text(cell), 0.0
    look = {"textposition": "top center", "textfont": {"size": 11}}
    return {**tops, "y": heights, "mode": "text", "text": texts, **look, **_ONLY_A_MARK}
