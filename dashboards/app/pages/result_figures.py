"""The first screen's figures, with a selector for each setting that has a printed value."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

import plotly.graph_objects as go
from dash import html

from dashboards.app.components import bare_graph, error_alert, figure_help
from dashboards.app.figure_code import choice_code
from dashboards.app.pages.result_choices import WHERE, Choices, cell_id, percentile_switch, selector
from dashboards.app.result_index import ResultIndex
from dashboards.figures.catalogue import CATALOGUE
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.failures import Failure
from dashboards.figures.ratio_maps import MAPS, with_selection
from dashboards.report import first_screen
from dashboards.report.first_screen import FigureSlot
from experiments.analysis import ComparisonTable, RatioMap
from experiments.text import MapTexts, format_value, setting_heading, setting_phrases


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
        printed = facts_of(self.figure).get("printed", ())
        return [each for each in printed if len(each["values"]) > 1]


def draw_first(results: ResultIndex, table: ComparisonTable, choices: Choices) -> list[Drawn]:
    """Draw the two figures of a folder, with the chosen values of the settings that they print.

    Settings that have panels stay as they are. Values that no point has are ignored.
    """
    figures = []
    for place in first_screen.places(choices.sweep(results), table):
        takes_percentile = "percentile" in CATALOGUE[place.name].choices
        options = {"percentile": choices.percentile} if takes_percentile else {}
        drawn = _draw(results, choices.folders, place, options)
        where = choices.values_among(drawn.printed)
        narrowed = (
            _draw(results, choices.folders, place, {**options, "where": where}) if where else drawn
        )
        figures.append(drawn if isinstance(narrowed.figure, Failure) else narrowed)
    return figures


def card(figures: Sequence[Drawn], choices: Choices, ratio_map: RatioMap | None) -> Any:
    """Return the card with the figures side by side, and their controls."""
    cell = choices.selected_cell(ratio_map) if ratio_map else {}
    # A resized window stretches both to their row's height, and a redraw must not undo that.
    heights = [each.figure.layout.height for each in figures if isinstance(each.figure, go.Figure)]
    halves = []
    for each in figures:
        tools = [percentile_switch(choices)] if each.place.has_percentiles else []
        if isinstance(each.figure, Failure):
            parts = [error_alert(each.figure.heading, each.figure.reason)]
        else:
            tools.append(figure_help(each.place.choice.plot, each.figure))
            parts = [html.Div(tools, className="tools")]
            if ratio_map and each.place.choice.plot in MAPS:
                framed = with_selection(each.figure, ratio_map.cells.index(cell))
                graph = bare_graph(each.name, framed, each.code)
                style = {"--width-min": f"{facts_of(each.figure)['width_min_px']}px"}
                parts.append(html.Div(graph, className="ratio-map", style=style))
            else:
                level = go.Figure(each.figure).update_layout(height=max(heights))
                parts += bare_graph(each.name, level, each.code)
        halves.append(html.Div(parts))
    if ratio_map:
        halves.append(_cell_selector(ratio_map, cell))
    pair = html.Div(halves, className="pair uneven" if figures[-1].place.is_wide else "pair")
    return html.Div([*_selectors(figures), pair], className="card")


def _cell_selector(ratio_map: RatioMap, cell: Mapping[str, Any]) -> Any:
    """Return a dropdown of the cells, and a link to the cards that show the selected one."""
    texts = MapTexts(ratio_map)
    names = {cell_id(each): texts.cell(each) for each in ratio_map.cells}
    parts = [
        selector("cell", "Selected cell", names, cell_id(cell)),
        html.A("See its latency breakdown and host load", href="#further-figures"),
    ]
    return html.Div(parts, className="choices selected-cell")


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
