"""The placement of one run on Ray: its nodes with their actors, stored or in progress."""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import pandas as pd
from msgspec import Struct

from experiments.schema.node_names import node_names
from experiments.storage.table_files import digests_of

Row = Mapping[Any, Any]
"""A row of the table `placement`. pandas types its keys as Hashable."""


class PlacedNode(Struct, frozen=True, kw_only=True):
    """A Ray node with actors of a run. A measure is None where it is unknown."""

    name: str
    """Its IP address, followed by the end of its id if another node has the same address."""
    node_id: str
    cpus: int
    """Its logical CPUs in Ray. A local Ray and a test bed declare far more than they have."""
    host_cores: float | None = None
    """The cores that an actor there can really use, within its CPU quota and pinning."""
    replicas: tuple[int, ...] = ()
    """The hosts whose replicas, or servers of an external system, run there."""
    coordinators: tuple[int, ...] = ()
    client_actors: tuple[int, ...] = ()
    cpu_share: float | None = None
    """The utilization of its CPU quota, or else of its whole machine, where 1 is full."""
    link_share: float | None = None
    """The utilization of its link in the busier direction, if the link's rate is known."""
    network_mbit_s_out: float | None = None
    network_mbit_s_in: float | None = None
    has_soft_quota: bool = False
    """Whether `host_cores` and `cpu_share` describe the soft quota of its busiest host."""


class Placement(Struct, frozen=True, kw_only=True):
    """The nodes of a run: those with hosts in the order of their hosts, then those of clients."""

    nodes: tuple[PlacedNode, ...]
    leader: int | None = None
    """The host that led longest, or that leads now. None without a single leader."""


def has_placement(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return for each run whether it has stored a placement, without reading any file."""
    checksums = runs["checksums"].fillna("") if "checksums" in runs else [""] * len(runs)
    return pd.Series(["placement" in digests_of(each) for each in checksums], runs.index, bool)


def to_placement(rows: Iterable[Row]) -> Placement | None:
    """Return the placement in one run's rows of the table `placement`; None if there are none."""
    in_order = sorted(rows, key=lambda row: (row["role"] == "client_actor", row["number"]))
    if not in_order:
        return None
    by_node: defaultdict[str, list[Row]] = defaultdict(list)
    for row in in_order:
        by_node[row["node_id"]].append(row)
    names = node_names(in_order)
    return Placement(
        nodes=tuple(_node(actors, names[node_id]) for node_id, actors in by_node.items()),
        leader=next((row["number"] for row in in_order if row["leads"]), None),
    )


def _node(actors: Sequence[Row], name: str) -> PlacedNode:
    """Return the node of some rows."""

    def numbers(role: str) -> tuple[int, ...]:
        return tuple(row["number"] for row in actors if row["role"] == role)

    def measure(column: str) -> float | None:
        return float(actors[0][column]) if math.isfinite(actors[0][column]) else None

    return PlacedNode(
        name=name,
        node_id=actors[0]["node_id"],
        cpus=actors[0]["cpus"],
        host_cores=measure("host_cores"),
        replicas=numbers("replica"),
        coordinators=numbers("coordinator"),
        client_actors=numbers("client_actor"),
        cpu_share=measure("cpu_share"),
        link_share=measure("link_share"),
        network_mbit_s_out=measure("network_mbit_s_out"),
        network_mbit_s_in=measure("network_mbit_s_in"),
        has_soft_quota=bool(actors[0].get("soft_quota", 0.0) > 0),
    )
