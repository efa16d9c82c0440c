"""Tracks the progress of a sweep, and estimates the remaining time.

The settings of a run give a first guess of its time. What runs really take corrects that guess for
all runs of their kind, and a simulation that is under way does so by its pace. An update takes the
same time however many runs are left.
"""

import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from actors.runtime.cores import available_cores
from experiments.runner import simulation_cost
from experiments.runner.observer import SweepObserver
from experiments.suite import RunSpec, Suite
from experiments.suite.run_config import RunConfig

OVERHEAD_S = 0.5
"""Assumed time that a run on Ray takes beyond its load, until two have finished."""

RAY_START_S = 7.0
"""Assumed time to start Ray and the actors of the first run."""

START_S = 1.5
"""Assumed time until the first simulated run begins."""

AFTER_FIRST_TRIAL, AFTER_LATER_TRIAL = 0.5, 3.0
"""The work that a search still needs after a trial, in multiples of that trial.

Most first guesses reach the peak. Other searches go on with more load until they gain nothing.
"""

Kind = tuple[str, str, int]
"""The protocol, case and groups of simulated runs. The first guess errs alike for all of them."""


class Corrections:
    """By which factors simulated runs have taken longer than their first guess."""

    def __init__(self) -> None:
        self._guessed_s: defaultdict[Kind | None, float] = defaultdict(float)
        self._taken_s: defaultdict[Kind | None, float] = defaultdict(float)

    def add(self, kind: Kind, guessed_s: float, taken_s: float) -> None:
        """Take into account a run, or a part of one."""
        for each in (kind, None):  # None stands for all kinds.
            self._guessed_s[each] += guessed_s
            self._taken_s[each] += taken_s

    def factor(self, kind: Kind) -> float:
        """Return the factor of a kind; that of all runs if none of this kind has begun."""
        known = kind if self._guessed_s.get(kind) else None
        return self._taken_s[known] / self._guessed_s[known] if self._guessed_s[known] else 1.0


def expected_s(runs: Sequence[RunSpec], at_once: int | None = None) -> float:
    """Return the time in seconds that `runs` take in all.

    At most `at_once` simulated runs run at the same time, by default one on each core.
    """
    return SweepProgress(runs, lambda: 0.0, at_once or available_cores()).remaining_s()


@dataclass
class _Left:
    """A run that has not ended."""

    run: RunSpec
    guessed_s: float
    runs: float
    """How many runs like it it stands for: further ones follow a trial."""
    done_share: float = 0.0
    reported_at_s: float | None = None


