"""Records the history of a simulated run, without changes to the protocol's nodes.

The first half of this file defines the `History` that the checkers judge: what clients sent and
received, and what each replica executed. The second half records it. A wrapper around the workload
(`TaggedWorkload`) tags each command with its client and sequence number. A wrapper around the
service (`RecordedReplica`) removes the tag and records the order of execution. So any protocol and
service can be recorded. `Recorder` creates these wrappers and assembles the history.

A frame here is one message with requests or replies. A `moment`, or frame index, is a logical time:
the number of frames that clients had sent and received by then. Unlike simulated times, moments
separate a cause from its effect when both happen at the same time.
"""

import struct
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple, cast

import msgspec
import numpy as np
from numpy.typing import NDArray

from actors.checker.monitor import LogStep, Monitor, Proposal, Rules
from actors.checker.specifications import find_monitor
from actors.checker.violations import Fact
from actors.protocols.clients.arrivals import ClosedLoop
from actors.protocols.clients.client_pool import ClientPool
from actors.protocols.config import WorkloadConfig
from actors.protocols.execution.service import (
    ReadableService,
    ReadableWorkload,
    Service,
    Workload,
    is_keyed,
)
from actors.protocols.groups.group import Group
from actors.protocols.groups.nodes import routing_type
from actors.protocols.messages import Message, Reads, Redirect, Replies, Requests
from actors.protocols.node import Effect, Send
from actors.protocols.quorums import Majority, Quorums
from actors.protocols.registry import PROTOCOLS, ReplicaNode
from actors.protocols.request_batch import (
    HEADER_BYTES,
    REQUEST_HEADER_BYTES,
    U32,
    VARIABLE_SIZE,
    ByteStringArray,
    RequestBatch,
    U32s,
)
from actors.protocols.types import NodeId, RemoteProtocolError, ReplicaId
from actors.services.registry import SERVICES
from actors.simulation.process import DrainObserver, Process

FrameIndex = int

_TAG = struct.Struct("<II")
DRAWN_AHEAD = 16
"""How many commands of a client are generated at once."""
_SNAPSHOT_DECODER = msgspec.msgpack.Decoder(tuple[bytes, list[bytes]])


# --- The history --------------------------------------------------------------------------------


class InstalledState(NamedTuple):
    """The state of a service right after a snapshot, and the commands that should lead to it."""

    at_s: float
    commands: list[bytes]
    state: bytes


class Request(NamedTuple):
    """Identifies a request."""

    client: int
    sequence: int

    def __str__(self) -> str:
        return f"request {self.sequence} of client {self.client}"


def tag_command(request: Request, command: bytes) -> bytes:
    """Return the command with its tag in front: client u32, sequence u32."""
    return _TAG.pack(*request) + command


def request_of(command: bytes) -> Request:
    """Return the request in the tag of a command. Missing bytes count as 0."""
    if len(command) < _TAG.size:
        command = command.ljust(_TAG.size, b"\0")
    return Request._make(_TAG.unpack_from(command))


def untag_command(command: bytes) -> bytes:
    """Return a tagged command without its tag."""
    return command[_TAG.size :]


def untagged(commands: Iterable[bytes]) -> ByteStringArray:
    """Return tagged commands without their tags, as a service takes them."""
    return ByteStringArray.from_bytes_list([*map(untag_command, commands)])


class Invocation(NamedTuple):
    """A client sends a request, for the first time or again. `command` is tagged."""

    moment: FrameIndex
    at_s: float
    request: Request
    command: bytes


class Response(NamedTuple):
    """A client receives a reply, even if it no longer waits for one."""

    moment: FrameIndex
    at_s: float
    request: Request
    reply: bytes


class ClientOperation(NamedTuple):
    """A request and the first reply to it, if there is one."""

    sent: Invocation
    replied: Response | None


@dataclass(frozen=True, eq=False)
class ExecutionLog:
    """What one incarnation of a replica executed. Incarnations are numbered from 0.

    After a restart from a snapshot, the log begins with the commands that led to the snapshot.
    """

    host: ReplicaId
    incarnation: int
    commands: list[bytes]
    """Tagged commands in order of execution."""
    moments: list[FrameIndex]
    """When each command was executed here, or installed with a snapshot."""
    settled: bool = False
    """Whether the replica is up and had enough time to execute everything."""
    undone: Sequence[tuple[bytes, FrameIndex]] = ()
    """Later commands, and when they were executed. A crash may have undone them."""
    is_replaced: bool = False
    """Whether the replica installed a snapshot that contradicts this log."""
    state: bytes | None = None
    """Snapshot of the service after these commands, if the replica is up in the end."""
    times_s: Sequence[float] = ()
    """The time of each of `moments`, for the proofs of violations."""
    installed: Sequence[InstalledState] = ()
    """The snapshots and checkpoints that the replica has restored."""

    @cached_property
    def requests(self) -> list[Request]:
        """The request of each command."""
        return [request_of(command) for command in self.commands]

    def __str__(self) -> str:
        name = f"replica {self.host}"
        if self.incarnation:
            name += f" in incarnation {self.incarnation}"
        if self.is_replaced:
            name += " before a snapshot"
        return name


