"""The catalogue of all figures of a result folder: which tables each reads, and what it shows.

Reports, papers, the dashboard and the reproduction all take their figures from here. A figure is
named after its function. To add a figure, write the function and add a `CatalogueFigure` to
`_ENTRIES`. Reports show it once `dashboards.figures.selection.questions` also lists it.

The manual lets users call these functions with bare tables, so their `context` has a default.
The functions that they call have none, and `CatalogueFigure.draw_tables` always passes it.
"""

import inspect
import math
from annotationlib import Format
from collections.abc import Callable, Collection, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures import headline, latency, model_validation, open_loop, throughput, tuning
from dashboards.figures.breakdown import latency_breakdown, traced_runs
from dashboards.figures.compared_pair import largest_speedup
from dashboards.figures.designs import designs
from dashboards.figures.distribution import latency_cdf, latency_distribution
from dashboards.figures.drawing.curves import at_lowest_load
from dashboards.figures.drawing.grid import facts_of, with_printed_values
from dashboards.figures.drawing.layout import AUTOMATIC, View, offered_values
from dashboards.figures.host_load import compared_settings, host_usage, read_load
from dashboards.figures.host_service import service_by_host
from dashboards.figures.host_usage import usage_of_hosts
from dashboards.figures.latency_under_load import latency_under_load
from dashboards.figures.offloading import has_offloading, has_speedups, relief
from dashboards.figures.placement import placement, read_shown_run, shown_run
from dashboards.figures.ratio_maps import gain_map, price_map
from dashboards.figures.scatter import custom
from dashboards.figures.style import theme
from dashboards.figures.time_series.events import has_faults, select_runs
from dashboards.figures.time_series.faults import has_any_fault, runs_with_faults
from dashboards.figures.time_series.partitions import costs_of_broken_links
from dashboards.figures.time_series.run import run_over_time
from dashboards.figures.time_series.side_by_side import faults_over_time
from dashboards.figures.transport_cost import cost_per_curve, transport_costs
from experiments.analysis import WARNINGS, Sweep, SweepContext, read_regions
from experiments.errors import InputError
from experiments.schema import SuiteOrder, has_rates, is_valid
from experiments.storage import measurements_of
from experiments.suite import FIGURES as OF_REPRODUCTION
from experiments.text import setting_phrase

Read = Callable[[Sweep], Sequence[Any]]
"""Returns the arguments of a figure, from a sweep that has a folder."""

_PANELS = ("rows", "columns")
_BARS = ("x", *_PANELS, "log_y")
_LINES = (*_BARS, "log_x")
_LATENCY_LINES = (*_LINES, "percentile")
"""The fields of a `View` that each kind of figure follows."""


def _read_points(sweep: Sweep) -> Sequence[Any]:
    return [sweep.all_points]


def _all_runs(runs: pd.DataFrame) -> pd.DataFrame:
    return runs


