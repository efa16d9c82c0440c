"""Renders the templates of reports as self-contained HTML pages."""

import plotly.graph_objects as go
import plotly.io
from jinja2 import Environment, PackageLoader, StrictUndefined
from markupsafe import Markup

from dashboards.playground import player
from dashboards.report import plotly_script
from dashboards.report.failures import Failure
from dashboards.style import look, theme

PLOTLY_CONFIG = {
    "responsive": True,
    "displaylogo": False,
    "modeBarButtonsToRemove": ["select2d", "lasso2d"],
    # Without these, Plotly offers to upload the figure to its own server.
    "showSendToCloud": False,
    "plotlyServerURL": "",
}
"""The settings of Plotly for all figures."""


def embed_figure(figure: go.Figure) -> Markup:
    """Return a figure as HTML, without its title, because pages have headings."""
    top_margin = figure.layout.margin.t or figure.layout.template.layout.margin.t
    untitled = go.Figure(figure).update_layout(title=None, margin_t=top_margin - theme.TITLE_PIXELS)
    untitled.update_traces(customdata=None)  # Ids of rows, which only the dashboard needs.
    html = plotly.io.to_html(
        untitled, full_html=False, include_plotlyjs=False, config=PLOTLY_CONFIG
    )
    return Markup(f'<div class="figure">{html}</div>')  # noqa: S704 - Plotly escapes texts.


_ENVIRONMENT = Environment(
    loader=PackageLoader("dashboards.report"),
    autoescape=True,
    undefined=StrictUndefined,
    trim_blocks=True,
    lstrip_blocks=True,
)
_ENVIRONMENT.filters |= {"label": theme.protocol_name, "by_protocol": theme.split_by_protocol}
_ENVIRONMENT.tests["failure"] = lambda drawn: isinstance(drawn, Failure)
_ENVIRONMENT.globals |= {
    "embed": embed_figure,
    "look": Markup(look.style_sheet()),  # noqa: S704 - our own style sheet.
    "plotly": lambda: Markup(plotly_script.text()),  # noqa: S704 - Plotly's own script.
    "player": lambda: Markup(player.script()),  # noqa: S704 - our own script.
    "player_style": lambda: Markup(player.style()),  # noqa: S704 - our own style sheets.
    "warnings_heading": "Warnings about runs",
}


def render(template: str, **values: object) -> str:
    """Render a template as HTML. Strings in `values` are escaped."""
    return _ENVIRONMENT.get_template(template).render(values)
