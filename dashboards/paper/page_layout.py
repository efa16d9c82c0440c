"""Arranges the panels of a figure on a narrow page, so that no text overlaps or is cut.

On a screen, Plotly shrinks the panels until the texts fit. Here the texts get their space first,
and the height of the figure follows.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
import plotly.graph_objects as go

from dashboards.paper.print_style import SMALL_TEXT, TEXT
from dashboards.paper.text_size import height_of, width_of, wrap
from dashboards.style import theme
from dashboards.style.markup import plain_text, plain_values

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
_PAGE_HEIGHT, _HEADING = 780, 28
"""Many rows, each with a heading, shrink below the minimum to fit about 21 cm."""
_BARS_HEIGHT_MIN = 108
"""Few horizontal bars may have numbers of two lines."""
_BAR, _CELL = 12, 22
"""Height of a horizontal bar and its gap, and of a cell of a heat map."""
_LEGEND_ROW, _LEGEND_SYMBOL = 13, 43
"""Height of a row of the legend, and the width of an entry without its name."""
_LEGEND_PADDING = 8
"""What Plotly leaves above the first row of a legend."""
_LIFT = 3
"""Of a heading, so that it passes above the highest label of the next panel."""
_TICK_DISTANCE_MIN = 18
_UPRIGHT_LABEL = 80
"""Length of a line of a label that is turned because it is wider than its bars."""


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

    @property
    def top(self) -> dict[str, Any]:
        """The place of an annotation at the middle of the upper edge."""
        x_name = self.y_name.replace("y", "x")
        return {"x": 0.5, "xref": f"{x_name} domain", "y": 1, "yref": f"{self.y_name} domain"}


def arrange(figure: go.Figure, width: float) -> None:
    """Set the width and height of a figure, and the places of its panels, labels and legend."""
    panels = _panels(figure)
    _attach_headings(figure, panels)
    cells_width = _cells_width(figure)
    for panel in panels:
        _wrap_row_names(panel.y, 0.62 * width)
    _stack_if_narrow(panels, width, cells_width)
    rows, columns = 1 + max(each.row for each in panels), 1 + max(each.column for each in panels)
    height_max = _PANEL_HEIGHTS.get(rows, 100.0)
    if columns > 1:  # Stacked panels have different titles, so each needs the room for its own.
        height_max = min(height_max, _PAGE_HEIGHT / rows - _HEADING)
    _fit_y_titles(figure, panels, height_max)
    left = [max(_left(each) for each in panels if each.column == at) for at in range(columns)]
    panel_width = (width - sum(left) - _RIGHT) / columns
    # A panel that is alone in its row fills it.
    by_row = [[each for each in panels if each.row == at] for at in range(rows)]
    widths = [panel_width if by_row[each.row][1:] else width - left[0] - _RIGHT for each in panels]
    for panel, own_width in zip(panels, widths, strict=True):
        _fit_labels(figure, panel, own_width)
        labels_max = min(height_max, _PANEL_HEIGHT_MIN) / SMALL_TEXT / 1.3
        _thin_log_labels(figure, panel.y, labels_max)
    for heading in figure.select_annotations({"xanchor": "left"}):  # Of a whole row.
        heading.text = wrap(heading.text, width - left[0] - _RIGHT, SMALL_TEXT)
    above = [max(_height_of_notes(figure, each, "bottom") for each in row) for row in by_row]
    below = [max(_below(figure, each) for each in row) for row in by_row]
    panel_height = _height(panels[0], panel_width, height_max)
    legend = _place_legend(figure, width)
    height = legend + sum(above) + sum(below) + rows * panel_height
    for row, name in enumerate(_legends(figure)):
        figure.layout[name].y = 1 - row * _LEGEND_ROW / height
    for panel, own_width in zip(panels, widths, strict=True):
        panel.y.nticks = int(panel_height / _TICK_DISTANCE_MIN) + 1
        start = sum(left[: panel.column + 1]) + panel.column * panel_width
        top = legend + sum(above[: panel.row + 1]) + sum(below[: panel.row])
        top += panel.row * panel_height
        panel.x.domain = [start / width, (start + own_width) / width]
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
    """Let the headings of panels move with them, and stand just above them."""
    places = {
        (
            round(sum(panel.x.domain or (0, 1)) / 2, 3),
            round((panel.y.domain or (0, 1))[1], 3),
        ): panel
        for panel in panels
    }
    for note in figure.layout.annotations:
        note.update(font_size=SMALL_TEXT, yshift=_LIFT if note.yanchor == "bottom" else 0)
        panel = places.get((round(note.x, 3), round(note.y, 3))) if note.yref == "paper" else None
        if panel:
            note.update(panel.top)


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


def _fit_y_titles(figure: go.Figure, panels: Sequence[_Panel], height: float) -> None:
    """Break the vertical titles into lines. That of a column of low panels goes above it."""
    for column in {panel.column for panel in panels}:
        own = [panel for panel in panels if panel.column == column]
        text, *others = {panel.y.title.text or "" for panel in own}
        is_moved = height < _PANEL_HEIGHT_MIN and not others
        for title in (panel.y.title for panel in own):
            title.text = "" if is_moved else wrap(title.text or "", 0.8 * max(height, 100), TEXT)
        if is_moved:
            look = {"font_size": SMALL_TEXT, "showarrow": False, "yshift": _HEADING / 2 + _LIFT}
            place = {**own[0].top, "xanchor": "center", "yanchor": "bottom"}
            figure.add_annotation(text=plain_text(text), **look, **place)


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
        return max(_BAR * lines * len(panel.y.ticktext), _BARS_HEIGHT_MIN)
    if panel.x.visible is False:  # A map.
        return float(width * np.ptp(panel.y.range) / np.ptp(panel.x.range))
    return min(max(0.62 * width, _PANEL_HEIGHT_MIN), height_max)


# --- Space around a panel -----------------------------------------------------------------------


def _left(panel: _Panel) -> float:
    axis = panel.y
    if axis.visible is False:
        return 0
    if axis.showticklabels is False:
        return _BETWEEN
    is_share = "%" in (axis.tickformat or "")
    names = axis.ticktext if axis.type == "category" else ["0.01%" if is_share else "0000"]
    labels = max(width_of(name, SMALL_TEXT) for name in names)
    return labels + 2 * _GAP + height_of(axis.title.text or "", TEXT)


def _notes(figure: go.Figure, panel: _Panel, anchor: str) -> list[Any]:
    """Return the texts above a panel if `anchor` is "bottom", or those below it if it is "top"."""
    return [*figure.select_annotations({"yref": f"{panel.y_name} domain", "yanchor": anchor})]


def _height_of_notes(figure: go.Figure, panel: _Panel, anchor: str) -> float:
    notes = _notes(figure, panel, anchor)
    heights = (float(note.yshift) + height_of(note.text, SMALL_TEXT) for note in notes)
    return _GAP + max(heights, default=0.0)


def _below(figure: go.Figure, panel: _Panel) -> float:
    axis = panel.x
    if axis.visible is False:
        return _height_of_notes(figure, panel, "top")
    labels = 0.0
    if axis.showticklabels is not False:
        extent = width_of if axis.tickangle else height_of
        labels = _GAP + max(extent(text, SMALL_TEXT) for text in axis.ticktext or ["0"])
    return labels + height_of(axis.title.text or "", TEXT) + _GAP


def _place_legend(figure: go.Figure, width: float) -> float:
    """Fill rows above the panels with the entries of the legend. Return their height.

    Each row is a legend of its own. In one legend, Plotly would give every entry the width of the
    longest, and every row twice the height of its text.
    """
    entries = [trace for trace in figure.data if trace.showlegend is not False and trace.name]
    if figure.layout.showlegend is False or not entries:
        figure.layout.showlegend = False  # Or Plotly shows entries without a name.
        return 0
    figure.update_traces(legendgroup=None, showlegend=False)
    rows, free = 0, 0.0
    for trace in entries:
        needed = _LEGEND_SYMBOL + width_of(trace.name, SMALL_TEXT)
        if needed > free:
            rows, free = rows + 1, width - _GAP
        free -= needed
        trace.update(showlegend=True, legend=f"legend{rows if rows > 1 else ''}")
    figure.layout.legend = None
    look = {
        "orientation": "h", "traceorder": "normal", "font": {"size": SMALL_TEXT},
        "x": 0.5, "xanchor": "center", "yanchor": "top", "bgcolor": theme.CLEAR,
    }  # fmt: skip
    figure.update_layout(dict.fromkeys(_legends(figure), look))
    return _LEGEND_PADDING + _LEGEND_ROW * rows


def _legends(figure: go.Figure) -> list[str]:
    """Return the names of the rows of the legend, from the top."""
    return [*dict.fromkeys(each.legend for each in figure.data if each.showlegend and each.legend)]


# --- Labels along an axis -----------------------------------------------------------------------


def _fit_labels(figure: go.Figure, panel: _Panel, width: float) -> None:
    """Break the texts of a panel into lines, and leave out labels that have no space."""
    axis = panel.x
    axis.title.text = wrap(axis.title.text or "", width, TEXT)
    _fit_notes(figure, panel, width)
    if axis.type == "category":
        names = axis.categoryarray
        space = width / len(names) - _GAP / 2
        axis.update(tickvals=names, ticktext=[wrap(name, space, SMALL_TEXT) for name in names])
        if max(width_of(text, SMALL_TEXT) for text in axis.ticktext) > space + _GAP / 2:
            upright = [wrap(name, _UPRIGHT_LABEL, SMALL_TEXT) for name in names]
            axis.update(ticktext=upright, tickangle=-90)
        _drop_crowded_numbers(figure, space)
    elif axis.tickvals is not None:
        _thin_labels(axis, width)
    elif axis.type == "log":
        _thin_log_labels(figure, axis, width / _TICK_DISTANCE_MIN)
    elif axis.visible is not False:
        end = axis.range[1] if axis.range else max(_values_on(figure, axis), default=1.0)
        axis.dtick = _step(end, width, has_prefixes=axis.tickformat == theme.SI_TICKS)


def _fit_notes(figure: go.Figure, panel: _Panel, width: float) -> None:
    """Break the texts above and below a panel into lines. Centred ones share its width."""
    for anchor in ("bottom", "top"):
        centred = [note for note in _notes(figure, panel, anchor) if note.xanchor == "center"]
        for note in centred:
            note.text = wrap(note.text, width / len(centred), SMALL_TEXT)


def _values_on(figure: go.Figure, axis: Any) -> list[float]:
    """Return the positive values of the traces on an axis, and on those that match it."""
    letter = axis.plotly_name[0]

    def range_of(name: str) -> str:
        return str(figure.layout[name.replace(letter, f"{letter}axis")].matches or name)

    own = range_of(axis.plotly_name.replace("axis", ""))
    traces = (trace for trace in figure.data if range_of(trace[f"{letter}axis"] or letter) == own)
    values = (value for trace in traces for value in plain_values(trace[letter]).astype(float))
    return [value for value in values if 0 < value < math.inf]


def _step(end: float, width: float, *, has_prefixes: bool) -> float:
    """Return the smallest round step for which the labels of an axis from 0 to `end` have room."""
    power = 10.0 ** math.floor(math.log10(end / 10))
    for step in (factor * power for factor in (1, 2, 5, 10, 20, 50)):
        ticks = step * np.arange(end // step + 1)
        widest = max(
            width_of(_tick_label(at, has_prefixes=has_prefixes), SMALL_TEXT) for at in ticks
        )
        if end / step <= 8 and width * step / end >= max(_TICK_DISTANCE_MIN, widest + _GAP / 2):
            break
    return step


def _tick_label(value: float, *, has_prefixes: bool) -> str:
    """Return a text that is as wide as the label of a value."""
    thousands = int(math.log10(max(value, 1))) // 3 if has_prefixes else 0
    return f"{value / 1000**thousands:,g}{'k' if thousands else ''}"


def _thin_log_labels(figure: go.Figure, axis: Any, labels_max: float) -> None:
    """Label only the powers of ten if there is no space for the 2 and the 5 between them."""
    if axis.type == "log" and axis.dtick == "D2":
        ends = axis.range or np.log10(_values_on(figure, axis) or [1.0])
        decades = np.ptp(ends) or 2  # Plotly adds one on each side of a single value.
        if 3 * decades > labels_max:
            axis.dtick = 1


def _thin_labels(axis: Any, width: float) -> None:
    """Leave out each label that would touch the one before."""
    values = plain_values(axis.tickvals).astype(float)
    places = np.log(values) if axis.type == "log" else values
    places = (places - places[0]) / max(np.ptp(places), 1e-9) * 0.9 * width
    texts = [*(axis.ticktext or (f"{value:,g}" for value in values))]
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
