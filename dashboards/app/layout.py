"""Lays out the frame of every page: header, navigation, bar of activity and colour scheme."""

import re
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from typing import Any

import dash
import dash_mantine_components as dmc
from dash import ALL, ClientsideFunction, Dash, Input, Output, State, _dash_renderer, dcc, html
from flask import Response, request
from packaging.version import Version

from dashboards.app import export, manual
from dashboards.app.components import note
from dashboards.report import plotly_script
from dashboards.style import theme

_WIDTH_MAX_PIXELS = 1920
"""Largest width of the content. Longer lines are hard to read, and figures gain nothing."""

_DARK = theme.SCHEMES["dark"]
_GREYS = [
    "#c1c2c5", "#a6a7ab", "#909296", "#5c5f66", "#373a40", "#2c2e33", "#25262b",
    _DARK.paper, "#141517", "#101113",
]  # fmt: skip
"""From light to dark. The eighth is the background of dark pages and of their figures."""

_MANTINE = {
    "fontFamily": theme.FONT,
    "primaryColor": "blue",
    "defaultRadius": "sm",
    "fontSizes": {"sm": "15px"},
    "colors": {"dark": _GREYS},
    # These values give white or black text enough contrast on coloured backgrounds.
    "primaryShade": 8,
    "autoContrast": True,
    "luminanceThreshold": 0.19,
}


_TINTED = ("red", "orange", "yellow", "teal", "blue", "gray")
"""The colours of alerts and badges."""

_TEXT_COLOURS = {
    "light": {"red": "#c92a2a", "yellow": "#8a5200", "teal": "#087f5b"},
    "dark": {"red": "#ff8787", "yellow": "#ffd43b", "teal": "#38d9a9"},
}
"""The colours of highlighted text in each scheme."""

_LINKS = {"light": "#0b5cad", "dark": "#4dabf7"}
"""The colour of links in each scheme."""


_PLOTLY = "/_dash-component-suites/plotly/package_data/plotly.min.js"
_POLYFILL = "/_dash-component-suites/dash/deps/polyfill<version>"
"""The addresses at which Dash serves these scripts."""

FIRST_SCRIPT = Path(__file__).with_name("reload_after_outage.js").read_text(encoding="utf-8")
"""The script that runs before the page loads anything else."""


def customize_index_html(index: str) -> str:
    """Return Dash's HTML page with its language, and with text in the colours of the figures.

    The browser loads Plotly while the server computes the first page. Dash alone would load it
    after that.
    """
    style = "".join(_scheme_css(name, scheme) for name, scheme in theme.SCHEMES.items())
    # Otherwise a dark page is white while it loads.
    ground = f"html:not([data-mantine-color-scheme]){{background:{_DARK.paper}}}"
    style += f"@media (prefers-color-scheme:dark){{{ground}}}"
    early = f'<link rel="preload" as="script" fetchpriority="low" href="{_PLOTLY}">'
    index = index.replace("<html>", '<html lang="en">')
    index = index.replace("{%favicon%}", f"<script>{FIRST_SCRIPT}</script>{{%favicon%}}")
    return index.replace("</head>", f"<style>{style}</style>{early}</head>")


def _scheme_css(name: str, scheme: theme.Scheme) -> str:
    colours = {
        "text": scheme.ink,
        "dimmed": scheme.muted,
        "anchor": _LINKS[name],
        **{f"{colour}-text": value for colour, value in _TEXT_COLOURS[name].items()},
        # Text in the same colour is hard to read on a light tint of it.
        **{f"{colour}-light-color": scheme.ink for colour in _TINTED},
    }
    variables = ";".join(f"--mantine-color-{key}:{value}" for key, value in colours.items())
    # The repeated `:root` gives this rule a higher specificity than Mantine's.
    return f':root:root[data-mantine-color-scheme="{name}"]{{{variables}}}'


