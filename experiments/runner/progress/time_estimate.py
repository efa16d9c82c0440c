"""Counts the runs of a plan's forecast, and estimates the remaining time from the observed pace.

The settings of a run give its *nominal time* (`run_s`). `Pace` compares that with what runs of the
same `RunKind` really take. A simulation reports its progress, so it sets the pace even before it
ends. `SweepProgress` sums the nominal times per kind, so an update costs the same however many runs
are left. No result depends on the pace.

In the simulator, several runs share the cores. On Ray, a run takes place in real time.
"""

import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple, Self

from actors.notation.formatting import counted, format_duration
from actors.runtime.cores import available_cores
from experiments.runner.observer import SweepObserver
from experiments.runner.plan import Forecast
from experiments.runner.planning import simulation_cost
from experiments.runner.planning.simulation_cost import run_s
from experiments.runner.progress.machine_pace import slowness
from experiments.schema.rows import Run
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig

OVERHEAD_S = 0.5
"""Assumed time that a run on Ray takes before and after its clients run, once Ray is up."""

FURTHER_HOST_S = 0.5
"""What each host beyond three adds to `OVERHEAD_S`, mostly by the start of its actors."""

RAY_START_S = 7.0
"""Assumed time to start Ray and the actors of the first run."""

START_S = 1.5
"""Assumed time until the first simulated run begins."""

SIMULATION_FACTOR = 1.5
"""The slowdown of a simulation within a sweep: cores share caches, and bottleneck pilots follow."""


class RunKind(NamedTuple):
    """A class of runs whose times differ from their nominal time by about the same factor.

    With only `is_simulated` given, it stands for all runs of that backend.
    """

    is_simulated: bool
    protocol: str = ""
    case: str = ""
    """The name that the suite gives to the settings of these runs."""
    groups: int = 0
    """The setting for the number of consensus groups (shards)."""


class Pace:
    """The observed time of runs, as a multiple of their nominal time.

    Until a backend has been timed, its pace is assumed. Simulations and process starts are
    `slowness` times as slow as on the reference machine.
    """

    def __init__(self, slowness: float = 1.0) -> None:
        self.slowness = slowness
        self._assumed = {False: 1.0, True: SIMULATION_FACTOR * slowness}
        self._nominal_s: defaultdict[RunKind, float] = defaultdict(float)
        self._taken_s: defaultdict[RunKind, float] = defaultdict(float)

    def add(self, kind: RunKind, nominal_s: float, taken_s: float) -> None:
        """Record the time of a run, or of a part of one."""
        whole_backend = RunKind(kind.is_simulated)
        for key in (kind, whole_backend):
            self._nominal_s[key] += nominal_s
            self._taken_s[key] += taken_s

    def factor(self, kind: RunKind) -> float:
        """Return a kind's factor, or its backend's if no run of this kind has begun."""
        measured_kind = kind if self._nominal_s.get(kind) else RunKind(kind.is_simulated)
        if not self._nominal_s[measured_kind]:
            return self._assumed[kind.is_simulated]
        return self._taken_s[measured_kind] / self._nominal_s[measured_kind]


def expected_s(runs: Sequence[RunSpec], at_once: int | None = None) -> float:
    """Return the total time of `runs`. By default, each core runs one simulation at a time."""
    return still_progress(map(Forecast, runs), at_once).remaining_s()


def live_work_s(forecast: Iterable[Forecast]) -> float:
    """Return the nominal time of the runs in real time, without the start of Ray."""
    live = (entry for entry in forecast if entry.run.config.backend != "simulation")
    return sum(_PendingRun.expected(entry).left_s for entry in live)


def still_progress(forecast: Iterable[Forecast], at_once: int | None = None) -> SweepProgress:
    """Return a `SweepProgress` for this machine with a frozen clock, so no time elapses."""
    at_once = at_once or available_cores()
    progress = SweepProgress(lambda: 0.0, at_once, Pace(slowness()))
    progress.expect(forecast)
    return progress


@dataclass
class _PendingRun:
    """A run that has not ended."""

    kind: RunKind
    nominal_s: float
    """Its nominal time."""
    weight: float = 1.0
    """The multiple of `nominal_s` that is expected: less in a duet, and more for a trial."""
    done_share: float = 0.0
    """The share of the run that is simulated already."""
    started_at_s: float | None = None
    wasted_s: float = 0.0
    """The time of its discarded attempts."""
    reported_at_s: float | None = None

    @classmethod
    def of(cls, config: RunConfig) -> Self:
        """Return a run that has not started."""
        kind = RunKind(config.backend == "simulation", config.protocol, config.case, config.groups)
        if kind.is_simulated:
            return cls(kind, run_s(config))
        return cls(kind, run_s(config) + OVERHEAD_S + FURTHER_HOST_S * max(0, config.replicas - 3))

    @classmethod
    def expected(cls, entry: Forecast) -> Self:
        """Return a run that has not started, with its weight."""
        pending = cls.of(entry.run.config)
        pending.weigh(entry)
        return pending

    def weigh(self, entry: Forecast) -> None:
        """Set the `weight` to what a plan expects."""
        self.weight = entry.runs + entry.likely_runs
        if entry.run.config.pairing == "duet" and not self.kind.is_simulated:
            self.weight /= 2

    @property
    def left_s(self) -> float:
        """The nominal time of its remaining work."""
        return (self.weight - self.done_share) * self.nominal_s


@dataclass
class _BackendState:
    """What is known about the simulator, or about Ray."""

    start_s: float
    """The assumed time until its processes are up."""
    has_started: bool = False
    pending_runs: int = 0


