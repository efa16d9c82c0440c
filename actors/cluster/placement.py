"""Reserves CPUs for the actors of a run: on the nodes of its `Layout`, or else where Ray chooses.

Ray reserves resources in *placement groups*, which consist of *bundles*, each on one node. A run
has two groups: one with a bundle for each host, and one with a bundle for each client actor. The
replica and the coordinator of a host run on the node of its bundle, also after a restart.

The actors are not created inside these groups. Ray would end them together with the group, and they
could not be reused for the next run.
"""

import asyncio
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import permutations
from types import MappingProxyType
from typing import Literal, NamedTuple

import ray
from ray.util.placement_group import PlacementGroup, placement_group, remove_placement_group

from actors.cluster import node_survey, ray_nodes
from actors.cluster.demand import (
    BusyCpus,
    Demand,
    Fit,
    Nodes,
    Place,
    describe_shortage,
    free_part,
    matching_nodes,
)
from actors.cluster.errors import ClusterError
from actors.cluster.inventory import client_nodes
from actors.cluster.layout import Layout
from actors.cluster.node_selector import NodeSelector
from actors.cluster.ray_names import ray_name
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId, ReplicaId, Role

Spread = Literal["spread", "strict_spread"]
Group = Literal["hosts", "client_actors"]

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

_NODE_WAS_LOST = "a node was lost before the run started"


class PlacementConfig(NamedTuple):
    """Settings that say on which nodes the actors of a run may be placed."""

    spread: Spread = "spread"
    """Whether hosts may share a node if there are too few."""
    host_selectors: Sequence[NodeSelector] = (NodeSelector(),)
    """One for all hosts, or one for each."""
    client_selector: NodeSelector = NodeSelector()
    layout: Layout | None = None
    """The node of each actor. Without it, any nodes that match the selectors will do."""
    fit_min: Fit = Fit.NONE
    """Without a layout, the run fails rather than start with a worse placement."""
    busy_cpus: BusyCpus = MappingProxyType({})
    """The run is placed around these CPUs. It waits for any others that turn out to be busy."""
    sweep: str = ""
    """The name under which Ray lists the run's actors and placement groups."""

    def of_hosts(self, replicas: int) -> list[NodeSelector]:
        """Return the selector of each host."""
        return [self.host_selectors[host % len(self.host_selectors)] for host in range(replicas)]

    def demand(self, config: WorkloadConfig, runs: int = 1) -> Demand:
        """Return what a run needs, or the `runs` of a duet, whose hosts never share a node."""
        return Demand(
            hosts=tuple(self.of_hosts(config.replicas) * runs),
            clients=self.client_selector,
            client_actors=config.client_actors * runs,
            is_strict=self.spread == "strict_spread" or runs > 1,
            is_modelled=config.is_modelled,
            is_pinned=bool(config.cores_per_host),
        )


DEFAULT_PLACEMENT = PlacementConfig()


