"""The clock of a run on real machines, and a queue that delays calls until they are due."""

import asyncio
import time
from collections import deque
from collections.abc import Callable
from weakref import WeakSet

TIMER_RESOLUTION_S = 0.000_5
"""How early a call may be made. Timers count whole milliseconds, so half of one balances errors."""


class Clock:
    """The monotonic clock of the machine, which all its processes share, in seconds.

    With `dilation` k, a second of the run takes k seconds. uvloop rounds a delay to whole
    milliseconds, so a timer may be early or late. An `Alarm` is precise.
    """

    def __init__(self, dilation: float = 1.0) -> None:
        self.resolution_s = TIMER_RESOLUTION_S / dilation
        """The precision of timers. Whatever is due within this time may happen now."""
        self.dilation = dilation
        self._loop = asyncio.get_running_loop()
        self._timers: WeakSet[asyncio.TimerHandle] = WeakSet()

    def now(self) -> float:
        """Return the time of the run."""
        return time.monotonic() / self.dilation

    def call_at(
        self, at: float, act: Callable[..., object], *arguments: object
    ) -> asyncio.TimerHandle:
        """Call `act` at this time, or as soon as possible if it has passed."""
        delay_s = max(0.0, at * self.dilation - time.monotonic())
        timer = self._loop.call_later(delay_s, act, *arguments)
        self._timers.add(timer)
        return timer

    def cancel_timers(self) -> None:
        """Cancel all calls that have not been made yet."""
        for timer in self._timers:
            timer.cancel()


class DelayQueue:
    """Makes each call when it is due, in the order in which they were put."""

    def __init__(self, clock: Clock) -> None:
        self.bytes = 0
        """The size of all messages in the queue."""
        self.delivered = 0
        """The number of calls made so far."""
        self.total_lateness_s = 0.0
        """By how much those calls were late, in sum."""
        self.clock = clock
        self._calls: deque[tuple[float, int, Callable[[], object]]] = deque()
        """The calls that wait, as the arguments of `put`: (due_at, size, deliver)."""
        self._is_scheduled = False  # A call is being made, or a timer is set.
        self._last_due = 0.0

    def put(self, due_at: float, size: int, deliver: Callable[[], object]) -> None:
        """Call `deliver`, for messages of `size` bytes, at `due_at` but after earlier calls."""
        self._last_due = due_at = max(due_at, self._last_due)
        self._calls.append((due_at, size, deliver))
        self.bytes += size
        if not self._is_scheduled:
            self._deliver_due()

    def flush(self) -> None:
        """Make all calls now. The queue must not be used again."""
        while self._calls:
            self._deliver_first(self.clock.now())

    def _deliver_due(self) -> None:
        """Make the calls that are due, and schedule the others even if that fails."""
        self._is_scheduled = True
        try:
            while self._calls and self._calls[0][0] <= self.clock.now() + self.clock.resolution_s:
                self._deliver_first(self.clock.now())
        finally:
            self._is_scheduled = bool(self._calls)
            if self._calls:
                # Timers are late on average. So aim at the first moment when the call may be made.
                self.clock.call_at(self._calls[0][0] - self.clock.resolution_s, self._deliver_due)

    def _deliver_first(self, now: float) -> None:
        due_at, size, deliver = self._calls.popleft()
        self.bytes -= size
        self.delivered += 1
        self.total_lateness_s += max(0.0, now - due_at)
        deliver()
