"""Reads what `ray status` shows: which nodes are busy or draining, and which are starting.

Ray has no public interface for these, so this module uses private ones. If a later version of Ray
lacks them, it reports that no node is busy or draining, and that there is no autoscaler.

Ray has two versions of the autoscaler. Version 1 stores its status as JSON in Ray's key-value
store, and version 2 as a part of the cluster's status.
"""

import json
from contextlib import suppress
from importlib import import_module
from typing import Any, Literal, NamedTuple

import ray

from actors.cluster import ray_client

RPC_TIMEOUT_S = 30

_API_CHANGED = (ImportError, AttributeError, TypeError, KeyError)
"""What Python raises if a module, a name, a parameter or a key is gone."""

_READ_ONLY_TYPES = ("node_", "ray.head.default")
"""Prefixes of the node types in a cluster made by `ray start`, whose autoscaler adds no nodes."""


class AutoscalerReport(NamedTuple):
    """What the autoscaler has reported after its latest round of decisions, one every 5 s."""

    round_id: float | None
    """Differs from round to round. None before the first one."""
    pending_nodes: int
    """Nodes that it has requested or is setting up."""
    version: Literal[1, 2]


def draining_nodes() -> set[str]:
    """Return the ids of the nodes that accept no more work, as before a spot preemption."""
    return ray_client.call_on_cluster(_read_draining_nodes)


def free_cpus() -> dict[str, float]:
    """Return the CPUs that nobody has reserved, by node id. Ray learns of changes a little late."""
    return ray_client.call_on_cluster(_read_free_cpus)


def autoscaler_report() -> AutoscalerReport | None:
    """Return the latest report of the autoscaler, or None if nothing can add nodes."""
    return ray_client.call_on_cluster(_read_autoscaler_report)


def _read_draining_nodes() -> set[str]:
    with suppress(*_API_CHANGED):
        return set(ray._private.state.state.get_draining_nodes())
    return set()


def _read_free_cpus() -> dict[str, float]:
    with suppress(*_API_CHANGED):
        available = ray._private.state.available_resources_per_node()
        return {node_id: resources.get("CPU", 0.0) for node_id, resources in available.items()}
    return {}


def _read_autoscaler_report() -> AutoscalerReport | None:
    with suppress(*_API_CHANGED):
        autoscaler_pb2 = import_module("ray.core.generated.autoscaler_pb2")
        worker: Any = ray._private.worker.global_worker  # It gets its client when it connects.
        control_plane = worker.gcs_client
        reply = control_plane.get_cluster_status(timeout_s=RPC_TIMEOUT_S)
        status = autoscaler_pb2.GetClusterStatusReply.FromString(reply)
        # The launcher and KubeRay give each node a type, even before the autoscaler has started.
        has_types = any(
            node.ray_node_type_name for node in status.cluster_resource_state.node_states
        )
        if text := control_plane.internal_kv_get(b"__autoscaling_status", None):
            return _report_of_version_1(json.loads(text), has_types=has_types)
        if has_types:
            return _report_of_version_2(status.autoscaling_state)
    return None


def _report_of_version_1(status: dict[str, Any], *, has_types: bool) -> AutoscalerReport | None:
    """Return the report in a JSON status, or None if the autoscaler cannot add nodes."""
    report = status.get("autoscaler_report")
    if report is None:
        return AutoscalerReport(None, 0, version=1) if has_types else None
    if not has_types and all(name.startswith(_READ_ONLY_TYPES) for name in report["active_nodes"]):
        return None
    # An on-premises machine whose set-up has failed stays "uninitialized", so we do not wait for
    # such nodes. A node that is really starting leaves this state after one round.
    starting = [step for *_, step in report["pending_nodes"] if step != "uninitialized"]
    pending = len(starting) + sum(report["pending_launches"].values())
    return AutoscalerReport(status["time"], pending, version=1)


def _report_of_version_2(state: Any) -> AutoscalerReport:
    requested = sum(request.count for request in state.pending_instance_requests)
    round_id = state.last_seen_cluster_resource_state_version or None
    return AutoscalerReport(round_id, requested + len(state.pending_instances), version=2)
