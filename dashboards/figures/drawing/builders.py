"""The axis of a measure or of a setting, and the places of panels in a grid."""

from dataclasses import dataclass, replace
from typing import Any, Self

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from dashboards.figures.style import theme
from experiments.schema import MEASURES, THROUGHPUT
from experiments.text import setting_title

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
            title = MEASURES[column].title if column in MEASURES else setting_title(column)
        ticks = theme.SI_TICKS if column in _WITH_SI_PREFIXES else theme.PLAIN_TICKS
        return cls(column, title, ticks, is_log or column in _LOGARITHMIC)

    @property
    def name(self) -> str:
        """The title without its unit."""
        return self.title.partition(" (")[0]

    @property
    def in_two_lines(self) -> Self:
        """This axis with a line break before the unit of its title, for a short panel."""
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
        axis["tickangle"] = 0  # Pages drop horizontal tick labels that would overlap.
        distinct = np.unique(positive if is_log else values)
        if is_setting and are_apart(np.log(distinct) if is_log else distinct):
            if is_log and len(distinct) < theme.LOG_TICKS_MIN and theme.spans_widely(distinct):
                power_between = 10 ** np.round(np.log10(distinct).mean())
                distinct = np.insert(distinct, 1, power_between)
            axis |= {"tickvals": distinct.tolist(), "ticktext": [f"{v:,.12g}" for v in distinct]}
            axis.pop("rangemode", None)  # The axis need not start at zero.
        return axis


def are_apart(places: NDArray[np.float64]) -> bool:
    """Return whether ticks at these ascending places leave room for their labels."""
    return len(places) < 2 or bool(np.diff(places).min() >= np.ptp(places) / _TICKS_MAX)


def spaced_ticks(values: NDArray[np.float64], *, is_log: bool) -> list[float]:
    """Return ascending values as ticks, without those that would crowd the previous label."""
    values = values[values > 0] if is_log else values
    places = np.log(values) if is_log else values
    kept: list[int] = []
    for index, place in enumerate(places):
        if not kept or place - places[kept[-1]] >= np.ptp(places) / _TICKS_MAX:
            kept.append(index)
    return [float(values[index]) for index in kept]


def place_in_grid(index: int, columns: int) -> Place:
    """Return the place of a panel in a grid that is filled row by row. `index` counts from 0."""
    row, column = divmod(index, columns)
    return {"row": row + 1, "col": column + 1}
