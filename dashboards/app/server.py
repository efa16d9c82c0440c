"""Creates the dashboard, a Dash application, and serves it with the WSGI server waitress.

`create` assembles the application. Each page has a function that lays it out, listed in `PAGES`,
and most have a `connect` that registers their callbacks. All read the result folders through one
`ResultIndex`. `serve` opens the socket, and answers requests until a signal arrives.
"""

import errno
import logging
import os
import signal
import socket
import sys
from collections.abc import Callable
from pathlib import Path
from threading import Thread
from types import FrameType
from typing import Any, NamedTuple, NoReturn

import waitress  # type: ignore[import-untyped] # It publishes no type information.
from dash import Dash, Input, Output, State, ctx
from flask import Flask

from dashboards.app import (
    activity,
    activity_bar,
    export,
    following,
    form_links,
    index_page,
    layout,
    manual,
    old_links,
    prefix,
    reports,
    security,
    sweep_routes,
)
from dashboards.app.access import Access
from dashboards.app.components import error_alert, skipped_links
from dashboards.app.following import Change
from dashboards.app.pages import (
    cluster_jobs,
    current_run,
    design,
    paper,
    playground,
    run,
    so_far,
    start,
    sweeps,
)
from dashboards.app.pages import results as results_page
from dashboards.app.pages.runs import page as runs
from dashboards.app.result_index import ResultIndex
from dashboards.report import plotly_script
from experiments.errors import InputError, Terminated


class Page(NamedTuple):
    """A page: its title, and the function that lays it out for the query of a link."""

    title: str
    layout: Callable[[ResultIndex, str], Any]
    in_navigation: bool = True
    follows: Change | None = None
    """The kind of change, such as a new run, after which an open page is laid out again."""
    lists_folders: bool = False


PAGES = {
    "/": Page("Results", so_far.results_layout, follows=Change.RUNS, lists_folders=True),
    start.PATH: Page("New sweep", start.layout),
    "/runs": Page("Runs", runs.layout, lists_folders=True),
    sweeps.PATH: Page("Sweeps", sweeps.layout, lists_folders=True),
    "/run": Page("Run", run.layout, in_navigation=False),
    "/paper": Page(
        "S-Paxos paper", so_far.paper_layout, follows=Change.SCORECARDS, lists_folders=True
    ),
    design.PATH: Page("Design", design.layout),
    "/playground": Page("Playground", playground.layout),
}
"""All pages by address, in the order of the menu."""

_DIRECT = Access()

_log = logging.getLogger(__name__)

_READ_AHEAD_WAIT_S = 5.0
"""How long Ctrl-C waits for the thread of `read_ahead`. Waitress waits as long for requests."""

_THREADS = 8
"""Requests that are processed at the same time. A browser sends up to six."""

_LIMITS = {
    # The largest request holds a figure to export. Reading it takes up to 30 times its size.
    "max_request_body_size": 8 << 20,
    # Less than the usual limit of open files. More connections wait until another one is closed.
    # Idle connections are closed after `channel_timeout` seconds.
    "connection_limit": 500,
    "channel_timeout": 20,
    "cleanup_interval": 5,
}
"""Settings of waitress that limit the resources used by requests."""


def create(results: ResultIndex, access: Access = _DIRECT) -> Dash:
    """Return the application for some result folders.

    Pages can start suites only if the `access` is private. They load nothing from other servers.
    """
    results.background.accepts_suites = access.is_private
    app = Dash(
        "paxoscope",
        title="Paxoscope",
        update_title="",  # The title stays the same during callbacks.
        assets_folder=str(Path(__file__).parent / "assets"),
        external_stylesheets=[access.prefix + sheet for sheet in playground.STYLE_SHEETS],
        routes_pathname_prefix="/",
        requests_pathname_prefix=f"{access.prefix}/",
        serve_locally=True,
        suppress_callback_exceptions=True,  # Callbacks name components of other pages.
    )
    app.index_string = index_page.customize_index_html(app.index_string, access.prefix, PAGES)
    app.layout = layout.layout(results.root, access.prefix)
    _route(app, results)
    index_page.connect(app)
    layout.connect(app)
    following.connect(app)
    export.connect(app)
    manual.connect(app)
    for page in (results_page, design, playground, runs, current_run, paper, reports, start):
        page.connect(app, results)
    if results.cluster:
        cluster_jobs.connect(app, results)
    activity_bar.connect(app, results)
    form_links.connect(app, results)
    sweep_routes.connect(app, results)
    security.protect(app, access, [index_page.FIRST_SCRIPT])
    old_links.connect(app)
    prefix.mount(app.server, access.prefix)
    return app


def _route(app: Dash, results: ResultIndex) -> None:
    """Show the page of the current address, and lay it out again when its results change.

    The browser's script `activity.js` notices such a change, and clicks the hidden button "redraw".
    """
    in_navigation = [(path, page.title) for path, page in PAGES.items() if page.in_navigation]

    @app.callback(
        Output("page", "children"),
        Output("links", "children"),
        Output("title", "data"),
        Input("address", "pathname"),
        Input("address", "search"),
        Input("redraw", "n_clicks"),
        State("redraw-query", "data"),
        running=following.one_at_a_time("redraw"),
    )
    def show_page(
        path: str | None, query: str | None, _redraws: int | None, latest_query: str | None
    ) -> tuple[Any, Any, str]:
        if list(ctx.triggered_prop_ids) == ["redraw.n_clicks"]:
            query = latest_query  # The page may have changed its query without telling Dash.
        address = prefix.path_of(path or "/")
        page = PAGES.get(address) or _not_found(address)
        query = (query or "").removeprefix("?")
        if page.follows:
            marker = following.page_marker(results, page.follows, query)
            content = [_lay_out(page, results, query), marker]
        else:
            content = _lay_out(page, results, query)
        if page.lists_folders and (alerts := skipped_links(results.skipped_links())):
            content = [*alerts, *content] if page.follows else [*alerts, content]
        return content, layout.links(in_navigation, address), f"{page.title} - Paxoscope"


