"""Chooses the figures of the catalogue for a result folder, its report and a paper about it."""

import math
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

import pandas as pd
import plotly.graph_objects as go

from dashboards.findings import Findings, accepted_p99_ms, find
from dashboards.plots import headline
from dashboards.plots.catalogue import (
    CATALOGUE,
    Role,
    current_name,
    entry_of,
    has_curves_by_clients,
    read_by_region,
)
from dashboards.plots.designs import designs, has_designs
from dashboards.plots.distribution import latency_cdf
from dashboards.plots.latency import latency_by_clients, latency_by_throughput
from dashboards.plots.relief import has_relief
from dashboards.plots.throughput import (
    has_workloads,
    landscape,
    throughput_by_clients,
    throughput_by_replicas,
    throughput_by_request_size,
)
from dashboards.plots.time_series.events import has_faults
from dashboards.plots.tuning import best_settings, has_many_settings
from dashboards.style import theme
from experiments.errors import InputError
from experiments.results import statistics, store
from experiments.results.peaks import BELOW
from experiments.suite.run_config import one_of


def names(folder: Path, runs: pd.DataFrame | None = None) -> list[str]:
    """Return the names of the figures that suit a result folder, or some of its runs.

    Those of its report come first, and the one of its main finding before all others. There are
    none without valid runs. Raises ResultsError if the runs cannot be read.
    """
    return [*_suitable(folder, store.runs(folder) if runs is None else runs)]


def figure(folder: Path, name: str = "", runs: pd.DataFrame | None = None) -> go.Figure:
    """Draw a figure of a result folder, or of some of its runs; by default the first of `names`.

    Raises InputError if it does not suit them, or ResultsError if a table cannot be read.
    """
    runs = store.runs(folder) if runs is None else runs
    suitable = _suitable(folder, runs)
    if not suitable:
        raise InputError(f"{folder}: no run is valid, so there is nothing to draw")
    name = current_name(name, suitable) or next(iter(suitable))
    if name not in suitable:
        raise InputError(f"{folder}: figure {name!r}: {one_of(name, suitable)}")
    plot, drawn = suitable[name]
    return draw(plot, folder, drawn)


def _suitable(
    folder: Path, runs: pd.DataFrame
) -> Mapping[str, tuple[theme.Plot[...], pd.DataFrame]]:
    """Return the figures by name, each with the runs to draw."""
    points = statistics.aggregate_repeats(runs)
    if points.empty:
        return {}
    found = find(runs, points, folder)
    compared = runs if found.runs is None else found.runs
    plots = [
        *of_report(points, accepted_p99_ms(folder)),
        *(each.plot for each in CATALOGUE.values() if each.suits(points)),
    ]
    main = {plot.__name__: (plot, compared) for plot in of_finding(found)}
    return main | {plot.__name__: (plot, runs) for plot in plots}


def of_finding(found: Findings) -> Sequence[theme.Plot[...]]:
    """Return the figures that show a finding."""
    if found.plot:
        return [found.plot]
    return [headline.throughput, headline.host_usage] if found.comparison else []


def of_report(points: pd.DataFrame, p99_ms_max: float) -> Iterator[theme.Plot[...]]:
    """Yield the figures that the report of these points shows. `p99_ms_max` is finite after tuning.

    `Role` says which figures replace the general ones, which are about clients.
    """
    if points.empty:
        return
    if has_designs(points):  # It shows their faults and regions, too.
        yield designs
        return
    special = [
        each
        for each in CATALOGUE.values()
        if each.role in {Role.MAIN, Role.ASPECT} and each.suits(points)
    ]
    yield from (each.plot for each in special)
    is_tuned = math.isfinite(p99_ms_max) or _has_only_many_settings(points)
    if is_tuned:
        yield best_settings
    # Figures of faults do not show the runs without any.
    fault_free = points[~has_faults(points)]
    is_left_out = 0 < len(fault_free) < len(points) and has_curves_by_clients(fault_free)
    if is_left_out or not (is_tuned or any(each.role is Role.MAIN for each in special)):
        yield from (each.plot for each in CATALOGUE.values() if each.role is Role.GENERAL)
    elif (points["peak_role"] == BELOW).any() and not has_many_settings(points):
        yield latency_by_throughput


def of_paper(points: pd.DataFrame, p99_ms_max: float) -> list[theme.Plot[...]]:
    """Return the figures for a paper: those of `of_report`, along the settings that were swept.

    A paper has no headline, which in a report shows the throughput along other settings. With the
    general figures, it also gets the distribution of the latency.
    """
    plots = [*of_report(points, p99_ms_max)]
    if throughput_by_clients not in plots:
        return plots
    plots += _suiting(points, latency_cdf)
    swept = _suiting(points, landscape) or _suiting(
        points, throughput_by_replicas, throughput_by_request_size
    )
    if has_curves_by_clients(points) or not swept:
        return plots
    by_clients = {throughput_by_clients, latency_by_clients, latency_by_throughput}
    return [*swept, *(plot for plot in plots if plot not in by_clients)]


def _suiting(points: pd.DataFrame, *plots: theme.Plot[...]) -> list[theme.Plot[...]]:
    return [plot for plot in plots if entry_of(plot).suits(points)]


def _has_only_many_settings(points: pd.DataFrame) -> bool:
    """Return whether there are too many curves, and no figure that arranges them."""
    return has_many_settings(points) and not (has_workloads(points) or has_relief(points))


def draw(
    plot: theme.Plot[...], folder: Path, runs: pd.DataFrame, regions: pd.DataFrame | None = None
) -> go.Figure:
    """Draw a figure from some runs of a result folder.

    `regions` is the result of `read_regions`, if the caller has it. Raises ResultsError if another
    table that the figure needs cannot be read.
    """
    entry = entry_of(plot)
    if entry.read is read_by_region and regions is not None:
        return plot(regions)
    return entry.draw(folder, runs)
