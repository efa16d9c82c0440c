"""Warns, before a job is submitted, if its hosts or clients would share nodes."""

from collections.abc import Iterator, Sequence

from actors.cluster.demand import Fit, Nodes, matching_nodes
from experiments.suite import RunConfig
from experiments.text import counted


def placement_warnings(points: Sequence[RunConfig], nodes: Nodes) -> Iterator[str]:
    """Yield a warning if the nodes cannot keep the hosts and clients of all points apart."""
    # It imports Ray, which only a dashboard with a cluster needs.
    from experiments.runner.on_ray.sweep_nodes import placement_of  # noqa: PLC0415

    demands = {placement_of(point).demand(point) for point in points if point.backend == "ray"}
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
