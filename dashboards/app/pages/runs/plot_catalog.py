"""Offers the figures of the catalogue for the chosen points, each with its Python code."""

import inspect
import math
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.app.pages.runs.metrics import SETTINGS, axis_of
from dashboards.app.pages.runs.url_state import KEYS, PROTOCOL, RunsState, usual_x
from dashboards.app.result_index import ResultIndex
from dashboards.findings import accepted_p99_ms
from dashboards.plots.catalogue import CATALOGUE, Entry, Role, current_name
from dashboards.plots.curves import rows_of, varies, varying_settings
from dashboards.plots.scatter import Axis, label_by_folder, scatter_plot
from dashboards.style import theme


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
    along = _along(chosen) if figure == CUSTOM else CATALOGUE[figure].along
    keys = [key for key in varying_settings(points, KEYS) if key not in {PROTOCOL, along}]
    settings = rows_of(points, keys)
    lines = {*zip(points[PROTOCOL], settings, strict=True)}
    if len(lines) <= LINES_MAX or not along:
        return chosen, ""
    kept = [*dict.fromkeys(settings)][: max(1, LINES_MAX // points[PROTOCOL].nunique())]
    drawn = sum(each in kept for _, each in lines)
    hint = f"{drawn} of {len(lines)} lines are drawn. Filter or tick rows to choose which."
    return replace(chosen, points=points[[each in kept for each in settings]]), hint


class PlotType(NamedTuple):
    """A kind of figure, the points that it suits, and the Python code that draws it."""

    title: str
    description: str
    can_draw: Callable[[pd.DataFrame], bool]
    """Returns whether the figure suits these points. There is at least one."""
    draw: Callable[[Selection], go.Figure]
    code: Callable[[Selection], list[str]]


def select_plot(state: RunsState, points: pd.DataFrame) -> str:
    """Return the name of the chosen figure or, if it cannot be drawn, of a suitable one."""
    wanted = (current_name(state.figure, [CUSTOM]), *_DEFAULTS, CUSTOM)
    return next(each for each in wanted if each in PLOT_TYPES and PLOT_TYPES[each].can_draw(points))


def code(chosen: Selection, plot: PlotType) -> str:
    """Return a complete Python program that draws the same figure from the files."""
    return "\n".join([*plot.code(chosen), "figure.show()", ""])


def missing(chosen: Selection) -> list[str]:
    """Return what a figure with custom axes cannot show, and why."""
    return [words for axis in _axes(chosen) for words in axis.missing(chosen.points)]


# --- Custom axes --------------------------------------------------------------------------------


def _draw_custom(chosen: Selection) -> go.Figure:
    x, y = _axes(chosen)
    return scatter_plot(chosen.points, x, y, along=_along(chosen), facet=chosen.state.facet)


def _axes(chosen: Selection) -> tuple[Axis, Axis]:
    x, percentile = chosen.state.x or usual_x(chosen.points), chosen.state.percentile
    return axis_of(x, percentile), axis_of(chosen.state.y, percentile)


def _along(chosen: Selection) -> str:
    x = chosen.state.x
    return x if x in SETTINGS else usual_x(chosen.points)


def _custom_code(chosen: Selection) -> list[str]:
    x, y = _axes(chosen)
    return [
        *_points_code(chosen, "Axis, label_by_folder, scatter_plot"),
        "figure = scatter_plot(",
        "    points,",
        f"    x={x!r},",
        f"    y={y!r},",
        f"    along={_along(chosen)!r},",
        f"    facet={chosen.state.facet!r},",
        ")",
    ]


# --- Figures of the catalogue -------------------------------------------------------------------


def _takes_points(entry: Entry) -> bool:
    return "points" in inspect.signature(entry.plot).parameters


def _of_points(entry: Entry) -> PlotType:
    """Return a figure that needs only the points, which may be of several folders."""
    plot = entry.plot

    def code_lines(chosen: Selection) -> list[str]:
        options = "".join(f", {key}={value!r}" for key, value in _options(chosen, plot).items())
        call = f"figure = {plot.__name__}(points{options})"
        return [*_points_code(chosen, "label_by_folder", plot), call]

    def draw(chosen: Selection) -> go.Figure:
        return plot(chosen.points, **_options(chosen, plot))

    return PlotType(plot.title, plot.description, entry.suits, draw, code_lines)


def _options(chosen: Selection, plot: theme.Plot[...]) -> dict[str, str | float]:
    """Return the chosen percentile and the latency bound of `tune`, if the figure takes them."""
    parameters = inspect.signature(plot).parameters
    options: dict[str, str | float] = {"percentile": chosen.state.percentile}
    is_bounded = "p99_ms_max" in parameters and not varies(chosen.points["folder"])
    if is_bounded and math.isfinite(bound_ms := accepted_p99_ms(chosen.path)):
        options["p99_ms_max"] = bound_ms
    return {key: value for key, value in options.items() if key in parameters}


def _of_runs(entry: Entry) -> PlotType:
    """Return a figure that needs other tables than the points. It suits only one folder."""

    def code_lines(chosen: Selection) -> list[str]:
        return [
            "from pathlib import Path",
            "",
            "import paxoscope",
            "from dashboards.plots.catalogue import CATALOGUE",
            "",
            f"folder = Path({str(chosen.path.absolute())!r})",
            "runs = paxoscope.runs(folder)",
            *_filter_code(chosen),
            f"figure = CATALOGUE[{entry.plot.__name__!r}].draw(folder, runs)",
        ]

    return PlotType(
        entry.plot.title,
        entry.plot.description,
        lambda points: not varies(points["folder"]) and entry.suits(points),
        lambda chosen: entry.draw(chosen.path, chosen.runs),
        code_lines,
    )


CUSTOM = "custom"
"""The name of the figure with custom axes."""

PLOT_TYPES: Mapping[str, PlotType] = {
    **{
        name: _of_points(entry) if _takes_points(entry) else _of_runs(entry)
        for name, entry in CATALOGUE.items()
    },
    CUSTOM: PlotType(
        scatter_plot.title, scatter_plot.description, lambda _: True, _draw_custom, _custom_code
    ),
}
"""All figures, by name."""

_DEFAULTS = [
    name
    for name, entry in CATALOGUE.items()
    if entry.role is Role.MAIN or (entry.role is not Role.ASPECT and _takes_points(entry))
]
"""The figures that give an overview. The first that can be drawn is shown."""


# --- Code that reads the data -------------------------------------------------------------------


def _import_of(plot: theme.Plot[...]) -> str:
    return f"from {plot.__module__} import {plot.__name__}"


def _points_code(chosen: Selection, from_scatter: str, *plots: theme.Plot[...]) -> Iterator[str]:
    yield from (
        "from pathlib import Path",
        "",
        "import pandas as pd",
        "",
        "import paxoscope",
        *sorted([f"from dashboards.plots.scatter import {from_scatter}", *map(_import_of, plots)]),
        "from experiments.results import statistics",
        "",
        f"root = Path({str(chosen.results.root.absolute())!r})",
        f"folders = {list(chosen.state.folders)!r}",
        "parts = []",
        "for each in folders:",
        "    runs = paxoscope.runs(root / each)",
        *(f"    {line}" for line in _filter_code(chosen)),
        "    parts.append(statistics.aggregate_repeats(runs).assign(folder=each))",
        "points = label_by_folder(pd.concat(parts, ignore_index=True))",
    )


def _filter_code(chosen: Selection) -> Iterator[str]:
    """Yield the line that selects the runs of the chosen points, unless all are chosen."""
    every = chosen.results.points(chosen.state.folders)
    if len(chosen.points) < len(every):
        runs = chosen.results.runs(chosen.state.folders)
        run_ids = runs.loc[runs["point"].isin(chosen.points.index), "run_id"].tolist()
        yield f'runs = runs[runs["run_id"].isin({run_ids!r})]'
