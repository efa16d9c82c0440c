"""The cards below the table on the page "Results", and in a point's side panel.

Cards take long to draw, so they load in a separate request, whose query is in the store
`further-query`. A card's switch changes the address, and repeats that request.
"""

from collections.abc import Mapping
from contextlib import suppress
from threading import Thread
from typing import Any

from dash import ALL, ClientsideFunction, Dash, Input, Output, State, dcc, html
from dash.exceptions import PreventUpdate
from flask import Response, after_this_request, has_request_context

from dashboards.app import export, result_views
from dashboards.app.components import bare_graph, error_alert, figure_help, switch
from dashboards.app.figure_code import choice_code
from dashboards.app.pages.result_figures import graph_name
from dashboards.app.result_index import ResultIndex
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.failures import Failure
from dashboards.report.cards import Card
from dashboards.report.shown_sweep import ShownSweep, position_of
from experiments.analysis import Sweep
from experiments.errors import InputError


def layout(shown: ShownSweep) -> list[Any]:
    """Return the place of the cards. Those that are drawn already come with it."""
    if shown.has_switched_cards:
        return [dcc.Store(id="further-query"), html.Div(below_table(shown), id="further-figures")]
    if has_request_context():
        _draw_after_response(shown)
    return [dcc.Store(id="further-query", data=shown.view.query), html.Div(id="further-figures")]


def below_table(shown: ShownSweep) -> list[Any]:
    """Return the cards of a view."""
    return [component(each, shown.sweep, shown.view.switches) for each in shown.switched_cards]


def component(
    card: Card | Failure, sweep: Sweep, switches: Mapping[str, str], *, is_in_panel: bool = False
) -> Any:
    """Return a card with its switch, help and export menu. `switches` are a view's positions."""
    if isinstance(card, Failure):
        return error_alert(card.heading, card.reason)
    name = f"point-{graph_name(card.plot)}" if is_in_panel else graph_name(card.plot)
    position = position_of(card, switches)
    choice, figure = card.faces[position]
    menu = export.menu(name, has_code=True, is_of_view=not is_in_panel)
    tools = [figure_help(card.plot, figure), menu]
    if card.switch:
        option, label, positions = card.switch
        tools.insert(0, switch({"switch": name, "option": option}, label, positions, position))
        tools.append(dcc.Store(id={"position": name}, data=position))
    code = choice_code(sweep, choice, names_runs=is_in_panel)
    parts = [html.Div(tools, className="tools"), *bare_graph(name, figure, code)]
    is_stackable = facts_of(figure).get("is_stackable")
    return html.Div(parts, className="card figure stackable" if is_stackable else "card figure")


def connect(app: Dash, results: ResultIndex) -> None:
    """Load the cards, and load them again when a switch moves."""
    app.clientside_callback(
        ClientsideFunction("results", "flipCard"),
        Input({"switch": ALL, "option": ALL}, "value"),
        State({"position": ALL}, "data"),
        State(export.view_link_id(ALL), "href"),
        prevent_initial_call=True,
    )

    @app.callback(Output("further-figures", "children"), Input("further-query", "data"))
    def show_further_figures(query: str | None) -> list[Any]:
        if query is None:
            raise PreventUpdate
        view = result_views.view_of(results, query)
        if results.problem(view.folder) or not result_views.on_page(results, view).has_points:
            raise PreventUpdate
        return below_table(result_views.on_page(results, view))


def _draw_after_response(shown: ShownSweep) -> None:
    """Draw the cards while the browser is busy with the first screen."""

    def draw() -> None:
        with suppress(InputError):  # Their own request reports it.
            below_table(shown)

    @after_this_request
    def when_sent(response: Response) -> Response:
        # No daemon: if Python ends while a thread is in the C++ of pyarrow, the process may abort.
        response.call_on_close(Thread(target=draw, daemon=False).start)
        return response
