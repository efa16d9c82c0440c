"""Lays out the frame around every page: the header with the navigation, and the activity bar.

The frame also holds the hidden components that all pages share, and sets the light and the dark
theme of Mantine (`dmc`).
"""

from collections.abc import Iterable
from pathlib import Path
from typing import Any

import dash_mantine_components as dmc
from dash import ALL, ClientsideFunction, Dash, Input, Output, State, dcc, html

from dashboards.app import export, manual
from dashboards.app.components import note
from dashboards.app.prefix import address
from dashboards.figures.style import theme

_DARK = theme.SCHEMES["dark"]
_GREYS = [
    "#c1c2c5", "#a6a7ab", "#909296", "#5c5f66", "#373a40", "#2c2e33", "#25262b",
    _DARK.paper, "#141517", "#101113",
]  # fmt: skip
"""From light to dark. The eighth is the background of dark pages and of their figures."""

_MANTINE_THEME = {
    "fontFamily": theme.FONT,
    "primaryColor": "blue",
    "defaultRadius": "var(--radius)",
    "fontSizes": {"sm": "14px", "md": "14px", "lg": "16px"},
    "colors": {"dark": _GREYS},
    # These values give white or black text enough contrast on coloured backgrounds.
    "primaryShade": 8,
    "autoContrast": True,
    "luminanceThreshold": 0.19,
}


def layout(root: Path, prefix: str) -> Any:
    """Return the frame. A callback fills its components `page`, `links` and `title`."""
    # This makes the browser load the JavaScript of graphs before the first page arrives.
    hidden_graph = dcc.Graph(style={"display": "none"})
    label: Any = {"aria-label": "Running commands"}
    activity_bar = html.Section(id="activity", **label)  # `activity.js` fills it.
    page = html.Div(hidden_graph, id="page")
    kept = html.Div(id="kept")  # See `following.kept`.
    templates = {name: template.to_plotly_json() for name, template in theme.TEMPLATES.items()}
    nav_label: Any = {"aria-label": "Pages"}
    menu = [
        dmc.Anchor(
            "Paxoscope",
            href=f"{prefix}/",
            underline="never",
            c="var(--ink)",
            fw=700,
            visibleFrom="xs",
        ),
        html.Nav(dmc.Group(id="links"), **nav_label),
        note(f"folder: {root}", truncate="start", maw="25%", fz=13, visibleFrom="md"),
    ]
    shared = [
        dcc.Store(id="title"),
        dcc.Store(id="scheme"),
        # `activity.js` sets and clicks these to lay out the page again.
        dcc.Store(id="redraw-query"),
        html.Button(id="redraw", hidden=True),
        dcc.Store(id="pending-requests", data={}),  # See `following.one_at_a_time`.
        dcc.Store(id="kept-key", data=""),
        dcc.Store(id="templates", data=templates),
        export.shared_components(),
    ]
    return _frame(menu, [_page_state(), activity_bar, page, kept], shared)


def single_page_layout() -> Any:
    """Return a frame without navigation or activity bar. A callback fills its component `page`."""
    return _frame([dmc.Text("Paxoscope", fw=700, mr="auto")], [html.Div(id="page")], [])


def links(pages: Iterable[tuple[str, str]], current: str | None) -> list[Any]:
    """Return the navigation links, given the address and title of each page.

    The last one opens the manual beside the dashboard.
    """
    page_links = []
    for path, title in pages:
        state: Any = {"aria-current": "page" if path == current else "false"}
        page_links.append(dmc.Anchor(title, href=address(path), **state))
    to_manual = dmc.Anchor("Manual", href=address(manual.PATH + manual.FIRST_PAGE), target="_blank")
    return [*page_links, to_manual]


def connect(app: Dash) -> None:
    """Let the browser update the title of the window, and the colours of figures."""
    # `pageShown` does everything that must happen after a change of page. It cannot be split,
    # because Dash runs only one of several callbacks that have the same inputs and no outputs.
    app.clientside_callback(ClientsideFunction("activity", "pageShown"), Input("title", "data"))
    app.clientside_callback(
        ClientsideFunction("pageState", "navigating"),
        Input("address", "pathname"),
        Input("address", "search"),
        prevent_initial_call=True,
    )
    # `dress` gives every figure the template of the current scheme, light or dark.
    app.clientside_callback(
        ClientsideFunction("paxoscope", "dress"),
        Output({"graph": ALL}, "figure", allow_duplicate=True),
        Input("scheme", "data"),
        Input({"graph": ALL}, "figure"),
        State("templates", "data"),
        prevent_initial_call="initial_duplicate",
    )


def _page_state() -> Any:
    """Return the notices that `page_state.js` shows while the page is not up to date."""
    offline = (
        "The dashboard's server does not answer, so this page may be out of date and cannot start "
        "or stop anything. It continues when the server is back."
    )
    notices = [
        html.Div("Loading\N{HORIZONTAL ELLIPSIS}", id="loading", role="status"),
        html.Div(offline, id="offline", role="alert"),
    ]
    return html.Div(notices)


def _frame(menu: list[Any], content: list[Any], shared: list[Any]) -> Any:
    scheme_toggle = dmc.ColorSchemeToggle(
        lightIcon="\N{BLACK SUN WITH RAYS}",
        darkIcon="\N{LAST QUARTER MOON}",
        variant="subtle",
        color="gray",
        c="dimmed",
        **{"aria-label": "Light or dark"},
    )
    header = dmc.Group([*menu, scheme_toggle], id="menu", wrap="nowrap")
    return dmc.MantineProvider(
        [
            dcc.Location(id="address", refresh="callback-nav"),
            html.A("Skip to the content", href="#content", className="skip"),
            *shared,
            dmc.AppShell(
                [dmc.AppShellHeader(header), dmc.AppShellMain(content, id="content", tabIndex=-1)],
                header={"height": {"base": 56, "xs": 46}},
                padding={"base": 12, "sm": 20},
            ),
        ],
        theme=_MANTINE_THEME,
        defaultColorScheme="auto",
    )
