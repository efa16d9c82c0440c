"""Windows that a suite leaves unset are planned per run, and do not count as swept settings."""

from pathlib import Path

import pandas as pd
import pytest
from msgspec.structs import replace

from experiments.analysis.sweep import Sweep
from experiments.analysis.variation import matching
from experiments.runner.planning.windows import with_planned_windows
from experiments.runner.preparation import prepare_sweep
from experiments.runner.suite_plan import missing_runs
from experiments.runner.suite_run import run_suite
from experiments.schema.points import varying_settings
from experiments.storage import store
from experiments.suite import Suite, load_suite, parse, run_of
from experiments.suite.run_config import conflicts
from experiments.terminal import Terminal
from tests.support.simulated import point

DISTANT = {"profile": "ethernet-100mbit", "network_delay_ms": 5, "request_bytes": 4000}
BRIEF = {"backend": "simulation", "warmup_s": 0.1, "duration_s": 0.2, "cooldown_s": 0}


def test_the_guess_holds_the_bandwidth_delay_product() -> None:
    """The leader's uplink carries 50 Mbit/s of requests per follower, and a round trip is 10 ms."""
    guess = with_planned_windows(point(**DISTANT, clients=1000, batch_bytes_max=4100))
    in_flight = 50e6 / 8 * 0.01 / 4000
    assert in_flight <= guess.window <= 4 * in_flight


def test_a_window_that_is_set_stays_and_the_other_is_planned() -> None:
    planned = with_planned_windows(point(**DISTANT, protocol="spaxos", clients=24, window=1))
    assert (planned.window, planned.dissemination_window) == (1, 8)


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_links_without_any_delay_get_the_windows_of_links_with_almost_none(protocol: str) -> None:
    def windows(delay_ms: float) -> tuple[int, int]:
        links = {"egress_mbit_s": 8, "network_delay_ms": delay_ms}
        planned = with_planned_windows(point(**links, protocol=protocol, clients=16))
        return planned.window, planned.dissemination_window

    assert windows(0) == windows(1e-6)


def test_a_planned_window_fits_into_a_frame() -> None:
    config = point(network_delay_ms=100, request_bytes=500_000, clients=1000)
    assert not any(conflicts(with_planned_windows(config)))


def test_real_hosts_get_a_wider_window_if_they_are_far_apart() -> None:
    config = point(backend="ray", clients=16)
    assert with_planned_windows(config).window == 2
    assert with_planned_windows(config, round_trip_s=0.02).window == 16


def test_the_id_of_a_run_does_not_depend_on_what_was_planned() -> None:
    suite, config = Suite(name="any"), point(**DISTANT, clients=16)
    planned = with_planned_windows(config)
    assert planned != config
    assert run_of(suite, planned).run_id == run_of(suite, config).run_id
    assert run_of(suite, replace(planned, planned="")).run_id != run_of(suite, config).run_id


@pytest.mark.parametrize("name", ["srds12_unloaded", "srds12_on_ray", "leader_crash", "failover"])
def test_nothing_is_planned_in_the_suites_of_the_paper(name: str) -> None:
    assert not any(config.planned for config in load_suite(name).points())


@pytest.mark.system
def test_runs_store_their_windows_and_form_one_curve(tmp_path: Path) -> None:
    axes = {"protocol": ["jpaxos", "spaxos"], "clients": [1, 16]}
    suite = parse({"name": "planned", "base": DISTANT | BRIEF, "axes": axes})
    run_suite(prepare_sweep(suite, tmp_path), Terminal())
    runs = store.read_runs(tmp_path).set_index(["protocol", "clients"])
    assert (runs["window"]["jpaxos", 1], runs["window"]["jpaxos", 16]) == (2, 16)
    assert not missing_runs(suite, tmp_path)

    sweep = Sweep.read(tmp_path)
    assert sweep.table().question.subjects == ["clients"]


def test_runs_with_other_planned_windows_are_the_same_point() -> None:
    runs = pd.DataFrame({"window": [8, 32, 8], "planned": ["window", "window", ""]})
    assert matching(runs, runs.head(1), ["window"]).index.tolist() == [0, 1]
    assert varying_settings(runs.head(2), ["window"]) == []
    assert varying_settings(runs, ["window"]) == ["window"]
