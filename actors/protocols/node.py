"""The interface of protocol nodes, and the effects that they return.

A node collects effects while it handles events. The runtime performs them after each `drain()`.
"""

from collections.abc import Callable, Iterable, Sequence
from math import inf
from typing import Protocol, runtime_checkable

import msgspec

from actors.protocols.messages import Message
from actors.protocols.milestones import NO_TRACER
from actors.protocols.types import NodeId


class Send(msgspec.Struct, frozen=True, gc=False):
    """Send one message to each of `to`. It is encoded once."""

    to: tuple[NodeId, ...]
    message: Message


class SetTimer(msgspec.Struct, frozen=True, gc=False):
    """Call `on_timer(name)` at time `at`, in seconds. Replaces a timer of the same name."""

    name: str
    at: float


class Throttle(msgspec.Struct, frozen=True, gc=False):
    """Apply backpressure to clients, or release it if `on` is false."""

    on: bool


class Store(msgspec.Struct, frozen=True, gc=False):
    """Write `record` to the journal. Later messages wait until it is synced.

    Nothing waits for a `lazy` record. It is synced together with the next one that is not lazy.
    """

    record: bytes
    lazy: bool = False


class ReplaceRecords(msgspec.Struct, frozen=True, gc=False):
    """Replace the whole journal by `records`. Later messages wait until they are synced."""

    records: tuple[bytes, ...]
    compact: Callable[[Iterable[bytes]], list[bytes]] | None = None
    """With this, `records` are appended, and the journal keeps what it returns of all records."""
    kept_bytes: int = 0
    """The size of the earlier records that `compact` keeps."""

    @property
    def size(self) -> int:
        """The size of the new journal, in bytes."""
        return self.kept_bytes + sum(map(len, self.records))

    def applied_to(self, earlier: Iterable[bytes]) -> list[bytes]:
        """Return the records of the new journal. Only `compact` reads the `earlier` ones."""
        return self.compact([*earlier, *self.records]) if self.compact else list(self.records)


Effect = Send | SetTimer | Throttle | Store | ReplaceRecords


class EffectBuffer:
    """Collects the effects of one step. All parts of a node share it."""

    def __init__(self) -> None:
        self._effects: list[Effect] = []
        self._wakes_at: dict[str, float] = {}
        self.broadcasts = 0
        """Messages sent to several receivers so far."""
        self.tracer = NO_TRACER
        """Receives request milestones."""

    def send(self, to: NodeId, message: Message) -> None:
        """Send `message` to one receiver."""
        self._effects.append(Send((to,), message))

    def broadcast(self, to: Sequence[NodeId], message: Message) -> None:
        """Send `message` to several receivers."""
        if to:
            self.broadcasts += 1
            self._effects.append(Send(tuple(to), message))

    def set_timer(self, name: str, at: float) -> None:
        """Call `on_timer(name)` at time `at`."""
        self._effects.append(SetTimer(name, at))

    def wake_by(self, name: str, at: float) -> None:
        """Call `on_timer(name)` at time `at`, unless it is called earlier. See `record_expiry`."""
        if at < self._wakes_at.get(name, inf):
            self._wakes_at[name] = at
            self.set_timer(name, at)

    def record_expiry(self, name: str) -> None:
        """Record that a timer has expired, so that `wake_by` sets it again."""
        self._wakes_at.pop(name, None)

    def throttle(self, on: bool) -> None:
        """Apply backpressure to clients, or release it."""
        self._effects.append(Throttle(on))

    def store(self, record: bytes, *, lazy: bool = False) -> None:
        """Write `record` to the journal."""
        self._effects.append(Store(record, lazy))

    def rewrite(self, records: Sequence[bytes]) -> None:
        """Replace the whole journal with `records`."""
        self._effects.append(ReplaceRecords(tuple(records)))

    def add(self, effect: Effect) -> None:
        """Add any effect."""
        self._effects.append(effect)

    def __bool__(self) -> bool:
        return bool(self._effects)

    def drain(self) -> list[Effect]:
        """Return the effects collected since the last call."""
        effects, self._effects = self._effects, []
        return effects


class Node(Protocol):
    """A protocol participant. It handles events and returns effects, without I/O.

    Call `drain` after one or more events, until it returns nothing. Await nothing in between. `now`
    is in seconds and never decreases. Its origin is arbitrary.
    """

    def start(self, now: float) -> None:
        """Start the node. Called once, before any other event."""

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message; raises RemoteProtocolError if no correct peer would send it."""

    def on_timer(self, name: str, now: float) -> None:
        """Handle the expiry of timer `name`."""

    def drain(self) -> Sequence[Effect]:
        """Do the work that recent events made possible, and return its effects.

        Perform the effects and call it again, until it returns none. Protocol messages come first,
        then the execution of requests.
        """

    def gauges(self) -> dict[str, float]:
        """Return current values, such as queue lengths, open instances and the view."""

    def counts(self) -> dict[str, float]:
        """Return totals since the start, such as batches and requests."""


@runtime_checkable
class ConnectionObserver(Protocol):
    """A node that reacts to broken connections. Most connections break because the peer crashed."""

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Handle the loss of the connection to `peer`. An event like any in `Node`."""
