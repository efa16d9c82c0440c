"""Shows the placement of a sweep's current run, as a part of `current_run.view`."""

from collections.abc import Mapping
from typing import Any

import plotly.graph_objects as go
from dash import set_props

from dashboards.app.components import figure_help, graph
from dashboards.figures.placement import draw_placement, placement
from dashboards.figures.style import theme
from dashboards.report.page_style import restyle
from experiments.storage import CurrentRun
from experiments.storage.progress_file import Progress

CONTAINER = "current-placement"
"""The id of the element that holds the figure."""

REDRAW_S = 2
"""The run time between two updates of the load. Each sends the whole figure."""

_GRAPH = "live-placement"


def update(progress: Progress, drawn: Mapping[str, Any] | None, scheme: str) -> dict[str, Any]:
    """From a callback, bring the figure up to date. Return what it then shows, the next `drawn`."""
    run = placed_run(progress)
    latest = _state_of(run) if run else {}
    if latest == (drawn or {}):
        return latest
    if run is None:
        set_props(CONTAINER, {"children": None})
    elif drawn:  # The card stays, with any menu that is open.
        set_props({"graph": _GRAPH}, {"figure": _figure(run, scheme)})
    else:
        card = graph(_GRAPH, _figure(run, scheme), tools=[figure_help(placement)])
        set_props(CONTAINER, {"children": card})
    return latest


def placed_run(progress: Progress) -> CurrentRun | None:
    """Return the run to show: the current one, or the previous until its actors are placed."""
    if progress.run and not progress.run.is_live:
        return None
    runs = (progress.run, progress.previous_run)
    return next((run for run in runs if run and run.placement), None)


def _state_of(run: CurrentRun) -> dict[str, Any]:
    assert run.placement is not None
    return {
        "run_id": run.run_id,
        "leader": run.placement.leader,
        "period": run.moments[-1].time_s // REDRAW_S if run.moments else None,
    }


def _figure(run: CurrentRun, scheme: str) -> go.Figure:
    """Draw the figure in the page's scheme. Otherwise a dark page would flash at each update."""
    assert run.placement is not None
    figure = restyle(draw_placement(run.placement, run.name, is_modelled=run.config.is_modelled))
    figure.layout.template = theme.TEMPLATES.get(scheme, figure.layout.template)
    return figure