class PlacementGroups:
    """The placement groups of a run, from `reserve_bundles` to `release`."""

    def __init__(self, config: WorkloadConfig, placement: PlacementConfig) -> None:
        self._config = config
        self._demand = placement.demand(config)
        self._layout = placement.layout
        self._fit_min = placement.fit_min
        self._busy_cpus = placement.busy_cpus
        self._sweep = placement.sweep
        self._bundle: dict[str, float] = BUNDLE
        self._reachable: Nodes = {}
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
            needed = len(self._demand.actors)
            free = ray.available_resources().get("CPU", 0)
            reason = f"after {PLACE_TIMEOUT_S:g} s the cluster has {free:g} CPUs free"
            raise ClusterError(f"hosts and clients need {needed} CPUs; {reason}") from None

    def prefer(self, wanted: Mapping[NodeId, str]) -> None:
        """Swap the bundles of actors with equal selectors, so that they get the `wanted` nodes."""
        if self._layout is not None:
            return
        self._swap_bundles("replica", self._demand.hosts, wanted)
        clients = [self._demand.clients] * self._demand.client_actors
        self._swap_bundles("client_actor", clients, wanted)

    def node_of_actor(self, address: NodeId) -> str:
        """Return the id of the Ray node of an actor."""
        return self._nodes[_group_of(address)][address.number]

    def place_of(self, address: NodeId) -> Place:
        """Return the Ray node of an actor, with its address and all its CPUs."""
        node_id = self.node_of_actor(address)
        return Place(node_id, self._reachable[node_id].address, self._reachable[node_id].cpus)

    @property
    def node_count(self) -> int:
        """The number of Ray nodes with hosts."""
        return len(set(self._nodes["hosts"].values()))

    def check_node_can_be_killed(self, host: ReplicaId) -> None:
        """Raise ClusterError if the run would not survive the loss of the node of a host."""
        hosts = list(self._nodes["hosts"].values())
        node = self._nodes["hosts"][host]
        if self._reachable[node].is_head:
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

    def _swap_bundles(
        self, role: Role, selectors: Sequence[NodeSelector], wanted: Mapping[NodeId, str]
    ) -> None:
        nodes = self._nodes[_group_of(NodeId(role, 0))]
        wishes = [wanted.get(NodeId(role, number)) for number in range(len(selectors))]
        for one, other in permutations(range(len(selectors)), 2):
            is_gain = nodes[one] != wishes[one] == nodes[other] != wishes[other]
            if is_gain and selectors[one] == selectors[other]:
                nodes[one], nodes[other] = nodes[other], nodes[one]

    async def _try_reserve(self) -> bool:
        """Reserve CPUs for hosts, then for client actors; return whether both succeeded in time."""
        self._reachable = await ray_nodes.reachable_nodes()
        if self._layout is not None:
            return await self._reserve_layout(self._layout)
        nodes = free_part(self._reachable, self._busy_cpus)
        if self._demand.fit(nodes) < self._fit_min:
            raise ClusterError(_NODE_WAS_LOST)
        nodes = self._choose_bundle(nodes)
        return await self._reserve_hosts(nodes) and await self._reserve_clients(nodes)

    async def _reserve_layout(self, layout: Layout) -> bool:
        if not layout.nodes <= self._reachable.keys():
            raise ClusterError(_NODE_WAS_LOST)
        hosts = [frozenset({node}) for node in layout.hosts]
        clients = [frozenset({node}) for node in layout.clients]
        if not await self._reserve("hosts", hosts, "SPREAD", RETRY_S):
            return False
        bundle = {"CPU": layout.cpus_per_client}
        return await self._reserve("client_actors", clients, "SPREAD", RETRY_S, bundle)

    def _choose_bundle(self, nodes: Nodes) -> Nodes:
        """Choose the size of a bundle: a whole CPU, or a tiny share if modelled hosts lack CPUs.

        Return the nodes with their `cpus` converted to the number of such bundles that fit on them.
        """
        if not self._demand.is_modelled or not describe_shortage(
            self._demand.actors, nodes, "CPUs"
        ):
            self._bundle = BUNDLE
            return nodes
        self._bundle = {"CPU": 1 / MODELLED_ACTORS_PER_CPU}
        return {
            node_id: node._replace(cpus=node.cpus * MODELLED_ACTORS_PER_CPU)
            for node_id, node in nodes.items()
        }

    async def _reserve_hosts(self, nodes: Nodes) -> bool:
        """Reserve a bundle for each host, on a node of its own if there are enough."""
        selectors = self._demand.hosts
        if missing_cpus := describe_shortage(selectors, nodes, "CPUs"):
            raise ClusterError(f"hosts need {missing_cpus}")
        missing_nodes = describe_shortage(selectors, nodes, "nodes")
        if missing_nodes and self._demand.is_strict:
            raise ClusterError(f"strict_spread needs {missing_nodes}")
        strategy = "SPREAD" if missing_nodes else "STRICT_SPREAD"
        choices = [matching_nodes(nodes, selector) for selector in selectors]
        return await self._reserve("hosts", choices, strategy, RETRY_S)

    async def _reserve_clients(self, nodes: Nodes) -> bool:
        """Reserve a bundle for each client actor, on nodes without hosts if there are enough."""
        clients = self._demand.client_actors
        selector = self._demand.clients
        hosts_on = Counter(self._nodes["hosts"].values())
        free = free_part(nodes, hosts_on)
        if shortage := describe_shortage([selector] * clients, free, "CPUs"):
            raise ClusterError(f"client actors need {shortage}")
        allowed = matching_nodes(free, selector)
        spare_cores = await self._spare_cores({name: nodes[name] for name in allowed}, hosts_on)
        preferred = client_nodes(spare_cores, hosts_on, clients)
        if preferred and preferred != allowed:
            choices = [preferred] * clients
            if await self._reserve("client_actors", choices, "SPREAD", CLIENTS_APART_S):
                return True
            remove_placement_group(self._groups.pop("client_actors"))
        return await self._reserve("client_actors", [allowed] * clients, "SPREAD", RETRY_S)

    async def _spare_cores(self, nodes: Nodes, hosts_on: Counter[str]) -> dict[str, float]:
        """Return each node's spare physical cores if hosts are pinned, or else its spare CPUs."""
        per_host = self._config.cores_per_host
        if not per_host or len(nodes) == 1:  # With one node, there is no choice.
            return {name: node.cpus - hosts_on[name] for name, node in nodes.items()}
        described = await asyncio.to_thread(node_survey.describe, nodes, PLACE_TIMEOUT_S / 2)
        return {name: node.cores - per_host * hosts_on[name] for name, node in described.items()}

    async def _reserve(
        self,
        name: Group,
        choices: Sequence[frozenset[str]],
        strategy: str,
        timeout_s: float,
        bundle: dict[str, float] | None = None,
    ) -> bool:
        """Create a placement group, and return whether Ray has placed it in time.

        `choices` has, for each bundle, the ids of the nodes on which it may be.
        """
        group = self._groups[name] = placement_group(
            [bundle or self._bundle] * len(choices),
            strategy=strategy,
            name=ray_name(self._sweep, name),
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
