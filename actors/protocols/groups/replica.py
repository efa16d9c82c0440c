"""The node of a host with groups: it runs an unchanged replica for each group that it belongs to.

It translates between members and hosts, and marks messages, timers and records with their group.
What a host has only once is shared:

- Its connections and frames, and with them its modelled network and CPU.
- Its journal (`groups.journal`).
- Its heartbeats. One timer serves all groups, and each peer gets one `Heartbeats` with the `Alive`
  of all common groups. Each group then replaces its leader by the rules of its protocol.
- Backpressure, which applies while any group asks for it.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence

from actors.protocols.groups.group import Group
from actors.protocols.groups.journal import SharedJournal
from actors.protocols.log.failure_detector import HEARTBEAT
from actors.protocols.messages import Alive, Heartbeats, InGroup, Message
from actors.protocols.milestones import Traceable, Tracer
from actors.protocols.node import (
    ConnectionObserver,
    Effect,
    ReplaceRecords,
    Send,
    SetTimer,
    Store,
    Throttle,
)
from actors.protocols.registry import Records, ReplicaNode
from actors.protocols.status import Status, log_of, status_of, suspect_leader
from actors.protocols.types import NodeId, RemoteProtocolError

_ADDED_GAUGES = ("leads", "pending_requests", "log_instances", "unacknowledged_instances")
"""The gauges that a host adds up over its groups.