class CatalogueFigure(NamedTuple):
    """A figure, and what is needed to choose, draw and describe it."""

    plot: theme.FigureType[...]
    read: Read = _read_points
    shown: Callable[[pd.DataFrame], pd.DataFrame] = _all_runs
    """Selects the valid runs that the figure shows."""
    is_at_lowest_load: bool = False
    """Whether it shows only the lowest load of these runs."""
    options: Sequence[str] = ()
    """The names of its optional arguments."""
    applies_to_suite: theme.AppliesTo | None = None
    """For a figure that only the reproduction can use: the test that replaces `plot.applies_to`."""
    also_applies_to: theme.AppliesTo | None = None
    """Further points for which a user can choose the figure, although reports do not."""

    applies_to_filtered: theme.AppliesTo | None = None
    """A weaker test than `applies_to`, for the points that a filter leaves."""
    follows: Sequence[str] = _LINES
    """The fields of a view that change the figure, beside `where`, if it `takes_view`."""
    follows_table: bool = False
    """Whether it always shows only what counts in the comparison table."""

    def shown_runs(self, runs: pd.DataFrame, context: SweepContext) -> pd.DataFrame:
        """Return the valid runs that the figure shows. Its caption describes only these."""
        shown = self.shown(runs)
        return at_lowest_load(shown, context) if self.is_at_lowest_load else shown

    def applies_to(self, points: pd.DataFrame) -> bool:
        """Return whether the figure applies to a table of points, which must not be empty."""
        return self.applies_unasked(points) or bool(
            self.also_applies_to and self.also_applies_to(points)
        )

    def applies_unasked(self, points: pd.DataFrame) -> bool:
        """Return whether the figure may be shown to a user who has not chosen it."""
        return (self.applies_to_suite or self.plot.applies_to)(points)

    @property
    def choices(self) -> Sequence[str]:
        """The fields of a view that a user can choose, beside `where`."""
        return self.follows if self.takes_view else ()

    @property
    def takes_points(self) -> bool:
        """Whether it needs only the points table."""
        return self.read is _read_points

    @property
    def takes_view(self) -> bool:
        """Whether it has a `Layout`. Otherwise a view can only filter its runs."""
        return "view" in self._parameters

    @property
    def _parameters(self) -> Collection[str]:
        return inspect.signature(self.plot, annotation_format=Format.STRING).parameters

    def draw_sweep(self, sweep: Sweep, view: View = AUTOMATIC, **options: object) -> go.Figure:
        """Draw the figure from a sweep's counted runs, without recomputing its points.

        So a marker carries its index in the sweep's points, or its run id. Raises like `draw_all`.
        """
        if self.follows_table:
            tables = self.read(sweep)
        elif self.takes_points and sweep.p99_ms_max == math.inf:  # A bound drops points.
            tables = [sweep.points.drop(columns=WARNINGS)]
        else:
            runs = sweep.figure_runs
            if sweep.runs is not sweep.all_runs:
                runs = runs[runs["run_id"].isin(sweep.runs["run_id"])]
            by_id = sweep.narrowed(runs.set_axis(runs["run_id"].tolist()))
            return self.draw_all(by_id, view, **options)
        return self.draw_tables(tables, sweep.context, view, options)

    def draw_all(self, sweep: Sweep, view: View = AUTOMATIC, **options: object) -> go.Figure:
        """Draw the figure from all runs of a sweep, unless it `follows_table`.

        Raises ResultsError for unreadable tables, and InputError if the view does not fit.
        """
        if "p99_ms_max" in self.options:  # By default, use the latency bound of these results.
            options.setdefault("p99_ms_max", sweep.p99_ms_max)
        name = self.plot.__name__
        for key in _LATENCY_LINES:
            if key not in self.choices and getattr(view, key) != getattr(AUTOMATIC, key):
                advice = f"its options are {', '.join([*self.choices, 'where'])}"
                raise InputError(f"figure {name!r}: {key} is not supported; {advice}")
        if not view.where or (self.takes_view and (self.takes_points or self.follows_table)):
            return self.draw_tables(self.read(sweep), sweep.context, view, options)
        runs = sweep.figure_runs
        shown = runs[view.is_shown(runs)]
        if not is_valid(shown).any():
            raise InputError(f"figure {name!r}: the where filter matches no valid run")
        applies_to = self.applies_to_filtered or self.applies_to
        narrowed = sweep.narrowed(shown)
        if not applies_to(narrowed.all_points) and applies_to(sweep.all_points):
            advice = "widen the filter, or choose another figure"
            raise InputError(
                f"figure {name!r}: the where filter matches no run that it can show; {advice}"
            )
        figure = self.draw_tables(self.read(narrowed), sweep.context, view, options)
        return _with_filter(figure, view, runs, shown, sweep.context.suite.order)

    def draw_tables(
        self,
        tables: Sequence[Any],
        context: SweepContext,
        view: View,
        options: Mapping[str, object],
    ) -> go.Figure:
        """Call `plot` with what `read` has returned, and the context and view if it takes them."""
        offered = {"context": context, "view": view}
        taken = {name: offered[name] for name in offered.keys() & self._parameters}
        return self.plot(*tables, **taken, **options)


def _with_filter(
    figure: go.Figure, view: View, runs: pd.DataFrame, shown: pd.DataFrame, order: SuiteOrder
) -> go.Figure:
    """Print the filter on a figure drawn from the `shown` runs, or list alternative values."""
    facts = facts_of(figure)
    if "printed" in facts:
        offers = [
            each | {"values": offered_values(runs, each["setting"], order)}
            for each in facts["printed"]
        ]
        return figure.update_layout(meta={**facts, "printed": offers})
    phrases = (
        " or ".join(
            setting_phrase(key, value, runs["service"])
            for value in offered_values(shown, key, order)
        )
        for key in view.where
    )
    return with_printed_values(figure, "; ".join(phrases))


def entry_of(plot: theme.FigureType[...]) -> CatalogueFigure:
    """Return the entry of a figure. One that is not in the catalogue is drawn from points."""
    for entry in CATALOGUE.values():
        if entry.plot is plot:
            return entry
    return CatalogueFigure(plot)


def _reproduction_entry(
    plot: theme.FigureType[...], follows: Sequence[str] = _LINES
) -> CatalogueFigure:
    """Return the entry of a figure that applies only to its own reproduction suites."""
    own_suites = set(OF_REPRODUCTION[plot.__name__].suites)

    def applies_to(points: pd.DataFrame) -> bool:
        suites = set(points["suite"])
        suite_count = len(suites)
        # The dashboard can combine folders. Two with the same suite would give duplicate points.
        has_one_folder_per_suite = (
            "folder" not in points or points["folder"].nunique() == suite_count
        )
        return suites <= own_suites and has_one_folder_per_suite

    return CatalogueFigure(plot, applies_to_suite=applies_to, follows=follows)


