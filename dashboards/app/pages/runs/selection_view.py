"""The parts of the page "Runs" that depend on the selected rows: their figure, and texts about it.

The *selected* points are the ticked rows or, if none is ticked, all rows that pass the table's
filters. They must also pass the control "Filter".
"""

from dataclasses import replace
from typing import Any, NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.app import components
from dashboards.app.pages.runs import command, controls, figure_menu, table
from dashboards.app.pages.runs.figure_menu import Selection
from dashboards.export.captions import with_printed_values
from dashboards.figures.catalogue import CATALOGUE
from dashboards.figures.failures import Failure, attempt
from dashboards.figures.style import theme
from dashboards.report.page_style import restyle
from experiments.analysis.sweep import Sweep
from experiments.analysis.warnings.result_checks import PERCENTILE
from experiments.errors import InputError
from experiments.schema import cell, is_valid, points_in, varying_settings
from experiments.storage import ResultsError
from experiments.suite import PERCENTILE_COLUMNS
from experiments.text import setting_phrase, tags

_COMPACT_HEIGHT_PIXELS = 350
"""Replaces the default height of a figure, so that a laptop also shows some rows of the table."""


class Drawing(NamedTuple):
    """The figure of a selection."""

    name: str
    figure: go.Figure
    chosen: Selection
    """The selection without any choices that did not fit the figure."""
    notice: str = ""
    """Why the figure differs from the reader's choices."""


def drawing(chosen: Selection) -> Drawing | str:
    """Draw a selection, or return the reason why there is no figure."""
    if not chosen.state.folders:
        return "Choose a sweep above."
    if chosen.points.empty:
        return "No valid run passes these filters. Remove one of them."
    name = figure_menu.figure_type_of(chosen)
    notices = []
    wanted = CATALOGUE.get(chosen.state.figure)
    if wanted and wanted is not CATALOGUE[name]:
        notices.append(f'The figure "{wanted.plot.title}" does not suit these points.')

    def draw() -> go.Figure:
        nonlocal chosen
        try:
            return figure_menu.draw(chosen, name)
        except ResultsError:
            raise
        except InputError as error:
            notices.append(f"Using the default layout: {error}.")
            chosen = replace(chosen, state=replace(chosen.state, x_axis="", columns="", rows=""))
            return figure_menu.draw(chosen, name)

    figure = attempt(CATALOGUE[name].plot, draw)
    if isinstance(figure, Failure):
        return f"{figure.heading}. {figure.reason}"
    return Drawing(name, figure, chosen, " ".join(notices))


def parts(chosen: Selection) -> dict[str, Any]:
    """Return what the page shows for a selection, by the names of its callback's outputs."""
    drawn = drawing(chosen)
    if isinstance(drawn, str):
        return _without_figure(chosen, drawn)
    figure = restyle(drawn.figure)
    # A figure that has set its own height, as for several rows of panels, keeps it.
    if figure.layout.height == theme.HEIGHT_PIXELS:
        figure.update_layout(height=_COMPACT_HEIGHT_PIXELS)
    points = with_printed_values(figure, chosen.points)
    folders = chosen.state.folders
    pooled = Sweep(chosen.results.runs(folders), chosen.results.context(folders))
    return {
        "figure": figure,
        "code": figure_menu.code(drawn.chosen, drawn.name),
        "notice": drawn.notice,
        "description": CATALOGUE[drawn.name].plot.describe(figure),
        "conditions": _conditions(points, pooled.all_runs),
        "controls": controls.adapted(chosen.results, chosen.state, drawn.name),
        "selectors": list(controls.selectors(chosen, figure)),
        "comparison": _comparison(chosen),
        "command": command.commands(chosen),
        "warnings": components.warnings_alert(_warnings(chosen), pooled),
    }


def _conditions(points: pd.DataFrame, runs: pd.DataFrame) -> str:
    """Describe the conditions that some points share, and where they ran."""
    own = runs[runs["point"].isin(points.index) & is_valid(runs)]
    return "; ".join([*tags.conditions(points), *tags.places(own)])


def _without_figure(chosen: Selection, reason: str) -> dict[str, Any]:
    """Return empty `parts`, except for a notice with the reason."""
    texts = ("code", "description", "conditions", "selectors", "comparison", "command", "warnings")
    name = chosen.state.figure if chosen.state.figure in CATALOGUE else ""
    return {
        **dict.fromkeys(texts, ""),
        "figure": theme.figure("", height=120),
        "controls": controls.adapted(chosen.results, chosen.state, name),
        "notice": reason,
    }


def _comparison(chosen: Selection) -> Any:
    """Return a table that compares two ticked points, or None unless exactly two are ticked."""
    if len(chosen.state.ticked) != 2 or len(chosen.points) != 2:
        return None
    points = points_in(chosen.points.loc[list(chosen.state.ticked)])
    origins = chosen.results.origins(chosen.state.folders)
    differing = varying_settings(chosen.points, [*origins.asked, *origins.loads])
    headings = []
    for point in points:
        labels = [setting_phrase(key, cell(point, key)) for key in differing]
        headings.append(", ".join(text for text in labels if text))
    return components.table(["", *headings, "second vs. first"], table.compare(*points))


def _warnings(chosen: Selection) -> pd.DataFrame:
    """Return the warnings about the selected points, for the chosen percentile."""
    column = PERCENTILE_COLUMNS.get(chosen.state.percentile, PERCENTILE)
    warnings = chosen.results.warnings(chosen.state.folders, column)
    return warnings[warnings["point"].isin(chosen.points.index)]
