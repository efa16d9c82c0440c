"""Client traffic yields to the messages between hosts.

Thousands of clients may send at once. On a slow host, their requests take longer than a leader may
be silent. So messages between hosts reserve a resource at once, and client traffic piece by piece,
when earlier pieces have passed. Heartbeats and votes then wait for a few pieces at most, and
admitted requests go before new ones.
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
    before its turn, because timers are not precise.
    """

    def __init__(
        self,
        timer: Timer,
        reserve: Callable[[float, float], float],
        ahead_max: float,
        early_s: float,
    ) -> None:
        self._timer = timer
        self._reserve = reserve
        self._ahead_max = ahead_max
        self._early_s = early_s
        self._queue: deque[tuple[float, float, Callable[[float], None]]] = deque()
        """What waits, with the arguments of `put`."""
        self._first_reserved = 0.0  # How much of the first entry of the queue is reserved.
        self._reserved: deque[tuple[float, float]] = deque()  # Unfinished: their ends and amounts.
        self._ahead = 0.0  # The sum of these amounts.
        self._turn_at = 0.0  # When the latest reservation has ended.
        self._is_scheduled = False  # Pieces are being reserved, or a timer is set.

    def put(self, ready_at: float, amount: float, reserved: Callable[[float], None]) -> None:
        """Queue an `amount` that is ready at `ready_at`. Call `reserved` with its end later."""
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
            while self._reserved and self._reserved[0][0] - early_s <= now:
                self._turn_at, piece = self._reserved.popleft()
                self._ahead -= piece
            ready_at, amount, reserved = self._queue[0]
            due_at = self._reserved[0][0] if self._ahead >= self._ahead_max else ready_at
            if due_at - early_s > now:
                self._timer.call_at(due_at - early_s, self._reserve_due)
                return
            piece = min(amount - self._first_reserved, self._ahead_max)
            ends_at = self._reserve(max(ready_at, self._turn_at), piece)
            self._reserved.append((ends_at, piece))
            self._ahead += piece
            self._first_reserved += piece
            if self._first_reserved >= amount:
                self._first_reserved = 0.0
                self._queue.popleft()
                reserved(ends_at)
        self._is_scheduled = False
