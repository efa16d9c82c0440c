"""Creates, connects and starts the Ray actors of a run, and kills, pauses and restarts them.

`ActorLifecycle` asks `PlacementGroups` for the Ray node of each actor, and keeps the actors in an
`ActorGroup`. It signals their processes through the node agents.

A kill is a SIGKILL to the process of an actor, which loses its memory. A restarted actor runs on
the same Ray node in a new process, restores what it had stored there, and has a new endpoint.
"""

import asyncio
import math
import secrets
import signal
import time
from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from contextlib import ExitStack
from typing import Any

import ray

from actors.cluster import ray_nodes
from actors.cluster.actor_group import ActorGroup, Member
from actors.cluster.actor_pool import ActorKind, ActorPool
from actors.cluster.code_version import code_digest
from actors.cluster.demand import Place
from actors.cluster.node_actors import ClientActor, CoordinatorActor, NodeActor, ReplicaActor
from actors.cluster.node_agent import NodeAgent, NodeAgents
from actors.cluster.pinning import CorePool
from actors.cluster.placement import PlacementConfig, PlacementGroups
from actors.cluster.run_actors import RunActor
from actors.cluster.topology import addresses, peers_of
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId, ReplicaId, Role, View
from actors.runtime.steady_cores import CoreConditions
from actors.transport.remote_methods import start_call
from actors.transport.transport import TransportAddress

START_TIMEOUT_S = 60.0
START_S_PER_ACTOR = 3.0
"""What each actor adds to the timeout of a start, because their processes may share few cores."""

RECONNECT_TIMEOUT_S = 1.0
"""How long a restarted actor waits for its peers, which may be down or cut off."""

ActorClasses = Mapping[Role, Any]
"""The class of each role, as `ray.remote` returns it. Ray types these as Any."""

ACTOR_CLASSES: ActorClasses = {
    "replica": ray.remote(ReplicaActor),
    "coordinator": ray.remote(CoordinatorActor),
    "client_actor": ray.remote(ClientActor),
}


