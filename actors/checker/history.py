"""The history of a simulated run: what clients sent and received, and what replicas executed."""

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

from actors.checker.monitor import LogStep, Proposal, Rules
from actors.checker.tags import Request, request_of, untagged
from actors.checker.violations import Fact
from actors.protocols.execution.service import Service
from actors.protocols.groups.group import Group
from actors.protocols.quorums import Majority, Quorums
from actors.protocols.types import ReplicaId

Moment = int
"""A logical time: the number of messages with requests or replies that clients have seen so far.

Unlike simulated times, moments separate a cause from an effect that follows without delay.
"""


class Invocation(NamedTuple):
    """A client sends a request, for the first time or again. `command` is tagged."""

    moment: Moment
    at_s: float
    request: Request
    command: bytes


class Response(NamedTuple):
    """A client receives a reply, even if it no longer waits for one."""

    moment: Moment
    at_s: float
    request: Request
    reply: bytes


class Call(NamedTuple):
    """A request and the first reply to it, if there is one."""

    sent: Invocation
    replied: Response | None


class InstalledState(NamedTuple):
    """The state of a service right after a snapshot, and the commands that should lead to it."""

    at_s: float
    commands: list[bytes]
    state: bytes


@dataclass(frozen=True, eq=False)
class ExecutionLog:
    """What one incarnation of a replica executed. Incarnations are numbered from 0.

    After a restart from a snapshot, the log begins with the commands that led to the snapshot.
    """

    host: ReplicaId
    incarnation: int
    commands: list[bytes]
    """Tagged commands in order of execution."""
    moments: list[Moment]
    """When each command was executed here, or installed with a snapshot."""
    is_settled: bool = False
    """Whether the replica is up and had enough time to execute everything."""
    undone: Sequence[tuple[bytes, Moment]] = ()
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
    """What clients sent and received, in order."""
    logs: Sequence[ExecutionLog]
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
    def calls(self) -> dict[Request, Call]:
        """All requests, in the order in which they were first sent."""
        calls: dict[Request, Call] = {}
        for event in self.events:
            call = calls.get(event.request)
            if isinstance(event, Invocation):
                if call is None:
                    calls[event.request] = Call(event, None)
            elif call is not None and call.replied is None:
                calls[event.request] = Call(call.sent, event)
        return calls

    @cached_property
    def distinct_logs(self) -> list[ExecutionLog]:
        """The logs that are no prefix of another, longest first. A correct run has one."""
        distinct: list[ExecutionLog] = []
        for log in sorted(self.logs, key=lambda log: -len(log.commands)):
            length = len(log.commands)
            if not any(longer.commands[:length] == log.commands for longer in distinct):
                distinct.append(log)
        return distinct

    @cached_property
    def longest_log(self) -> ExecutionLog:
        """The longest log, or an empty one if no replica has started."""
        if not self.logs:
            return ExecutionLog(host=0, incarnation=0, commands=[], moments=[])
        return self.distinct_logs[0]

    @cached_property
    def replayed(self) -> tuple[list[bytes], bytes]:
        """Replies and final state of a new service that executes the longest log."""
        service = self.service()
        replies = service.execute(untagged(self.longest_log.commands))
        return list(replies.values()), service.snapshot()
