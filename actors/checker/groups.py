"""Checks a system with several groups.

`GroupsRecorder` records a separate history for each group, which the usual checkers judge as if it
were a system of its own. It numbers the replicas as members of that group. The checker `partition`
verifies that each key belongs to one group. That is enough, because linearizability is local: a
store is linearizable if each of its keys is.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace

import numpy as np

from actors.checker.history import History
from actors.checker.recorded_service import RecordedService
from actors.checker.recorder import Recorder
from actors.checker.tags import Request
from actors.checker.violations import checker
from actors.protocols.config import WorkloadConfig
from actors.protocols.execution.service import Workload, is_keyed
from actors.protocols.groups.group import Group, groups_of
from actors.protocols.groups.journal import SharedJournal, decode_entry
from actors.protocols.groups.nodes import replicas_by_group
from actors.protocols.messages import InGroup, Message, Redirect
from actors.protocols.node import Effect, Send, Throttle
from actors.protocols.registry import ReplicaNode
from actors.protocols.request_batch import U32
from actors.protocols.types import NodeId, ReplicaId
from actors.simulation.process import DrainObserver, Process, WriteState


class GroupsRecorder(Recorder):
    """Records a history for each group. Its own `history` has only what all clients saw."""

    def __init__(
        self, config: WorkloadConfig, clock: Callable[[], float], *, varies_snapshots: bool = False
    ) -> None:
        super().__init__(config, clock)
        self._groups = groups_of(config)
        self._recorders = [
            Recorder(group.member_config(), clock, varies_snapshots=varies_snapshots)
            for group in self._groups
        ]

    def record_sent(self, message: Message) -> None:
        """Record a message of a client actor."""
        assert type(message) is InGroup, message
        super().record_sent(message.message)
        self._recorders[message.group].record_sent(message.message)

    def record_received(self, sender: NodeId, message: Message) -> None:
        """Record a message to a client actor."""
        assert type(message) is InGroup, message
        group, inner = self._groups[message.group], message.message
        self._recorders[group.number].record_received(group.to_member(sender), inner)
        if type(inner) is Redirect:  # It names a member of the group, not a host.
            inner = Redirect(group.hosts[inner.leader])
        super().record_received(sender, inner)

    def service(self, host: ReplicaId, group: int = 0) -> RecordedService:
        """Create the service of a group for a new incarnation of a replica."""
        return self._recorders[group].service(self._groups[group].hosts.index(host))

    def watch(self, host: ReplicaId, node: ReplicaNode, process: Process) -> DrainObserver:
        """Return a function that observes each batch of effects of a host, such as its messages.

        The recorder of each group watches a stand-in process, which gets only the journal records
        and the messages of that group.
        """
        journal = SharedJournal(process.disk.records)
        processes: dict[int, Process] = {}
        observers: dict[int, DrainObserver] = {}
        for group, replica in replicas_by_group(node).items():
            member = self._groups[group].to_member(NodeId("replica", host))
            processes[group] = Process(member)
            processes[group].disk.records = journal.records_of(group)
            observers[group] = self._recorders[group].watch(
                member.number, replica, processes[group]
            )

        def observe_disk(encoded: bytes) -> None:
            entry = decode_entry(encoded)
            if not entry.replace and (observer := processes[entry.group].disk.observer):
                observer(*entry.records)

        def observe(effects: Sequence[Effect], writes: WriteState) -> None:
            for group, observer in observers.items():
                observer(effects and _sends_of(self._groups[group], effects), writes)
            if effects:
                self._observe_backpressure(host, node, effects)

        process.disk.observer = observe_disk
        return observe

    def _observe_backpressure(
        self, host: ReplicaId, node: ReplicaNode, effects: Sequence[Effect]
    ) -> None:
        """Run the checker `backpressure` if these effects let the host read from clients again."""
        throttles = [effect for effect in effects if type(effect) is Throttle]
        is_released = bool(throttles) and not throttles[-1].on
        # The gauge of pending requests includes local reads, which have no limit.
        if is_released and self._config.reads_from == "log" and not self.violations:
            limit = self._config.pending_requests_max
            self.violations = backpressure(host, node, limit, self._clock())

    def histories(
        self, up: Collection[ReplicaId] = (), *, has_settled: bool = True
    ) -> list[History]:
        """Return the history of each group. `up` names hosts, as in `history`."""
        histories = []
        for group, recorder in zip(self._groups, self._recorders, strict=True):
            members = [member for member, host in enumerate(group.hosts) if host in up]
            history = recorder.history(members, has_settled=has_settled)
            histories.append(replace(history, group=group))
        return histories


@checker
def partition(histories: Sequence[History], workload: Workload) -> Iterator[str]:
    """Each request goes to one group, and all requests with the same key go to the same one."""
    first_use: dict[object, tuple[int, Request]] = {}  # By key: its first group and request.
    for group, history in enumerate(histories):
        requests = list(history.calls)
        for request, key in zip(requests, _keys(workload, requests), strict=True):
            first_group, first_request = first_use.setdefault(key, (group, request))
            if first_group == group:
                continue
            groups = f"groups {first_group} and {group}"
            if first_request == request:
                yield f"{request} goes to {groups}"
            else:
                yield f"{first_request} and {request} have key {key}, but go to {groups}"
            return


@checker
def backpressure(host: ReplicaId, node: ReplicaNode, limit: int, at_s: float) -> Iterator[str]:
    """Report the groups that are at their limit, on a host that has just released backpressure."""
    for group, replica in replicas_by_group(node).items():
        pending = replica.gauges().get("pending_requests", 0)
        if pending >= limit:
            yield (
                f"at {at_s:.6f} s, host {host} reads from clients again, although group {group} "
                f"has {pending:g} pending requests and its limit is {limit}"
            )


def _keys(workload: Workload, requests: Sequence[Request]) -> Sequence[object]:
    """Return the key of each request. In a workload without keys, a request is its own key."""
    if not (requests and is_keyed(workload)):
        return requests
    clients, sequences = np.array([*zip(*requests, strict=True)], U32)
    return [int(key) for key in workload.keys(clients, sequences)]


def _sends_of(group: Group, effects: Sequence[Effect]) -> list[Effect]:
    """Return the messages that the replica of a group has sent, without its heartbeats."""
    return [
        Send(tuple(map(group.to_member, effect.to)), effect.message.message)
        for effect in effects
        if isinstance(effect, Send)
        and type(effect.message) is InGroup
        and effect.message.group == group.number
    ]