def _not_found(path: str) -> Page:
    alert = error_alert(
        f"Not found: {path}",
        "There is no such page.",
        "If a proxy shows the dashboard at this path, start it with --prefix and that path.",
    )
    return Page("Not found", lambda _results, _query: alert)


def _lay_out(page: Page, results: ResultIndex, query: str) -> Any:
    """Return the content of a page, or an alert if laying it out fails."""
    try:
        return page.layout(results, query)
    except InputError as error:  # Results vanished or were damaged meanwhile.
        return error_alert("This page cannot be shown", str(error))
    except Exception as error:  # Show any error instead of an empty page.
        _log.exception("the page %s cannot be shown", page.title)
        return error_alert("This page cannot be shown", f"{type(error).__name__}: {error}")


# --- Serving ------------------------------------------------------------------------------------


def serve(
    root: Path,
    access: Access,
    port: int,
    page: str = "",
    *,
    follows_links: bool = False,
    cluster_address: str | None = None,
) -> NoReturn:
    """Serve the application until a signal arrives, then raise KeyboardInterrupt.

    Print the address of `page`. Without a `page`, also resume the background command that was
    running when the previous server ended. Port 0 selects a free port. Raise InputError if the
    server cannot listen at the address. With a `cluster_address`, sweeps can run there as jobs.
    """
    interrupts = _raise_on_signals()
    host = access.host
    with _listen(host, port) as listening:
        results = ResultIndex(root, follows_links=follows_links)
        if cluster_address:
            results.connect_cluster(cluster_address)
        app = create(results, access)
        read_ahead_thread = read_ahead(results)
        if not access.is_private:
            entrance = host if access.is_public else "the proxy"
            print(
                f"paxoscope: whoever can reach {entrance} can read all these results, "
                "and start simulations: there is no password",
                file=sys.stderr,
            )
        host_in_url = f"[{host}]" if ":" in host else host  # IPv6 addresses need brackets.
        bound_port = listening.getsockname()[1]
        print(f"dashboard: http://{host_in_url}:{bound_port}{access.prefix}/{page}", flush=True)
        if cluster_address:
            print(f"cluster: {cluster_address}", flush=True)
        if not page:
            Thread(target=_resume, args=(results,), daemon=True).start()
        try:
            serve_requests(app.server, listening)
        finally:
            results.close()
    # If Python ends while a thread is in the C++ of pyarrow, the process may abort.
    read_ahead_thread.join(_READ_AHEAD_WAIT_S)
    raise interrupts[-1]


def _resume(results: ResultIndex) -> None:
    if task := activity.resume(results):
        print(f"resumed: {task.title}, which was running when the dashboard ended", flush=True)


def read_ahead(results: ResultIndex) -> Thread:
    """Start a thread that fills the caches of the slowest pages before a reader opens them."""

    def prepare() -> None:
        plotly_script.text()
        for address in ("/", "/paper"):
            _lay_out(PAGES[address], results, "")

    reader = Thread(target=prepare, daemon=True)
    reader.start()
    return reader


def serve_requests(app: Flask, listening: socket.socket) -> None:
    """Answer the requests that arrive at `listening`, until a signal arrives."""
    # Waitress warns if requests wait for a thread, which is normal for browsers.
    logging.getLogger("waitress.queue").setLevel(logging.ERROR)
    server = waitress.create_server(
        app,
        sockets=[listening],
        threads=_THREADS,
        clear_untrusted_proxy_headers=False,  # They show that a request came through a proxy.
        **_LIMITS,
    )
    server.run()  # It swallows the exception of the signal handler.


def _listen(host: str, port: int) -> socket.socket:
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        return socket.create_server((host, port), family=family)
    except OSError as error:
        # A failed look-up of the host name has a negative number, which `os.strerror` does not
        # know.
        reason = os.strerror(error.errno) if error.errno and error.errno > 0 else error.strerror
        hint = "; choose another --port" if error.errno == errno.EADDRINUSE else ""
        raise InputError(f"cannot serve at {host}, port {port}: {reason}{hint}") from error


def _raise_on_signals() -> list[KeyboardInterrupt]:
    """Make Ctrl-C, SIGTERM and SIGHUP raise an exception. Return a list that records each one.

    Waitress swallows these exceptions, so `serve` needs the list to raise the last one again.
    """
    raised: list[KeyboardInterrupt] = []

    def record_and_raise(number: int, _: FrameType | None) -> None:
        raised.append(KeyboardInterrupt() if number == signal.SIGINT else Terminated())
        raise raised[-1]

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, record_and_raise)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # It is ignored under `nohup`.
        signal.signal(signal.SIGHUP, record_and_raise)
    return raised
