"""Measures the round trip between the Ray nodes that hosts may run on.

A TCP connection opens in one round trip. One node opens some to Ray's port on each of the others.
"""

import socket
import time
from collections.abc import Sequence
from contextlib import suppress
from statistics import median_low

import ray
from ray.exceptions import RayError
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from actors.cluster import ray_nodes
from actors.cluster.node_selector import NodeSelector

CONNECTIONS = 5
"""Connections per node. The quickest counts, since a busy machine only delays them."""

PEERS_MAX = 8
TIMEOUT_S = 30.0


def round_trip_s(selectors: Sequence[NodeSelector]) -> float:
    """Return the median round trip from a node of the first selector to the others that match any.

    Return 0 if there is only one, or if it cannot be measured. The run itself reports lost nodes.
    """
    ports = ray_nodes.ports(selectors)
    if len(ports) < 2:
        return 0.0
    first, *others = ports
    on_first = NodeAffinitySchedulingStrategy(first, soft=False)
    task = ray.remote(num_cpus=0, max_retries=0)(median_connect_s)
    with suppress(RayError):
        peers = [ports[node] for node in others[:PEERS_MAX]]
        return float(
            ray.get(task.options(scheduling_strategy=on_first).remote(peers), timeout=TIMEOUT_S)
        )
    return 0.0


def median_connect_s(peers: Sequence[tuple[str, int]]) -> float:
    """Return the median round trip from this node to some ports; 0 if none accepts a connection."""
    times_s = []
    for peer in peers:
        with suppress(OSError):
            times_s.append(min(_connect_s(peer) for _ in range(CONNECTIONS)))
    return median_low(times_s or [0.0])


def _connect_s(peer: tuple[str, int]) -> float:
    started_s = time.perf_counter()
    with socket.create_connection(peer, ray_nodes.REACH_TIMEOUT_S):
        return time.perf_counter() - started_s
