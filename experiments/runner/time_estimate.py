"""Tracks the progress of a sweep, and estimates the remaining time.

The estimate uses the configurations of the runs, and the durations of finished runs. An update
takes the same time however many runs are left.
"""

import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from actors.runtime.cores import available_cores
from experiments.runner import simulation_cost
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig

OVERHEAD_S = 4.0
"""Assumed time that a run on Ray takes beyond its load, until one has finished."""

START_S = 1.5
"""Assumed time until the first simulated run begins."""

SIMULATED_S_MIN = simulation_cost.FIXED_S
"""Assumed time of the shortest simulated run."""


def expected_s(runs: Sequence[RunSpec], at_once: int | None = None) -> float:
    """Return the time in seconds that `runs` take in all.

    At most `at_once` simulated runs run at the same time, by default one on each core.
    """
    return SweepProgress(runs, lambda: 0.0, at_once or available_cores()).remaining_s()


class SweepProgress:
    """Tracks the runs of a sweep, and estimates the time that is left, better after each run."""

    def __init__(
        self,
        runs: Sequence[RunSpec],
        clock_s: Callable[[], float] = time.monotonic,
        at_once: int = 1,
    ) -> None:
        self.runs = len(runs)
        self.under_way: dict[str, RunSpec] = {}  # By run_id, in the order in which they started.
        self._clock_s = clock_s
        self._at_once = at_once
        self._left: dict[str, RunSpec] = {}
        self._live, self._simulated = _Runs(), _Runs()
        for run in runs:
            self._add(run)
        self._update_estimate()

    @property
    def ended(self) -> int:
        """The number of runs that have ended."""
        return self.runs - len(self._left)

    def started(self, run: RunSpec) -> None:
        """Take into account that `run` has started, perhaps again and with more dilation."""
        self._remove(run)
        self._add(run)
        self.under_way[run.run_id] = run
        self._at_once = max(self._at_once, len(self.under_way))
        self._update_estimate()

    def expect(self, more: Iterable[RunSpec], instead_of: Iterable[RunSpec]) -> None:
        """Expect other runs than before, since results have changed how many are needed."""
        for run in more:
            self.runs += 1
            self._add(run)
        for run in instead_of:
            self.runs -= 1
            self._remove(run)
        self._update_estimate()

    def repeated(self, run: RunSpec, reason: str) -> None:
        """Take into account that `run` starts again."""

    def finished(self, run: RunSpec, row: dict[str, Any]) -> None:
        """Take into account that `run` has ended, with this row of the results."""
        del self.under_way[run.run_id]
        self._remove(run)
        runs = self._runs_like(run)
        runs.ended += 1
        runs.ended_expected_s += run_s(run.config)
        runs.ended_s += row["wall_s"]
        self._update_estimate()

    def remaining_s(self) -> float:
        """Return the time from now to the expected end, in seconds; never below 0."""
        return max(0.0, self._ends_at_s - self._clock_s())

    def _add(self, run: RunSpec) -> None:
        self._left[run.run_id] = run
        runs = self._runs_like(run)
        runs.left += 1
        runs.left_expected_s += run_s(run.config)

    def _remove(self, run: RunSpec) -> None:
        runs, before = self._runs_like(run), self._left.pop(run.run_id)
        runs.left -= 1
        runs.left_expected_s -= run_s(before.config)

    def _runs_like(self, run: RunSpec) -> "_Runs":
        return self._simulated if run.config.backend == "simulation" else self._live

    def _update_estimate(self) -> None:
        live, simulated = self._live, self._simulated
        overhead_s = OVERHEAD_S
        if live.ended:
            overhead_s = max(0.0, live.ended_s - live.ended_expected_s) / live.ended
        live_s = live.left_expected_s + live.left * overhead_s
        simulated_s = simulated.left_expected_s
        if simulated.ended:
            simulated_s *= simulated.ended_s / simulated.ended_expected_s
        # Even in parallel, a run takes its own time.
        simulated_s /= max(1, min(self._at_once, simulated.left))
        if simulated.left and not simulated.ended:  # All processes start at the same time.
            simulated_s += START_S
        self._ends_at_s = self._clock_s() + live_s + simulated_s


@dataclass
class _Runs:
    """The runs on Ray or in virtual time: how many there are, and their times in all."""

    left: int = 0
    left_expected_s: float = 0.0
    ended: int = 0
    ended_expected_s: float = 0.0
    ended_s: float = 0.0


def run_s(config: RunConfig) -> float:
    """Return the load time of a run on Ray, or the time that it takes to simulate a run."""
    if config.backend != "simulation":
        return config.load_s * config.dilation
    return simulation_cost.cpu_s(config)


def format_duration(seconds: float) -> str:
    """Format a time as 1 h 05 min, 3 min 20 s or 45 s."""
    whole = round(seconds)
    if whole >= 3600:
        return f"{whole // 3600} h {whole % 3600 // 60:02} min"
    if whole >= 60:
        return f"{whole // 60} min {whole % 60:02} s"
    return f"{whole} s"
