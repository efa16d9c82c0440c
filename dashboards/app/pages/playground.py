"""Plays the protocols side by side, message by message. Readers inject faults by a click.

The scripts of `dashboards.playground` draw it. This module serves them and the plays. A link with
a protocol and a seed shows that test case of `paxoscope check` instead.
"""

from typing import Any
from urllib.parse import parse_qsl

from dash import ClientsideFunction, Dash, Input, Output, dcc, html
from flask import Response, request, send_from_directory

from dashboards.app.components import error_alert
from dashboards.app.result_index import ResultIndex
from dashboards.playground import player
from dashboards.style import theme
from experiments.errors import InputError
from experiments.teaching.play_requests import answer_plays, read_recorded_case

PLAYS = "/playground/plays"
"""The address that returns the plays of a script, one for each protocol."""

PLAYER = "/playground/player.js"
"""The address of the script for saved plays."""

SCRIPTS = "/playground/scripts"
"""The address of the folder of modules and style sheets."""

STYLE_SHEETS = [f"{SCRIPTS}/{name}" for name in player.STYLE_SHEETS]


def layout(_results: ResultIndex, query: str) -> Any:
    """Return the page. The script in the browser reads the link of a script."""
    settings = dict(parse_qsl(query))
    recorded, protocol = None, settings.get("protocol")
    try:
        if protocol:
            recorded = read_recorded_case(settings, theme.protocol_name(protocol))
    except InputError as error:
        return error_alert("Nothing to play", str(error))
    setup = {
        **player.setup(),
        **({"protocols": player.looks([protocol])} if protocol else {}),
        "plays": PLAYS,
        "player": PLAYER,
        "scripts": SCRIPTS,
        "recorded": recorded,
    }
    return [dcc.Store(id="playground-setup", data=setup), html.Div(id="playground")]


def connect(app: Dash, _results: ResultIndex) -> None:
    """Serve plays, and start the script when the page opens."""
    app.server.add_url_rule(PLAYS, view_func=_plays)
    app.server.add_url_rule(PLAYER, view_func=_player)
    app.server.add_url_rule(f"{SCRIPTS}/<name>", view_func=_script)
    app.clientside_callback(
        ClientsideFunction("playground", "open"),
        Output("playground", "className"),
        Input("playground-setup", "data"),
    )


def _script(name: str) -> Response:
    return send_from_directory(str(player.SCRIPTS), name)


def _player() -> Response:
    return Response(player.script(), mimetype="text/javascript")


def _plays() -> Response:
    answer = answer_plays(request.query_string.decode())
    status = 400 if answer.startswith('{"error"') else 200
    return Response(answer, status, mimetype="application/json")
