"""Chooses the Ray node of each unmodelled host and client actor. This module does not import Ray.

The rules, in order of priority:

1. Hosts get distinct nodes, and leave a node to the clients, as far as the nodes allow.
2. An actor returns to the first of its earlier nodes that rule 1 allows.
3. Clients use only nodes without hosts, even if they must share CPUs there. If there is no such
   node, they all run beside one host, which is not the leader.
4. A new host avoids the head, and the node that suits the clients best.

Addresses break ties, so a cluster that restarts on the same machines gets the same layout.
"""

import math
from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from itertools import chain
from typing import NamedTuple, Self

from actors.cluster.demand import Demand, Fit, Nodes, free_part

ID_DIGITS = 6
"""How many final digits of a node's id identify it in results."""

_CPU_STEPS = 10_000
"""Ray counts a CPU in this many steps."""


class Layout(NamedTuple):
    """The node id of each host and each client actor of a run."""

    hosts: tuple[str, ...]
    clients: tuple[str, ...]
    cpus_per_client: float = 1.0
    """Below 1 if a node has more client actors than spare CPUs."""

    @classmethod
    def parse(cls, text: str) -> Self:
        """Parse the column `layout`, which has only the end of each id."""
        hosts, _, clients = text.partition(";")
        return cls(tuple(hosts.split()), tuple(clients.split()))

    def __str__(self) -> str:
        groups = self.hosts, self.clients
        return "; ".join(" ".join(node[-ID_DIGITS:] for node in group) for group in groups)

    @property
    def nodes(self) -> frozenset[str]:
        """The ids of all its nodes."""
        return frozenset(self.hosts + self.clients)


def are_clients_apart(layouts: Sequence[Layout]) -> bool:
    """Return whether each host of these concurrent runs has a node to itself."""
    hosts = [node for layout in layouts for node in layout.hosts]
    clients = {node for layout in layouts for node in layout.clients}
    return len(set(hosts) - clients) == len(hosts)


def nodes_of(layouts: Iterable[Layout], nodes: Nodes) -> set[str]:
    """Return the ids of the nodes that any of these layouts uses, as far as they still exist."""
    return set(_named(nodes, (node for layout in layouts for node in layout.nodes)))


def lay_out(
    demand: Demand,
    nodes: Nodes,
    earlier: Sequence[Sequence[Layout]] = ((),),
    victims: Collection[int] = (),
) -> list[Layout]:
    """Return a layout for each run of a demand, or none if the runs do not fit.

    `earlier` has each run's earlier layouts, oldest first. A fault kills the nodes of the hosts
    `victims`, so they are kept from the head and the clients, as the leader is.
    """
    if demand.fit(nodes) is Fit.NONE:
        return []
    runs = len(earlier)
    replicas, client_actors = len(demand.hosts) // runs, demand.client_actors // runs

    def by_preference(name: str) -> tuple[bool, int, str, str]:
        node = nodes[name]
        return node.is_head, len(node.address), node.address, name

    planner = _Planner(
        demand,
        {name: nodes[name] for name in sorted(nodes, key=by_preference)},
        host_homes=[
            _homes(nodes, (layout.hosts for layout in of_run), host)
            for of_run in earlier
            for host in range(replicas)
        ],
        client_homes=[
            _homes(nodes, (layout.clients for layout in of_run), client)
            for of_run in earlier
            for client in range(client_actors)
        ],
        known=nodes_of(chain(*earlier), nodes),
        key_hosts={*range(0, len(demand.hosts), replicas), *victims},
    )
    if (whole := planner.plan()) is None:
        return []
    return [
        whole._replace(
            hosts=whole.hosts[run * replicas : (run + 1) * replicas],
            clients=whole.clients[run * client_actors : (run + 1) * client_actors],
        )
        for run in range(runs)
    ]


