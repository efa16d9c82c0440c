"""The state of a simulated node outside its memory: clock, disk, timers and faults.

A crash discards the node, but its `Process` stays for the restart.
"""

import random
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any

from actors.protocols.messages import Message
from actors.protocols.node import Effect, Node
from actors.protocols.types import NodeId
from actors.simulation.disk import Disk
from actors.simulation.network import NetworkPath

Step = tuple[Callable[..., None], tuple[Any, ...]]
"""A deferred event: a method of the simulator and its arguments."""


DrainObserver = Callable[[Sequence[Effect] | None, bool], None]
"""Called with the effects of each drain, and whether all writes are synced.

After a sync, it is called with no effects. It gets None in place of the effects if those of the
last event are not stored, because the drain is postponed or the disk is full.
"""


@dataclass(slots=True, eq=False)
class Process:
    """An address and its successive nodes, which share one clock and one disk."""

    address: NodeId
    node: Node | None = None
    """The node that is up, or None before the first start and after a crash."""
    watches: list[DrainObserver] = field(default_factory=list)
    incarnation: int = 0
    """Number of crashes so far."""
    disk: Disk = field(default_factory=Disk)
    routes: "dict[NodeId, tuple[Process, NetworkPath | None]]" = field(default_factory=dict)
    """Receivers and paths to them, added when a message is first sent there.

    There is no path between the nodes of one host, because it has no faults and no delay.
    """
    timers: dict[str, float] = field(default_factory=dict)
    """When each pending timer expires, by the clock of this process."""
    event_s: float = 0.0
    """How long each event keeps the node busy."""
    deferred_events: deque[Step] | None = None
    """Events that wait while the node is busy or paused."""
    unread: deque[tuple[int, NodeId, Message]] | None = None
    """Client messages that wait while the node applies backpressure; None while it does not.

    Each is (incarnation of the receiver, sender, message).
    """
    is_paused: bool = False
    is_drained: bool = True
    """Whether the node has been drained since its last event."""
    # The clock shows `_offset_s + _rate * world_s`, where `world_s` is the simulator's time.
    _clock_s: float = 0.0  # The latest time that it has shown.
    _offset_s: float = 0.0
    _rate: float = 1.0

    @property
    def has_sent(self) -> bool:
        """Whether any incarnation has sent a message over `routes`."""
        return bool(self.routes)

    def clock_s(self, world_s: float, at_least_s: float = 0.0) -> float:
        """Return the time of this clock at a simulated time. It never goes back."""
        clock_s = self._offset_s + self._rate * world_s
        # Rounding must not let a timer expire before its time.
        self._clock_s = clock_s = max(self._clock_s, clock_s, at_least_s)
        return clock_s

    def world_s(self, clock_s: float) -> float:
        """Return the simulated time at which this clock shows `clock_s`."""
        return (clock_s - self._offset_s) / self._rate

    def set_clock(self, world_s: float, rate: float, ahead_s: float) -> None:
        """Make the clock run at `rate`, starting `ahead_s` seconds ahead of its current time."""
        self._offset_s = self.clock_s(world_s) + ahead_s - rate * world_s
        self._rate = rate

    def crash(self, rng: random.Random) -> None:
        """Discard everything but the clock and what survives on the disk."""
        self.node = None
        self.watches = []
        self.incarnation += 1
        self.timers = {}
        self.deferred_events = self.unread = None
        self.is_paused = False
        self.is_drained = True
        self.disk.crash(rng)
