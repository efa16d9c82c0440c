"""Near the peak, windows move away from the peak's only as far as the latency falls."""

import pytest

from experiments.runner.simulated.windows_near_peak import best_between
from tests.support.simulated import point


@pytest.mark.system
@pytest.mark.parametrize("previous", [6, 16])
def test_a_busy_cpu_gets_fuller_batches_whatever_the_previous_rate_had(previous) -> None:
    """In full runs, windows of 1 to 3 give a median of about 37 ms, and 6 gives 63 ms."""
    costs = {"cpu_us_per_client_request": 290, "cpu_us_per_executed_request": 100}
    load = {"arrival_rate_rps": 2200, "clients": 1000, "warmup_s": 0.5, "duration_s": 1}
    config = point(**costs, **load, cpu_us_per_message=150, network_delay_ms=6)
    assert best_between(config, {"window": 6}, {"window": previous}, budget_s=10)["window"] <= 3


@pytest.mark.long
def test_one_window_of_spaxos_can_narrow_while_the_other_widens() -> None:
    """In full runs, these windows give a median of about 120 ms, and the peak's overload."""
    costs = {"cpu_us_per_client_request": 980, "cpu_us_per_executed_request": 390}
    disk = {"crash_model": "full", "disk_sync_ms": 0.71, "disk_mb_s": 4.16}
    load = {"arrival_rate_rps": 1100, "clients": 3800, "warmup_s": 0.4, "duration_s": 4.5}
    hosts = {"cpu_us_per_message": 82, "network_delay_ms": 0.18, "request_bytes": 3200}
    config = point(protocol="spaxos", **costs, **disk, **load, **hosts)
    of_peak = {"window": 2, "dissemination_window": 4}
    best = best_between(config, of_peak, {"window": 64, "dissemination_window": 4}, budget_s=20)
    assert best["window"] > of_peak["window"]
    assert best["dissemination_window"] < of_peak["dissemination_window"]
