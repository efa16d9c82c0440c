"""A test bed that all tests share. They are skipped if this machine cannot have one."""

import sys
from collections.abc import Iterator

import pytest

from experiments.errors import InputError
from experiments.testbed import network
from experiments.testbed import testbed as beds
from experiments.testbed.testbed import Testbed
from tests.experiments.testbed import LIMITS, all_processes, assert_no_bed_is_left, set_link
from tests.support.guardian import if_abandoned


@pytest.fixture(scope="session")
def possible() -> None:
    """Skip the test if this machine cannot have a test bed."""
    try:
        network.check_prerequisites()
    except InputError as error:
        pytest.skip(str(error))


@pytest.fixture(scope="package")  # Its idle Ray would take CPU time from later tests.
def shared_bed(possible: None) -> Iterator[Testbed]:
    """Return a test bed of three hosts, and check at the end that it is gone.

    Its Ray notices soon that a node is lost. By default this takes 15 seconds.
    """
    with pytest.MonkeyPatch.context() as environment:
        environment.setenv("RAY_health_check_period_ms", "300")
        bed = beds.create(3, LIMITS)
    with if_abandoned(sys.executable, "-m", "experiments", "testbed", "down", str(bed.number)):
        try:
            yield bed
            processes = all_processes(bed.network)
        finally:
            bed.remove()
    assert_no_bed_is_left(bed, processes)


@pytest.fixture
def bed(shared_bed: Testbed) -> Iterator[Testbed]:
    """Return the shared test bed, and repair it after the test."""
    yield shared_bed
    for host in shared_bed.hosts:
        set_link(shared_bed.network, host, "up")
    stopped = [host for host in shared_bed.hosts if not _runs(shared_bed, host)]
    shared_bed.start_ray(stopped, beds.RESTARTS)


def _runs(bed: Testbed, host: str) -> bool:
    return bool(bed.network.processes(host))
