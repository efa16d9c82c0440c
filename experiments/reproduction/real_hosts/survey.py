"""Finds the hardware for a measurement: the given cluster, or else what this machine allows."""
# ruff: noqa: PLC0415 # Ray is slow to import, and only a cluster needs it.

from collections.abc import Iterable, Sequence

from actors import operating_system
from actors.cluster.demand import Demand
from actors.cluster.errors import ClusterError
from actors.cluster.inventory import Node, this_node
from actors.cluster.node_selector import NodeSelector
from actors.notation.formatting import counted
from experiments.errors import InputError, RunFailed
from experiments.reproduction.real_hosts import hardware
from experiments.reproduction.real_hosts.hardware import HOST_COUNTS, Hardware, Setup
from experiments.runner.on_ray.ray_address import find_cluster
from experiments.runner.progress.machine_pace import least_slowness
from experiments.suite.run_config import RunConfig
from experiments.testbed import cgroups, network

_CORES_MIN = hardware.cores_needed(min(HOST_COUNTS))


def find_hardware(address: str | None, hosts: int = max(HOST_COUNTS)) -> Hardware:
    """Return the hardware of the cluster that `find_cluster` finds, or else of this machine.

    An autoscaler is asked for the nodes of `hosts` hosts and their clients.
    Raise InputError, which says what is needed, if three hosts and their clients do not fit.
    """
    cluster = find_cluster(address)
    if cluster is None:
        return _hardware_of_this_machine()
    return _hardware_of_cluster(nodes_of_cluster(cluster, hosts))


def nodes_of_cluster(cluster: str, hosts: int) -> list[Node]:
    """Scale a cluster up for `hosts` hosts if possible, and return its nodes. Raise RunFailed."""
    from actors.cluster import node_survey
    from actors.cluster.autoscaler import NodeLease
    from experiments.runner.on_ray.ray_connection import RayConnection

    for_hosts = NodeSelector.parse(RunConfig().host_labels)
    for_clients = NodeSelector.parse(RunConfig().client_labels)
    demand = Demand((for_hosts,) * hosts, for_clients, hardware.client_cores(hosts), is_pinned=True)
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
            takes_hosts=for_hosts.matches(listed[node_id].labels),
            takes_clients=for_clients.matches(listed[node_id].labels),
        )
        for node_id, node in nodes.items()
    ]


def _hardware_of_cluster(nodes: Sequence[Node]) -> Hardware:
    for_hosts = _describe_cores(node for node in nodes if node.takes_hosts)
    if len({min(1.0, node.cores) for node in nodes if node.takes_hosts}) > 1:
        raise InputError(
            f"hosts would have unequal CPUs: their nodes have {for_hosts}; give all nodes the "
            "same quota or at least one core, or label the others paxoscope=client_actor"
        )
    found = hardware.on_nodes(nodes, Setup.CLUSTER)
    if found is None:
        for_clients = _describe_cores(node for node in nodes if node.takes_clients)
        machines = counted(len({node.machine for node in nodes}), "machine")
        raise InputError(
            f"the cluster is too small to measure: host nodes have {for_hosts}, and client nodes "
            f"{for_clients}, on {machines}; 3 hosts need a physical core each, and their clients "
            f"{hardware.client_cores(3)} more (proportionally less with a CPU quota)"
        )
    return found


def _describe_cores(nodes: Iterable[Node]) -> str:
    cores = " + ".join(f"{node.cores:g}" for node in nodes)
    return f"{cores or 'no'} cores"


def _hardware_of_this_machine() -> Hardware:
    machine = this_node()
    pinned = None
    if operating_system.is_linux():
        pinned = hardware.on_nodes([machine], Setup.PINNED_CORES)
    if pinned and pinned.hosts_max >= hardware.PREDICTED_HOSTS:
        return pinned
    obstacle = _why_no_test_bed()
    test_bed = None if obstacle else hardware.on_test_bed(machine, least_slowness())
    if found := test_bed or pinned:
        return found
    raise InputError(
        f"measuring needs a Ray cluster (--address), Linux with {_CORES_MIN} physical cores, or a "
        f"test bed; this machine has {machine.cores:g}, and "
        f"{obstacle or 'that is too little for a test bed'}"
    )


def _why_no_test_bed() -> str:
    """Return why this process cannot build a test bed with CPU quotas, or "" if it can."""
    try:
        network.check_prerequisites()
    except InputError as error:
        return str(error)
    if cgroups.cgroup_root() is None:
        return "a test bed needs writable cgroups for its CPU quotas"
    return ""
