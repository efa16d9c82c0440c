"""Builds the two usual kinds of figures from panels: lines and grouped bars, with intervals."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple, Self

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.plots.curves import (
    Curve,
    grouped_bars,
    groups_layout,
    guide,
    legend_entry,
    measure_axis,
    measured_line,
    split_into_curves,
)
from dashboards.style import theme
from experiments.results.measures import MEASURES, THROUGHPUT
from experiments.suite.run_config import DECLARED

CAPACITY_LABEL = "computed limit"

Place = dict[str, int]
"""The `row` and the `col` of a panel."""

_THIN = {"dash": "dot", "width": 1.2}
_LOGARITHMIC = ("clients", "request_bytes", "batch_bytes_max")
_LARGE = (THROUGHPUT, "in_flight", "arrival_rate_rps", *_LOGARITHMIC)


@dataclass(frozen=True)
class Axis:
    """An axis that shows a column of the points."""

    column: str
    title: str
    ticks: str = theme.SI_TICKS
    is_log: bool = False

    @classmethod
    def of(cls, column: str, title: str = "", *, is_log: bool = False) -> Self:
        """Return the axis of a measure or a setting, by default with the title that it declares."""
        title = title or (MEASURES.get(column) or DECLARED[column]).title
        ticks = theme.SI_TICKS if column in _LARGE else theme.PLAIN_TICKS
        return cls(column, title, ticks, is_log or column in _LOGARITHMIC)

    @property
    def name(self) -> str:
        """The title without its unit."""
        return self.title.partition(" (")[0]

    @property
    def in_two_lines(self) -> Self:
        """The same with the unit in a line of its own, for a low panel."""
        return replace(self, title=self.title.replace(" (", "<br>("))

    def layout(self, points: pd.DataFrame) -> dict[str, Any]:
        """Return the layout of the Plotly axis."""
        above_0 = points.loc[points[self.column] > 0, self.column]
        axis = theme.linear_axis(self.title, self.ticks)
        if self.is_log and len(above_0):
            axis = theme.log_axis(self.title, above_0, self.ticks)
        if self.column in ("replicas", "request_bytes"):  # They have few values.
            values = sorted(points[self.column].unique())
            axis |= {"tickvals": values, "ticktext": [f"{each:,}" for each in values]}
            axis.pop("rangemode", None)
        return axis

    def missing(self, points: pd.DataFrame) -> Iterator[str]:
        """Yield notes about points that the axis cannot show, or why it is not logarithmic."""
        values = points[self.column]
        measured = values[np.isfinite(values)]
        if measured.empty:
            yield f"{self.title}: not measured at any of these points."
            return
        if len(measured) < len(values):
            yield f"{self.title}: measured at {len(measured):,} of {len(values):,} points."
        lost = int((measured <= 0).sum()) if self.is_log else 0
        if lost == len(measured):
            yield f"{self.title}: no value is above 0, so the axis is linear."
        elif lost:
            yield f"{self.title}: the logarithmic axis cannot show {lost:,} of the points."


class Panel(NamedTuple):
    """A measure of some points. Panels whose axes have the same title share their scale."""

    points: pd.DataFrame
    y: Axis
    title: str = ""


def lines(
    title: str,
    x: Axis,
    panels: Sequence[Panel],
    *,
    along: str = "",
    line: Callable[[Curve, str, str], dict[str, Any]] = measured_line,
    has_capacity: bool = False,
    **grid: Any,
) -> go.Figure:
    """Plot each panel against `x`, with a `line` for each curve.

    Lines connect points in the order of `along`, by default that of `x`. With `has_capacity`,
    panels of the throughput show the computed limit. `grid` is as for `_grid`.
    """
    figure, places = _grid(title, panels, **grid)
    for (points, y, _), place in zip(panels, places, strict=True):
        curves = split_into_curves(points, along or x.column)
        drawn = [line(each, x.column, y.column) for each in curves if _has(each, y.column)]
        if has_capacity and y.column == THROUGHPUT:
            drawn += [
                _capacity_line(each, x.column) for each in curves if _has(each, "capacity_rps")
            ]
        figure.add_traces(drawn, rows=place["row"], cols=place["col"])
        alike = pd.concat(e.points[e.y.column] for e in panels if e.y.title == y.title)
        figure.update_yaxes(y.layout(alike.to_frame(y.column)), **place)
    theme.deduplicate_legend(figure)
    if any(trace.name.endswith(CAPACITY_LABEL) for trace in figure.data):
        figure.add_trace(legend_entry(CAPACITY_LABEL, line=_THIN))
    figure.update_xaxes(x.layout(pd.concat(each.points[[x.column]] for each in panels)))
    return _with_outer_titles(figure, places)


def bars(title: str, panels: Sequence[Panel], **grid: Any) -> go.Figure:
    """Plot each panel as `curves.grouped_bars`. `grid` is as for `_grid`."""
    figure, places = _grid(title, panels, **grid)
    for (points, y, _), place in zip(panels, places, strict=True):
        figure.add_traces([*grouped_bars(points, y.column)], rows=place["row"], cols=place["col"])
        alike = pd.concat(each.points for each in panels if each.y == y)
        figure.update_yaxes(measure_axis(alike, y.column, y.title, y.ticks), **place)
    theme.deduplicate_legend(figure)
    layout = groups_layout(panels[0].points)
    return _with_outer_titles(figure.update_layout(layout).update_xaxes(layout["xaxis"]), places)


def _grid(
    title: str, panels: Sequence[Panel], columns: int = 1, **spacing: Any
) -> tuple[go.Figure, list[Place]]:
    """Return a figure with so many panels in a row, and the place of each.

    By default, the panels of a row share their scale. `spacing` is passed to `theme.panels`.
    """
    shared = "all" if len({each.y.title for each in panels}) == 1 else "rows"
    figure = theme.panels(
        title,
        rows=-(-len(panels) // columns),
        cols=columns,
        subplot_titles=[each.title for each in panels] if panels[0].title else None,
        shared_xaxes="all",
        **{"horizontal_spacing": 0.04, "vertical_spacing": 0.06, "shared_yaxes": shared} | spacing,
    )
    return figure, [
        {"row": at // columns + 1, "col": at % columns + 1} for at in range(len(panels))
    ]


def _with_outer_titles(figure: go.Figure, places: Sequence[Place]) -> go.Figure:
    """Keep the titles of axes only on the left, and below the lowest panel of each column."""
    for place in places:
        is_lowest = place | {"row": place["row"] + 1} not in places
        figure.update_xaxes({"showticklabels": True} if is_lowest else {"title_text": ""}, **place)
        if place["col"] > 1:
            figure.update_yaxes(title_text="", **place)
    return figure


def _has(curve: Curve, column: str) -> bool:
    return bool(np.isfinite(curve.rows[column].to_numpy(float)).any())


def _capacity_line(curve: Curve, x: str) -> go.Scatter:
    """Return the computed limit of a curve. The legend shows and hides both together."""
    name, line = f"{curve.name}, {CAPACITY_LABEL}", _THIN | {"color": theme.colour(curve.protocol)}
    limit = guide(curve.rows[x], curve.rows["capacity_rps"], name, line=line)
    return limit.update(legendgroup=curve.name, showlegend=False)