# --- What a figure reads ------------------------------------------------------------------------


def _reader_of_runs(select: Callable[[pd.DataFrame], pd.DataFrame], *names: str) -> Read:
    """Return a reader of the valid runs that `select` chooses, and of their tables `names`."""

    def read(sweep: Sweep) -> Sequence[Any]:
        chosen = select(_valid_runs(sweep))
        return [chosen, *_read_tables(sweep, chosen, names)]

    return read


def _lazy_reader(select: Callable[[pd.DataFrame], pd.DataFrame], name: str) -> Read:
    """Like `_reader_of_runs`, for a figure that reads the table only for the runs that it shows."""
    return lambda sweep: [select(_valid_runs(sweep)), sweep.stored(name)]


def _valid_runs(sweep: Sweep) -> pd.DataFrame:
    return sweep.figure_runs[is_valid(sweep.figure_runs)]


def _reader_of_first_run(*names: str) -> Read:
    """Return a reader of the row of the first run, and of its tables `names`."""

    def read(sweep: Sweep) -> Sequence[Any]:
        return [sweep.all_runs.iloc[0], *_read_tables(sweep, sweep.all_runs.head(1), names)]

    return read


def _read_tables(sweep: Sweep, runs: pd.DataFrame, names: Sequence[str]) -> list[pd.DataFrame]:
    return [measurements_of(name, _folder_of(sweep), runs) for name in names]


def _folder_of(sweep: Sweep) -> Path:
    assert sweep.folder is not None
    return sweep.folder


def _with_faults(runs: pd.DataFrame) -> pd.DataFrame:
    return runs[has_faults(runs)]


def _open_loop_runs(runs: pd.DataFrame) -> pd.DataFrame:
    return runs[runs["arrival_rate_rps"] > 0]