class ActorLifecycle:
    """Starts and kills the actors of a run. Use it inside `group.run_supervised`."""

    leader: ReplicaId = 0
    view: View = 0
    """The leader when the load begins, and its view."""

    def __init__(
        self,
        config: WorkloadConfig,
        placement: PlacementConfig,
        run_id: str,
        agents: NodeAgents,
        classes: ActorClasses = ACTOR_CLASSES,
        *,
        pool: ActorPool | None = None,
    ) -> None:
        self.group = ActorGroup()
        self.placement = PlacementGroups(config, placement)
        self.places: dict[NodeId, Place] = {}
        """Where each actor runs. Its keys are added in one step, so another thread may copy it."""
        self.core_conditions: list[CoreConditions] = []
        """The conditions on each host node whose soft quotas have ended."""
        self.usual_probe_ms = math.nan
        """The time of the work probe by which the hosts pay their soft quotas, if they have any."""
        self._config = config
        self._sweep = placement.sweep
        self._run_id = run_id
        self._secret = secrets.token_bytes(32)  # Authenticates the actors to each other.
        self._agents = agents
        self._classes = classes
        self._pool = pool
        self._kinds: dict[NodeId, ActorKind] = {}
        self._core_pools: dict[NodeId, CorePool] = {}
        """The machine of each actor that was pinned."""
        self._starting: set[NodeId] = set()
        self._lost_nodes: set[str] = set()

    # --- Start ---

    async def start_all(self) -> None:
        """Place, create and connect all actors, and start the hosts. Raise ClusterError."""
        everyone = addresses(self._config)
        await self._place(everyone)
        if nodes := self._nodes_with_quotas():
            self.usual_probe_ms = await self._agents.usual_probe_ms(nodes)
        await self.create(everyone)
        timeout_s = _start_timeout_s(everyone)
        endpoints = self._endpoints(everyone)
        await self.group.call_all_within(
            timeout_s, everyone, NodeActor.connect, endpoints, timeout_s
        )
        hosts = self.group.with_role("replica", "coordinator")
        await self.group.call_all(hosts, RunActor.start)

    async def _place(self, everyone: Iterable[NodeId]) -> None:
        await self.placement.reserve_bundles()
        if self._pool is not None:
            self.placement.prefer(self._pool.last_nodes)
        self.places.update({actor: self.placement.place_of(actor) for actor in everyone})

    async def create(self, addresses: Collection[NodeId]) -> None:
        """Create actors, which restore what they have stored, and have them listen."""
        self._starting.update(addresses)
        for address in await self._launch(addresses):
            self.group.watch(address)
        self._starting.difference_update(addresses)

    async def _launch(self, addresses: Collection[NodeId]) -> set[NodeId]:
        """Create actors, or reuse idle ones; return those that have not been killed meanwhile."""
        timeout_s = _start_timeout_s(addresses)
        # A restart always gets a new process, so that it takes equally long in every run.
        is_restart = bool(self._kinds)
        pool = None if is_restart else self._pool
        reused: dict[NodeId, tuple[object, ...]] = {}  # With the arguments of their new run.
        for address in addresses:
            dialled, dialling = peers_of(address, self._config)
            ray_node = self.placement.node_of_actor(address)
            actor_class, peers = self._classes[address.role], len(dialled) + len(dialling)
            kind = ActorKind.of(actor_class, ray_node, self._sweep, str(address), peers)
            self._kinds[address] = kind
            arguments = await self._constructor_arguments(address, ray_node)
            handle = None if pool is None else await pool.take(kind)
            if handle is None:
                handle = kind.create(*arguments)
            else:
                reused[address] = arguments
            self.group.members[address] = Member(handle, ray_node)
        if pool is not None:
            pool.trim()
        reuses = [
            self.group.call_all_within(timeout_s, [actor], RunActor.reuse, *arguments)
            for actor, arguments in reused.items()
        ]
        await asyncio.gather(*reuses)
        if self._config.cores_per_host:
            await self._pin(addresses)
        launched = await self.group.call_all_within(
            timeout_s, addresses, RunActor.launch, code_digest()
        )
        if not is_restart:
            await self._record_versions(addresses)
        alive = launched.keys() & self.group.members.keys()
        for address in alive:
            member = self.group.members[address]
            member.process, member.endpoint = launched[address]
        return alive

    async def _record_versions(self, addresses: Collection[NodeId]) -> None:
        """Add each actor's package versions to its place."""
        timeout_s = _start_timeout_s(addresses)
        found = await self.group.call_all_within(timeout_s, addresses, RunActor.package_versions)
        for actor, versions in found.items():
            self.places[actor] = self.places[actor]._replace(versions=versions)

    async def _pin(self, addresses: Collection[NodeId]) -> None:
        """Pin actors to cores, which depend on the hosts that share their pool of cores."""
        timeout_s = _start_timeout_s(addresses)
        pools = await self.group.call_all_within(timeout_s, addresses, RunActor.core_pool)
        self._core_pools |= pools
        for pool in set(pools.values()):
            in_it = [actor for actor in self._core_pools if self._core_pools[actor] == pool]
            hosts = sorted(actor.number for actor in in_it if actor.role == "replica")
            await self.group.call_all(pools.keys() & in_it, RunActor.pin, hosts)

    async def _constructor_arguments(self, address: NodeId, ray_node: str) -> tuple[object, ...]:
        """Return an actor's constructor arguments."""
        directory = None
        has_limits = self._config.is_modelled or self._config.soft_quota_cores
        needs_directory = has_limits or self._config.crash_model != "crash_stop"
        if needs_directory and address.role != "client_actor":
            directory = await self._agents.call(ray_node, NodeAgent.run_directory, self._run_id)
        arguments = address.number, self._config, self._secret, directory, self._run_id
        return *arguments, self.usual_probe_ms

    async def join_run(self, addresses: Collection[NodeId], ago_s: float) -> None:
        """Have restarted actors rejoin a run that began `ago_s` seconds ago."""
        dilation = self._config.dilation  # Real seconds per second of the run.
        began_at = time.monotonic() - ago_s * dilation
        restarted = self._endpoints(addresses)
        endpoints = self._endpoints(self.group.members)
        for peer in endpoints.keys() - restarted.keys():
            handle = self.group.members[peer].handle
            start_call(handle, NodeActor.reconnect, restarted, RECONNECT_TIMEOUT_S)
        await self.group.call_all(restarted, NodeActor.reconnect, endpoints, RECONNECT_TIMEOUT_S)
        ago_s = (time.monotonic() - began_at) / dilation  # Reconnecting has taken time, too.
        await self.group.call_all(addresses, RunActor.start_measuring, ago_s)
        await self.group.call_all(addresses, RunActor.start)

    def _endpoints(self, addresses: Iterable[NodeId]) -> dict[NodeId, TransportAddress]:
        members = {actor: self.group.members[actor] for actor in self.group.running(addresses)}
        return {actor: member.endpoint for actor, member in members.items() if member.endpoint}

    # --- Soft quotas ---

    async def steady_cores(self) -> None:
        """Keep the cores of the hosts' nodes awake until `lift_quotas`, if hosts have a quota."""
        if not (nodes := self._nodes_with_quotas()):
            return
        pools = await self.group.call_all(self.group.members, RunActor.core_pool)
        machine_of = {self.group.members[actor].ray_node: pools[actor].machine for actor in pools}
        nodes_on = Counter(machine_of.values())
        sharing = {node for node, machine in machine_of.items() if nodes_on[machine] > 1}
        await asyncio.gather(
            *(
                self._agents.call(node, NodeAgent.steady_cores, shares_machine=node in sharing)
                for node in nodes
            )
        )

    async def lift_quotas(self) -> None:
        """Let the hosts run at full speed, and complete `core_conditions`."""
        await asyncio.gather(*map(self._lift_quotas_on, self._nodes_with_quotas()))

    async def _lift_quotas_on(self, node: str) -> None:
        self.core_conditions.append(await self._agents.call(node, NodeAgent.lift_quotas))

    def _nodes_with_quotas(self) -> set[str]:
        if not self._config.soft_quota_cores:
            return set()
        replicas = (NodeId("replica", host) for host in range(self._config.replicas))
        return set(map(self.placement.node_of_actor, replicas)) - self._lost_nodes

    # --- Faults ---

    async def prepare_faults(self) -> None:
        """Start the agent of each node in advance, so that its start does not delay a fault."""
        nodes = {member.ray_node for member in self.group.members.values()}
        # Any call starts an agent, and this one changes nothing.
        await asyncio.gather(*(self._agents.call(node, NodeAgent.run_directory) for node in nodes))

    async def kill(self, addresses: Iterable[NodeId]) -> bool:
        """Kill the processes of actors; return whether any was up."""
        members = self.group.members
        killed = [members.pop(address) for address in addresses if address in members]
        await self._signal(killed, signal.SIGKILL)
        for member in killed:
            ray.kill(member.handle)  # It may have no process yet.
        return bool(killed)

    async def kill_node(self, host: ReplicaId) -> bool:
        """Kill the Ray node of a host with all actors there; return whether it was up.

        Raise ClusterError if the run would not survive that.
        """
        node = self.placement.node_of_actor(NodeId("replica", host))
        if node in self._lost_nodes:
            return False
        self.placement.check_node_can_be_killed(host)
        self._lost_nodes.add(node)
        for address in self.actors_on_node_of(host):
            del self.group.members[address]
        if self._config.soft_quota_cores:  # Otherwise its busy loops would count as other programs.
            await self._lift_quotas_on(node)
        await self._agents.call(node, NodeAgent.kill_node)
        self._agents.forget(node)
        return True

    def actors_on_node_of(self, host: ReplicaId) -> list[NodeId]:
        """Return the actors on the Ray node of a host."""
        node = self.placement.node_of_actor(NodeId("replica", host))
        return [actor for actor, member in self.group.members.items() if member.ray_node == node]

    def can_restart(self, address: NodeId) -> bool:
        """Return whether an actor is down and not already restarting, and its Ray node is up."""
        is_lost = self.placement.node_of_actor(address) in self._lost_nodes
        is_down = address not in self.group.members and address not in self._starting
        return is_down and not is_lost

    async def set_paused(self, addresses: Iterable[NodeId], is_paused: bool) -> bool:
        """Suspend or continue the processes of actors; return whether that changed any."""
        running = [self.group.members[address] for address in self.group.running(addresses)]
        changed = [member for member in running if member.is_paused != is_paused]
        for member in changed:
            member.is_paused = True  # It counts as paused while the signal is under way.
        await self._signal(changed, signal.SIGSTOP if is_paused else signal.SIGCONT)
        for member in changed:
            member.is_paused = is_paused
        return bool(changed)

    async def _signal(self, members: Iterable[Member], signal_number: signal.Signals) -> None:
        calls = [
            self._agents.call(member.ray_node, NodeAgent.signal, member.process, signal_number)
            for member in members
            if member.process
        ]
        await asyncio.gather(*calls)

    # --- The end ---

    async def keep_actors(self) -> None:
        """Return the actors of a run that has succeeded to the pool, if there is one."""
        if (pool := self._pool) is not None:
            members = self.group.members
            pool.last_nodes |= {actor: member.ray_node for actor, member in members.items()}
            await asyncio.gather(
                *(pool.put_back(self._kinds[actor], members[actor].handle) for actor in members)
            )
            members.clear()

    def close(self) -> None:
        """Kill all remaining actors, wait until they are gone, and remove their files."""
        if ray_nodes.is_ray_gone():
            return  # The actors have ended with Ray, and a call to Ray would end this process.
        for member in self.group.members.values():
            if member.is_paused:  # Ray asks a process to end, which a paused one ignores.
                self._agents.call_nowait(
                    member.ray_node, NodeAgent.signal, member.process, signal.SIGKILL
                )
        with ExitStack() as clean_up:  # Ctrl-C may interrupt each step.
            clean_up.callback(self.placement.release)
            clean_up.callback(self._agents.clean_up_run)
            self.group.stop()


def _start_timeout_s(actors: Collection[NodeId]) -> float:
    return START_TIMEOUT_S + START_S_PER_ACTOR * len(actors)
