"""The first screen's figures, with a selector for each setting that has a printed value."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

import plotly.graph_objects as go
from dash import html

from dashboards.app.components import bare_graph, error_alert, figure_help
from dashboards.app.figure_code import choice_code
from dashboards.app.pages.result_choices import WHERE, Choices, percentile_switch, selector
from dashboards.app.result_index import ResultIndex
from dashboards.figures.catalogue import CATALOGUE
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.failures import Failure
from dashboards.report import first_screen
from dashboards.report.first_screen import FigureSlot
from experiments.analysis import ComparisonTable
from experiments.text import format_value, setting_heading, setting_phrases


class Drawn(NamedTuple):
    """A figure of the first screen, and the program that draws it again."""

    place: FigureSlot
    figure: go.Figure | Failure
    code: str

    @property
    def name(self) -> str:
        """The name of its graph."""
        return self.place.name.replace("_", "-")

    @property
    def printed(self) -> Sequence[Mapping[str, Any]]:
        """The figure's `Printed` settings that have other values to choose from."""
        if isinstance(self.figure, Failure):
            return []
        return [each for each in facts_of(self.figure)["printed"] if len(each["values"]) > 1]


def draw_first(results: ResultIndex, table: ComparisonTable, choices: Choices) -> list[Drawn]:
    """Draw the two figures of a folder, with the chosen values of the settings that they print.

    Settings that have panels stay as they are. Values that no point has are ignored.
    """
    figures = []
    for place in first_screen.places(results.sweep(*choices.folders), table.question):
        takes_percentile = "percentile" in CATALOGUE[place.name].choices
        options = {"percentile": choices.percentile} if takes_percentile else {}
        drawn = _draw(results, choices.folders, place, options)
        where = choices.values_among(drawn.printed)
        narrowed = (
            _draw(results, choices.folders, place, {**options, "where": where}) if where else drawn
        )
        figures.append(drawn if isinstance(narrowed.figure, Failure) else narrowed)
    return figures


def card(figures: Sequence[Drawn], choices: Choices) -> Any:
    """Return the card with the figures side by side, and their controls."""
    halves = []
    for each in figures:
        tools = [percentile_switch(choices)] if each.place.has_percentiles else []
        if isinstance(each.figure, Failure):
            parts = [error_alert(each.figure.heading, each.figure.reason)]
        else:
            tools.append(figure_help(each.place.choice.plot, each.figure))
            parts = [html.Div(tools, className="tools")]
            parts += bare_graph(each.name, each.figure, each.code)
        halves.append(html.Div(parts))
    pair = html.Div(halves, className="pair uneven" if figures[-1].place.is_wide else "pair")
    return html.Div([*_selectors(figures), pair], className="card")


def _selectors(figures: Iterable[Drawn]) -> list[Any]:
    printed: dict[str, Mapping[str, Any]] = {}
    for drawn in figures:
        printed = {each["setting"]: each for each in drawn.printed} | printed
    selectors = []
    for key, each in printed.items():
        phrases = setting_phrases(key, each["values"])
        names = {format_value(value): phrase for value, phrase in phrases.items()}
        label = setting_heading(key)
        selectors.append(selector(WHERE + key, label, names, format_value(each["value"])))
    return [html.Div(selectors, className="choices")] if selectors else []


def _draw(
    results: ResultIndex, names: list[str], place: FigureSlot, options: Mapping[str, Any]
) -> Drawn:
    choice = place.choice.with_options(**options)

    def compute() -> Drawn:
        sweep = results.sweep(*names)
        figure = first_screen.draw(choice, sweep)
        return Drawn(place, figure, choice_code(sweep, choice))

    return results.cached(("first screen", place.name, repr(choice.options)), names, compute)
