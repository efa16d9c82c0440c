"""Starts the hosts of an external system, and kills, pauses and restarts their processes.

Each host is a process that a `HostActor`, with the role "replica", supervises. Unlike in
`ActorLifecycle`, a fault of a host hits that process and leaves the actor alive.
"""

import asyncio
import math
from collections.abc import Collection, Iterable

import ray

from actors.cluster import ray_nodes
from actors.cluster.actor_group import call_and_wait
from actors.cluster.actor_lifecycle import START_TIMEOUT_S, ActorClasses, ActorLifecycle
from actors.cluster.errors import ClusterError
from actors.cluster.external_systems.system_actors import HostActor, SystemClientActor, version_here
from actors.cluster.run_actors import RunActor
from actors.cluster.topology import addresses
from actors.protocols.types import NodeId, View
from actors.systems.registry import SYSTEMS
from actors.transport.remote_methods import start_call

SYSTEM_ACTORS: ActorClasses = {
    "replica": ray.remote(HostActor),
    "client_actor": ray.remote(SystemClientActor),
}


class SystemLifecycle(ActorLifecycle):
    """An external system's lifecycle. Client actor and node faults work as in any run."""

    view: View = -1
    """Below all terms, until a host leads."""

    _down: frozenset[NodeId] = frozenset()
    """The hosts whose processes are killed."""
    _paused: frozenset[NodeId] = frozenset()
    """The hosts whose processes are suspended."""

    async def start_all(self) -> None:
        """Start all hosts, wait for a leader, and connect the clients. Raise ClusterError."""
        version = version_here(self._config)
        group = self.group
        everyone = addresses(self._config)
        await self._place(everyone)
        await self._launch(everyone)
        replicas = group.with_role("replica")
        clients = group.with_role("client_actor")
        is_local = len({member.ray_node for member in group.members.values()}) == 1
        hosts = await group.call_all(replicas, HostActor.reserve, version, is_local)
        client_ips = await group.call_all(clients, SystemClientActor.node_ip)
        await group.call_all(everyone, HostActor.deploy, list(hosts.values()), client_ips)
        await group.call_all(replicas, RunActor.start)
        for address in everyone:
            group.watch(address)
        try:
            await self._wait_until_ready(replicas)
            await group.call_all(clients, SystemClientActor.follow, self.leader)
            await group.call_all_within(
                START_TIMEOUT_S, clients, SystemClientActor.connect, START_TIMEOUT_S
            )
        except ClusterError as error:
            if is_local:
                raise
            # Only the system knows which of its connections has failed.
            ports = [
                f"{host.ip}:{host.peer_port}-{host.spare_ports[-1]}" for host in hosts.values()
            ]
            raise ClusterError(
                f"{error}; if there is a firewall, it must admit {', '.join(ports)}"
            ) from error

    async def _wait_until_ready(self, replicas: list[NodeId]) -> None:
        """Wait until all hosts accept clients, and one leads if the system has a leader."""
        self._has_leader = asyncio.Event()
        if SYSTEMS.find(self._config.protocol).leads is None:
            self._has_leader.set()
        else:
            for replica in replicas:
                self.group.spawn(self._track_leader, replica)
        timeout_s = START_TIMEOUT_S
        ready = await self.group.call_all_within(
            timeout_s, replicas, HostActor.wait_recovered, timeout_s
        )
        for replica in replicas:
            if not ready[replica]:
                log = await self.group.call(replica, HostActor.end_of_log)
                raise ClusterError(f"{replica} accepts no clients after {timeout_s:g} s; {log}")
        try:
            await asyncio.wait_for(self._has_leader.wait(), timeout_s)
        except TimeoutError:
            log = await self.group.call(replicas[0], HostActor.end_of_log)
            reason = f"no host leads after {timeout_s:g} s; {replicas[0]}: {log}"
            raise ClusterError(reason) from None

    async def _track_leader(self, replica: NodeId) -> None:
        """Have the clients follow a host whenever it wins an election."""
        while True:
            term = await self.group.call(
                replica, HostActor.wait_for_leadership, self.view, math.inf
            )
            if term is not None and term > self.view:
                self.view = term
                self.leader = replica.number
                self._has_leader.set()
                for client in self.group.with_role("client_actor"):
                    handle = self.group.members[client].handle
                    start_call(handle, SystemClientActor.follow, self.leader)

    # --- Faults ---

    async def kill(self, addresses: Iterable[NodeId]) -> bool:
        """Kill the processes of hosts, or client actors; return whether any was up."""
        hosts, clients = self._running_hosts_and_clients(addresses)
        self._down |= hosts
        self._paused -= hosts
        await self.group.call_all(hosts, HostActor.kill)
        return await super().kill(clients) or bool(hosts)

    def can_restart(self, address: NodeId) -> bool:
        """Return whether the process of a host is down, and its Ray node is up."""
        return address in self._down and address in self.group.members

    async def create(self, addresses: Collection[NodeId]) -> None:
        """Restart the processes of hosts."""
        self._down -= set(addresses)
        await self.group.call_all(addresses, RunActor.start)

    async def join_run(self, addresses: Collection[NodeId], ago_s: float) -> None:
        """Do nothing: an external system rejoins by itself, and its supervisor keeps sampling."""

    async def set_paused(self, addresses: Iterable[NodeId], is_paused: bool) -> bool:
        """Suspend or continue hosts, or client actors; return whether that changed any."""
        hosts, clients = self._running_hosts_and_clients(addresses)
        if is_paused:
            changed = hosts - self._paused
            self._paused |= changed
        else:
            changed = hosts & self._paused
            self._paused -= changed
        await self.group.call_all(changed, HostActor.set_paused, is_paused)
        return await super().set_paused(clients, is_paused) or bool(changed)

    def _running_hosts_and_clients(
        self, addresses: Iterable[NodeId]
    ) -> tuple[frozenset[NodeId], list[NodeId]]:
        """Split addresses into the hosts whose processes are up, and the running client actors."""
        running = self.group.running(addresses)
        clients = [address for address in running if address.role == "client_actor"]
        return frozenset(running) - set(clients) - self._down, clients

    def close(self) -> None:
        """Remove the processes and the folders of all hosts, and then the actors."""
        try:
            # If Ray is gone, the guardian shell of each `HostProcess` cleans up instead.
            if not ray_nodes.is_ray_gone():
                hosts = [self.group.members[host] for host in self.group.with_role("replica")]
                call_and_wait([host.handle for host in hosts], HostActor.shut_down)
        finally:
            super().close()
