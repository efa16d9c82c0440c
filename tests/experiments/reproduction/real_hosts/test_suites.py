import math

import pytest

from experiments.reproduction.of_real_hosts import why_not_testable
from experiments.reproduction.real_hosts import suites
from experiments.reproduction.real_hosts.hardware import Hardware
from experiments.suite import expand
from experiments.suite.measured_suites import LINKS, NAMES, REPLICAS
from tests.experiments.reproduction.real_hosts.made_up import bed_on, cluster

HARDWARE = [bed_on(1), bed_on(2), cluster(), cluster(link_mbit_s=10_000.0), cluster(1, 8)]


@pytest.mark.parametrize("quick", [True, False])
@pytest.mark.parametrize("hardware", HARDWARE)
def test_every_run_is_real_is_repeated_and_fits_the_hardware(
    hardware: Hardware, quick: bool
) -> None:
    planned = suites.suites_for(hardware, quick=quick)
    assert planned.keys() | suites.why_left_out(hardware).keys() == set(NAMES)
    for suite in planned.values():
        assert suite.repeats > 1
        for config in suite.points():
            assert config.backend == "ray"
            assert not config.is_modelled
            assert config.replicas <= max(hardware.hosts_max, hardware.hosts_apart_max)
            assert config.cores_per_host == (0 if hardware.has_quota else 1)
    peaks = planned[REPLICAS]
    assert {config.replicas for config in peaks.points()} == set(hardware.host_counts)


def test_the_load_of_a_quick_measurement_on_two_cores_leaves_time_to_start_actors() -> None:
    planned = suites.suites_for(bed_on(2), quick=True).values()
    runs = [run.config for suite in planned for run in expand(suite)]
    assert sum(run.load_s / (2 if run.pairing == "duet" else 1) for run in runs) < 8 * 60


@pytest.mark.parametrize("name", [REPLICAS, LINKS])
def test_jpaxos_gets_the_clients_of_one_host_of_spaxos(name: str) -> None:
    points = suites.suites_for(bed_on(2), quick=True)[name].points()
    clients = {config.protocol: config.clients for config in points}
    assert clients["spaxos"] == 7 * clients["jpaxos"]


@pytest.mark.parametrize("hardware", [bed_on(2, 4), bed_on(16), cluster()])
def test_a_quick_measurement_has_the_hosts_of_the_readme(hardware: Hardware) -> None:
    assert suites.suites_for(hardware, quick=True)[LINKS].axes["replicas"] == [3, 7]


@pytest.mark.parametrize(("rate", "is_run"), [(1000.0, True), (math.nan, True), (25_000.0, False)])
def test_links_that_a_core_cannot_fill_are_left_out_beforehand(rate: float, is_run: bool) -> None:
    hardware = cluster(link_mbit_s=rate)
    assert (LINKS in suites.suites_for(hardware, quick=False)) == is_run
    assert ("leader-network" in why_not_testable(hardware)) != is_run
