"""Adapts the HTML page that Dash serves at every address, and the large scripts that it loads.

The page gives the widgets, which come from the library Mantine, the colours of our figures. Two of
Dash's scripts, Plotly and a polyfill, are replaced with faster versions.
"""

import re
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from typing import Any

import dash
from dash import Dash, _dash_renderer
from flask import Response, request
from packaging.version import Version

from dashboards.figures.style import look, theme
from dashboards.report import plotly_script

_TINTED = ("red", "orange", "yellow", "teal", "blue", "gray")
"""The colours that alerts and badges use as a pale background."""

_TEXT_COLOURS = {
    "light": {"red": "#c92a2a", "yellow": "#8a5200", "teal": "#087f5b"},
    "dark": {"red": "#ff8787", "yellow": "#ffd43b", "teal": "#38d9a9"},
}
"""The colours of highlighted text in each scheme."""

_PLOTLY = "/_dash-component-suites/plotly/package_data/plotly.min.js"

_POLYFILL = "/_dash-component-suites/dash/deps/polyfill<version>"
"""The addresses at which Dash serves Plotly, and Babel's polyfill for old browsers."""


FIRST_SCRIPT = "".join(
    Path(__file__).with_name(name).read_text(encoding="utf-8")
    for name in ("reload_after_outage.js", "missing_prefix.js")
)
"""The script that runs before the page loads anything else."""


def create_app(prefix: str, pages: Iterable[str], **options: Any) -> Dash:
    """Return a Dash application with our HTML page and no layout. `options` are passed to Dash."""
    app = Dash(
        "paxoscope",
        update_title="",  # The title stays the same during callbacks.
        assets_folder=str(Path(__file__).parent / "assets"),
        routes_pathname_prefix="/",
        requests_pathname_prefix=f"{prefix}/",
        serve_locally=True,
        suppress_callback_exceptions=True,  # Callbacks name components that a page adds later.
        **options,
    )
    app.index_string = _customize_index_html(app.index_string, prefix, pages)
    _replace_scripts(app)
    return app


def _customize_index_html(index: str, prefix: str, pages: Iterable[str]) -> str:
    """Return Dash's HTML page with our colours, `FIRST_SCRIPT`, and a hint to preload Plotly.

    With the hint, the browser loads Plotly while the server computes the first page, not after.
    """
    style = look.style_sheet() + "".join(map(_scheme_css, theme.SCHEMES))
    # Otherwise a dark page is white while it loads.
    while_loading = f":root:not([data-mantine-color-scheme]){{{look.colours('dark')}}}"
    style += f"@media (prefers-color-scheme:dark){{{while_loading}}}"
    preload = f'<link rel="preload" as="script" fetchpriority="low" href="{prefix}{_PLOTLY}">'
    paths = " ".join(path for path in pages if path != "/")
    script = f'<script data-prefix="{prefix}" data-pages="{paths}">{FIRST_SCRIPT}</script>'
    index = index.replace("<html>", '<html lang="en">')
    index = index.replace("{%favicon%}", script + "{%favicon%}")
    # The style sheets of the pages come later, so that they can override the shared rules.
    index = index.replace("{%css%}", f"<style>{style}</style>{{%css%}}")
    return index.replace("</head>", f"{preload}</head>")


def _scheme_css(name: str) -> str:
    """Return a rule that sets our colours and Mantine's for the light or the dark scheme."""
    colours = {
        "text": "var(--ink)",
        "dimmed": "var(--muted)",
        "anchor": "var(--link)",
        "default": "var(--card)",
        "default-color": "var(--ink)",
        "default-border": "var(--edge)",
        **{f"{colour}-text": value for colour, value in _TEXT_COLOURS[name].items()},
        # Text in the same colour is hard to read on a light tint of it.
        **{f"{colour}-light-color": "var(--ink)" for colour in _TINTED},
    }
    variables = ";".join(f"--mantine-color-{key}:{value}" for key, value in colours.items())
    # The repeated `:root` gives this rule a higher specificity than Mantine's.
    return f':root:root[data-mantine-color-scheme="{name}"]{{{look.colours(name)}{variables}}}'


def _replace_scripts(app: Dash) -> None:
    """Choose the version of React, and serve shortened versions of two scripts."""
    # By default Dash serves an older React than the components need, and every page stays empty.
    _dash_renderer._set_react_version(max(_dash_renderer._available_react_versions, key=Version))
    for address, script in ((_PLOTLY, plotly_script.text), (_POLYFILL, _reduced_polyfill)):
        app.server.add_url_rule(address, endpoint=address, view_func=partial(_serve, script))


def _serve(script: Callable[[], str], **_: str) -> Response:
    """Return a shortened script instead of the one that Dash serves."""
    response = Response(script(), mimetype="text/javascript")
    response.add_etag()
    response.make_conditional(request)
    return response


def _reduced_polyfill() -> str:
    """Return Babel's polyfill, changed to run only the module that Dash needs.

    The other modules replace fast functions of today's browsers with slow ones.
    """
    (path,) = Path(dash.__file__).parent.glob("deps/polyfill*")
    script = path.read_text(encoding="utf-8")
    # Each module begins with `<number>:[function`. Dash needs the one that defines
    # `regeneratorRuntime`, which is the last module to begin before that definition.
    before_runtime, _, _ = script.partition("regeneratorRuntime=")
    needed_module = re.findall(r"(\d+):\[function", before_runtime)[-1]
    # The script ends with the number of the module to run, as in `[1]);`.
    return re.sub(r"\[\d+\]\);\s*$", f"[{needed_module}]);", script)
