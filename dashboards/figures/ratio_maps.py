"""Plots the gain and the price of a sweep over two settings as annotated heat maps.

Each challenger has a panel. Both figures share one colour scale, so their shades can be compared.
A cell's `customdata` is its index in `RatioMap.cells`.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.curves import number_duplicates
from dashboards.figures.drawing.grid import Json, Subplot, draw_grid, facts_of, wrapped
from dashboards.figures.drawing.layout import AUTOMATIC, Layout
from dashboards.figures.drawing.ratio_scale import RatioScale, position_of
from dashboards.figures.drawing.traces import CELLS_AXIS
from dashboards.figures.style import theme
from experiments.analysis import (
    AT_LEAST,
    AT_MOST,
    INCONCLUSIVE,
    NO_SUITE,
    TIE,
    TIE_SHARE,
    WARNED,
    ComparisonTable,
    Question,
    Ratio,
    RatioMap,
    Row,
    SweepContext,
    Values,
    Verdict,
)
from experiments.errors import InputError
from experiments.schema import MEASURES, MEDIAN, THROUGHPUT
from experiments.text import (
    MISSING_VALUE,
    MapTexts,
    estimate_text,
    figure_text,
    plain_text,
    ratio_with_interval,
    shorten,
    shorten_apart,
)

_ONLY = "only"
_MARK_MEANINGS = {
    _ONLY: "A cell names a protocol if the other one meets the latency limit at no measured rate.",
    TIE: f"A grey cell ({TIE}) is a tie: the difference is below {TIE_SHARE:.0%}.",
    AT_LEAST: f"{AT_LEAST} marks a lower bound.",
    AT_MOST: f"{AT_MOST} marks an upper bound.",
    WARNED: f"{WARNED} marks a number with a warning, or a price measured on busy hosts.",
    MISSING_VALUE: "A dash means that a protocol has no comparable result.",
}
_OUTLINE_MEANING = "An outlined cell without colour is inconclusive."
_OUTLINE = {"color": theme.MUTED, "width": 1, "dash": "2px,2px"}
_OUTLINE_INSET_SHARE = 0.04
_LEGEND = theme.LEGEND_BELOW | {"itemclick": False, "itemdoubleclick": False}

_LABEL_LENGTH_MAX, _X_LINE_LENGTH, _Y_LINE_LENGTH = 44, 12, 16

# All sizes are in pixels.
_PANELS_HEIGHT, _LINE_HEIGHT, _CELL_PADDING = 250, 16, 10
_CHARACTER_WIDTH, _BESIDE_CELLS, _HEADING_LIFT = 7, 90, 3
_FONT, _DENSE_FONT = 14, 11

_SPARSE_COLUMNS_MAX = 3
_CELL_WIDTH_EM = 4.3


@theme.plot(
    "Throughput gain",
    "Each cell divides a protocol's throughput by the first protocol's, with the same two "
    "settings. Higher is better. A stronger colour is a larger difference.",
    caption="Throughput ratio for each combination of two settings. Higher is better.",
)
def gain_map(
    points: pd.DataFrame, subject: str = "", *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot the throughput ratio over two settings, with the `subject` on the x axis."""
    return _Drawing(_map_of(points, context, subject, "gain_map"), THROUGHPUT).figure()