@dataclass(frozen=True)
class History:
    """Input of the checkers."""

    service: Callable[[], Service]
    """Creates the replicated service in its initial state, without tags."""
    stable_holders: int
    """Number of replicas that must store a batch before it is proposed."""
    events: Sequence[Invocation | Response]
    orders: Sequence[ExecutionLog]
    proposals: Sequence[Proposal] = ()
    steps: Sequence[LogStep] = ()
    """What the replicas do with their logs. Steps that a crash undoes are left out."""
    replicas: int = 0
    quorums: Quorums = field(default_factory=lambda: Majority(0))
    reads: Collection[Request] = ()
    """Requests that were answered without being ordered."""
    rules: Callable[[], Rules | None] = lambda: None
    """Creates the specification that judges `steps`, if the protocol has one."""
    group: Group | None = None
    """The group that it describes, if there are several. Replicas are numbered within it."""
    snapshots: Sequence[Fact] = ()
    """When replicas restored a snapshot or checkpoint, and when each incarnation took its last."""

    @cached_property
    def calls(self) -> dict[Request, ClientOperation]:
        """All requests, in the order in which they were first sent."""
        calls: dict[Request, ClientOperation] = {}
        for event in self.events:
            call = calls.get(event.request)
            if isinstance(event, Invocation):
                if call is None:
                    calls[event.request] = ClientOperation(event, None)
            elif call is not None and call.replied is None:
                calls[event.request] = ClientOperation(call.sent, event)
        return calls

    @cached_property
    def distinct_orders(self) -> list[ExecutionLog]:
        """Execution logs that are no prefix of another, longest first. A correct run has one.

        If nothing was executed, this is an empty log.
        """
        distinct: list[ExecutionLog] = []
        for order in sorted(self.orders, key=lambda order: -len(order.commands)):
            length = len(order.commands)
            if not any(longer.commands[:length] == order.commands for longer in distinct):
                distinct.append(order)
        return distinct or [ExecutionLog(0, 0, [], [])]

    @cached_property
    def replayed(self) -> tuple[list[bytes], bytes]:
        """Replies and final state of a new service that executes the longest log."""
        service = self.service()
        replies = service.execute(untagged(self.distinct_orders[0].commands))
        return list(replies.values()), service.snapshot()


# --- What records it ----------------------------------------------------------------------------


class TaggedWorkload:
    """A workload whose commands contain their request.

    Commands are generated ahead, because a simulation requests few at a time.
    """

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        if is_keyed(workload):
            self.keys = workload.keys
        self._drawn: dict[Request, bytes] = {}

    def commands(self, clients: U32s, sequences: U32s) -> ByteStringArray:
        """Return the tagged command of each (client, sequence)."""
        requests = [*map(Request, clients.tolist(), sequences.tolist())]
        if missing := [request for request in requests if request not in self._drawn]:
            self._draw(missing)
        return ByteStringArray.from_bytes_list([self._drawn[request] for request in requests])

    def reads(self, commands: ByteStringArray) -> NDArray[np.bool_]:
        """Return which of the tagged commands change nothing."""
        return cast(ReadableWorkload, self._workload).reads(untagged(commands.values()))

    def _draw(self, requests: Sequence[Request]) -> None:
        """Generate the commands of requests and the next commands of their clients."""
        drawn = [
            Request(client, sequence)
            for client, first in requests
            for sequence in range(first, first + DRAWN_AHEAD)
        ]
        clients, sequences = np.array([*zip(*drawn, strict=True)], U32)
        commands = self._workload.commands(clients, sequences).values()
        for request, command in zip(drawn, commands, strict=True):
            self._drawn[request] = tag_command(request, command)


