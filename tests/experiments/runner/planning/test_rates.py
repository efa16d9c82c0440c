"""The rates of `load = "auto"` are round, shared and below the peaks."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from experiments.runner.planning.rates import at_rate, curve_rates_rps
from experiments.runner.search.peak_settings import TUNED
from experiments.schema.rates import half_peak_rate_rps
from experiments.suite.run_config import RunConfig, conflicts

PEAK = RunConfig(
    backend="simulation",
    network_delay_ms=1,
    egress_mbit_s=100,
    tuned=" ".join(TUNED),
    peak_role="at",
    clients=500,
    accept_to="leader",
    window=7,
    batch_bytes_max=8192,
    batch_delay_ms=5,
    client_timeout_ms=9000,
)


@pytest.mark.parametrize(
    ("peaks_rps", "rate_rps"),
    [([1540, 6240], 500), ([6240, 1000], 500), ([999], 200), ([2000], 1000), ([1.5], 0.5)],
)
def test_the_highest_reference_rate_is_round_and_at_most_half_the_lowest_peak(
    peaks_rps, rate_rps
) -> None:
    assert half_peak_rate_rps(peaks_rps) == rate_rps


@pytest.mark.parametrize(("preferred_rps", "rate_rps"), [(100, 100), (770, 770), (771, 500)])
def test_a_preferred_rate_stays_if_the_peaks_allow_it(preferred_rps, rate_rps) -> None:
    assert half_peak_rate_rps([1540, 6240], preferred_rps) == rate_rps


def test_a_faster_protocol_gets_the_rates_of_the_slowest_and_its_own() -> None:
    shared = [920, 1230, 1390]
    assert curve_rates_rps([6240, 1540]) == [[*shared, 3700, 5000, 5600], shared]


def test_nearly_equal_rates_are_merged() -> None:
    assert curve_rates_rps([1000, 1030]) == [[600, 800, 900]] * 2


@given(st.lists(st.floats(0.5, 1e7), min_size=1, max_size=6))
def test_rates_lie_between_the_reference_rate_and_each_peak(peaks_rps) -> None:
    for peak_rps, rates_rps in zip(peaks_rps, curve_rates_rps(peaks_rps), strict=True):
        assert half_peak_rate_rps(peaks_rps) < rates_rps[0]
        assert 0.83 * peak_rps < rates_rps[-1] < 0.95 * peak_rps


def test_an_open_loop_keeps_the_design_of_its_peak_but_not_its_windows_or_delays() -> None:
    config = at_rate(PEAK, 5000, 1000)
    assert (config.accept_to, config.batch_bytes_max) == ("leader", 8192)
    assert config.planned.split() == ["window", "dissemination_window"]
    assert config.batch_delay_ms == 0
    assert config.client_timeout_ms == PEAK.client_timeout_ms
    assert not any(conflicts(config))


def test_an_open_loop_keeps_what_the_user_has_set() -> None:
    given = ("window", "batch_delay_ms", "duration_s")
    peak = replace(PEAK, tuned=" ".join(key for key in TUNED if key not in given))
    config = at_rate(peak, 5000, 1000)
    assert [getattr(config, key) for key in given] == [getattr(peak, key) for key in given]
    assert config.planned == "dissemination_window"


def test_a_run_near_the_peak_measures_more_requests() -> None:
    requests = [rate * at_rate(PEAK, 5000, rate).duration_s for rate in (10, 4000, 4500)]
    assert 1000 < requests[0] < requests[1] < requests[2]


def test_a_distant_open_loop_is_batched_within_two_percent_of_its_latency() -> None:
    distant = replace(PEAK, network_delay_ms=50)
    assert at_rate(distant, 5000, 100).batch_delay_ms == 0, "no two requests would share a batch"
    assert 0 < at_rate(distant, 5000, 4000).batch_delay_ms <= 0.02 * 4 * 50


def test_a_distant_open_loop_lasts_a_dozen_latencies_and_no_more() -> None:
    latency_s = 4 * 0.1
    duration_s = at_rate(replace(PEAK, network_delay_ms=100), 20_000, 10_000).duration_s
    assert duration_s == pytest.approx(12 * latency_s, rel=0.1)
