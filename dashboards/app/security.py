"""Sets the security headers, rejects requests for other host names, and bounds memory."""

import threading
from base64 import b64encode
from collections.abc import Sequence
from hashlib import sha256
from typing import NoReturn

from dash import Dash
from flask import Response, abort, g, request

from dashboards.app.access import Access, host_name

LARGE_BODY_BYTES = 1 << 18
"""Requests with a larger body are processed one at a time.

Parsing a body takes up to 30 times its size in memory.
"""

LARGE_BODY_WAIT_S = 1.0
"""How long a large body may wait for another one. It occupies a thread while it waits."""

_large_body = threading.Lock()


def protect(app: Dash, access: Access, inline_scripts: Sequence[str] = ()) -> None:
    """Add security headers to responses, and limit requests. Call this after the last callback.

    Requests for host names that the `access` does not allow are refused. This prevents DNS
    rebinding, by which a foreign website lets its own name resolve to this server. Pages may run
    the `inline_scripts`, in addition to Dash's own.
    """
    headers = {
        "Content-Security-Policy": _policy([*app.csp_hashes(), *map(_hash, inline_scripts)]),
        "X-Content-Type-Options": "nosniff",
        "Referrer-Policy": "no-referrer",
        "Cross-Origin-Resource-Policy": "same-origin",
        "Cross-Origin-Opener-Policy": "same-origin",
    }

    def refuse_other_hosts() -> None:
        # Flask's TRUSTED_HOSTS does not support IPv6 addresses.
        name = host_name(request.host)
        if not access.allows(name):
            manual_fix = (
                f"If that is your proxy, start the dashboard with --allow-host {name or 'NAME'}"
            )
            _refuse(400, f"The dashboard does not answer for the host name '{name}'. {manual_fix}")

    def refuse_compressed_bodies() -> None:
        # Dash would inflate them, but all limits count the bytes that arrive.
        if request.headers.get("Content-Encoding", "identity").lower() != "identity":
            _refuse(415, "The dashboard refuses compressed requests. Send them uncompressed.")

    def wait_for_large_bodies() -> None:
        if (request.content_length or 0) > LARGE_BODY_BYTES:
            if not _large_body.acquire(timeout=LARGE_BODY_WAIT_S):
                _refuse(503, "The dashboard is busy with another large request. Try again.")
            g.has_large_body = True

    def end_large_body(_: BaseException | None) -> None:
        if g.pop("has_large_body", False):
            _large_body.release()

    def add_headers(response: Response) -> Response:
        response.headers.update(headers)
        return response

    app.server.before_request(refuse_other_hosts)
    app.server.before_request(refuse_compressed_bodies)
    app.server.before_request(wait_for_large_bodies)
    app.server.teardown_request(end_large_body)
    app.server.after_request(add_headers)


def _refuse(status: int, reason: str) -> NoReturn:
    abort(Response(f"{reason}\n", status, mimetype="text/plain"))


def _hash(script: str) -> str:
    """Return the hash by which a Content-Security-Policy allows an inline script."""
    return f"'sha256-{b64encode(sha256(script.encode()).digest()).decode()}'"


def _policy(inline_scripts: Sequence[str]) -> str:
    """Return a Content-Security-Policy for our content and the hashes of some inline scripts."""
    allowed = {
        "default-src": ["'none'"],
        "script-src": ["'self'", *inline_scripts],
        # Plotly and Mantine add inline styles.
        "style-src": ["'self'", "'unsafe-inline'"],
        # Plotly converts figures to images.
        "img-src": ["'self'", "data:", "blob:"],
        "font-src": ["'self'"],
        "connect-src": ["'self'"],
        "base-uri": ["'none'"],
        "form-action": ["'self'"],  # The token page has a form.
        "frame-ancestors": ["'none'"],
    }
    return "; ".join(" ".join([directive, *sources]) for directive, sources in allowed.items())
