"""The real hosts of a measurement, and how many of them fit on some machines."""

import math
from collections.abc import Sequence
from enum import StrEnum
from typing import NamedTuple

import msgspec

HOST_COUNTS = (3, 5, 7, 9, 11)
"""The numbers of hosts in the paper."""

PREDICTED_HOSTS = 7
"""The hosts whose peaks test the model. No other claim needs as many."""

QUOTA_MIN = 0.15
"""The least cores of a host on a test bed. With fewer, idle actors would decide the result."""

TEST_BED_MBIT_S = 10.0
"""The links of a test bed where they are meant to limit. Faster ones cost the kernel much CPU."""


class Setup(StrEnum):
    """Where the hosts come from."""

    CLUSTER = "cluster"
    PINNED_CORES = "pinned cores"
    TEST_BED = "test bed"
    """One that the measurement builds, so that it can change the limits between its suites."""


class Hardware(msgspec.Struct, frozen=True, kw_only=True):
    """The hosts that a measurement runs on. Runs on different hardware must not be mixed."""

    setup: Setup
    hosts_max: int
    host_cores: float
    """1 for a host that is pinned to a core, and less for one with a CPU quota."""
    hosts_apart_max: int
    """The most hosts that each get a node and a link to themselves, without clients; maybe 0."""
    link_mbit_s: float | None
    """The slowest link of a host, if it is known. A test bed has it only for some suites."""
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

    def client_actors(self, hosts: int) -> int:
        """Return the number of processes that the clients of so many hosts need."""
        return math.ceil(self.host_cores * client_cores(hosts))

    def differences(self, other: "Hardware") -> list[str]:
        """Return the fields in which other hosts differ. Spare machines and cores do not count."""
        fields = [name for name in self.__struct_fields__ if name not in ("machines", "cores")]
        return [name for name in fields if getattr(self, name) != getattr(other, name)]


class Node(NamedTuple):
    """A Ray node, or this machine."""

    machine: str
    core_ids: frozenset[int]
    """The physical cores that the node may run on. Other nodes of its machine may share them."""
    quota_cores: float
    cpu_model: str
    link_mbit_s: float = math.nan
    takes_hosts: bool = True
    takes_clients: bool = True

    @property
    def cores(self) -> float:
        """The cores that it can keep busy."""
        return min(len(self.core_ids), self.quota_cores)


def client_cores(hosts: int) -> int:
    """Return the cores that clients need to saturate S-Paxos on hosts with one core each.

    They use about 2 cores for 3 hosts, and 3.3 for 7. The rest is for Ray and the command.
    """
    return hosts // 2 + 2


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
    by_machine: dict[str, list[Node]] = {}
    for node in nodes:
        by_machine.setdefault(node.machine, []).append(node)
    usable_cores = sum(map(_usable_cores, by_machine.values()))
    fitting = [hosts for hosts in HOST_COUNTS if host_cores * cores_needed(hosts) <= usable_cores]
    apart = [hosts for hosts in fitting if _fit_apart(hosts, host_cores, nodes)]
    pinned = [hosts for hosts in fitting if host_cores == 1 and _fit_pinned(hosts, nodes)]
    if not (apart or pinned):
        return None
    hosts_apart_max = max(apart, default=0)
    are_enough_apart = hosts_apart_max >= PREDICTED_HOSTS
    known_links = [node.link_mbit_s for node in for_hosts if node.link_mbit_s > 0]
    return Hardware(
        setup=setup,
        hosts_max=hosts_apart_max if are_enough_apart else max(apart + pinned),
        host_cores=host_cores,
        hosts_apart_max=hosts_apart_max,
        link_mbit_s=min(known_links) if apart and known_links else None,
        machines=len(by_machine),
        cores=sum(_machine_cores(on_machine) for on_machine in by_machine.values()),
        cpu_models=tuple(sorted({node.cpu_model for node in for_hosts})),
    )


def on_test_bed(machine: Node) -> Hardware | None:
    """Return the most hosts of a test bed on a machine, or None if fewer than three fit."""
    quotas = {hosts: machine.cores / cores_needed(hosts) for hosts in HOST_COUNTS}
    fitting = [hosts for hosts, quota in quotas.items() if quota >= QUOTA_MIN]
    if not fitting:
        return None
    return Hardware(
        setup=Setup.TEST_BED,
        hosts_max=max(fitting),
        host_cores=math.floor(100 * quotas[max(fitting)]) / 100,
        hosts_apart_max=max(fitting),
        link_mbit_s=TEST_BED_MBIT_S,
        machines=1,
        cores=len(machine.core_ids),
        cpu_models=(machine.cpu_model,),
        keeps_cores_awake=machine.cores == len(machine.core_ids),  # It would use up a quota.
    )


def _machine_cores(on_machine: Sequence[Node]) -> int:
    return len({core for node in on_machine for core in node.core_ids})


def _usable_cores(on_machine: Sequence[Node]) -> float:
    """Return the cores that the nodes of one machine can keep busy together."""
    return min(_machine_cores(on_machine), sum(node.cores for node in on_machine))


def _fit_apart(hosts: int, host_cores: float, nodes: Sequence[Node]) -> bool:
    """Return whether each host gets a node, and the other nodes are enough for the clients."""
    if hosts > sum(node.takes_hosts for node in nodes):
        return False
    # Ray chooses the nodes of the hosts, so assume that it takes those that clients need most.
    for_both = sorted(node.cores for node in nodes if node.takes_hosts and node.takes_clients)
    left_by_hosts = for_both[: max(0, len(for_both) - hosts)]
    for_clients = [node.cores for node in nodes if node.takes_clients and not node.takes_hosts]
    return sum(left_by_hosts + for_clients) >= host_cores * client_cores(hosts)


def _fit_pinned(hosts: int, nodes: Sequence[Node]) -> bool:
    """Return whether hosts that are spread evenly leave enough cores where clients may run."""
    for_hosts = [node for node in nodes if node.takes_hosts]
    hosts_per_node = math.ceil(hosts / len(for_hosts))
    # A client would share the core of a host if Ray placed it on a node without a spare one.
    if any(node.cores < hosts_per_node + int(node.takes_clients) for node in for_hosts):
        return False
    hosts_beside_clients = hosts_per_node * sum(node.takes_clients for node in for_hosts)
    cores_of_client_nodes = sum(node.cores for node in nodes if node.takes_clients)
    return cores_of_client_nodes - min(hosts, hosts_beside_clients) >= client_cores(hosts)
