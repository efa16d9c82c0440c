"""Arranges the grid of a figure with a `Layout` on a narrow page, so that nothing overlaps.

Small panels have no room to repeat anything. So what a column has in common stands once above it,
what a row has in common once at its right, and equal titles of axes become one. A grid with too
many columns is transposed, or else continues in further rows. Sizes are in pixels.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from typing import Any, NamedTuple

import numpy as np
import plotly.graph_objects as go

from dashboards.paper import marker_texts
from dashboards.paper.head import Head
from dashboards.paper.page_layout import (
    PAGE_HEIGHT,
    axis_named,
    fit_category_names,
    width_for_names,
)
from dashboards.paper.print_style import SMALL_TEXT, TEXT
from dashboards.paper.text_size import height_of, width_of, wrap
from dashboards.paper.ticks import Scale
from dashboards.plots.grid import facts_of
from dashboards.style.markup import figure_text, plain_values

_GAP, _PANEL_GAP, _TICK = 3, 13, 6
"""The space between texts, between panels, and between a panel and the labels of its axes."""
_PANEL_WIDTH_MIN = 46
_SMALL_PANEL_WIDTH, _SMALL_MARKER_SCALE = 110, 0.75
_PANEL_HEIGHTS = {1: (105, 190), 2: (90, 130)}
_LOW_PANEL_HEIGHTS = (72, 100)
"""The least and the largest height of a panel by the number of rows, and with more rows."""
_PANEL_HEIGHT_MIN = 50
"""Panels get this low if a page has no room for more."""
_ASPECT_RATIO = 0.62
_ROW_HEADING_LINES_MAX = 3
_USUAL_MARGIN = 35


@dataclass(frozen=True)
class _Panel:
    row: int
    column: int
    labels: Sequence[str]
    """The parts of its heading. Like the titles, they are HTML."""
    x_title: str
    y_title: str
    x: Any
    y: Any
    traces: Sequence[Any]

    def scale_name(self, letter: str) -> str:
        """Return the name of the axis that determines the range of this panel's x or y axis."""
        axis = getattr(self, letter)
        return str(axis.matches or axis.plotly_name.replace("axis", ""))


class _Rectangle(NamedTuple):
    """Distances from the left and the upper edge of the figure."""

    left: float
    right: float
    top: float
    bottom: float


def has_grid(figure: go.Figure) -> bool:
    """Return whether a figure has a `Layout` and numbers on its y axes, as `arrange` needs."""
    is_numeric = all(axis.type != "category" for axis in figure.select_yaxes())
    return "panels" in facts_of(figure) and is_numeric


def arrange(figure: go.Figure, width: float) -> None:
    """Set the width and height of a figure, and the places of its panels, texts and legend."""
    head = Head(figure, width)
    # The headings are written anew. Texts within panels stay.
    figure.layout.annotations = [n for n in figure.layout.annotations if n.xref != "paper"]
    figure.update_annotations(font_size=SMALL_TEXT)
    panels = _panels_of(figure)
    scales = _scales(panels)
    for placed in _arrangements(panels):
        grid = _Grid(placed, scales, width)
        if grid.has_room:
            break
    grid.apply(figure, head)


def _panels_of(figure: go.Figure) -> list[_Panel]:
    traces = defaultdict(list)
    for trace in figure.data:
        if not (len(trace.x) == 1 and trace.x[0] is None):  # That is only an entry of the legend.
            traces[trace.xaxis or "x"].append(trace)
    return [
        _Panel(
            facts["row"],
            facts["column"],
            [figure_text(label) for label in facts["title"].split(", ") if label],
            figure_text(facts["x_title"]),
            figure_text(facts["y_title"]),
            axis_named(figure, facts["xaxis"]),
            axis_named(figure, facts["yaxis"]),
            traces[facts["xaxis"]],
        )
        for facts in facts_of(figure)["panels"]
    ]


