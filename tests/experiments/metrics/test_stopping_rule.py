"""An adaptive run lasts as long as its results need, in requests and latencies."""

import numpy as np
import pytest
from msgspec.structs import replace

from actors.protocols.clients.latency_histogram import buckets_of
from experiments.metrics.run_metrics import run_metrics
from experiments.metrics.stopping_rule import StoppingRule
from experiments.runner.planning import margins
from experiments.runner.simulated.simulated_backend import simulate
from experiments.suite import parse
from experiments.suite.run_config import RunConfig
from tests.support.queues import replay
from tests.support.simulated import measure, point

AS_NEEDED = RunConfig(run_length="as_needed", backend="simulation")


def window_of(
    replies: list[int],
    latency_s: float | list[float] = 0.001,
    loaded_s: float = 0.0,
    **settings: object,
) -> range | None:
    """Return the measured bins of a run that has these replies per bin, and no more time."""
    buckets = buckets_of(np.broadcast_to(latency_s, len(replies)).astype(float))
    rule = StoppingRule(replace(AS_NEEDED, **settings), len(replies) / 10 - loaded_s)
    return replay(rule, np.array([np.arange(len(replies)), buckets, replies]), loaded_s)


@pytest.mark.parametrize(
    ("top", "base", "run_length"),
    [
        ({}, {}, "until_steady"),
        ({"precision": 5}, {}, "until_steady"),
        ({"precision": 2}, {}, "fixed"),
        ({"peak": True}, {}, "fixed"),
        ({}, {"duration_s": 1}, "fixed"),
        ({}, {"warmup_s": 1}, "fixed"),
        ({}, {"faults": "1 kill host 0"}, "fixed"),
        ({}, {"backend": "ray"}, "fixed"),
    ],
)
def test_only_a_simulation_without_a_set_length_runs_until_steady(
    top: dict, base: dict, run_length: str
) -> None:
    (config,) = parse({"name": "a", **top, "base": {"backend": "simulation", **base}}).points()
    assert config.run_length == run_length


@pytest.mark.parametrize("run_length", ["as_needed", "until_steady"])
def test_two_full_bins_that_agree_are_enough(run_length: str) -> None:
    assert window_of([3500] * 9, run_length=run_length) == range(1, 2)


def test_a_window_needs_agreement_enough_requests_and_enough_round_trips() -> None:
    assert window_of([3000, 3500]) is None
    assert window_of([900, 900]) is None
    assert window_of([3500, 3500], 0.02) is None


def test_a_ramp_up_in_the_first_quarter_is_left_out_and_a_later_drift_is_not() -> None:
    assert window_of([100, 1000, 1000, 1000], [0.01, 0.002, 0.002, 0.002]) == range(1, 4)
    assert window_of([400] * 4, [0.002, 0.002, 0.003, 0.004]) is None
    assert window_of([*range(100, 2100, 100)]) is None


def test_a_wide_interval_prolongs_a_run_while_the_time_left_could_halve_it() -> None:
    """The p99 sits at a cliff: 0.99% of the requests are slow, all in every fourth bin."""
    rows = [(number, 400, 250) for number in range(200)]
    rows += [(number, 528, 10) for number in range(1, 200, 4)]
    window = replay(StoppingRule(AS_NEEDED, 20), np.array(sorted(rows)).T)
    assert window
    assert 50 <= window.stop < 200


def test_only_until_steady_keeps_its_window_when_time_runs_out() -> None:
    assert window_of([0] * 40) is None
    assert window_of([0] * 40, run_length="until_steady") == range(10, 40)


def test_a_run_on_ray_is_measured_for_at_least_two_seconds() -> None:
    assert window_of([5000] * 40, backend="ray") == range(7, 28)


def test_the_warm_up_follows_loading_and_filling_the_store() -> None:
    """At 10,000 requests/s, filling takes 6 s with 50% gets, and 74 s with 95%."""
    assert window_of([2000] * 30, loaded_s=2.0) == range(21, 22)
    filled = window_of([1000] * 100, service="kv")
    assert filled
    assert filled.start > 60
    assert window_of([1000] * 100, service="kv", kv_get_fraction=0.95) is None


@pytest.mark.parametrize(("bins_max", "measured_bins"), [(200, 60), (50, 6)])
def test_three_whole_compaction_cycles_are_measured_if_time_allows(
    bins_max: int, measured_bins: int
) -> None:
    """10,000 puts/s of just over 8,000 bytes fill the journal in 2 s."""
    store = {"service": "kv", "kv_writes": "put", "kv_get_fraction": 0, "request_bytes": 8000}
    disk = {"crash_model": "full", "disk_mb_s": 500, "journal_bytes_max": 160_000_000}
    assert len(window_of([1000] * bins_max, **store, **disk) or ()) == measured_bins


@pytest.mark.system
def test_distant_hosts_take_longer_than_near_ones_for_the_same_number_of_requests() -> None:
    """A request takes two round trips, so ten clients get 10 / (4 * delay) replies a second."""
    for delay_ms in (2.5, 50):
        found = measure(network_delay_ms=delay_ms, clients=10, window=10)
        assert found["throughput_rps"] == pytest.approx(10 / (4e-3 * delay_ms), rel=0.02)
        assert 1000 <= found["completed"] <= 1400


@pytest.mark.system
def test_an_overload_ends_when_its_throughput_is_steady() -> None:
    """The leader sends 4,000 bytes twice over 10 Mbit/s: 156 requests/s."""
    hosts = {"profile": "ethernet-10mbit", "request_bytes": 4000, "clients": 100}
    found = measure(**hosts, arrival_rate_rps=400)
    assert found["throughput_rps"] == pytest.approx(156, rel=0.03)
    assert found["overloaded"]
    assert found["completed"] < 6000


def test_a_run_that_does_not_converge_ends_at_its_cost_limit(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(margins, "UNTIL_STEADY_CPU_S_MAX", 0.05)
    result = simulate(point(network_delay_ms=50, clients=1))
    replies = result.tables["timeline"]["completed"].sum()
    assert 0 < replies < 100
    assert result.window_s >= 2 * result.window_start_s > 0


@pytest.mark.system
def test_a_measurement_of_one_bin_knows_its_error() -> None:
    config = point(network_delay_ms=0.25, clients=20)
    result = simulate(config)
    metrics = run_metrics(result.measured_config(config), result.tables)
    assert result.window_s == 0.1
    assert metrics["throughput_error_share"] <= 0.02
