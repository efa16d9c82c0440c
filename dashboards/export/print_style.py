"""Restyles a Plotly figure for print, where it is small and may have no colours.

Markers and lines shrink. Curves get different symbols or dashes, and bars different patterns, so
that a reader can tell them apart in grey.
"""

import re
from collections import defaultdict
from collections.abc import Sequence
from itertools import chain, cycle
from typing import Any

import numpy as np
import plotly.graph_objects as go

from dashboards.figures.drawing.builders import CAPACITY_LABEL
from dashboards.figures.style import theme

_PIXELS_PER_POINT = 96 / 72
"""An inch has 96 pixels, and 72 points, the unit of fonts."""
TEXT = 8 * _PIXELS_PER_POINT
SMALL_TEXT = 7 * _PIXELS_PER_POINT
"""Font sizes of titles, and of labels and legends, in pixels."""

_MARKER_SCALE, _LINE_SCALE = 0.7, 0.65
"""Sizes relative to those on a screen."""
_DEFAULT_LINE_WIDTH = 2
"""What Plotly uses for a trace that sets no width."""
_THIN_LINE_WIDTH = 0.8
_ERROR_BARS = {"thickness": _THIN_LINE_WIDTH, "width": 2}

_SHAPES = ("circle", "square", "triangle-up", "diamond", "triangle-down", "star", "cross", "x")
"""The markers of curves. All are filled, because a hollow one means a bound."""
_DASHES = ("solid", "6px,2px", "2px,2px", "8px,2px,2px,2px", "12px,3px", "8px,2px,2px,2px,2px,2px")
_SHORT_DASHES = {"dash": "4px,2px", "dot": "1px,2px"}
"""Plotly's own dashes are longer than many features of a small panel."""
_PLAIN_PATTERNS, _HATCHED_PATTERNS = ("", ".", "-", "|"), ("/", "x", "\\", "+")
"""Patterns of bars. Bars that are hatched on a screen stay hatched, as a caption may say so."""

_SIZED_FOR_SCREEN = re.compile(r'<span style="font-size: \d+px">(.*?)</span>')
"""A part of a text that is small on a screen, but would be larger than the rest on paper."""

_LegendEntry = Sequence[Any]
"""The traces of one entry of the legend."""


def style(figure: go.Figure) -> None:
    """Restyle the traces, shapes and notes of a figure."""
    if figure.layout.showlegend is not False:
        entries = _legend_entries(figure)
        _distinguish_curves([entry for entry in entries if not _bars_in(entry)])
        _distinguish_bars([_shown_by_a_bar(entry) for entry in entries if _bars_in(entry)])
    figure.for_each_trace(_shrink_scatter, {"type": "scatter"})
    for kind in ("scatter", "bar"):
        figure.update_traces(error_x=_ERROR_BARS, error_y=_ERROR_BARS, selector={"type": kind})
    figure.update_traces(textfont_size=SMALL_TEXT, showscale=False, selector={"type": "heatmap"})
    figure.update_traces(textfont_size=SMALL_TEXT, selector={"type": "bar"})
    for note in figure.layout.annotations:
        note.text = _SIZED_FOR_SCREEN.sub(r"\1", note.text or "")
    for shape in figure.select_shapes({"type": "line"}):
        shape.line.update(
            width=_THIN_LINE_WIDTH, dash=_SHORT_DASHES.get(shape.line.dash, shape.line.dash)
        )


def scale_markers(trace: go.Scatter, factor: float) -> None:
    """Multiply the size of a trace's markers, which may be one for each."""
    if trace.marker.size is not None:
        trace.marker.size = np.multiply(trace.marker.size, factor).tolist()


def _legend_entries(figure: go.Figure) -> list[_LegendEntry]:
    """Return the bars and curves by their entry in the legend. Those without one are left out."""
    entries: dict[str, list[Any]] = defaultdict(list)
    for trace in figure.data:
        if trace.type == "bar" or (trace.type == "scatter" and _shows_measurements(trace)):
            entries[trace.legendgroup or trace.name].append(trace)
    return [entry for entry in entries.values() if _is_in_legend(entry)]


def _bars_in(entry: _LegendEntry) -> _LegendEntry:
    return [trace for trace in entry if trace.type == "bar"]


def _shown_by_a_bar(entry: _LegendEntry) -> _LegendEntry:
    """Return an entry's bars, and make one of them represent it in the legend, with its pattern."""
    bars = _bars_in(entry)
    if not _is_in_legend(bars):
        for trace in entry:
            trace.showlegend = trace is bars[0]
    return bars


