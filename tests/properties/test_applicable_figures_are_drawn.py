"""Every figure that applies to a suite is drawn, also with peaks, faults and failed runs."""

from contextlib import suppress
from itertools import count
from pathlib import Path

import pytest

import paxoscope
from dashboards.app.figure_table import figure_to_table
from dashboards.app.pages import results
from dashboards.app.result_index import ResultIndex
from dashboards.figures.drawing.grid import PLACEHOLDER
from dashboards.figures.selection import figures
from experiments.analysis.sweep import Sweep
from experiments.errors import InputError
from experiments.metrics.run_result import RunResult
from experiments.runner.simulated.simulated_backend import simulate
from experiments.runner.suite_plan import SuitePlan
from experiments.runner.sweep import drive
from experiments.storage import store
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite, parse
from experiments.suite.run_config import RunConfig
from tests.properties.drawn import FAULTS, Draw, Settings, brief, is_possible_sweep
from tests.support.fake_backend import FakeBackend
from tests.support.page_content import texts
from tests.support.results.result_set import with_data
from tests.support.views import cards_at

AXES = {
    "protocol": ["jpaxos", "spaxos", "raft"],
    "clients": [3, 6, 12],
    "replicas": [3, 5],
    "request_bytes": [500, 2000],
    "arrival_rate_rps": [30, 100, 3000],
    "reads_from": ["log", "leader"],
    "workload": ["ycsb-a", "ycsb-b"],
    "faults": ["", *FAULTS],
}

STORE = {"workload": "ycsb-b", "service": "kv", "kv_keys": 10}

SLOW_HOSTS = {"egress_mbit_s": 2, "ingress_mbit_s": 2, "network_delay_ms": 2, "request_bytes": 1000}
"""A search for their peak takes few requests."""


def drawn_suite(draw: Draw) -> Suite:
    """Return a suite with up to two axes of two values. Half of them search for peaks."""
    while True:
        has_peaks = draw.chance(0.5)
        base = SLOW_HOSTS | {"warmup_s": 0.5, "duration_s": 1.0} if has_peaks else brief(draw)
        keys = draw.sample(sorted(AXES), draw.choice((1, 2)))
        if has_peaks and {"clients", "arrival_rate_rps"} & set(keys):
            continue
        if {"reads_from", "workload"} & set(keys) or draw.chance(0.3):
            base |= STORE
        axes = {key: draw.sample(AXES[key], 2) for key in keys}
        base = {key: value for key, value in base.items() if key not in axes}
        with suppress(InputError):
            if is_possible_sweep(base, axes):
                return suite_of(base, axes, has_peaks=has_peaks)


def suite_of(base: Settings, axes: Settings, *, has_peaks: bool) -> Suite:
    search = {"peak": True, "loads_below_peak": 1} if has_peaks else {}
    base = {"backend": "simulation", "cooldown_s": 0, **base}
    return parse({"name": "laws", "base": base, "axes": axes, **search})


def simulate_into(folder: Path, suite: Suite, failing: int | None = None) -> None:
    """Simulate a suite. The run with the number `failing` raises an error."""
    numbers = count()

    def behave(config: RunConfig) -> RunResult:
        if next(numbers) == failing:
            raise RuntimeError("the machine was switched off")
        return simulate(config)

    with ResultsWriter(folder, suite) as writer, FakeBackend(behave) as backend:
        drive(SuitePlan(suite, writer), lambda runs: (backend, runs), writer)


def assert_all_are_drawn(folder: Path) -> None:
    runs = store.read_runs(folder)
    for name in paxoscope.Results(folder, runs).figures:
        traces = figures.figure_of(Sweep.read(folder), name).data
        assert any(trace.meta != PLACEHOLDER for trace in traces), name
    index = ResultIndex(folder.parent)
    assert "cannot be drawn" not in texts([results.layout(index, ""), *cards_at(index, "")])


@pytest.mark.long
def test_applicable_figures_are_drawn(draw: Draw, tmp_path: Path) -> None:
    suite = drawn_suite(draw)
    failing = draw.randrange(4) if draw.chance(0.5) else None
    simulate_into(tmp_path / "laws", suite, failing)
    assert_all_are_drawn(tmp_path / "laws")


@pytest.mark.long
def test_reads_are_drawn_if_the_fewest_clients_are_a_load_below_the_peak(tmp_path: Path) -> None:
    base = SLOW_HOSTS | STORE | {"protocol": "raft", "warmup_s": 0.5, "duration_s": 1.0}
    simulate_into(
        tmp_path / "laws", suite_of(base, {"reads_from": ["log", "leader"]}, has_peaks=True)
    )
    assert "reads_and_writes" in paxoscope.load(tmp_path / "laws").figures
    assert_all_are_drawn(tmp_path / "laws")


@pytest.mark.long
@pytest.mark.parametrize(
    "axes",
    [
        {"groups": [1, 3]},
        {"reads_from": ["log", "leader"]},
        {"arrival_rate_rps": [50, 1000]},
        {"replicas": [3, 5], "request_bytes": [1000, 2000]},
    ],
    ids=" ".join,
)
def test_every_figure_of_an_automatic_load_is_drawn(tmp_path: Path, axes: Settings) -> None:
    base = SLOW_HOSTS | {"backend": "simulation", "warmup_s": 0.5, "duration_s": 1.0}
    base |= STORE if "reads_from" in axes else {}
    suite = parse({"name": "laws", "load": "auto", "base": base, "axes": axes})
    simulate_into(tmp_path / "laws", suite)
    assert_all_are_drawn(tmp_path / "laws")


@pytest.fixture
def overloaded(tmp_path: Path) -> Path:
    """Return the folder of a sweep in which every point is overloaded."""
    base = SLOW_HOSTS | {"arrival_rate_rps": 1000, "warmup_s": 0.2, "duration_s": 1.0}
    simulate_into(tmp_path / "laws", suite_of(base, {"clients": [3, 12]}, has_peaks=False))
    return tmp_path / "laws"


@pytest.mark.long
def test_no_empty_latency_figure_is_offered_if_all_points_are_overloaded(overloaded: Path) -> None:
    assert "throughput_by_clients" in paxoscope.load(overloaded).figures
    assert_all_are_drawn(overloaded)


@pytest.mark.long
def test_every_empty_panel_has_a_trace_so_that_plotly_lays_it_out(overloaded: Path) -> None:
    figure = figures.figure_of(Sweep.read(overloaded), "latency_by_clients")
    assert [trace.xaxis for trace in figure.data] == ["x", "x2", "x3", "x4"]
    assert with_data(figure) == []
    assert "panel" not in figure_to_table(figure.to_dict())
