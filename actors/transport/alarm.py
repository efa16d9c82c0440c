"""A timer for the arrivals of an open loop, which may be only microseconds apart.

uvloop rounds delays to whole milliseconds. Its timer would either be late, which adds to the
measured latency, or fire at once, so that the client spins until the request is due.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress

from actors.operating_system import TimerFile
from actors.transport.clock import Clock


class Alarm:
    """Calls `act` at the time last set. Without a `TimerFile`, it uses the clock's timers."""

    def __init__(self, clock: Clock, act: Callable[[], None]) -> None:
        self._clock = clock
        self._act = act
        self._loop = asyncio.get_running_loop()
        self._timer: asyncio.TimerHandle | None = None
        self._file: TimerFile | None = None
        self._is_set = False
        with suppress(OSError):
            self._file = TimerFile()
            self._loop.add_reader(self._file.descriptor, self._ring)

    def set(self, at: float) -> None:
        """Replace the time of the next call."""
        self._is_set = True
        if self._file:
            self._file.set(at * self._clock.dilation)
            return
        if self._timer:
            self._timer.cancel()
        self._timer = self._clock.call_at(at, self._act)

    def close(self) -> None:
        """Cancel the call, and release the file."""
        if self._timer:
            self._timer.cancel()
        if self._file:
            self._loop.remove_reader(self._file.descriptor)
            self._file.close()
            self._file = None

    def _ring(self) -> None:
        self._is_set = False
        try:
            self._act()
        finally:
            if self._file and not self._is_set:  # Usually `act` has set it, which silences it, too.
                self._file.set(None)
