"""The p99 interval of one run covers the p99 that queueing theory gives."""

import math

import numpy as np
import pytest

from actors.protocols.clients.latency_histogram import bucket_value_s, percentile_s
from experiments.metrics.p99_interval import (
    Latencies,
    blocks_of,
    interval_s,
    p99_interval_share,
)
from experiments.metrics.stopping_rule import StoppingRule
from experiments.runner.planning import margins
from tests.support.queues import queued, replay
from tests.support.simulated import measure, point

RATE_RPS = 2000


def mm1(seed: int, utilization: float, requests: int) -> Latencies:
    rng = np.random.default_rng(seed)
    return queued(rng, RATE_RPS, rng.exponential(utilization / RATE_RPS, requests))


def covers(latencies: Latencies, window: range | None, utilization: float) -> bool:
    # The latency of an M/M/1 queue is exponential, with the spare capacity as its rate.
    assert window
    true_s = math.log(100) / (RATE_RPS / utilization - RATE_RPS)
    low_s, high_s = interval_s(latencies, window)
    return low_s <= true_s <= high_s


@pytest.mark.parametrize("utilization", [0.2, 0.7])
def test_the_interval_of_a_fixed_window_covers_the_true_p99(utilization: float) -> None:
    runs = (mm1(seed, utilization, 13_000) for seed in range(100))
    assert sum(covers(run, range(10, 60), utilization) for run in runs) >= 93


@pytest.mark.long
@pytest.mark.parametrize("utilization", [0.2, 0.5, 0.7, 0.9])
def test_stopping_at_a_narrow_interval_keeps_its_coverage(utilization: float) -> None:
    config = point(arrival_rate_rps=RATE_RPS, clients=1000)
    runs = (mm1(seed, utilization, 42_000) for seed in range(100))
    assert (
        sum(covers(run, replay(StoppingRule(config, 20), run), utilization) for run in runs) >= 90
    )


@pytest.mark.system
def test_short_runs_that_miss_the_long_busy_periods_still_cover_the_true_p99() -> None:
    assert sum(covers(mm1(seed, 0.75, 3500), range(5, 15), 0.75) for seed in range(400)) >= 372


def test_the_interval_holds_the_p99_and_never_starts_below_the_median() -> None:
    rng = np.random.default_rng(0)
    for bins in rng.integers(2, 12, 200):
        rows = [np.arange(30) % bins, rng.integers(400, 700, 30), 10 ** rng.integers(0, 4, 30)]
        (whole,) = blocks_of(np.array(rows), range(bins), 1)
        low_s, high_s = interval_s(np.array(rows), range(bins))
        assert percentile_s(whole, 50) <= low_s <= percentile_s(whole, 99) < high_s < math.inf


def test_a_tail_in_one_of_two_blocks_keeps_the_interval_near_the_p99() -> None:
    """The relative margin of the tail's share is then at its maximum, Student's t = 12.7."""
    rows = [(0, 400, 1000), (1, 400, 800), (1, 402, 200)]
    (p99_s,) = bucket_value_s(np.array([402]))
    _, high_s = interval_s(np.array(rows).T, range(2))
    assert p99_s < high_s < 1.5 * p99_s


def test_a_long_window_has_a_narrow_interval() -> None:
    assert p99_interval_share(mm1(0, 0.5, 210_000), range(1000)) < 0.1


def test_a_cliff_just_above_the_p99_is_inside_the_interval() -> None:
    """No block has a slow p99, but 0.2% to 0.99% of their requests take ten times as long."""
    slow = [20, 99, 99, 99, 99]
    rows = [(number, 400, 10_000 - count) for number, count in enumerate(slow)]
    rows += [(number, 528, count) for number, count in enumerate(slow)]
    assert p99_interval_share(np.array(rows).T, range(5)) >= 9
    ends_s = interval_s(np.array(rows).T, range(5))
    assert ends_s == pytest.approx(bucket_value_s(np.array([400, 528])), rel=0.02)


def test_three_equal_compaction_cycles_have_a_narrow_interval() -> None:
    rows = [(number, 650 if number % 20 == 7 else 400, 200) for number in range(60)]
    assert p99_interval_share(np.array(rows).T, range(60), cycle_s=2.0) < 0.02


def test_a_fixed_run_has_an_interval_unless_it_has_faults() -> None:
    settings = {"network_delay_ms": 10, "clients": 1, "warmup_s": 0.2, "duration_s": 0.5}
    assert 0 < measure(**settings)["p99_interval_share"] < 0.02
    assert math.isnan(measure(**settings, faults="0.2 kill host 2")["p99_interval_share"])


@pytest.mark.long
def test_the_interval_of_a_busy_uplink_covers_its_long_run_p99(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The p99 is 203.5 ms over 1,000 s. The lower cost cap ends each run after about 50 s."""
    monkeypatch.setattr(margins, "UNTIL_STEADY_CPU_S_MAX", 2.0)
    hosts = {"protocol": "jpaxos", "profile": "ethernet-10mbit", "request_bytes": 8000, "window": 2}
    runs = [measure(**hosts, clients=200, arrival_rate_rps=55, seed=seed) for seed in range(10)]
    errors = [abs(math.log(run["latency_ms_p99"] / 203.5)) for run in runs]
    assert (errors <= np.log1p([run["p99_interval_share"] for run in runs])).sum() >= 9
    assert (
        sum(run["p99_interval_low_ms"] < 203.5 < run["p99_interval_high_ms"] for run in runs) >= 9
    )


@pytest.mark.parametrize(("percent", "requests"), [(95, 4000), (99.9, 13_000)])
@pytest.mark.parametrize("utilization", [0.2, 0.7])
def test_the_intervals_of_other_percentiles_cover_their_true_values(
    percent: float, requests: int, utilization: float
) -> None:
    true_s = -math.log(1 - percent / 100) / (RATE_RPS / utilization - RATE_RPS)
    window = range(5, round(10 * requests / RATE_RPS) - 2)
    runs = (mm1(seed, utilization, requests) for seed in range(100))
    intervals_s = (interval_s(run, window, percent=percent) for run in runs)
    assert sum(low_s <= true_s <= high_s for low_s, high_s in intervals_s) >= 90
