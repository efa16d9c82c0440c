"""Renders the templates of reports as self-contained HTML pages."""

import re
from collections.abc import Callable

import plotly.graph_objects as go
import plotly.io
from jinja2 import Environment, PackageLoader, StrictUndefined
from markupsafe import Markup

from dashboards.figures.failures import Failure
from dashboards.figures.style import look, theme
from dashboards.report import plotly_script
from experiments.analysis import INCONCLUSIVE, WARNED, Change
from experiments.schema import THROUGHPUT, Point
from experiments.storage import protocol_name
from experiments.text import Column, TextTable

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
    return Markup('<div class="figure">{}</div>').format(figure_markup(untitled(figure)))


def untitled(figure: go.Figure) -> go.Figure:
    """Return a copy of a figure without its title."""
    top_margin = figure.layout.margin.t or figure.layout.template.layout.margin.t
    return go.Figure(figure).update_layout(title=None, margin_t=top_margin - theme.TITLE_PIXELS)


def figure_json(figure: go.Figure) -> str:
    """Return a figure as JSON, for a switch to swap in."""
    return str(figure.update_traces(customdata=None).to_json())


def figure_markup(figure: go.Figure) -> Markup:
    """Return a figure as HTML, as it is."""
    figure.update_traces(customdata=None)  # Ids of rows, which only the dashboard needs.
    html = plotly.io.to_html(figure, full_html=False, include_plotlyjs=False, config=PLOTLY_CONFIG)
    return Markup(html)  # noqa: S704 - Plotly escapes texts.


def _phone_share(column: Column) -> int:
    """Return a column's relative width on a phone, in the line of a row's numbers."""
    if column.role == "main" or column.measure == THROUGHPUT:
        return 8
    return {"ratio": 7, "number": 6}.get(column.role, 0)


_FIGURE_ID = re.compile(r'<div id="([0-9a-f-]{36})" class="plotly-graph-div"')

_ENVIRONMENT = Environment(
    loader=PackageLoader("dashboards.report"),
    autoescape=True,
    undefined=StrictUndefined,
    trim_blocks=True,
    lstrip_blocks=True,
)
_ENVIRONMENT.filters |= {"label": protocol_name, "by_protocol": theme.split_by_protocol}
_ENVIRONMENT.filters |= {"colour": theme.colour, "phone_share": _phone_share}
_ENVIRONMENT.tests["failure"] = lambda drawn: isinstance(drawn, Failure)
_ENVIRONMENT.globals |= {
    "embed": embed_figure,
    "look": Markup(look.style_sheet()),  # noqa: S704 - our own style sheet.
    "result_style": Markup(look.RESULT_RULES),  # noqa: S704 - our own style sheet.
    "plotly": lambda: Markup(plotly_script.text()),  # noqa: S704 - Plotly's own script.
    "trailing_marks": INCONCLUSIVE + WARNED,
    "warnings_heading": "Run warnings",
}


def render(template: str, **values: object) -> str:
    """Render a template as HTML. Strings in `values` are escaped.

    Plotly's random ids become numbers, so that the same values give the same page.
    """
    page = _ENVIRONMENT.get_template(template).render(values)
    for number, random_id in enumerate(_FIGURE_ID.findall(page)):
        page = page.replace(random_id, f"figure-{number}")
    return page


def render_macro(template: str, macro: str, *arguments: object) -> str:
    """Render one macro of a template as HTML."""
    return str(getattr(_ENVIRONMENT.get_template(template).module, macro)(*arguments))


def render_table(
    texts: TextTable,
    address_of: Callable[[Change], str],
    name_of: Callable[[Point], str] | None = None,
) -> str:
    """Return a comparison table as HTML. `address_of` leads to the form for a change, or is "".

    With `name_of`, which names a point, each row has a button for the dashboard's side panel.
    """
    return render_macro("result.html", "table", texts, address_of, name_of)
