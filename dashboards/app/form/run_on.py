"""The form's field "Run on": the setting `backend`, and whether the sweep runs on the cluster.

The choice `CLUSTER` is no backend. It stands for Ray actors, and makes the whole sweep a job.
"""

from collections.abc import Mapping, Sequence

from experiments.jobs.cluster_state import ClusterState
from experiments.runner.on_ray.ray_address import LOCAL, describe_place

BACKEND = "backend"
CLUSTER = "cluster"
RAY = "ray"

NO_CLUSTER = "this dashboard has no cluster; start it with --address http://HEAD:8265"


def labels(cluster: ClusterState | None) -> Mapping[str, str]:
    """Return the choices that the field offers, with their labels."""
    choices = {
        "simulation": "Simulator",
        RAY: f"Ray actors {describe_place(local_address(cluster))}",
    }
    if cluster:
        choices[CLUSTER] = f"Cluster: {cluster.size_text}" if cluster.size_text else "Cluster"
    return choices | {"null_actor": "Empty Ray actor, as a baseline"}


def local_address(cluster: ClusterState | None) -> str | None:
    """Return the `--address` of local sweeps. On a head, `run` would use the cluster."""
    return LOCAL if cluster else None


def backends_of(choices: Sequence[str]) -> list[str]:
    """Return the backends that some choices stand for. Raise ValueError."""
    if RAY in choices and CLUSTER in choices:
        raise ValueError("a sweep runs either on this machine or on the cluster")
    return [RAY if choice == CLUSTER else choice for choice in choices]
