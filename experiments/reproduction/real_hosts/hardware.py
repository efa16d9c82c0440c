"""The real hosts of a measurement, and how many of them fit on some machines."""

import math
from collections import Counter
from collections.abc import Sequence
from enum import StrEnum
from itertools import cycle, islice
from typing import NamedTuple, Self

import msgspec

from actors.cluster.inventory import Node, client_nodes
from experiments.runner.planning.fairness import (
    MACHINE_SHARE,
    QUOTA_MAX,
    client_cores,
    machine_cores,
    slowest_link_mbit_s,
    usable_cores,
)
from experiments.suite.run_config import QUOTA_CORES_MIN

HOST_COUNTS = (3, 5, 7, 9, 11)
"""The numbers of hosts in the paper."""

PREDICTED_HOSTS = 7
"""The host count whose peaks test the model. No other claim needs as many."""

QUOTA_MIN = 0.045
"""The minimum cores per host on the reference machine; a slower one needs proportionally more.

With less, idle overhead takes a noticeable part of the quota, and batches leave before they fill.
"""

LINKED_HOST_CORES = 0.15
"""The cores that a test bed needs per host and client, if slow links are the bottleneck."""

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
    client_actors_apart: int | None = None
    """How many client actors fit on the nodes that `hosts_apart_max` hosts leave; None for all."""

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

    def differences(self, other: "Hardware") -> list[str]:
        """Return the fields in which other hosts differ. Spare machines and cores do not count."""
        spare = ["machines", "cores", "client_actors_apart"]
        if self.setup is Setup.SOFT_QUOTA:  # The quotas were sized for the cores.
            spare = []
        fields = [name for name in self.__struct_fields__ if name not in spare]
        return [name for name in fields if getattr(self, name) != getattr(other, name)]


def cores_needed(hosts: int) -> int:
    """Return the cores that hosts with one core each, and their clients, need together."""
    return hosts + client_cores(hosts)


def on_nodes(nodes: Sequence[Node], setup: Setup) -> Hardware | None:
    """Return the most hosts that fit on some nodes, or None if fewer than three do.

    Hosts share nodes with each other or with clients only if too few can have their own. The nodes
    for hosts must have equal quotas.
    """
    for_hosts = [node for node in nodes if node.takes_hosts]
    if not for_hosts:
        return None
    host_cores = min(1.0, *(node.cores for node in for_hosts))
    layouts = {hosts: _Layout.of(hosts, host_cores, nodes) for hosts in HOST_COUNTS}
    fitting = [hosts for hosts, layout in layouts.items() if layout.fits]
    if not fitting:
        return None
    apart = [hosts for hosts in fitting if layouts[hosts].is_apart]
    hosts_max = max(apart) if max(apart, default=0) >= PREDICTED_HOSTS else max(fitting)
    with_links = [hosts for hosts in fitting if hosts <= hosts_max and layouts[hosts].cores_apart]
    return Hardware(
        setup=setup,
        hosts_max=hosts_max,
        host_cores=host_cores,
        hosts_apart_max=max(with_links, default=0),
        link_mbit_s=slowest_link_mbit_s(nodes) if with_links else None,
        machines=len({node.machine for node in nodes}),
        cores=machine_cores(nodes),
        cpu_models=tuple(sorted({node.cpu_model for node in for_hosts})),
        client_actors_apart=math.ceil(layouts[with_links[-1]].cores_apart) if with_links else None,
    )


def with_soft_quota(machine: Node, slowness: float, *, has_test_bed: bool) -> Hardware | None:
    """Return the most hosts that can share a machine, or None if fewer than three can.

    The machine takes `slowness` times as long as the reference. If it is too slow for three hosts,
    they get all that it has, and `are_too_small`.
    """
    machine = machine.with_equal_cores()  # Hosts with a quota run on any of these.
    usable_percent = 100 * MACHINE_SHARE * machine.cores
    quotas = {
        hosts: min(QUOTA_MAX, math.floor(usable_percent / cores_needed(hosts)) / 100)
        for hosts in HOST_COUNTS
    }
    possible = [hosts for hosts, quota in quotas.items() if quota >= QUOTA_CORES_MIN]
    if not possible:
        return None
    fitting = [hosts for hosts in possible if not are_too_small(quotas[hosts], slowness)]
    hosts_max = max(fitting, default=min(possible))
    linked = [n for n in HOST_COUNTS if LINKED_HOST_CORES * cores_needed(n) <= machine.cores]
    hosts_apart_max = max(linked, default=0) if has_test_bed else 0
    return Hardware(
        setup=Setup.SOFT_QUOTA,
        hosts_max=hosts_max,
        host_cores=quotas[hosts_max],
        hosts_apart_max=hosts_apart_max,
        link_mbit_s=TEST_BED_MBIT_S if hosts_apart_max else None,
        machines=1,
        cores=len(machine.core_ids),
        cpu_models=(machine.cpu_model,),
        keeps_cores_awake=_can_stay_awake(machine),
    )


def moved_to(stored: Hardware, machine: Node) -> Hardware:
    """Return stored hosts with quotas as another machine would run them, whatever its speed."""
    machine = machine.with_equal_cores()
    return msgspec.structs.replace(
        stored,
        cores=len(machine.core_ids),
        cpu_models=(machine.cpu_model,),
        keeps_cores_awake=_can_stay_awake(machine),
    )


def _can_stay_awake(machine: Node) -> bool:
    """Return whether busy loops can run. They need Linux, and would use up a cgroup quota."""
    return machine.can_pin and machine.cores == len(machine.core_ids)


def are_too_small(host_cores: float, slowness: float) -> bool:
    """Return whether idle overhead takes enough of a host's quota to bias a speedup."""
    return host_cores < QUOTA_MIN * slowness


class _Layout(NamedTuple):
    """The worst-case placement of some hosts and their clients."""

    fits: bool
    is_apart: bool
    """Whether no host shares its node with another, or with clients."""
    cores_apart: float
    """The cores for clients on nodes without hosts; 0 if hosts share nodes with each other."""

    @classmethod
    def of(cls, hosts: int, host_cores: float, nodes: Sequence[Node]) -> Self:
        """Lay out hosts with `host_cores` each. At least one node must take hosts."""
        # Ray spreads the hosts evenly. Assume that it first takes the nodes that clients need most.
        for_hosts = [index for index, node in enumerate(nodes) if node.takes_hosts]
        for_hosts.sort(key=lambda index: -nodes[index].takes_clients * nodes[index].cores)
        hosts_on = Counter(islice(cycle(for_hosts), hosts))
        hosts_per_node = max(hosts_on.values())
        room_cores = min(nodes[index].with_equal_cores().cores for index in for_hosts)
        spare_cores = {
            index: node.cores - host_cores * hosts_on[index]
            for index, node in enumerate(nodes)
            if node.takes_clients
        }
        needed_cores = host_cores * client_cores(hosts)
        for_clients = client_nodes(spare_cores, hosts_on, needed_cores)
        is_apart = hosts_per_node == 1 and for_clients.isdisjoint(hosts_on)
        fits = (
            host_cores * cores_needed(hosts) <= usable_cores(nodes)
            and host_cores * hosts_per_node <= room_cores
            and sum(spare_cores[index] for index in for_clients) >= needed_cores
            and (is_apart or host_cores == 1)  # Only whole cores can be pinned.
        )
        cores_apart = sum(cores for index, cores in spare_cores.items() if index not in hosts_on)
        return cls(fits, is_apart, cores_apart if hosts_per_node == 1 else 0.0)
