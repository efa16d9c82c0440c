"""Made-up hardware, and points as real hosts might give them."""

import math
from collections.abc import Sequence

import pandas as pd
import pytest

from actors.cluster.demand import Demand, RayNode
from actors.cluster.inventory import Node
from actors.cluster.layout import Layout, lay_out
from actors.cluster.node_selector import NodeSelector
from experiments.errors import InputError
from experiments.reproduction.real_hosts import survey
from experiments.reproduction.real_hosts.hardware import HOST_COUNTS, Hardware
from experiments.runner.planning.fairness import client_cores
from experiments.suite.measured_suites import CLIENTS, LINKS, REPLICAS, UNLOADED
from experiments.testbed import network
from tests.experiments.reproduction.made_up_points import saturating, table


def machines(count: int, cores: int, **fields: object) -> list[Node]:
    core_ids = frozenset(range(cores))
    return [Node(f"machine {n}", core_ids, math.inf, "Z80", **fields) for n in range(count)]


def cluster(count: int = 12, cores: int = 16, **fields: object) -> Hardware:
    return cluster_of(machines(count, cores, **fields))


def cluster_of(nodes: Sequence[Node]) -> Hardware:
    return survey.of_cluster({hosts: _surveyed(nodes, hosts) for hosts in HOST_COUNTS})


def layout_on(nodes: Sequence[Node], hosts: int, client_actors: int) -> Layout | None:
    """Return where the runner would place a run. The id of a node is its index."""
    ray_nodes = {
        str(index): RayNode(
            {"hosts": str(node.takes_hosts), "clients": str(node.takes_clients)},
            cpus=math.ceil(node.cores),
        )
        for index, node in enumerate(nodes)
    }
    for_hosts, for_clients = NodeSelector.parse("hosts=True"), NodeSelector.parse("clients=True")
    return next(
        iter(lay_out(Demand((for_hosts,) * hosts, for_clients, client_actors), ray_nodes)), None
    )


def _surveyed(nodes: Sequence[Node], hosts: int) -> list[Node]:
    layout = layout_on(nodes, hosts, client_cores(hosts)) or layout_on(nodes, hosts, 1)
    if layout is None:
        return []
    return [
        node._replace(
            takes_hosts=str(index) in layout.hosts,
            takes_clients=str(index) in layout.clients
            or (node.takes_clients and str(index) not in layout.nodes),
        )
        for index, node in enumerate(nodes)
    ]


def laptop(cores: int, slowness: float = 1.0, *, is_root: bool = False) -> Hardware:
    return survey.of_machine(*machines(1, cores), slowness, has_test_bed=is_root)


def pretend_machine(
    monkeypatch: pytest.MonkeyPatch, cores: int, *, is_root: bool, slowness: float = 1.0, **fields
) -> None:
    def check(*_: object) -> None:
        if not is_root:
            raise InputError("a test bed needs root")

    monkeypatch.setattr(survey, "this_node", lambda: machines(1, cores)[0]._replace(**fields))
    monkeypatch.setattr(survey, "least_slowness", lambda: slowness)
    monkeypatch.setattr(network, "check_prerequisites", check)


def peaks(client_us: float = 9.0, execution_us: float = 1.0) -> pd.DataFrame:
    """Return the peaks of hosts with one core, if nothing but clients and execution cost time."""
    hosts = (3, 5, 7)
    jpaxos_us = client_us + execution_us
    rows = table(
        "replicas",
        hosts,
        jpaxos=[1e6 / jpaxos_us] * 3,
        spaxos=[1e6 / (client_us / count + execution_us) for count in hosts],
    )
    is_jpaxos = rows["protocol"] == "jpaxos"
    return rows.assign(
        request_bytes=20,
        cpu_cores_other_hosts=is_jpaxos.map({True: execution_us / jpaxos_us, False: 1.0}),
    )


def with_interval(rows: pd.DataFrame, share: float) -> pd.DataFrame:
    """Return points whose throughputs have the relative precision `share`."""
    rates = rows["throughput_rps"]
    return rows.assign(
        repeats=3,
        precision=100 * share,
        throughput_rps_low=rates * (1 - share),
        throughput_rps_high=rates * (1 + share),
    )


def all_points() -> dict[str, pd.DataFrame]:
    links = table("replicas", (3, 7), jpaxos=[600, 200], spaxos=[1150, 1130])
    return {
        REPLICAS: peaks(),
        LINKS: links.assign(request_bytes=1024, limited_by="uplink"),
        CLIENTS: saturating(1000)["srds12_clients"],
        UNLOADED: table("replicas", (3, 5), jpaxos=[13, 13], spaxos=[10, 10]),
    }
