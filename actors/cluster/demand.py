"""The nodes that a run needs, and how well it fits on a cluster.

Placement and autoscaling both start from a `Demand`. This module does not import Ray.
"""

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from enum import IntEnum
from typing import Literal, NamedTuple

from actors.cluster.node_selector import NodeSelector, format_selectors


class RayNode(NamedTuple):
    """A Ray node: its labels, and the number of actors with a CPU each that fit on it."""

    labels: Mapping[str, str]
    cpus: int
    cores: int | None = None
    """Its physical cores. They are surveyed only for pinned runs."""
    address: str = ""
    """Its IP address."""
    is_head: bool = False


class Place(NamedTuple):
    """The Ray node of an actor, as results record it."""

    node_id: str
    address: str
    cpus: int
    versions: Mapping[str, str] = {}
    """The actor's versions of the measured packages, by name; empty until it has started."""


Nodes = dict[str, RayNode]
"""Ray nodes by their ids."""

BusyCpus = Mapping[str, int]
"""How many CPUs other jobs use, by the id of each node that has such CPUs."""

Request = tuple[NodeSelector, ...]
"""A distinct node for each selector."""


class Fit(IntEnum):
    """How well a run can be placed, from worst to best."""

    NONE = 0
    SHARED = 1
    """Hosts share nodes."""
    HOSTS_APART = 2
    """Hosts are on distinct nodes, but share them with clients."""
    CLIENTS_CROWDED = 3
    """Clients have nodes of their own, but share CPUs there."""
    ALL_APART = 4


class Demand(NamedTuple):
    """A node per host, and a CPU per client actor on other nodes."""

    hosts: tuple[NodeSelector, ...]
    clients: NodeSelector = NodeSelector()
    client_actors: int = 0
    is_strict: bool = False
    """Whether the run fails rather than let hosts share a node."""
    is_modelled: bool = False
    """Whether the hosts are modelled, so that actors may share CPUs."""
    is_pinned: bool = False
    """Whether a client actor needs a physical core, rather than a hardware thread."""

    @property
    def actors(self) -> list[NodeSelector]:
        """The selector of each host, and then of each client actor."""
        return [*self.hosts, *[self.clients] * self.client_actors]

    def fit(self, nodes: Nodes) -> Fit:
        """Return the best placement that these nodes allow."""
        if not self._has_cpus(nodes):
            return Fit.NONE
        for_hosts, for_clients = self.assign(nodes)
        if len(for_hosts) < len(self.hosts):
            return Fit.NONE if self.is_strict else Fit.SHARED
        if not self._unplaced_clients(for_clients):
            return Fit.ALL_APART
        return Fit.CLIENTS_CROWDED if for_clients else Fit.HOSTS_APART

    def assign(self, nodes: Nodes) -> tuple[Nodes, Nodes]:
        """Choose distinct nodes for the hosts, and others for the clients, while nodes remain.

        Among equal nodes, the earlier ones are chosen.
        """
        client_cpus = {
            name: self.client_room(node) if self.clients.matches(node.labels) else 0
            for name, node in nodes.items()
        }
        worst_for_clients = sorted(nodes, key=client_cpus.__getitem__)
        for_hosts = distinct_nodes(self.hosts, {name: nodes[name] for name in worst_for_clients})
        for_clients: Nodes = {}
        for name in sorted(nodes, key=client_cpus.__getitem__, reverse=True):
            if client_cpus[name] and name not in for_hosts and self._unplaced_clients(for_clients):
                for_clients[name] = nodes[name]
        return for_hosts, for_clients

    def client_room(self, node: RayNode) -> int:
        """Return how many client actors fit on a node without sharing a CPU."""
        return min(node.cores, node.cpus) if self.is_pinned and node.cores else node.cpus

    def unmet_requests(self, nodes: Nodes, busy: BusyCpus) -> set[Request]:
        """Return what to ask of an autoscaler, given the nodes that it has started so far."""
        free = free_part(nodes, busy)
        return {
            request
            for request in self._requests(nodes, free)
            if len(distinct_nodes(request, free)) < len(request)
        }

    def _requests(self, nodes: Nodes, free: Nodes) -> list[Request]:
        hosts = self.hosts
        if self.is_modelled and not self.is_pinned:  # One node will do, if the selectors allow.
            singles: list[Request] = [(selector,) for selector in self.actors]
            return [*singles, hosts] if self.is_strict else singles
        clients = (self.clients,) * self._client_node_count(nodes, free)
        # The autoscaler ignores a request that exceeds a `max_workers`, so there is one of each
        # size. The first client node comes early, because no run can start without it.
        everyone = hosts[:1] + clients[:1] + hosts[1:] + clients[1:]
        return [whole[: last + 1] for whole in (everyone, clients) for last in range(len(whole))]

    def _client_node_count(self, nodes: Nodes, free: Nodes) -> int:
        """Return how many nodes the clients need, if new ones equal their largest so far."""
        _, for_clients = self.assign(free)
        unplaced = self._unplaced_clients(for_clients)
        if not for_clients:
            return min(1, unplaced)
        cpus_max = max(self.client_room(nodes[name]) for name in for_clients)
        return len(for_clients) + math.ceil(unplaced / cpus_max)

    def _unplaced_clients(self, for_clients: Nodes) -> int:
        return max(0, self.client_actors - sum(map(self.client_room, for_clients.values())))

    def _has_cpus(self, nodes: Nodes) -> bool:
        if self.is_modelled:
            return all(matching_nodes(nodes, selector) for selector in set(self.actors))
        return not describe_shortage(self.actors, nodes, "CPUs")


