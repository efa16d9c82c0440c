"""The base class of the work that an actor does on its event loop, such as running a replica.

It samples the metrics of its subclass once in every bin of `BIN_S` seconds, and it stops at the
first error, which it reports through the future `failed`.
"""

import asyncio
import logging
import math
import time
from abc import ABC, abstractmethod
from collections.abc import Callable

from actors.operating_system import CoreWait, ResidentMemory
from actors.protocols.types import NodeId
from actors.runtime.host_meter import HostMeter
from actors.runtime.metrics import BIN_S, ActorMetrics
from actors.transport.clock import Clock

TIMER_ERROR_S = 0.005
"""How early a timer may fire."""

POLL_S = 0.005
"""How often `wait_for` checks its condition."""

_log = logging.getLogger(__name__)


class SampledRunner(ABC):
    """The work of one actor. All times come from `clock`, by default the machine's."""

    def __init__(self, me: NodeId, clock: Clock | None = None) -> None:
        self.me = me
        self._loop = asyncio.get_running_loop()
        self.failed: asyncio.Future[None] = self._loop.create_future()
        """Ends with the exception that stopped this runner, or with None when it is closed."""
        self._clock = clock or Clock()
        memory = ResidentMemory()
        self.metrics = ActorMetrics(BIN_S, cpu_s=time.process_time, rss_bytes=memory.size_bytes)
        self.host_meter: HostMeter | None = None
        """Adds the resources of the Ray node to each sample."""
        self._began_at = self._sample_due_at = self._sampled_late_s = 0.0
        self._samples = 0
        self._core_wait = CoreWait()
        self._waited_before_s = self._core_wait.total_s()

    @abstractmethod
    def start(self) -> None:
        """Start the work."""

    @abstractmethod
    def gauges(self) -> dict[str, float]:
        """Return the values that a sample stores as they are."""

    def counts(self) -> dict[str, float]:
        """Return the totals whose growth a sample stores."""
        return {"samples": self._samples, "sampled_late_s": self._sampled_late_s}

    def start_measuring(self, ago_s: float = 0.0) -> None:
        """Start to sample, in a run that began `ago_s` seconds ago."""
        self._sample_due_at = self._clock.now()
        self._began_at = self._sample_due_at - ago_s
        self._sample()

    def fail(self, error: Exception) -> None:
        """Ignore all further events, because of an error."""
        if not self.failed.done():
            _log.error("%s stops", self.me, exc_info=error)
            self.failed.set_exception(error)

    async def wait_for(self, holds: Callable[[], bool], timeout_s: float) -> bool:
        """Wait until a condition holds; return whether it did in time.

        Raise the error that stops this runner, if that happens first.
        """
        deadline = self._loop.time() + timeout_s
        while not holds():
            if self.failed.done():
                self.failed.result()  # Raises, unless the runner was closed.
                return False
            if self._loop.time() >= deadline:
                return False
            await asyncio.sleep(POLL_S)
        return True

    def _sample(self) -> None:
        """Take a sample, and schedule the next one for the start of the next bin."""
        if self.failed.done():
            return
        now = self._clock.now()
        time_s = now - self._began_at
        self._sampled_late_s += max(0.0, now - self._sample_due_at)
        self._samples += 1
        try:
            gauges, counts = self._sample_resources()
            self.metrics.sample(time_s, self.gauges() | gauges, self.counts() | counts)
        except Exception as error:  # Otherwise nobody would notice that samples are missing.
            self.fail(error)
        # This timer may have fired just before its bin began. Without the margin, the next one
        # would be set for the start of the same bin.
        next_bin_s = (math.floor((time_s + TIMER_ERROR_S) / BIN_S) + 1) * BIN_S
        self._sample_due_at = self._began_at + next_bin_s
        self._clock.call_at(self._sample_due_at, self._sample)

    def _sample_resources(self) -> tuple[dict[str, float], dict[str, float]]:
        """Return the gauges and counts of the host meter, or else only the wait for a core."""
        if self.host_meter:
            return self.host_meter.sample()
        return {}, {"core_wait_s": self._core_wait.total_s() - self._waited_before_s}