def layout(root: Path) -> Any:
    """Return the frame. A callback fills its components `page`, `links` and `title`."""
    # With a hidden graph, the browser loads its code before the first page arrives.
    hidden = dcc.Graph(style={"display": "none"})
    label: Any = {"aria-label": "Running commands"}
    activity = html.Section(id="activity", **label)  # `activity.js` fills it.
    return dmc.MantineProvider(
        [
            dcc.Location(id="address", refresh="callback-nav"),
            dcc.Store(id="title"),
            dcc.Store(id="scheme"),
            # `activity.js` sets and clicks these to lay out the page again.
            dcc.Store(id="redraw-query"),
            html.Button(id="redraw", hidden=True),
            dcc.Store(
                id="templates",
                data={name: each.to_plotly_json() for name, each in theme.TEMPLATES.items()},
            ),
            html.A("Skip to the content", href="#content", className="skip"),
            export.shared_components(),
            dmc.AppShell(
                [
                    dmc.AppShellHeader(_head(root)),
                    dmc.AppShellMain(
                        [activity, dmc.Box(hidden, id="page", maw=_WIDTH_MAX_PIXELS, mx="auto")],
                        id="content",
                        tabIndex=-1,
                    ),
                ],
                header={"height": 56},
                padding="lg",
            ),
        ],
        theme=_MANTINE,
        defaultColorScheme="auto",
    )


def _serve(script: Callable[[], str], **_: str) -> Response:
    """Return a shortened script instead of the one that Dash serves."""
    response = Response(script(), mimetype="text/javascript")
    response.add_etag()
    response.make_conditional(request)
    return response


def _generator_runtime() -> str:
    """Return Babel's polyfill, changed to run only the module that Dash needs.

    The other modules replace fast functions of today's browsers with slow ones.
    """
    (path,) = Path(dash.__file__).parent.glob("deps/polyfill*")
    script = path.read_text(encoding="utf-8")
    module = re.findall(r"(\d+):\[function", script.partition("regeneratorRuntime=")[0])[-1]
    return re.sub(r"\[\d+\]\);\s*$", f"[{module}]);", script)


def links(pages: Iterable[tuple[str, str]], current: str | None) -> list[Any]:
    """Return the navigation links, given the address and title of each page.

    The last one opens the manual beside the dashboard.
    """
    look: Any = {"size": "sm", "c": "var(--mantine-color-text)"}
    to_pages = [
        dmc.Anchor(
            title,
            href=path,
            **look,
            fw=700 if path == current else 400,
            underline="always" if path == current else "hover",
            **({"aria-current": "page"} if path == current else {}),
        )
        for path, title in pages
    ]
    return [*to_pages, dmc.Anchor("Manual", href=manual.PATH, target="_blank", **look)]


def connect(app: Dash) -> None:
    """Serve shortened scripts. Update window titles and the colours of figures in the browser."""
    # By default Dash serves an older React than the components need, and every page stays empty.
    _dash_renderer._set_react_version(max(_dash_renderer._available_react_versions, key=Version))
    for address, script in ((_PLOTLY, plotly_script.text), (_POLYFILL, _generator_runtime)):
        app.server.add_url_rule(address, address, partial(_serve, script))
    # Of two callbacks with the same inputs and no outputs, Dash runs only one.
    app.clientside_callback(ClientsideFunction("activity", "pageShown"), Input("title", "data"))
    app.clientside_callback(
        ClientsideFunction("paxoscope", "dress"),
        Output({"graph": ALL}, "figure", allow_duplicate=True),
        Input("scheme", "data"),
        Input({"graph": ALL}, "figure"),
        State("templates", "data"),
        prevent_initial_call="initial_duplicate",
    )


def _head(root: Path) -> Any:
    label: Any = {"aria-label": "Pages"}
    return dmc.Group(
        [
            dmc.Anchor(
                dmc.Text("Paxoscope", fw=700, size="xl"),
                href="/",
                underline="never",
                c="var(--mantine-color-text)",
                visibleFrom="xs",
            ),
            html.Nav(dmc.Group(id="links"), **label),
            note(f"folder: {root}", ml="auto", truncate="start", maw="20%", visibleFrom="md"),
            dmc.ColorSchemeToggle(
                lightIcon="\N{BLACK SUN WITH RAYS}",
                darkIcon="\N{LAST QUARTER MOON}",
                variant="default",
                **{"aria-label": "Light or dark"},
            ),
        ],
        h="100%",
        px={"base": "sm", "xs": "lg"},
        wrap="nowrap",
        justify="space-between",
    )
