"""Serves the playground alone, for `paxoscope playground`.

This server needs no token, so it must show nothing of the user's: it has no `ResultIndex`, starts
no command, and does not serve the manual, whose files in a checkout may be the user's own.
"""

from typing import Any, NoReturn

from dash import Dash, Input, Output
from flask import abort, redirect, request
from werkzeug import Response

from dashboards.app import index_page, layout, security, wsgi_server
from dashboards.app.access import Access
from dashboards.app.pages import playground

_LOOPBACK = Access()

_FRAME_STYLE_SHEETS = ("/assets/activity.css", "/assets/paxoscope.css")

_DASH_PAGES = ("/", "/<path:path>")
"""The routes at which Dash serves its HTML page."""


def create() -> Dash:
    """Return an application whose only page is the playground."""
    app = index_page.create_app(
        "",
        [playground.PATH],
        title="Playground - Paxoscope",
        include_assets_files=False,  # The dashboard's other scripts poll for results.
        external_scripts=["/assets/playground.js"],
        external_stylesheets=[*playground.STYLE_SHEETS, *_FRAME_STYLE_SHEETS],
    )
    app.layout = layout.single_page_layout()

    @app.callback(Output("page", "children"), Input("address", "search"))
    def show_page(query: str | None) -> Any:
        return playground.layout((query or "").removeprefix("?"))

    playground.connect(app)
    security.protect(app, _LOOPBACK, [index_page.FIRST_SCRIPT])
    app.server.before_request(_refuse_other_pages)
    return app


def serve(port: int, query: str = "") -> NoReturn:
    """Serve the playground on loopback until a signal arrives, then raise KeyboardInterrupt.

    Print its address with the `query`. Raise InputError if the port is not available.
    """
    interrupts = wsgi_server.raise_on_signals()
    with wsgi_server.listen(_LOOPBACK.host, port) as listening:
        app = create()
        origin = wsgi_server.origin(_LOOPBACK.host, listening)
        print(f"playground: {origin}{playground.PATH}{query}", flush=True)
        wsgi_server.serve_requests(app.server, listening)
    raise interrupts[-1]


def _refuse_other_pages() -> Response | None:
    if request.path == "/":
        return redirect(playground.PATH)
    is_page = request.url_rule is not None and request.url_rule.rule in _DASH_PAGES
    if is_page and request.path.rstrip("/") != playground.PATH:
        abort(404, "This server shows only the playground. Other pages need `paxoscope dashboard`.")
    return None
