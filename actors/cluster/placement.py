"""Chooses the Ray node for each actor of a run, and reserves CPUs there.

Ray reserves resources in *placement groups*, which consist of *bundles*, each on one node. A run
has two groups: one with a bundle for each host, and one with a bundle for each client actor. The
replica and the coordinator of a host run on the node of its bundle, also after a restart.

The actors are not created inside these groups. Ray would end them together with the group, and they
could not be reused for the next run.
"""

import asyncio
import time
from collections import Counter
from collections.abc import Sequence
from typing import Literal, NamedTuple

import ray
from ray.util.placement_group import PlacementGroup, placement_group, remove_placement_group

from actors.cluster import node_survey, ray_nodes
from actors.cluster.errors import ClusterError
from actors.cluster.inventory import client_nodes
from actors.cluster.node_selector import NodeSelector, format_selectors
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId, ReplicaId

Spread = Literal["spread", "strict_spread"]
Group = Literal["hosts", "client_actors"]
Nodes = dict[str, ray_nodes.RayNode]
"""Ray nodes by their ids."""

PLACE_TIMEOUT_S = 60.0
"""How long to wait for CPUs that others use."""

RETRY_S = 10.0
"""How long to wait for a placement group before the nodes are looked at again."""

CLIENTS_APART_S = 5.0
"""How long client actors wait for CPUs on nodes without hosts, before they share nodes."""

POLL_S = 0.02

BUNDLE = {"CPU": 1.0}

MODELLED_ACTORS_PER_CPU = 1000
"""How many actors of a run with modelled hosts may share a CPU, if the cluster has too few.

In effect there is no limit. If the real cores fall behind the model, the run is slowed down.
"""


class PlacementConfig(NamedTuple):
    """Settings that say on which nodes the actors of a run may be placed."""

    spread: Spread = "spread"
    """Whether hosts may share a node if there are too few."""
    host_selectors: Sequence[NodeSelector] = (NodeSelector(),)
    """One for all hosts, or one for each."""
    client_selector: NodeSelector = NodeSelector()

    def of_hosts(self, replicas: int) -> list[NodeSelector]:
        """Return the selector of each host."""
        return [self.host_selectors[host % len(self.host_selectors)] for host in range(replicas)]


DEFAULT_PLACEMENT = PlacementConfig()


