"""The hardware of a node, as seen by both placement and planning."""

import math
from collections.abc import Collection, Mapping
from typing import NamedTuple, Self

from actors import operating_system
from actors.runtime.cores import cpu_quota, has_cgroup_quota


class Node(NamedTuple):
    """A Ray node, or this machine."""

    machine: str
    core_ids: frozenset[int]
    """The physical cores that the node may run on. Other nodes of its machine may share them."""
    quota_cores: float
    cpu_model: str
    link_mbit_s: float = math.nan
    takes_hosts: bool = True
    takes_clients: bool = True
    unlike_core_ids: frozenset[int] = frozenset()
    """The cores that are faster or slower than most. Only clients get them."""
    can_pin: bool = True
    has_cgroup_quota: bool = False
    """Whether a CPU quota keeps it from using all of its cores."""

    @property
    def cores(self) -> float:
        """The cores that it can keep busy: whole ones, to which actors are pinned, or a share."""
        cores = min(len(self.core_ids), self.quota_cores)
        return math.floor(cores) or cores

    def with_equal_cores(self) -> Self:
        """Return the part of this node that hosts may use."""
        equal = self.core_ids - self.unlike_core_ids
        return self._replace(core_ids=equal, unlike_core_ids=frozenset())


def this_node() -> Node:
    """Return the machine of this process, as far as the process may use it."""
    core_ids = frozenset(map(min, operating_system.physical_cores()))
    return Node(
        machine=operating_system.machine_id(),
        core_ids=core_ids,
        quota_cores=cpu_quota().cores,
        cpu_model=operating_system.cpu_model(),
        unlike_core_ids=core_ids.difference(*operating_system.equal_cores()),
        can_pin=operating_system.is_linux(),
        has_cgroup_quota=has_cgroup_quota(),
    )


def client_nodes[Key](
    spare_cores: Mapping[Key, float], with_hosts: Collection[Key], needed_cores: float
) -> frozenset[Key]:
    """Return the nodes for clients: those without hosts if they suffice, or else all with room.

    `spare_cores` has the cores that the hosts leave on each node that takes clients.
    """
    apart = frozenset(node for node in spare_cores if node not in with_hosts)
    if sum(spare_cores[node] for node in apart) >= needed_cores:
        return apart
    return frozenset(node for node, cores in spare_cores.items() if cores > 0)
