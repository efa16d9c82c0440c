"""Creates the dashboard, a Dash application, and serves it to its user.

`create` assembles the application. Each page has a function that lays it out, listed in `PAGES`,
and most have a `connect` that registers their callbacks. All read the result folders through one
`ResultIndex`. `serve` makes every request require the token, and answers until a signal arrives.
"""

import logging
import sys
from collections.abc import Callable
from pathlib import Path
from threading import Thread
from typing import Any, NamedTuple, NoReturn

from dash import Dash, Input, Output, State, ctx

from dashboards.app import (
    activity,
    activity_bar,
    export,
    following,
    form_links,
    index_page,
    layout,
    login,
    manual,
    prefix,
    reports,
    security,
    sweep_routes,
    token_file,
    wsgi_server,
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
from experiments.errors import InputError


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
    playground.PATH: Page("Playground", lambda _results, query: playground.layout(query)),
}
"""All pages by address, in the order of the menu."""

_DIRECT = Access()

_log = logging.getLogger(__name__)

_READ_AHEAD_WAIT_S = 5.0
"""How long Ctrl-C waits for the thread of `read_ahead`. Waitress waits as long for requests."""


def create(results: ResultIndex, access: Access = _DIRECT) -> Dash:
    """Return the application for some result folders.

    Pages can start suites only if the `access` is private. They load nothing from other servers.
    """
    results.background.accepts_suites = access.is_private
    sheets = [access.prefix + sheet for sheet in playground.STYLE_SHEETS]
    app = index_page.create_app(
        access.prefix, PAGES, title="Paxoscope", external_stylesheets=sheets
    )
    app.layout = layout.layout(results.root, access.prefix)
    _route(app, results)
    layout.connect(app)
    following.connect(app)
    export.connect(app)
    manual.connect(app)
    playground.connect(app)
    for page in (results_page, design, runs, current_run, paper, reports, start):
        page.connect(app, results)
    if results.cluster:
        cluster_jobs.connect(app, results)
    activity_bar.connect(app, results)
    form_links.connect(app, results)
    sweep_routes.connect(app, results)
    security.protect(app, access, [index_page.FIRST_SCRIPT])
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
    *,
    follows_links: bool = False,
    cluster_address: str | None = None,
) -> NoReturn:
    """Serve the dashboard to its user until a signal arrives, then raise KeyboardInterrupt.

    Print the address, and resume the background command that was running when the previous server
    ended. Port 0 selects a free port. With a `cluster_address`, sweeps can run there as jobs. Raise
    InputError if the server cannot listen at the address, or cannot keep a token.
    """
    interrupts = wsgi_server.raise_on_signals()
    with wsgi_server.listen(access.host, port) as listening:
        token = token_file.read_or_create()
        results = ResultIndex(root, follows_links=follows_links)
        if cluster_address:
            results.connect_cluster(cluster_address)
        app = create(results, access)
        login.require(app.server, token)
        read_ahead_thread = read_ahead(results)
        if access.is_public:
            print(
                f"paxoscope: connections to {access.host} are not encrypted, so the network can "
                "read your token and results; prefer ssh -L",
                file=sys.stderr,
            )
        _print_address(f"{wsgi_server.origin(access.host, listening)}{access.prefix}/", token)
        if cluster_address:
            print(f"cluster: {cluster_address}", flush=True)
        Thread(target=_resume, args=(results,), daemon=True).start()
        try:
            wsgi_server.serve_requests(app.server, listening)
        finally:
            results.close()
    # If Python ends while a thread is in the C++ of pyarrow, the process may abort.
    read_ahead_thread.join(_READ_AHEAD_WAIT_S)
    raise interrupts[-1]


def _print_address(address: str, token: str) -> None:
    """Print the token only to a terminal. Any other output may end up in a log."""
    if sys.stdout.isatty():
        print(f"dashboard: {address}?{login.PARAMETER}={token}", flush=True)
    else:
        print(f"dashboard: {address}\ntoken file: {token_file.path()}", flush=True)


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
