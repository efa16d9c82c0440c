"""Plays the protocols side by side, message by message. Readers inject faults by a click.

This module serves the plays, and the JavaScript of `dashboards.playground` that draws them. A link
with a protocol and a seed shows that case of `paxoscope check`.
"""

from typing import Any
from urllib.parse import parse_qsl

from dash import ClientsideFunction, Dash, Input, Output, dcc, html
from flask import Response, request, send_from_directory

from dashboards.app.components import error_alert
from dashboards.app.prefix import address
from dashboards.playground import player
from experiments.errors import InputError
from experiments.extras.teaching.play_requests import answer_plays, read_recorded_case
from experiments.storage import protocol_name

PATH = "/playground"

PLAYS = "/playground/plays"
"""The address that returns the plays of a script, one for each protocol."""

PLAYER = "/playground/player.js"
"""The address of the JavaScript that a reader saves together with a play."""

SCRIPTS = "/playground/scripts"
"""The address of the folder of modules and style sheets."""

STYLE_SHEETS = [f"{SCRIPTS}/{name}" for name in player.STYLE_SHEETS]


def layout(query: str) -> Any:
    """Return the page. Only a link to a test case is read here; the browser reads all others."""
    setup = {
        **player.setup(),
        "plays": address(PLAYS),
        "player": address(PLAYER),
        "scripts": address(SCRIPTS),
        "recorded": None,
    }
    settings = dict(parse_qsl(query))
    if protocol := settings.get("protocol"):
        try:
            setup["recorded"] = read_recorded_case(settings, protocol_name(protocol))
        except InputError as error:
            return error_alert("Nothing to play", str(error))
        setup["protocols"] = player.looks([protocol])
    return [dcc.Store(id="playground-setup", data=setup), html.Div(id="playground")]


def connect(app: Dash) -> None:
    """Serve the plays and the JavaScript, and start the playground when the page opens."""
    app.server.add_url_rule(PLAYS, view_func=_serve_plays)
    app.server.add_url_rule(PLAYER, view_func=_serve_player)
    app.server.add_url_rule(f"{SCRIPTS}/<name>", view_func=_serve_script)
    app.clientside_callback(
        ClientsideFunction("playground", "open"),
        Output("playground", "className"),
        Input("playground-setup", "data"),
    )


def _serve_script(name: str) -> Response:
    return send_from_directory(str(player.SCRIPTS), name)


def _serve_player() -> Response:
    return Response(player.script(), mimetype="text/javascript")


def _serve_plays() -> Response:
    answer = answer_plays(request.query_string.decode())
    is_error = answer.startswith("{")  # Plays are a JSON array, and an error is an object.
    status = 400 if is_error else 200
    return Response(answer, status, mimetype="application/json")
