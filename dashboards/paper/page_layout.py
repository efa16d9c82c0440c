"""Arranges the panels of a figure on a narrow page, so that no text overlaps or is cut.

On a screen, Plotly shrinks the panels until the texts fit. Here the texts get their space first,
and the height of the figure follows.
"""

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
import plotly.graph_objects as go

from dashboards.paper.print_style import SMALL_TEXT, TEXT
from dashboards.paper.text_size import height_of, width_of, wrap
from dashboards.style.markup import plain_values

# All sizes are in pixels.
_GAP = 6
"""Between texts and lines."""
_BETWEEN, _RIGHT = 16, 12
"""Between panels, and at the right: for the halves of labels at the ends of an axis."""
_PANEL_WIDTH_MIN = 60
"""Panels that would be narrower are stacked."""
_PANEL_HEIGHTS = {1: 190, 2: 130}
"""Largest heights of panels by the number of rows. With more rows, they are smaller."""
_PANEL_HEIGHT_MIN = 95
_BAR, _CELL = 12, 22
"""Height of a horizontal bar and its gap, and of a cell of a heat map."""
_LEGEND_ROW, _LEGEND_SYMBOL = 19, 46

_NEARER = 0.8
"""Distance of a label from its panel, relative to that on a screen."""


@dataclass
class _Panel:
    """The axes of a panel, and its place in the grid of panels."""

    x: Any
    y: Any
    row: int
    column: int

    @property
    def y_name(self) -> str:
        return str(self.y.plotly_name).replace("axis", "")


def arrange(figure: go.Figure, width: float) -> None:
    """Set the width and height of a figure, and the places of its panels, labels and legend."""
    panels = _panels(figure)
    _attach_headings(figure, panels)
    cells_width = _cells_width(figure)
    for panel in panels:
        _wrap_row_names(panel.y, 0.62 * width)
    _stack_if_narrow(panels, width, cells_width)
    rows, columns = 1 + max(each.row for each in panels), 1 + max(each.column for each in panels)
    height_max = _PANEL_HEIGHTS.get(rows, 100)
    for panel in panels:
        panel.y.title.text = wrap(panel.y.title.text or "", 0.8 * height_max, TEXT)
    left = [max(_left(each) for each in panels if each.column == at) for at in range(columns)]
    panel_width = (width - sum(left) - _RIGHT) / columns
    for panel in panels:
        _fit_labels(figure, panel, panel_width)
    above = [max(_above(figure, each) for each in panels if each.row == at) for at in range(rows)]
    below = [max(_below(each) for each in panels if each.row == at) for at in range(rows)]
    panel_height = _height(panels[0], panel_width, height_max)
    legend = _place_legend(figure, width)
    height = legend + sum(above) + sum(below) + rows * panel_height
    for panel in panels:
        start = sum(left[: panel.column + 1]) + panel.column * panel_width
        top = legend + sum(above[: panel.row + 1]) + sum(below[: panel.row])
        top += panel.row * panel_height
        panel.x.domain = [start / width, (start + panel_width) / width]
        panel.y.domain = [1 - (top + panel_height) / height, 1 - top / height]
    # The panels and their texts fill the figure.
    figure.update_layout(width=width, height=height, margin=dict.fromkeys("lrtb", 0))


def _panels(figure: go.Figure) -> list[_Panel]:
    pairs = [
        (x, figure.layout[f"yaxis{(x.anchor or 'y').removeprefix('y')}"])
        for x in figure.select_xaxes()
    ]
    starts = [round((x.domain or (0, 1))[0], 3) for x, _ in pairs]
    ends = [round((y.domain or (0, 1))[1], 3) for _, y in pairs]
    columns, rows = sorted({*starts}), sorted({*ends}, reverse=True)
    return [
        _Panel(x, y, rows.index(end), columns.index(start))
        for (x, y), start, end in zip(pairs, starts, ends, strict=True)
    ]


def _attach_headings(figure: go.Figure, panels: Sequence[_Panel]) -> None:
    """Let the headings of panels move with them, and other labels come nearer."""
    places = {
        (
            round(sum(panel.x.domain or (0, 1)) / 2, 3),
            round((panel.y.domain or (0, 1))[1], 3),
        ): panel
        for panel in panels
    }
    for note in figure.layout.annotations:
        note.update(font_size=SMALL_TEXT, yshift=_NEARER * (note.yshift or 0))
        panel = places.get((round(note.x, 3), round(note.y, 3))) if note.yref == "paper" else None
        if panel:
            name = panel.y_name
            note.update(x=0.5, xref=f"{name.replace('y', 'x')} domain", y=1, yref=f"{name} domain")


