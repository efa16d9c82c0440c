"""The rules that make a comparison on unmodelled hosts fair. Sweeps and reproductions share them.

- Hosts get a core each, because S-Paxos has two processes per host, and JPaxos one.
- A peak waits for lagging replicas. TCP shares a full uplink unevenly, and a quorum that ran ahead
  would inflate the peak.
- Clients run apart from the hosts (`actors.cluster.layout`), with at most an actor per core.
- Large requests are sized to fill the link. Otherwise a fast link would measure only Python.
"""

import math
from collections import defaultdict
from collections.abc import Iterable, Sequence

from actors.cluster.inventory import Node
from actors.cluster.links import Link
from experiments.suite.definition import Survey
from experiments.suite.run_config import Value

QUOTA_MAX = 0.5
"""The largest soft quota. Nearer a whole core, one thread could not make up for late wake-ups."""

MACHINE_SHARE = 0.8
"""The share of one machine that hosts and clients may use together."""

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


def survey_of(
    nodes: Sequence[Node], hosts: int, quota_cores: float = 0.0, links: Sequence[Link] = ()
) -> Survey:
    """Return what some hosts and their clients can have on the nodes that they will use.

    Hosts with a soft quota take only that much, and are not pinned.
    """
    for_hosts = [node for node in nodes if node.takes_hosts]
    if not for_hosts:
        return Survey(can_pin=False, client_actors_max=1)
    hosts_per_node = math.ceil(hosts / len(for_hosts))
    for_clients = [node for node in nodes if node.takes_clients]
    host_cores = hosts_per_node * (quota_cores or 1)
    spare_cores = sum(max(0, node.cores - host_cores * node.takes_hosts) for node in for_clients)
    can_pin = (
        not quota_cores
        and all(node.can_pin for node in nodes)
        and all(node.with_equal_cores().cores >= hosts_per_node for node in for_hosts)
        and min(spare_cores, usable_cores(nodes) - hosts) >= 1
    )
    stated_mbit_s = slowest_link_mbit_s(nodes) or 0.0
    rates_mbit_s = (
        max(rate.mbit_s, stated_mbit_s) if rate.is_lower_bound else rate.mbit_s
        for link in links
        if link.hosts
        for rate in (link.up, link.down)
    )
    link_mbit_s = min(rates_mbit_s, default=stated_mbit_s)
    return Survey(can_pin, max(1, math.floor(spare_cores)), link_mbit_s, links=tuple(links))


def client_cores(hosts: int) -> int:
    """Return the cores that clients need to saturate S-Paxos on hosts with one core each.

    They use about 2 cores for 3 hosts, and 3.3 for 7. The rest is for Ray and the command.
    """
    return hosts // 2 + 2


def cores_needed(hosts: int) -> int:
    """Return the cores that hosts with one core each, and their clients, need together."""
    return hosts + client_cores(hosts)


def host_cores(nodes: Sequence[Node], hosts: int) -> float:
    """Return the share of a core that each host can have for itself; 1 for a whole core."""
    if _cores_per_host(nodes, hosts) >= 1 and survey_of(nodes, hosts).can_pin:
        return 1.0
    equal = [node.with_equal_cores() for node in nodes]  # Hosts with a quota run only on these.
    return min(MACHINE_SHARE * _cores_per_host(equal, hosts), QUOTA_MAX)


def machine_cores(nodes: Iterable[Node]) -> int:
    """Return the physical cores of the machines on which some nodes run."""
    return len({(node.machine, core) for node in nodes for core in node.core_ids})


def usable_cores(nodes: Iterable[Node]) -> float:
    """Return the cores that nodes can keep busy together. Those of one machine share its cores."""
    by_machine: defaultdict[str, list[Node]] = defaultdict(list)
    for node in nodes:
        by_machine[node.machine].append(node)
    return sum(
        min(machine_cores(on_machine), sum(node.cores for node in on_machine))
        for on_machine in by_machine.values()
    )


def _cores_per_host(nodes: Sequence[Node], hosts: int) -> float:
    """Return a host's share of the most crowded machine. Clients there get theirs in proportion."""
    nodes_for_hosts = sum(node.takes_hosts for node in nodes)
    shares = []
    for machine in {node.machine for node in nodes if node.takes_hosts}:
        on_machine = [node for node in nodes if node.machine == machine]
        own_nodes = sum(node.takes_hosts for node in on_machine)
        needed_cores = min(hosts, own_nodes * math.ceil(hosts / nodes_for_hosts))
        if any(node.takes_clients for node in on_machine):
            needed_cores += client_cores(hosts)
        shares.append(usable_cores(on_machine) / needed_cores)
    return min(shares, default=1.0)
