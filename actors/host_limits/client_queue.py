"""A queue in which client traffic waits for the network interface or the CPU of a modelled host.

A *piece* here is the amount that this queue reserves in one step.

A resource serves its reservations in order. If thousands of clients reserved it at once, a
heartbeat behind them could take so long that the leader is suspected. So only messages between
hosts reserve a resource at once. Client traffic waits here, and reserves it piece by piece, when
earlier pieces have passed. Heartbeats and votes then wait for a few pieces at most, and admitted
requests go before new ones.
"""

from collections import deque
from collections.abc import Callable
from typing import Protocol


class Timer(Protocol):
    """Reads the time of a run, and schedules calls."""

    resolution_s: float
    """The precision of its calls. In virtual time, they are exact."""

    def now(self) -> float:
        """Return the time of the run."""

    def call_at(self, at: float, act: Callable[[], None]) -> object:
        """Call `act` at this time."""


class ClientQueue:
    """Client traffic that waits for one resource of a host, in order.

    `reserve(starts_at, amount)` reserves the resource, in bytes or seconds, and returns when the
    reservation ends. The queue reserves pieces of at most `ahead_max`, and only while its
    unfinished reservations add up to less than `ahead_max`. A piece is reserved up to `early_s`
    before its turn, because timers are not precise. A resource with several `servers`, such as
    cores, may have that much reserved for each of them.
    """

    def __init__(
        self,
        timer: Timer,
        reserve: Callable[[float, float], float],
        ahead_max: float,
        early_s: float,
        servers: int = 1,
    ) -> None:
        self._unfinished_max = servers * ahead_max
        self._timer = timer
        self._reserve = reserve
        self._ahead_max = ahead_max
        self._early_s = early_s
        self._queue: deque[tuple[float, float, Callable[[float], None]]] = deque()
        """The traffic that waits, as the arguments of `put`: (ready_at, amount, reserved)."""
        self._reserved_of_first = 0.0  # How much of the first entry of the queue is reserved.
        self._unfinished: deque[tuple[float, float]] = deque()
        """The reservations that have not ended, oldest first, as (ends_at, amount)."""
        self._unfinished_amount = 0.0
        self._last_ends = deque([0.0] * servers, maxlen=servers)
        """When the latest finished reservations end, one for each server, the oldest first."""
        self._is_scheduled = False  # Pieces are being reserved, or a timer is set.

    def put(self, ready_at: float, amount: float, reserved: Callable[[float], None]) -> None:
        """Queue an `amount` that is ready at `ready_at`.

        Once all of it is reserved, `reserved` is called with the time at which it will have passed.
        """
        self._queue.append((ready_at, amount, reserved))
        if not self._is_scheduled:
            self._reserve_due()

    def _reserve_due(self) -> None:
        """Reserve what may be reserved now, and set a timer for the rest."""
        self._is_scheduled = True
        while self._queue:
            # Subtract `early_s` exactly as for the timer below. With other rounding, that timer
            # could find nothing due, and be set again for ever.
            now, early_s = self._timer.now(), self._early_s
            while self._unfinished and self._unfinished[0][0] - early_s <= now:
                ended_at, piece = self._unfinished.popleft()
                self._last_ends.append(ended_at)
                self._unfinished_amount -= piece
            ready_at, amount, on_reserved = self._queue[0]
            if self._unfinished_amount >= self._unfinished_max:
                due_at, _ = self._unfinished[0]  # Wait until the oldest reservation ends.
            else:
                due_at = ready_at
            if due_at - early_s > now:
                self._timer.call_at(due_at - early_s, self._reserve_due)
                return
            piece = min(amount - self._reserved_of_first, self._ahead_max)
            ends_at = self._reserve(max(ready_at, self._last_ends[0]), piece)
            self._unfinished.append((ends_at, piece))
            self._unfinished_amount += piece
            self._reserved_of_first += piece
            if self._reserved_of_first >= amount:
                self._reserved_of_first = 0.0
                self._queue.popleft()
                on_reserved(ends_at)
        self._is_scheduled = False
