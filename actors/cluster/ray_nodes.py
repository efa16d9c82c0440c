"""The nodes of the Ray cluster: which of them answer, and whether Ray itself does.

A node is *usable* if Ray lists it as alive, it has a CPU and it is not draining. It *answers* if
its node manager accepts a TCP connection. `watch_ray` and `is_ray_gone` detect the end of Ray
itself.
"""

import asyncio
import socket
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

import ray

from actors.cluster import cluster_status, ray_client
from actors.cluster.demand import RayNode
from actors.cluster.errors import ClusterError
from actors.cluster.node_selector import NodeSelector

REACH_TIMEOUT_S = 2.0

CHECK_EVERY_S = 3.0
"""How often a run checks whether Ray answers."""

CHECKS_FAILED_MAX = 5
"""How many checks in a row may fail. After 60 s without an answer Ray would end this process."""

CHECK_AGAIN_S = 0.5
"""How soon `is_ray_gone` retries a failed check."""

_HEAD_RESOURCE = "node:__internal_head__"


def usable_nodes() -> dict[str, RayNode]:
    """Return the nodes that have CPUs and accept work, by id."""
    return _nodes_by_id(_usable_records())


def memory_bytes() -> dict[str, float]:
    """Return the memory that each usable node has declared to Ray, by id."""
    kinds = ("memory", "object_store_memory")  # Only used pages of the object store take memory.
    return {
        node["NodeID"]: sum(node["Resources"].get(kind, 0.0) for kind in kinds)
        for node in _usable_records()
        if "memory" in node["Resources"]
    }


def worker_count() -> int:
    """Return how many nodes have joined the head and are alive, whether usable or not."""
    return len([node for node in ray.nodes() if node["Alive"]]) - 1


def ip_addresses(selectors: Sequence[NodeSelector]) -> list[str]:
    """Return the addresses of the usable nodes that match any selector, in order and each once."""
    addresses = {address for address, _ in ports(selectors).values()}
    return sorted(addresses, key=lambda address: (len(address), address))  # So .9 precedes .10.


def ports(selectors: Sequence[NodeSelector]) -> dict[str, tuple[str, int]]:
    """Return the address and the port of Ray on each usable node that matches any, by id."""
    usable = _usable_records()
    return {
        node["NodeID"]: (node["NodeManagerAddress"], node["NodeManagerPort"])
        for selector in selectors
        for node in usable
        if selector.matches(node["Labels"])
    }


async def reachable_nodes() -> dict[str, RayNode]:
    """Return the `answering_nodes` without blocking the event loop."""
    return await asyncio.to_thread(answering_nodes)


def answering_nodes() -> dict[str, RayNode]:
    """Return the usable nodes that answer, by id.

    We ask them ourselves, because Ray notices a lost node late: after a minute if its link is down.
    If none answers, this process is outside of the cluster's network, and all are returned.
    """
    usable = _usable_records()
    with ThreadPoolExecutor() as threads:
        answered = list(threads.map(_is_reachable, usable))
    reachable = [node for node, has_answered in zip(usable, answered, strict=True) if has_answered]
    return _nodes_by_id(reachable or usable)


async def diagnose(node_id: str) -> str:
    """Return what is wrong with a node in a few words, or nothing."""
    node = _find_record(node_id)
    if node is None:
        return "its node is lost"
    if await asyncio.to_thread(_is_reachable, node):
        return ""
    ip, port = node["NodeManagerAddress"], node["NodeManagerPort"]
    return f"its node {ip} cannot be reached at port {port}"


def is_ray_there() -> bool:
    """Return whether Ray's control plane and the Ray node of this process answer."""
    if not ray.is_initialized():
        return False
    if ray_client.is_connected():
        return True  # Calls of a Ray client fail by themselves when the connection is lost.
    context = ray.get_runtime_context()
    host, _, port = context.gcs_address.rpartition(":")
    if not _accepts_connection(host.strip("[]"), int(port)):
        return False
    node = _find_record(context.get_node_id())
    return node is not None and _is_reachable(node)


def is_ray_gone() -> bool:
    """Return whether Ray has stopped answering for good: one check may fail by chance."""
    if ray_client.is_connected():
        return not ray_client.stays_connected()
    for _ in range(CHECKS_FAILED_MAX):
        if is_ray_there():
            return False
        if not ray.is_initialized():
            break
        time.sleep(CHECK_AGAIN_S)
    return True


async def watch_ray() -> None:
    """Raise ClusterError when Ray has stopped answering: calls would wait for it forever."""
    failed = 0
    while failed < CHECKS_FAILED_MAX:
        await asyncio.sleep(CHECK_EVERY_S)
        failed = 0 if is_ray_there() else failed + 1
    raise ClusterError("Ray has stopped answering")


def _usable_records() -> list[dict[str, Any]]:
    """Return the entries of `ray.nodes()` for the usable nodes."""
    # A draining node is alive and has free CPUs, but Ray places nothing on it.
    draining = cluster_status.draining_nodes()
    alive = [node for node in ray.nodes() if node["Alive"] and node["NodeID"] not in draining]
    return [node for node in alive if node["Resources"].get("CPU", 0) >= 1]


def _nodes_by_id(nodes: list[dict[str, Any]]) -> dict[str, RayNode]:
    return {
        node["NodeID"]: RayNode(
            node["Labels"],
            int(node["Resources"]["CPU"]),
            address=node["NodeManagerAddress"],
            is_head=_HEAD_RESOURCE in node["Resources"],
        )
        for node in nodes
    }


def _find_record(node_id: str) -> dict[str, Any] | None:
    """Return the entry of `ray.nodes()` for a node, or None unless that node is alive."""
    alive = (node for node in ray.nodes() if node["Alive"])
    return next((node for node in alive if node["NodeID"] == node_id), None)


def _is_reachable(node: Mapping[str, Any]) -> bool:
    return _accepts_connection(node["NodeManagerAddress"], node["NodeManagerPort"])


def _accepts_connection(host: str, port: int) -> bool:
    with suppress(OSError):
        socket.create_connection((host, port), REACH_TIMEOUT_S).close()
        return True
    return False
