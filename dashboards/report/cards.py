"""Draws the cards below the comparison table, for reports and the dashboard.

A report's card holds one figure per position of its switch, so switching needs no server.
"""

from collections.abc import Mapping
from typing import NamedTuple

import plotly.graph_objects as go

from dashboards.figures.breakdown import REQUESTS, latency_breakdown
from dashboards.figures.distribution import latency_cdf
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.failures import Failure
from dashboards.figures.host_usage import PER_REQUEST, UTILIZATION, usage_of_hosts
from dashboards.figures.selection.choices import CARDS, FigureChoice
from dashboards.figures.style import theme
from dashboards.report import page_baseline
from dashboards.report.page_style import restyle
from experiments.analysis import Sweep

_TRIMMED_PIXELS = 70
"""Brings a single row of line charts down to the first screen's height."""


class Switch(NamedTuple):
    """A figure option that readers can toggle."""

    option: str
    label: str
    positions: Mapping[str, str]
    """The label of each value, the default first."""


SWITCHES: Mapping[theme.FigureType[...], Switch] = {
    latency_breakdown: Switch("requests", "Requests in the breakdown", REQUESTS),
    usage_of_hosts: Switch(
        "scale", "Host load scale", {UTILIZATION: "Utilization", PER_REQUEST: "Per request"}
    ),
}


class Face(NamedTuple):
    """What a card shows in one switch position."""

    choice: FigureChoice
    figure: go.Figure


class Card(NamedTuple):
    """A figure with its faces by switch position. Without a switch, the only position is ""."""

    plot: theme.FigureType[...]
    faces: Mapping[str, Face]

    @property
    def switch(self) -> Switch | None:
        """The card's switch, if it has one."""
        return SWITCHES.get(self.plot)

    @property
    def figure(self) -> go.Figure:
        """The figure in the default position."""
        return next(iter(self.faces.values())).figure


def draw(choice: FigureChoice, sweep: Sweep) -> Card | Failure:
    """Draw all faces of a card in the first screen's style, or the one that `choice` names."""
    variants = {"": choice}
    if switch := SWITCHES.get(choice.plot):
        named = choice.options.get(switch.option)
        values = [named] if named else switch.positions
        variants = {value: choice.with_options(**{switch.option: value}) for value in values}
    faces = {}
    for position, variant in variants.items():
        figure = variant.draw(sweep)
        if isinstance(figure, Failure):
            return figure
        _restyle(figure, choice.plot)
        faces[position] = Face(variant, figure)
    return Card(choice.plot, faces)


def _restyle(figure: go.Figure, plot: theme.FigureType[...]) -> None:
    restyle(figure)
    if "panels" in facts_of(figure):
        page_baseline.shorten(figure)
    if plot in (*CARDS, latency_cdf):
        figure.layout.meta = {**facts_of(figure), "is_stackable": True}  # stacked_panels.js
    if plot is latency_cdf:
        rows, _ = facts_of(figure)["shape"]
        if rows == 1:
            figure.layout.height -= _TRIMMED_PIXELS
