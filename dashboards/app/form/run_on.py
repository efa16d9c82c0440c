"""The form's field "Run on": the setting `backend`, and whether the sweep runs on the cluster.

The choice `CLUSTER` is no backend. It stands for Ray actors, and makes the whole sweep a job.
"""

from collections.abc import Iterator, Mapping, Sequence

from actors.cluster.demand import Fit, Nodes, matching_nodes
from dashboards.app.cluster.state import ClusterState
from experiments.runner.on_ray.ray_address import LOCAL, describe_place
from experiments.suite import RunConfig
from experiments.text import counted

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


def placement_warnings(points: Sequence[RunConfig], nodes: Nodes) -> Iterator[str]:
    """Yield a warning if the nodes cannot keep the hosts and clients of all points apart."""
    # It imports Ray, which only a dashboard with a cluster needs.
    from experiments.runner.on_ray.sweep_nodes import placement_of  # noqa: PLC0415

    demands = {placement_of(point).demand(point) for point in points if point.backend == RAY}
    if not demands:
        return
    worst = min(demands, key=lambda demand: (demand.fit(nodes), -len(demand.hosts)))
    hosts = counted(len(worst.hosts), "host")
    unless = "Unless the cluster grows,"
    match worst.fit(nodes):
        case Fit.NONE:
            yield f"{unless} runs with {hosts} will fail: it has too few suitable nodes or CPUs."
        case Fit.SHARED:
            usable = counted(len(matching_nodes(nodes, *worst.hosts)), "node")
            yield (
                f"{unless} {hosts} will share {usable}, and compete for cores and links. "
                "Use fewer hosts, or add nodes."
            )
        case Fit.HOSTS_APART:
            yield (
                f"{unless} the clients will share nodes with the {hosts}, and may slow them down. "
                "Add a node for the clients."
            )
