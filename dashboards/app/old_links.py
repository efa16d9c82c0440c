"""Redirects the addresses of pages that earlier releases had."""

from dash import Dash
from flask import redirect, request
from werkzeug import Response

MOVED = {"/live": "/"}
"""The path of each former page, and of the page that takes the same query today."""


def connect(app: Dash) -> None:
    """Redirect before routing. A route would rule out the prefixes that begin like it."""

    def redirect_if_moved() -> Response | None:
        path = MOVED.get(request.path.rstrip("/"))
        if path is None:
            return None
        query = request.query_string.decode(errors="replace")
        return redirect(f"{path}?{query}" if query else path)

    app.server.before_request(redirect_if_moved)
