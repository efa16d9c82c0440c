import math

import pytest

from experiments.reproduction.of_real_hosts import why_not_testable
from experiments.reproduction.real_hosts import suites
from experiments.reproduction.real_hosts.hardware import Hardware
from experiments.reproduction.real_hosts.stored import built_in_measurement
from experiments.suite.measured_suites import CLIENTS, CRASHES, LINKS, NAMES, REPLICAS, UNLOADED
from tests.experiments.reproduction.real_hosts.made_up import cluster, laptop

HEADER_BYTES = 8

HARDWARE = [
    laptop(1),
    laptop(2, is_root=True),
    cluster(),
    cluster(link_mbit_s=10_000.0),
    cluster(1, 8),
]


@pytest.mark.parametrize("quick", [True, False])
@pytest.mark.parametrize("hardware", HARDWARE)
def test_every_run_is_real_and_fits_the_hardware(hardware: Hardware, quick: bool) -> None:
    planned = suites.suites_for(hardware, quick=quick)
    assert planned.keys() | suites.why_left_out(hardware).keys() == set(NAMES)
    for suite in planned.values():
        assert suite.repeats > 1 or (quick and suite.name == CLIENTS)
        for config in suite.points():
            assert config.backend == "ray"
            assert not config.is_modelled
            assert config.replicas <= max(hardware.hosts_max, hardware.hosts_apart_max)
            assert config.cores_per_host == (0 if hardware.has_quota else 1)
    peaks = planned[REPLICAS]
    skipped = {9} if quick and hardware.has_quota and hardware.hosts_max == 11 else set()
    assert {config.replicas for config in peaks.points()} == set(hardware.host_counts) - skipped


def test_a_quick_warm_up_outlasts_three_latencies_of_a_run_that_is_a_tenth_slower() -> None:
    """The latencies are those of the built-in measurement."""
    built_in = built_in_measurement()
    rates_rps = built_in.points[REPLICAS].set_index(["protocol", "replicas"])["throughput_rps"]
    for point in suites.suites_for(built_in.hardware, quick=True)[REPLICAS].points():
        latency_s = point.clients / rates_rps[point.protocol, point.replicas]  # Little's law.
        assert point.warmup_s >= 3 * latency_s / 0.9, point


@pytest.mark.parametrize("quick", [True, False])
@pytest.mark.parametrize(
    ("is_root", "with_quota", "on_test_bed"),
    [
        (False, {REPLICAS, CLIENTS, CRASHES}, set()),
        (True, {REPLICAS, CLIENTS}, {LINKS, UNLOADED, CRASHES}),
    ],
)
def test_root_adds_a_test_bed_and_leaves_the_cpu_bound_suites_alone(
    quick: bool, is_root: bool, with_quota: set[str], on_test_bed: set[str]
) -> None:
    hardware = laptop(2, is_root=is_root)
    planned = suites.suites_for(hardware, quick=quick)
    assert {name for name in planned if "soft_quota_cores" in planned[name].base} == with_quota
    assert suites.on_test_bed(hardware) == on_test_bed
    assert planned[REPLICAS] == suites.suites_for(laptop(2), quick=quick)[REPLICAS]


@pytest.mark.parametrize("quick", [True, False])
def test_the_client_curve_ends_with_two_loads_that_fill_all_windows(quick: bool) -> None:
    suite = suites.suites_for(laptop(2), quick=quick)[CLIENTS]
    for point in suite.points():
        if point.clients in suite.axes["clients"][-2:]:
            in_windows_bytes = max(point.window, point.dissemination_window) * point.batch_bytes_max
            request_bytes = point.request_bytes + HEADER_BYTES
            assert point.clients // point.replicas * request_bytes > in_windows_bytes


@pytest.mark.parametrize("name", [REPLICAS, LINKS])
def test_jpaxos_gets_the_clients_of_one_host_of_spaxos(name: str) -> None:
    points = suites.suites_for(laptop(2, is_root=True), quick=True)[name].points()
    clients = {config.protocol: config.clients for config in points if config.replicas == 7}
    assert clients["spaxos"] == 7 * clients["jpaxos"]


@pytest.mark.parametrize(
    "hardware", [laptop(2, 4, is_root=True), laptop(8, is_root=True), cluster()]
)
def test_a_quick_measurement_has_the_hosts_of_the_readme(hardware: Hardware) -> None:
    assert suites.suites_for(hardware, quick=True)[LINKS].axes["replicas"] == [3, 7]


@pytest.mark.parametrize(("rate", "is_run"), [(1000.0, True), (math.nan, True), (25_000.0, False)])
def test_links_that_a_core_cannot_fill_are_left_out_beforehand(rate: float, is_run: bool) -> None:
    hardware = cluster(link_mbit_s=rate)
    assert (LINKS in suites.suites_for(hardware, quick=False)) == is_run
    assert ("leader-network" in why_not_testable(hardware)) != is_run
