"""Plots any measure against any other, from one result folder or several."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import PurePosixPath

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.plots.curves import measured_line, split_into_curves
from dashboards.style import theme
from dashboards.style.setting_labels import label

FACETS_PER_ROW = 3


@dataclass(frozen=True)
class Axis:
    """An axis that shows a column of the points."""

    column: str
    title: str
    ticks: str = theme.SI_TICKS
    is_log: bool = False

    @property
    def name(self) -> str:
        """The title without its unit."""
        return self.title.partition(" (")[0]

    def layout(self, points: pd.DataFrame) -> dict[str, object]:
        """Return the layout of the Plotly axis."""
        above_0 = points.loc[points[self.column] > 0, self.column]
        if self.is_log and len(above_0):
            return theme.log_axis(self.title, above_0, self.ticks)
        return theme.linear_axis(self.title, self.ticks)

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


@theme.plot(
    "Custom",
    f"Each point is the median of its repeats. {theme.ERROR_BARS}",
)
def scatter_plot(
    points: pd.DataFrame,
    x: Axis,
    y: Axis,
    *,
    along: str = "clients",
    facet: str = "",
) -> go.Figure:
    """Plot `y` against `x`, with one line per curve.

    `points` is a nonempty result of `statistics.aggregate_repeats`. Lines connect them in the order
    of `along`. With `facet`, each value of that setting has its own panel.
    """
    panels = _panels(points, facet)
    columns = min(FACETS_PER_ROW, len(panels))
    rows = -(-len(panels) // columns)
    figure = theme.panels(
        f"{y.name} against {x.name}",
        rows=rows,
        cols=columns,
        subplot_titles=[title for title, _ in panels] if facet else None,
        shared_xaxes="all",
        shared_yaxes="all",
        vertical_spacing=min(0.12, 0.6 / rows),
        horizontal_spacing=0.04,
    )
    for index, (_, part) in enumerate(panels):
        lines = [
            measured_line(curve, x.column, y.column)
            for curve in split_into_curves(part, along)
            if np.isfinite(curve.rows[y.column].to_numpy(float)).any()
        ]
        place = [index // columns + 1] * len(lines), [index % columns + 1] * len(lines)
        figure.add_traces(lines, rows=place[0], cols=place[1])
    theme.deduplicate_legend(figure)
    if not figure.data:
        theme.add_placeholder_text(figure, f"not measured: {y.title}", 1, 1)
    figure.update_xaxes({**x.layout(points), "title": None})
    figure.update_yaxes({**y.layout(points), "title": None})
    # The last row may have fewer panels. Then the row above has the lowest panel of a column.
    for column in range(columns):
        lowest = rows if (rows - 1) * columns + column < len(panels) else rows - 1
        figure.update_xaxes(
            title={"text": x.title}, showticklabels=True, row=lowest, col=column + 1
        )
    figure.update_yaxes(title={"text": y.title}, col=1)
    return figure.update_layout(height=theme.HEIGHT_PIXELS if rows == 1 else 320 * rows)


def label_by_folder(points: pd.DataFrame) -> pd.DataFrame:
    """Add the folder to the `case` of points or runs if there are several folders.

    Figures then draw separate curves for each folder, as they do for each case.
    """
    folders = points["folder"].unique().tolist()
    if len(folders) < 2:
        return points
    names = points["folder"].map(short_names(folders))
    return points.assign(case=names.where(points["case"] == "", names + ", " + points["case"]))


def short_names(folders: Sequence[str]) -> dict[str, str]:
    """Return the display name of each folder: its last part, or the whole path if not unique."""
    last = {folder: PurePosixPath(folder).name or folder for folder in folders}
    names = list(last.values())
    return {folder: name if names.count(name) == 1 else folder for folder, name in last.items()}


def _panels(points: pd.DataFrame, facet: str) -> list[tuple[str, pd.DataFrame]]:
    if not facet:
        return [("", points)]
    values = sorted(points[facet].unique())
    return [(label(facet, value), points[points[facet] == value]) for value in values]
