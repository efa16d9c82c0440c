"""Each figure has one name, and the names that it had before still lead to it."""

import pkgutil
from importlib import import_module
from pathlib import Path

import pytest

from dashboards import figures
from dashboards.figures.catalogue import CATALOGUE, current_name
from dashboards.figures.drawing.view import View
from dashboards.figures.style.theme import FigureType
from experiments.errors import InputError
from experiments.suite.evaluations import FIGURES
from tests.support.results.designs import offloaded_runs
from tests.support.results.result_set import results_with_faults, runs_of

IN_LINKS = {
    "throughput": "throughput_by_clients",
    "latency-throughput": "latency_by_throughput",
    "percentiles": "latency_by_clients",
    "replicas": "throughput_by_replicas",
    "landscape": "landscape",
    "request-size": "throughput_by_request_size",
    "workloads": "throughput_by_workload",
    "same-load": "latency_at_equal_load",
    "hosts": "usage_of_hosts",
    "faults": "runs_with_faults",
    "failover": "waits_after_faults",
    "regions": "latency_by_region",
    "map": "latency_map",
    "reads": "readers",
    "reads-writes": "reads_and_writes",
    "best-settings": "best_settings",
    "batch-window": "throughput_by_batch_and_window",
    "ablation": "ablation",
    "unloaded": "latency_without_load",
    "calibration": "calibration",
    "model-check": "capacity_and_throughput",
}
"""All figures of the page Runs in release 0.1.0."""

IN_REPRODUCTIONS = {
    "throughput-clients": "throughput_by_clients",
    "response-clients": "latency_by_clients",
    "latency-throughput": "latency_by_throughput",
    "throughput-replicas": "throughput_by_replicas",
    "host-load": "usage_of_hosts",
    "calibration": "calibration",
    "unloaded-latency": "latency_without_load",
    "same-load": "latency_at_equal_load",
    "request-size": "throughput_by_request_size",
    "batch-window": "throughput_by_batch_and_window",
    "ablation": "ablation",
    "leader-crash": "runs_with_faults",
    "follower-crash": "runs_with_faults",
    "false-suspicion": "runs_with_faults",
    "model-check": "capacity_and_throughput",
    "family": "landscape",
    "family-on-ray": "capacity_and_throughput",
}
"""All figures of the reproduction in release 0.1.0."""


@pytest.mark.parametrize("names", [IN_LINKS, IN_REPRODUCTIONS])
def test_every_released_name_leads_to_its_figure(names: dict[str, str]) -> None:
    assert {old: current_name(old, ()) for old in names} == names
    assert {*names.values()} <= CATALOGUE.keys()


def test_every_released_figure_of_the_reproduction_keeps_its_plot() -> None:
    assert {old: FIGURES[old].plot for old in IN_REPRODUCTIONS} == IN_REPRODUCTIONS


def test_the_catalogue_has_every_figure_that_stored_results_can_have() -> None:
    modules = pkgutil.walk_packages(figures.__path__, f"{figures.__name__}.")
    found = {
        each.__name__
        for module in modules
        for each in vars(import_module(module.name)).values()
        if isinstance(each, FigureType)
    }
    others = {"run_in_progress", "scatter_plot"}
    assert found - others == CATALOGUE.keys()


@pytest.mark.parametrize(
    ("name", "view"),
    [
        ("landscape", View(percentile="p99")),
        ("latency_at_equal_load", View(percentile="p95")),
        ("latency_cdf", View(log_x=False)),
        ("latency_distribution", View(log_y=True)),
    ],
)
def test_a_choice_that_a_figure_would_ignore_is_refused(name: str, view: View) -> None:
    with pytest.raises(InputError, match="not supported"):
        CATALOGUE[name].draw(Path(), runs_of(repeats=1), view)


@pytest.mark.long
def test_a_filter_that_leaves_nothing_to_show_is_refused() -> None:
    with pytest.raises(InputError, match="filter matches no"):
        CATALOGUE["relief"].draw(Path(), offloaded_runs(), View(where={"protocol": "raft"}))
    runs = results_with_faults("", "2 kill host leader").runs
    with pytest.raises(InputError, match="filter matches no"):
        CATALOGUE["runs_with_faults"].draw(Path(), runs, View(where={"faults": ""}))
