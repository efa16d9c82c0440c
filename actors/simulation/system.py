"""A simulated replicated system with clients, and the faults that can happen to it.

`System` creates the nodes of a protocol and runs them in a `Simulator`, its `world`. Most faults
take either the number of a host, or the address of a single node.
"""

from functools import partial
from typing import Protocol, cast

import numpy as np

from actors.protocols.clients.client_pool import ClientPool
from actors.protocols.config import WorkloadConfig
from actors.protocols.execution.service import Service
from actors.protocols.groups.nodes import (
    create_replica,
    execution_summaries,
    replicas_by_group,
    routing_type,
)
from actors.protocols.node import ConnectionObserver
from actors.protocols.registry import PROTOCOLS, ReplicaNode
from actors.protocols.request_batch import U32s
from actors.protocols.status import Status, status_of, suspect_leader
from actors.protocols.types import NodeId, ReplicaId, RestartError, is_host_local
from actors.protocols.verdict.safety_check import ExecutionSummary, check_safety
from actors.services.registry import SERVICES
from actors.simulation.network import Network
from actors.simulation.process import DrainObserver, Process
from actors.simulation.simulator import Simulator, notice_disconnect
from actors.simulation.trace import Log

SETTLING_STEP_S = 0.01


class Observer(Protocol):
    """Supplies the parts of a system through which its history is recorded."""

    def clients(self, client_actor: int) -> ClientPool:
        """Create the clients of a client actor."""

    def service(self, host: ReplicaId, group: int, /) -> Service:
        """Create the service of a group for a new incarnation of a replica."""

    def watch(self, host: ReplicaId, node: ReplicaNode, process: Process) -> DrainObserver:
        """Return the observer of that replica's effects."""