def _cells_width(figure: go.Figure) -> float:
    """Name the categories of heat maps, and return the width that the texts of their cells need."""
    least = 0.0
    for cells in figure.select_traces({"type": "heatmap"}):
        x, y = (plain_values(each) for each in (cells.x, cells.y))
        figure.layout[f"xaxis{(cells.xaxis or 'x')[1:]}"].categoryarray = x
        figure.layout[f"yaxis{(cells.yaxis or 'y')[1:]}"].categoryarray = y
        texts = plain_values(cells.text).ravel()
        least = max(least, len(x) * (_GAP / 2 + max(width_of(text, SMALL_TEXT) for text in texts)))
    return least


def _wrap_row_names(axis: Any, width: float) -> None:
    if axis.type == "category":
        names = axis.categoryarray
        axis.update(tickvals=names, ticktext=[wrap(name, width, SMALL_TEXT) for name in names])


def _stack_if_narrow(panels: Sequence[_Panel], width: float, least: float) -> None:
    columns = 1 + max(panel.column for panel in panels)
    space = (width - max(map(_left, panels))) / columns
    if columns > 1 and space < max(_PANEL_WIDTH_MIN, least):
        for panel in panels:
            panel.row, panel.column = panel.row * columns + panel.column, 0
            panel.y.showticklabels = True


def _height(panel: _Panel, width: float, height_max: float) -> float:
    if panel.x.type == panel.y.type == "category":
        return max(_CELL * len(panel.y.categoryarray), _PANEL_HEIGHT_MIN)
    if panel.y.type == "category":
        lines: int = max(1 + name.count("<br>") for name in panel.y.ticktext)
        return _BAR * lines * len(panel.y.ticktext)
    if panel.x.visible is False:  # A map.
        return 0.6 * width
    return min(max(0.62 * width, _PANEL_HEIGHT_MIN), height_max)


# --- Space around a panel -----------------------------------------------------------------------


def _left(panel: _Panel) -> float:
    axis = panel.y
    if axis.visible is False:
        return 0
    if axis.showticklabels is False:
        return _BETWEEN
    names = axis.ticktext if axis.type == "category" else ["0000"]
    labels = max(width_of(name, SMALL_TEXT) for name in names)
    return labels + 2 * _GAP + height_of(axis.title.text or "", TEXT)


def _above(figure: go.Figure, panel: _Panel) -> float:
    notes = figure.select_annotations({"yref": f"{panel.y_name} domain", "yanchor": "bottom"})
    heights = [note.yshift + height_of(note.text, SMALL_TEXT) for note in notes]
    return _GAP + max(heights, default=0)


def _below(panel: _Panel) -> float:
    axis = panel.x
    if axis.visible is False:
        return 0
    labels = 0.0
    if axis.showticklabels is not False:
        labels = _GAP + max(height_of(text, SMALL_TEXT) for text in axis.ticktext or ["0"])
    return labels + height_of(axis.title.text or "", TEXT) + _GAP


def _place_legend(figure: go.Figure, width: float) -> float:
    """Place the legend above the panels, in columns of equal width. Return its height."""
    names = [trace.name for trace in figure.data if trace.showlegend is not False and trace.name]
    if figure.layout.showlegend is False or not names:
        figure.layout.showlegend = False  # Or Plotly shows entries without a name.
        return 0
    entry = max(width_of(name, SMALL_TEXT) for name in names)
    columns = max(1, int(width / (entry + _LEGEND_SYMBOL)))
    figure.update_traces(legendgroup=None)  # Groups would have columns of their own.
    figure.layout.legend = {
        "orientation": "h", "traceorder": "normal", "font": {"size": SMALL_TEXT},
        "x": 0, "xanchor": "left", "y": 1, "yanchor": "top", "maxheight": 1,
        "entrywidth": entry, "entrywidthmode": "pixels",
    }  # fmt: skip
    return _LEGEND_ROW * math.ceil(len(names) / columns) + _GAP


