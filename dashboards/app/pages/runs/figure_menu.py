"""Chooses and draws the figure of the page "Runs", and builds the `Recipe` that reproduces it.

The page makes a `Selection` of points, calls `select_figure` to choose a figure of the `CATALOGUE`,
and then `draw` and `code`. The settings get their places from `dashboards.figures.drawing.layout`.
"""

from collections.abc import Collection
from dataclasses import dataclass
from functools import cached_property, partial
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import plotly.graph_objects as go
from numpy.typing import NDArray

from dashboards.app.figure_code import figure_code
from dashboards.app.pages.runs.filters import SweptValues, Where
from dashboards.app.pages.runs_state import LOGARITHMIC, METRICS, RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.export.recipe import Recipe, folder_names
from dashboards.figures.catalogue import CATALOGUE
from dashboards.figures.drawing.curves import varies
from dashboards.figures.drawing.view import View
from dashboards.figures.scatter import LATENCY, label_by_folder, short_names
from dashboards.figures.selection.questions import QUESTIONS
from experiments.analysis import Sweep

CUSTOM = "custom"
"""The name of the figure with custom axes."""


@dataclass(frozen=True)
class Selection:
    """The points to draw, and the choices of the reader."""

    results: ResultIndex
    state: RunsState
    all_points: pd.DataFrame
    """The chosen folders' points. With several folders, each case starts with its folder's name."""
    swept: SweptValues | None
    """Their settings, or None if there are no points."""
    is_in_table: NDArray[np.bool_]
    """Whether the table's filters and ticks select each point."""

    @classmethod
    def of(cls, results: ResultIndex, state: RunsState, shown: Collection[str]) -> Selection:
        """Return the points of the chosen folders that pass the filter and are in `shown` by id."""
        points, swept = swept_points(results, state.folders)
        return cls(results, state, points, swept, points.index.isin(shown))

    @cached_property
    def points(self) -> pd.DataFrame:
        """The selected points."""
        return self.all_points[self._is_selected]

    @cached_property
    def where(self) -> Where:
        """The selection as a filter on settings, so that a figure prints the single-valued ones."""
        assert self.swept is not None
        return self.swept.narrowest(self._is_selected, self.swept.where(self.state.where))

    @cached_property
    def is_by_settings(self) -> bool:
        """Whether `where` matches only the selected points."""
        return bool((View(where=self.where).is_shown(self.all_points) == self._is_selected).all())

    @cached_property
    def folders(self) -> dict[str, Path]:
        """The path of each chosen folder that has points, by its name."""
        return {name: self.results.path(name) for name in self.all_points["folder"].unique()}

    @property
    def path(self) -> Path:
        """The first of the `folders`."""
        return next(iter(self.folders.values()))

    @cached_property
    def _is_selected(self) -> NDArray[np.bool_]:
        if self.swept is None:
            return self.is_in_table
        return self.is_in_table & self.swept.passes(self.swept.where(self.state.where))


def swept_points(
    results: ResultIndex, folders: Collection[str]
) -> tuple[pd.DataFrame, SweptValues | None]:
    """Return `Selection.all_points` and `Selection.swept` of some folders."""
    points = results.points(folders)
    if points.empty:
        return points, None
    names = points["folder"].unique().tolist()
    return results.cached("swept points", names, partial(_label, results, points, names))


def _label(
    results: ResultIndex, points: pd.DataFrame, names: list[str]
) -> tuple[pd.DataFrame, SweptValues]:
    # The command knows folders by their paths, and must arrive at the same labels.
    as_in_command = dict(zip(names, folder_names([*map(results.path, names)]), strict=True))
    cases = label_by_folder(points.assign(folder=points["folder"].map(as_in_command)))["case"]
    labelled = points.assign(case=cases)
    return labelled, SweptValues(labelled, results.origins(names).chosen)


def can_draw(name: str, points: pd.DataFrame) -> bool:
    """Return whether a figure can be drawn from some points."""
    if name == CUSTOM:
        return True
    entry = CATALOGUE[name]
    if not entry.takes_points and varies(points["folder"]):
        return False  # It needs further tables, which can be read from only one folder.
    return entry.applies_to(points)


def select_figure(state: RunsState, points: pd.DataFrame) -> str:
    """Return the name of the chosen figure or, if it cannot be drawn, of a suitable one."""
    if state.figure in CATALOGUE and can_draw(state.figure, points):
        return state.figure
    # The search always ends, because `CUSTOM` is an overview.
    overviews = (name for name in CATALOGUE if _is_overview(name) and can_draw(name, points))
    return next(
        name for name in overviews if name == CUSTOM or CATALOGUE[name].applies_unasked(points)
    )