@theme.plot(
    "Latency price",
    "Each cell divides a protocol's median latency by the first protocol's, with the same two "
    "settings and load. Lower is better. A stronger colour is a larger difference.",
    caption="Median latency ratio for each combination of two settings. Lower is better.",
)
def price_map(
    points: pd.DataFrame, subject: str = "", *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot the median latency ratio over two settings, with the `subject` on the x axis."""
    return _Drawing(_map_of(points, context, subject, "price_map"), MEDIAN).figure()


MAPS = (gain_map, price_map)


def with_selection(figure: go.Figure, selected: int) -> go.Figure:
    """Return a copy of a map with a frame around the cell with this index, in each panel."""
    framed = go.Figure(figure)
    line = {"color": theme.MUTED, "width": 3}
    for trace in figure.select_traces({"type": "heatmap"}):
        for row, cells in enumerate(trace.customdata):
            if selected in cells:
                framed.add_shape(_box(trace, row, cells.index(selected)), line=line)
    return framed


def _map_of(points: pd.DataFrame, context: SweepContext, subject: str, name: str) -> RatioMap:
    question = Question.of(points, context, subject, THROUGHPUT)
    ratio_map = RatioMap.of(ComparisonTable(points, question, context))
    if ratio_map is None:
        needs = "several protocols and exactly two other varied settings, neither of them the load"
        raise InputError(f"figure {name!r}: needs {needs}")
    return ratio_map


class _Cell(NamedTuple):
    challenger: Values
    settings: Mapping[str, Any]
    ratio: Ratio | None = None
    alone: Row | None = None
    """The only one of the two protocols that meets the latency limit."""


_Grid = Sequence[Sequence[_Cell]]


class _Drawing:
    def __init__(self, ratio_map: RatioMap, measure: str) -> None:
        self._map = ratio_map
        self._measure = measure
        self._texts = MapTexts(ratio_map)
        self._names = self._texts.names
        self._x = self._labels(ratio_map.x, _X_LINE_LENGTH)
        self._y = self._labels(ratio_map.y, _Y_LINE_LENGTH)
        self._font = _FONT if len(self._x) <= _SPARSE_COLUMNS_MAX else _DENSE_FONT
        self._grids = [
            [[self._cell(challenger, x, y) for x in self._x] for y in self._y]
            for challenger in ratio_map.challengers
        ]
        self._cells = [cell for grid in self._grids for row in grid for cell in row]
        self._verdicts = {cell.ratio.verdict for cell in self._cells if cell.ratio}
        both = [*ratio_map.ratios(THROUGHPUT), *ratio_map.ratios(MEDIAN)]
        self._scale = RatioScale.of((each.ratio for each in both), ratio_map.baseline[0])

    def figure(self) -> go.Figure:
        title = self._texts.title(self._measure)
        layout = Layout(
            x=self._map.x, rows="", columns="", printed=(), panels=(), x_labels=(),
            points=self._map.table.points, is_x_numeric=False, tuning="", view=AUTOMATIC,
            context=self._map.table.context,
        )  # fmt: skip
        figure = draw_grid(
            figure_text(title),
            layout,
            [self._subplot(index, grid) for index, grid in enumerate(self._grids)],
            legend=self._legend(),
            marks=self._marks(),
            panel_height=self._panel_height_px(),
            dragmode=False,
        )
        figure.layout.height += _LINE_HEIGHT * (_most_lines(self._x.values()) - 1)
        figure.layout.legend = _LEGEND
        figure.update_annotations(yshift=_HEADING_LIFT)
        figure.layout.shapes = list(self._outlines(figure))
        facts = {key: value for key, value in facts_of(figure).items() if key != "printed"}
        figure.layout.meta = facts | {
            "notes": [title],  # A paper drops the title, and prints these.
            "table": list(self._records()),
            "width_min_px": self._width_min_px(),
        }
        return figure

    def _cell(self, challenger: Values, x: Any, y: Any) -> _Cell:
        values = {self._map.x: x, self._map.y: y}
        settings = {key: values[key] for key in self._map.table.keys}
        row = self._map.row(challenger, x, y)
        if row is None:
            return _Cell(challenger, settings)
        alone = self._map.alone_within_limit(row) if self._measure == THROUGHPUT else None
        return _Cell(challenger, settings, self._map.ratio(row, self._measure), alone)

    def _labels(self, key: str, line_length: int) -> dict[Any, str]:
        """Return a distinct label for each value of a setting, in order, as HTML."""
        rows = {row.settings[key]: row for row in self._map.table.rows}
        values = self._map.table.values(key)
        parts = (
            (self._names.value(rows[value], key), self._names.companions(rows[value], key))
            for value in values
        )
        texts = shorten_apart((", ".join(filter(None, each)) for each in parts), _LABEL_LENGTH_MAX)
        labels = (wrapped(text, line_length) for text in number_duplicates(texts))
        return dict(zip(values, labels, strict=True))

    def _subplot(self, index: int, grid: _Grid) -> Subplot:
        trace = {
            "type": "heatmap",
            "x": list(self._x.values()),
            "y": list(self._y.values()),
            "z": [[cell.ratio and position_of(cell.ratio) for cell in row] for row in grid],
            "text": [[self._text(cell) for cell in row] for row in grid],
            "hovertext": [[self._hover(cell) for cell in row] for row in grid],
            "customdata": [[self._index(cell) for cell in row] for row in grid],
            "texttemplate": "%{text}",
            "hoverinfo": "text",
            "xgap": 2,
            "ygap": 2,
            "showlegend": False,
            "textfont": {"size": self._font},
            "showscale": grid is next(filter(_has_colour, self._grids), None),
            **self._scale.attributes(self._measure),
        }
        if not _has_colour(grid):  # Plotly would drop a heat map without values, and its texts.
            trace |= {"z": [[0] * len(row) for row in grid], "colorscale": [theme.CLEAR] * 2}
        pair = self._map.challengers[index], self._map.baseline
        heading = " vs. ".join(map(self._names.contender, pair))
        x, y = self._axis(self._map.x, self._x), self._axis(self._map.y, self._y)
        return Subplot(index, 0, [heading], [trace], x, y, x_scale="shared")

    def _axis(self, key: str, labels: Mapping[Any, str]) -> Json:
        return CELLS_AXIS | {
            "title": {"text": figure_text(self._names.heading(key))},
            "categoryorder": "array",
            "categoryarray": list(labels.values()),
            "range": [-0.5, len(labels) - 0.5],
            "dtick": 1,
            "fixedrange": True,
        }

    def _index(self, cell: _Cell) -> int | None:
        return self._map.cells.index(cell.settings) if cell.settings in self._map.cells else None

    def _text(self, cell: _Cell) -> str:
        if cell.alone:
            name = shorten(self._names.contender(cell.alone.contender), _X_LINE_LENGTH)
            return f"{_ONLY}<br>{figure_text(name)}"
        if cell.ratio is None:
            return MISSING_VALUE
        text = self._texts.ratio(cell.ratio).replace("\N{NO-BREAK SPACE}", "")
        return f"<b>{text}</b>" if cell.ratio.verdict.is_clear else text

    def _hover(self, cell: _Cell) -> str:
        facts = {"Ratio": ratio_with_interval(cell.ratio)} if cell.ratio else {}
        for contender in (cell.challenger, self._map.baseline):
            row = self._map.row(contender, cell.settings[self._map.x], cell.settings[self._map.y])
            number = self._map.number(row, self._measure) if row else None
            name = figure_text(self._names.contender(contender))
            unit = MEASURES[self._measure].unit
            facts[name] = estimate_text(number.estimate, unit) if number else "no result"
        return theme.hover(wrapped(self._texts.cell(cell.settings), _LABEL_LENGTH_MAX), facts)

    def _outlines(self, figure: go.Figure) -> Iterator[Json]:
        for trace, grid in zip(figure.select_traces({"type": "heatmap"}), self._grids, strict=True):
            for row, cells in enumerate(grid):
                for column, cell in enumerate(cells):
                    if cell.ratio and cell.ratio.verdict is Verdict.INCONCLUSIVE:
                        yield _box(trace, row, column, _OUTLINE_INSET_SHARE) | {"line": _OUTLINE}

    def _legend(self) -> Iterator[go.Scatter]:
        challenger, *others = map(self._names.contender, self._map.challengers)
        baseline = shorten(self._names.contender(self._map.baseline))
        names = {
            Verdict.BETTER: f"{baseline} worse" if others else f"{shorten(challenger)} better",
            Verdict.WORSE: f"{baseline} better",
            Verdict.TIE: f"{TIE} tie",
            Verdict.INCONCLUSIVE: f"{INCONCLUSIVE} inconclusive",
        }
        for verdict in filter(self._verdicts.__contains__, names):
            outline_px = 1 if verdict is Verdict.INCONCLUSIVE else 0
            yield _swatch(names[verdict], self._scale.fill(verdict), outline_px)
        if any(cell.ratio and cell.ratio.is_busy for cell in self._cells):
            yield _swatch(f"{WARNED} busy hosts", theme.CLEAR)
        if MISSING_VALUE in map(self._text, self._cells):
            yield _swatch(f"{MISSING_VALUE} no result", theme.CLEAR)

    def _marks(self) -> list[str]:
        texts = "".join(map(self._text, self._cells))
        marks = [meaning for mark, meaning in _MARK_MEANINGS.items() if mark in texts]
        return [*marks, _OUTLINE_MEANING] if Verdict.INCONCLUSIVE in self._verdicts else marks

    def _records(self) -> Iterator[Json]:
        """Yield the rows of the figure's CSV file."""
        for challenger, settings, ratio, _ in self._cells:
            yield {
                "protocol": self._names.contender(challenger),
                **settings,
                "ratio": ratio.times.value if ratio else None,
                "marks": ratio.marks if ratio else "",
            }

    def _panel_height_px(self) -> int:
        lines = _most_lines([*self._y.values(), *map(self._text, self._cells)])
        rows_height = len(self._y) * (_LINE_HEIGHT * lines + _CELL_PADDING)
        title_length = _CHARACTER_WIDTH * len(self._names.heading(self._map.y))
        return max(_PANELS_HEIGHT // len(self._grids), rows_height, title_length)

    def _width_min_px(self) -> int:
        """Return the width below which the texts become unreadable. A narrower page scrolls."""
        labels_width = _label_width([*self._x.values(), *map(self._text, self._cells)])
        column_width = max(round(_CELL_WIDTH_EM * self._font), labels_width)
        return _BESIDE_CELLS + _label_width(self._y.values()) + column_width * len(self._x)


def _swatch(name: str, fill: str, outline_px: int = 0) -> go.Scatter:
    outline = {"color": theme.MUTED, "width": outline_px}
    return go.Scatter(
        x=[None],
        y=[None],
        mode="markers",
        name=figure_text(name),
        marker={"symbol": "square", "size": 12, "color": fill, "line": outline},
        line={"color": theme.MUTED},  # In print, a guide keeps its symbol.
    )


def _has_colour(grid: _Grid) -> bool:
    return any(cell.ratio and position_of(cell.ratio) is not None for row in grid for cell in row)


def _box(trace: go.Heatmap, row: int, column: int, inset_share: float = 0) -> Json:
    """Return a rectangle around a cell. In axis coordinates, Plotly would read "3" as a label."""
    box: Json = {"type": "rect"}
    for letter, index in (("x", column), ("y", row)):
        box[f"{letter}ref"] = f"{trace[f'{letter}axis']} domain"
        box[f"{letter}0"] = (index + inset_share) / len(trace[letter])
        box[f"{letter}1"] = (index + 1 - inset_share) / len(trace[letter])
    return box


def _most_lines(labels: Iterable[str]) -> int:
    return 1 + max(label.count("<br>") for label in labels)


def _label_width(labels: Iterable[str]) -> int:
    lines = (plain_text(line) for label in labels for line in label.split("<br>"))
    return _CHARACTER_WIDTH * max(map(len, lines))