def free_part(nodes: Nodes, busy: BusyCpus) -> Nodes:
    """Return the nodes that have a free CPU, each with only its free CPUs."""
    return {
        name: node._replace(cpus=free_cpus)
        for name, node in nodes.items()
        if (free_cpus := node.cpus - busy.get(name, 0)) > 0
    }


def distinct_nodes(selectors: Sequence[NodeSelector], nodes: Nodes) -> Nodes:
    """Return a node for as many selectors as possible (a bipartite matching), earliest first."""
    node_of: dict[int, str] = {}

    def augment(node: str, visited: set[int]) -> bool:
        for slot, selector in enumerate(selectors):
            if slot not in visited and selector.matches(nodes[node].labels):
                visited.add(slot)
                if slot not in node_of or augment(node_of[slot], visited):
                    node_of[slot] = node
                    return True
        return False

    for node in nodes:
        if len(node_of) < len(selectors):
            augment(node, set())
    return {node: nodes[node] for node in node_of.values()}


def matching_nodes(nodes: Nodes, *selectors: NodeSelector) -> frozenset[str]:
    """Return the ids of the nodes that match any of the selectors."""
    return frozenset(
        node_id
        for node_id, node in nodes.items()
        if any(selector.matches(node.labels) for selector in selectors)
    )


def describe_shortage(
    selectors: Sequence[NodeSelector], nodes: Nodes, unit: Literal["CPUs", "nodes"]
) -> str:
    """Return what the cluster lacks to give each actor a CPU, or a node; "" if it lacks nothing.

    `selectors` has the selector of each actor.
    """
    actors_by_selector = Counter(selectors)
    demands = [([selector], count) for selector, count in actors_by_selector.items()]
    # Selectors may match the same nodes, so all actors must also fit together.
    demands.append((list(actors_by_selector), len(selectors)))
    for some_selectors, needed in demands:
        node_ids = matching_nodes(nodes, *some_selectors)
        available = sum(nodes[name].cpus for name in node_ids) if unit == "CPUs" else len(node_ids)
        if available < needed:
            excludes_nodes = len(node_ids) < len(nodes)
            where = f" with {format_selectors(some_selectors)}" if excludes_nodes else ""
            return f"{needed} {unit}{where}, the cluster has {available}"
    return ""
