"""Made-up hardware, and points as real hosts might give them."""

import math

import pandas as pd
import pytest

from actors.cluster.inventory import Node
from experiments.errors import InputError
from experiments.reproduction.real_hosts import hardware, survey
from experiments.reproduction.real_hosts.hardware import Hardware, Setup
from experiments.suite.measured_suites import CLIENTS, LINKS, REPLICAS, UNLOADED
from experiments.testbed import network
from tests.experiments.reproduction.made_up_points import saturating, table


def machines(count: int, cores: int, **fields: object) -> list[Node]:
    core_ids = frozenset(range(cores))
    return [Node(f"machine {n}", core_ids, math.inf, "Z80", **fields) for n in range(count)]


def cluster(count: int = 12, cores: int = 16, **fields: object) -> Hardware:
    found = hardware.on_nodes(machines(count, cores, **fields), Setup.CLUSTER)
    assert found is not None
    return found


def laptop(cores: int, slowness: float = 1.0, *, is_root: bool = False) -> Hardware:
    found = hardware.with_soft_quota(*machines(1, cores), slowness, has_test_bed=is_root)
    assert found is not None
    return found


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
