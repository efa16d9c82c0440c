"""Serves the dashboard below a *prefix*: the path at which a reverse proxy shows it.

Routes and pages know only their own paths, such as "/runs". A path gets the prefix where it leaves
for the browser: in `address` and `link`, and in `prefix.js` for scripts. Some proxies pass the
prefix on and others strip it, so requests are answered with and without it.
"""

from collections.abc import Iterable
from typing import Any
from urllib.parse import unquote, urlsplit
from wsgiref.types import StartResponse, WSGIEnvironment

from dash import dcc
from flask import Flask, Response, has_request_context, request

from experiments.errors import ArgumentError

_KEY = "paxoscope.prefix"
"""The key of the prefix in the WSGI environment of a request."""

_LACKS_SLASH = "paxoscope.lacks_slash"
"""The key that says whether the request's path is the prefix alone, without a final slash."""


def address(path: str) -> str:
    """Return the address at which the browser of the current request finds a path."""
    return _current() + path


def link(content: Any, path: str, **props: Any) -> Any:
    """Return a link to a path of the dashboard. `props` are passed to `dcc.Link`."""
    return dcc.Link(content, href=address(path), **props)  # noqa: TID251 - Used only here.


def path_of(pathname: str) -> str:
    """Return the page's path for a browser address."""
    return "/" + _without(unquote(_current()), unquote(pathname)).strip("/")


def cookie_path() -> str | None:
    """Return the path that hides a cookie from other servers behind the same proxy.

    None lets the browser use the folder of its address. For a page of the dashboard, that is the
    proxy's real path, even if the prefix is wrong or missing.
    """
    is_in_root = request.path.count("/") == 1 and not request.environ[_LACKS_SLASH]
    return None if is_in_root else _current() or "/"


def mount(server: Flask, prefix: str) -> None:
    """Answer requests below a prefix, too. Call this after the last route.

    Raise ArgumentError if the prefix begins like a route, which would make requests ambiguous.
    """
    first_parts = {rule.rule.split("/")[1] for rule in server.url_map.iter_rules()}
    if prefix and (part := prefix.split("/")[1]) in first_parts:
        reason = f"the dashboard uses /{part} itself; let the proxy use another path"
        raise ArgumentError("prefix", prefix, reason)
    respond = server.wsgi_app
    in_wsgi = unquote(prefix, "latin-1")  # WSGI has a character for each byte of a path.

    def respond_below_prefix(environment: WSGIEnvironment, start: StartResponse) -> Iterable[bytes]:
        environment[_KEY] = prefix
        environment[_LACKS_SLASH] = bool(prefix) and environment["PATH_INFO"] == in_wsgi
        environment["PATH_INFO"] = _without(in_wsgi, environment["PATH_INFO"])
        return respond(environment, start)

    server.wsgi_app = respond_below_prefix  # type: ignore[method-assign, assignment] # As Flask advises.
    server.after_request(_redirect_relatively)


def _current() -> str:
    return str(request.environ.get(_KEY, "")) if has_request_context() else ""


def _without(prefix: str, path: str) -> str:
    if f"{path}/".startswith(f"{prefix}/"):
        return path.removeprefix(prefix) or "/"
    return path


def _redirect_relatively(response: Response) -> Response:
    """Make the target of a redirect relative.

    The server knows neither the scheme nor the host of the proxy. And some proxies put the prefix
    before an absolute path, whereas others do not.
    """
    if response.location:
        target = urlsplit(response.location)._replace(scheme="", netloc="").geturl()
        to_root = "../" * (request.path.count("/") - 1) or "./"
        if request.environ[_LACKS_SLASH]:
            to_root = f"./{_current().rpartition('/')[2]}/"
        response.location = to_root + target.removeprefix("/")
    return response
