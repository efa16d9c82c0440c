"""Records the `History` of a simulated run, without changes to the protocol's nodes.

The `Recorder` gives each replica a `RecordedService`, and each client actor `RecordedClients`.
"""

from collections.abc import Callable, Collection, Iterator, Sequence

from actors.checker.history import ExecutionLog, History, Invocation, Moment, Response
from actors.checker.monitor import Monitor
from actors.checker.recorded_service import RecordedService, VaryingService
from actors.checker.specifications import find_monitor
from actors.checker.tags import Request, TaggedWorkload, request_of
from actors.checker.violations import Fact
from actors.protocols.clients.arrivals import ClosedLoop
from actors.protocols.clients.client_pool import ClientPool
from actors.protocols.clients.router import Router
from actors.protocols.config import WorkloadConfig
from actors.protocols.groups.group import Group
from actors.protocols.groups.nodes import routing_type
from actors.protocols.messages import Message, Reads, Redirect, Replies, Requests
from actors.protocols.node import Effect, Send
from actors.protocols.registry import PROTOCOLS, ReplicaNode
from actors.protocols.request_batch import (
    HEADER_BYTES,
    REQUEST_HEADER_BYTES,
    VARIABLE_SIZE,
    RequestBatch,
    U32s,
)
from actors.protocols.types import NodeId, ReplicaId
from actors.services.registry import SERVICES
from actors.simulation.process import DrainObserver, Process, WriteState


class Recorder:
    """Records the history of a run. `clock` returns the simulated time in seconds."""

    def __init__(
        self, config: WorkloadConfig, clock: Callable[[], float], *, varies_snapshots: bool = False
    ) -> None:
        self.silent_hosts: set[ReplicaId] = set()
        """Hosts that have not served a client since they were added to this set."""
        self.reads: set[Request] = set()
        """Requests that need no order."""
        self.violations: list[str] = []
        """Violations that were observed during the run, and leave no trace in the history."""
        self.restore_observers: list[Callable[[ReplicaId], None]] = []
        """Each is told the host of a replica that installs a snapshot or a checkpoint."""
        self._config = config
        self._create_service = SERVICES.find(config.service).service
        self._clock = clock
        self._moment: Moment = 0
        self._events: list[Invocation | Response] = []
        self._services: list[list[RecordedService]] = [[] for _ in range(config.replicas)]
        """The service of each incarnation, by host."""
        self._protocol = PROTOCOLS.find(config.protocol)
        self._monitor: Monitor | None = None
        self._service_type = VaryingService if varies_snapshots else RecordedService

    # --- Clients ---

    def clients(self, client_actor: int) -> RecordedClients:
        """Create the clients of a client actor."""
        return RecordedClients(client_actor, self._config, self)

    def record_sent(self, message: Message) -> None:
        """Record a message of a client actor."""
        if isinstance(message, Requests | Reads):
            self._add_events(Invocation, message.requests)
        if isinstance(message, Reads):
            self.reads.update(request for request, _ in _rows(message.requests))

    def record_received(self, sender: NodeId, message: Message) -> None:
        """Record a message to a client actor."""
        if isinstance(message, Replies):
            self._add_events(Response, message.replies)
            self.silent_hosts.discard(sender.number)
        elif isinstance(message, Redirect) and message.leader not in self.silent_hosts:
            # Hosts that only redirect to each other serve nobody, so they stay silent.
            self.silent_hosts.discard(sender.number)

    def _add_events(self, kind: type[Invocation | Response], batch: bytes) -> None:
        """Record the requests or replies in a batch that is sent or received now."""
        moment, at_s = self._moment, self._clock()
        self._events += [kind(moment, at_s, request, payload) for request, payload in _rows(batch)]
        self._moment += 1

    # --- Replicas ---

    def service(self, host: ReplicaId, group: int = 0) -> RecordedService:
        """Create the service for a new incarnation of a replica, in the only group."""
        assert not group, group

        def on_restore() -> None:
            for observer in self.restore_observers:
                observer(host)

        service = self._create_service()
        recorded = self._service_type(service, lambda: self._moment, self._clock, on_restore)
        self._services[host].append(recorded)
        return recorded

    def watch(self, host: ReplicaId, node: ReplicaNode, process: Process) -> DrainObserver:
        """Return the drain observer of the replica that uses the newest service of a host."""
        if self._monitor is None:
            monitor_type = find_monitor(self._protocol.specification_of(node))
            self._monitor = monitor_type(self._config, self._clock)
        service = self._services[host][-1]
        monitor_observer = self._monitor.watch(host, node, process, service.has_restored)

        def observe(effects: Sequence[Effect], writes: WriteState) -> None:
            service.observe_disk(writes)
            if monitor_observer:
                monitor_observer(effects, writes)

        return observe

    # --- The result ---

    def history(self, up: Collection[ReplicaId] = (), *, has_settled: bool = True) -> History:
        """Return the history so far.

        The replicas in `up` are running, so even what they have not synced counts. If the system
        `has_settled`, they must also have executed every acknowledged request.
        """
        monitor = self._monitor or Monitor(self._config, self._clock)
        return History(
            service=self._create_service,
            stable_holders=self._config.majority,
            events=list(self._events),
            logs=list(self._logs(up, has_settled)),
            proposals=list(monitor.proposals),
            steps=monitor.all_steps(),
            replicas=self._config.replicas,
            quorums=monitor.quorums,
            reads=self.reads,
            rules=monitor.rules,
            snapshots=list(self._snapshot_facts()),
        )

    def histories(
        self, up: Collection[ReplicaId] = (), *, has_settled: bool = True
    ) -> list[History]:
        """Return the history of each group, here of the only one."""
        return [self.history(up, has_settled=has_settled)]

    def _logs(self, up: Collection[ReplicaId], has_settled: bool) -> Iterator[ExecutionLog]:
        for host, services in enumerate(self._services):
            for incarnation, service in enumerate(services):
                is_up = host in up and service is services[-1]
                yield from service.logs(host, incarnation, is_up=is_up, has_settled=has_settled)

    def _snapshot_facts(self) -> Iterator[Fact]:
        for host, services in enumerate(self._services):
            for service in services:
                for fact in service.snapshot_facts():
                    yield Fact(fact.at_s, f"replica {host} {fact.text}", host)


