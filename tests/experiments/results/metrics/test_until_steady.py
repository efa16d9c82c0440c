"""A simulation of no given length lasts as long as its results need, in requests and latencies."""

import numpy as np
import pytest

from actors.protocols.clients.latency_histogram import BUCKETS, buckets_of
from experiments.planning import margins
from experiments.results.metrics.run_metrics import run_metrics
from experiments.results.metrics.until_steady import Needs, is_steady
from experiments.runner.simulated.simulated_backend import simulate
from experiments.suite import parse
from tests.support.simulated import measure, point


def bins_of(replies: list[int], latency_s: float | list[float]) -> np.ndarray:
    histograms = np.zeros((len(replies), BUCKETS), np.int64)
    buckets = buckets_of(np.broadcast_to(latency_s, len(replies)).astype(float))
    histograms[np.arange(len(replies)), buckets] = replies
    return histograms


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
def test_only_a_simulation_that_nothing_gives_a_length_lasts_until_it_is_steady(
    top: dict, base: dict, run_length: str
) -> None:
    (config,) = parse({"name": "a", **top, "base": {"backend": "simulation", **base}}).points()
    assert config.run_length == run_length


def test_two_bins_that_agree_are_enough_if_they_hold_many_requests_and_latencies() -> None:
    assert is_steady(bins_of([3500, 3500], 0.001), Needs())
    assert not is_steady(bins_of([3000, 3500], 0.001), Needs())
    assert not is_steady(bins_of([900, 900], 0.001), Needs())
    assert not is_steady(bins_of([3500, 3500], 0.02), Needs())


def test_a_start_in_the_first_quarter_is_left_out_and_a_later_drift_is_not() -> None:
    assert is_steady(bins_of([100, 1000, 1000, 1000], [0.01, 0.002, 0.002, 0.002]), Needs())
    assert not is_steady(bins_of([1000] * 4, [0.002, 0.002, 0.003, 0.004]), Needs())
    assert not is_steady(bins_of([1000, 1000, 900, 800], 0.002), Needs())


def test_a_random_tail_needs_more_requests_than_its_first_ten() -> None:
    def drawn(replies: int) -> np.ndarray:
        quantiles = (np.arange(replies) + 0.5) / replies
        one_bin = np.bincount(buckets_of(-0.001 * np.log(quantiles)), minlength=BUCKETS)
        return np.tile(one_bin, (4, 1))

    assert not is_steady(drawn(500), Needs(is_random=True))
    assert is_steady(drawn(10_000), Needs(is_random=True))


@pytest.mark.slow
def test_distant_hosts_take_longer_than_near_ones_for_the_same_number_of_requests() -> None:
    """A request takes two round trips, so ten clients get 10 / (4 * delay) replies a second."""
    for delay_ms in (2.5, 50):
        found = measure(network_delay_ms=delay_ms, clients=10, window=10)
        assert found["throughput_rps"] == pytest.approx(10 / (4e-3 * delay_ms), rel=0.02)
        assert 1000 <= found["completed"] <= 1400


@pytest.mark.slow
def test_an_overload_ends_when_its_throughput_is_steady() -> None:
    """The leader sends 4,000 bytes twice over 10 Mbit/s: 156 requests/s."""
    hosts = {"profile": "ethernet-10mbit", "request_bytes": 4000, "clients": 100}
    found = measure(**hosts, arrival_rate_rps=400)
    assert found["throughput_rps"] == pytest.approx(156, rel=0.03)
    assert found["overloaded"]
    assert found["completed"] < 6000


def test_a_run_that_is_not_steady_ends_at_the_limit_of_its_cost(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(margins, "UNTIL_STEADY_CPU_S_MAX", 0.05)
    result = simulate(point(network_delay_ms=50, clients=1))
    replies = result.tables["timeline"]["completed"].sum()
    assert 0 < replies < 100
    assert result.window_s >= 2 * result.window_start_s > 0


@pytest.mark.slow
def test_a_measurement_of_one_bin_knows_its_error() -> None:
    config = point(network_delay_ms=0.25, clients=20)
    result = simulate(config)
    metrics = run_metrics(result.measured_config(config), result.tables)
    assert result.window_s == 0.1
    assert metrics["throughput_error_share"] <= 0.02
