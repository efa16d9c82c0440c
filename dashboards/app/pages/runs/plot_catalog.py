"""Offers the figures of the catalogue for the chosen points, each with its Python code."""

import math
from collections.abc import Collection
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.app.export import figure_code
from dashboards.app.pages.runs.url_state import PROTOCOL, RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.findings import accepted_p99_ms
from dashboards.findings.questions import QUESTIONS
from dashboards.plots.catalogue import CATALOGUE, current_name
from dashboards.plots.curves import KEYS, rows_of, varies, varying_settings
from dashboards.plots.scatter import NUMBERS, axis_of, label_by_folder, short_names, usual_x

CUSTOM = "custom"
"""The name of the figure with custom axes."""


@dataclass(frozen=True)
class Selection:
    """The points to draw, and the choices of the reader."""

    results: ResultIndex
    state: RunsState
    points: pd.DataFrame
    """Labelled with their folders if there are several. See `scatter.label_by_folder`."""

    @classmethod
    def of(cls, results: ResultIndex, state: RunsState, shown: Collection[str]) -> "Selection":
        """Return the points of the chosen folders whose ids are in `shown`."""
        points = results.points(state.folders)
        points = points[points.index.isin(shown)]
        return cls(results, state, label_by_folder(points) if len(points) else points)

    @property
    def runs(self) -> pd.DataFrame:
        """The runs of these points in the first of their folders. The index is `folder/run_id`."""
        runs = self.results.runs(self.points["folder"].unique()[:1])
        runs = runs[runs["point"].isin(self.points.index)]
        names = runs["folder"] + "/" + runs["run_id"]
        return runs.set_axis(names).drop(columns=["folder", "point"])

    @property
    def path(self) -> Path:
        """The folder of `runs`."""
        return self.results.path(self.points["folder"].iloc[0])


LINES_MAX = 6
"""Maximum number of lines in a figure. More are slow to draw and hard to read."""


def limit_lines(chosen: Selection, figure: str) -> tuple[Selection, str]:
    """Return the points of the first `LINES_MAX` lines of a figure, and a hint if there are more.

    A combination of settings keeps either all its protocols or none.
    """
    points = chosen.points
    along = CATALOGUE[figure].along
    if figure == CUSTOM:
        along = chosen.state.x if chosen.state.x in NUMBERS else usual_x(points)
    keys = [key for key in varying_settings(points, KEYS) if key not in {PROTOCOL, along}]
    settings = rows_of(points, keys)
    lines = {*zip(points[PROTOCOL], settings, strict=True)}
    if len(lines) <= LINES_MAX or not along:
        return chosen, ""
    kept = [*dict.fromkeys(settings)][: max(1, LINES_MAX // points[PROTOCOL].nunique())]
    drawn = sum(each in kept for _, each in lines)
    hint = f"{drawn} of {len(lines)} lines are drawn. Filter or tick rows to choose which."
    return replace(chosen, points=points[[each in kept for each in settings]]), hint


def can_draw(name: str, points: pd.DataFrame) -> bool:
    """Return whether a figure suits some points. Other tables can be read only from one folder."""
    entry = CATALOGUE[name]
    is_readable = entry.takes_points or not varies(points["folder"])
    return name == CUSTOM or (is_readable and entry.suits(points))


def select_plot(state: RunsState, points: pd.DataFrame) -> str:
    """Return the name of the chosen figure or, if it cannot be drawn, of a suitable one."""
    wanted = (current_name(state.figure, [CUSTOM]), *_OVERVIEWS)
    return next(each for each in wanted if each in CATALOGUE and can_draw(each, points))


def draw(chosen: Selection, name: str) -> go.Figure:
    """Draw a figure of the chosen points. Raises ResultsError."""
    entry, options = CATALOGUE[name], _options(chosen, name)
    if entry.takes_points:  # They are known already.
        return entry.plot(chosen.points, **options)
    return entry.draw(chosen.path, chosen.runs, **options)


def code(chosen: Selection, name: str) -> str:
    """Return a complete Python program that draws the same figure from the files."""
    results, names = chosen.results, chosen.points["folder"].unique().tolist()
    cases = short_names(names) if names[1:] else {names[0]: ""}
    runs = results.runs(names)
    is_chosen = runs["point"].isin(chosen.points.index)
    run_ids = () if is_chosen.all() else runs.loc[is_chosen, "run_id"].tolist()
    folders = {results.path(folder): case for folder, case in cases.items()}
    return figure_code(folders, name, run_ids, **_options(chosen, name))


def missing(chosen: Selection) -> list[str]:
    """Return what a figure with custom axes cannot show, and why."""
    state, points = chosen.state, chosen.points
    axes = (axis_of(key, state.percentile) for key in (state.x or usual_x(points), state.y))
    return [words for axis in axes for words in axis.missing(points)]


def _options(chosen: Selection, name: str) -> dict[str, Any]:
    """Return those choices of the reader, and the latency bound of `tune`, that a figure takes."""
    known = asdict(chosen.state)
    if not varies(chosen.points["folder"]) and (bound := accepted_p99_ms(chosen.path)) < math.inf:
        known["p99_ms_max"] = bound
    return {key: known[key] for key in CATALOGUE[name].options if key in known}


_OVERVIEWS = [
    name
    for name, entry in CATALOGUE.items()
    if any(entry.plot in each.figures for each in QUESTIONS)
    or (entry.takes_points and not any(entry.plot in each.asides for each in QUESTIONS))
]
"""The figures that give an overview. The first that can be drawn is shown, and `CUSTOM` can."""
