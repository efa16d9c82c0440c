import pytest
from msgspec.structs import replace

from experiments.extras.calibration.fit import (
    Observation,
    Usage,
    fit,
    modelled_usage,
    values_of,
    with_cores,
)
from experiments.model.capacity import capacity
from tests.support.simulated import point

TRUE = {
    "overhead_bytes_per_client_request": 60.0,
    "overhead_bytes_per_reply": 80.0,
    "overhead_bytes_per_replicated_request": 110.0,
    "ack_bytes_per_replicated_request": 45.0,
    "cpu_us_per_client_request": 50.0,
    "cpu_us_per_executed_request": 25.0,
    "cpu_us_per_replicated_request": 15.0,
    "cpu_ns_per_byte": 4.0,
}


def observed(replicas: int, size: int) -> Observation:
    config = point(protocol="raft", profile="tcp-10mbit", replicas=replicas, request_bytes=size)
    return Observation(config, modelled_usage(replace(config, **TRUE)))


def test_two_numbers_of_hosts_and_two_sizes_determine_all_costs() -> None:
    costs = fit([observed(3, 100), observed(3, 1000), observed(5, 100)])
    assert values_of(costs) == pytest.approx(TRUE, rel=0.03)
    assert all(cost.low <= TRUE[key] <= cost.high for key, cost in costs.items())


def test_one_number_of_hosts_only_bounds_the_cpu_time_of_a_follower() -> None:
    cost = fit([observed(3, 100), observed(3, 1000)])["cpu_us_per_replicated_request"]
    assert (cost.low, cost.value, cost.high) == pytest.approx((0, 20, 15 + 25), rel=0.1)


def test_costs_without_evidence_are_left_out() -> None:
    only_cpu = observed(3, 100)._replace(usage=Usage(cpu_us=(100.0, 40.0)))
    assert not any("byte" in key for key in fit([only_cpu]))
    assert fit([only_cpu._replace(usage=Usage())]) == {}


def test_a_system_that_is_leaner_than_ours_gets_no_negative_costs() -> None:
    lean = observed(3, 100)._replace(usage=Usage(bytes_out=(200.0, 0.1), bytes_in=(100.0, 100.0)))
    assert {*values_of(fit([lean])).values()} == {0.0}


@pytest.mark.parametrize("cores", [0.25, 1.5, 4.0])
def test_the_capacity_is_proportional_to_the_quota(cores: float) -> None:
    settings = with_cores({"cpu_us_per_client_request": 100.0}, cores)
    config = point(network_delay_ms=0.1, **settings)
    assert capacity(config).throughput_rps == pytest.approx(10_000 * cores, rel=0.001)
