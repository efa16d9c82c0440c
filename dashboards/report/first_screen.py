"""Draws the two figures of a first screen as a page shows them, for reports and the dashboard."""

from collections.abc import Sequence
from typing import NamedTuple

import plotly.graph_objects as go

from dashboards.figures import headline
from dashboards.figures.drawing.grid import NOTES, facts_of
from dashboards.figures.failures import Failure
from dashboards.figures.selection.choices import FigureChoice, first_figures
from dashboards.figures.style import theme
from dashboards.figures.time_series.side_by_side import faults_over_time
from experiments.analysis import REGION, Question, Sweep
from experiments.suite import PERCENTILE_COLUMNS
from experiments.text import figure_text

PERCENTILES = ("p95", "p99", "p99.9")
"""The percentiles that a reader can choose beside the median."""

ROWS_MAX = 60
"""The maximum number of table rows on a page."""

_LEGEND = {
    **theme.LEGEND_BELOW,
    "font": {"size": 12},
    "tracegroupgap": 0,
    "traceorder": "normal",
}
_SPARED_ABOVE_PIXELS = 12
_MARGINS_PIXELS = {"l": 8, "r": 12, "b": 76}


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


def places(sweep: Sweep, question: Question) -> Sequence[FigureSlot]:
    """Return the figures from left to right. The throughput comes before the latency."""
    figures = sorted(first_figures(sweep, question), key=lambda f: f.plot is headline.latency)
    wide: list[theme.FigureType[...]] = [faults_over_time]
    if REGION in sweep.points_by_region or headline.has_whole_curves(sweep.points, question):
        wide.append(headline.latency)
    return [FigureSlot(each, each.plot in wide) for each in figures]


def draw(choice: FigureChoice, sweep: Sweep) -> go.Figure | Failure:
    """Draw a figure for half of a page: its legend is below it, and its title has the unit."""
    figure = choice.draw(sweep)
    if isinstance(figure, Failure):
        return figure
    restyle(figure)
    y_title, *others = {panel["y_title"] for panel in facts_of(figure)["panels"]}
    if not others:
        unit = figure_text(y_title.rpartition("(")[2].removesuffix(")"))
        figure.layout.title.text += f'  <span style="font-size: 13px">{unit}</span>'
        figure.update_yaxes(title_text="")
    return figure


def restyle(figure: go.Figure) -> None:
    """Give a grid of panels the page's style: small type, tight margins and the legend below."""
    restyle_texts(figure)
    margins = _MARGINS_PIXELS | {"t": figure.layout.margin.t - _SPARED_ABOVE_PIXELS}
    figure.update_layout(legend=_LEGEND, margin=margins)
    figure.update_xaxes(title_standoff=6, ticklen=3, linecolor=theme.MUTED)
    figure.update_yaxes(title_standoff=6)
    figure.update_annotations(selector={"name": NOTES}, xshift=-8)


def restyle_texts(figure: go.Figure) -> None:
    """Give any figure the page's title style and font sizes."""
    title = {"text": f"<b>{figure.layout.title.text}</b>", "font": {"size": 15}, "pad": {"l": 0}}
    figure.update_layout(title=title, font_size=12)
    figure.update_xaxes(title_font_size=12)
    figure.update_yaxes(title_font_size=12)