# --- Labels along an axis -----------------------------------------------------------------------


def _fit_labels(figure: go.Figure, panel: _Panel, width: float) -> None:
    """Break the texts of a panel into lines, and leave out labels that have no space."""
    axis = panel.x
    axis.title.text = wrap(axis.title.text or "", width, TEXT)
    _fit_notes(figure, panel, width)
    _thin_log_labels(panel.y, _values_on(figure, panel.y_name), _PANEL_HEIGHT_MIN / 14)
    if axis.type == "category":
        names = axis.categoryarray
        space = width / len(names) - _GAP / 2
        axis.update(tickvals=names, ticktext=[wrap(name, space, SMALL_TEXT) for name in names])
        _drop_crowded_numbers(figure, space)
    elif axis.tickvals is not None:
        _thin_labels(axis, width)
    elif axis.visible is False:
        _make_room_for_texts(figure, width)
    else:
        axis.nticks = max(2, int(width / 40))
        _thin_log_labels(axis, [trace.x for trace in figure.data], width / 28)


def _fit_notes(figure: go.Figure, panel: _Panel, width: float) -> None:
    """Break the heading of a panel into lines, and keep other long texts above it on the page."""
    for note in figure.select_annotations({"yref": f"{panel.y_name} domain", "yanchor": "bottom"}):
        if note.xanchor == "center":
            note.text = wrap(note.text, width, SMALL_TEXT)
        elif note.xanchor == "right" and width_of(note.text, SMALL_TEXT) > width:
            note.update(x=0, xref=f"{panel.y_name.replace('y', 'x')} domain", xanchor="left")


def _values_on(figure: go.Figure, name: str) -> Iterator[Any]:
    """Yield the values of the traces on a vertical axis, and on those that match it."""

    def range_of(axis: str) -> str:
        return str(figure.layout[axis.replace("y", "yaxis")].matches or axis)

    for trace in figure.data:
        if range_of(trace.yaxis or "y") == range_of(name):
            yield trace.y


def _thin_log_labels(axis: Any, values: Iterable[Any], labels_max: float) -> None:
    """Label only the powers of ten if there is no space for the 2 and the 5 between them."""
    if axis.type == "log" and axis.dtick == "D2" and 3 * _decades(values) > labels_max:
        axis.dtick = 1


def _decades(values: Iterable[Any]) -> float:
    """Return how many powers of ten an axis with these values shows."""
    numbers = [number for each in values for number in plain_values(each).astype(float)]
    positive = [number for number in numbers if 0 < number < math.inf] or [1.0]
    return math.log10(max(positive) / min(positive)) or 2  # Plotly adds one on each side.


def _thin_labels(axis: Any, width: float) -> None:
    """Leave out each label that would touch the one before."""
    values = plain_values(axis.tickvals).astype(float)
    places = np.log(values) if axis.type == "log" else values
    places = (places - places[0]) / max(np.ptp(places), 1e-9) * 0.9 * width
    texts = [str(text) for text in axis.ticktext or values.astype(int)]
    end = -math.inf
    for at, place in enumerate(places):
        half = width_of(texts[at], SMALL_TEXT) / 2
        if place - half < end:
            texts[at] = ""
        else:
            end = place + half + _GAP / 2
    axis.ticktext = texts


def _drop_crowded_numbers(figure: go.Figure, width: float) -> None:
    """Remove the numbers on bars if they are wider than the bars. `width` is that of a group."""
    numbers = [*figure.select_traces({"type": "scatter", "mode": "text"})]
    bars = len({trace.offsetgroup for trace in numbers})
    texts = [text for trace in numbers for text in trace.text]
    if texts and max(width_of(text, SMALL_TEXT) for text in texts) > width / bars:
        figure.update_traces(visible=False, selector={"type": "scatter", "mode": "text"})


def _make_room_for_texts(figure: go.Figure, width: float) -> None:
    """Extend a map so that the labels of its marks are not cut."""
    axis = figure.layout.xaxis
    for trace in figure.select_traces({"mode": "markers+text"}):
        widest = max(width_of(text, SMALL_TEXT) for text in trace.text)
        (low, high), places = axis.range, plain_values(trace.x)
        half = widest / 2 * (high - low) / (width - widest)
        axis.range = [min(low, places.min() - half), max(high, places.max() + half)]
