"""Asks Ray nodes for their hardware. Ray itself knows only logical CPUs, which may be threads."""

from collections.abc import Mapping

import ray
from ray.exceptions import RayError
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from actors.cluster.code_version import OTHER_CODE_ADVICE
from actors.cluster.demand import RayNode
from actors.cluster.errors import ClusterError
from actors.cluster.inventory import Node, this_node
from actors.operating_system import allowed_cores
from actors.runtime.host_meter import Interface, host_cores

TIMEOUT_S = 120.0
"""A node may have to start a worker first, with a small quota."""

_described: dict[str, Node] = {}
"""By the id of a node, which Ray never gives to another."""


def describe(nodes: Mapping[str, RayNode], timeout_s: float = TIMEOUT_S) -> dict[str, Node]:
    """Return the hardware of nodes by their ids. Each is asked only once. Raise ClusterError."""
    unknown = [node_id for node_id in nodes if node_id not in _described]
    places = [NodeAffinitySchedulingStrategy(node_id, soft=False) for node_id in unknown]
    task = ray.remote(_this_ray_node)
    calls = [task.options(scheduling_strategy=place, num_cpus=0).remote() for place in places]
    try:
        answers: list[Node] = ray.get(calls, timeout=timeout_s)
    except RayError as error:
        reason = str(error).strip().rpartition("\n")[2]
        advice = f"see `ray status`, and {OTHER_CODE_ADVICE}"
        raise ClusterError(f"a node did not describe itself: {reason}; {advice}") from error
    _described.update(zip(unknown, answers, strict=True))
    return {node_id: _within(_described[node_id], node.cpus) for node_id, node in nodes.items()}


def _within(node: Node, cpus: int) -> Node:
    """Return the node restricted to the `cpus` that Ray may use."""
    return node._replace(quota_cores=min(node.quota_cores, cpus))


def _this_ray_node() -> Node:
    link_mbit_s = Interface(ray.util.get_node_ip_address()).rate_mbit_s()
    cores = host_cores()  # A node may declare a quota that it cannot see.
    return this_node()._replace(
        quota_cores=cores, link_mbit_s=link_mbit_s, has_cgroup_quota=cores < len(allowed_cores())
    )
