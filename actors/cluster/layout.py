"""Chooses the Ray node of each unmodelled host and client actor. This module does not import Ray.

The rules, in order of priority:

1. Hosts get distinct nodes, and leave a node to the clients, as far as the nodes allow.
2. An actor returns to the first of its earlier nodes that rule 1 allows.
3. Clients use only nodes without hosts, even if they must share CPUs there. If there is no such
   node, they all run beside one host, which is not the leader.
4. A new host avoids the head, and the node that suits the clients best.

Ray renews the ids of its nodes when it restarts. If an earlier node is gone, the nodes at its
address take its place. Addresses also break ties, so new sweeps on the same machines agree.
"""

import math
import re
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import chain
from typing import NamedTuple, Self

from actors.cluster.demand import Demand, Fit, Nodes, free_part

ID_DIGITS = 6
"""How many final digits of a node's id identify it in results."""

_CPU_STEPS = 10_000
"""Ray counts a CPU in this many steps."""

_Homes = Mapping[str, int]
"""The rank of each of an actor's earlier nodes, lowest first. Nodes at one address may tie."""


class Layout(NamedTuple):
    """The node id of each host and each client actor of a run."""

    hosts: tuple[str, ...]
    clients: tuple[str, ...]
    cpus_per_client: float = 1.0
    """Below 1 if a node has more client actors than spare CPUs."""
    addresses: frozenset[tuple[str, str]] = frozenset()
    """The id and the IP address of each of its nodes whose address is known."""

    @classmethod
    def parse(cls, text: str) -> Self:
        """Parse the column `layout`. It has only the end of each id, and in 1.1 no addresses."""
        hosts, _, clients = re.sub(r"@[^ ;]+", "", text).partition(";")
        addresses = dict(re.findall(r"(\w+)@([^ ;]+)", text))
        return cls(tuple(hosts.split()), tuple(clients.split())).with_addresses(addresses)

    def __str__(self) -> str:
        at = {node: f"@{address}" for node, address in self.addresses}
        return "; ".join(
            " ".join(node[-ID_DIGITS:] + at.get(node, "") for node in group)
            for group in (self.hosts, self.clients)
        )

    def with_addresses(self, addresses: Mapping[str, str]) -> Self:
        """Return this layout with the addresses of its nodes, given by their ids."""
        known = frozenset((node, addresses[node]) for node in self.nodes if addresses.get(node))
        return self._replace(addresses=known)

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
    """Return the ids of the nodes that any of these layouts uses, or that take their place."""
    finder = _HomeFinder(nodes, layouts)
    return set(finder.homes(finder.earlier_ids))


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

    finder = _HomeFinder(nodes, chain(*earlier))
    planner = _Planner(
        demand,
        {name: nodes[name] for name in sorted(nodes, key=by_preference)},
        host_homes=[
            finder.homes(each.hosts[host] for each in of_run if host < len(each.hosts))
            for of_run in earlier
            for host in range(replicas)
        ],
        client_homes=[
            finder.homes(each.clients[client] for each in of_run if client < len(each.clients))
            for of_run in earlier
            for client in range(client_actors)
        ],
        known=finder.homes(finder.earlier_ids),
        key_hosts={*range(0, len(demand.hosts), replicas), *victims},
    )
    if (whole := planner.plan()) is None:
        return []
    addresses = {name: node.address for name, node in nodes.items()}
    return [
        whole._replace(
            hosts=whole.hosts[run * replicas : (run + 1) * replicas],
            clients=whole.clients[run * client_actors : (run + 1) * client_actors],
        ).with_addresses(addresses)
        for run in range(runs)
    ]


class _HomeFinder:
    """Finds the nodes of earlier layouts among the present ones."""

    def __init__(self, nodes: Nodes, earlier: Iterable[Layout]) -> None:
        layouts = list(earlier)
        self.earlier_ids = {end for layout in layouts for end in layout.nodes}
        self._same = {
            end: [name for name in nodes if name.endswith(end)] for end in self.earlier_ids
        }
        # A node that a layout names by its id replaces no other, so that no actor is displaced.
        unnamed = nodes.keys() - chain(*self._same.values())
        self._successors = {
            end: [name for name in unnamed if nodes[name].address == address]
            for layout in layouts
            for end, address in layout.addresses
            if not self._same[end]
        }

    def homes(self, id_ends: Iterable[str]) -> _Homes:
        """Rank the nodes that still have these ids, and then those that replace the others."""
        ends = list(id_ends)
        groups = [self._same[end] for end in ends] + [self._successors.get(end, []) for end in ends]
        ranks: dict[str, int] = {}
        for group in groups:
            ranks = dict.fromkeys(group, len(ranks)) | ranks
        return ranks


class _Planner(NamedTuple):
    """Places the actors of a demand one by one. An actor's *homes* are its earlier nodes."""

    demand: Demand
    nodes: Nodes
    host_homes: Sequence[_Homes]
    client_homes: Sequence[_Homes]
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
            homes = self.host_homes[host].keys() - placed.values()
            place(host, [name for name in self._ranked_for_host(host, Counter()) if name in homes])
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


def _position(name: str, homes: _Homes) -> int:
    return homes.get(name, len(homes))
