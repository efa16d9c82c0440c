"""The figures of a result folder are found by their names."""

from collections.abc import Callable
from pathlib import Path

import pandas as pd
import pytest

import paxoscope
from dashboards.figures.drawing.grid import PLACEHOLDER
from dashboards.figures.selection import figures
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.errors import InputError
from tests.support.results.folders import write_results
from tests.support.results.result_set import (
    failed,
    results_in_regions,
    results_with_faults,
    runs_of,
)

OVER_TIME = ("timeline", "latency", "events")


@pytest.mark.system
def test_the_figures_of_the_report_come_first(
    tmp_path: Path,
) -> None:
    write_results(tmp_path, runs_of(replicas=(3, 5), clients=(1, 100)))
    assert paxoscope.load(tmp_path).figures == [
        "throughput",
        "latency",
        "host_usage",
        "throughput_by_clients",
        "latency_by_clients",
        "latency_by_throughput",
        "usage_of_hosts",
        "throughput_by_replicas",
        "latency_cdf",
    ]


@pytest.mark.system
def test_a_sweep_of_clients_in_both_backends_is_drawn_by_clients(tmp_path: Path) -> None:
    """A protocol is first tried in the simulator, and then on Ray."""
    runs = runs_of(replicas=(3,), clients=(1, 100)).assign(capacity_rps=1e6)
    simulated = runs.assign(backend="simulation", run_id=runs["run_id"] + "-simulated")
    write_results(tmp_path, pd.concat([runs, simulated], ignore_index=True))
    names = paxoscope.load(tmp_path).figures
    assert "throughput_by_clients" in names
    assert "capacity_and_throughput" not in names


def test_a_fault_in_some_runs_does_not_hide_the_sweep_of_the_others() -> None:
    runs = runs_of(clients=(1, 100))
    points = aggregate_repeats(
        pd.concat([runs, runs.assign(faults="0.5 kill host 0")]).reset_index()
    )
    names = {plot.__name__ for plot in figures.of_report(points, NO_SUITE)}
    assert {"runs_with_faults", "throughput_by_clients"} <= names


def results_of_clients() -> tuple[pd.DataFrame, dict[str, pd.DataFrame]]:
    return runs_of(clients=(1, 100)), {}


def results_after_a_crash() -> tuple[pd.DataFrame, dict[str, pd.DataFrame]]:
    runs, *over_time = results_with_faults("2 kill host leader")
    return runs, dict(zip(OVER_TIME, over_time, strict=True))


@pytest.mark.parametrize("results", [results_of_clients, results_after_a_crash, results_in_regions])
@pytest.mark.long
def test_every_listed_figure_can_be_drawn(
    tmp_path: Path, results: Callable[[], tuple[pd.DataFrame, dict[str, pd.DataFrame]]]
) -> None:
    runs, tables = results()
    write_results(tmp_path, runs, **tables)
    for name in paxoscope.load(tmp_path).figures:
        assert any(
            each.meta != PLACEHOLDER for each in figures.figure_of(Sweep.read(tmp_path), name).data
        ), name


@pytest.mark.long
def test_a_figure_that_does_not_apply_is_refused_with_the_valid_choices(tmp_path: Path) -> None:
    write_results(tmp_path, runs_of(replicas=(3,), clients=(1, 100)))
    with pytest.raises(ValueError, match="did you mean throughput_by_clients") as refused:
        figures.figure_of(Sweep.read(tmp_path), "troughput_by_clients")
    choice = "must be one of throughput, latency, host_usage, throughput_by_clients,"
    assert f"{tmp_path}: figure 'troughput_by_clients': {choice}" in str(refused.value)
    with pytest.raises(ValueError, match="figure 'latency_by_region': must be one of"):
        figures.figure_of(Sweep.read(tmp_path), "latency_by_region")


def test_without_valid_runs_there_is_no_figure(tmp_path: Path) -> None:
    write_results(tmp_path, failed(runs_of(("jpaxos",), (3,), (1,), 1), 0, outcome="broken"))
    assert paxoscope.load(tmp_path).figures == []
    with pytest.raises(ValueError, match="no run is valid, so there is nothing to draw"):
        figures.figure_of(Sweep.read(tmp_path), "throughput_by_clients")


@pytest.mark.system
@pytest.mark.sampled(every=3)
@pytest.mark.parametrize("name", ["throughput", "host_usage", "latency_by_throughput"])
def test_a_figure_prints_the_value_that_a_filter_leaves(root: Path, name: str) -> None:
    drawn = figures.figure_of(Sweep.read(root / "before"), name, where={"clients": 10})
    assert "10 clients" in str(drawn.layout.annotations) + str(drawn.layout.xaxis)


def test_a_figure_with_fixed_panels_refuses_others(root: Path) -> None:
    with pytest.raises(InputError, match="where"):
        figures.figure_of(Sweep.read(root / "before"), "run_over_time", rows="clients")
