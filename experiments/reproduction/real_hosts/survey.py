"""Finds the hardware for a measurement: the given cluster, or else what this machine allows."""
# ruff: noqa: PLC0415 # Ray is slow to import, and only a cluster needs it.

from collections.abc import Iterable, Sequence

from actors.cluster.demand import Demand
from actors.cluster.errors import ClusterError
from actors.cluster.inventory import Node, this_node
from actors.cluster.node_selector import NodeSelector
from actors.notation.formatting import counted
from experiments.errors import InputError, RunFailed
from experiments.reproduction.real_hosts import hardware
from experiments.reproduction.real_hosts.hardware import HOST_COUNTS, Hardware, Setup
from experiments.runner.on_ray.ray_address import find_cluster
from experiments.runner.planning.fairness import client_cores
from experiments.runner.progress.machine_pace import least_slowness
from experiments.suite.run_config import RunConfig
from experiments.testbed import network

_CORES_MIN = hardware.cores_needed(min(HOST_COUNTS))


def find_hardware(
    address: str | None, earlier: Hardware | None = None, *, pin_cores: bool = False
) -> Hardware:
    """Return the hardware of the cluster that `find_cluster` finds, or else of this machine.

    A machine keeps the setup of an `earlier` measurement. With `pin_cores`, its hosts get a core
    each, even if few fit. An autoscaler is asked for the nodes of all hosts and their clients.
    Raise InputError, which says what is needed, if three hosts and their clients do not fit.
    """
    if cluster := find_cluster(address):
        if pin_cores:
            raise InputError("--pin-cores is for one machine; leave it out on a cluster")
        hosts = earlier.hosts_max if earlier else max(HOST_COUNTS)
        return _hardware_of_cluster(nodes_of_cluster(cluster, hosts))
    machine = this_node()
    pinned = hardware.on_nodes([machine], Setup.PINNED_CORES) if machine.can_pin else None
    if pin_cores and not pinned:
        raise InputError(
            f"--pin-cores needs Linux with {_CORES_MIN} physical cores, but this machine has "
            f"{machine.cores:g}; leave it out"
        )
    setup = earlier.setup if earlier else None
    if pinned and (pin_cores or setup is Setup.PINNED_CORES):
        return pinned
    if earlier and setup is Setup.SOFT_QUOTA:
        return hardware.moved_to(earlier, machine)
    if pinned and pinned.hosts_max >= hardware.PREDICTED_HOSTS:
        return pinned
    return _shared_by_hosts(machine)


def nodes_of_cluster(cluster: str, hosts: int) -> list[Node]:
    """Scale a cluster up for `hosts` hosts if possible, and return its nodes. Raise RunFailed."""
    from actors.cluster import node_survey
    from actors.cluster.autoscaler import NodeLease
    from experiments.runner.on_ray.ray_connection import RayConnection

    for_hosts = NodeSelector.parse(RunConfig().host_labels)
    for_clients = NodeSelector.parse(RunConfig().client_labels)
    demand = Demand((for_hosts,) * hosts, for_clients, client_cores(hosts), is_pinned=True)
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
            f"{client_cores(3)} more (proportionally less with a CPU quota)"
        )
    return found


def _describe_cores(nodes: Iterable[Node]) -> str:
    cores = " + ".join(f"{node.cores:g}" for node in nodes)
    return f"{cores or 'no'} cores"


def _shared_by_hosts(machine: Node) -> Hardware:
    found = hardware.with_soft_quota(machine, least_slowness(), has_test_bed=_can_build_test_bed())
    if found is None:
        raise InputError(
            f"this machine has {machine.cores:g} cores, too few for 3 hosts; raise its CPU limit, "
            "or use a Ray cluster (--address)"
        )
    return found


def _can_build_test_bed() -> bool:
    try:
        network.check_prerequisites()
    except InputError:
        return False
    return True
