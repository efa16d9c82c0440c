"""Finds the figures that can be drawn from a result folder, and draws one by its name."""

from pathlib import Path

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures import headline
from dashboards.figures.catalogue import CATALOGUE, entry_of
from dashboards.figures.compared_pair import largest_speedup
from dashboards.figures.drawing.curves import has_latency
from dashboards.figures.drawing.view import View
from dashboards.figures.host_load import host_usage
from dashboards.figures.latency import latency_by_throughput
from dashboards.figures.ratio_maps import gain_map
from dashboards.figures.selection.choices import card_figures, first_figures
from dashboards.figures.selection.questions import LATENCY_CURVES, of_report
from dashboards.figures.style import theme
from experiments.analysis import OperatingPoint, Sweep, aggregate_repeats
from experiments.errors import InputError
from experiments.schema import is_valid
from experiments.storage import read_runs
from experiments.suite import one_of

BY_NAME_ONLY = (
    "custom",
    "request_cost",
    "latency_at_rate",
    "gain_map",
    "price_map",
    "latency_under_load",
    "run_over_time",
    "latency_distribution",
    "service_by_host",
)
"""Figures that `figure` draws on request, even if `names` leaves them out."""


def names(folder: Path, runs: pd.DataFrame | None = None) -> list[str]:
    """Return the names of the figures that apply to a result folder, or some of its runs.

    The figures of the first screen come first, and then the others of the report. The list is
    empty if no run is valid. Raises ResultsError if the runs cannot be read.
    """
    if runs is None:
        runs = read_runs(folder)
    points = aggregate_repeats(runs)
    if points.empty:
        return []
    sweep = Sweep(runs, folder, points)
    plots = []
    if len(sweep.points):
        table = sweep.table()
        plots = [each.plot for each in first_figures(sweep, table)]
        plots += [headline.throughput, headline.latency]
        plots += [host_usage] if largest_speedup(table) else []
    plots += of_report(points, sweep.p99_ms_max)
    if len(sweep.points):
        if has_latency(sweep.points) and any(row.loads for row in sweep.table().folded):
            plots.append(latency_by_throughput)
        plots += [each.plot for each in card_figures(sweep)]
    plots += [entry.plot for entry in CATALOGUE.values() if entry.applies_to(points)]
    return list(dict.fromkeys(plot.__name__ for plot in plots))


def figure(
    folder: Path,
    name: str = "",
    runs: pd.DataFrame | None = None,
    view: View | None = None,
    **options: object,
) -> go.Figure:
    """Draw a figure of a result folder, or of some of its runs; by default the first of `names`.

    Without a `view`, its fields can be among the `options`, like an `OperatingPoint`'s. Raises
    InputError if they or the figure do not apply, or ResultsError if a table cannot be read.
    """
    if runs is None:
        runs = read_runs(folder)
    runs = Sweep(runs, folder).at(OperatingPoint.taken_from(options)).all_runs
    entry = CATALOGUE[_checked_name(folder, name, runs)]
    if not name and entry.plot is gain_map and (view or options.keys() - entry.options):
        entry = entry_of(headline.throughput)  # A map has no panels or scales to choose.
    name = entry.plot.__name__
    if view is None:
        # The option `x` of the figure with custom axes may also be a measure.
        own = {"x": options.pop("x")} if "x" in options and "x" in entry.options else {}
        view = View.taken_from(options)
        options |= own
    for key in options:
        if key not in entry.options:
            known = dict.fromkeys([*entry.options, *entry.choices, "where"])
            raise InputError(f"figure {name!r}: option {key!r}: {one_of(key, known)}")
    return entry.draw(folder, runs, view, **options)


def draw(plot: theme.FigureType[...], folder: Path, runs: pd.DataFrame) -> go.Figure:
    """Draw a figure from some runs of a result folder. Raises as `figure` does."""
    return entry_of(plot).draw(folder, runs)


def _checked_name(folder: Path, name: str, runs: pd.DataFrame) -> str:
    """Return a figure's name, by default the first. Raise InputError if it does not apply."""
    if not is_valid(runs).any():
        raise InputError(f"{folder}: no run is valid, so there is nothing to draw")
    if name in BY_NAME_ONLY:
        return name
    points = aggregate_repeats(runs)
    if name in CATALOGUE and CATALOGUE[name].applies_to(points):
        return name  # This avoids computing the comparison table.
    suitable = names(folder, runs)
    name = name or suitable[0]
    # Empty figures are not offered, but a program that names one still gets it.
    is_empty = not has_latency(points) and name in (plot.__name__ for plot in LATENCY_CURVES)
    if name not in suitable and not is_empty:
        raise InputError(f"{folder}: figure {name!r}: {one_of(name, suitable)}")
    return name
