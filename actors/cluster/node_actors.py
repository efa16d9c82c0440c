"""The Ray actors of a run: replicas, coordinators and client actors.

The actor of a node gives it a *runner*, which connects it to an event loop, sockets and a journal.

The classes here are plain Python. Three other modules make them Ray actors, on the Ray nodes that
`placement.py` has reserved with placement groups:

    actor_class = ray.remote(ReplicaActor)                             # actor_lifecycle.py
    on_node = NodeAffinitySchedulingStrategy(ray_node, soft=False)     # actor_pool.py
    handle = actor_class.options(scheduling_strategy=on_node).remote(number, config, secret)
    await group.call(address, ReplicaActor.read_back, summary, keys)   # actor_group.py

The last line is `await handle.read_back.remote(summary, keys)`, with types that mypy checks.
"""

import logging
import random
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import NamedTuple

import numpy.ma  # noqa: F401 - np.unique imports it when first called, which delayed a failover.
import ray
import ray.util

from actors import operating_system
from actors.cluster.run_actors import LoadActor, RunActor
from actors.cluster.topology import addresses, peers_of
from actors.host_limits.actor_limits import ActorLimits
from actors.host_limits.limited_runner import LimitedNodeRunner
from actors.host_limits.resource_budget import HostResources
from actors.operating_system import clock_id
from actors.protocols.clients.answer_log import Answers, Rows
from actors.protocols.clients.client_pool import ClientPool
from actors.protocols.clients.latency_histogram import LatencyTable
from actors.protocols.clients.operation_latency import OperationLatencies
from actors.protocols.clients.regions import parse
from actors.protocols.config import Config
from actors.protocols.groups.nodes import (
    create_replica,
    execution_summaries,
    read_back,
    replicas_by_group,
    routing_type,
)
from actors.protocols.node import Node
from actors.protocols.registry import PROTOCOLS, ReplicaNode
from actors.protocols.request_batch import U32s
from actors.protocols.speeds import FULL_SPEEDS, HostSpeeds
from actors.protocols.status import status_of, suspect_leader
from actors.protocols.types import NodeId, ReplicaId, View, is_host_local
from actors.protocols.verdict.safety_check import ExecutionSummary
from actors.runtime.host_meter import HostMeter
from actors.runtime.journal import RecordFile
from actors.runtime.node_runner import NodeRunner
from actors.runtime.shared_numbers import BUDGET_SUFFIX
from actors.runtime.soft_quota import SoftQuota
from actors.runtime.tracing.raw_trace import RawTrace
from actors.runtime.tracing.sampling_tracer import SamplingTracer
from actors.runtime.work_probe import probe_ms
from actors.services.registry import SERVICES
from actors.transport.clock import Clock
from actors.transport.link_noise import LinkNoise
from actors.transport.ray_calls import PeerActor, RayTransport
from actors.transport.transport import Receiver, Transport, TransportAddress

_log = logging.getLogger(__name__)

Link = tuple[ReplicaId, ReplicaId]
"""The link from one host to another."""


class ClientResults(NamedTuple):
    """The results of one client actor."""

    latencies: LatencyTable
    """The times from when each request was due until its reply."""
    service_times: LatencyTable
    """The times from when each request was sent until its reply."""
    completed: U32s
    """The number of requests of each client that were answered."""
    reads: U32s
    """The number of requests of each client that were answered without being ordered."""
    clock: str
    """The id of the clock of all times in `answers`."""
    answers: Answers
    """The answered requests, if their replies can be checked."""
    operations: OperationLatencies
    unsent: LatencyTable | None = None
    """How long requests had waited for a free client when the load ended; None before that."""


