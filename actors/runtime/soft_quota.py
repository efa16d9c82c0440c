"""A CPU quota that a host's actors enforce themselves, without root: the *soft quota*.

It is a quota of work, not of time. Each thread that works for the protocol measures its own CPU
time, scales it by its core's present speed, and pays for it by sleeping. The threads of a host
share one time, `free_at`, when all their work so far is paid for:

    charge = CPU time used * usual time of the probe / its time just now
    free_at = max(free_at, when the work began - BURST_S) + charge / quota
    sleep until free_at

Invariant: the work that a host begins in any interval of length t is charged at most
`quota * (t + BURST_S)`, plus one step of each thread. A thread pays after its step, so it may be in
debt. The quota of the time that the step took, also in waiting for a core, pays for the step.

A thread pays for a long step in slices, and reserves each slice only when the previous one is over.
So the threads of a host take turns, as on a slow core. A snapshot blocks its own event loop for as
long as it would there, and does not hold up the heartbeats of the host's other actor.

A service's threads never pay, so the event loop pays for them after each step. Sleeping does not
stop them, so they can still exceed the quota, and the run then warns.

Ray's own threads are not charged, nor are the probe and the start of a process with its journal
replay. All times are real, even in a run with time dilation.
"""

import math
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

_NUMBERS = 7
_FREE_AT, _IS_LIFTED, _CHARGED_S, _USED_S, _EXHAUSTED_S, _EXPIRED_S, _LOST_S = range(_NUMBERS)


class SoftQuota:
    """One actor's handle on the quota of its `host`, which is a file in the run's `directory`.

    Create it in the thread of the event loop, which is charged from then on, also for the growth of
    `service_cpu_s`. Any other thread that pays is charged from its start. `speed` returns a core's
    present speed, relative to its usual one. It, `cpu_s` and `sleep` apply to the calling thread.
    """

    def __init__(
        self,
        cores: float,
        directory: Path,
        host: int,
        dilation: float = 1.0,
        *,
        speed: Callable[[], float],
        now: Callable[[], float] = time.monotonic,
        cpu_s: Callable[[], float] = time.thread_time,
        service_cpu_s: Callable[[], float] = SERVICE_THREADS.cpu_s,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self._full_cores = cores / dilation
        self.cores = self._full_cores
        """The share of a real core. Time dilation slows the CPU down like everything else."""
        self.charged_s = 0.0
        """The work that this actor has paid for, as CPU time at the usual speed."""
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
        """Sleep until the calling thread's work so far is within the quota."""
        account = self._thread
        service_s = account.service_cpu_s()
        own_s = self._cpu_s() - account.paid_until_s
        used_s = own_s + service_s - account.service_paid_s
        if used_s < SLICE_S * self.cores:
            return
        if not self._shared.values[_IS_LIFTED]:
            self._pay_for(used_s, own_s)
        account.service_paid_s = max(service_s, account.service_cpu_s() - ARREARS_S * self.cores)
        account.paid_until_s = self._cpu_s()  # The payment is not the protocol's work.

    def totals(self) -> dict[str, float]:
        """Return the whole host's seconds so far, under the names of `QuotaUsage.totals`.

        `quota_cpu_s` is what was charged, and `quota_used_s` the CPU time that it took.
        `quota_lost_s` is the time whose quota expired while a busy thread waited for a core.
        """
        values = self._shared.values
        return {
            "quota_cpu_s": values[_CHARGED_S],
            "quota_used_s": values[_USED_S],
            "quota_exhausted_s": values[_EXHAUSTED_S],
            "throttled_s": values[_EXHAUSTED_S],
            "quota_lost_s": values[_LOST_S],
        }

    def close(self) -> None:
        """Close the file."""
        self._shared.close()

    def _pay_for(self, used_s: float, own_s: float) -> None:
        """Pay for `used_s` of CPU time, of which the calling thread itself took `own_s`."""
        account, values = self._thread, self._shared.values
        core_wait_s = account.take_core_wait_s()
        began_at = self._now() - own_s - core_wait_s
        debt_s, slice_s = used_s * self._speed(), SLICE_S * self.cores
        while debt_s > 0 and not values[_IS_LIFTED]:
            if (wait_s := self._reserve(min(debt_s, slice_s), began_at)) > 0:
                self._sleep(wait_s)
            debt_s -= slice_s
        core_wait_s += account.take_core_wait_s()
        idle_s = max(0.0, began_at - account.paid_at)
        with self._threads_lock, self._shared.lock:
            account.paid_at = self._now()
            self._expire(account.paid_at)
            expired_s = values[_EXPIRED_S] - account.expired_s
            account.expired_s = values[_EXPIRED_S]
            values[_USED_S] += used_s
            # A thread that was idle for as long has made up for its wait.
            values[_LOST_S] += max(0.0, min(expired_s, core_wait_s) - idle_s)

    def _reserve(self, charge_s: float, began_at: float) -> float:
        """Charge work to the host; return how long the calling thread must sleep."""
        values = self._shared.values
        with self._threads_lock, self._shared.lock:
            self._expire(began_at)
            now, free_at = self._now(), values[_FREE_AT]
            values[_FREE_AT] = paid_at = free_at + charge_s / self.cores
            values[_CHARGED_S] += charge_s
            values[_EXHAUSTED_S] += max(0.0, paid_at - max(now, free_at))
            self.charged_s += charge_s
        return paid_at - now

    def _expire(self, at: float) -> None:
        """Take away the quota that was unused for a burst at a time. Needs the locks."""
        values = self._shared.values
        expired_s = max(0.0, at - BURST_S - values[_FREE_AT])
        values[_FREE_AT] += expired_s
        values[_EXPIRED_S] += expired_s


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
        self.paid_at = -math.inf
        """When its latest payment ended."""
        self.expired_s = 0.0
        """For how long the host's quota had expired by then."""
        self.service_cpu_s: Callable[[], float] = lambda: 0.0
        """Returns the CPU time of the service's threads, if this thread pays for them."""
        self.service_paid_s = 0.0
        self._core_wait = CoreWait()
        self._waited_s = self._core_wait.total_s()

    def take_core_wait_s(self) -> float:
        """Return the time without a core since the previous call."""
        before_s, self._waited_s = self._waited_s, self._core_wait.total_s()
        return self._waited_s - before_s
