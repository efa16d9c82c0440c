"""Grids, precisions and peak searches all keep the contract of `Plan`."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from experiments.runner.plan import Plan
from experiments.runner.suite_plan import SuitePlan, first_stage, pending_runs
from experiments.runner.sweep import drive
from experiments.storage.store import ResultsWriter, StoredRuns
from experiments.suite import RunSpec, Suite
from tests.support.fake_backend import FakeBackend

GRID = Suite(
    name="s",
    base={"profile": "ethernet-10mbit", "protocol": "jpaxos", "warmup_s": 0.1, "duration_s": 0.3},
    axes={"backend": ["ray", "simulation"]},
)
PEAK = replace(GRID, peak=True, loads_below_peak=0)
each_kind = pytest.mark.parametrize(
    "suite", [GRID, replace(GRID, precision=5.0), PEAK], ids=["grid", "precision", "peak"]
)


def new_plan(suite: Suite) -> Plan:
    return first_stage(suite, StoredRuns("unused", suite))


@each_kind
def test_a_backend_gets_each_of_its_runs_once_and_they_stay_in_the_forecast(suite: Suite) -> None:
    plan = new_plan(suite)
    forecast = set(plan.forecast())
    live = [run for run in plan.ready() if run.config.backend == "ray"]
    assert list(iter(lambda: plan.ask({"ray"}), None)) == live != []
    assert set(plan.forecast()) == forecast


@pytest.mark.system
@each_kind
@pytest.mark.sampled(every=3)
def test_a_plan_that_was_driven_on_two_backends_has_nothing_left(
    suite: Suite, tmp_path: Path
) -> None:
    def choose(ready: list[RunSpec]) -> tuple[FakeBackend, list[RunSpec]]:
        return live if ready[0].config.backend == "ray" else simulated, ready[:1]

    with (
        ResultsWriter(tmp_path, suite) as results,
        FakeBackend() as live,
        FakeBackend() as simulated,
    ):
        plan = SuitePlan(suite, results)
        drive(plan, choose, results)
    assert {config.backend for config in live.ran} == {"ray"}
    assert {config.backend for config in simulated.ran} == {"simulation"}
    assert plan.forecast() == pending_runs(suite, StoredRuns(tmp_path, suite).load()) == []


def test_the_live_run_with_the_most_actors_starts_first() -> None:
    plan = new_plan(Suite(name="s", axes={"replicas": [3, 5, 7, 9, 11]}))
    assert plan.ask({"ray"}).config.replicas == 11


def test_live_repeats_pass_through_the_host_counts_downwards_and_upwards_in_turn() -> None:
    axes = {"replicas": [3, 5, 7], "protocol": ["jpaxos", "spaxos"]}
    runs = new_plan(Suite(name="s", repeats=3, axes=axes)).ready()
    down = [7, 7, 5, 5, 3, 3]
    assert [run.config.replicas for run in runs] == down + down[::-1] + down


def test_a_trial_stands_for_the_rest_of_its_search_and_the_runs_at_the_peak() -> None:
    live, simulated = new_plan(replace(PEAK, repeats=2, loads_below_peak=4)).forecast()
    assert (live.runs, simulated.runs) == (2 * 5, 2 * 5)
    assert live.likely_runs == simulated.likely_runs + 1, "a live trial takes time, but is no run"
