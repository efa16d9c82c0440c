"""Lists the figures that suit a result folder, and draws them.

The name of a figure is that of its function in `dashboards.plots`.
"""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.findings import (
    Findings,
    accepted_p99_ms,
    compared_runs,
    find,
    host_load,
    read_regions,
)
from dashboards.plots import headline
from dashboards.plots.curves import (
    SETTINGS,
    busiest,
    split_into_curves,
    varies,
    varying_settings,
)
from dashboards.plots.host_usage import usage_of_hosts
from dashboards.plots.latency import (
    has_map,
    has_regions,
    has_trials,
    latency_by_clients,
    latency_by_region,
    latency_by_throughput,
    latency_map,
    latency_without_load,
    waits_after_faults,
)
from dashboards.plots.model_validation import (
    calibration,
    capacity_and_throughput,
    has_both_backends,
)
from dashboards.plots.open_loop import has_offered_loads, latency_at_equal_load
from dashboards.plots.relief import has_relief, relief
from dashboards.plots.throughput import (
    has_workloads,
    landscape,
    throughput_by_clients,
    throughput_by_replicas,
    throughput_by_request_size,
    throughput_by_workload,
)
from dashboards.plots.time_series.events import has_faults, select_runs
from dashboards.plots.time_series.faults import runs_with_faults
from dashboards.plots.time_series.partitions import costs_of_broken_links, has_partitions
from dashboards.plots.transport_cost import cost_per_curve, has_both_transports, transport_costs
from dashboards.plots.tuning import (
    ablation,
    best_settings,
    has_many_settings,
    has_readers,
    readers,
    reads_and_writes,
    throughput_by_batch_and_window,
)
from dashboards.style import theme
from experiments.errors import InputError
from experiments.reproduction.figures import FIGURES as OF_REPRODUCTION
from experiments.results import statistics, store
from experiments.results.peaks import BELOW, as_asked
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
    name = name or next(iter(suitable))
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
        *(plot for plot, suits in SUITS.items() if suits(points)),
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

    Most suites have special ones. The others have those about clients.
    """
    if points.empty:
        return
    special = [plot for plot, suits in _SPECIAL.items() if suits(points)]
    if math.isfinite(p99_ms_max) or _has_only_many_settings(points):
        special.append(best_settings)
    yield from special
    # Figures of faults do not show the runs without any.
    fault_free = points[~has_faults(points)]
    is_left_out = 0 < len(fault_free) < len(points) and _has_curves_by_clients(fault_free)
    if {*special} <= _BESIDE_CLIENTS or is_left_out:
        yield from (*_BY_CLIENTS, usage_of_hosts)
    elif (points["peak_role"] == BELOW).any() and not has_many_settings(points):
        yield latency_by_throughput


def of_paper(points: pd.DataFrame, p99_ms_max: float) -> list[theme.Plot[...]]:
    """Return the figures for a paper: those of `of_report`, along the settings that were swept.

    A paper has no headline, which in a report shows the throughput along other settings.
    """
    plots = [*of_report(points, p99_ms_max)]
    if throughput_by_clients not in plots or _has_curves_by_clients(points):
        return plots
    swept = [
        plot for plot in (throughput_by_replicas, throughput_by_request_size) if SUITS[plot](points)
    ]
    swept = [landscape] if _is_landscape(points) else swept
    return [*swept, *(plot for plot in plots if plot not in _BY_CLIENTS)] if swept else plots


# --- Which figures suit the points --------------------------------------------------------------


def _has_only_many_settings(points: pd.DataFrame) -> bool:
    """Return whether there are too many curves, and no figure that arranges them."""
    return has_many_settings(points) and not (has_workloads(points) or has_relief(points))


def _is_closed(points: pd.DataFrame) -> bool:
    """Return whether all points are closed-loop, with different numbers of clients."""
    return bool((points["arrival_rate_rps"] == 0).all()) and varies(points["clients"])


def _has_curves_by_clients(points: pd.DataFrame) -> bool:
    """Return whether something was measured with several numbers of clients."""
    return any(len(curve.records) > 1 for curve in split_into_curves(points, "clients"))


def _is_landscape(points: pd.DataFrame) -> bool:
    """Return whether exactly the protocol, the replicas and the size of requests vary."""
    keys = points.columns.intersection(["protocol", "clients", *SETTINGS, "folder"])
    return {*varying_settings(as_asked(points), keys)} == {"protocol", "replicas", "request_bytes"}


def _sweeps(key: str) -> Callable[[pd.DataFrame], bool]:
    return lambda points: varies(points[key])


def _is_of(figure_id: str) -> Callable[[pd.DataFrame], bool]:
    """Return whether all points are of the suites of a figure of the reproduction."""
    suites = {*OF_REPRODUCTION[figure_id].suites}
    return lambda points: {*points["suite"]} <= suites


_SPECIAL: Mapping[theme.Plot[...], Callable[[pd.DataFrame], bool]] = {
    waits_after_faults: has_trials,
    costs_of_broken_links: has_partitions,
    runs_with_faults: lambda points: bool(has_faults(points).any()),
    latency_map: has_map,
    latency_by_region: has_regions,
    transport_costs: has_both_transports,
    capacity_and_throughput: lambda points: (
        has_both_backends(points) and not _has_curves_by_clients(points)
    ),
    relief: has_relief,
    throughput_by_workload: has_workloads,
    readers: has_readers,
    reads_and_writes: statistics.has_own_latencies,
    latency_at_equal_load: has_offered_loads,
}
"""Figures that a report shows if they suit its points. Most replace those about clients."""

_BY_CLIENTS = (throughput_by_clients, latency_by_clients, latency_by_throughput)

_BESIDE_CLIENTS = {transport_costs, reads_and_writes}
"""Special figures that show one aspect of the points, so that those about clients are needed."""

SUITS: Mapping[theme.Plot[...], Callable[[pd.DataFrame], bool]] = {
    **_SPECIAL,
    best_settings: has_many_settings,
    throughput_by_clients: _is_closed,
    latency_by_clients: _is_closed,
    latency_by_throughput: _is_closed,
    throughput_by_replicas: _sweeps("replicas"),
    throughput_by_request_size: _sweeps("request_bytes"),
    landscape: _is_landscape,
    throughput_by_batch_and_window: _is_of("batch-window"),
    ablation: _is_of("ablation"),
    latency_without_load: _is_of("unloaded-latency"),
    calibration: _is_of("calibration"),
    usage_of_hosts: lambda points: not has_many_settings(points),
}
"""For each figure, whether it suits some points. There is at least one."""


# --- Drawing ------------------------------------------------------------------------------------


def draw(
    plot: theme.Plot[...], folder: Path, runs: pd.DataFrame, regions: pd.DataFrame | None = None
) -> go.Figure:
    """Draw a figure from some runs of a result folder.

    `regions` is the result of `read_regions`, if the caller has it. Raises ResultsError if another
    table that the figure needs cannot be read.
    """
    read = _TABLES.get(plot, _points)
    if read is _regions and regions is not None:
        return plot(regions)
    return plot(*read(folder, runs))


def _points(_: Path, runs: pd.DataFrame) -> Sequence[Any]:
    return [statistics.aggregate_repeats(runs)]


def _points_and_accepted_latency(folder: Path, runs: pd.DataFrame) -> Sequence[Any]:
    return [*_points(folder, runs), accepted_p99_ms(folder)]


def _comparison(folder: Path, runs: pd.DataFrame) -> Sequence[Any]:
    return [find(runs, statistics.aggregate_repeats(runs), folder).comparison]


def _load_of_compared_hosts(folder: Path, runs: pd.DataFrame) -> Sequence[Any]:
    compared = compared_runs(runs, *_comparison(folder, runs))
    return [host_load(compared, store.counters(folder, compared["run_id"]))]


def _regions(folder: Path, runs: pd.DataFrame) -> Sequence[Any]:
    return [read_regions(folder, runs)]


def _trials(_: Path, runs: pd.DataFrame) -> Sequence[Any]:
    return [runs[has_faults(runs)]]


def _runs_over_time(folder: Path, runs: pd.DataFrame) -> Sequence[Any]:
    run_ids = [run.row["run_id"] for run in select_runs(runs)]
    tables = (store.timeline, store.latency, store.events)
    return [runs, *(read(folder, run_ids) for read in tables)]


def _valid_runs_over_time(folder: Path, runs: pd.DataFrame) -> Sequence[Any]:
    valid = runs[statistics.is_valid(runs)]
    return [valid, *(read(folder, valid["run_id"]) for read in (store.timeline, store.events))]


def _costs(folder: Path, runs: pd.DataFrame) -> Sequence[Any]:
    valid = runs[statistics.is_valid(runs)]
    return [cost_per_curve(valid, store.counters(folder, valid["run_id"]))]


def _busiest_hosts(folder: Path, runs: pd.DataFrame) -> Sequence[Any]:
    drawn = busiest(runs[statistics.is_valid(runs)])  # Other counters are not read.
    return [drawn, store.counters(folder, drawn["run_id"])]


_TABLES: Mapping[theme.Plot[...], Callable[[Path, pd.DataFrame], Sequence[Any]]] = {
    headline.throughput: _comparison,
    headline.host_usage: _load_of_compared_hosts,
    waits_after_faults: _trials,
    runs_with_faults: _runs_over_time,
    costs_of_broken_links: _valid_runs_over_time,
    latency_map: _regions,
    latency_by_region: _regions,
    transport_costs: _costs,
    usage_of_hosts: _busiest_hosts,
    best_settings: _points_and_accepted_latency,
}
"""Reads the arguments of a figure from a folder, for some of its runs. All others take points."""
