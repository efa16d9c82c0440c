"""A pilot measures what arithmetic predicts."""

import pytest
from msgspec.structs import replace

from actors.protocols.config import WorkloadConfig
from actors.simulation.pilot import PilotRun, simulate_pilot
from actors.simulation.run import SimulationError

CONFIG = WorkloadConfig(protocol="jpaxos", clients=3, window=8, network_delay_ms=1.0)


def test_a_request_on_idle_hosts_takes_two_round_trips() -> None:
    pilot = simulate_pilot(CONFIG, warmup_requests=6, requests=12, expected_rps=500)
    assert [pilot.mean_s, pilot.median_s, pilot.p99_s] == pytest.approx([0.004] * 3, rel=0.01)
    assert pilot.throughput_rps == pytest.approx(3 / 0.004, rel=0.02)
    assert 1 <= pilot.gauges_max["open_instances"] <= CONFIG.clients


def test_a_continued_pilot_measures_the_same_as_an_uninterrupted_one() -> None:
    config = replace(CONFIG, clients=50, window=1, arrival_rate_rps=500)
    continued, uninterrupted = (PilotRun(config, 6, 20, 500) for _ in range(2))
    first = continued.measure(20)
    assert first != continued.measure(80) == uninterrupted.measure(80)


def test_a_pilot_without_replies_ends_with_an_error() -> None:
    with pytest.raises(SimulationError):
        simulate_pilot(CONFIG, warmup_requests=6, requests=12, expected_rps=1e9)
