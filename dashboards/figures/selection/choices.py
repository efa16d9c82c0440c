"""Chooses a sweep's first-screen and further figures for its page, report and paper."""

import math
from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any, NamedTuple

import plotly.graph_objects as go

from dashboards.figures import headline
from dashboards.figures.breakdown import has_breakdown, latency_breakdown
from dashboards.figures.catalogue import entry_of
from dashboards.figures.drawing.curves import has_curves_by_clients
from dashboards.figures.drawing.view import View
from dashboards.figures.failures import Failure, attempt
from dashboards.figures.host_usage import usage_of_hosts
from dashboards.figures.latency import latency_by_region, latency_by_throughput
from dashboards.figures.placement import placement, shown_run
from dashboards.figures.ratio_maps import gain_map, price_map
from dashboards.figures.selection.questions import BY_CLIENTS, of_report
from dashboards.figures.style import theme
from dashboards.figures.time_series.side_by_side import faults_over_time
from experiments.analysis import (
    REGION,
    ComparisonTable,
    OperatingPoint,
    Question,
    RatioMap,
    Sweep,
    aggregate_repeats,
    is_latency,
)
from experiments.schema import CHOSEN, DOWNTIME, THROUGHPUT
from experiments.suite import AUTO

CARDS = (latency_breakdown, usage_of_hosts)
"""The figures directly below the table, in order."""

_MAP_VALUES_MAX = 12
"""A setting with more values is easier to read along a line than in a map."""

_MAP_PROTOCOLS_MAX = 5
"""With more protocols, the panels of a map do not fit on a screen."""


class FigureChoice(NamedTuple):
    """A figure, and the arguments with which `Results.figure` draws it."""

    plot: theme.FigureType[...]
    options: Mapping[str, Any] = {}

    def with_options(self, **options: object) -> FigureChoice:
        """Return the same figure with further arguments."""
        return self._replace(options={**self.options, **options})

    def draw(self, sweep: Sweep) -> go.Figure | Failure:
        """Draw the figure from a sweep's counted runs. The sweep must have a folder."""
        return attempt(self.plot, partial(self._figure, sweep))

    def _figure(self, sweep: Sweep) -> go.Figure:
        options = dict(self.options)
        view, sweep = View.taken_from(options), sweep.at(OperatingPoint.taken_from(options))
        return entry_of(self.plot).draw_sweep(sweep, view, **options)


def leading_map(table: ComparisonTable) -> RatioMap | None:
    """Return the table's map, if the first screen shows it."""
    fits = all(len(table.values(key)) <= _MAP_VALUES_MAX for key in table.keys)
    return RatioMap.of(table) if fits and len(table.contenders) <= _MAP_PROTOCOLS_MAX else None


def first_figures(sweep: Sweep, table: ComparisonTable) -> list[FigureChoice]:
    """Return the two first-screen figures, the main measure's first."""
    main, beside = measure_figures(sweep, table.question)
    if ratio_map := leading_map(table):
        main = main._replace(plot=gain_map)
        if ratio_map.has_price:
            beside = beside._replace(plot=price_map)
    return [main, beside]


def measure_figures(sweep: Sweep, question: Question) -> list[FigureChoice]:
    """Return the figure of the main measure's absolute values, and the one that goes beside it."""
    is_usual = question.subject == sweep.table().question.subject
    options: dict[str, Any] = {} if is_usual else {"subject": question.subject}
    chosen = sweep.context.chosen_point
    options |= chosen.options if chosen else {}
    throughput = FigureChoice(headline.throughput, options)
    latency = FigureChoice(headline.latency, options)
    if _pools_regions(sweep, question):
        latency = latency.with_options(**sweep.context.operating_point(sweep.points).options)
    is_at_rate = (
        chosen
        and chosen.rate_rps
        and headline.has_whole_curves(sweep.points, question, sweep.context)
    )
    if is_at_rate and question.measure in headline.LATENCY_MEASURES:
        bars = FigureChoice(headline.latency_at_rate, {**options, "measure": question.measure})
        return [bars, latency]
    if question.measure == DOWNTIME:
        has_faults = sweep.points["faults"].any()
        beside = FigureChoice(faults_over_time) if has_faults else latency
        return [FigureChoice(headline.longest_wait, options), beside]
    if question.measure in headline.COSTS:
        cost = FigureChoice(headline.request_cost, {**options, "measure": question.measure})
        return [cost, latency if is_latency(question.measure) else throughput]
    return [latency, throughput] if is_latency(question.measure) else [throughput, latency]


def _pools_regions(sweep: Sweep, question: Question) -> bool:
    """Return whether the first screen has the curves of all regions together, as its table has."""
    has_curves = REGION in sweep.points_by_region and headline.has_whole_curves(
        sweep.points, question, sweep.context
    )
    return has_curves and question.measure == THROUGHPUT


def further_figures(
    sweep: Sweep, table: ComparisonTable, cell: Mapping[str, Any] | None = None
) -> list[FigureChoice]:
    """Return the figures below the table: the `CARDS` that apply, then the sweep's own figures.

    With the settings of a map's `cell`, the cards show only that cell.
    """
    left_out: set[object] = {*CARDS, latency_by_region, latency_by_throughput}
    plots = [plot for plot in sweep.once(_of_report) if plot not in left_out]
    if not set(plots).isdisjoint(BY_CLIENTS) and not _adds_curves_by_clients(sweep, table):
        plots = [plot for plot in plots if plot not in BY_CLIENTS]
    cards = list(card_figures(sweep))
    if cell:
        where = {key: AUTO if value == CHOSEN else value for key, value in cell.items()}
        cards = [each.with_options(where=where) if each.plot in CARDS else each for each in cards]
    if _pools_regions(sweep, table.question):
        plots.insert(0, latency_by_region)
    return [*cards, *map(FigureChoice, plots)]


def _of_report(sweep: Sweep) -> list[theme.FigureType[...]]:
    points = sweep.points if sweep.p99_ms_max == math.inf else aggregate_repeats(sweep.runs)
    return list(of_report(points, sweep.context))


def _adds_curves_by_clients(sweep: Sweep, table: ComparisonTable) -> bool:
    """Return False if such curves are single markers, or all on the first screen."""
    has_curves = sweep.once(_has_curves_by_clients)
    return has_curves and bool(headline.place(sweep.points, table.question, sweep.context).printed)


def _has_curves_by_clients(sweep: Sweep) -> bool:
    return has_curves_by_clients(sweep.points)


def card_figures(sweep: Sweep) -> Iterator[FigureChoice]:
    """Yield the `CARDS` that apply to a sweep, at its operating point, and then any placement."""
    if sweep.p99_ms_max < math.inf:
        return  # The cards would show arbitrary trials of `paxoscope tune`, not the table's rows.
    operating_point = sweep.context.operating_point(sweep.points)
    is_usual = operating_point.is_peak and sweep.context.suite_point(sweep.points).is_peak
    options = {} if is_usual else operating_point.options
    if has_breakdown(sweep.points):
        yield FigureChoice(latency_breakdown, options)
    yield FigureChoice(usage_of_hosts, options)
    if len(shown_run(sweep.runs)):
        yield FigureChoice(placement)
