"""The look of figures on pages: in reports, and on "Results", "Runs" and "Run".

It changes only a figure's layout, so exported data and code stay the same.
"""

import plotly.graph_objects as go

from dashboards.figures.drawing.grid import NOTES, facts_of
from dashboards.figures.style import theme

_LEGEND = {
    **theme.LEGEND_BELOW,
    "font": {"size": 12},
    "tracegroupgap": 0,
    "traceorder": "normal",
}
_SPARED_ABOVE_PIXELS = 12
_MARGINS_PIXELS = {"l": 8, "r": 12, "b": 76}


def restyle(figure: go.Figure) -> go.Figure:
    """Give a figure small type, plain numbers and a light grid, and return it.

    A grid of panels also gets tight margins and its legend below. Other figures arrange their own.
    """
    title = {"text": f"<b>{figure.layout.title.text}</b>", "font": {"size": 15}, "pad": {"l": 0}}
    figure.update_layout(title=title, font_size=12)
    _restyle_axes(figure)
    if "panels" in facts_of(figure):
        margins = _MARGINS_PIXELS | {"t": figure.layout.margin.t - _SPARED_ABOVE_PIXELS}
        figure.update_layout(legend=_LEGEND, margin=margins)
        figure.update_annotations(selector={"name": NOTES}, xshift=-8)
    return figure


def _restyle_axes(figure: go.Figure) -> None:
    title = {"font": {"size": 12}, "standoff": 6}
    figure.update_xaxes(title=title, ticklen=3, linecolor=theme.MUTED)
    figure.update_yaxes(title=title, showline=False, ticks="", ticklabelstandoff=6)
    if figure.layout.yaxis.type != "category":  # Otherwise the x axis has the values.
        figure.update_xaxes(showgrid=False)
    for update in (figure.update_xaxes, figure.update_yaxes):
        update(tickformat=theme.FULL_TICKS, selector={"tickformat": theme.SI_TICKS})
