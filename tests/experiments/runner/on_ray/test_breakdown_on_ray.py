"""The latency breakdown of runs on Ray."""

import pytest

from experiments.metrics.run_metrics import run_metrics
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.schema.phases import SLOWEST
from experiments.suite.run_config import RunConfig
from tests.support.breakdowns import IDLE_HOSTS, IDLE_PHASES_MS, phases_ms
from tests.support.safety import assert_safe

pytestmark = pytest.mark.ray


@pytest.mark.long
@pytest.mark.alone  # Waiting for a core adds to every hop.
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_idle_hosts_match_delay_bandwidth_and_sync_time(live: RayBackend, protocol: str) -> None:
    result = live.run(RunConfig(protocol=protocol, dilation=4, cooldown_s=0, **IDLE_HOSTS))
    assert_safe(result.safety)
    # The real machine adds a little to each hop. The smallest modelled time is 7 ms.
    assert phases_ms(result) == pytest.approx(IDLE_PHASES_MS[protocol], abs=3)
    assert result.clock_error_ms == 0


@pytest.mark.long
def test_a_killed_leader_keeps_its_part_of_the_breakdown(live: RayBackend) -> None:
    config = RunConfig(clients=1000, warmup_s=0.2, duration_s=3, faults="1 kill host leader")
    result = live.run(config)
    assert_safe(result.safety)
    mean_ms = run_metrics(config, result.tables)["latency_ms_mean"]
    assert sum(phases_ms(result).values()) == pytest.approx(mean_ms, rel=0.03)
    assert phases_ms(result, host=0)["ordering"] > 0
    slowest = phases_ms(result, SLOWEST)
    assert slowest["client"] == max(slowest.values())