def figure_type_of(chosen: Selection) -> str:
    """Return the name of the figure for a selection, which must have points.

    A figure with a layout stays when a filter leaves one value of its setting, since the reader may
    put another on its axis.
    """
    name = select_figure(chosen.state, chosen.all_points)
    entry = CATALOGUE[name]
    is_chosen = name == chosen.state.figure
    if is_chosen and entry.takes_view and entry.takes_points and chosen.is_by_settings:
        return name
    name = select_figure(chosen.state, chosen.points)
    return name if CATALOGUE[name].takes_points or len(chosen.folders) == 1 else CUSTOM


def _is_overview(name: str) -> bool:
    """Return whether a figure is general enough to be shown when the reader has chosen none.

    Each of the `QUESTIONS` that results can answer has main figures, which qualify, and asides,
    which do not. Any other figure qualifies if it can be drawn from the points alone.
    """
    entry = CATALOGUE[name]
    if any(entry.plot in question.figures for question in QUESTIONS):
        return True
    is_aside = any(entry.plot in question.asides for question in QUESTIONS)
    return entry.takes_points and not is_aside


def takes_percentile(name: str, state: RunsState) -> bool:
    """Return whether the percentile makes a difference to a figure."""
    if name == CUSTOM:
        return LATENCY in (state.x_axis, state.y)
    return "percentile" in CATALOGUE[name].choices


def draw(chosen: Selection, name: str) -> go.Figure:
    """Draw the figure of `recipe` from cached tables. Its markers have the ids of their rows.

    Raises ResultsError, or InputError if the reader's choices do not fit the figure.
    """
    entry = CATALOGUE[name]
    options = _options(chosen, name)
    measure = {"x": options.pop("x")} if options.get("x") in METRICS else {}
    view = View.taken_from(options)
    options |= measure
    context = chosen.results.context(chosen.folders)
    points = chosen.points if _needs_run_ids(chosen, name) else chosen.all_points
    if not entry.takes_points:
        runs = _runs_of(chosen, points)
        named = runs.set_axis(runs["folder"] + "/" + runs["run_id"])
        sweep = Sweep(named.drop(columns=["folder", "point"]), context, chosen.path)
        return entry.draw_all(sweep, view, **options)
    if "p99_ms_max" in entry.options:
        options["p99_ms_max"] = context.suite.p99_ms_max
    shown = points if entry.takes_view else chosen.points
    return entry.draw_tables([shown], context, view, options)


def recipe(chosen: Selection, name: str) -> Recipe:
    """Return the recipe that draws the same figure from the files."""
    run_ids = {}
    if _needs_run_ids(chosen, name):
        runs = _runs_of(chosen, chosen.points)
        for folder, path in chosen.folders.items():
            run_ids[path] = runs.loc[runs["folder"] == folder, "run_id"].tolist()
    return Recipe(list(chosen.folders.values()), name, _options(chosen, name), run_ids)


def code(chosen: Selection, name: str) -> str:
    """Return a complete Python program that draws the same figure from the files."""
    made = recipe(chosen, name)
    labels = short_names(folder_names(made.folders)).values() if len(made.folders) > 1 else [""]
    folders = dict(zip(made.folders, labels, strict=True))
    return figure_code(folders, name, made.run_ids, **made.options)


def _needs_run_ids(chosen: Selection, name: str) -> bool:
    """Return whether a figure needs explicit run ids instead of a `where` filter."""
    return not (chosen.is_by_settings and can_draw(name, chosen.all_points))


def _runs_of(chosen: Selection, points: pd.DataFrame) -> pd.DataFrame:
    """Return the runs of some points. Selecting all also includes points that always failed."""
    runs = chosen.results.runs(chosen.folders)
    return runs if points is chosen.all_points else runs[runs["point"].isin(points.index)]


def _options(chosen: Selection, name: str) -> dict[str, Any]:
    """Return the reader's choices that apply to a figure, as `Results.figure` takes them."""
    state = chosen.state
    options: dict[str, Any] = {}
    if name == CUSTOM:
        options["y"] = state.y
    choices = CATALOGUE[name].choices
    x = state.x_axis if name == CUSTOM or state.x_axis not in METRICS else ""
    places: dict[str, str] = {}
    for place, key in {"x": x, "columns": state.columns, "rows": state.rows}.items():
        if key and place in choices and key not in places.values():
            places[place] = key
    options |= places
    for option, scale in {"log_x": state.x_scale, "log_y": state.y_scale}.items():
        if scale and option in choices:
            options[option] = scale == LOGARITHMIC
    if state.percentile and takes_percentile(name, state):
        options["percentile"] = state.percentile
    if chosen.where:
        options["where"] = chosen.where
    return options