class PlacementGroups:
    """The placement groups of a run, from `reserve_bundles` to `release`."""

    def __init__(self, config: WorkloadConfig, placement: PlacementConfig) -> None:
        self._config = config
        self._placement = placement
        self._bundle: dict[str, float] = BUNDLE
        self._groups: dict[Group, PlacementGroup] = {}
        self._nodes: dict[Group, dict[int, str]] = {}

    async def reserve_bundles(self) -> None:
        """Reserve a CPU for each host and each client actor. Modelled hosts may get less.

        Raise ClusterError at once if the cluster is too small, and later if others use its CPUs.
        """
        try:
            async with asyncio.timeout(PLACE_TIMEOUT_S):
                while not await self._try_reserve():
                    self.release()
        except TimeoutError:
            needed = self._config.replicas + self._config.client_actors
            free = ray.available_resources().get("CPU", 0)
            reason = f"after {PLACE_TIMEOUT_S:g} s the cluster has {free:g} CPUs free"
            raise ClusterError(f"hosts and clients need {needed} CPUs; {reason}") from None

    def node_of_actor(self, address: NodeId) -> str:
        """Return the id of the Ray node of an actor."""
        return self._nodes[_group_of(address)][address.number]

    @property
    def node_count(self) -> int:
        """The number of Ray nodes with hosts."""
        return len(set(self._nodes["hosts"].values()))

    def check_node_can_be_killed(self, host: ReplicaId) -> None:
        """Raise ClusterError if the run would not survive the loss of the node of a host."""
        hosts = list(self._nodes["hosts"].values())
        node = self._nodes["hosts"][host]
        if ray_nodes.is_head(node):
            why = "Ray's head runs there"
        elif node == ray.get_runtime_context().get_node_id():
            why = "the command itself runs there"
        elif hosts.count(node) > 1:
            why = f"{hosts.count(node)} hosts run there"
        else:
            return
        advice = "set placement and host_labels so that a node has one host and nothing else"
        raise ClusterError(f"node {host} cannot be killed: {why}; {advice}")

    def release(self) -> None:
        """Remove the placement groups."""
        for group in self._groups.values():
            remove_placement_group(group)
        self._groups = {}

    async def _try_reserve(self) -> bool:
        """Reserve CPUs for hosts, then for client actors; return whether both succeeded in time."""
        nodes = self._choose_bundle(await ray_nodes.reachable_nodes())
        return await self._reserve_hosts(nodes) and await self._reserve_clients(nodes)

    def _choose_bundle(self, nodes: Nodes) -> Nodes:
        """Choose the size of a bundle: a whole CPU, or a tiny share if modelled hosts lack CPUs.

        Return the nodes with their `cpus` converted to the number of such bundles that fit on them.
        """
        hosts = self._placement.of_hosts(self._config.replicas)
        clients = [self._placement.client_selector] * self._config.client_actors
        if not self._config.is_limited or not _describe_shortage(hosts + clients, nodes, "CPUs"):
            self._bundle = BUNDLE
            return nodes
        self._bundle = {"CPU": 1 / MODELLED_ACTORS_PER_CPU}
        return {
            node_id: node._replace(cpus=node.cpus * MODELLED_ACTORS_PER_CPU)
            for node_id, node in nodes.items()
        }

    async def _reserve_hosts(self, nodes: Nodes) -> bool:
        """Reserve a bundle for each host, on a node of its own if there are enough."""
        selectors = self._placement.of_hosts(self._config.replicas)
        if missing_cpus := _describe_shortage(selectors, nodes, "CPUs"):
            raise ClusterError(f"hosts need {missing_cpus}")
        missing_nodes = _describe_shortage(selectors, nodes, "nodes")
        if missing_nodes and self._placement.spread == "strict_spread":
            raise ClusterError(f"strict_spread needs {missing_nodes}")
        strategy = "SPREAD" if missing_nodes else "STRICT_SPREAD"
        choices = [_matching_nodes(nodes, selector) for selector in selectors]
        return await self._reserve("hosts", choices, strategy, RETRY_S)

    async def _reserve_clients(self, nodes: Nodes) -> bool:
        """Reserve a bundle for each client actor, on nodes without hosts if there are enough."""
        clients = self._config.client_actors
        selector = self._placement.client_selector
        hosts_on = Counter(self._nodes["hosts"].values())
        free = {
            node_id: node._replace(cpus=node.cpus - hosts_on[node_id])
            for node_id, node in nodes.items()
            if node.cpus > hosts_on[node_id]
        }
        if shortage := _describe_shortage([selector] * clients, free, "CPUs"):
            raise ClusterError(f"client actors need {shortage}")
        allowed = _matching_nodes(free, selector)
        spare_cores = await self._spare_cores({name: nodes[name] for name in allowed}, hosts_on)
        preferred = client_nodes(spare_cores, hosts_on, clients)
        if preferred and preferred != allowed:
            choices = [preferred] * clients
            if await self._reserve("client_actors", choices, "SPREAD", CLIENTS_APART_S):
                return True
            remove_placement_group(self._groups.pop("client_actors"))
        return await self._reserve("client_actors", [allowed] * clients, "SPREAD", RETRY_S)

    async def _spare_cores(self, nodes: Nodes, hosts_on: Counter[str]) -> dict[str, float]:
        """Return what the hosts leave of nodes: physical cores if they are pinned, or else CPUs."""
        per_host = self._config.cores_per_host
        if not per_host or len(nodes) == 1:  # With one node, there is no choice.
            return {name: node.cpus - hosts_on[name] for name, node in nodes.items()}
        described = await node_survey.describe(nodes, PLACE_TIMEOUT_S / 2)
        return {name: node.cores - per_host * hosts_on[name] for name, node in described.items()}

    async def _reserve(
        self, name: Group, choices: Sequence[frozenset[str]], strategy: str, timeout_s: float
    ) -> bool:
        """Create a placement group, and return whether Ray has placed it in time.

        `choices` has, for each bundle, the ids of the nodes on which it may be.
        """
        group = self._groups[name] = placement_group(
            [self._bundle] * len(choices),
            strategy=strategy,
            bundle_label_selector=[{"ray.io/node-id": f"in({','.join(ids)})"} for ids in choices],
        )
        deadline = time.monotonic() + timeout_s
        while (table := ray.util.placement_group_table(group))["state"] != "CREATED":
            if time.monotonic() > deadline:
                return False
            await asyncio.sleep(POLL_S)
        self._nodes[name] = table["bundles_to_node_id"]
        return True


def _group_of(address: NodeId) -> Group:
    return "client_actors" if address.role == "client_actor" else "hosts"


def _matching_nodes(nodes: Nodes, *selectors: NodeSelector) -> frozenset[str]:
    """Return the ids of the nodes that match any of the selectors."""
    return frozenset(
        node_id
        for node_id, node in nodes.items()
        if any(selector.matches(node.labels) for selector in selectors)
    )


def _describe_shortage(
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
        node_ids = _matching_nodes(nodes, *some_selectors)
        available = sum(nodes[name].cpus for name in node_ids) if unit == "CPUs" else len(node_ids)
        if available < needed:
            excludes_nodes = len(node_ids) < len(nodes)
            where = f" with {format_selectors(some_selectors)}" if excludes_nodes else ""
            return f"{needed} {unit}{where}, the cluster has {available}"
    return ""
