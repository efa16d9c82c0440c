"""Chooses how many hosts a measurement has: on the given cluster, or else on this machine.

The runner surveys the nodes for each host count, and says what CPU the hosts would get, as it does
for any sweep. All host counts then share the quota of the largest.
"""

import math
from collections.abc import Mapping, Sequence

from actors.cluster.errors import ClusterError
from actors.cluster.inventory import Node, this_node
from experiments.errors import InputError, RunFailed
from experiments.reproduction.real_hosts.hardware import (
    HOST_COUNTS,
    PREDICTED_HOSTS,
    TEST_BED_MBIT_S,
    Hardware,
    Setup,
)
from experiments.runner.on_ray.ray_address import find_cluster
from experiments.runner.planning import fairness
from experiments.runner.progress.machine_pace import least_slowness
from experiments.runner.survey.cpu_quota import are_too_small, quota_within
from experiments.suite.run_config import QUOTA_CORES_MIN, RunConfig
from experiments.testbed import network

_LINKED_HOST_CORES = 0.15
"""The cores that a test bed needs per host and client, if slow links are the bottleneck."""

_FEWEST = min(HOST_COUNTS)


def find_hardware(
    address: str | None, hosts_max: int = max(HOST_COUNTS), *, pin_cores: bool = False
) -> Hardware:
    """Return the hardware of the cluster that `find_cluster` finds, or else of this machine.

    An autoscaler is asked for the nodes of `hosts_max` hosts and their clients. Raise InputError,
    which says what is needed, if three hosts and their clients do not fit.
    """
    if cluster := find_cluster(address):
        if pin_cores:
            raise InputError("--pin-cores is for one machine; leave it out on a cluster")
        return of_cluster(survey_cluster(cluster, hosts_max))
    return of_machine(
        this_node(), least_slowness(), pin_cores=pin_cores, has_test_bed=can_build_test_bed()
    )


def of_machine(
    machine: Node, slowness: float, *, pin_cores: bool = False, has_test_bed: bool = False
) -> Hardware:
    """Return the most hosts for a machine that takes `slowness` times as long as the reference.

    Hosts get a core each if `PREDICTED_HOSTS` can, or with `pin_cores`. Raise InputError.
    """
    if fairness.host_cores([machine], _FEWEST) < QUOTA_CORES_MIN:
        raise InputError(
            f"this machine has {machine.cores:g} cores, too few for 3 hosts; raise its CPU limit, "
            "or use a Ray cluster (--address)"
        )
    cores = {hosts: quota_within(fairness.host_cores([machine], hosts)) for hosts in HOST_COUNTS}
    if pin_cores and cores[_FEWEST] < 1:
        raise InputError(
            f"--pin-cores needs Linux with {fairness.cores_needed(_FEWEST)} physical cores, but "
            f"this machine has {machine.cores:g}; leave it out"
        )
    if pin_cores or cores[PREDICTED_HOSTS] == 1:
        hosts_max = max(hosts for hosts in HOST_COUNTS if cores[hosts] == 1)
    else:
        fitting = (hosts for hosts in HOST_COUNTS if not are_too_small(cores[hosts], slowness))
        hosts_max = max(fitting, default=_FEWEST)
    has_quota = cores[hosts_max] < 1
    room = machine.with_equal_cores().cores / _LINKED_HOST_CORES
    linked = [hosts for hosts in HOST_COUNTS if fairness.cores_needed(hosts) <= room]
    hosts_apart_max = max(linked, default=0) if has_quota and has_test_bed else 0
    return Hardware(
        setup=Setup.SOFT_QUOTA if has_quota else Setup.PINNED_CORES,
        hosts_max=hosts_max,
        host_cores=cores[hosts_max],
        hosts_apart_max=hosts_apart_max,
        link_mbit_s=TEST_BED_MBIT_S if hosts_apart_max else None,
        machines=1,
        cores=len(machine.core_ids),
        cpu_models=(machine.cpu_model,),
        keeps_cores_awake=has_quota and machine.can_pin and not machine.has_cgroup_quota,
    )