class SweepProgress(SweepObserver):
    """Tracks the runs of a sweep, and estimates the time that is left, better with each report."""

    def __init__(
        self,
        clock_s: Callable[[], float] = time.monotonic,
        at_once: int = 1,
        pace: Pace | None = None,
    ) -> None:
        self.runs = 0
        """The number of runs that have ended or are expected."""
        self.may_grow = False
        self._may_shrink = False
        self.ended = 0
        self._earlier = 0
        """How many of the `ended` runs are those of earlier commands."""
        self.under_way: dict[str, RunSpec] = {}  # By run_id, in the order in which they started.
        self.clock_s = clock_s
        self._at_once = at_once
        self._pace = pace or Pace()
        self._pending: dict[str, _PendingRun] = {}
        self._left_s: defaultdict[RunKind, float] = defaultdict(float)
        """The sum of the nominal times of all work that is left, by kind."""
        self._simulator = _BackendState(self._pace.slowness * START_S)
        self._ray = _BackendState(self._pace.slowness * RAY_START_S)
        self._update_estimate()

    def expect(self, forecast: Iterable[Forecast]) -> None:
        """Replace the remaining work. Ended runs still count, and so does the measured pace."""
        forecast = list(forecast)
        self.runs = self.ended + sum(entry.runs for entry in forecast)
        self.may_grow = any(entry.may_grow for entry in forecast)
        self._may_shrink = any(entry.may_be_stored for entry in forecast)
        expected_ids = {entry.run.run_id for entry in forecast}
        for withdrawn_id in self._pending.keys() - expected_ids - self.under_way.keys():
            del self._pending[withdrawn_id]
        self._left_s.clear()
        self._simulator.pending_runs = self._ray.pending_runs = 0
        for entry in forecast:
            run = entry.run
            if run.run_id not in self._pending:
                self._pending[run.run_id] = _PendingRun.of(run.config)
            pending = self._pending[run.run_id]
            pending.weigh(entry)
            self._change_totals(pending, 1)
        self._update_estimate()

    def started(self, run: RunSpec) -> None:
        """Record that `run` has started, perhaps as a retry."""
        pending = self._pending[run.run_id]
        now_s = self.clock_s()
        if pending.started_at_s is None:
            pending.started_at_s = now_s
        pending.wasted_s = now_s - pending.started_at_s
        self.under_way[run.run_id] = run
        self._at_once = max(self._at_once, len(self.under_way))
        self._update_estimate()

    def advanced(self, run: RunSpec, simulated_s: float) -> None:
        """Learn the pace of `run` from the time since its last report."""
        pending = self._pending[run.run_id]
        now_s = self.clock_s()
        # A run may need longer than expected to become steady, or to answer its last requests.
        # So at least a tenth of what it has simulated is assumed to be left.
        total_virtual_s = max(simulation_cost.virtual_s(run.config), 1.1 * simulated_s)
        share = simulated_s / total_virtual_s
        # The nominal time for the part of the run since its last report.
        nominal_s = (share - pending.done_share) * pending.nominal_s
        # The time until the first report is not used, since it may include the start of a process.
        if pending.reported_at_s is not None:
            self._pace.add(pending.kind, nominal_s, now_s - pending.reported_at_s)
        self._left_s[pending.kind] -= nominal_s
        pending.done_share = share
        pending.reported_at_s = now_s
        self._simulator.has_started = True
        self._update_estimate()

    def finished(self, run: RunSpec, row: Run) -> None:
        """Record that `run` has ended with this result row."""
        del self.under_way[run.run_id]
        pending = self._pending.pop(run.run_id)
        self._change_totals(pending, -1)
        self._count(run)
        # The time of the first run on Ray is not used, since it includes the start of the actors.
        if pending.kind.is_simulated or self._ray.has_started:
            self._pace.add(pending.kind, pending.nominal_s, pending.wasted_s + row["wall_s"])
        self._backend_of(pending.kind).has_started = True
        self._update_estimate()

    def remaining_s(self) -> float:
        """Return the time from now to the expected end, in seconds; never below 0."""
        return max(0.0, self._ends_at_s - self.clock_s())

    @property
    def summary(self) -> str:
        """This command's run count and remaining time, such as "8 runs or more, about 20 s"."""
        runs = counted(self.runs - self._earlier, "run")
        if self._may_shrink:
            runs = f"roughly {runs}" if self.may_grow else f"at most {runs}"
        elif self.may_grow:
            runs += " or more"
        return f"{runs}, about {format_duration(self.remaining_s())}"

    def _count(self, _run: RunSpec, /) -> None:
        self.ended += 1

    def _backend_of(self, kind: RunKind) -> _BackendState:
        return self._simulator if kind.is_simulated else self._ray

    def _change_totals(self, pending: _PendingRun, sign: int) -> None:
        """Add a run to the totals of what is left (sign 1), or subtract it (sign -1)."""
        self._backend_of(pending.kind).pending_runs += sign
        self._left_s[pending.kind] += sign * pending.left_s

    def _update_estimate(self) -> None:
        left_s = self._backend_remaining_s(self._simulator) + self._backend_remaining_s(self._ray)
        self._ends_at_s = self.clock_s() + left_s

    def _backend_remaining_s(self, backend: _BackendState) -> float:
        """Return the time that the pending runs of a backend still take."""
        if not backend.pending_runs:
            return 0.0
        factor = self._pace.factor
        kinds = [kind for kind in self._left_s if self._backend_of(kind) is backend]
        work_s = sum(factor(kind) * self._left_s[kind] for kind in kinds)
        if backend is self._simulator:
            # The work is spread over the cores, but cannot end before the longest running run.
            running = [self._pending[run_id] for run_id in self.under_way]
            longest_s = max((factor(run.kind) * run.left_s for run in running), default=0.0)
            work_s = max(work_s / min(self._at_once, backend.pending_runs), longest_s)
        return work_s if backend.has_started else work_s + backend.start_s
