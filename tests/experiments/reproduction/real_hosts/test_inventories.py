"""The plan of a measurement, the placement and the pinning agree, on hardware that people have."""

import math
from collections import Counter
from collections.abc import Mapping
from itertools import cycle, islice
from typing import Any, NamedTuple

import pytest

from actors.cluster import node_survey
from actors.cluster.demand import RayNode
from actors.cluster.inventory import Node
from actors.cluster.pinning import CorePool, cores_for
from actors.cluster.placement import PlacementGroups
from actors.cluster.topology import addresses
from actors.protocols.types import NodeId
from experiments.reproduction.real_hosts import hardware, suites
from experiments.runner.on_ray.sweep_nodes import placement_of
from experiments.suite.measured_suites import LINKS, REPLICAS
from experiments.suite.run_config import RunConfig
from tests.support.fake_scheduler import Group, Scheduler
from tests.support.virtual_clock import run_in_virtual_time


class Box(NamedTuple):
    """A Ray node. Its physical cores are numbered, and cores of another speed come last."""

    machine: str
    cores: range
    threads: int = 1
    unlike: int = 0
    label: str = "any"

    @property
    def node(self) -> Node:
        return Node(
            self.machine,
            frozenset(self.cores),
            math.inf,
            "Z80",
            takes_hosts=self.label != "client_actor",
            takes_clients=self.label != "host",
            unlike_core_ids=frozenset(self.cores[len(self.cores) - self.unlike :]),
        )


def _machines(count: int, cores: int, threads: int) -> list[Box]:
    return [Box(f"machine {number}", range(cores), threads) for number in range(count)]


INVENTORIES = {
    "a laptop with 10 slow and 6 fast cores": [Box("laptop", range(16), unlike=6)],
    "a laptop with 6 cores of each kind": [Box("laptop", range(12), unlike=6)],
    "four instances with 2 cores and 4 threads": _machines(4, 2, threads=2),
    "eight instances with 4 cores and 8 threads": _machines(8, 4, threads=2),
    "twelve servers": _machines(12, 16, threads=2),
    "pods with cores of their own on one machine": [
        Box("server", range(8), label="client_actor"),
        *(Box("server", range(first, first + 4), label="host") for first in (8, 12, 16)),
    ],
}


class SpreadingScheduler(Scheduler):
    """Places bundles on the allowed nodes in turn."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, boxes: Mapping[str, Box]) -> None:
        super().__init__(monkeypatch, [], [])
        self._boxes = boxes
        monkeypatch.setattr(node_survey, "describe", self._describe)

    async def _reachable(self) -> dict[str, RayNode]:
        return {
            name: RayNode({"paxoscope": box.label}, len(box.cores) * box.threads)
            for name, box in self._boxes.items()
        }

    def _describe(self, nodes: Mapping[str, RayNode], _timeout_s: float) -> dict[str, Node]:
        return {name: self._boxes[name].node for name in nodes}

    def _make(self, bundles: list[object], **options: Any) -> Group:
        allowed = options["bundle_label_selector"][0]["ray.io/node-id"][len("in(") : -1]
        return Group(list(islice(cycle(sorted(allowed.split(","))), len(bundles))))


def _places(config: RunConfig, boxes: Mapping[str, Box]) -> dict[NodeId, tuple[Box, set[int]]]:
    """Return the node and the physical cores of each actor of a run."""
    groups = PlacementGroups(config, placement_of(config))
    run_in_virtual_time(groups.reserve_bundles())
    on = {actor: boxes[groups.node_of_actor(actor)] for actor in addresses(config)}
    pools = {actor: CorePool(box.machine, frozenset(box.cores)) for actor, box in on.items()}
    places = {}
    for actor, box in on.items():
        beside = [other for other in on if pools[other] == pools[actor]]
        hosts = [other.number for other in beside if other.role == "replica"]
        places[actor] = box, cores_for(actor, hosts, 1, [{core} for core in box.cores])
    return places


def _are_apart(found: hardware.Hardware, hosts: int) -> bool:
    """Return whether the plan has dedicated nodes for these hosts and all their clients."""
    return (
        hosts <= found.hosts_apart_max and found.client_actors(hosts) <= found.client_actors_apart
    )


@pytest.mark.parametrize("inventory", INVENTORIES)
def test_each_run_gets_what_the_plan_says(monkeypatch: pytest.MonkeyPatch, inventory: str) -> None:
    boxes = {f"n{number:02}": box for number, box in enumerate(INVENTORIES[inventory])}
    SpreadingScheduler(monkeypatch, boxes)
    found = hardware.on_nodes([box.node for box in boxes.values()], hardware.Setup.CLUSTER)
    planned = suites.suites_for(found, quick=True)
    for name in planned.keys() & {REPLICAS, LINKS}:
        for config in planned[name].points():
            places = _places(config, boxes)
            hosts = [place for actor, place in places.items() if actor.role == "replica"]
            clients = [place for actor, place in places.items() if actor.role == "client_actor"]
            host_cores = {(box.machine, core) for box, cores in hosts for core in cores}
            client_cores = {(box.machine, core) for box, cores in clients for core in cores}
            assert len(host_cores) == config.replicas
            assert len(client_cores - host_cores) >= config.client_actors
            assert all(cores.isdisjoint(box.node.unlike_core_ids) for box, cores in hosts)
            if name == LINKS or _are_apart(found, found.hosts_max):
                actors_on = Counter(box for box, _ in hosts + clients)
                assert {actors_on[box] for box, _ in hosts} == {1}


def test_four_small_instances_measure_their_links_but_share_nodes_for_small_requests() -> None:
    nodes = [box.node for box in _machines(4, 2, threads=2)]
    found = hardware.on_nodes(nodes, hardware.Setup.CLUSTER)
    assert LINKS in suites.suites_for(found, quick=True)
    assert not _are_apart(found, 3)


def test_hosts_with_a_quota_get_only_equal_cores() -> None:
    node = Box("laptop", range(10), unlike=2).node
    assert hardware.with_soft_quota(node, 1.0, has_test_bed=False).cores == 8
