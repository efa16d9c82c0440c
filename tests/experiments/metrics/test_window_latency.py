"""Slow requests count in the percentiles, also if they have no reply when the window ends."""

import math
from typing import Any

import pytest

from experiments.analysis.estimates.precision import exactness
from experiments.metrics.latency_tables import percentiles
from experiments.metrics.measurement_window import in_window
from experiments.metrics.run_metrics import run_metrics
from experiments.metrics.window_latency import is_lower_bound
from experiments.runner.simulated.simulated_backend import simulate
from experiments.suite.run_config import RunConfig
from experiments.text.numbers import measure_text

pytestmark = pytest.mark.system

OPEN_LOOP = {
    "backend": "simulation",
    "network_delay_ms": 5.0,
    "suspect_timeout_ms": 20_000.0,  # A paused leader is not replaced.
    "client_timeout_ms": 20_000.0,
    "clients": 10,
    "arrival_rate_rps": 100.0,
    "warmup_s": 0.5,
    "duration_s": 5.0,
}
P50, P99 = "latency_ms_p50", "latency_ms_p99"


def measure(**settings: Any) -> dict[str, float]:
    config = RunConfig(**OPEN_LOOP | settings)
    return run_metrics(config, simulate(config).tables)


@pytest.mark.sampled(every=4)
@pytest.mark.parametrize("cooldown_s", [0.0, 0.3])
@pytest.mark.parametrize("clients", [10, 1000])
def test_a_stall_at_the_end_gives_a_lower_bound(clients: int, cooldown_s: float) -> None:
    """With 10 clients, most requests are never sent. With 1,000, all are."""
    found = measure(faults="3 pause host leader", clients=clients, cooldown_s=cooldown_s)
    assert found[P99] == pytest.approx(1950 + 1000 * cooldown_s, rel=0.05)
    assert found["unanswered"] == pytest.approx(200, rel=0.25)
    assert is_lower_bound(found, P99)
    assert found[P50] < 40
    assert not is_lower_bound(found, P50)


@pytest.mark.parametrize(("warmup_s", "is_bound"), [(0.5, True), (4.0, False)])
def test_a_mean_that_omits_the_long_waits_is_a_lower_bound(warmup_s: float, is_bound: bool) -> None:
    """One request is ordered in each round trip of 40 ms, so 50 clients wait 2 s in the end."""
    settings = {"protocol": "multipaxos", "window": 1, "clients": 50, "arrival_rate_rps": 0.0}
    times = {"network_delay_ms": 20.0, "warmup_s": warmup_s, "duration_s": 1.5}
    config = RunConfig(**OPEN_LOOP | settings | times)
    run = settings | run_metrics(config, simulate(config).tables)
    assert is_lower_bound(run, "latency_ms_mean") == is_bound
    assert (run["latency_ms_mean"] == pytest.approx(2000, rel=0.05)) != is_bound


def test_a_lower_bound_is_marked_and_gets_no_more_repeats() -> None:
    found = measure(faults="3 pause host leader")
    assert measure_text(found, P99).startswith("\N{GREATER-THAN OR EQUAL TO}")
    known = exactness([found] * 3, P99, asked_share=0.05, least=3, most=30)
    assert (known.share, known.repeats_needed) == (math.inf, 3)


@pytest.mark.long
def test_a_stall_that_ends_in_the_cooldown_is_measured_exactly() -> None:
    config = {"faults": "4.9 kill host leader", "suspect_timeout_ms": 500.0, "cooldown_s": 2.0}
    found = measure(**config, clients=200)
    assert found["latency_ms_p999"] > 40
    assert math.isnan(found["lower_bound_percentile"])


def test_an_earlier_and_longer_stall_does_not_hide_that_a_percentile_is_a_lower_bound() -> None:
    found = measure(faults="0.5 pause host leader; +2 resume it; 4 pause host leader")
    assert is_lower_bound(found, P99)


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("network_delay_ms", [5.0, 150.0])
def test_requests_in_flight_do_not_change_a_steady_run(network_delay_ms: float) -> None:
    settings = {"network_delay_ms": network_delay_ms, "clients": 500, "warmup_s": 3.0}
    config = RunConfig(**OPEN_LOOP | settings)
    tables = simulate(config).tables
    found = run_metrics(config, tables)
    window = in_window(tables["timeline"], config.warmup_s, config.duration_s)
    for column, ms in percentiles(window, tables["latency"]).items():
        assert found[column] == pytest.approx(ms, rel=0.02)
    assert found["unanswered"] == 0


@pytest.mark.long
def test_waits_of_minutes_are_measured() -> None:
    timers = {"heartbeat_interval_ms": 5_000.0, "retransmit_timeout_ms": 5_000.0}
    stall = {"faults": "1 pause host 1; 1 pause host 2; 151 resume host 1", "duration_s": 160.0}
    found = measure(**timers, **stall, arrival_rate_rps=3.0)
    assert found[P99] == pytest.approx(149_000, rel=0.05)
