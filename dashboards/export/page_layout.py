"""Arranges the panels of a figure on a narrow page, so that no text overlaps or is cut.

On a screen, Plotly shrinks the panels until the texts fit. Here the texts get their space first,
and the height of the figure follows.

Small panels have no room to repeat anything. So a column's common text appears once above it, a
row's once at its right, and equal titles of neighbours are merged. A grid with too many columns is
transposed, or else wraps into more rows. Sizes are in pixels.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import chain, groupby
from typing import Any, NamedTuple

import plotly.graph_objects as go

from dashboards.export import marker_texts
from dashboards.export.head import Head
from dashboards.export.names import AxisNames
from dashboards.export.panels import PrintPanel, in_columns, panels_of
from dashboards.export.print_style import SMALL_TEXT, TEXT, scale_markers
from dashboards.export.text_size import height_of, width_of, wrap
from dashboards.export.ticks import Scale

_GAP, _PANEL_GAP, _TICK = 3, 13, 6
"""The space between texts, between panels, and between a panel and the labels of its axes."""
_HEADING_LIFT = 4.5
"""A heading passes above the highest label of a y axis."""
_PAGE_HEIGHT = 820
"""Panels shrink until the figure fits this height, which leaves room for a caption."""
_PANEL_SIZE_MIN = 46
_PANEL_HEIGHTS = {1: (105, 190), 2: (90, 130)}
_LOW_PANEL_HEIGHTS = (72, 100)
"""The range of preferred panel heights by row count, and the fallback for more rows."""
_ASPECT_RATIO = 0.62
_USUAL_MARGIN = 35
_SMALL_PANEL_WIDTH, _SMALL_MARKER_SCALE = 110, 0.75
_ROW_HEADING_LINES_MAX = 2

_Place = tuple[int, int]
"""A row and a column."""


class _Text(NamedTuple):
    """A text, and the distances of its anchor from the left and the upper edge of the figure."""

    text: str
    x: float
    y: float
    size: float = SMALL_TEXT
    xanchor: str = "center"
    yanchor: str = "middle"
    angle: int = 0


def arrange(figure: go.Figure, width: float) -> None:
    """Set the width and height of a figure, and the places of its panels, texts and legend."""
    head = Head(figure, width)
    figure.update_annotations(font_size=SMALL_TEXT)
    for panels in _arrangements(panels_of(figure)):
        grid = _Grid(panels, width, _preferred_height(panels, width), head.height)
        if grid.has_room:
            break
    while grid.height > _PAGE_HEIGHT and grid.panel_height > _PANEL_SIZE_MIN:
        lower = max(grid.panel_height - _TICK, _PANEL_SIZE_MIN)
        grid = _Grid(panels, width, lower, head.height)
    grid.apply(figure)
    head.place(grid.height)


def _arrangements(panels: Sequence[PrintPanel]) -> Iterator[Sequence[PrintPanel]]:
    """Yield the panels as arranged on screen, then in fewer and fewer columns."""
    yield panels
    rows, columns = _shape(panels)
    if 1 < rows < columns and rows * columns == len(panels):
        yield [replace(panel, row=panel.column, column=panel.row) for panel in panels]
    for count in range(columns - 1, 0, -1):
        fewer = in_columns(panels, count)
        if count == 1 or fewer[-1].row < in_columns(panels, count - 1)[-1].row:
            yield fewer


def _shape(panels: Sequence[PrintPanel]) -> tuple[int, int]:
    return 1 + max(panel.row for panel in panels), 1 + max(panel.column for panel in panels)


def _preferred_height(panels: Sequence[PrintPanel], width: float) -> float:
    rows, columns = _shape(panels)
    x, y = panels[0].subplot.x, panels[0].subplot.y
    if y.scaleanchor:  # A map keeps its proportions.
        return float(width * (y.range[1] - y.range[0]) / (x.range[1] - x.range[0]))
    least, most = _PANEL_HEIGHTS.get(rows, _LOW_PANEL_HEIGHTS)
    return min(max(_ASPECT_RATIO * (width / columns - _USUAL_MARGIN), least), most)


class _Grid:
    """The sizes and the texts of one arrangement of the panels. Only `apply` changes the figure.

    Each step needs those before it: the heights of the rows, the labels of the y axes, the margins,
    the widths of the panels, the labels of the x axes, and the space between the rows.
    """

    def __init__(
        self, panels: Sequence[PrintPanel], width: float, panel_height: float, top: float
    ) -> None:
        self.panel_height = panel_height
        self._width = width
        self._panels = panels
        self._at = {(panel.row, panel.column): panel for panel in panels}
        rows = _grouped(panels, lambda panel: panel.row)
        columns = _grouped(panels, lambda panel: panel.column)
        self._heights = [max(panel_height, *(each.y.length_min for each in row)) for row in rows]
        self._y = {place: p.y.fitted(self._heights[p.row]) for place, p in self._at.items()}
        self._row_headings, self._headings = _headings(rows, panel_height)
        self._y_titles = [list(self._titles_left_of(column)) for column in columns]
        self._margins = [self._margin_left_of(column) for column in columns]
        right_margin = max(height_of(text, SMALL_TEXT) for text in self._row_headings) + 2 * _GAP
        self._column_width = (width - sum(self._margins) - right_margin) / len(columns)
        self._x = {place: p.x.fitted(max(self._width_of(p), 1)) for place, p in self._at.items()}

        self.has_room = all(
            self._width_of(panel) >= max(_PANEL_SIZE_MIN, panel.x.length_min) for panel in panels
        )
        """Whether the panels are wide enough for their contents and their texts."""
        self._texts: list[_Text] = []
        self._tops: list[float] = []
        for row in rows:
            top = self._add_row(row, top)
        self.height = top + _GAP / 2
        self._add_y_titles()

    def apply(self, figure: go.Figure) -> None:
        """Give a figure this arrangement."""
        # Plotly takes places as shares of the figure, and counts y from the bottom.
        for place, panel in self._at.items():
            top, height = self._tops[panel.row], self._heights[panel.row]
            across = [self._left(panel) / self._width, self._right(panel) / self._width]
            up = [1 - (top + height) / self.height, 1 - top / self.height]
            for letter, scale, domain in (("x", self._x[place], across), ("y", self._y[place], up)):
                shown = {"title_text": "", "showticklabels": self._shows_labels(panel, letter)}
                getattr(panel.subplot, letter).update(scale.layout, domain=domain, **shown)
            self._fit_contents(panel)
        texts = [
            {
                "text": each.text, "font": {"size": each.size}, "textangle": each.angle,
                "x": each.x / self._width, "xref": "paper", "xanchor": each.xanchor,
                "y": 1 - each.y / self.height, "yref": "paper", "yanchor": each.yanchor,
                "showarrow": False, "borderpad": 0, "borderwidth": 0,
            }
            for each in self._texts
        ]  # fmt: skip
        in_panels = [note for note in figure.layout.annotations if note.xref != "paper"]
        figure.layout.annotations = [*in_panels, *texts]
        figure.update_layout(width=self._width, height=self.height, margin=dict.fromkeys("lrtb", 0))

    def _fit_contents(self, panel: PrintPanel) -> None:
        """Fit the notes and the markers of a panel, and the texts beside markers and bars."""
        x, y = self._x[panel.row, panel.column], self._y[panel.row, panel.column]
        traces, width = panel.subplot.traces, self._width_of(panel)
        for note, text in (*self._notes(panel, 0), *self._notes(panel, 1)):
            note.text = text
        for trace in traces:
            if width < _SMALL_PANEL_WIDTH and trace.type == "scatter":
                scale_markers(trace, _SMALL_MARKER_SCALE)
            if trace.type == "heatmap" and isinstance(x, AxisNames):
                trace.textfont.size = x.cell_font(width)
        if isinstance(x, AxisNames):
            marker_texts.drop_crowded_numbers(traces, width / max(len(x.names), 1))
        elif isinstance(y, Scale) and any(map(marker_texts.has_texts, traces)):
            marker_texts.place_texts(traces, x, y, (width, self._heights[panel.row]))

    def _left(self, panel: PrintPanel) -> float:
        return sum(self._margins[: panel.column + 1]) + panel.column * self._column_width

    def _right(self, panel: PrintPanel) -> float:
        end = panel.column + panel.span
        return sum(self._margins[:end]) + end * self._column_width

    def _width_of(self, panel: PrintPanel) -> float:
        return self._right(panel) - self._left(panel)

    def _neighbour(self, panel: PrintPanel, letter: str) -> Scale | AxisNames | None:
        """Return the x axis below a panel or the y axis to its left, whose labels it may share."""
        row, column = panel.row, panel.column
        other = self._at.get((row + 1, column) if letter == "x" else (row, column - 1))
        return getattr(other, letter) if other and other.span == panel.span else None

    def _shows_labels(self, panel: PrintPanel, letter: str) -> bool:
        return bool(self._neighbour(panel, letter) != getattr(panel, letter))

    def _title(self, panel: PrintPanel, letter: str) -> str:
        """Return the title of an axis, or "" if its neighbour has the same."""
        title = str(getattr(panel, letter).title)
        neighbour = self._neighbour(panel, letter)
        return "" if neighbour and neighbour.title == title else title

    def _titles_left_of(
        self, column: Sequence[PrintPanel]
    ) -> Iterator[tuple[str, list[PrintPanel]]]:
        """Yield the wrapped titles of a column's y axes, each with the panels that have it."""

        def title_and_part(panel: PrintPanel) -> tuple[str, int]:
            # A title cannot cross a heading that continues from the previous column.
            heading = self._headings[panel.row, panel.column]
            is_crossed = heading and heading == self._headings.get((panel.row, panel.column - 1))
            return self._title(panel, "y"), panel.row if is_crossed else -1

        for (title, _), group in groupby(column, title_and_part):
            sharing = list(group)
            if title:
                length = sum(self._heights[panel.row] + _TICK for panel in sharing)
                yield wrap(title, length, TEXT), sharing

    def _margin_left_of(self, column: Sequence[PrintPanel]) -> float:
        number = column[0].column
        indent = _TICK if number else _GAP / 2  # A neighbour's last x label needs some space.
        titled = (
            height_of(title, TEXT) + self._labels_width(sharing)
            for title, sharing in self._y_titles[number]
        )
        widest = max([self._labels_width(column), *titled])
        return max(indent + widest, _PANEL_GAP if number else _TICK)

    def _labels_width(self, panels: Sequence[PrintPanel]) -> float:
        labelled = [panel for panel in panels if self._shows_labels(panel, "y")]
        labels = [text for panel in labelled for text in self._y[panel.row, panel.column].labels]
        return max((width_of(text, SMALL_TEXT) + _TICK + _GAP for text in labels), default=0)

    def _add_y_titles(self) -> None:
        for title, sharing in chain(*self._y_titles):
            first, last = sharing[0].row, sharing[-1].row
            right = self._left(sharing[0]) - self._labels_width(sharing)
            middle = (self._tops[first] + self._tops[last] + self._heights[last]) / 2
            self._texts.append(_Text(title, right, middle, TEXT, "right", angle=-90))

    def _add_row(self, row: Sequence[PrintPanel], start: float) -> float:
        """Place a row with its texts, from `start` downwards. Return where it ends."""
        number = row[0].row
        headings = self._across(row, lambda panel: self._headings[number, panel.column], SMALL_TEXT)
        notes_height = max(self._notes_height(panel, 1) for panel in row)
        top = start + max(_highest(headings) + notes_height + 2 * _GAP, _PANEL_GAP if number else 0)
        bottom = top + self._heights[number]
        self._tops.append(top)
        above = top - notes_height - _HEADING_LIFT
        self._texts += [each._replace(y=above, yanchor="bottom") for each in headings]
        if heading := self._row_headings[number]:
            right, middle = self._right(row[-1]) + _TICK, (top + bottom) / 2
            self._texts.append(_Text(heading, right, middle, xanchor="left", angle=90))
        below = bottom + max(self._labels_height(p) + self._notes_height(p, 0) for p in row)
        titles = self._across(row, lambda panel: self._title(panel, "x"), TEXT)
        self._texts += [each._replace(y=below, yanchor="top") for each in titles]
        return below + _highest(titles) + _GAP if titles else below

    def _across(
        self, row: Sequence[PrintPanel], text_of: Callable[[PrintPanel], str], size: float
    ) -> list[_Text]:
        """Return a row's texts, each centred over the neighbours that share it, without a y."""
        texts = []
        for text, group in groupby(row, text_of):
            sharing = list(group)
            left, right = self._left(sharing[0]), self._right(sharing[-1])
            if text:
                lines = wrap(text, right - left + _TICK, size)
                self.has_room &= width_of(lines, size) <= right - left + _PANEL_GAP - _GAP
                texts.append(_Text(lines, (left + right) / 2, 0, size))
        return texts

    def _labels_height(self, panel: PrintPanel) -> float:
        x = self._x[panel.row, panel.column]
        if not self._shows_labels(panel, "x"):
            return _GAP  # For its ticks.
        extent = width_of if x.angle else height_of  # A rotated label hangs downwards.
        return _TICK + max((extent(text, SMALL_TEXT) for text in x.labels), default=0)

    def _notes(self, panel: PrintPanel, edge: int) -> list[tuple[Any, str]]:
        """Return the notes along an edge of a panel, with texts that share its width."""
        notes = panel.subplot.notes_at(edge)
        return [(n, wrap(n.text, self._width_of(panel) / len(notes), SMALL_TEXT)) for n in notes]

    def _notes_height(self, panel: PrintPanel, edge: int) -> float:
        return max((height_of(text, SMALL_TEXT) for _, text in self._notes(panel, edge)), default=0)


def _highest(texts: Sequence[_Text]) -> float:
    return max((height_of(each.text, each.size) for each in texts), default=0)


def _grouped(
    panels: Sequence[PrintPanel], key: Callable[[PrintPanel], int]
) -> list[list[PrintPanel]]:
    ordered = sorted(panels, key=lambda panel: (key(panel), panel.row, panel.column))
    return [list(group) for _, group in groupby(ordered, key)]


def _headings(
    rows: Sequence[Sequence[PrintPanel]], panel_height: float
) -> tuple[list[str], dict[_Place, str]]:
    """Return the wrapped heading of each row, and the heading of each panel by its place.

    If row headings plus top-row headings identify every panel, other panels get no heading.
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
        and width_of(text, SMALL_TEXT) <= panel_height + _PANEL_GAP - _GAP
        for text in row_headings
    )
    if len(rests) > 1 or not fit:
        return [""] * len(rows), in_full
    upper = {(0, column): heading for column, heading in enumerate(rests.pop())}
    return row_headings, dict.fromkeys(in_full, "") | upper
