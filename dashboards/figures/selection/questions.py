"""Chooses the figures that follow the first screen, from a table of questions.

Each figure has a test `applies_to(points)`, such as whether there were faults. `of_report` collects
the applicable figures of all `QUESTIONS`, and `of_paper` adapts that list to a paper. Results
without a specific question get the `GENERAL` figures.
"""

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import pandas as pd

from dashboards.figures import latency, open_loop, throughput, tuning
from dashboards.figures.breakdown import latency_breakdown
from dashboards.figures.designs import designs
from dashboards.figures.distribution import latency_cdf
from dashboards.figures.drawing.curves import has_curves_by_clients, has_latency
from dashboards.figures.drawing.layout import place_settings
from dashboards.figures.host_service import service_by_host
from dashboards.figures.host_usage import usage_of_hosts
from dashboards.figures.model_validation import capacity_and_throughput
from dashboards.figures.offloading import relief
from dashboards.figures.style import theme
from dashboards.figures.time_series.faults import runs_with_faults
from dashboards.figures.time_series.partitions import costs_of_broken_links
from dashboards.figures.transport_cost import transport_costs
from experiments.analysis import SweepContext
from experiments.schema import BELOW, has_rates, without_lower_loads

FigureTypes = Sequence[theme.FigureType[...]]


class FigureQuestion(NamedTuple):
    """A question that an experiment can ask, with the figures that answer it."""

    text: str
    """The question itself. It documents the table, and is not shown to users."""
    figures: FigureTypes = ()
    """The main figures. A sweep asks this question if one of them applies to its points."""
    asides: FigureTypes = ()
    """Further figures. A report shows any that apply, even if the question is not asked."""


QUESTIONS = (
    FigureQuestion(
        "Which way to offload a leader is best, and what does it give up?",
        figures=[designs],
    ),
    FigureQuestion(
        "How long do clients wait after a fault?",
        figures=[latency.waits_after_faults, costs_of_broken_links, runs_with_faults],
    ),
    FigureQuestion(
        "Which protocol has the lowest latency in each region of the world?",
        figures=[latency.latency_by_region, latency.latency_map],
    ),
    FigureQuestion(
        "What is the latency under a load that does not saturate the hosts?",
        figures=[open_loop.latency_at_equal_load],
        asides=[latency.delays],
    ),
    FigureQuestion(
        "Do the simulator and real processes reach the computed capacity of the hosts?",
        figures=[capacity_and_throughput],
        asides=[transport_costs],
    ),
    FigureQuestion(
        "How much throughput does offloading the leader gain?",
        figures=[relief],
    ),
    FigureQuestion(
        "Which protocol has the highest throughput in each workload?",
        figures=[throughput.throughput_by_workload],
    ),
    FigureQuestion(
        "How do throughput and latency depend on the way in which reads are served?",
        figures=[tuning.readers],
        asides=[tuning.reads_and_writes],
    ),
    FigureQuestion(
        "How does a host's speed affect its own clients?",
        figures=[service_by_host],
    ),
)
"""The questions, from the most specific to the most general."""

LATENCY_CURVES = (latency.latency_by_clients, latency.latency_by_throughput)
"""The figures that are empty if every point is overloaded."""

BY_CLIENTS = (throughput.throughput_by_clients, *LATENCY_CURVES)
"""The figures whose lines lead from few clients to many."""

GENERAL = (*BY_CLIENTS, usage_of_hosts)
"""The figures for results that ask no specific question."""


def of_report(points: pd.DataFrame, context: SweepContext) -> Iterator[theme.FigureType[...]]:
    """Yield the figures of a report on these points.

    A comparison of designs gets only its own figure, which covers its faults and regions, too. Any
    other report has up to three parts:

    1. The figures of all `QUESTIONS` that apply to the points.
    2. The figure of the best settings, if the experiment looked for them.
    3. The `GENERAL` figures, if the parts above leave results unshown. Or else only the latency
       against the throughput, if a peak search has also measured lower loads.
    """
    if points.empty:
        return
    if designs.applies_to(points):
        yield designs
        return

    main = _applicable_figures(
        points, [plot for question in QUESTIONS for plot in question.figures]
    )
    asides = _applicable_figures(
        points, [plot for question in QUESTIONS for plot in question.asides]
    )
    # The figure of the runs with faults is long, so it comes last among these.
    yield from sorted(main + asides, key=lambda plot: plot is runs_with_faults)

    has_latency_bound = math.isfinite(context.suite.p99_ms_max)
    if has_latency_bound or _has_unshown_settings(points, context, main):
        yield tuning.best_settings
        main.append(tuning.best_settings)

    if has_rates(points):  # The first screen has their curves.
        yield usage_of_hosts
    elif not main or _has_curves_beside_faults(points):
        yield from (plot for plot in GENERAL if has_latency(points) or plot not in LATENCY_CURVES)
    elif _has_loads_below_peak(points) and not tuning.has_many_settings(points):
        yield latency.latency_by_throughput


def of_paper(points: pd.DataFrame, context: SweepContext) -> list[theme.FigureType[...]]:
    """Return the figures for a paper.

    A paper has the figures of a report, with two changes if these include the `GENERAL` ones. It
    adds the latency breakdown and distribution. And if the sweep varied the hosts or request size
    instead of the clients, figures along those settings replace the figures along the clients.
    """
    plots = list(of_report(points, context))
    if has_rates(points):
        return plots + _applicable_figures(points, [latency_breakdown])
    has_general_figures = all(plot in plots for plot in GENERAL if plot not in LATENCY_CURVES)
    if not has_general_figures:
        return plots
    plots += _applicable_figures(points, [latency_breakdown, latency_cdf])
    if has_curves_by_clients(points):
        return plots
    replacements = _figures_by_hosts_or_request_size(points)
    if not replacements:
        return plots
    return replacements + [plot for plot in plots if plot not in BY_CLIENTS]


def _has_unshown_settings(points: pd.DataFrame, context: SweepContext, main: FigureTypes) -> bool:
    """Return whether there are too many settings for the panels of the general figures."""
    if main or not tuning.has_many_settings(points):
        return False
    return len(place_settings(points, context).points) < len(without_lower_loads(points))


def _has_curves_beside_faults(points: pd.DataFrame) -> bool:
    """Return whether some points have faults, and the rest vary the number of clients.

    The fault figures do not show the rest.
    """
    fault_free = points[points["faults"] == ""]
    return 0 < len(fault_free) < len(points) and has_curves_by_clients(fault_free)


def _has_loads_below_peak(points: pd.DataFrame) -> bool:
    """Return whether a peak search has also measured some lower loads."""
    return bool((points["peak_role"] == BELOW).any())


def _figures_by_hosts_or_request_size(points: pd.DataFrame) -> list[theme.FigureType[...]]:
    """Return the combined figure if it applies, or else the figures along each setting."""
    if throughput.landscape.applies_to(points):
        return [throughput.landscape]
    by_one_setting = [throughput.throughput_by_replicas, throughput.throughput_by_request_size]
    return _applicable_figures(points, by_one_setting)


def _applicable_figures(points: pd.DataFrame, plots: FigureTypes) -> list[theme.FigureType[...]]:
    return [plot for plot in plots if plot.applies_to(points)]
