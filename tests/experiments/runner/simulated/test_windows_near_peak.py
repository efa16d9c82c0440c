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
