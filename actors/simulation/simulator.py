"""Simulates nodes, a network, disks and clocks in virtual time, determined by a seed.

A node's `Process` holds its clock, disk and timers. After each event the node is drained, and the
simulator turns its effects into new events. A message waits until the writes before it are synced.

Events are processed in order of time, and events at the same time in order of creation. Events for
a paused or busy node are deferred and keep their order.
"""

import gc
import heapq
import random
from collections import Counter, deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from itertools import count
from typing import Any

from actors.protocols.messages import Message
from actors.protocols.node import (
    ConnectionObserver,
    Effect,
    Node,
    ReplaceRecords,
    Send,
    SetTimer,
    Store,
    Throttle,
)
from actors.protocols.speeds import HostSpeeds
from actors.protocols.types import NodeId, is_host_local
from actors.simulation.disk import DiskFullError
from actors.simulation.network import Network, NetworkPath
from actors.simulation.process import Delivery, DrainObserver, Process
from actors.simulation.recording import MessageRecord, Recording
from actors.simulation.trace import Event, Log, Verb
from actors.transport.codec import ARRAY_OF_ONE, FrameDecoder, encode


class Simulator:
    """Runs nodes against each other.

    `log` receives every event, and `recording` the messages and the states of nodes. `messages` are
    the protocol's own types of messages. With `frame_bytes_max`, each message is encoded, checked
    against that size and decoded again for its receivers. This takes a third longer.
    """

    def __init__(
        self,
        seed: int,
        network: Network | None = None,
        log: Log | None = None,
        frame_bytes_max: int | None = None,
        *,
        recording: Recording | None = None,
        messages: Sequence[type[Message]] = (),
    ) -> None:
        self.now = 0.0
        self.load_begins_at = 0.0
        """When the clients start. Metrics count their time from then."""
        self.nodes: dict[NodeId, Node] = {}
        """Nodes that are up, including paused ones."""
        self.network = network or Network()
        self.speeds: HostSpeeds = {}
        self.sync_max_s = 0.005
        """The longest time that a disk takes to sync its writes."""
        self.sent: Counter[type[Message]] = Counter()
        """Number of messages sent, by type. Each receiver counts."""
        self.never_lost: type[Message] | None = None
        """Messages of this type pass all cuts."""
        self.withholds: Callable[[NodeId, NodeId, Message], bool] | None = None
        """Selects by sender, receiver and message those that wait for `deliver_withheld`."""
        self._withheld: list[Delivery] = []
        self._random = random.Random(seed)  # noqa: S311 - a simulation, reproducible by design.
        self._log = log
        self._frame_bytes_max = frame_bytes_max
        self._decoder = FrameDecoder(messages)
        self._recording = recording
        self._order = count()
        self._events: list[tuple[float, int, Process, Callable[..., None], tuple[Any, ...]]] = []
        """A heap of events: time, order of creation, process, function and its arguments."""
        self._processes: dict[NodeId, Process] = {}
        # A dummy process for the simulator's own events. It is never paused, busy or crashed.
        self._itself = Process(NodeId("client_actor", -1))

    # --- Time ---

    def schedule(
        self, time: float, action: Callable[[], None], process: Process | None = None
    ) -> None:
        """Call `action` at a time, for example to inject a fault. A paused `process` defers it."""
        self._plan(time, process or self._itself, action)

    def run(self, seconds: float, until: Callable[[], bool] | None = None) -> bool:
        """Advance by `seconds`, or until `until` returns true. Return whether it did."""
        end = self.now + seconds
        events, pop = self._events, heapq.heappop  # Local names are faster in this loop.
        process = self._itself
        try:
            while events and events[0][0] <= end:
                self.now, _, process, function, arguments = pop(events)
                if process.deferred_events is not None:
                    process.deferred_events.append((function, arguments))
                    continue
                function(*arguments)
                if process.busy_per_event_s:
                    self._mark_busy(process)
                if until is not None and until():
                    return True
        except Exception as error:
            error.add_note(str(process.address))
            raise
        self.now = end
        return until is not None and until()

    def wait(self, until: Callable[[], bool], seconds: float, step_s: float) -> bool:
        """Advance in steps until a condition holds, for at most `seconds`. Return whether it does.

        The condition is checked only between steps, so it may be expensive.
        """
        end = self.now + seconds
        while not (holds := until()) and self.now < end:
            self.run(step_s)
        return holds

    def _plan(
        self, time: float, process: Process, function: Callable[..., None], *arguments: object
    ) -> None:
        """Schedule `function(*arguments)`. It is deferred while `process` is paused or busy."""
        heapq.heappush(self._events, (time, next(self._order), process, function, arguments))

    # --- Nodes ---

    def add(self, address: NodeId, node: Node, observer: DrainObserver | None = None) -> None:
        """Start a node at an address where none is up.

        A restarted node continues with the clock of its address. `observer` is called after each
        drain of the node.
        """
        assert address not in self.nodes, address
        process = self.process(address)
        self.nodes[address] = process.node = node
        process.observers = [observer] if observer else []
        if self._recording is not None:
            process.observers.append(lambda *_: self._record_state(process, node))
        self.log_event("start", address)
        node.start(process.clock_s(self.now))
        self._drain(process)

    def crash(self, address: NodeId) -> None:
        """Crash a node if it is up. Its memory and timers are lost.

        Messages that it has sent still arrive. A random prefix of its unsynced writes survives.
        """
        if self.nodes.pop(address, None) is not None:
            self.log_event("crash", address)
            self._processes[address].crash(self._random)
            if self._recording is not None:
                self._recording.crash(address, self.now)

    def step(self, address: NodeId, action: Callable[[Node, float], object]) -> None:
        """Schedule `action(node, now)` for a node that is up, with the time of its clock."""
        self._plan(self.now, self._processes[address], self._act, address, action)

    def drain(self, address: NodeId) -> None:
        """Drain a node and schedule its effects. Call this after changing a node from outside."""
        self._drain(self._processes[address])

    def process(self, address: NodeId) -> Process:
        """Return the clock, the disk and the faults of an address."""
        if address not in self._processes:
            self._processes[address] = Process(address)
        return self._processes[address]

    # --- Faults ---

    def pause(self, address: NodeId) -> None:
        """Defer all events of a node, including its timers, until `resume`."""
        process = self.process(address)
        if process.node is not None and not process.is_paused:
            self.log_event("pause", address)
            process.is_paused = True
            process.interruptions += 1
            if process.deferred_events is None:
                process.deferred_events = deque()

    def resume(self, address: NodeId) -> None:
        """Let a paused node process its deferred events and continue."""
        process = self.process(address)
        if process.is_paused:
            self.log_event("resume", address)
            process.is_paused = False
            self._plan_deferred(process, self.now)

    def set_speeds(self, speeds: HostSpeeds) -> None:
        """Slow some hosts down, and restore all others. That changes nothing without limits."""
        self.speeds = speeds

    def deliver_withheld(self) -> None:
        """Deliver the messages that `withholds` has selected, in order, and withhold no more."""
        self._deliver_now(self._withheld)
        self.withholds = None
        self._withheld.clear()

    def log_event(
        self,
        verb: Verb,
        address: NodeId | None = None,
        subject: Message | str = "",
        sender: NodeId | None = None,
    ) -> None:
        """Pass an event to the log, if there is one."""
        if self._log is not None:
            self._log(Event(self.now, verb, address, sender, subject))

    # --- Events of a node ---

    def _deliver(
        self, receiver: Process, incarnation: int, sender: NodeId, message: Message
    ) -> None:
        """Pass a message to a node. `incarnation` is the receiver's incarnation at send time."""
        if self.withholds is not None and self.withholds(sender, receiver.address, message):
            self._withheld.append(Delivery(receiver, incarnation, sender, message))
            return
        node = receiver.node
        # A message to an earlier incarnation reaches the current one only by chance.
        if node is None or (
            incarnation != receiver.incarnation
            and self._random.random() >= self.network.delivery_after_restart
        ):
            self.log_event("lose", receiver.address, message, sender)
            return
        if receiver.unread is not None and sender.role == "client_actor":  # Backpressure.
            receiver.unread.append(Delivery(receiver, incarnation, sender, message))
            return
        if self._log is not None:
            self.log_event("receive", receiver.address, message, sender)
        node.on_message(sender, message, receiver.clock_s(self.now))
        coalesced_delivery = self.network.coalesced_delivery
        if coalesced_delivery and self._random.random() < coalesced_delivery:
            # Postpone the drain, so that the node may receive further messages first.
            later = self.now + self.network.delay_max_s
            self._plan(later, receiver, self._drain, receiver)
            receiver.is_drained = False
            receiver.notify_observers("unwritten")
        else:
            self._drain(receiver)

    def _deliver_now(self, deliveries: Iterable[Delivery]) -> None:
        for delivery in deliveries:
            self._plan(self.now, delivery.receiver, self._deliver, *delivery)

    def _expire(self, process: Process, name: str, at: float) -> None:
        if process.node is None or process.timers.get(name) != at:
            return  # The timer was set again, or the node has crashed since.
        del process.timers[name]
        if self._log is not None:
            self.log_event("timer", process.address, name)
        process.node.on_timer(name, process.clock_s(self.now, at))
        self._drain(process)

    def _act(self, address: NodeId, action: Callable[[Node, float], object]) -> None:
        process = self._processes[address]
        if process.node is not None:
            action(process.node, process.clock_s(self.now))
            self._drain(process)

    def _on_synced(self, process: Process, incarnation: int) -> None:
        if incarnation != process.incarnation:
            return
        self.log_event("sync", process.address)
        self._send_after_sync(process, process.disk.end_sync())
        if process.disk.needs_sync:  # More writes have come during the sync.
            self._sync(process)
        elif process.is_drained:
            process.notify_observers("synced")

    def _mark_busy(self, process: Process) -> None:
        """Defer the further events of a slow node for the time that its last event takes."""
        if process.node is not None and process.deferred_events is None:
            process.deferred_events = deque()
            self._plan_deferred(process, self.now + process.busy_per_event_s)

    def _plan_deferred(self, process: Process, time: float) -> None:
        """Schedule the deferred events for a time, unless a pause or a crash comes first."""
        self._plan(time, self._itself, self._run_deferred, process, process.interruptions)

    def _run_deferred(self, process: Process, interruptions_before: int) -> None:
        """Process the deferred events: all of them, or only the first if the node is slow."""
        while process.interruptions == interruptions_before:
            if not process.deferred_events:
                process.deferred_events = None
                return
            function, arguments = process.deferred_events.popleft()
            function(*arguments)
            if process.busy_per_event_s:
                free_at = self.now + process.busy_per_event_s
                self._plan(free_at, self._itself, self._run_deferred, process, interruptions_before)
                return

    # --- Effects of a node ---

    def _drain(self, process: Process) -> None:
        """Perform all effects of a node, and start a sync if its writes need one."""
        node, observers, disk = process.node, process.observers, process.disk
        process.is_drained = True
        try:
            while node is not None:
                effects = node.drain()
                if effects:
                    self._perform(process, effects)
                for observer in observers:  # Only now does the disk have the writes.
                    observer(effects, "unsynced" if disk.needs_sync else "synced")
                if not effects:
                    break
        except DiskFullError:
            process.notify_observers("unwritten")
            self.log_event("disk full", process.address)
            self.crash(process.address)
        if disk.needs_sync and not disk.syncing:
            self._sync(process)

    def _perform(self, process: Process, effects: Sequence[Effect]) -> None:
        """Send the messages, set the timers and queue the writes of one drain."""
        for effect in effects:
            if isinstance(effect, Send):
                if process.disk.needs_sync:
                    process.disk.delay_until_synced(effect)
                else:
                    self._send(process, effect)
            elif isinstance(effect, SetTimer):
                process.timers[effect.name] = effect.at
                at = max(self.now, process.to_simulated_s(effect.at))
                self._plan(at, process, self._expire, process, effect.name, effect.at)
            elif isinstance(effect, Store | ReplaceRecords):
                process.disk.write(effect)
            else:
                assert isinstance(effect, Throttle)
                if self.network.back_pressure:
                    self._throttle(process, on=effect.on)

    def _throttle(self, process: Process, *, on: bool) -> None:
        """Leave further messages from clients unread, or deliver the unread ones, in order."""
        self._deliver_now(process.unread or ())
        process.unread = deque() if on else None

    def _send_after_sync(self, process: Process, sends: Sequence[Send]) -> None:
        for send in sends:
            self._send(process, send)

    def _sync(self, process: Process) -> None:
        ends_at = self.now + self._begin_sync(process)
        self._plan(ends_at, process, self._on_synced, process, process.incarnation)

    def _begin_sync(self, process: Process) -> float:
        """Begin a sync, and return how long it takes."""
        process.disk.begin_sync()
        return self.sync_max_s * self._random.random()

    def _send(self, sender: Process, effect: Send) -> None:
        """Schedule the arrival of a message at each receiver, as the network allows."""
        message, now = effect.message, self.now
        self._count_sent(effect)
        if self._frame_bytes_max is not None:
            encoded = encode(message)
            assert len(encoded) <= self._frame_bytes_max, "a message that fits no frame"
            # The decoder takes a frame, which is an array of messages.
            (message,), _ = self._decoder.decode(bytes([ARRAY_OF_ONE]) + encoded)
        routes, order, deliver = sender.routes, self._order, self._deliver
        filters = self.network.filters
        for address in effect.to:
            receiver, path = routes.get(address) or self._route(sender, address)
            # One delay for each copy that arrives: none if the message is lost. Within a host there
            # is no path, and no delay.
            delays_s = path.delays_s(now) if path else (0.0,)
            if path and filters:
                for apply in filters:
                    delays_s = apply((sender.address, address), message, delays_s)
            if not delays_s and type(message) is self.never_lost:
                delays_s = (self.network.delay_min_s,)
            if self._recording is not None:
                self._record_message(sender.address, address, message, delays_s)
            for delay_s in delays_s:
                arguments = (receiver, receiver.incarnation, sender.address, message)
                event = (now + delay_s, next(order), receiver, deliver, arguments)
                heapq.heappush(self._events, event)
            if not delays_s:
                self.log_event("lose", address, message, sender.address)

    def _count_sent(self, effect: Send) -> None:
        self._decoder.check(effect.message)
        self.sent[type(effect.message)] += len(effect.to)

    def _record_message(
        self, sender: NodeId, receiver: NodeId, message: Message, delays_s: Sequence[float]
    ) -> None:
        """Record the copies of a message, which leave at once."""
        assert self._recording is not None
        size, now = len(encode(message)), self.now
        for delay_s in delays_s or (None,):  # A lost message is recorded once, without an arrival.
            arrived_s = None if delay_s is None else now + delay_s
            record = MessageRecord(sender, receiver, message, size, now, now, arrived_s)
            self._recording.send(record)

    def _record_state(self, process: Process, node: Node) -> None:
        assert self._recording is not None
        at_s = self._recorded_time_s(process.address)
        self._recording.observe(process.address, node, at_s, process.to_simulated_s)

    def _recorded_time_s(self, address: NodeId) -> float:  # noqa: ARG002 - for subclasses.
        """Return the time at which a recording shows what a node does now."""
        return self.now

    def _route(self, sender: Process, address: NodeId) -> tuple[Process, NetworkPath | None]:
        path = None
        if not is_host_local(sender.address, address):
            path = NetworkPath((sender.address, address), self.network, self._random)
        route = sender.routes[address] = self.process(address), path
        return route


def notice_disconnect(peer: NodeId, node: Node, now: float) -> None:
    """Notify a node that its connection to a peer broke, if it observes connections."""
    if isinstance(node, ConnectionObserver):
        node.on_disconnect(peer, now)


@contextmanager
def gc_disabled() -> Iterator[None]:
    """Disable the garbage collector: a simulation creates many objects, but drops no cycles."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()