def _worst_runs(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the repeat with the most downtime for each point with faults."""
    worst_ids = [run.row["run_id"] for run in select_runs(runs)]
    return runs[runs["run_id"].isin(worst_ids)]


def _read_trials(sweep: Sweep) -> Sequence[Any]:
    """Return the runs with faults, including those that failed."""
    return [_with_faults(sweep.figure_runs)]


def _of_throughput(sweep: Sweep) -> Sequence[Any]:
    return [None, sweep.points]


def _of_host_load(sweep: Sweep) -> Sequence[Any]:
    comparison = largest_speedup(sweep.table())
    if comparison is None or sweep.folder is None:
        raise InputError("figure 'host_usage': needs two protocols with equal settings")
    load = read_load(sweep.folder, sweep.runs, comparison)
    return [load, compared_settings(comparison, sweep.points, sweep.context)]


def _sweep_figure(plot: theme.FigureType[...], of_sweep: Read, **further: Any) -> CatalogueFigure:
    """Return the entry of a figure that shows only what counts in the comparison table."""

    def read(sweep: Sweep) -> Sequence[Any]:
        if sweep.points.empty:
            raise InputError(f"figure {plot.__name__!r}: no point meets the latency target")
        return of_sweep(sweep)

    return CatalogueFigure(plot, read, follows_table=True, **further)


def _headline_entry(plot: theme.FigureType[...], of_sweep: Read, *options: str) -> CatalogueFigure:
    """Return the entry of a first-screen figure. At least its hover labels show a percentile."""
    return _sweep_figure(plot, of_sweep, options=("subject", *options), follows=_LATENCY_LINES)


def _read_by_region(sweep: Sweep) -> Sequence[Any]:
    """Read the latency by region, which is the only argument of the figures of regions."""
    runs = sweep.figure_runs
    if has_rates(runs):
        runs = at_lowest_load(runs, sweep.context)
    return [read_regions(_folder_of(sweep), runs)]


def _read_transport_costs(sweep: Sweep) -> Sequence[Any]:
    valid = _valid_runs(sweep)
    return [cost_per_curve(valid, *_read_tables(sweep, valid, ["counters"]))]


def _read_placement(sweep: Sweep) -> Sequence[Any]:
    return read_shown_run(_folder_of(sweep), sweep.all_runs, sweep.context)


# --- The figures --------------------------------------------------------------------------------


_ENTRIES = (
    # The first screen of a folder chooses among these, so `applies_to` is always False.
    _headline_entry(headline.throughput, _of_throughput),
    _headline_entry(headline.latency, lambda sweep: [sweep.points_by_region]),
    _headline_entry(headline.latency_at_rate, lambda sweep: [sweep.points], "measure"),
    _headline_entry(headline.longest_wait, lambda sweep: [sweep.points]),
    _headline_entry(headline.request_cost, lambda sweep: [sweep.points], "measure"),
    _sweep_figure(gain_map, lambda sweep: [sweep.points], options=("subject",)),
    _sweep_figure(price_map, lambda sweep: [sweep.points], options=("subject",)),
    CatalogueFigure(
        faults_over_time,
        read=_reader_of_runs(_worst_runs, "timeline", "latency", "events"),
        shown=_with_faults,
        applies_to_filtered=has_any_fault,
        follows=("columns",),
    ),
    _sweep_figure(host_usage, _of_host_load),
    _reproduction_entry(tuning.throughput_by_batch_and_window),
    _reproduction_entry(tuning.ablation, _BARS),
    _reproduction_entry(latency.latency_without_load, _BARS),
    _reproduction_entry(model_validation.calibration),
    CatalogueFigure(designs),
    CatalogueFigure(
        latency.waits_after_faults,
        read=_read_trials,
        shown=_with_faults,
        applies_to_filtered=has_any_fault,
        follows=(*_PANELS, "log_x"),
    ),
    CatalogueFigure(
        costs_of_broken_links,
        read=_reader_of_runs(_with_faults, "timeline", "events"),
        applies_to_filtered=has_any_fault,
        follows=_BARS,
    ),
    CatalogueFigure(
        runs_with_faults,
        read=_reader_of_runs(_worst_runs, "timeline", "latency", "events"),
        shown=_with_faults,
        follows=_PANELS,
    ),
    CatalogueFigure(
        latency.latency_by_region,
        read=_read_by_region,
        also_applies_to=latency.are_in_regions,
        follows=(*_PANELS, "log_y"),
    ),
    CatalogueFigure(
        latency.latency_map, read=_read_by_region, shown=latency.with_most_hosts, follows=()
    ),
    CatalogueFigure(transport_costs, read=_read_transport_costs),
    CatalogueFigure(model_validation.capacity_and_throughput),
    CatalogueFigure(relief, also_applies_to=has_offloading, applies_to_filtered=has_speedups),
    CatalogueFigure(throughput.landscape),
    CatalogueFigure(throughput.throughput_by_workload, follows=_BARS),
    CatalogueFigure(tuning.readers, follows=_BARS),
    CatalogueFigure(
        tuning.reads_and_writes, shown=tuning.with_reads, is_at_lowest_load=True, follows=_BARS
    ),
    CatalogueFigure(open_loop.latency_at_equal_load, shown=_open_loop_runs),
    CatalogueFigure(latency.delays, follows=_BARS),
    CatalogueFigure(throughput.throughput_by_clients),
    CatalogueFigure(latency.latency_by_clients, follows=_LATENCY_LINES),
    CatalogueFigure(latency.latency_by_throughput, options=("percentile",), follows=_LATENCY_LINES),
    CatalogueFigure(throughput.throughput_by_replicas),
    CatalogueFigure(throughput.throughput_by_request_size),
    CatalogueFigure(
        tuning.best_settings,
        options=("p99_ms_max",),
        also_applies_to=tuning.has_many_points,
        follows=(*_PANELS, "log_x", "log_y"),
    ),
    CatalogueFigure(
        latency_breakdown,
        read=_lazy_reader(traced_runs, "phases"),
        shown=traced_runs,
        options=("requests", "by_host"),
        follows=_PANELS,
    ),
    CatalogueFigure(
        usage_of_hosts,
        read=_lazy_reader(_all_runs, "counters"),
        options=("scale",),
        follows=_PANELS,
    ),
    CatalogueFigure(
        service_by_host,
        read=_lazy_reader(_all_runs, "counters"),
        follows=_PANELS,
    ),
    CatalogueFigure(
        latency_cdf, read=_reader_of_runs(_all_runs, "timeline", "latency"), follows=_PANELS
    ),
    CatalogueFigure(placement, read=_read_placement, shown=shown_run),
    # These apply to no points by default. A page or a user asks for them by name.
    CatalogueFigure(custom, options=("x", "y", "percentile", "facet"), follows=_LATENCY_LINES),
    CatalogueFigure(
        latency_under_load,
        read=_reader_of_runs(_all_runs, "latency"),
        options=("percentile",),
        follows=_LATENCY_LINES,
    ),
    CatalogueFigure(
        run_over_time, read=_reader_of_first_run("timeline", "latency", "counters", "events")
    ),
    CatalogueFigure(latency_distribution, read=_reader_of_first_run("latency", "timeline")),
)

CATALOGUE: Mapping[str, CatalogueFigure] = {entry.plot.__name__: entry for entry in _ENTRIES}
"""All figures by name, from the most specific to the most general."""
