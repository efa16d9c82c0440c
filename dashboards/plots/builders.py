"""Builds the two usual kinds of figures: `lines` and grouped `bars`, both with error bars.

A caller describes each subplot as a `Panel`: a table of points, and the `Axis` of the column to
show. A *point* is one combination of settings with its results. A *curve* has the points of one
protocol that differ in a single setting, and becomes one line. A column is either a setting or a
*measure*, which is a result such as the throughput.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple, Self

import numpy as np
import pandas as pd
import plotly.graph_objects as go
from numpy.typing import NDArray

from dashboards.plots.bar_groups import grouped_bars, groups_layout, measure_axis
from dashboards.style import theme
from experiments.results.measures import MEASURES, THROUGHPUT
from experiments.suite.run_config import DECLARED

CAPACITY_LABEL = "computed limit"
"""The legend's name for the *capacity*: the highest throughput that the hosts' limits allow."""

Place = dict[str, int]
"""The `row` and the `col` of a panel."""

_TICKS_MAX = 12

_LOGARITHMIC = ("clients", "request_bytes", "batch_bytes_max")
"""Columns whose axes are always logarithmic."""

_WITH_SI_PREFIXES = (THROUGHPUT, "in_flight", "arrival_rate_rps", *_LOGARITHMIC)
"""Columns with large values, whose ticks have SI prefixes."""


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
        if not title:
            title = MEASURES[column].title if column in MEASURES else DECLARED[column].title
        ticks = theme.SI_TICKS if column in _WITH_SI_PREFIXES else theme.PLAIN_TICKS
        return cls(column, title, ticks, is_log or column in _LOGARITHMIC)

    @property
    def name(self) -> str:
        """The title without its unit."""
        return self.title.partition(" (")[0]

    @property
    def in_two_lines(self) -> Self:
        """This axis with a line break before the unit of its title, for a low panel."""
        return replace(self, title=self.title.replace(" (", "<br>("))

    def layout(self, points: pd.DataFrame) -> dict[str, Any]:
        """Return the layout of the Plotly axis."""
        positive = points.loc[points[self.column] > 0, self.column]
        if self.is_log and len(positive):
            axis = theme.log_axis(self.title, positive, self.ticks)
        else:
            axis = theme.linear_axis(self.title, self.ticks)
        if self.column in ("replicas", "request_bytes"):  # They have few values, so label each.
            values = sorted(points[self.column].unique())
            axis |= {"tickvals": values, "ticktext": [f"{value:,}" for value in values]}
            axis.pop("rangemode", None)  # The axis need not start at zero.
        return axis

    def fitted(self, values: NDArray[np.float64], *, is_setting: bool = False) -> dict[str, Any]:
        """Return the layout of the Plotly axis for some finite values.

        The axis of a setting has a tick at each value, if these are few and far enough apart.
        """
        positive = values[values > 0]
        is_log = self.is_log and len(positive) > 0
        if not is_log:
            axis = theme.linear_axis(self.title, self.ticks)
        elif is_setting:
            axis = theme.log_axis(self.title, positive, self.ticks)
        else:
            axis = theme.padded_log_axis(self.title, positive, self.ticks)
        axis["tickangle"] = 0  # Pages leave out level ticks that would overprint.
        distinct = np.unique(positive if is_log else values)
        if is_setting and are_apart(np.log(distinct) if is_log else distinct):
            axis |= {"tickvals": distinct.tolist(), "ticktext": [f"{v:,.12g}" for v in distinct]}
            axis.pop("rangemode", None)  # The axis need not start at zero.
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
        hidden_count = int((measured <= 0).sum()) if self.is_log else 0
        if hidden_count == len(measured):
            yield f"{self.title}: no value is above 0, so the axis is linear."
        elif hidden_count:
            yield f"{self.title}: the logarithmic axis cannot show {hidden_count:,} of the points."


def are_apart(places: NDArray[np.float64]) -> bool:
    """Return whether ticks at these ascending places leave room for their labels."""
    return len(places) < 2 or bool(np.diff(places).min() >= np.ptp(places) / _TICKS_MAX)


class Panel(NamedTuple):
    """A measure of some points. Panels whose axes have the same title share their scale."""

    points: pd.DataFrame
    y: Axis
    title: str = ""


def bars(title: str, panels: Sequence[Panel], **grid: Any) -> go.Figure:
    """Plot each panel as `bar_groups.grouped_bars`. `grid` is as for `_empty_grid`."""
    figure, places = _empty_grid(title, panels, **grid)
    for panel, place in zip(panels, places, strict=True):
        y = panel.y
        traces = list(grouped_bars(panel.points, y.column))
        figure.add_traces(traces, rows=place["row"], cols=place["col"])
        on_same_axis = pd.concat(other.points for other in panels if other.y == y)
        figure.update_yaxes(measure_axis(on_same_axis, y.column, y.title, y.ticks), **place)
    theme.deduplicate_legend(figure)
    layout = groups_layout(panels[0].points)
    figure.update_layout(layout)
    figure.update_xaxes(layout["xaxis"])  # The layout has set only the axis of the first panel.
    return _remove_inner_titles(figure, places)


def _empty_grid(
    title: str, panels: Sequence[Panel], columns: int = 1, **options: Any
) -> tuple[go.Figure, list[Place]]:
    """Return an empty figure with the panels in `columns` columns, and the place of each.

    By default, the panels of a row share their scale. `options` are passed to `theme.panels`.
    """
    has_one_measure = len({panel.y.title for panel in panels}) == 1
    defaults = {
        "horizontal_spacing": 0.04,
        "vertical_spacing": 0.06,
        "shared_yaxes": "all" if has_one_measure else "rows",
    }
    figure = theme.panels(
        title,
        rows=math.ceil(len(panels) / columns),
        cols=columns,
        subplot_titles=[panel.title for panel in panels] if panels[0].title else None,
        shared_xaxes="all",
        **(defaults | options),
    )
    return figure, [place_in_grid(index, columns) for index in range(len(panels))]


def place_in_grid(index: int, columns: int) -> Place:
    """Return the place of a panel in a grid that is filled row by row. `index` counts from 0."""
    row, column = divmod(index, columns)
    return {"row": row + 1, "col": column + 1}


def _remove_inner_titles(figure: go.Figure, places: Sequence[Place]) -> go.Figure:
    """Keep the titles of axes only on the left, and below the lowest panel of each column."""
    for place in places:
        place_below = {"row": place["row"] + 1, "col": place["col"]}
        if place_below in places:
            figure.update_xaxes(title_text="", **place)
        else:
            figure.update_xaxes(showticklabels=True, **place)
        if place["col"] > 1:
            figure.update_yaxes(title_text="", **place)
    return figure
