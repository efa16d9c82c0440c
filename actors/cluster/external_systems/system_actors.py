"""The Ray actors that run an external system, such as etcd, and its clients.

A `HostActor` starts and supervises the process of one host. A `SystemClientActor` runs some of the
clients. Both have the methods of the actors of our own protocols, so the driver can measure them
and inject faults in the same way.

The driver calls `reserve` on each host for its ports and folder, passes all hosts to `deploy` of
every actor, starts the hosts, and then has the clients `connect`.
"""

import asyncio
import gc
import signal
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple

import numpy as np
import ray.util

from actors.cluster.errors import ClusterError
from actors.cluster.external_systems import host_node
from actors.cluster.external_systems.clients import SystemClients
from actors.cluster.external_systems.process import HostProcess
from actors.cluster.external_systems.supervisor import NO_ANSWER, Supervisor
from actors.cluster.node_actors import ClientResults, Link
from actors.cluster.run_actors import LoadActor, RunActor
from actors.operating_system import clock_id
from actors.protocols.clients.answer_log import NO_ANSWERS, Rows
from actors.protocols.clients.latency_histogram import LatencyTable
from actors.protocols.clients.operation_latency import operation_latencies
from actors.protocols.config import WorkloadConfig
from actors.protocols.registry import parse_options
from actors.protocols.request_batch import U32
from actors.protocols.types import NodeId, ReplicaId, View, format_error
from actors.protocols.verdict.history_verdict import History
from actors.runtime.host_meter import HostMeter
from actors.runtime.machine import CpuUsed
from actors.services.registry import SERVICES
from actors.systems.registry import SYSTEMS, NotInstalledError, installed_version, refusal
from actors.systems.system import Deployment, Host

LOOPBACK = "127.0.0.1"

GC_OBJECTS = 20_000
"""New objects between two garbage collections.

With Python's 700, outstanding operations survive each collection, and scanning them again takes a
quarter of a client actor's CPU.
"""


class ClientHistory(NamedTuple):
    """What the verdict needs of a client actor."""

    clock: str
    history: History
    errors: Counter[str]


class HostActor(RunActor):
    """Supervises one host. A fault hits its process, and never this actor."""

    _role = "replica"
    _runner: Supervisor
    _process: HostProcess
    """The process of the host. The attribute exists from `reserve` on."""
    _blocked: frozenset[str] = frozenset()
    """The IP addresses whose packets the firewall drops."""

    async def reserve(self, version: str, is_local: bool) -> Host:
        """Return the host, with a folder and ports. Raise ClusterError unless it has `version`."""
        if (installed := version_here(self._config)) != version:
            mismatch = f"its node has version {installed}, but this command has {version}"
            raise ClusterError(f"{mismatch}; install the same version on all nodes")
        ip = LOOPBACK if is_local else ray.util.get_node_ip_address()
        # A cluster may have a single node, or several on the loopback interface of one machine.
        if reason := refusal(self._config, is_local=ip.startswith("127.")):
            raise ClusterError(reason)
        self._process = HostProcess(self._me.number, ip, host_node.command_to_heal())
        return self._process.host

    async def deploy(self, hosts: Sequence[Host], client_ips: Mapping[NodeId, str]) -> None:
        """Learn the addresses of all hosts and client actors."""
        self._hosts = hosts
        ip = self._process.host.ip
        is_alone = [host.ip for host in hosts].count(ip) == 1
        meter = HostMeter(ip, is_alone=is_alone, has_clients=ip in client_ips.values())
        system = SYSTEMS.find(self._config.protocol)
        self._runner = Supervisor(system, _deployment_of(self._config, hosts), self._process, meter)

    async def wait_recovered(self, timeout_s: float) -> bool:
        """Wait until the host accepts clients; return whether it did in time."""
        return await self._runner.wait_for(lambda: self._runner.is_ready, timeout_s)

    async def wait_for_leadership(self, above: View, timeout_s: float) -> View | None:
        """Wait until the host leads in a term higher than `above`; return that term, or None."""
        runner = self._runner
        leads = await runner.wait_for(
            lambda: runner.term is not None and runner.term > above, timeout_s
        )
        return runner.term if leads else None

    async def end_of_log(self) -> str:
        """Return a clause with the last lines of the output of the process."""
        return self._process.end_of_log()

    async def logs(self) -> bytes:
        """Return the end of the output of each incarnation of the process."""
        return self._process.logs()

    async def is_leader(self) -> bool:
        """Return whether the host leads. In a system without a leader, every host does."""
        return self._runner.term is not None or SYSTEMS.find(self._config.protocol).leads is None

    async def kill(self) -> None:
        """Kill the process. `start` restarts it in the same folder."""
        self._runner.kill()

    async def set_paused(self, is_paused: bool) -> None:
        """Suspend or continue the process."""
        self._process.signal(signal.SIGSTOP if is_paused else signal.SIGCONT)

    async def set_link_delays(self, delays_ms: dict[Link, float]) -> None:
        """Cut the links in `delays_ms`, and restore all others. Slow links are not supported.

        This host's firewall drops the packets of the links that lead to it.
        """
        me = self._me.number
        senders = frozenset(
            self._hosts[sender].ip for sender, receiver in delays_ms if receiver == me
        )
        if senders and len({host.ip for host in self._hosts}) < len(self._hosts):
            raise ClusterError(
                "a cut would also hit the other hosts on the same nodes; use a test bed with "
                f"--hosts {len(self._hosts)}, and --set placement=strict_spread"
            )
        if senders != self._blocked:
            host_node.block(senders)
            self._blocked = senders

    async def shut_down(self) -> None:
        """Remove the process, the folder and all cuts."""
        if hasattr(self, "_process"):
            self._process.remove()
        await self.set_link_delays({})

    def _cpu_used(self) -> CpuUsed:
        actor_cpu = super()._cpu_used()
        system_s = self._process.cpu_s() if hasattr(self, "_process") else 0.0
        return actor_cpu._replace(process_s=actor_cpu.process_s + system_s)


