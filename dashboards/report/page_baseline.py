"""Fits a figure with a baseline to a page that names the baseline in a bar above its figures.

An exported figure must explain itself, so it prints what tells the sweeps apart, and its legend
names every curve. On a page, both would only take height from the plots.
"""

import plotly.graph_objects as go

from dashboards.figures.drawing import baseline
from dashboards.figures.drawing.grid import facts_of, remove_note
from dashboards.figures.style import theme

_LEGEND_LINE_PIXELS = 19


def shorten(figure: go.Figure) -> None:
    """Drop a grid's note about the two sweeps, and give the baseline one entry in the legend."""
    if note := facts_of(figure).get("sweeps"):
        remove_note(figure, note)
    groups = {trace.legendgroup for trace in figure.data if trace.legendgroup}
    # The entry of a protocol that only the baseline has must stay, because it explains a colour.
    twins = {name + baseline.SUFFIX for name in groups} & groups
    faded = [trace for trace in figure.data if trace.legendgroup in twins]
    entries = [trace for trace in faded if trace.showlegend is not False]
    if not entries:
        return
    for trace in faded:
        trace.update(legendgroup=baseline.NAME, showlegend=False)
    for twin in twins:  # The curves come first, then the baseline, and then the kinds of marks.
        figure.update_traces(
            legendrank=1, selector={"legendgroup": twin.removesuffix(baseline.SUFFIX)}
        )
    figure.add_trace(_entry_like(entries[0]).update(legendrank=2))
    # The new entry may begin a line of the legend, and so may a baseline's own p99 limit.
    figure.layout.height += _LEGEND_LINE_PIXELS


def _entry_like(entry: go.Scatter | go.Bar) -> go.Scatter | go.Bar:
    """Return an entry in the look of one baseline curve, but without its points and its colour."""
    grey = baseline.paler(theme.MUTED)
    like = type(entry)(entry, x=[None], y=[None], name=baseline.NAME, showlegend=True)
    like.update(marker_color=grey, marker_line_color=theme.MUTED)
    return like.update(line_color=grey) if like.type == "scatter" else like
