"""How well a run fits on a set of nodes."""

import pytest

from actors.cluster.demand import Demand, Fit, RayNode
from actors.cluster.node_selector import NodeSelector, parse_for_hosts

THREE = Demand((NodeSelector(),) * 3, client_actors=2)


@pytest.mark.parametrize(
    ("demand", "cpus", "fit"),
    [
        (THREE, [1, 1, 1, 1], Fit.NONE),
        (THREE, [4, 4], Fit.SHARED),
        (THREE, [2, 2, 2], Fit.HOSTS_APART),
        (THREE._replace(client_actors=3), [2, 2, 2, 2], Fit.CLIENTS_CROWDED),
        (THREE, [2, 1, 1, 1], Fit.ALL_APART),
        (THREE._replace(is_strict=True), [4, 4], Fit.NONE),
        (THREE._replace(is_modelled=True), [1], Fit.SHARED),
        (THREE._replace(is_modelled=True), [], Fit.NONE),
    ],
)
def test_the_fit_is_the_best_possible_placement(demand: Demand, cpus: list[int], fit: Fit) -> None:
    assert demand.fit({str(name): RayNode({}, size) for name, size in enumerate(cpus)}) is fit


def test_a_flexible_host_leaves_a_labelled_node_to_the_host_that_needs_it() -> None:
    nodes = {rack: RayNode({"rack": rack}, 1) for rack in "ab"}
    assert Demand(parse_for_hosts("; rack=a")).fit(nodes) is Fit.ALL_APART
