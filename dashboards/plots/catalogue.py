"""The catalogue of all figures of a result folder: when each applies, and which tables it reads.

Reports, papers, the page Runs and the reproduction all take their figures from here. The name of a
figure is that of its function. To ship one, write the function and add an `Entry`.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from enum import Enum, auto
from pathlib import Path
from typing import Any, NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.findings import accepted_p99_ms, compared_runs, find, host_load, read_regions
from dashboards.plots import headline, latency, model_validation, open_loop, throughput, tuning
from dashboards.plots.curves import SETTINGS, busiest, split_into_curves, varies, varying_settings
from dashboards.plots.designs import designs, has_designs
from dashboards.plots.distribution import at_highest_load, latency_cdf
from dashboards.plots.host_usage import usage_of_hosts
from dashboards.plots.relief import has_relief, relief
from dashboards.plots.time_series.events import has_faults, select_runs
from dashboards.plots.time_series.faults import runs_with_faults
from dashboards.plots.time_series.partitions import costs_of_broken_links, has_partitions
from dashboards.plots.transport_cost import cost_per_curve, has_both_transports, transport_costs
from dashboards.style import theme
from experiments.reproduction.figures import FIGURES as OF_REPRODUCTION
from experiments.results import store
from experiments.results.peaks import as_asked
from experiments.results.statistics import aggregate_repeats, has_own_latencies, is_valid

Read = Callable[[Path, pd.DataFrame], Sequence[Any]]
"""Reads the arguments of a figure from a result folder, for some of its runs."""


class Role(Enum):
    """When a report shows a figure that suits its points."""

    MAIN = auto()
    """Always, and instead of the general figures."""
    ASPECT = auto()
    """Always, and in addition to the general figures."""
    GENERAL = auto()
    """If there is no main figure."""
    ON_REQUEST = auto()
    """Never. It is drawn by its name, and on the page Runs."""


def _points(_: Path, runs: pd.DataFrame) -> Sequence[Any]:
    return [aggregate_repeats(runs)]


class Entry(NamedTuple):
    """A figure, and what is needed to choose, draw and describe it."""

    plot: theme.Plot[...]
    suits: Callable[[pd.DataFrame], bool] = lambda _: False
    """Returns whether the figure applies to some points. There is at least one."""
    role: Role = Role.ON_REQUEST
    read: Read = _points
    shown: Callable[[pd.DataFrame], pd.DataFrame] = lambda runs: runs
    """Returns which of the valid runs the figure shows, for its caption."""
    along: str = ""
    """The setting along its lines, if it has a line for each combination of the other settings."""

    def draw(self, folder: Path, runs: pd.DataFrame) -> go.Figure:
        """Draw the figure from some runs of a folder. Raises ResultsError for unreadable tables."""
        return self.plot(*self.read(folder, runs))


def entry_of(plot: theme.Plot[...]) -> Entry:
    """Return the entry of a figure. One that is not in the catalogue is drawn from points."""
    return next((each for each in CATALOGUE.values() if each.plot is plot), Entry(plot))


def current_name(name: str, offered: Collection[str]) -> str:
    """Return the name that a figure has today, unless `name` is one of those `offered`."""
    return name if name in offered else _OLD_NAMES.get(name, name)


# --- When a figure applies ----------------------------------------------------------------------


def has_curves_by_clients(points: pd.DataFrame) -> bool:
    """Return whether something was measured with several numbers of clients."""
    return any(len(curve.records) > 1 for curve in split_into_curves(points, "clients"))


def _is_closed(points: pd.DataFrame) -> bool:
    """Return whether all points are closed-loop, with different numbers of clients."""
    return bool((points["arrival_rate_rps"] == 0).all()) and varies(points["clients"])


def _is_landscape(points: pd.DataFrame) -> bool:
    """Return whether exactly the protocol, the replicas and the size of requests vary."""
    keys = points.columns.intersection(["protocol", "clients", *SETTINGS, "folder"])
    return {*varying_settings(as_asked(points), keys)} == {"protocol", "replicas", "request_bytes"}


def _compares_backends(points: pd.DataFrame) -> bool:
    return model_validation.has_both_backends(points) and not has_curves_by_clients(points)


def _has_few_settings(points: pd.DataFrame) -> bool:
    return not tuning.has_many_settings(points)


def _of_reproduction(plot: theme.Plot[...]) -> Entry:
    """Return the entry of a figure that needs its suites of the reproduction, each run once."""
    suites = {*OF_REPRODUCTION[plot.__name__].suites}

    def suits(points: pd.DataFrame) -> bool:
        folders = points.get("folder", points["suite"])
        return {*points["suite"]} <= suites and folders.nunique() == points["suite"].nunique()

    return Entry(plot, suits)


# --- What a figure reads ------------------------------------------------------------------------


def _tables(select: Callable[[pd.DataFrame], pd.DataFrame], *names: str) -> Read:
    """Return a reader of the valid runs that `select` chooses, and of their tables `names`."""

    def read(folder: Path, runs: pd.DataFrame) -> Sequence[Any]:
        chosen = select(runs[is_valid(runs)])
        return [chosen, *(getattr(store, name)(folder, chosen["run_id"]) for name in names)]

    return read


def _with_faults(runs: pd.DataFrame) -> pd.DataFrame:
    return runs[has_faults(runs)]


def _worst_runs(runs: pd.DataFrame) -> pd.DataFrame:
    return runs[runs["run_id"].isin([run.row["run_id"] for run in select_runs(runs)])]


def _comparison(folder: Path, runs: pd.DataFrame) -> Sequence[Any]:
    return [find(runs, aggregate_repeats(runs), folder).comparison]


def _load_of_compared_hosts(folder: Path, runs: pd.DataFrame) -> Sequence[Any]:
    compared = compared_runs(runs, *_comparison(folder, runs))
    return [host_load(compared, store.counters(folder, compared["run_id"]))]


def read_by_region(folder: Path, runs: pd.DataFrame) -> Sequence[Any]:
    """Read the argument of the figures of regions. Findings have it too, which saves time."""
    return [read_regions(folder, runs)]


def _costs(folder: Path, runs: pd.DataFrame) -> Sequence[Any]:
    return [cost_per_curve(*_tables(lambda valid: valid, "counters")(folder, runs))]


# --- The figures --------------------------------------------------------------------------------


_ENTRIES = (
    # Findings choose these two.
    Entry(headline.throughput, read=_comparison),
    Entry(headline.host_usage, read=_load_of_compared_hosts),
    _of_reproduction(tuning.throughput_by_batch_and_window),
    _of_reproduction(tuning.ablation),
    _of_reproduction(latency.latency_without_load),
    _of_reproduction(model_validation.calibration),
    Entry(designs, has_designs, Role.MAIN),
    Entry(
        latency.waits_after_faults,
        latency.has_trials,
        Role.MAIN,
        read=lambda _, runs: [_with_faults(runs)],
        shown=_with_faults,
    ),
    Entry(
        costs_of_broken_links,
        has_partitions,
        Role.MAIN,
        read=_tables(_with_faults, "timeline", "events"),
    ),
    Entry(
        runs_with_faults,
        lambda points: bool(has_faults(points).any()),
        Role.MAIN,
        read=_tables(_worst_runs, "timeline", "latency", "events"),
        shown=_with_faults,
    ),
    Entry(latency.latency_by_region, latency.has_regions, Role.MAIN, read_by_region),
    Entry(latency.latency_map, latency.has_map, Role.MAIN, read_by_region, latency.with_most_hosts),
    Entry(transport_costs, has_both_transports, Role.ASPECT, _costs),
    Entry(model_validation.capacity_and_throughput, _compares_backends, Role.MAIN),
    Entry(relief, has_relief, Role.MAIN),
    Entry(throughput.landscape, _is_landscape),
    Entry(throughput.throughput_by_workload, throughput.has_workloads, Role.MAIN),
    Entry(tuning.readers, tuning.has_readers, Role.MAIN),
    Entry(
        tuning.reads_and_writes, has_own_latencies, Role.ASPECT, shown=tuning.with_fewest_clients
    ),
    Entry(
        open_loop.latency_at_equal_load,
        open_loop.has_offered_loads,
        Role.MAIN,
        shown=lambda runs: runs[runs["arrival_rate_rps"] > 0],
    ),
    Entry(throughput.throughput_by_clients, _is_closed, Role.GENERAL, along="clients"),
    Entry(latency.latency_by_clients, _is_closed, Role.GENERAL, along="clients"),
    Entry(latency.latency_by_throughput, _is_closed, Role.GENERAL, along="clients"),
    Entry(throughput.throughput_by_replicas, lambda p: varies(p["replicas"]), along="replicas"),
    Entry(
        throughput.throughput_by_request_size,
        lambda points: varies(points["request_bytes"]),
        along="request_bytes",
    ),
    Entry(
        tuning.best_settings,
        tuning.has_many_settings,
        read=lambda folder, runs: [aggregate_repeats(runs), accepted_p99_ms(folder)],
    ),
    Entry(
        usage_of_hosts,
        _has_few_settings,
        Role.GENERAL,
        read=_tables(busiest, "counters"),
        shown=busiest,
        along="clients",
    ),
    Entry(
        latency_cdf,
        _has_few_settings,
        read=_tables(at_highest_load, "timeline", "latency"),
        shown=at_highest_load,
        along="clients",
    ),
)

CATALOGUE: Mapping[str, Entry] = {each.plot.__name__: each for each in _ENTRIES}
"""All figures by name, from the most specific to the most general."""

_OLD_NAMES = {
    # In links to the page Runs.
    "throughput": "throughput_by_clients",
    "percentiles": "latency_by_clients",
    "replicas": "throughput_by_replicas",
    "workloads": "throughput_by_workload",
    "hosts": "usage_of_hosts",
    "faults": "runs_with_faults",
    "failover": "waits_after_faults",
    "regions": "latency_by_region",
    "map": "latency_map",
    "reads": "readers",
    "reads-writes": "reads_and_writes",
    "best-settings": "best_settings",
    "unloaded": "latency_without_load",
    **{each.old_id: each.plot for each in OF_REPRODUCTION.values() if each.old_id},
}
"""The names that figures had in release 0.1.0."""