class _Planner(NamedTuple):
    """Places the actors of a demand one by one. An actor's *homes* are its earlier nodes."""

    demand: Demand
    nodes: Nodes
    host_homes: Sequence[Sequence[str]]
    client_homes: Sequence[Sequence[str]]
    known: Collection[str]
    """The homes of all actors, including those that this demand lacks."""
    key_hosts: Collection[int]
    """The leaders and the victims."""

    def plan(self) -> Layout | None:
        """Return one layout for all actors, or None if an actor finds no CPU."""
        if not (hosts := self._place_hosts()):
            return None
        hosts_on = Counter(hosts)
        spare_cpus = {
            name: node.cpus
            for name, node in free_part(self.nodes, hosts_on).items()
            if self.demand.clients.matches(node.labels)
        }
        if not spare_cpus:
            return None
        clients = self._place_clients(self._client_nodes(hosts, spare_cpus), hosts_on)
        share = min(spare_cpus[name] / count for name, count in Counter(clients).items())
        return Layout(hosts, clients, min(1.0, math.floor(share * _CPU_STEPS) / _CPU_STEPS))

    def _place_hosts(self) -> tuple[str, ...]:
        """Return the node of each host, or nothing if a host finds no CPU."""
        hosts = range(len(self.demand.hosts))
        in_order = sorted(hosts, key=lambda host: host not in self.key_hosts)
        best = self._separation({})
        placed: dict[int, str] = {}

        def place(host: int, candidates: Iterable[str]) -> None:
            selector, hosts_on = self.demand.hosts[host], Counter(placed.values())
            for name in candidates:
                node = self.nodes[name]
                is_possible = selector.matches(node.labels) and node.cpus > hosts_on[name]
                if is_possible and self._separation(placed | {host: name}) == best:
                    placed[host] = name
                    return

        for host in in_order:  # These come first, so that a homeless host displaces nobody.
            place(host, [name for name in self.host_homes[host] if name not in placed.values()])
        for host in in_order:
            if host not in placed:
                place(host, self._ranked_for_host(host, Counter(placed.values())))
        return tuple(placed[host] for host in hosts) if len(placed) == len(hosts) else ()

    def _separation(self, placed: dict[int, str]) -> tuple[int, bool]:
        """Return how many distinct nodes the hosts can still get, and whether clients get one."""
        used = set(placed.values())
        others = tuple(each for host, each in enumerate(self.demand.hosts) if host not in placed)
        unused = {name: node for name, node in self.nodes.items() if name not in used}
        for_hosts, for_clients = self.demand._replace(hosts=others).assign(unused)
        return len(used) + len(for_hosts), bool(for_clients)

    def _ranked_for_host(self, host: int, hosts_on: Counter[str]) -> list[str]:
        _, for_clients = self.demand.assign(self.nodes)

        def rank(name: str) -> tuple[int, ...]:
            node = self.nodes[name]
            return (
                hosts_on[name],
                _position(name, self.host_homes[host]),
                name in self.known,
                name in for_clients,
                node.is_head,
                self.demand.clients.matches(node.labels),
                -node.cpus,
            )

        return sorted(self.nodes, key=rank)

    def _client_nodes(self, hosts: Sequence[str], spare_cpus: dict[str, int]) -> list[str]:
        """Return the nodes that the client actors may use."""
        if apart := [name for name in spare_cpus if name not in hosts]:
            return apart
        if len(set(hosts)) < len(hosts):  # The hosts compete for cores anyway.
            return list(spare_cpus)
        key_nodes = {name for host, name in enumerate(hosts) if host in self.key_hosts}

        def rank(name: str) -> tuple[int, ...]:
            home = _position(name, self.client_homes[0])
            return name in key_nodes, home, -spare_cpus[name], -hosts.index(name)

        return [min(spare_cpus, key=rank)]

    def _place_clients(self, allowed: Sequence[str], hosts_on: Counter[str]) -> tuple[str, ...]:
        """Spread the client actors over the allowed nodes."""
        clients: list[str] = []

        def rank(name: str) -> tuple[float, ...]:
            room = max(1, self.demand.client_room(self.nodes[name]) - hosts_on[name])
            home = _position(name, self.client_homes[len(clients)])
            crowding = max(1.0, (clients.count(name) + 1) / room)
            return home, crowding, clients.count(name), -room

        while len(clients) < self.demand.client_actors:
            clients.append(min(allowed, key=rank))
        return tuple(clients)


def _homes(nodes: Nodes, earlier: Iterable[Sequence[str]], number: int) -> list[str]:
    """Return an actor's earlier nodes that still exist, given those of all actors of its role."""
    return _named(nodes, (of_role[number] for of_role in earlier if number < len(of_role)))


def _named(nodes: Nodes, id_ends: Iterable[str]) -> list[str]:
    return [name for end in dict.fromkeys(id_ends) for name in nodes if name.endswith(end)]


def _position(name: str, homes: Sequence[str]) -> int:
    return homes.index(name) if name in homes else len(homes)