class System:
    """Replicas, coordinators and client actors of one configuration, in virtual time.

    By default the system has a simulator of its own, whose hosts have no limits. A `recorder` keeps
    the history. Until the clients start, at `world.load_begins_at`, the hosts run alone.
    """

    def __init__(
        self,
        config: WorkloadConfig,
        network: Network | None = None,
        log: Log | None = None,
        *,
        world: Simulator | None = None,
        recorder: Observer | None = None,
    ) -> None:
        self.config = config
        self.clients: list[ClientPool] = []
        """The client actors, including those that were killed."""
        self._protocol = PROTOCOLS.find(config.protocol)
        self.world = world or Simulator(config.seed, network, log, messages=self._protocol.messages)
        self._service = SERVICES.find(config.service)
        self._recorder = recorder
        for host in range(config.replicas):
            for address in self.nodes_of(host):
                self._add(address)
        self.crash(*config.down_hosts)
        if self.world.now < self.world.load_begins_at:
            self.world.run(self.world.load_begins_at - self.world.now)
        for number in range(config.client_actors):
            clients = recorder.clients(number) if recorder else self._new_clients(number)
            self._add_clients(NodeId("client_actor", number), clients)

    def _add_clients(self, address: NodeId, clients: ClientPool) -> None:
        """Start a client actor. It cannot connect to the hosts that are down."""
        self.clients.append(clients)
        self.world.add(address, clients)
        for host in self.config.down_hosts:
            peer = NodeId(self._protocol.client_facing_role, host)
            self.world.step(address, partial(notice_disconnect, peer))

    def _add(self, address: NodeId) -> None:
        """Start or restart a node of a host."""
        host = address.number
        recorder = self._recorder
        process = self.world.process(address)
        records = tuple(process.disk.records)
        if address.role == "replica":
            service = partial(recorder.service, host) if recorder else self._new_service
            replica = create_replica(host, self.config, service, records)
            observer = recorder.watch(host, replica, process) if recorder else None
            self.world.add(address, replica, observer)
        else:
            assert self._protocol.coordinator is not None
            self.world.add(address, self._protocol.coordinator(host, self.config, records))

    def _new_clients(self, number: int) -> ClientPool:
        return ClientPool(
            number,
            self.config,
            self._service.workload(self.config),
            self._protocol.client_facing_role,
            self._protocol.clients_go_to,
            routing=routing_type(self.config),
        )

    def _new_service(self, _group: int) -> Service:
        return self._service.service()

    # --- Nodes ---

    def nodes_of(self, host: ReplicaId) -> tuple[NodeId, ...]:
        """Return the addresses of a host: its replica and, if there is one, its coordinator."""
        if self._protocol.coordinator:
            return NodeId("replica", host), NodeId("coordinator", host)
        return (NodeId("replica", host),)

    @property
    def replicas(self) -> dict[ReplicaId, ReplicaNode]:
        """The replicas that are up, by host."""
        return {
            address.number: cast(ReplicaNode, node)
            for address, node in self.world.nodes.items()
            if address.role == "replica"
        }

    @property
    def statuses(self) -> dict[ReplicaId, Status]:
        """The status of each replica that is up, by host."""
        return {host: status_of(replica) for host, replica in self.replicas.items()}

    @property
    def has_leader(self) -> bool:
        """Whether the protocol has a leader, even if none is elected at the moment."""
        return any(status.leader is not None for status in self.statuses.values())

    @property
    def leader(self) -> ReplicaId:
        """Leader of the highest term that a running replica has joined, or a candidate in it.

        Host 0 stands in if the protocol has no leader.
        """
        statuses = self.statuses.values()
        # The highest term wins. Within a term, trust a replica that leads over one that follows.
        ranks = ((status.term, status.is_leader, status.leader or 0) for status in statuses)
        _, _, leader = max(ranks, default=(0, False, 0))
        return leader

    @property
    def completed(self) -> int:
        """Number of requests answered so far."""
        return int(sum(clients.counts()["completed"] for clients in self.clients))

    @property
    def outstanding(self) -> int:
        """Number of requests that the client actors which are up wait for."""
        nodes = self.world.nodes.values()
        return sum(node.outstanding for node in nodes if isinstance(node, ClientPool))

    @property
    def acknowledged(self) -> U32s:
        """Number of requests answered so far, by client."""
        return np.concatenate([clients.completed_per_client() for clients in self.clients])

    @property
    def reads(self) -> U32s:
        """Number of requests answered without being ordered, by client."""
        return np.concatenate([clients.reads_per_client() for clients in self.clients])

    # --- Crashes, restarts and pauses ---

    def crash(self, *whom: ReplicaId | NodeId) -> None:
        """Crash nodes, or all nodes of hosts, if they are up. Their memory is lost."""
        for who in whom:
            for address in self._addresses(who):
                self.world.crash(address)

    def restart(self, who: ReplicaId | NodeId) -> None:
        """Restart the nodes of a host that are down, or one node, from the records that survived.

        Raises RestartError if this is not allowed or not possible.
        """
        for address in self._addresses(who):
            if address not in self.world.nodes:
                if problem := self._restart_problem(address):
                    raise RestartError(problem)
                self._add(address)

    def can_restart(self, who: ReplicaId | NodeId) -> bool:
        """Return whether a host or a node may restart after a crash."""
        return not any(map(self._restart_problem, self._addresses(who)))

    def _restart_problem(self, address: NodeId) -> str:
        """Return why a node cannot start again, or nothing."""
        if address.role == "client_actor":
            return "a client actor cannot be restarted: its clients would reuse sequence numbers"
        if self.config.crash_model == "crash_stop":
            return (
                f"{address} cannot restart: under crash_stop it has no stable storage; "
                "use crash_model epoch or full"
            )
        if self.world.process(address).disk.is_full:
            return f"{address} cannot restart: its disk is full"
        return ""

    def pause(self, who: ReplicaId | NodeId) -> None:
        """Pause a host or a node. Its events wait, including its timers."""
        for address in self._addresses(who):
            self.world.pause(address)

    def resume(self, who: ReplicaId | NodeId) -> None:
        """Resume a paused host or node."""
        for address in self._addresses(who):
            self.world.resume(address)

    def suspect(self, host: ReplicaId) -> None:
        """Make a running replica start its own view, as if it suspected the leader."""
        address = NodeId("replica", host)
        if address in self.world.nodes:
            self.world.log_event("suspect", address)
            self.world.step(address, suspect_leader)

    def has_recovered(self, who: ReplicaId | NodeId) -> bool:
        """Return whether a host or a node is up, with no recovery in progress."""
        return all(
            address in self.world.nodes and not self._is_recovering(address)
            for address in self._addresses(who)
        )

    def _is_recovering(self, address: NodeId) -> bool:
        return address.role == "replica" and status_of(self.world.nodes[address]).is_recovering

    # --- Slow hosts and clocks ---

    def slow_down(self, who: ReplicaId | NodeId, busy_per_event_s: float) -> None:
        """Keep a host or a node busy for `busy_per_event_s` after each event; 0 ends this."""
        for address in self._addresses(who):
            self.world.process(address).busy_per_event_s = busy_per_event_s

    def set_clock(self, who: ReplicaId | NodeId, rate: float, ahead_s: float = 0.0) -> None:
        """Make the clock of a host or a node run at `rate`, starting `ahead_s` ahead."""
        for address in self._addresses(who):
            self.world.process(address).set_clock(self.world.now, rate, ahead_s)

    # --- The network ---

    def cut(
        self, host: ReplicaId, other: ReplicaId | None = None, *, one_way: bool = False
    ) -> None:
        """Cut a host off from another or from all. With `one_way`, only its messages are lost."""
        link = _link_name(host, other)
        self.world.log_event("cut", None, f"{link} one-way" if one_way else link)
        self.world.network.partition(
            self.nodes_of(host), self._other_end(host, other), one_way=one_way
        )

    def slow(self, host: ReplicaId, other: ReplicaId | None, by_s: float) -> None:
        """Delay the messages from a host to another, or to all others."""
        self.world.log_event("slow", None, f"{_link_name(host, other)} by {by_s:g} s")
        self.world.network.slow(self.nodes_of(host), self._other_end(host, other), by_s)

    def disconnect(self, host: ReplicaId) -> None:
        """Break all connections of a host, which is up or has crashed. They are back at once.

        Both ends notice. Messages that are under way still arrive.
        """
        self.world.log_event("disconnect", None, _link_name(host, None))
        host_nodes = self.nodes_of(host)
        for address, node in self.world.nodes.items():
            if isinstance(node, ConnectionObserver):
                peers = self.world.nodes if address in host_nodes else host_nodes
                for peer in peers:
                    if not is_host_local(address, peer) and peer != address:
                        self.world.step(address, partial(notice_disconnect, peer))

    def reconnect(self) -> None:
        """Remove all partitions and additional delays."""
        self.world.log_event("heal")
        self.world.network.reconnect()

    def _addresses(self, who: ReplicaId | NodeId) -> tuple[NodeId, ...]:
        return (who,) if isinstance(who, NodeId) else self.nodes_of(who)

    def _other_end(self, host: ReplicaId, other: ReplicaId | None) -> list[NodeId]:
        """Return the nodes of host `other`, or of all hosts but `host` if it is None."""
        if other is not None:
            return list(self.nodes_of(other))
        other_hosts = [number for number in range(self.config.replicas) if number != host]
        return [address for number in other_hosts for address in self.nodes_of(number)]

    # --- Runs and their results ---

    def settle(self, seconds: float) -> bool:
        """Stop the clients. Wait until all requests are answered and executed by all replicas."""
        for clients in self.clients:
            clients.stop()
        return self.world.wait(self._is_settled, seconds, SETTLING_STEP_S)

    def _is_settled(self) -> bool:
        """Return whether all requests are answered, all batches stable, and each group agrees.

        Replicas that are still recovering are ignored.
        """
        if self.outstanding or any(self.unstable_batches().values()):
            return False
        progress = {
            (group, replica.executor.batches)
            for host_node in self.replicas.values()
            for group, replica in replicas_by_group(host_node).items()
            if not status_of(replica).is_recovering
        }
        # A group appears exactly once if all its replicas have executed equally many batches.
        return sorted(group for group, _ in progress) == list(range(self.config.group_count))

    def unstable_batches(self) -> dict[NodeId, int]:
        """Return how many unstable batches each coordinator reports, if its replica is up."""
        return {
            address: int(node.gauges().get("unstable_batches", 0))
            for address, node in self.world.nodes.items()
            if address.role == "coordinator" and address.number in self.replicas
        }

    def execution_summaries(self) -> list[ExecutionSummary]:
        """Return what the safety check needs to know of the replicas that are up."""
        return [
            summary
            for host, replica in self.replicas.items()
            for summary in execution_summaries(host, replica)
        ]

    def verdict(self) -> str:
        """Return "ok", or which safety rule was broken."""
        return check_safety(self.execution_summaries(), self.acknowledged, self.reads)


def _link_name(host: ReplicaId, other: ReplicaId | None) -> str:
    return f"host-{host} all" if other is None else f"host-{host} host-{other}"
