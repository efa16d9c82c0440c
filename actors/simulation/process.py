"""The state of a simulated node outside its memory: clock, disk, timers and faults.

A crash discards the node, but its `Process` stays for the restart.
"""

import random
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple

from actors.protocols.messages import Message
from actors.protocols.node import Effect, Node
from actors.protocols.types import NodeId
from actors.simulation.disk import Disk
from actors.simulation.network import NetworkPath

DeferredEvent = tuple[Callable[..., None], tuple[Any, ...]]
"""A function of the simulator and its arguments."""

WriteState = Literal["unwritten", "unsynced", "synced"]
"""How far the latest writes of a node have come on their way to the disk.

They are "unwritten" if the drain is postponed, or the disk is full.
"""

DrainObserver = Callable[[Sequence[Effect], WriteState], None]
"""Called with the effects of each drain, and without effects if only the state has changed."""


class Delivery(NamedTuple):
    """A message that has reached its receiver, but must wait."""

    receiver: Process
    incarnation: int
    """The incarnation of the receiver when the message was sent."""
    sender: NodeId
    message: Message


@dataclass(slots=True, eq=False)
class Process:
    """An address and its successive nodes, which share one clock and one disk."""

    address: NodeId
    node: Node | None = None
    """The node that is up, or None before the first start and after a crash."""
    observers: list[DrainObserver] = field(default_factory=list)
    incarnation: int = 0
    """Number of crashes so far."""
    disk: Disk = field(default_factory=Disk)
    routes: dict[NodeId, tuple[Process, NetworkPath | None]] = field(default_factory=dict)
    """Receivers and paths to them, added when a message is first sent there.

    There is no path between the nodes of one host, because it has no faults and no delay.
    """
    timers: dict[str, float] = field(default_factory=dict)
    """When each pending timer expires, by the clock of this process."""
    busy_per_event_s: float = 0.0
    """How long each event keeps the node busy."""
    deferred_events: deque[DeferredEvent] | None = None
    """Events that wait while the node is busy or paused; None while it is neither."""
    interruptions: int = 0
    """Number of pauses and crashes so far. Each stops the work on the deferred events."""
    unread: deque[Delivery] | None = None
    """Client messages that wait while the node applies backpressure; None while it does not."""
    is_paused: bool = False
    is_drained: bool = True
    """Whether the node has been drained since its last event."""
    # The clock shows `_offset_s + _rate * simulated_s`.
    _clock_s: float = 0.0  # The latest time that it has shown.
    _offset_s: float = 0.0
    _rate: float = 1.0

    @property
    def has_sent(self) -> bool:
        """Whether any incarnation has sent a message over `routes`."""
        return bool(self.routes)

    def clock_s(self, simulated_s: float, at_least_s: float = 0.0) -> float:
        """Return the time of this clock at a simulated time. It never goes back."""
        clock_s = self._offset_s + self._rate * simulated_s
        # Rounding must not let a timer expire before its time.
        self._clock_s = clock_s = max(self._clock_s, clock_s, at_least_s)
        return clock_s

    def to_simulated_s(self, clock_s: float) -> float:
        """Return the simulated time at which this clock shows `clock_s`."""
        return (clock_s - self._offset_s) / self._rate

    def set_clock(self, simulated_s: float, rate: float, ahead_s: float) -> None:
        """Make the clock run at `rate`, starting `ahead_s` seconds ahead of its current time."""
        self._offset_s = self.clock_s(simulated_s) + ahead_s - rate * simulated_s
        self._rate = rate

    def notify_observers(self, state: WriteState) -> None:
        """Report a state of the writes that has changed without a drain."""
        for observer in self.observers:
            observer((), state)

    def crash(self, rng: random.Random) -> None:
        """Discard everything but the clock and what survives on the disk."""
        self.node = None
        self.observers = []
        self.incarnation += 1
        self.interruptions += 1
        self.timers = {}
        self.deferred_events = self.unread = None
        self.is_paused = False
        self.is_drained = True
        self.disk.crash(rng)
