"""Surveys the nodes before a search on unmodelled hosts, and records the result in its suite.

A folder is surveyed once. Its runs are a function of the stored suite and rows, so resuming it, or
counting its missing runs, needs no connection.
"""
# ruff: noqa: PLC0415 # Ray is slow to import, and only a cluster needs it.

from msgspec.structs import replace

from actors.cluster.demand import Demand
from actors.cluster.errors import ClusterError
from actors.cluster.inventory import Node, this_node
from actors.cluster.node_selector import NodeSelector, parse_for_hosts
from experiments.errors import RunFailed
from experiments.runner.on_ray.ray_address import connected_cluster, find_cluster
from experiments.runner.planning import fairness
from experiments.suite import Suite
from experiments.suite.run_config import RunConfig


def surveyed(suite: Suite, address: str | None) -> Suite:
    """Return a suite with its `survey` and request size, if it needs them. Raise RunFailed."""
    if not (suite.searches_peaks and suite.rules.checks_peaks):
        return suite
    real = [
        point for point in suite.points() if point.backend != "simulation" and not point.is_modelled
    ]
    if not real or (suite.survey and not suite.lacks_request_size):
        return suite
    largest = max(real, key=lambda point: point.replicas)
    cluster = find_cluster(address) or connected_cluster()
    nodes = nodes_of_cluster(cluster, largest) if cluster else [this_node()]
    if suite.lacks_request_size:
        request_bytes = fairness.large_request_bytes(fairness.slowest_link_mbit_s(nodes))
        suite = replace(suite, base={**suite.base, "request_bytes": request_bytes})
    return replace(suite, survey=suite.survey or fairness.survey_of(nodes, largest.replicas))


def nodes_of_cluster(cluster: str, run: RunConfig) -> list[Node]:
    """Scale a cluster up for a run's hosts if possible, and return its nodes. Raise RunFailed."""
    from actors.cluster import node_survey
    from actors.cluster.autoscaler import NodeLease
    from experiments.runner.on_ray.ray_connection import RayConnection

    selectors = parse_for_hosts(run.host_labels)
    for_hosts = tuple(selectors[host % len(selectors)] for host in range(run.replicas))
    for_clients = NodeSelector.parse(run.client_labels)
    demand = Demand(for_hosts, for_clients, fairness.client_cores(run.replicas), is_pinned=True)
    lease = NodeLease()
    with RayConnection(cluster):
        try:
            listed = lease.acquire(demand)
            nodes = node_survey.describe(listed)
        except ClusterError as error:
            raise RunFailed(str(error)) from error
        finally:
            lease.release()
    return [
        node._replace(
            takes_hosts=any(each.matches(listed[node_id].labels) for each in for_hosts),
            takes_clients=for_clients.matches(listed[node_id].labels),
        )
        for node_id, node in nodes.items()
    ]
