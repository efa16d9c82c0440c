"""The first screen's figures, with a selector for each setting that has a printed value."""

from collections.abc import Iterable, Mapping
from typing import Any

from dash import html

from dashboards.app.components import bare_graph, error_alert, figure_help
from dashboards.app.figure_code import choice_code
from dashboards.app.pages.result_controls import percentile_switch, selector
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.failures import Failure
from dashboards.figures.ratio_maps import MAPS, with_selection
from dashboards.figures.style import theme
from dashboards.report.shown_sweep import Drawn, ShownSweep, cell_id
from dashboards.report.sweep_view import WHERE
from experiments.analysis import RatioMap
from experiments.text import MapTexts, format_value, setting_heading, setting_phrases


def graph_name(plot: theme.FigureType[...]) -> str:
    """Return the name of a figure's graph."""
    return plot.__name__.replace("_", "-")


def card(shown: ShownSweep) -> Any:
    """Return the card with the figures side by side, and their controls."""
    figures, ratio_map, cell = shown.first_figures, shown.ratio_map, shown.cell
    halves = []
    for each in figures:
        tools = [percentile_switch(shown.drawn_percentile)] if each.place.has_percentiles else []
        if isinstance(each.figure, Failure):
            parts = [error_alert(each.figure.heading, each.figure.reason)]
        else:
            choice = each.place.choice
            name, code = graph_name(choice.plot), choice_code(shown.sweep, choice)
            tools.append(figure_help(choice.plot, each.figure))
            parts = [html.Div(tools, className="tools")]
            if ratio_map and choice.plot in MAPS:
                framed = with_selection(each.figure, ratio_map.cells.index(cell))
                graph = bare_graph(name, framed, code)
                style = {"--width-min": f"{facts_of(each.figure)['width_min_px']}px"}
                parts.append(html.Div(graph, className="ratio-map", style=style))
            else:
                # A resized window stretches both to their row's height. A redraw must keep that.
                parts += bare_graph(name, shown.levelled(each.figure), code)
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
