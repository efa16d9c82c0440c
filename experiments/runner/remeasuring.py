"""Decides whether a disturbed run gets another attempt within the same command.

`experiments.metrics.disturbance` says which runs are disturbed, and `storage.attempts` which
attempt is kept. The next command measures the runs that are still disturbed.
"""

from collections.abc import Callable, Iterable

from experiments.metrics.bottlenecks.detection import LOST_QUOTA_SHARE_MAX
from experiments.runner.plan import Forecast
from experiments.runner.progress.time_estimate import live_work_s
from experiments.schema.rows import Run

RETRIES_MAX = 2
"""How many further attempts a command gives a run."""

TIME_SHARE_MAX = 0.5
"""The time for all further attempts and their waits, as a share of the planned time."""

WAIT_S_MAX = 5.0
"""How long to wait for a quieter machine. A longer wait would cost as much as another attempt."""


class Remeasuring:
    """The time that a command may still spend on disturbed runs.

    `wait_for_quiet` takes the share of the CPU that other programs may use, and the longest wait.
    It returns how long it has waited.
    """

    def __init__(self, wait_for_quiet: Callable[[float, float], float]) -> None:
        self._wait_for_quiet = wait_for_quiet
        self._left_s = 0.0

    def plan(self, forecast: Iterable[Forecast]) -> None:
        """Add the allowance for the live runs of a plan that begins."""
        self._left_s += TIME_SHARE_MAX * live_work_s(forecast)

    def allows(self, retries: int, attempt_s: float) -> bool:
        """Return whether a run that has had `retries` may take `attempt_s` once more."""
        return retries < RETRIES_MAX and attempt_s <= self._left_s

    def wait(self, disturbed: Run, attempt_s: float) -> None:
        """Wait until a run would tolerate the machine's load, but leave time for its attempt."""
        share_max = disturbed["background_cpu_share"] / disturbed["disturbance"]
        self._left_s -= self._wait_for_quiet(share_max, min(WAIT_S_MAX, self._left_s - attempt_s))

    def spend(self, attempt_s: float) -> None:
        """Record the time of a further attempt."""
        self._left_s -= attempt_s


def repeat_reason(kept: Run) -> str:
    """Return why a run is measured again, given its least disturbed attempt so far."""
    reason = f"other programs used {kept['background_cpu_share']:.0%} of the CPU"
    if not kept["disturbance"] > 1:
        reason = "other programs disturbed its duet partner"
    elif kept["lost_quota_share"] > LOST_QUOTA_SHARE_MAX:
        reason += f", and a host lost {kept['lost_quota_share']:.0%} of its quota"
    return f"{reason}; measuring it again"