class RecordedClients(ClientPool):
    """Closed-loop clients that record what they send and receive."""

    def __init__(self, client_actor: int, config: WorkloadConfig, recorder: Recorder) -> None:
        workload = TaggedWorkload(SERVICES.find(config.service).workload(config))
        protocol = PROTOCOLS.find(config.protocol)
        role, go_to = protocol.client_facing_role, protocol.clients_go_to
        super().__init__(client_actor, config, workload, role, go_to, routing=routing_type(config))
        self._recorder = recorder

    def hosts_of_last_requests(self) -> set[ReplicaId]:
        """Return the hosts of the groups used last, which `ask_again` reaches."""
        groups = {*self._requests.groups[self._share].tolist()}
        return {host for number in groups for host in Group(number, self._config).hosts}

    def tried_leader(self) -> ReplicaId | None:
        """Return the host at which waiting clients seek the leader, until it has replied."""
        router = self._router
        if isinstance(router, Router) and router._leader_choice.is_switching:
            return router._leader_choice.leader if router._waits_for_leader.any() else None
        return None

    def end_after(self, requests: U32s) -> None:
        """Stop each client after a total number of requests."""
        self._arrival_process = _LimitedClosedLoop(self._sequences, requests)

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Process a message from a host."""
        super().on_message(sender, message, now)
        self._recorder.record_received(sender, message)

    def drain(self) -> Sequence[Effect]:
        """Return the effects and record the requests in them."""
        effects = super().drain()
        for effect in effects:
            if isinstance(effect, Send):
                self._recorder.record_sent(effect.message)
        return effects


class _LimitedClosedLoop(ClosedLoop):
    """Clients that stop after `last` requests each. `sent` counts those so far."""

    def __init__(self, sent: U32s, last: U32s) -> None:
        super().__init__()
        self._sent = sent
        self._last = last

    def release(self, clients: U32s) -> None:
        super().release(clients[self._sent[clients] < self._last[clients]])


def _rows(batch: bytes) -> Iterator[tuple[Request, bytes]]:
    """Yield each request of a batch, with its command or its reply."""
    count, size = RequestBatch.header(batch)
    if count == 1 and size != VARIABLE_SIZE:  # Most batches have one row and need no arrays.
        yield request_of(batch[HEADER_BYTES:]), batch[HEADER_BYTES + REQUEST_HEADER_BYTES :]
        return
    rows = RequestBatch.decode(batch)
    requests = map(Request, rows.clients.tolist(), rows.sequences.tolist(), strict=True)
    yield from zip(requests, rows.payloads.values(), strict=True)
