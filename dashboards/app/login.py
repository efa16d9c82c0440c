"""Refuses every request that has neither the user's token nor the cookie that the token sets.

Scripts send the token in the `Authorization` header. Browsers send it once, in the address or from
the token page's form. They get the cookie, and are redirected to the address without the token.

Browsers send a host's cookies to all of its ports. So the cookie holds only a signed time, which
expires and does not reveal the token. Its name derives from the token, so that the dashboards of
several users or machines do not replace each other's cookies.
"""

from datetime import timedelta
from hashlib import sha256
from hmac import compare_digest
from pathlib import Path
from urllib.parse import quote, urlencode

from flask import Flask, after_this_request, redirect, render_template_string, request
from itsdangerous import TimestampSigner
from werkzeug import Response

from dashboards.app import prefix, token_file
from dashboards.figures.style import look

PARAMETER = "token"
"""The name of the token in a query and in the form."""

COOKIE_LIFETIME = timedelta(days=30)

_FORM_BYTES_MAX = 4096
"""Larger bodies are not parsed before the login."""

_TOKEN_PAGE = Path(__file__).with_name("token_page.html").read_text(encoding="utf-8")


def require(server: Flask, token: str) -> None:
    """Make every route of a server, including unknown ones, require the token or its cookie."""
    server.before_request(_Login(token).check)


class _Login:
    def __init__(self, token: str) -> None:
        self._token = token
        self._signer = TimestampSigner(token, salt="cookie", digest_method=sha256)
        self._cookie_name = f"paxoscope-{sha256(token.encode()).hexdigest()[:12]}"

    def check(self) -> Response | None:
        """Return None if the current request may proceed, or else the response to it."""
        in_form = _form_token()
        entered = request.args.get(PARAMETER) if in_form is None else in_form
        if self._is_token(entered):
            after_this_request(self._set_cookie)
        elif not (self._is_token(_header_token()) or self._has_cookie()):
            return _refusal(is_wrong=bool(entered))
        if in_form is not None or (entered is not None and _is_navigation()):
            return redirect(_address_without_token(), 303)
        return None

    def _is_token(self, text: str | None) -> bool:
        return compare_digest((text or "").strip().encode(), self._token.encode())

    def _has_cookie(self) -> bool:
        # A server on another port can add a cookie of the same name.
        cookies = request.cookies.getlist(self._cookie_name)
        max_age_s = int(COOKIE_LIFETIME.total_seconds())
        return any(self._signer.validate(cookie, max_age_s) for cookie in cookies)

    def _set_cookie(self, response: Response) -> Response:
        response.set_cookie(
            self._cookie_name,
            self._signer.sign("login").decode(),
            max_age=COOKIE_LIFETIME,
            path=prefix.cookie_path(),
            secure=request.headers.get("X-Forwarded-Proto") == "https",
            httponly=True,
            samesite="Lax",  # With "Strict", a link from a mail or a chat would need the token.
        )
        return response


def _form_token() -> str | None:
    is_small = (request.content_length or 0) <= _FORM_BYTES_MAX
    return request.form.get(PARAMETER) if is_small else None


def _header_token() -> str | None:
    credentials = request.authorization
    return credentials.token if credentials and credentials.type in ("bearer", "token") else None


def _is_navigation() -> bool:
    """Return whether a browser opens a page. Scripts and downloaders do not ask for HTML."""
    return "text/html" in request.accept_mimetypes.values()


def _address_without_token() -> str:
    query = urlencode([item for item in request.args.items(multi=True) if item[0] != PARAMETER])
    return quote(request.path) + (f"?{query}" if query else "")


def _refusal(*, is_wrong: bool) -> Response:
    """Return the token page for a browser, and one line for a script."""
    file = token_file.shown_path()
    if not _is_navigation():
        line = f"Send the token in {file} as the header 'Authorization: Bearer TOKEN'.\n"
        return Response(line, 403, mimetype="text/plain")
    page = render_template_string(
        _TOKEN_PAGE, style=look.system_style_sheet(), field=PARAMETER, file=file, is_wrong=is_wrong
    )
    return Response(page, 403, mimetype="text/html")