class SystemClientActor(LoadActor):
    """An actor with some of the clients of an external system."""

    _runner: SystemClients
    _node: SystemClients

    async def node_ip(self) -> str:
        """Return the address of the Ray node of this actor."""
        return str(ray.util.get_node_ip_address())

    async def deploy(self, hosts: Sequence[Host], client_ips: Mapping[NodeId, str]) -> None:
        """Learn the addresses of all hosts and client actors."""
        self._workload = SERVICES.find(self._config.service).workload(self._config)
        system = SYSTEMS.find(self._config.protocol)
        deployment = _deployment_of(self._config, hosts)
        self._runner = SystemClients(self._me.number, system, deployment, self._workload)
        self._node = self._runner
        ip = client_ips[self._me]
        is_first = self._me == min(actor for actor in client_ips if client_ips[actor] == ip)
        has_host = {ip, LOOPBACK} & {host.ip for host in hosts}  # That host measures this node.
        if is_first and not has_host:
            self._runner.host_meter = HostMeter(ip, is_alone=True)
        self._clean_up.callback(self._runner.stop)

    async def follow(self, leader: ReplicaId) -> None:
        """Send further requests to a new leader."""
        self._node.routes.follow(leader)

    async def connect(self, timeout_s: float) -> None:
        """Connect all clients. Raise ClusterError if that fails."""
        try:
            async with asyncio.timeout(timeout_s):
                await self._node.connect()
        except NO_ANSWER as error:
            raise ClusterError(f"not all clients could connect: {format_error(error)}") from error
        gc.freeze()  # The connections last for the whole run, so collections may skip them.
        gc.set_threshold(GC_OBJECTS)

    async def run(self, load_s: float) -> bool:
        """Load the system as `LoadActor` does. Abandoned requests count as waiting."""
        has_drained = await super().run(load_s)
        self._unsent = self._node.unsent(self._load_s)
        return has_drained

    async def latency_table(self) -> LatencyTable:
        """Return the latencies so far."""
        self._node.flush()
        return await super().latency_table()

    async def results(self) -> ClientResults:
        """Return the results since `run`; by kind of operation only when the load has ended."""
        node = self._node
        is_over = not (node.is_running or node.outstanding)
        operations = node.recorder.history().operations if is_over else NO_ANSWERS
        has_reply = np.isfinite(operations.rows["replied_s"])
        answers = operations._replace(rows=operations.rows[has_reply])
        return ClientResults(
            latencies=await self.latency_table(),
            service_times=node.service_times.table(),
            # The verdict on an external system uses `history`, and not these three.
            completed=np.empty(0, U32),
            reads=np.empty(0, U32),
            answers=NO_ANSWERS,
            clock=clock_id(),
            operations=operation_latencies(self._workload, answers, node.started_at),
            unsent=self._unsent,
        )

    async def history(self) -> ClientHistory:
        """Return all operations, when the load has ended."""
        return ClientHistory(clock_id(), self._node.recorder.history(), self._node.errors)

    async def read_back(self, requests: Rows) -> Rows:
        """Read the keys of `requests`. Return the rows that were answered, with their replies."""
        return await self._node.read_back(requests)


def version_here(config: WorkloadConfig) -> str:
    """Return the version of a run's system on this node. Raise ClusterError if it has none."""
    try:
        return installed_version(config)
    except NotInstalledError as error:
        raise ClusterError(str(error)) from error


def _deployment_of(config: WorkloadConfig, hosts: Sequence[Host]) -> Deployment:
    options = SYSTEMS.find(config.protocol).options
    return Deployment(hosts, config, parse_options(config.protocol_options, options))