class RecordedReplica:
    """What one incarnation of a replica executes.

    The replica uses it as its service. It executes tagged commands and records their order.
    """

    has_canonical_snapshots = True  # The checker runs only the shipped services.

    def __init__(
        self,
        service: Service,
        moment: Callable[[], FrameIndex],
        clock: Callable[[], float] = lambda: 0.0,
    ) -> None:
        self.order: list[bytes] = []
        """Tagged commands executed so far, including those in an installed snapshot."""
        self.moments: list[FrameIndex] = []
        self.times_s: list[float] = []
        self.replaced: list[tuple[list[bytes], list[FrameIndex], list[float]]] = []
        """Former `order`, `moments` and `times_s` that an installed snapshot contradicts."""
        self.synced: int | None = None
        """Number of commands that a crash cannot undo, or None for all."""
        self.restored: list[Fact] = []
        """When the replica has installed a snapshot or a checkpoint."""
        self.installed: list[InstalledState] = []
        """What the service held after each of these."""
        self.taken: list[Fact] = []
        """When the replica has taken its last snapshot, for a checkpoint or for another replica."""
        self._started_s = clock()
        self._service = service
        self._moment = moment
        self._clock = clock

    def execute(self, commands: ByteStringArray) -> ByteStringArray:
        """Execute the commands without their tags."""
        values = list(commands.values())
        self.order += values
        self._note_new_commands()
        return self._service.execute(untagged(values))

    def read(self, commands: ByteStringArray) -> ByteStringArray:
        """Answer tagged commands that change nothing."""
        return cast(ReadableService, self._service).read(untagged(commands.values()))

    def state(self) -> bytes:
        """Return a snapshot of the recorded service only."""
        return self._service.snapshot()

    def snapshot(self) -> bytes:
        """Return the state and the commands that led to it."""
        self.taken = [Fact(self._clock(), f"takes a snapshot of {len(self.order)} requests")]
        return msgspec.msgpack.encode((self.state(), self.order))

    def restore(self, snapshot: bytes) -> None:
        """Install state and commands. Raises RemoteProtocolError if this is not a snapshot."""
        try:
            state, order = _SNAPSHOT_DECODER.decode(snapshot)
        except msgspec.MsgspecError as error:
            raise RemoteProtocolError(f"not a snapshot with its order: {error}") from error
        now = self._clock()
        how = "restarts from a checkpoint" if now == self._started_s else "installs a snapshot"
        self.restored.append(Fact(now, f"{how} of {len(order)} requests"))
        self._service.restore(state)
        self.installed.append(InstalledState(now, list(order), self.state()))
        if order[: len(self.order)] != self.order:
            self.replaced.append((self.order, self.moments, self.times_s))
            self.moments, self.times_s = [], []
        self.order = order
        self._note_new_commands()

    def _note_new_commands(self) -> None:
        """Record the present moment and time for the commands that have none yet."""
        new = len(self.order) - len(self.moments)
        self.moments += [self._moment()] * new
        self.times_s += [self._clock()] * new


class _LimitedClosedLoop(ClosedLoop):
    """Clients that stop after `last` requests each. `sent` counts those so far."""

    def __init__(self, sent: U32s, last: U32s) -> None:
        super().__init__()
        self._sent = sent
        self._last = last

    def release(self, clients: U32s) -> None:
        super().release(clients[self._sent[clients] < self._last[clients]])


class RecordedClients(ClientPool):
    """Closed-loop clients that record what they send and receive."""

    def __init__(self, client_actor: int, config: WorkloadConfig, recorder: "Recorder") -> None:
        workload = TaggedWorkload(SERVICES.find(config.service).workload(config))
        protocol = PROTOCOLS.find(config.protocol)
        role, go_to = protocol.client_facing_role, protocol.clients_go_to
        super().__init__(client_actor, config, workload, role, go_to, routing=routing_type(config))
        self._recorder = recorder

    def hosts_of_last_requests(self) -> set[ReplicaId]:
        """Return the hosts that `ask_again` reaches: those of the groups that were used last."""
        groups = {*self._requests.groups[self._share].tolist()}
        return {host for number in groups for host in Group(number, self._config).hosts}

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


