"""The questions that a study can ask, each with its finding and its figures.

A study asks a question if one of its figures suits the points. The first that has an answer gives
the headline. Reports, papers and the page Runs choose their figures from the same table.
"""

import math
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import pandas as pd

from dashboards.findings import delays, headline
from dashboards.findings.designs import compare_designs
from dashboards.findings.relief import gain_from_offloading
from dashboards.findings.study import Findings, Study
from dashboards.plots import latency, open_loop, throughput, tuning
from dashboards.plots.curves import has_curves_by_clients
from dashboards.plots.designs import designs
from dashboards.plots.distribution import latency_cdf
from dashboards.plots.host_usage import usage_of_hosts
from dashboards.plots.model_validation import capacity_and_throughput
from dashboards.plots.relief import relief
from dashboards.plots.time_series.faults import runs_with_faults
from dashboards.plots.time_series.partitions import costs_of_broken_links
from dashboards.plots.transport_cost import transport_costs
from dashboards.style import theme
from experiments.results.peaks import BELOW

Plots = Sequence[theme.Plot[...]]


class Question(NamedTuple):
    """A question, how to answer it in words, and the figures that answer it."""

    answer: Callable[[Study], Findings | None] = lambda _: None
    """Returns None if the study does not allow an answer after all."""
    figures: Plots = ()
    """The figures that, if they suit the points, replace the `GENERAL` figures."""
    asides: Plots = ()
    """The figures that, if they suit the points, are shown in addition."""


QUESTIONS = (
    Question(compare_designs, [designs]),
    Question(
        delays.after_faults, [latency.waits_after_faults, costs_of_broken_links, runs_with_faults]
    ),
    Question(delays.by_region, [latency.latency_by_region, latency.latency_map]),
    Question(figures=[capacity_and_throughput], asides=[transport_costs]),
    Question(gain_from_offloading, [relief]),
    Question(headline.by_workload, [throughput.throughput_by_workload]),
    Question(headline.by_read_path, [tuning.readers], [tuning.reads_and_writes]),
    Question(delays.below_the_peak, [open_loop.latency_at_equal_load], [latency.delays]),
)
"""From the most specific to the most general. What remains is the question of the throughput."""

_BY_CLIENTS = (
    throughput.throughput_by_clients,
    latency.latency_by_clients,
    latency.latency_by_throughput,
)
GENERAL = (*_BY_CLIENTS, usage_of_hosts)


def answer(study: Study) -> Findings:
    """Return the answer to the first question that a study asks, with its first figure."""
    for question in QUESTIONS:
        shown = _suiting(study.points, question.figures)
        if shown and (found := question.answer(study)):
            return found._replace(plot=shown[0])
    if found := delays.below_the_peak(study):
        return found._replace(plot=next(iter(_suiting(study.points, [latency.delays])), None))
    return headline.of_throughput(study)


def of_report(points: pd.DataFrame, p99_ms_max: float) -> Iterator[theme.Plot[...]]:
    """Yield the figures of a report on these points. `p99_ms_max` is finite after tuning."""
    if points.empty:
        return
    if designs.suits(points):  # That figure shows their faults and regions, too.
        yield designs
        return
    main = _suiting(points, [plot for question in QUESTIONS for plot in question.figures])
    asides = _suiting(points, [plot for question in QUESTIONS for plot in question.asides])
    # The figure of the runs with faults is long, so it comes last.
    yield from sorted(main + asides, key=lambda plot: plot is runs_with_faults)
    has_many_settings = tuning.best_settings.suits(points)
    shows_all_settings = relief in main or throughput.throughput_by_workload in main
    is_tuned = math.isfinite(p99_ms_max) or (has_many_settings and not shows_all_settings)
    if is_tuned:
        yield tuning.best_settings
    # Figures of faults do not show the runs without any.
    fault_free = points[points["faults"] == ""]
    is_left_out = 0 < len(fault_free) < len(points) and has_curves_by_clients(fault_free)
    if is_left_out or not (is_tuned or main):
        yield from GENERAL
    elif (points["peak_role"] == BELOW).any() and not has_many_settings:
        yield latency.latency_by_throughput


def of_paper(points: pd.DataFrame, p99_ms_max: float) -> list[theme.Plot[...]]:
    """Return the figures for a paper: those of `of_report`, along the settings that were swept.

    A paper has no headline, which in a report shows the throughput along other settings. With the
    general figures, it also gets the distribution of the latency.
    """
    plots = list(of_report(points, p99_ms_max))
    if GENERAL[0] not in plots:
        return plots
    plots += _suiting(points, [latency_cdf])
    swept = _suiting(points, [throughput.landscape]) or _suiting(
        points, [throughput.throughput_by_replicas, throughput.throughput_by_request_size]
    )
    if has_curves_by_clients(points) or not swept:
        return plots
    return [*swept, *(plot for plot in plots if plot not in _BY_CLIENTS)]


def _suiting(points: pd.DataFrame, plots: Plots) -> list[theme.Plot[...]]:
    return [plot for plot in plots if plot.suits(points)]
