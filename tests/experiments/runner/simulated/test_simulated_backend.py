"""Simulated runs: their tables, and several runs at once."""

import math
import os
from pathlib import Path

import pytest

from actors.services.workloads import WORKLOADS
from actors.simulation.run import SimulationError
from experiments.errors import RunFailed
from experiments.metrics.run_metrics import run_metrics
from experiments.runner.events import Ended
from experiments.runner.simulated import simulated_backend
from experiments.runner.simulated.local_pool import LocalWorkerPool
from experiments.runner.simulated.simulated_backend import SimulatedBackend, run_parallel, simulate
from experiments.schema.tables import TABLES
from experiments.storage import store
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig
from tests.support.fake_backend import FakeBackend
from tests.support.recorded_sweep import BASE, assert_equal_results, sweep

CONFIG = RunConfig(protocol="spaxos", **BASE)


def test_a_run_makes_all_tables() -> None:
    measured = simulate(CONFIG)
    assert (measured.outcome, measured.safety) == ("ok", "ok")
    assert "placement" not in measured.tables
    for name in TABLES.keys() - {"placement"}:
        assert set(TABLES[name]) <= set(measured.tables[name].columns), name
    timeline = measured.tables["timeline"]
    assert timeline["completed"].sum() == measured.tables["latency"]["count"].sum() > 0
    assert set(measured.tables["counters"]["role"]) == {"replica", "coordinator", "client_actor"}
    assert len(timeline) >= CONFIG.load_s / 0.1


def test_simulated_client_actors_have_no_cpu_and_steady_requests_in_flight() -> None:
    config = RunConfig(**BASE | {"duration_s": 0.3})
    found = run_metrics(config, simulate(config).tables)
    assert math.isnan(found["cpu_cores_busiest_client_actor"])
    assert found["in_flight_first_third"] == found["in_flight_last_third"] == config.clients


@pytest.mark.long
def test_as_needed_run_stores_its_measured_window() -> None:
    config = RunConfig(**BASE | {"duration_s": 30.0, "run_length": "as_needed"})
    measured = simulate(config)
    assert measured.tables["timeline"]["time_s"].max() < 2.0
    assert measured.measured_config(config).warmup_s == measured.window_start_s > 0
    fixed = RunConfig(**BASE | {"duration_s": 2.0})
    metrics = [
        run_metrics(run.measured_config(each), run.tables)
        for each, run in ((config, measured), (fixed, simulate(fixed)))
    ]
    for measure in ("throughput_rps", "latency_ms_p99"):
        assert metrics[0][measure] == pytest.approx(metrics[1][measure], rel=0.03)


@pytest.mark.long
def test_a_store_is_loaded_before_the_window_begins() -> None:
    store = {"clients": 100, "kv_keys": 20_000, "duration_s": 30.0, "run_length": "as_needed"}
    config = RunConfig(**BASE | WORKLOADS["ycsb-a"] | store)
    measured = simulate(config)
    metrics = run_metrics(measured.measured_config(config), measured.tables)
    assert metrics["loading_share"] == 0


@pytest.mark.long
def test_reads_with_a_lease_take_one_round_trip_and_writes_take_two() -> None:
    """A message takes 1 ms. The leader must hear from a replica before it answers a write."""
    lease = {"protocol": "jpaxos", "reads_from": "leader", "window": 5, "kv_keys": 20}
    config = RunConfig(**BASE | WORKLOADS["ycsb-a"] | lease)
    found = run_metrics(config, simulate(config).tables)
    reads, writes = (
        [found[f"{kind}_ms_{q}"] for q in ("p50", "p99")] for kind in ("read", "write")
    )
    assert reads == pytest.approx([2, 2], rel=0.02)
    assert writes == pytest.approx([4, 4], rel=0.02)
    assert (found["missed_read_share"], found["loading_share"]) == (0, 0)


STORE = {"service": "kv", "kv_writes": "put", "kv_keys": 560, "window": 5}
"""With an instance for each of 5 clients, a request takes 4 ms, and loading takes 0.45 s."""


@pytest.mark.long
def test_a_window_of_fixed_length_begins_when_the_store_is_loaded() -> None:
    config = RunConfig(**BASE | STORE)
    measured = simulate(config)
    found = run_metrics(measured.measured_config(config), measured.tables)
    assert measured.window_start_s == 0.5
    assert (found["loading_share"], found["missed_read_share"]) == (0, 0)
    assert found["completed"] == pytest.approx(0.2 * 5 / 0.004, rel=0.03)