class NodeActor(RunActor, PeerActor):
    """An actor that runs one node of a protocol."""

    _node: Node
    _runner: NodeRunner

    def _restore(self) -> None:
        self._journal: RecordFile | None = None
        if self._directory is not None and self._config.crash_model != "crash_stop":
            self._journal = RecordFile(self._directory / str(self._me))
            self._clean_up.callback(self._journal.close)
        self._node = self._build(self._journal.records if self._journal else ())

    def _build(self, records: Sequence[bytes]) -> Node:
        """Build the node from its earlier records; raise RestartError if it must not restart."""
        raise NotImplementedError

    async def listen(self, ip: str | None = None) -> TransportAddress:
        """Listen on a free port at `ip`, by default this Ray node's IP; return the endpoint."""
        self._clock = Clock(self._config.dilation)
        self._noise = LinkNoise(
            self._config,
            random.Random(f"{self._config.seed} {self._me}"),  # noqa: S311 - a model.
            lambda delay_s, act: self._clock.call_at(self._clock.now() + delay_s, act),
        )
        self._quota = self._create_quota()
        arguments = self._me, self._node, self._connect, self._journal, self._clock
        if self._config.is_modelled and self._me.role != "client_actor":
            limits = self._create_limits()
            self._runner = LimitedNodeRunner(*arguments, limits=limits, quota=self._quota)
            self._tracer = SamplingTracer(
                self._me, self._config, self._clock.now, limits.pending_execution_s
            )
        else:
            self._runner = NodeRunner(*arguments, quota=self._quota)
            # Without dilation, skipping the wrapper saves a call per milestone.
            now = time.monotonic if self._config.dilation == 1 else self._clock.now
            self._tracer = SamplingTracer(self._me, self._config, now, None)
        self._tracer.attach_to(self._node)
        self._clean_up.push_async_callback(self._runner.close)
        self._delay_links({})
        endpoint = await self._runner.transport.listen(ip or ray.util.get_node_ip_address())
        _log.info("%s listens at %s", self._me, endpoint.host)
        return endpoint

    def _create_quota(self) -> SoftQuota | None:
        """Return this host's soft quota, if it has one, and keep the host on equally fast cores."""
        config = self._config
        if not config.soft_quota_cores or self._me.role == "client_actor":
            return None
        assert self._directory is not None, "a host with a quota needs a directory"
        if not config.cores_per_host:
            self._pin_thread(operating_system.equal_threads())
        quota = SoftQuota(
            config.soft_quota_cores,
            self._directory,
            self._me.number,
            config.dilation,
            speed=lambda: self._usual_probe_ms / probe_ms(),
        )
        self._clean_up.callback(quota.close)
        return quota

    def _create_limits(self) -> ActorLimits:
        assert self._directory is not None, "a host with limits needs a directory"
        # The actors of a host share its resources by a file.
        path = self._directory / f"host-{self._me.number}{BUDGET_SUFFIX}"
        resources = HostResources(self._config, path)
        self._clean_up.callback(resources.close)
        executor = getattr(self._node, "executor", None)  # Only a replica has one.
        return ActorLimits(self._config, resources, executor, self._clock)

    def _connect(self, receiver: Receiver) -> Transport:
        arguments = self._me, self._config, receiver, self._secret, addresses(self._config)
        if self._config.transport == "ray":
            context = ray.get_runtime_context()
            self._calls = RayTransport(*arguments, actor=lambda: context.current_actor)
            return self._calls
        return Transport(*arguments)

    async def connect(self, endpoints: dict[NodeId, TransportAddress], timeout_s: float) -> None:
        """Connect to the peers with an endpoint; raise TimeoutError, which names those missing."""
        if self._me in endpoints and self._runner.host_meter is None:
            self._runner.host_meter = _host_meter_of(self._me, endpoints, self._config, self._quota)
        dialled, dialling = peers_of(self._me, self._config)
        self._runner.transport.dial(
            {peer: endpoints[peer] for peer in dialled if peer in endpoints}
        )
        peers = endpoints.keys() & {*dialled, *dialling}
        await self._runner.transport.wait_connected(peers, timeout_s)

    async def reconnect(self, endpoints: dict[NodeId, TransportAddress], timeout_s: float) -> None:
        """Connect to the peers that answer in time, since any of them may be down."""
        with suppress(TimeoutError):
            await self.connect(endpoints, timeout_s)

    async def raw_trace(self) -> RawTrace:
        """Return the recorded milestones so far, on this actor's clock."""
        return self._tracer.raw_trace()

    async def set_link_delays(self, delays_ms: dict[Link, float]) -> None:
        """Delay messages between hosts, or `DROP` them. All other links are restored."""
        _log.info("%s has faulty links: %s", self._me, delays_ms or "none")
        self._delay_links(delays_ms)

    async def set_speeds(self, speeds: HostSpeeds) -> None:
        """Learn the speeds of all hosts."""
        if self._quota is not None:
            self._quota.set_speed(speeds.get(self._me.number, FULL_SPEEDS).cpu)
        await super().set_speeds(speeds)
        if isinstance(self._runner, LimitedNodeRunner):
            self._runner.set_speeds(speeds)

    async def set_paused_peers(self, paused: frozenset[NodeId]) -> None:
        """Tell this host's model, if it has one, which actors are paused."""
        if isinstance(self._runner, LimitedNodeRunner):
            self._runner.set_paused_peers(paused)

    def _delay_links(self, faults_ms: Mapping[Link, float]) -> None:
        """Delay messages by the distance between regions, by faults and by noise."""
        regions = parse(self._config.regions)
        delays_ms: dict[NodeId, float] = {}
        noise = self._noise if self._noise.is_on else None
        for peer in addresses(self._config):
            delay_ms = regions.delay_ms(self._me.number, peer.number)
            if "client_actor" not in (self._me.role, peer.role):
                delay_ms += faults_ms.get((self._me.number, peer.number), 0.0)
            if delay_ms or (noise and not is_host_local(self._me, peer)):
                delays_ms[peer] = delay_ms
        self._runner.transport.set_delays(delays_ms, self._clock, noise)