def survey_cluster(cluster: str, hosts_max: int) -> dict[int, list[Node]]:
    """Return the nodes that each host count would get, or none. Raise RunFailed."""
    from experiments.runner.on_ray.ray_backend import RayBackend  # noqa: PLC0415 - Slow to import.

    def nodes_of(hosts: int, client_actors: int) -> list[Node]:
        run = RunConfig(replicas=hosts, client_actors=client_actors, cores_per_host=1)
        return backend.survey(run)

    with RayBackend(cluster) as backend:
        try:
            return {  # Hosts with a quota need fewer client actors than those with a core.
                hosts: nodes_of(hosts, fairness.client_cores(hosts)) or nodes_of(hosts, 1)
                for hosts in reversed(HOST_COUNTS)
                if hosts <= hosts_max
            }
        except ClusterError as error:
            raise RunFailed(str(error)) from error


def of_cluster(surveys: Mapping[int, Sequence[Node]]) -> Hardware:
    """Return the most hosts that clients can saturate, given each count's nodes. Raise InputError.

    Hosts share nodes only if fewer than `PREDICTED_HOSTS` can have their own.
    """
    quotas = {min(1.0, n.cores) for nodes in surveys.values() for n in nodes if n.takes_hosts}
    if len(quotas) > 1:
        raise InputError(
            f"hosts would have unequal CPUs, from {min(quotas):g} to {max(quotas):g} cores; give "
            "all nodes the same quota or at least one core, or label the others "
            "paxoscope=client_actor"
        )
    cores = min(quotas, default=1.0)
    fitting = [hosts for hosts, nodes in surveys.items() if _fits(nodes, hosts, cores)]
    if not fitting:
        raise InputError(
            "the cluster is too small to measure: 3 hosts need a physical core each, and their "
            f"clients {fairness.client_cores(_FEWEST)} more (proportionally less with a CPU "
            "quota); see `ray status`"
        )
    saturated = {hosts for hosts in fitting if _has_enough_clients(surveys[hosts], hosts, cores)}
    apart = {hosts for hosts in fitting if _are_apart(surveys[hosts], hosts)}
    preferred = {hosts for hosts in saturated & apart if hosts >= PREDICTED_HOSTS}
    hosts_max = max(preferred or saturated, default=min(fitting))
    linked = max((hosts for hosts in apart if hosts <= hosts_max), default=0)
    nodes = surveys[hosts_max]
    return Hardware(
        setup=Setup.CLUSTER,
        hosts_max=hosts_max,
        host_cores=cores,
        hosts_apart_max=linked,
        link_mbit_s=fairness.slowest_link_mbit_s(surveys[linked]) if linked else None,
        machines=len({node.machine for node in nodes}),
        cores=fairness.machine_cores(nodes),
        cpu_models=tuple(sorted({node.cpu_model for node in nodes if node.takes_hosts})),
    )


def _fits(nodes: Sequence[Node], hosts: int, cores: float) -> bool:
    """Return whether hosts share no CPU. Only whole cores can be pinned."""
    are_isolated = _are_apart(nodes, hosts)
    if cores == 1:
        are_isolated = fairness.survey_of(nodes, hosts).can_pin
    return are_isolated and cores * fairness.cores_needed(hosts) <= fairness.usable_cores(nodes)


def _has_enough_clients(nodes: Sequence[Node], hosts: int, cores: float) -> bool:
    needed = math.ceil(cores * fairness.client_cores(hosts))
    return fairness.survey_of(nodes, hosts, cores).client_actors_max >= needed


def _are_apart(nodes: Sequence[Node], hosts: int) -> bool:
    return sum(node.takes_hosts and not node.takes_clients for node in nodes) == hosts


def can_build_test_bed() -> bool:
    """Return whether this process can build a test bed."""
    try:
        network.check_prerequisites()
    except InputError:
        return False
    return True