@pytest.mark.long
def test_a_store_that_is_loaded_within_the_warm_up_does_not_move_the_window() -> None:
    config = RunConfig(**BASE | STORE | {"warmup_s": 0.5})
    assert simulate(config).measured_config(config) == config


@pytest.mark.system
def test_a_trace_is_replayed_in_the_window_however_long_loading_takes(tmp_path: Path) -> None:
    trace = tmp_path / "trace.csv"
    trace.write_text("operation,key,size\n" + "".join(f"get,k{n},16\n" for n in range(560)))
    config = RunConfig(**BASE, service="kv", kv_trace=str(trace))
    measured = simulate(config)
    found = run_metrics(measured.measured_config(config), measured.tables)
    assert (found["loading_share"], found["missed_read_share"]) == (0, 0)
    assert math.isnan(found["write_ms_p50"])


@pytest.mark.system
def test_the_window_waits_for_the_slowest_clients_to_load_their_keys() -> None:
    far = {"regions": "paris tokyo 50", "client_actors": 2, "clients": 4, "kv_keys": 40}
    config = RunConfig(**BASE | STORE | far)
    measured = simulate(config)
    found = run_metrics(measured.measured_config(config), measured.tables)
    assert measured.window_start_s >= 10 * 0.05
    assert found["loading_share"] == 0


@pytest.mark.parametrize(("warmup_s", "kill_s"), [(0.1, 0.6), (1.0, 1.1)])
@pytest.mark.long
def test_faults_count_from_the_start_of_the_window(warmup_s: float, kill_s: float) -> None:
    config = RunConfig(**BASE | STORE | {"warmup_s": warmup_s, "faults": "0.1 kill host 2"})
    assert list(simulate(config).tables["events"]["time_s"]) == [pytest.approx(kill_s)]


def test_a_run_fails_early_if_loading_would_take_hours() -> None:
    config = RunConfig(**BASE | STORE | {"kv_keys": 10**9, "network_delay_ms": 50.0})
    with pytest.raises(RunFailed, match="after 10 s"):
        simulate(config)


@pytest.mark.long
def test_other_processes_make_the_same_tables_in_the_order_of_the_requested_runs() -> None:
    configs = [RunConfig(**BASE | {"duration_s": 0.8}), CONFIG]
    for here, there in zip(map(simulate, configs), run_parallel(configs), strict=True):
        for name in TABLES.keys() - {"placement"}:
            assert here.tables[name].equals(there.tables[name]), name


def test_a_run_that_does_not_end_has_failed(monkeypatch: pytest.MonkeyPatch) -> None:
    def never_end(*_: object, **__: object) -> None:
        raise SimulationError("it never ends")

    monkeypatch.setattr(simulated_backend, "simulate_run", never_end)
    with pytest.raises(RunFailed, match="it never ends"):
        simulate(CONFIG)


# --- Several runs at once -----------------------------------------------------------------------


@pytest.mark.long
def test_parallel_runs_give_the_same_results_as_sequential_runs(tmp_path: Path) -> None:
    sweep(tmp_path / "one", FakeBackend(simulate))
    reports = sweep(tmp_path / "two", SimulatedBackend(LocalWorkerPool(2))).reports
    assert [report for report, _ in reports[:2]] == ["started"] * 2
    assert_equal_results(tmp_path / "one", tmp_path / "two")


@pytest.mark.long
def test_a_death_or_an_internal_error_of_a_process_fails_only_its_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(simulated_backend, "_simulate", fail_in_second_repeat)
    sweep(tmp_path, SimulatedBackend(at_once=2))
    outcomes = store.read_runs(tmp_path).set_index(["repeat", "protocol"])["outcome"]
    assert set(outcomes[0]) == {"ok"}
    assert outcomes[1, "jpaxos"] == "its process died"
    assert outcomes[1, "spaxos"] == "internal error: ZeroDivisionError: division by zero"


def fail_in_second_repeat(run: RunSpec) -> Ended:
    if run.repeat == 0:
        return Ended(run, simulate(run.config))
    if run.config.protocol == "jpaxos":
        os._exit(1)
    raise ZeroDivisionError("division by zero")