class SweepProgress(SweepObserver):
    """Tracks the runs of a sweep, and estimates the time that is left, better with each report.

    With their `suite`, the time includes what follows on the trials of searches for peaks. A later
    sweep can begin with the `corrections` of an earlier one.
    """

    def __init__(
        self,
        runs: Sequence[RunSpec],
        clock_s: Callable[[], float] = time.monotonic,
        at_once: int = 1,
        *,
        suite: Suite | None = None,
        corrections: Corrections | None = None,
    ) -> None:
        self.runs = len(runs)
        self.under_way: dict[str, RunSpec] = {}  # By run_id, in the order in which they started.
        self._clock_s = clock_s
        self._at_once = at_once
        self._runs_at_peak = suite.repeats * (1 + suite.loads_below_peak) if suite else 0
        self._corrections = corrections or Corrections()
        self._left: dict[str, _Left] = {}
        self._live_runs = self._live_s = 0.0
        self._simulated_s: defaultdict[Kind, float] = defaultdict(float)
        """The first guesses of all that is left, by kind."""
        self._simulated_runs = 0
        self._has_simulated = False
        self._live_ended, self._overheads_s = 0, 0.0
        for run in runs:
            self._add(run, AFTER_FIRST_TRIAL)
        self._update_estimate()

    @property
    def ended(self) -> int:
        """The number of runs that have ended."""
        return self.runs - len(self._left)

    def started(self, run: RunSpec) -> None:
        """Take into account that `run` has started, perhaps again and with more dilation."""
        left = self._left[run.run_id]
        self._count(left, -1)
        left.run, left.guessed_s = run, run_s(run.config)
        self._count(left, 1)
        self.under_way[run.run_id] = run
        self._at_once = max(self._at_once, len(self.under_way))
        self._update_estimate()

    def advanced(self, run: RunSpec, simulated_s: float) -> None:
        """Learn the pace of `run` from the time since its last report."""
        left, now_s = self._left[run.run_id], self._clock_s()
        # A run may need longer than expected to become steady, or to answer its last requests.
        share = simulated_s / max(simulation_cost.virtual_s(run.config), 1.1 * simulated_s)
        guessed_s = (share - left.done_share) * left.guessed_s
        if left.reported_at_s is not None:  # Before the first, its process may have been starting.
            self._corrections.add(_kind(run), guessed_s, now_s - left.reported_at_s)
        self._simulated_s[_kind(run)] -= guessed_s
        left.done_share, left.reported_at_s, self._has_simulated = share, now_s, True
        self._update_estimate()

    def expect(self, more: Iterable[RunSpec], instead_of: Iterable[RunSpec]) -> None:
        """Expect other runs than before, since results have changed how many are needed."""
        for run in more:
            self.runs += 1
            self._add(run, AFTER_LATER_TRIAL)
        for run in instead_of:
            self.runs -= 1
            self._count(self._left.pop(run.run_id), -1)
        self._update_estimate()

    def expect_later(self, runs: Iterable[RunSpec]) -> None:
        """Add the time of runs that a later sweep will carry out."""
        for run in runs:
            self._count(_Left(run, run_s(run.config), runs=1), 1)
        self._update_estimate()

    def finished(self, run: RunSpec, row: dict[str, Any]) -> None:
        """Take into account that `run` has ended, with this row of the results."""
        del self.under_way[run.run_id]
        self._count(left := self._left.pop(run.run_id), -1)
        if run.config.backend == "simulation":
            self._has_simulated = True
            self._corrections.add(_kind(run), left.guessed_s, row["wall_s"])
        else:
            if self._live_ended:  # The first run has started the actors.
                self._overheads_s += max(0.0, row["wall_s"] - left.guessed_s)
            self._live_ended += 1
        self._update_estimate()

    def remaining_s(self) -> float:
        """Return the time from now to the expected end, in seconds; never below 0."""
        return max(0.0, self._ends_at_s - self._clock_s())

    def _add(self, run: RunSpec, further_trials: float) -> None:
        left = self._left[run.run_id] = _Left(run, run_s(run.config), runs=1)
        if run.config.peak_role == "trial" and self._runs_at_peak:
            is_copied = run.config.backend == "simulation"  # The trial serves as the first repeat.
            left.runs += further_trials + self._runs_at_peak - is_copied
        self._count(left, 1)

    def _count(self, left: _Left, sign: int) -> None:
        """Add a run to the totals of what is left, or subtract it."""
        if left.run.config.backend == "simulation":
            self._simulated_runs += sign
            guessed_s = (left.runs - left.done_share) * left.guessed_s
            self._simulated_s[_kind(left.run)] += sign * guessed_s
        else:
            self._live_runs += sign * left.runs
            self._live_s += sign * left.runs * left.guessed_s

    def _update_estimate(self) -> None:
        self._ends_at_s = self._clock_s() + self._time_on_ray_s() + self._time_to_simulate_s()

    def _time_on_ray_s(self) -> float:
        measured = self._live_ended - 1
        overhead_s = self._overheads_s / measured if measured > 0 else OVERHEAD_S
        start_s = RAY_START_S if self._live_runs and not self._live_ended else 0.0
        return start_s + self._live_s + self._live_runs * overhead_s

    def _time_to_simulate_s(self) -> float:
        if not self._simulated_runs:
            return 0.0
        factor = self._corrections.factor
        work_s = sum(factor(kind) * guessed_s for kind, guessed_s in self._simulated_s.items())
        # Even in parallel, a run takes its own time. All processes start at the same time.
        work_s /= min(self._at_once, self._simulated_runs)
        return work_s + (0.0 if self._has_simulated else START_S)


def _kind(run: RunSpec) -> Kind:
    return run.config.protocol, run.config.case, run.config.group_count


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
