"""Starts a browser and serves dashboards to it."""

import secrets
import shutil
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from threading import Thread
from urllib.parse import urlencode

from playwright.sync_api import Browser, Error, Locator, Page, ViewportSize, expect, sync_playwright
from werkzeug.serving import make_server

from dashboards.app import login, server
from dashboards.app.result_index import ResultIndex

CHROMIUM = shutil.which("chromium-headless-shell") or shutil.which("chromium")
TRACES = ".scatterlayer .trace"
"""Selects the drawn lines of figures."""
POINTS = f"{TRACES} .point[d$=Z]"
"""Selects the points of all figures. They are closed paths, unlike a capacity mark."""

VIEWPORT: ViewportSize = {"width": 1280, "height": 900}
FLAGS = ["--no-sandbox", "--disable-gpu", "--disable-quic", "--disable-background-networking"]

expect.set_options(timeout=60_000)  # Long enough for a busy machine.

SITE_TOKEN = secrets.token_hex()

_idle: list[socket.socket] = []
"""The listening sockets of closed sites."""

_pages: dict[Browser, Page] = {}
"""The page that shows all sites of a browser."""


@contextmanager
def chromium(program: str | None = CHROMIUM) -> Iterator[Browser]:
    """Start Debian's Chromium without a window."""
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program, args=FLAGS)
        yield browser
        browser.close()


def log_in(page: Page, address: str, token: str) -> None:
    """Get the dashboard's cookie for a browser context, without loading a page."""
    page.request.get(f"{address.rstrip('/')}/_favicon.ico", params={login.PARAMETER: token})


class Site:
    """A running dashboard and a browser page that shows it."""

    def __init__(self, browser: Browser, root: Path) -> None:
        # Port 0 means any free port. Later sites reuse the port and the page, because the browser
        # keeps compiled scripts for each address.
        self._socket = _idle.pop() if _idle else socket.create_server(("127.0.0.1", 0))
        self.results = ResultIndex(root)
        self._app = server.create(self.results).server
        login.require(self._app, SITE_TOKEN)
        self._serve()
        if browser not in _pages:
            _pages[browser] = browser.new_context(viewport=VIEWPORT).new_page()
        self.page = _pages[browser]
        self.page.set_default_timeout(120_000)  # Long enough for a busy machine.
        log_in(self.page, f"http://127.0.0.1:{self._server.port}/", SITE_TOKEN)
        self.errors: list[str] = []
        self._had_outage = False
        self.page.on("console", self._on_console)
        self.page.on("pageerror", self._on_error)

    def _serve(self) -> None:
        listening = self._socket.fileno()
        self._server = make_server("127.0.0.1", 0, self._app, threaded=True, fd=listening)
        self._thread = Thread(target=self._server.serve_forever, args=(0.01,))
        self._thread.start()

    def _stop(self) -> None:
        self._server.shutdown()
        self._thread.join()
        self._server.server_close()

    @contextmanager
    def unreachable(self) -> Iterator[None]:
        """Refuse all connections, as when a tunnel to the server drops."""
        address = self._socket.getsockname()
        self._had_outage = True
        self._stop()
        self._socket.close()
        yield
        self._socket = socket.create_server(address)
        self._serve()
        self.errors.clear()  # The browser reports each request that failed.

    def _on_console(self, message: object) -> None:
        # The report of a refused request may arrive after the outage has ended.
        is_late = self._had_outage and "ERR_CONNECTION_REFUSED" in str(message)
        if getattr(message, "type", "") == "error" and not is_late:
            self.errors.append(str(message))

    def _on_error(self, error: object) -> None:
        self.errors.append(str(error))

    def open(self, path: str, **query: str) -> Page:
        self.page.goto(f"http://127.0.0.1:{self._server.port}{path}?{urlencode(query)}")
        return self.page

    def close(self) -> None:
        # With another address, the browser would end the process of the page.
        self.open("/_favicon.ico")
        self.page.evaluate("localStorage.clear(); sessionStorage.clear()")
        self.page.remove_listener("console", self._on_console)
        self.page.remove_listener("pageerror", self._on_error)
        self.page.emulate_media(color_scheme="null")
        self.page.set_viewport_size(VIEWPORT)
        self._stop()
        self.results.background.close()
        _idle.append(self._socket)


@contextmanager
def open_site(browser: Browser, root: Path) -> Iterator[Site]:
    """Serve `root`. At the end, assert that the browser has reported no error."""
    site = Site(browser, root)
    try:
        yield site
    finally:
        site.close()
    assert site.errors == [], site.errors


def click_a_point(page: Page, opened: Locator) -> None:
    """Click a point until this opens. Clicks are lost while the figure is drawn again."""
    attempts = 20
    for attempt in range(1, attempts + 1):
        try:
            page.mouse.move(0, 0)
            page.evaluate("scrollTo(0, 0)")  # Or the header may cover the point.
            page.locator(POINTS).first.hover(force=True)
            hover_text = page.locator(".hoverlayer .hovertext").first  # Plotly needs it.
            expect(hover_text).to_be_visible(timeout=5000)
            page.locator(POINTS).first.click(force=True)
            expect(opened).to_be_visible(timeout=5000)
        except AssertionError, Error:  # `Error`: the point was removed meanwhile.
            if opened.is_visible():  # An earlier click took effect late.
                return
            if attempt == attempts:
                raise
        else:
            return
