"""Finds the figures that can be drawn from a result folder, and draws one by its name."""

from collections.abc import Iterator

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
from experiments.analysis import OperatingPoint, Sweep
from experiments.errors import InputError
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
"""Figures that `figure_of` draws on request, even if `names_of` leaves them out."""


def names_of(sweep: Sweep) -> list[str]:
    """Return the names of the figures that apply to a sweep that has a folder.

    The figures of the first screen come first, and then the others of the report. The list is
    empty if no run is valid.
    """
    return list(dict.fromkeys(plot.__name__ for plot in _suitable(sweep)))


def figure_of(
    sweep: Sweep, name: str = "", view: View | None = None, /, **options: object
) -> go.Figure:
    """Draw a figure of a sweep that has a folder; by default the main one.

    Without a `view`, its fields can be among the `options`, like an `OperatingPoint`'s. Raises
    InputError if they or the figure do not apply, or ResultsError if a table cannot be read.
    """
    sweep = sweep.at(OperatingPoint.taken_from(options))
    entry = CATALOGUE[_checked_name(sweep, name)]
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
    return entry.draw_all(sweep, view, **options)


def _suitable(sweep: Sweep) -> Iterator[theme.FigureType[...]]:
    """Yield the figures of `names_of`, some repeatedly. The later ones take longer to decide."""
    points = sweep.all_points
    if points.empty:
        return
    if len(sweep.points):
        table = sweep.table()
        yield from (each.plot for each in first_figures(sweep, table))
        yield from (headline.throughput, headline.latency)
        if largest_speedup(table):
            yield host_usage
    yield from sweep.once(_of_report)
    if len(sweep.points):
        if has_latency(sweep.points) and any(row.loads for row in sweep.table().folded):
            yield latency_by_throughput
        yield from (each.plot for each in card_figures(sweep))
    yield from (entry.plot for entry in CATALOGUE.values() if entry.applies_to(points))


def _of_report(sweep: Sweep) -> list[theme.FigureType[...]]:
    return list(of_report(sweep.all_points, sweep.context))


def _checked_name(sweep: Sweep, name: str) -> str:
    """Return a figure's name, by default the first. Raise InputError if it does not apply."""
    points = sweep.all_points
    if points.empty:
        raise InputError(f"{sweep.folder}: no run is valid, so there is nothing to draw")
    if name in BY_NAME_ONLY or (name in CATALOGUE and CATALOGUE[name].applies_to(points)):
        return name  # This avoids computing the comparison table.
    for plot in _suitable(sweep):
        if name in ("", plot.__name__):
            return plot.__name__
    # Empty figures are not offered, but a program that names one still gets it.
    if has_latency(points) or name not in (plot.__name__ for plot in LATENCY_CURVES):
        raise InputError(f"{sweep.folder}: figure {name!r}: {one_of(name, names_of(sweep))}")
    return name