def _scales(panels: Sequence[_Panel]) -> dict[str, Scale]:
    """Return the range of each numeric axis by its `scale_name`, without ticks."""
    values: defaultdict[str, list[float]] = defaultdict(list)
    axes = {}
    for panel in panels:
        for letter, axis in (("x", panel.x), ("y", panel.y)):
            if axis.type != "category":
                axes[panel.scale_name(letter)] = axis
                for trace in panel.traces:
                    values[panel.scale_name(letter)] += _extent(trace, letter)
    return {name: Scale.of(axis, np.array(values[name], float)) for name, axis in axes.items()}


def _extent(trace: Any, letter: str) -> list[float]:
    """Return the coordinates of a trace on one axis, and the ends of its error bars."""
    middle = plain_values(trace[letter]).astype(float)
    bars = trace[f"error_{letter}"]
    if not bars.visible:
        return [*middle]
    return [
        *middle,
        *(middle + plain_values(bars.array)),
        *(middle - plain_values(bars.arrayminus)),
    ]


def _arrangements(panels: Sequence[_Panel]) -> Iterator[Sequence[_Panel]]:
    """Yield the panels at their places on a screen, and then in ever fewer columns."""
    yield panels
    rows, columns = panels[-1].row + 1, 1 + max(panel.column for panel in panels)
    if 1 < rows < columns and rows * columns == len(panels):
        yield [replace(panel, row=panel.column, column=panel.row) for panel in panels]
    for count in range(columns - 1, 0, -1):
        if -(-len(panels) // count) < -(-len(panels) // max(count - 1, 1)) or count == 1:
            yield [
                replace(panel, row=index // count, column=index % count)
                for index, panel in enumerate(panels)
            ]


class _Grid:
    """The sizes of one arrangement of the panels."""

    def __init__(self, panels: Sequence[_Panel], scales: dict[str, Scale], width: float) -> None:
        self._panels = panels
        self._at = {(panel.row, panel.column): panel for panel in panels}
        self._rows = _grouped(panels, lambda panel: panel.row)
        self._columns = _grouped(panels, lambda panel: panel.column)
        self._width = width
        self._panel_height = _panel_height(len(self._rows), width / len(self._columns))
        self._scales = dict(scales)
        for panel in panels:
            name = panel.scale_name("y")
            self._scales[name] = scales[name].with_ticks(panel.y, self._panel_height)
        self._row_headings, self._headings = _headings(self._rows, self._panel_height)
        self._y_titles = [list(self._titles_left_of(column)) for column in self._columns]
        self._margins = [self._margin_left_of(number) for number in range(len(self._columns))]
        right_margin = max(height_of(text, SMALL_TEXT) for text in self._row_headings) + 2 * _GAP
        self._panel_width = (width - sum(self._margins) - right_margin) / len(self._columns)

    @property
    def has_room(self) -> bool:
        """Whether the panels are wide enough for their contents and their headings."""
        names = max(width_for_names(panel.x.categoryarray or ()) for panel in self._panels)
        widest_heading = max(width_of(self._heading(panel), SMALL_TEXT) for panel in self._panels)
        needed = _PANEL_WIDTH_MIN, names, widest_heading - _PANEL_GAP + _GAP
        return self._panel_width >= max(needed)

    def apply(self, figure: go.Figure, head: Head) -> None:
        """Give a figure this arrangement."""
        for panel in self._panels:
            self._fit_axes(figure, panel)
        texts: list[dict[str, Any]] = []
        places = {}
        top = head.height
        for row in self._rows:
            heading_height = max(height_of(self._heading(panel), SMALL_TEXT) for panel in row)
            top += _GAP + heading_height + _GAP
            for panel in row:
                places[panel.row, panel.column] = self._rectangle(panel, top)
            top += self._panel_height + self._label_row(row, places, texts)
        height = top + _GAP
        texts += self._y_title_texts(places)

        for panel in self._panels:
            place = places[panel.row, panel.column]
            panel.x.domain = [place.left / self._width, place.right / self._width]
            panel.y.domain = [1 - place.bottom / height, 1 - place.top / height]
        # Plotly takes places as shares of the figure, and counts y from the bottom.
        in_shares = [{**t, "x": t["x"] / self._width, "y": 1 - t["y"] / height} for t in texts]
        figure.layout.annotations = [*figure.layout.annotations, *in_shares]
        head.place(height)
        figure.update_layout(width=self._width, height=height, margin=dict.fromkeys("lrtb", 0))

    def _heading(self, panel: _Panel) -> str:
        return wrap(self._headings[panel.row, panel.column], self._panel_width + _TICK, SMALL_TEXT)

    def _rectangle(self, panel: _Panel, top: float) -> _Rectangle:
        left = sum(self._margins[: panel.column + 1]) + panel.column * self._panel_width
        return _Rectangle(left, left + self._panel_width, top, top + self._panel_height)

    def _neighbour(self, panel: _Panel, letter: str) -> _Panel | None:
        """Return the panel below or before this one, which could label its x or y axis."""
        row, column = panel.row, panel.column
        return self._at.get((row + 1, column) if letter == "x" else (row, column - 1))

    def _shows_labels(self, panel: _Panel, letter: str) -> bool:
        neighbour = self._neighbour(panel, letter)
        return neighbour is None or neighbour.scale_name(letter) != panel.scale_name(letter)

    def _title(self, panel: _Panel, letter: str) -> str:
        """Return the title of an axis, or "" if its neighbour has the same."""
        title = str(getattr(panel, f"{letter}_title"))
        neighbour = self._neighbour(panel, letter)
        return "" if neighbour and getattr(neighbour, f"{letter}_title") == title else title

    def _titles_left_of(self, column: Sequence[_Panel]) -> Iterator[tuple[str, list[_Panel]]]:
        """Yield the wrapped titles of a column's y axes, each with the panels that have it."""
        for title, group in groupby(column, lambda panel: self._title(panel, "y")):
            sharing = list(group)
            if title:
                yield wrap(title, len(sharing) * (self._panel_height + _TICK), TEXT), sharing

    def _margin_left_of(self, number: int) -> float:
        labelled = [panel for panel in self._columns[number] if self._shows_labels(panel, "y")]
        labels = [text for panel in labelled for text in self._scales[panel.scale_name("y")].labels]
        if not labels:
            return _PANEL_GAP
        titles = (height_of(title, TEXT) + _GAP for title, _ in self._y_titles[number])
        widest = max(width_of(text, SMALL_TEXT) for text in labels)
        return self._indent(number) + max(titles, default=_GAP) + widest + _TICK

    def _indent(self, number: int) -> float:
        """Return the space left of a column's y titles. A neighbour's last x label needs some."""
        return _TICK + _GAP / 2 if number and self._y_titles[number] else _GAP / 2

    def _fit_axes(self, figure: go.Figure, panel: _Panel) -> None:
        """Set the ranges and labels of a panel's axes, and fit its markers and their texts."""
        y = self._scales[panel.scale_name("y")]
        panel.y.update(y.layout, title_text="", showticklabels=self._shows_labels(panel, "y"))
        panel.x.update(title_text="", showticklabels=self._shows_labels(panel, "x"))
        for trace in panel.traces:
            is_small = self._panel_width < _SMALL_PANEL_WIDTH
            if is_small and trace.type == "scatter" and trace.marker.size:
                trace.marker.size *= _SMALL_MARKER_SCALE
        if panel.x.type == "category":
            fit_category_names(figure, panel.x, self._panel_width)
            return
        x = self._scales[panel.scale_name("x")].with_ticks(panel.x, self._panel_width)
        panel.x.update(x.layout)
        if any(map(marker_texts.has_texts, panel.traces)):
            marker_texts.place_texts(panel.traces, x, y, (self._panel_width, self._panel_height))

    def _label_row(
        self,
        row: Sequence[_Panel],
        places: dict[tuple[int, int], _Rectangle],
        texts: list[dict[str, Any]],
    ) -> float:
        """Add the headings and the x titles of a row to `texts`. Return the height below it."""
        for panel in row:
            place = places[panel.row, panel.column]
            if heading := self._heading(panel):
                middle = (place.left + place.right) / 2
                texts.append(_text(heading, middle, place.top - _GAP, yanchor="bottom"))
        if heading := self._row_headings[row[0].row]:
            middle = (place.top + place.bottom) / 2
            texts.append(_text(heading, place.right + _TICK, middle, xanchor="left", textangle=90))
        below = max(self._labels_height(panel) for panel in row)
        titles_height = 0.0
        for title, group in groupby(row, lambda panel: self._title(panel, "x")):
            sharing = [places[panel.row, panel.column] for panel in group]
            left, right = sharing[0].left, sharing[-1].right
            if title:
                lines = wrap(title, right - left + _TICK, TEXT)
                top = place.bottom + below
                texts.append(_text(lines, (left + right) / 2, top, TEXT, yanchor="top"))
                titles_height = max(titles_height, height_of(lines, TEXT))
        return below + titles_height

    def _labels_height(self, panel: _Panel) -> float:
        if not self._shows_labels(panel, "x"):
            return _PANEL_GAP - 2 * _GAP
        extent = width_of if panel.x.tickangle else height_of  # A turned label hangs downwards.
        return _TICK + max(extent(text, SMALL_TEXT) for text in panel.x.ticktext or ["0"])

    def _y_title_texts(self, places: dict[tuple[int, int], _Rectangle]) -> Iterator[dict[str, Any]]:
        for number, titles in enumerate(self._y_titles):
            for title, sharing in titles:
                first, last = (places[each.row, each.column] for each in (sharing[0], sharing[-1]))
                left = first.left - self._margins[number] + self._indent(number)
                middle = (first.top + last.bottom) / 2
                yield _text(title, left, middle, TEXT, xanchor="left", textangle=-90)


def _grouped(panels: Sequence[_Panel], key: Callable[[_Panel], int]) -> list[list[_Panel]]:
    ordered = sorted(panels, key=lambda panel: (key(panel), panel.row, panel.column))
    return [list(group) for _, group in groupby(ordered, key)]


def _panel_height(rows: int, column_width: float) -> float:
    least, most = _PANEL_HEIGHTS.get(rows, _LOW_PANEL_HEIGHTS)
    preferred = min(max(_ASPECT_RATIO * (column_width - _USUAL_MARGIN), least), most)
    return max(min(preferred, PAGE_HEIGHT / rows - _USUAL_MARGIN), _PANEL_HEIGHT_MIN)


def _headings(
    rows: Sequence[Sequence[_Panel]], panel_height: float
) -> tuple[list[str], dict[tuple[int, int], str]]:
    """Return the wrapped heading of each row, and the heading of each panel by its place.

    Rows have headings, and only the upper panels, if together they say all about every panel.
    """
    in_full = {(p.row, p.column): ", ".join(p.labels) for row in rows for p in row}
    if len(rows) == 1 or len(rows[0]) == 1 or len(rows[-1]) < len(rows[0]):
        return [""] * len(rows), in_full
    row_headings, rests = [], set()
    for row in rows:
        common = [label for label in row[0].labels if all(label in each.labels for each in row)]
        row_headings.append(wrap(", ".join(common), panel_height + _TICK, SMALL_TEXT))
        rests.add(tuple(", ".join(part for part in p.labels if part not in common) for p in row))
    fit = all(
        text.count("<br>") < _ROW_HEADING_LINES_MAX
        and width_of(text, SMALL_TEXT) <= panel_height + _PANEL_GAP
        for text in row_headings
    )
    if len(rests) > 1 or not fit:
        return [""] * len(rows), in_full
    upper = {(0, column): heading for column, heading in enumerate(rests.pop())}
    return row_headings, dict.fromkeys(in_full, "") | upper


def _text(text: str, x: float, y: float, size: float = SMALL_TEXT, **look: Any) -> dict[str, Any]:
    """Return an annotation, whose place is still in pixels."""
    place = {"x": x, "y": y, "xref": "paper", "yref": "paper"}
    plain = {"showarrow": False, "borderpad": 0, "borderwidth": 0, "font": {"size": size}}
    return {"text": text, "xanchor": "center", "yanchor": "middle", **place, **plain, **look}
