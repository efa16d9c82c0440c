"""The real hosts of a measurement, as its folder records them."""

import math
from enum import StrEnum

import msgspec

from experiments.runner.planning.fairness import client_cores

HOST_COUNTS = (3, 5, 7, 9, 11)
"""The numbers of hosts in the paper."""

PREDICTED_HOSTS = 7
"""The host count whose peaks test the model. No other claim needs as many."""

TEST_BED_MBIT_S = 10.0
"""A test bed's link rate in link-bound suites. Faster links cost the kernel a lot of CPU."""


class Setup(StrEnum):
    """Where the hosts come from."""

    CLUSTER = "cluster"
    PINNED_CORES = "pinned cores"
    SOFT_QUOTA = "soft quota"
    """The hosts share one machine. With root, a test bed also gives them links of their own."""
    TEST_BED = "test bed"
    """A test bed with cgroup quotas. It only describes the stored results of releases up to 1.1."""


class Hardware(msgspec.Struct, frozen=True, kw_only=True):
    """The hosts that a measurement runs on. Runs on different hardware must not be mixed."""

    setup: Setup
    hosts_max: int
    host_cores: float
    """1 for a host that is pinned to a core, and less for one with a CPU quota."""
    hosts_apart_max: int
    """The most hosts that each get a node and a link to themselves, without clients; maybe 0."""
    link_mbit_s: float | None
    """The rate of the slowest host link, if known. A test bed limits only some suites' links."""
    machines: int
    cores: int
    """The physical cores of all machines."""
    cpu_models: tuple[str, ...]
    keeps_cores_awake: bool = False

    @property
    def host_counts(self) -> list[int]:
        """The numbers of hosts that can be measured."""
        return [hosts for hosts in HOST_COUNTS if hosts <= self.hosts_max]

    @property
    def has_quota(self) -> bool:
        """Whether a host has less than a core."""
        return self.host_cores < 1

    @property
    def has_test_bed(self) -> bool:
        """Whether any suites of the measurement run on a test bed that it builds."""
        has_links = self.setup is Setup.SOFT_QUOTA and self.hosts_apart_max > 0
        return has_links or self.setup is Setup.TEST_BED

    def client_actors(self, hosts: int) -> int:
        """Return the number of client processes needed for `hosts` hosts."""
        return math.ceil(self.host_cores * client_cores(hosts))

    def differences(self, other: Hardware) -> list[str]:
        """Return the fields that keep a measurement from continuing on other hardware.

        A cluster may gain or lose spare nodes. One machine keeps its hosts, whatever its speed.
        """
        fields = ["cores", "cpu_models"]
        if Setup.CLUSTER in (self.setup, other.setup):
            fields = [name for name in self.__struct_fields__ if name not in ("machines", "cores")]
        return [name for name in fields if getattr(self, name) != getattr(other, name)]
