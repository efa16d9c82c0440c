"""Chooses and draws the figure of the page "Runs", and writes Python code that draws the same.

`CATALOGUE` has all figures by name. They are drawn from a `Selection` of *points*, each of which is
one combination of settings with all runs that repeat it. The page calls `select_plot` to choose a
figure, `limit_lines` to keep it readable, and then `draw` and `code`.
"""

import math
from collections.abc import Collection
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.app.figure_code import figure_code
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
    along = CATALOGUE[figure].along  # The setting that varies along each line.
    if figure == CUSTOM:
        along = chosen.state.x if chosen.state.x in NUMBERS else usual_x(points)
    if not along:  # The figure has no lines.
        return chosen, ""
    # There is a line for each protocol and each combination of the other settings that vary.
    keys = [key for key in varying_settings(points, KEYS) if key not in {PROTOCOL, along}]
    combinations = rows_of(points, keys)
    lines = set(zip(points[PROTOCOL], combinations, strict=True))
    if len(lines) <= LINES_MAX:
        return chosen, ""
    combinations_max = max(1, LINES_MAX // points[PROTOCOL].nunique())
    drawn_combinations = list(dict.fromkeys(combinations))[:combinations_max]
    drawn_count = sum(combination in drawn_combinations for _protocol, combination in lines)
    hint = f"{drawn_count} of {len(lines)} lines are drawn. Filter or tick rows to choose which."
    is_drawn = [combination in drawn_combinations for combination in combinations]
    return replace(chosen, points=points[is_drawn]), hint


def can_draw(name: str, points: pd.DataFrame) -> bool:
    """Return whether a figure can be drawn from some points."""
    if name == CUSTOM:
        return True
    entry = CATALOGUE[name]
    if not entry.takes_points and varies(points["folder"]):
        return False  # It needs further tables, which can be read from only one folder.
    return entry.suits(points)


def select_plot(state: RunsState, points: pd.DataFrame) -> str:
    """Return the name of the chosen figure or, if it cannot be drawn, of a suitable one."""
    chosen = current_name(state.figure, [CUSTOM])
    if chosen in CATALOGUE and can_draw(chosen, points):
        return chosen
    # The search always ends, because `CUSTOM` is an overview.
    return next(name for name in CATALOGUE if _is_overview(name) and can_draw(name, points))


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


def draw(chosen: Selection, name: str) -> go.Figure:
    """Draw a figure of the chosen points. Raises ResultsError."""
    entry = CATALOGUE[name]
    options = _options(chosen, name)
    if entry.takes_points:  # This saves computing them from the runs again.
        return entry.plot(chosen.points, **options)
    return entry.draw(chosen.path, chosen.runs, **options)


def code(chosen: Selection, name: str) -> str:
    """Return a complete Python program that draws the same figure from the files."""
    results = chosen.results
    names = chosen.points["folder"].unique().tolist()
    labels = short_names(names) if len(names) > 1 else {names[0]: ""}
    runs = results.runs(names)
    is_chosen = runs["point"].isin(chosen.points.index)
    run_ids = () if is_chosen.all() else runs.loc[is_chosen, "run_id"].tolist()
    folders = {results.path(folder): label for folder, label in labels.items()}
    return figure_code(folders, name, run_ids, **_options(chosen, name))


def missing(chosen: Selection) -> list[str]:
    """Return what a figure with custom axes cannot show, and why."""
    state = chosen.state
    x_axis = axis_of(state.x or usual_x(chosen.points), state.percentile)
    y_axis = axis_of(state.y, state.percentile)
    return [*x_axis.missing(chosen.points), *y_axis.missing(chosen.points)]


def _options(chosen: Selection, name: str) -> dict[str, Any]:
    """Return the keyword arguments for a figure: those of its options whose values are known.

    Values come from the reader's choices. If `paxoscope tune` has written the folder, the highest
    p99 latency that it accepted is known, too.
    """
    known = asdict(chosen.state)
    if not varies(chosen.points["folder"]):
        bound_ms = accepted_p99_ms(chosen.path)
        if bound_ms < math.inf:
            known["p99_ms_max"] = bound_ms
    return {key: known[key] for key in CATALOGUE[name].options if key in known}
