"""The look of figures on pages: in reports, and on "Results", "Runs" and "Run".

It changes only a figure's layout, so exported data and code stay the same.
"""

from collections.abc import Iterator
from string import digits

import plotly.graph_objects as go

from dashboards.figures.drawing.grid import NOTES, facts_of
from dashboards.figures.style import theme

_LEGEND = {
    **{f"legend.{key}": value for key, value in theme.LEGEND_BELOW.items()},
    "legend.font.size": 12,
    "legend.tracegroupgap": 0,
    "legend.traceorder": "normal",
}
_SPARED_ABOVE_PIXELS = 12
_MARGINS_PIXELS = {"margin.l": 8, "margin.r": 12, "margin.b": 76}

_AXIS_TITLE = {"title.font.size": 12, "title.standoff": 6}
_X_AXIS = {**_AXIS_TITLE, "ticklen": 3, "linecolor": theme.MUTED}
_Y_AXIS = {**_AXIS_TITLE, "showline": False, "ticks": "", "ticklabelstandoff": 6}


def restyle(figure: go.Figure) -> go.Figure:
    """Give a figure small type, plain numbers and a light grid, and return it.

    A grid of panels also gets tight margins and its legend below. Other figures arrange their own.
    """
    layout = figure.layout
    changes = {"title.text": f"<b>{layout.title.text}</b>", "title.font.size": 15, "title.pad.l": 0}
    changes |= {"font.size": 12, **dict(_axis_changes(layout))}
    if "panels" in facts_of(figure):
        changes |= _LEGEND | _MARGINS_PIXELS | {"margin.t": layout.margin.t - _SPARED_ABOVE_PIXELS}
        for position, annotation in enumerate(layout.annotations):
            if annotation.name == NOTES:
                changes[f"annotations[{position}].xshift"] = -8
    figure.plotly_relayout(changes)  # `update_layout` would validate all that it touches.
    return figure


def _axis_changes(layout: go.Layout) -> Iterator[tuple[str, object]]:
    has_values_on_y = layout.yaxis.type != "category"
    styles = {"xaxis": _X_AXIS | ({"showgrid": False} if has_values_on_y else {}), "yaxis": _Y_AXIS}
    for name in layout:
        if style := styles.get(name.rstrip(digits)):
            yield from ((f"{name}.{key}", value) for key, value in style.items())
            if layout[name].tickformat == theme.SI_TICKS:
                yield f"{name}.tickformat", theme.FULL_TICKS
