"""A CPU quota that a host's actors enforce themselves, without root: the *soft quota*.

Each thread that works for the protocol measures its own CPU time, and pays for it by sleeping. The
threads of a host share one time, `free_at`, when all their work so far is paid for:

    free_at = max(free_at, now - BURST_S) + used / quota
    sleep until free_at

Invariant: in any interval of length t, a host pays for at most `quota * (t + BURST_S)` of CPU time,
plus the slice that each thread has reserved. A thread pays after its step, so it may be in debt.

A thread pays for a long step in slices, and reserves each slice only when the previous one is over.
So the threads of a host take turns, as on a slow core. A snapshot blocks its own event loop for as
long as it would there, and does not hold up the heartbeats of the host's other actor.

A service's threads never pay, so the event loop pays for them after each step. Sleeping does not
stop them, so they can still exceed the quota, and the run then warns.

Ray's own threads are not charged, nor is the start of a process with its journal replay. All times
are real, even in a run with time dilation.
"""

import threading
import time
from collections.abc import Callable
from pathlib import Path

from actors.operating_system import CoreWait
from actors.runtime.service_threads import SERVICE_THREADS
from actors.runtime.shared_numbers import BUDGET_SUFFIX, SharedNumbers

BURST_S = 0.1
"""How long unused quota stays available. It makes up for late wake-ups."""

SLICE_S = 0.02
"""The longest sleep that a thread reserves at once. A smaller debt waits for the next payment."""

ARREARS_S = 0.5
"""The longest sleep that a service's threads can add to the next payment, by working during one.

Without a limit, a thread that never rests would block the event loop for ever longer.
"""

_SUFFIX = f".quota{BUDGET_SUFFIX}"

_NUMBERS = 5
_FREE_AT, _IS_LIFTED, _CHARGED_S, _EXHAUSTED_S, _LOST_S = range(_NUMBERS)


class SoftQuota:
    """One actor's handle on the quota of its `host`, which is a file in the run's `directory`.

    Create it in the thread of the event loop, which is charged from then on, also for the growth of
    `service_cpu_s`. Any other thread that pays is charged from its start. `cpu_s` and `sleep` apply
    to the calling thread.
    """

    def __init__(
        self,
        cores: float,
        directory: Path,
        host: int,
        dilation: float = 1.0,
        *,
        now: Callable[[], float] = time.monotonic,
        cpu_s: Callable[[], float] = time.thread_time,
        service_cpu_s: Callable[[], float] = SERVICE_THREADS.cpu_s,
        sleep: Callable[[float], None] = time.sleep,
        speed: Callable[[], float] = lambda: 1.0,
    ) -> None:
        self._full_cores = cores / dilation
        self.cores = self._full_cores
        """The share of a real core. Time dilation slows the CPU down like everything else."""
        self.charged_s = 0.0
        """The CPU time that this actor has paid for."""
        self._now, self._cpu_s, self._sleep, self._speed = now, cpu_s, sleep, speed
        self._shared = SharedNumbers(_NUMBERS, directory / f"host-{host}{_SUFFIX}")
        self._threads_lock = threading.Lock()
        self._thread = _ThreadAccount()
        self._thread.paid_until_s = cpu_s()
        self._thread.service_cpu_s = service_cpu_s
        self._thread.service_paid_s = service_cpu_s()

    def set_speed(self, share: float) -> None:
        """Scale the quota, for a slow host."""
        self.cores = share * self._full_cores

    def pay(self) -> None:
        """Sleep until the calling thread's CPU time so far is within the quota."""
        account = self._thread
        service_s = account.service_cpu_s()
        debt_s = self._cpu_s() - account.paid_until_s + service_s - account.service_paid_s
        slice_s = SLICE_S * self.cores
        if debt_s < slice_s:
            return
        debt_s *= self._speed()
        while debt_s > 0 and not self._shared.values[_IS_LIFTED]:
            if (wait_s := self._reserve(min(debt_s, slice_s))) > 0:
                self._sleep(wait_s)
            debt_s -= slice_s
        account.service_paid_s = max(service_s, account.service_cpu_s() - ARREARS_S * self.cores)
        account.paid_until_s = self._cpu_s()  # The payment is not the protocol's work.

    def totals(self) -> dict[str, float]:
        """Return the whole host's seconds so far, under the names of `QuotaUsage.totals`.

        `quota_lost_s` is the time whose quota expired while a thread waited for a core.
        """
        values = self._shared.values
        return {
            "quota_cpu_s": values[_CHARGED_S],
            "quota_exhausted_s": values[_EXHAUSTED_S],
            "throttled_s": values[_EXHAUSTED_S],
            "quota_lost_s": values[_LOST_S],
        }

    def close(self) -> None:
        """Close the file."""
        self._shared.close()

    def _reserve(self, cpu_s: float) -> float:
        """Charge CPU time to the host; return how long the calling thread must sleep."""
        core_wait_s = self._thread.take_core_wait_s()
        values = self._shared.values
        with self._threads_lock, self._shared.lock:
            now, free_at = self._now(), values[_FREE_AT]
            expired_s = max(0.0, now - BURST_S - free_at)
            values[_FREE_AT] = paid_at = free_at + expired_s + cpu_s / self.cores
            values[_CHARGED_S] += cpu_s
            values[_EXHAUSTED_S] += max(0.0, paid_at - max(now, free_at))
            values[_LOST_S] += min(expired_s, core_wait_s)
            self.charged_s += cpu_s
        return paid_at - now


def lift_quotas(directory: Path) -> None:
    """Let the hosts with files below `directory` run freely. Sleeping ones wake after a slice."""
    for path in directory.rglob(f"*{_SUFFIX}"):
        shared = SharedNumbers(_NUMBERS, path)
        shared.values[_IS_LIFTED] = 1.0
        shared.close()


class _ThreadAccount(threading.local):
    """What the calling thread has paid for, and how long it has waited for a core."""

    def __init__(self) -> None:
        self.paid_until_s = 0.0
        """A reading of the thread's CPU clock."""
        self.service_cpu_s: Callable[[], float] = lambda: 0.0
        """Returns the CPU time of the service's threads, if this thread pays for them."""
        self.service_paid_s = 0.0
        self._core_wait = CoreWait()
        self._waited_s = self._core_wait.total_s()

    def take_core_wait_s(self) -> float:
        """Return the time without a core since the previous call."""
        before_s, self._waited_s = self._waited_s, self._core_wait.total_s()
        return self._waited_s - before_s
