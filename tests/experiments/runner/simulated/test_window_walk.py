"""A rate keeps the windows of the rate below it, unless others are clearly better."""

import pytest
from msgspec.structs import replace

from experiments.runner.simulated.window_pilots import with_piloted_windows
from experiments.suite.expansion import WalkStart
from tests.support.simulated import point


def walked(config, of_peak, of_below, below_latency_ms=0.0, by_p99=False):
    config = replace(config, planned=" ".join(of_peak))
    peak, below = replace(config, **of_peak), replace(config, **of_below)
    start = WalkStart(peak, below, below_latency_ms, by_p99, is_light=False)
    return with_piloted_windows(config, walk=start)


@pytest.mark.system
@pytest.mark.parametrize("by_p99", [False, True])
def test_a_link_that_batches_cannot_relieve_keeps_its_windows(by_p99) -> None:
    load = {"arrival_rate_rps": 120, "clients": 100, "warmup_s": 0.5, "duration_s": 10}
    config = point(egress_mbit_s=10, network_delay_ms=5, request_bytes=4000, **load)
    assert walked(config, {"window": 4}, {"window": 23}, by_p99=by_p99).window == 23


@pytest.mark.system
def test_windows_that_cannot_cover_the_round_trip_widen() -> None:
    load = {"arrival_rate_rps": 500, "clients": 1000, "warmup_s": 0.4, "duration_s": 3}
    config = point(egress_mbit_s=100, network_delay_ms=20, batch_bytes_max=1, **load)
    assert walked(config, {"window": 4}, {"window": 8}).window >= 500 * 0.04


@pytest.mark.system
@pytest.mark.parametrize("previous", [6, 16])
def test_a_busy_cpu_gets_fuller_batches_whatever_the_previous_rate_had(previous) -> None:
    """In full runs, windows of 1 to 3 give a median of about 37 ms, and 6 gives 63 ms."""
    costs = {"cpu_us_per_client_request": 290, "cpu_us_per_executed_request": 100}
    load = {"arrival_rate_rps": 2200, "clients": 1000, "warmup_s": 0.5, "duration_s": 1}
    config = point(**costs, **load, cpu_us_per_message=150, network_delay_ms=6)
    assert walked(config, {"window": 6}, {"window": previous}).window <= 3


@pytest.mark.long
def test_one_window_of_spaxos_can_narrow_while_the_other_widens() -> None:
    """In full runs, these windows give a median of about 120 ms, and the peak's overload."""
    costs = {"cpu_us_per_client_request": 980, "cpu_us_per_executed_request": 390}
    disk = {"crash_model": "full", "disk_sync_ms": 0.71, "disk_mb_s": 4.16}
    load = {"arrival_rate_rps": 1100, "clients": 3800, "warmup_s": 0.4, "duration_s": 4.5}
    hosts = {"cpu_us_per_message": 82, "network_delay_ms": 0.18, "request_bytes": 3200}
    config = point(protocol="spaxos", **costs, **disk, **load, **hosts)
    of_peak = {"window": 2, "dissemination_window": 4}
    best = walked(config, of_peak, {"window": 64, "dissemination_window": 4})
    assert best.window > of_peak["window"]
    assert best.dissemination_window < of_peak["dissemination_window"]


@pytest.mark.system
def test_real_hosts_keep_two_batches_in_flight_however_busy_their_model_is() -> None:
    load = {"arrival_rate_rps": 30_000, "clients": 1000, "warmup_s": 0.1, "duration_s": 0.3}
    assert 2 <= walked(point(backend="ray", **load), {"window": 4}, {"window": 32}).window < 32
