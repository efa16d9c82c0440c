"""Styles the marks of a figure for print: their sizes, and differences that are visible in grey."""

from collections import defaultdict
from collections.abc import Sequence
from itertools import chain, cycle
from typing import Any

import plotly.graph_objects as go

from dashboards.style import theme

_POINT = 96 / 72
"""Pixels of a point, the unit of fonts."""
TEXT = 8 * _POINT
SMALL_TEXT = 7 * _POINT
"""Font sizes of titles, and of labels and legends, in pixels."""

_MARKER_SCALE, _LINE_SCALE = 0.7, 0.65
"""Sizes relative to those on a screen."""
_THIN = 0.8
_ERROR_BARS = {"thickness": _THIN, "width": 2}

_SYMBOLS = (
    *("circle", "square-open", "triangle-up", "diamond-open", "x", "triangle-down-open"),
    *("square", "circle-open", "diamond", "cross", "star", "triangle-up-open"),
)
_FILLED = ("circle", "square", "triangle-up", "diamond", "triangle-down", "star", "cross", "x")
_DASHES = ("solid", "6px,2px", "2px,2px", "8px,2px,2px,2px", "12px,3px", "8px,2px,2px,2px,2px,2px")
_SHORT_DASHES = {"dash": "4px,2px", "dot": "1px,2px"}
"""Plotly's own dashes are longer than many features of a small panel."""
_PLAIN, _HATCHED = ("", ".", "-", "|"), ("/", "x", "\\", "+")
"""Patterns of bars. A caption may call some bars hatched."""

_Entry = Sequence[Any]
"""The traces of one entry of the legend."""


def style(figure: go.Figure) -> None:
    """Restyle the traces and shapes of a figure."""
    if figure.layout.showlegend is not False:
        _distinguish_curves(_entries(figure, "scatter"))
        _distinguish_bars(_entries(figure, "bar"))
    figure.for_each_trace(_shrink_scatter, {"type": "scatter"})
    for kind in ("scatter", "bar"):
        figure.update_traces(error_x=_ERROR_BARS, error_y=_ERROR_BARS, selector={"type": kind})
    figure.update_traces(textfont_size=SMALL_TEXT, showscale=False, selector={"type": "heatmap"})
    figure.update_traces(textfont_size=SMALL_TEXT, selector={"type": "bar"})
    for shape in figure.select_shapes({"type": "line"}):
        shape.line.update(width=_THIN, dash=_SHORT_DASHES.get(shape.line.dash, shape.line.dash))


def _entries(figure: go.Figure, kind: str) -> list[_Entry]:
    """Return the traces of a type by their entry in the legend. Those without one are left out."""
    entries: dict[str, list[Any]] = defaultdict(list)
    for trace in figure.select_traces({"type": kind}):
        if kind != "scatter" or _is_of_curve(trace):
            entries[trace.legendgroup or trace.name].append(trace)
    return [entry for entry in entries.values() if any(t.showlegend is not False for t in entry)]


def _is_of_curve(trace: go.Scatter) -> bool:
    """Return whether a trace is no text, no halo, and no explanation in grey."""
    is_grey = theme.MUTED in {str(trace.marker.color), trace.line.color}
    return not (trace.mode == "text" or trace.marker.opacity or is_grey)


def _distinguish_curves(entries: Sequence[_Entry]) -> None:
    """Give each curve its own symbol or, if it has none, its own dashes."""
    entries = sorted(entries, key=lambda entry: str(entry[0].name))  # The same in all figures.
    marked = [entry for entry in entries if any("markers" in trace.mode for trace in entry)]
    for number, entry in enumerate(marked):
        for trace in entry:
            if isinstance(trace.marker.symbol, tuple):  # Hollow points have a meaning.
                shape = _FILLED[number % len(_FILLED)]
                trace.marker.symbol = [
                    each.replace("circle", shape) for each in trace.marker.symbol
                ]
            else:
                trace.marker.symbol = _SYMBOLS[number % len(_SYMBOLS)]
    plain = [entry for entry in entries if entry not in marked]
    if len({entry[0].line.dash for entry in plain}) < len(plain):
        for number, entry in enumerate(plain):
            for trace in entry:
                trace.line.dash = _DASHES[number % len(_DASHES)]


def _distinguish_bars(entries: Sequence[_Entry]) -> None:
    """Give each kind of bars its own pattern, unless patterns already tell bars of a kind apart."""
    shapes = [
        {shape for bars in entry for shape in bars.marker.pattern.shape or [""]}
        for entry in entries
    ]
    if any(len(each) > 1 for each in shapes):
        return
    hatched = [each != {""} for each in shapes]
    plain = _PLAIN if any(hatched) else [*chain(*zip(_PLAIN, _HATCHED, strict=True))]
    patterns = {False: cycle(plain), True: cycle(_HATCHED)}
    for entry, is_hatched in zip(entries, hatched, strict=True):
        pattern = {"shape": next(patterns[is_hatched]), "size": 5, "solidity": 0.25}
        for bars in entry:
            bars.marker.pattern = {**pattern, "fillmode": "overlay", "fgopacity": 1}


def _shrink_scatter(trace: go.Scatter) -> None:
    if trace.marker.size is not None:
        trace.marker.size *= _MARKER_SCALE
    trace.marker.line.width = 1 if "open" in str(trace.marker.symbol) else 0
    trace.line.width = _LINE_SCALE * (2 if trace.line.width is None else trace.line.width)
    trace.line.dash = _SHORT_DASHES.get(trace.line.dash, trace.line.dash)
    trace.textfont.size = SMALL_TEXT
