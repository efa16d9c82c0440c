"""Virtual time: it stands still during a call and then jumps to the next one."""

import asyncio
import heapq
from collections.abc import Callable, Coroutine
from itertools import count
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch


class VirtualTimer:
    """A scheduled call, which can be cancelled."""

    __slots__ = ("is_cancelled",)

    def __init__(self) -> None:
        self.is_cancelled = False

    def cancel(self) -> None:
        """Cancel the call."""
        self.is_cancelled = True


class VirtualClock:
    """Runs calls in order of time, and calls at the same time in order of creation."""

    resolution_s = 0.0

    def __init__(self) -> None:
        self._now = 0.0
        self._order = count()
        self._calls: list[
            tuple[float, int, VirtualTimer, Callable[..., object], tuple[object, ...]]
        ] = []

    def now(self) -> float:
        """Return the current time."""
        return self._now

    def call_at(self, at: float, act: Callable[..., object], *arguments: object) -> VirtualTimer:
        """Schedule a call of `act`. A time in the past means now."""
        timer = VirtualTimer()
        heapq.heappush(self._calls, (max(at, self._now), next(self._order), timer, act, arguments))
        return timer

    def pause(self, seconds: float) -> None:
        """Advance without making any call, as in a stopped process. The due calls are then late."""
        self._now += seconds
        self._calls = sorted((max(call[0], self._now), *call[1:]) for call in self._calls)

    def run(self, until_s: float, is_over: Callable[[], bool] | None = None) -> bool:
        """Advance to `until_s`, or until `is_over` returns true. Return whether it did."""
        calls = self._calls
        while calls and calls[0][0] <= until_s:
            self._now, _, timer, act, arguments = heapq.heappop(calls)
            if not timer.is_cancelled:
                act(*arguments)
                if is_over is not None and is_over():
                    return True
        self._now = until_s
        return is_over is not None and is_over()


class VirtualEventLoop(asyncio.SelectorEventLoop):
    """An event loop in virtual time: instead of waiting for its next timer, it skips the time."""

    STEP_S = 1e-6
    """Each step of the loop takes this time."""

    def __init__(self) -> None:
        super().__init__()
        self._now = 0.0
        select = self._selector.select

        def skip(timeout_s: float | None) -> object:
            self._now += self.STEP_S + (timeout_s or 0.0)
            return select(timeout_s and 0.0)

        self._selector.select = skip

    def time(self) -> float:
        """Return the current time."""
        return self._now

    async def shutdown_default_executor(self, timeout: float | None = None) -> None:
        """Wait for the threads without a timeout, which would expire at once in virtual time."""
        await super().shutdown_default_executor()


def run_in_virtual_time[T](work: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine in an event loop in virtual time."""
    without_real_timers = patch("actors.transport.alarm.TimerFile", side_effect=OSError)
    with without_real_timers, asyncio.Runner(loop_factory=VirtualEventLoop) as runner:
        return runner.run(work)


TIME_OF_LOOP = SimpleNamespace(monotonic=lambda: asyncio.get_running_loop().time())
"""Replaces the module `time` in code that runs in virtual time."""
