"""Chooses the cores of the actors of a run with `cores_per_host`."""

from collections.abc import Collection, Sequence
from itertools import zip_longest
from typing import NamedTuple

from actors.protocols.types import NodeId, ReplicaId


class CorePool(NamedTuple):
    """The cores that some actors divide among them.

    The Ray nodes of one machine have the same pool, unless each has cores of its own, as pods may.
    """

    machine: str
    cores: frozenset[int]


def cores_for(
    actor: NodeId,
    hosts_in_pool: Sequence[ReplicaId],
    cores_per_host: int,
    physical_cores: Sequence[Collection[int]],
) -> set[int]:
    """Return an actor's logical cores. `physical_cores` has each physical core's threads.

    Hosts get different physical cores as long as there are any, then their further threads, and
    then they share. Clients get the physical cores that no host has, or all if there are none.
    """
    threads = zip_longest(*map(sorted, physical_cores))
    in_order = [core for same_thread in threads for core in same_thread if core is not None]

    def cores_of_host(host: ReplicaId) -> set[int]:
        first = hosts_in_pool.index(host) * cores_per_host
        return {in_order[index % len(in_order)] for index in range(first, first + cores_per_host)}

    if actor.role != "client_actor":
        return cores_of_host(actor.number)
    taken = set().union(*map(cores_of_host, hosts_in_pool))
    free = {core for physical in physical_cores if taken.isdisjoint(physical) for core in physical}
    return free or set(in_order)
