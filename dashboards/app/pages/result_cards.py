"""The cards below the table on the page "Results", and in a point's side panel."""

from collections.abc import Mapping
from typing import Any

from dash import ALL, ClientsideFunction, Dash, Input, State, dcc, html

from dashboards.app import export
from dashboards.app.components import bare_graph, error_alert, figure_help, switch
from dashboards.app.figure_code import choice_code
from dashboards.app.pages.result_choices import Choices
from dashboards.app.result_index import ResultIndex
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.failures import Failure
from dashboards.figures.selection.choices import FigureChoice, further_figures, leading_map
from dashboards.report import cards
from dashboards.report.cards import Card
from experiments.analysis import Sweep


def below_table(results: ResultIndex, choices: Choices) -> list[Any]:
    """Return the cards of the chosen folder. They follow the first screen's selectors."""
    sweep = choices.sweep(results)
    ratio_map = leading_map(choices.table(sweep))
    cell = choices.selected_cell(ratio_map) if ratio_map else None
    components = []
    for each in further_figures(sweep, sweep.table(), cell):
        card = _draw(results, choices.folders, each)
        printed = facts_of(card.figure).get("printed", ()) if isinstance(card, Card) else ()
        where = choices.values_among(printed)
        if where and "where" not in each.options:
            narrowed = _draw(results, choices.folders, each.with_options(where=where))
            card = narrowed if isinstance(narrowed, Card) else card
        components.append(component(card, sweep, choices.switches))
    return components


def component(
    card: Card | Failure, sweep: Sweep, switches: Mapping[str, str], *, is_in_panel: bool = False
) -> Any:
    """Return a card with its switch, help and export menu. `switches` are a link's positions."""
    if isinstance(card, Failure):
        return error_alert(card.heading, card.reason)
    name = card.plot.__name__.replace("_", "-")
    if is_in_panel:
        name = f"point-{name}"
    faces: dict[str, Any] = {
        position: {
            "figure": face.figure,
            "code": choice_code(sweep, face.choice, names_runs=is_in_panel),
        }
        for position, face in card.faces.items()
    }
    position = next(iter(faces))
    tools = [figure_help(card.plot, card.figure), export.menu(name, has_code=True)]
    if card.switch:
        option, label, positions = card.switch
        position = switches.get(option, position)
        tools.insert(0, switch({"switch": name, "option": option}, label, positions, position))
        tools.append(dcc.Store(id={"faces": name}, data=faces))
    parts = [html.Div(tools, className="tools"), *bare_graph(name, **faces[position])]
    is_stackable = facts_of(card.figure).get("is_stackable")
    return html.Div(parts, className="card figure stackable" if is_stackable else "card figure")


def connect(app: Dash) -> None:
    """Let the browser swap a card's figure when its switch changes."""
    app.clientside_callback(
        ClientsideFunction("results", "flipCard"),
        Input({"switch": ALL, "option": ALL}, "value"),
        State({"faces": ALL}, "data"),
        State({"code": ALL}, "data"),
        prevent_initial_call=True,
    )


def _draw(results: ResultIndex, names: list[str], choice: FigureChoice) -> Card | Failure:
    key = "card", choice.plot.__name__, repr(choice.options)
    return results.cached(key, names, lambda: cards.draw(choice, results.sweep(*names)))