class ReplicaActor(NodeActor):
    """A replica."""

    _role = "replica"
    _node: ReplicaNode

    def _build(self, records: Sequence[bytes]) -> ReplicaNode:
        service = SERVICES.find(self._config.service).service
        return create_replica(self._me.number, self._config, lambda _: service(), records)

    async def suspect_leader(self) -> None:
        """Start a view change, unless this replica is still recovering."""
        _log.info("%s suspects the leader, as a fault", self._me)
        self._runner.step(partial(suspect_leader, self._node))

    async def wait_recovered(self, timeout_s: float) -> bool:
        """Wait until this replica has rejoined; return whether it did in time."""
        node = self._node
        return await self._runner.wait_for(lambda: not status_of(node).is_recovering, timeout_s)

    async def wait_for_leadership(self, above: View, timeout_s: float) -> View | None:
        """Wait until this replica leads a view higher than `above`; return that view.

        Return None if that takes too long, or if its view is over already.
        """

        def view_led() -> View | None:
            status = status_of(self._node)
            return status.view if status.is_leader and status.view > above else None

        await self._runner.wait_for(lambda: view_led() is not None, timeout_s)
        return view_led()

    async def wait_executed(self, batches: Mapping[int, int], timeout_s: float) -> bool:
        """Wait until each group has executed its `batches`; return whether all did in time."""
        replicas = replicas_by_group(self._node).items()
        return await self._runner.wait_for(
            lambda: all(replica.executor.batches >= batches[group] for group, replica in replicas),
            timeout_s,
        )

    async def execution_summaries(self) -> list[ExecutionSummary]:
        """Return what the safety check needs to know of this replica, for each of its groups."""
        return execution_summaries(self._me.number, self._node)

    async def read_back(self, of: ExecutionSummary, requests: Rows) -> Rows:
        """Return the `requests` whose keys belong to a group, with their current values."""
        workload = SERVICES.find(self._config.service).workload(self._config)
        return read_back(self._node, of, self._config.group_count, workload, requests)

    async def is_leader(self) -> bool:
        """Return whether this replica leads. In a protocol without a leader, every replica does."""
        status = status_of(self._node)
        return status.is_leader or status.leader is None

    async def is_successor(self) -> bool:
        """Return whether the leadership was transferred to this replica."""
        return status_of(self._node).is_successor


class CoordinatorActor(NodeActor):
    """The coordinator of a host."""

    _role = "coordinator"

    def _build(self, records: Sequence[bytes]) -> Node:
        build = PROTOCOLS.find(self._config.protocol).coordinator
        assert build is not None, f"{self._config.protocol} has no coordinators"
        return build(self._me.number, self._config, records)


class ClientActor(LoadActor, NodeActor):
    """An actor with some of the clients of a run."""

    _node: ClientPool
    _pool = ClientPool

    def _build(self, records: Sequence[bytes]) -> ClientPool:  # noqa: ARG002 # It stores nothing.
        workload = SERVICES.find(self._config.service).workload(self._config)
        protocol = PROTOCOLS.find(self._config.protocol)
        return self._pool(
            self._me.number,
            self._config,
            workload,
            protocol.client_facing_role,
            protocol.clients_go_to,
            routing=routing_type(self._config),
        )

    async def results(self) -> ClientResults:
        """Return the results since `run`."""
        node = self._node
        return ClientResults(
            node.latencies.table(),
            node.service_times.table(),
            node.completed_per_client(),
            node.reads_per_client(),
            clock_id(),
            node.answers(),
            node.operation_latencies(),
            self._unsent,
        )


def _host_meter_of(
    me: NodeId,
    endpoints: Mapping[NodeId, TransportAddress],
    config: Config,
    quota: SoftQuota | None,
) -> HostMeter | None:
    """Return a meter for the Ray node of an actor, or None if another actor measures it.

    A replica measures the node of its host. On a node without hosts, the first client actor does.
    """
    ip = endpoints[me].host
    neighbours = [actor for actor, endpoint in endpoints.items() if endpoint.host == ip]
    replicas = [actor for actor in neighbours if actor.role == "replica"]
    meter = partial(
        HostMeter, ip, is_modelled=config.is_modelled, measures_machine=not config.soft_quota_cores
    )
    if me in replicas:
        has_clients = any(actor.role == "client_actor" for actor in neighbours)
        return meter(is_alone=len(replicas) == 1, has_clients=has_clients, soft_quota=quota)
    if me.role == "client_actor" and not replicas and me == min(neighbours):
        return meter(is_alone=True)
    return None