Of any other gauge it reports the largest value, because a window or a batch is full in one group.
"""


class GroupedReplica:
    """The replicas of one host. `create` returns a group's replica, given its former records."""

    def __init__(
        self,
        groups: Sequence[Group],
        create: Callable[[Group, Records], ReplicaNode],
        records: Records,
    ) -> None:
        self._groups = {group.number: group for group in groups}
        self._journal = SharedJournal(records)
        self.replicas: dict[int, ReplicaNode] = {}
        """By the number of their group."""
        for group in groups:  # A comprehension would hide `group` from the report of an exception.
            self.replicas[group.number] = create(group, self._journal.records_of(group.number))
        self.executor = GroupExecutors(self.replicas, self._wake)
        self._undrained: dict[int, None] = {}  # An ordered set of the groups that had an event.
        self._await_heartbeat: set[int] = set()
        self._alive: defaultdict[NodeId, list[tuple[int, Alive]]] = defaultdict(list)
        self._throttled: set[int] = set()

    # --- Events ---

    def start(self, now: float) -> None:
        """Start all replicas."""
        for group in self.replicas:
            self._wake(group).start(now)

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Pass a message to the replica of its group."""
        if type(message) is InGroup:
            self._deliver(message.group, sender, message.message, now)
        elif type(message) is Heartbeats:
            for group, alive in message.groups:
                self._deliver(group, sender, alive, now)
        else:
            raise RemoteProtocolError(f"{sender} sends {type(message).__name__} without a group")

    def _deliver(self, group: int, sender: NodeId, message: Message, now: float) -> None:
        if group not in self._groups:
            raise RemoteProtocolError(f"{sender} sends to group {group}, which is not on this host")
        self._wake(group).on_message(self._groups[group].to_member(sender), message, now)

    def on_timer(self, name: str, now: float) -> None:
        """Pass a timer to the replica that has set it, and the heartbeat to all that have."""
        if name == HEARTBEAT:
            groups, self._await_heartbeat = sorted(self._await_heartbeat), set()
            for group in groups:
                self._wake(group).on_timer(name, now)
        else:
            number, _, own_name = name.partition(" ")
            group = int(number)
            self._wake(group).on_timer(own_name, now)

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Report a broken connection to all groups of `peer`."""
        for number, group in self._groups.items():
            if group.has(peer) and isinstance(replica := self._wake(number), ConnectionObserver):
                replica.on_disconnect(group.to_member(peer), now)

    def suspect_leader(self, now: float) -> None:
        """Suspect the host that leads this host's first group, in all groups that it leads."""
        leaders = {group: self._leader_of(group) for group in self.replicas}
        for group, leader in leaders.items():
            if leader == leaders[min(leaders)]:
                suspect_leader(self._wake(group), now)

    def _wake(self, group: int) -> ReplicaNode:
        """Return the replica of a group, for an event after which it must be drained."""
        self._undrained[group] = None
        return self.replicas[group]

    # --- Effects ---

    def drain(self) -> Sequence[Effect]:
        """Drain each replica once. So all groups send their proposals before any executes."""
        effects: list[Effect] = []
        while self._undrained and not effects:
            for group in list(self._undrained):
                group_effects = self.replicas[group].drain()
                if not group_effects:
                    del self._undrained[group]
                for effect in group_effects:
                    effects += self._translate(group, effect)
            if self._alive:
                effects += (
                    Send((peer,), Heartbeats(alives)) for peer, alives in self._alive.items()
                )
                self._alive.clear()
        return effects

    def _translate(self, group: int, effect: Effect) -> Sequence[Effect]:
        """Return the effects of the host for one of a group."""
        match effect:
            case Send():
                return self._send(group, effect)
            case SetTimer():
                return self._set_timer(group, effect)
            case Store():
                return (self._journal.store(group, effect),)
            case ReplaceRecords():
                return (self._journal.replace(group, effect),)
            case Throttle():
                return self._throttle(group, on=effect.on)

    def _send(self, group: int, effect: Send) -> Sequence[Effect]:
        """Return the message marked with its group. Keep an `Alive` back for `Heartbeats`."""
        to = tuple(map(self._groups[group].to_host, effect.to))
        if type(effect.message) is not Alive:
            return (Send(to, InGroup(group, effect.message)),)
        for peer in to:
            self._alive[peer].append((group, effect.message))
        return ()

    def _set_timer(self, group: int, timer: SetTimer) -> Sequence[Effect]:
        """Return the timer with its group in its name. All groups share one heartbeat timer."""
        # A protocol without the shared log may mean something else by the name HEARTBEAT.
        if timer.name != HEARTBEAT or log_of(self.replicas[group]) is None:
            return (SetTimer(f"{group} {timer.name}", timer.at),)
        is_set = bool(self._await_heartbeat)  # A group that has just recovered is a little early.
        self._await_heartbeat.add(group)
        return () if is_set else (timer,)

    def _throttle(self, group: int, *, on: bool) -> Sequence[Effect]:
        was_on = bool(self._throttled)
        self._throttled = self._throttled | {group} if on else self._throttled - {group}
        return () if bool(self._throttled) == was_on else (Throttle(on),)

    # --- Reports ---

    def attach_tracer(self, tracer: Tracer) -> None:
        """Report the milestones of requests to `tracer`, for the latency breakdown."""
        for replica in self.replicas.values():
            if isinstance(replica, Traceable):
                replica.attach_tracer(tracer)

    def status(self) -> Status:
        """Return the leader and view of group 0, if the host is in it, and the progress of all."""
        all_groups = [*map(status_of, self.replicas.values())]
        first_group = (
            all_groups[0]._replace(leader=self._leader_of(0)) if 0 in self._groups else Status()
        )
        return first_group._replace(
            is_recovering=any(status.is_recovering for status in all_groups),
            decided=sum(status.decided for status in all_groups),
        )

    def _leader_of(self, group: int) -> int | None:
        member = status_of(self.replicas[group]).leader
        return None if member is None else self._groups[group].hosts[member]

    def gauges(self) -> dict[str, float]:
        """Return how many groups this host leads, and other gauges of all its groups."""
        values_by_name: defaultdict[str, list[float]] = defaultdict(list)
        for replica in self.replicas.values():
            for name, value in replica.gauges().items():
                values_by_name[name].append(value)
        return {
            name: (sum if name in _ADDED_GAUGES else max)(values)
            for name, values in values_by_name.items()
        }

    def counts(self) -> dict[str, float]:
        """Return the sums of the counts of all groups."""
        sums: Counter[str] = Counter()
        for replica in self.replicas.values():
            sums.update(replica.counts())
        return dict(sums)


class GroupExecutors:
    """What all groups of a host have executed, for its modelled CPU and for reports."""

    def __init__(self, replicas: Mapping[int, ReplicaNode], wake: Callable[[int], object]) -> None:
        self.wake = wake
        """Includes a group in the next drain, because its execution thread has advanced."""
        self.by_group = {group: replica.executor for group, replica in replicas.items()}
        self._executors = list(self.by_group.values())

    @property
    def executed_here(self) -> int:
        """The sum of the groups' `Executor.executed_here`."""
        executed = 0
        for executor in self._executors:  # Each message asks, and this is faster than `sum`.
            executed += executor.executed_here
        return executed

    @property
    def batches(self) -> int:
        """How many batches the groups have executed."""
        return sum(executor.batches for executor in self._executors)
