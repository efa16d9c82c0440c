"""The rules that make a comparison on unmodelled hosts fair. Sweeps and reproductions share them.

- Hosts get a core each, because S-Paxos has two processes per host, and JPaxos one.
- A peak waits for lagging replicas. TCP shares a full uplink unevenly, and a quorum that ran ahead
  would inflate the peak.
- Clients run apart from the hosts, whose links and cores they would otherwise share.
- Large requests are sized to fill the link. Otherwise a fast link would measure only Python.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from itertools import cycle, islice
from typing import NamedTuple, Self

from actors.cluster.inventory import Node, client_nodes
from experiments.suite.definition import Survey
from experiments.suite.run_config import Value

_LARGE_REQUESTS_PER_S = 4000
"""Requests are sized to fill a link at this rate or less, as far as the sizes allow."""

_LARGE_REQUEST_SIZES: tuple[int, ...] = tuple(2**exponent for exponent in range(10, 17))


def fair_settings(*, can_pin: bool) -> dict[str, Value]:
    """Return the settings with which no protocol has an advantage at its peak."""
    return {"cores_per_host": int(can_pin), "lagging_replicas": "wait"}


def large_request_bytes(link_mbit_s: float | None) -> int:
    """Return a request size that should make a link the bottleneck. Its rate may be unknown."""
    needed_bytes = (link_mbit_s or math.inf) * 1e6 / 8 / _LARGE_REQUESTS_PER_S
    enough = [size for size in _LARGE_REQUEST_SIZES if size >= needed_bytes]
    return min(enough, default=max(_LARGE_REQUEST_SIZES))


def slowest_link_mbit_s(nodes: Iterable[Node]) -> float | None:
    """Return the lowest link rate that a node for hosts states, if any does."""
    known = [node.link_mbit_s for node in nodes if node.takes_hosts and node.link_mbit_s > 0]
    return min(known, default=None)


def survey_of(nodes: Sequence[Node], hosts: int) -> Survey:
    """Return what some nodes allow for a number of hosts."""
    if not any(node.takes_hosts for node in nodes):  # The first run will say so.
        return Survey(can_pin=False, client_actors_max=1)
    layout = WorstLayout.of(hosts, 1.0, nodes)
    return Survey(
        can_pin=layout.fits and all(node.can_pin for node in nodes),
        client_actors_max=max(1, math.floor(layout.cores_apart or layout.spare_cores)),
        link_mbit_s=slowest_link_mbit_s(nodes) or 0.0,
    )


def client_cores(hosts: int) -> int:
    """Return the cores that clients need to saturate S-Paxos on hosts with one core each.

    They use about 2 cores for 3 hosts, and 3.3 for 7. The rest is for Ray and the command.
    """
    return hosts // 2 + 2


def cores_needed(hosts: int) -> int:
    """Return the cores that hosts with one core each, and their clients, need together."""
    return hosts + client_cores(hosts)


class WorstLayout(NamedTuple):
    """The worst-case placement of some hosts and their clients."""

    fits: bool
    is_apart: bool
    """Whether no host shares its node with another, or with clients."""
    cores_apart: float
    """The cores for clients on nodes without hosts; 0 if hosts share nodes with each other."""

    spare_cores: float
    """The cores that the hosts leave for clients on all nodes."""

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
            host_cores * cores_needed(hosts) <= _usable_cores(nodes)
            and host_cores * hosts_per_node <= room_cores
            and sum(spare_cores[index] for index in for_clients) >= needed_cores
            and (is_apart or host_cores == 1)  # Only whole cores can be pinned.
        )
        cores_apart = sum(cores for index, cores in spare_cores.items() if index not in hosts_on)
        all_spare = sum(max(0.0, cores) for cores in spare_cores.values())
        return cls(fits, is_apart, cores_apart if hosts_per_node == 1 else 0.0, all_spare)


def machine_cores(nodes: Iterable[Node]) -> int:
    """Return the physical cores of the machines on which some nodes run."""
    return len({(node.machine, core) for node in nodes for core in node.core_ids})


def _usable_cores(nodes: Iterable[Node]) -> float:
    """Return the cores that nodes can keep busy together. Those of one machine share its cores."""
    by_machine: defaultdict[str, list[Node]] = defaultdict(list)
    for node in nodes:
        by_machine[node.machine].append(node)
    return sum(
        min(machine_cores(on_machine), sum(node.cores for node in on_machine))
        for on_machine in by_machine.values()
    )