class Recorder:
    """Records the history of a run.

    It creates services and clients that record, and observes the replicas. `clock` returns the
    simulated time in seconds.
    """

    def __init__(self, config: WorkloadConfig, clock: Callable[[], float]) -> None:
        self.silent: set[ReplicaId] = set()
        """Hosts that have not served a client since they were added to this set."""
        self.reads: set[Request] = set()
        """Requests that need no order."""
        self.violations: list[str] = []
        """Violations that were observed during the run, and leave no trace in the history."""
        self._config = config
        self._service = SERVICES.find(config.service).service
        self._clock = clock
        self._frames: FrameIndex = 0
        self._events: list[Invocation | Response] = []
        self._replicas: list[list[RecordedReplica]] = [[] for _ in range(config.replicas)]
        self._protocol = PROTOCOLS.find(config.protocol)
        self._monitor: Monitor | None = None

    # --- Clients ---

    def clients(self, client_actor: int) -> RecordedClients:
        """Create the clients of a client actor."""
        return RecordedClients(client_actor, self._config, self)

    def record_sent(self, message: Message) -> None:
        """Record a message of a client actor."""
        if isinstance(message, Requests | Reads):
            self.add_frame(Invocation, message.requests)
        if isinstance(message, Reads):
            self.reads.update(request for request, _ in _rows(message.requests))

    def record_received(self, sender: NodeId, message: Message) -> None:
        """Record a message to a client actor."""
        if isinstance(message, Replies):
            self.add_frame(Response, message.replies)
            self.silent.discard(sender.number)
        elif isinstance(message, Redirect) and message.leader not in self.silent:
            self.silent.discard(sender.number)

    def add_frame(self, kind: type[Invocation | Response], frame: bytes) -> None:
        """Record the requests or replies in a frame that is sent or received now."""
        moment, at_s = self._frames, self._clock()
        self._events += [kind(moment, at_s, request, payload) for request, payload in _rows(frame)]
        self._frames += 1

    # --- Replicas ---

    def service(self, host: ReplicaId, group: int = 0) -> RecordedReplica:
        """Create the service for a new incarnation of a replica, in the only group."""
        assert not group, group
        recorded = RecordedReplica(self._service(), lambda: self._frames, self._clock)
        self._replicas[host].append(recorded)
        return recorded

    def watch(self, host: ReplicaId, node: ReplicaNode, process: Process) -> DrainObserver:
        """Return the drain observer of the replica that uses the newest service of a host."""
        if self._monitor is None:
            monitor_type = find_monitor(self._protocol.specification_of(node))
            self._monitor = monitor_type(self._config, self._clock)
        recorded = self._replicas[host][-1]
        monitored = self._monitor.watch(host, node, process, lambda: bool(recorded.restored))

        def observe(effects: Sequence[Effect] | None, is_synced: bool) -> None:
            # An execution counts only once the disk is synced. Until then a crash may undo it, and
            # no message has revealed it.
            if is_synced:
                recorded.synced = len(recorded.order)
            elif recorded.synced is None:
                recorded.synced = 0
            if monitored:
                monitored(effects, is_synced)

        return observe

    # --- The result ---

    def history(self, settled: Collection[ReplicaId] = (), *, may_lag: bool = False) -> History:
        """Return the history so far.

        `settled` are the replicas that are up and had enough time, after the last fault, to execute
        every acknowledged request. If they `may_lag`, only what they did execute is judged.
        """
        monitor = self._monitor or Monitor(self._config, self._clock)
        return History(
            self._service,
            self._config.majority,
            list(self._events),
            list(self._orders(settled, may_lag)),
            list(monitor.proposals),
            monitor.all_steps(),
            self._config.replicas,
            monitor.quorums,
            self.reads,
            monitor.rules,
            snapshots=list(self._snapshots()),
        )

    def histories(
        self, settled: Collection[ReplicaId] = (), *, may_lag: bool = False
    ) -> list[History]:
        """Return the history of each group, here of the only one."""
        return [self.history(settled, may_lag=may_lag)]

    def _snapshots(self) -> Iterator[Fact]:
        """Yield when each incarnation restored a snapshot, and when it took its last one."""
        for host, incarnations in enumerate(self._replicas):
            for recorded in incarnations:
                for fact in sorted(recorded.restored + recorded.taken):
                    yield Fact(fact.at_s, f"replica {host} {fact.text}", host)

    def _orders(self, settled: Collection[ReplicaId], may_lag: bool) -> Iterator[ExecutionLog]:
        """Yield the log of each incarnation, and the logs that its snapshots have replaced."""
        for host, incarnations in enumerate(self._replicas):
            for number, recorded in enumerate(incarnations):
                is_settled = host in settled and recorded is incarnations[-1]
                synced = None if is_settled else recorded.synced
                commands = recorded.order[:synced]
                executions = list(zip(recorded.order, recorded.moments, strict=True))
                yield ExecutionLog(
                    host,
                    number,
                    commands,
                    recorded.moments[:synced],
                    settled=is_settled and not may_lag,
                    undone=executions[len(commands) :],
                    state=recorded.state() if is_settled else None,
                    times_s=recorded.times_s[:synced],
                    installed=list(recorded.installed),
                )
                # The replica was up when it replaced these logs, so unsynced commands count.
                for commands, moments, times_s in recorded.replaced:
                    yield ExecutionLog(
                        host, number, commands, moments, is_replaced=True, times_s=times_s
                    )


def _rows(frame: bytes) -> Iterator[tuple[Request, bytes]]:
    """Yield each request of a frame, with its command or its reply."""
    count, size = RequestBatch.header(frame)
    if count == 1 and size != VARIABLE_SIZE:  # Most frames have one row and need no arrays.
        yield request_of(frame[HEADER_BYTES:]), frame[HEADER_BYTES + REQUEST_HEADER_BYTES :]
        return
    rows = RequestBatch.decode(frame)
    requests = map(Request, rows.clients.tolist(), rows.sequences.tolist())
    yield from zip(requests, rows.payloads.values(), strict=True)
