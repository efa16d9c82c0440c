"""Draws equal boxes that flow into as many columns as the figure's width allows.

All boxes share one pair of hidden axes. The unit of x is the width of a box, and y counts pixels
from the top. So a coordinate reveals its box, and `flow` can move the boxes for any width. In a
browser, `flowing_boxes.js` does the same.
"""

import math
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

import plotly.graph_objects as go

from dashboards.figures.drawing.grid import Json, facts_of
from dashboards.figures.style import theme

BOXES = "boxes"
"""The key of a figure's `BoxGrid` in its facts."""

_WIDTH_PIXELS = 960
"""The width that a figure assumes until a page or a paper sets one."""
_MARGINS_PIXELS = {"l": 0, "r": 0, "t": 20 + theme.TITLE_PIXELS, "b": 0}


class BoxGrid(NamedTuple):
    """The number and the size of the boxes, including their gaps. Sizes are in pixels."""

    boxes: int
    width_min: float
    width_max: float
    """A few boxes fill only the left part of a wide figure."""
    height: float
    columns: int = 1


class Area(NamedTuple):
    """A rectangle in one box: its sides as shares of the box's width, and the rest in pixels."""

    box: int
    left: float
    right: float
    top: float
    height: float

    def part(self, start: float, end: float) -> Area:
        """Return the part between two shares of this area's width."""
        width = self.right - self.left
        return self._replace(left=self.left + start * width, right=self.left + end * width)


def rectangles(grid: BoxGrid, areas: Sequence[Area], **trace: Any) -> Json:
    """Return a trace that fills some areas."""
    return {
        "type": "bar",
        "orientation": "h",
        "base": [area.left for area in areas],
        "x": [area.right - area.left for area in areas],
        "y": [_middle(grid, area) for area in areas],
        "width": [area.height for area in areas],
        "hoverinfo": "skip",
        **trace,
    }


def texts(grid: BoxGrid, labels: Sequence[tuple[Area, str]], align: float, **font: Any) -> Json:
    """Return a trace with HTML texts in areas. `align` is 0 (left), 0.5 or 1 (right)."""
    return {
        "type": "scatter",
        "mode": "text",
        "x": [area.part(align, 1).left for area, _ in labels],
        "y": [_middle(grid, area) for area, _ in labels],
        "text": [text for _, text in labels],
        "textposition": {0: "middle right", 0.5: "middle center", 1: "middle left"}[align],
        "textfont": font,
        "hoverinfo": "skip",
    }


def draw_boxes(title: str, grid: BoxGrid, traces: Iterable[Json]) -> go.Figure:
    """Return a figure of `rectangles` and `texts`."""
    axis = {"visible": False, "fixedrange": True}
    figure = theme.figure(
        title,
        [trace for trace in traces if trace["x"]],
        barmode="overlay",
        showlegend=False,
        dragmode=False,
        margin=_MARGINS_PIXELS,
        xaxis=axis,
        yaxis=axis,
        meta={BOXES: grid._asdict()},
    )
    return flow(figure, _WIDTH_PIXELS)


def flow(figure: go.Figure, width_pixels: float) -> go.Figure:
    """Move the boxes of a figure into the columns that fit a width, and return it."""
    grid = BoxGrid(**facts_of(figure)[BOXES])
    rows = math.ceil(grid.boxes / max(1, width_pixels // grid.width_min))
    columns = math.ceil(grid.boxes / rows)  # Fewer columns may need no more rows.

    def moved(x: float, y: float) -> tuple[float, float]:
        box = y // grid.height * grid.columns + x // 1
        return box % columns + x % 1, box // columns * grid.height + y % grid.height

    for trace in figure.data:
        key = "base" if trace.type == "bar" else "x"
        trace[key], trace.y = zip(*map(moved, trace[key], trace.y, strict=True), strict=True)
    return figure.update_layout(
        xaxis_range=[0, max(columns, width_pixels / grid.width_max)],
        yaxis_range=[rows * grid.height, 0],
        height=figure.layout.margin.t + rows * grid.height,
        meta={**facts_of(figure), BOXES: grid._replace(columns=columns)._asdict()},
    )


def _middle(grid: BoxGrid, area: Area) -> float:
    """Return the y of an area, while all boxes are still in one column."""
    return area.box * grid.height + area.top + area.height / 2
