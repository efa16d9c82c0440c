"""Draws the two figures of a first screen as a page shows them, for reports and the dashboard."""

from collections.abc import Sequence
from typing import NamedTuple

import plotly.graph_objects as go

from dashboards.figures import headline
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.failures import Failure
from dashboards.figures.ratio_maps import MAPS
from dashboards.figures.selection.choices import FigureChoice, first_figures
from dashboards.figures.style import theme
from dashboards.figures.time_series.side_by_side import faults_over_time
from dashboards.report import page_baseline
from dashboards.report.page_style import restyle
from experiments.analysis import REGION, ComparisonTable, Sweep
from experiments.suite import PERCENTILE_COLUMNS
from experiments.text import figure_text

PERCENTILES = ("p95", "p99", "p99.9")
"""The percentiles that a reader can choose beside the median."""

ROWS_MAX = 60
"""The maximum number of table rows on a page."""


class FigureSlot(NamedTuple):
    """One of the two figures of a first screen."""

    choice: FigureChoice
    is_wide: bool

    @property
    def name(self) -> str:
        """The name of the figure, as `Results.figure` takes it."""
        return self.choice.plot.__name__

    @property
    def has_percentiles(self) -> bool:
        """Whether a reader can choose one of `PERCENTILES` for it."""
        return self.choice.plot is headline.latency


def percentiles(*shown: str) -> list[str]:
    """Return the names of the percentiles to choose from, in order: the usual ones, and `shown`."""
    return [name for name in PERCENTILE_COLUMNS if name in (*PERCENTILES, *shown)]


def places(sweep: Sweep, table: ComparisonTable) -> Sequence[FigureSlot]:
    """Return the figures from left to right. The throughput comes before the latency."""
    figures = sorted(first_figures(sweep, table), key=lambda f: f.plot is headline.latency)
    wide: list[theme.FigureType[...]] = [faults_over_time]
    if REGION in sweep.points_by_region or headline.has_whole_curves(
        sweep.points, table.question, sweep.context
    ):
        wide.append(headline.latency)
    return [FigureSlot(each, each.plot in wide) for each in figures]


def draw(choice: FigureChoice, sweep: Sweep) -> go.Figure | Failure:
    """Draw a figure for half of a page: its legend is below it, and its title has the unit."""
    figure = choice.draw(sweep)
    if isinstance(figure, Failure):
        return figure
    restyle(figure)
    page_baseline.shorten(figure)
    y_title, *others = {panel["y_title"] for panel in facts_of(figure)["panels"]}
    if not others and choice.plot not in MAPS:
        unit = figure_text(y_title.rpartition("(")[2].removesuffix(")"))
        figure.layout.title.text += f'  <span style="font-size: 13px">{unit}</span>'
        figure.update_yaxes(title_text="")
    return figure
