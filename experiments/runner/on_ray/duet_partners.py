"""Chooses the runs that take place together as a duet, and the nodes of each."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from itertools import zip_longest

from msgspec.structs import replace

from actors.cluster.demand import RayNode
from actors.cluster.node_selector import NodeSelector
from actors.cluster.placement import PlacementConfig
from experiments.errors import RunFailed
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig


def duets_of(runs: Iterable[RunSpec]) -> list[list[RunSpec]]:
    """Return runs in duets, in their order. Each has at most one run of each protocol.

    Partners have equal settings, but their own clients. With several loads, the lowest of
    each protocol are partners, and so on.
    """
    alike: defaultdict[RunConfig, defaultdict[str, list[RunSpec]]]
    alike = defaultdict(lambda: defaultdict(list))
    for run in runs:
        shared = replace(run.config, protocol="", case="", own_files="", clients=1)
        alike[shared][run.config.protocol].append(run)
    return [
        sorted(filter(None, partners), key=lambda run: run.config.protocol)
        for by_protocol in alike.values()
        for partners in zip_longest(*map(_by_load, by_protocol.values()))
    ]


def _by_load(runs: list[RunSpec]) -> list[RunSpec]:
    return sorted(runs, key=lambda run: run.config.clients)


def apart(
    placement: PlacementConfig, replicas: int, runs: int, nodes: Mapping[str, RayNode]
) -> list[PlacementConfig]:
    """Return a placement per run, so that no two hosts share a node.

    Raise RunFailed if there are too few nodes. Runs take nodes from alternating ends, so that a
    later duet with fewer hosts finds the idle actors of its protocols.
    """
    free = sorted(nodes)
    placements = []
    for _ in range(runs):
        selectors = []
        for selector in placement.of_hosts(replicas):
            node = next((node for node in free if selector.matches(nodes[node].labels)), None)
            if node is None:
                raise RunFailed(f"pairing = duet needs {runs * replicas} Ray nodes for hosts")
            free.remove(node)
            selectors.append(NodeSelector((("ray.io/node-id", "=", node),)))
        placements.append(placement._replace(host_selectors=selectors))
        free.reverse()
    return placements