def _is_in_legend(traces: Sequence[Any]) -> bool:
    return any(trace.showlegend is not False for trace in traces)


def _shows_measurements(trace: go.Scatter) -> bool:
    """Return whether a trace is part of a curve, not a text, highlight, guide or capacity line."""
    is_grey = theme.MUTED in {str(trace.marker.color), trace.line.color}
    is_limit = trace.meta == CAPACITY_LABEL
    is_pale = np.max(trace.marker.opacity or 1) < 1
    return not (trace.mode == "text" or is_pale or is_grey or is_limit)


def _has_markers(trace: go.Scatter) -> bool:
    """Return whether all points of a trace have markers, not just isolated ones."""
    return "markers" in trace.mode and not isinstance(trace.marker.opacity, tuple)


def _distinguish_curves(entries: Sequence[_LegendEntry]) -> None:
    """Give each curve with markers its own symbol, and each other curve its own dashes."""
    # In the order of their names, the same curves get the same look in every figure.
    entries = sorted(entries, key=lambda entry: str(entry[0].name))
    with_markers = [entry for entry in entries if any(map(_has_markers, entry))]
    for number, entry in enumerate(with_markers):
        for trace in entry:
            _set_symbol(trace, number)
    without_markers = [entry for entry in entries if entry not in with_markers]
    dashes_in_use = {entry[0].line.dash for entry in without_markers}
    if len(dashes_in_use) < len(without_markers):
        for number, entry in enumerate(without_markers):
            for trace in entry:
                trace.line.dash = _DASHES[number % len(_DASHES)]


def _set_symbol(trace: go.Scatter, curve_number: int) -> None:
    """Change a trace's marker shape, keeping hollow markers hollow and special marks unchanged."""
    shape = _SHAPES[curve_number % len(_SHAPES)]

    def reshaped(symbol: str) -> str:
        old_shape, _, _ = symbol.partition("-open")
        return symbol.replace(old_shape, shape) if old_shape in theme.SYMBOLS else symbol

    symbols = trace.marker.symbol or "circle"
    has_symbol_per_point = isinstance(symbols, tuple)
    trace.marker.symbol = [*map(reshaped, symbols)] if has_symbol_per_point else reshaped(symbols)


def _distinguish_bars(entries: Sequence[_LegendEntry]) -> None:
    """Give the bars of each legend entry their own pattern, unless an entry already has several."""
    patterns_by_entry = [_patterns_in(entry) for entry in entries]
    if any(len(patterns) > 1 for patterns in patterns_by_entry):
        return
    traces = list(chain(*entries))
    if any(bars.textposition == "inside" for bars in traces):
        # A pattern would obscure the numbers. Outlined segments follow the legend's order.
        for bars in traces:
            bars.marker.line = {"color": "white", "width": _THIN_LINE_WIDTH}
        return
    are_hatched = [patterns != {""} for patterns in patterns_by_entry]
    hatched_patterns = cycle(_HATCHED_PATTERNS)
    if any(are_hatched):
        other_patterns = cycle(_PLAIN_PATTERNS)
    else:  # Hatching suggests an upper bound, so it is the last resort.
        other_patterns = cycle(chain(_PLAIN_PATTERNS, reversed(_HATCHED_PATTERNS)))
    for entry, is_hatched in zip(entries, are_hatched, strict=True):
        shape = next(hatched_patterns if is_hatched else other_patterns)
        pattern = {"shape": shape, "size": 5, "solidity": 0.25}
        for bars in entry:
            bars.marker.pattern = {**pattern, "fillmode": "overlay", "fgopacity": 1}


def _patterns_in(entry: _LegendEntry) -> set[str]:
    """Return the patterns of the bars of a legend entry. A bar without a pattern has ""."""
    return {shape for bars in entry for shape in bars.marker.pattern.shape or [""]}


def _shrink_scatter(trace: go.Scatter) -> None:
    scale_markers(trace, _MARKER_SCALE)
    has_outline = "open" in str(trace.marker.symbol) or trace.marker.line.width
    trace.marker.line.width = 1 if has_outline else 0
    screen_width = _DEFAULT_LINE_WIDTH if trace.line.width is None else trace.line.width
    trace.line.width = _LINE_SCALE * screen_width
    trace.line.dash = _SHORT_DASHES.get(trace.line.dash, trace.line.dash)
    trace.textfont.size = SMALL_TEXT
