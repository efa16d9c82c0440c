"""Chooses the next run of a suite that asks for a precision, until each point is exact enough.

A point is *exact* when each measure's confidence interval is within the precision of its median.

An exact point still needs more runs while its comparison with another protocol is inconclusive:
their intervals overlap, although their medians differ by more than the precision. The two points
are *rivals*. The next run goes to the point that is expected to need the most further runs.

The measures are the throughput and the p99 latency.

`PointPlan` keeps the runs of one point. `PrecisionPlan` hands out the runs of all points.
"""

import math
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from functools import cached_property
from itertools import combinations

import numpy as np
from msgspec.structs import replace

from actors.notation.formatting import counted
from experiments.analysis.estimates import precision
from experiments.runner.plan import Forecast, Plan
from experiments.runner.planning.simulation_cost import run_s
from experiments.schema.peak_roles import AT, RATE
from experiments.schema.rows import Run
from experiments.schema.validity import is_valid_run
from experiments.suite import RunSpec, Suite, repeats
from experiments.suite.randomness import is_random
from experiments.suite.run_config import RunConfig


class PointPlan:
    """The runs of one point: those that have ended, and those that are expected to follow.

    `rows` are the stored results by run_id. The runs whose ids are in `again` are executed again.
    """

    def __init__(
        self, suite: Suite, point: RunConfig, rows: Mapping[str, Run], again: Collection[str]
    ) -> None:
        runs = repeats(suite, point)
        self.config = point
        self.run_ids = [run.run_id for run in runs]
        self._asked_share = suite.precision / 100
        """How far an interval may reach from its median, as a share of the median."""
        self._repeats_min = min(max(suite.repeats_min, precision.REPEATS_MIN), len(runs))
        self._runs_to_redo = [run for run in runs if run.run_id in rows and run.run_id in again]
        self._waiting = [*self._runs_to_redo, *(run for run in runs if run.run_id not in rows)]
        kept_ids = [run_id for run_id in self.run_ids if run_id in rows and run_id not in again]
        self._rows = [rows[run_id] for run_id in kept_ids]
        self._under_way = 0  # The number of runs that have started and not ended.
        self.rivals: dict[str, int] = {}
        """For each rival's protocol: how many valid repeats should separate the intervals."""
        self._update_exactness()

    @cached_property
    def _simulation_s(self) -> float:
        """The expected time of a run. It needs a user's protocol, which readers do not import."""
        return run_s(self.config) if self.config.backend == "simulation" else 0.0

    def _update_exactness(self) -> None:
        """Compute from the rows how exact each measure is, and which is the least exact."""
        self._valid_rows = [row for row in self._rows if is_valid_run(row)]
        leader_changes = max((row["leader_changes"] for row in self._valid_rows), default=0)
        self._is_random = is_random(self.config, leader_changes)
        # If all repeats have the same result, one is enough.
        self._fewest_runs = self._repeats_min if self._is_random else 1
        self._exactness_by_measure = {
            measure: self._exactness(measure, self._asked_share) for measure in precision.MEASURES
        }
        # These are tuples that begin with the width of the interval, so the widest is the largest.
        self.exactness = max(self._exactness_by_measure.values())

    def _exactness(self, measure: str, asked_share: float) -> precision.Exactness:
        """Return a measure's interval, and the repeats that would shrink it to `asked_share`."""
        if self._is_random or not self._valid_rows:
            repeats_max = len(self.run_ids)
            return precision.exactness(
                self._valid_rows, measure, asked_share, self._fewest_runs, repeats_max
            )
        return precision.exactness_without_chance(self._valid_rows[0], measure)

    def compare(self, other: PointPlan) -> None:
        """Make both points rivals if their comparison is inconclusive in any measure."""
        if not (self._is_random or other._is_random):
            return  # Further repeats would change neither result.
        for measure in precision.MEASURES:
            our_interval = self._exactness_by_measure[measure]
            their_interval = other._exactness_by_measure[measure]
            if math.inf in (our_interval.share, their_interval.share):  # One has no interval yet.
                continue
            medians = np.array([our_interval.median, their_interval.median])
            half_widths = np.array([our_interval.share, their_interval.share]) * medians
            # How wide each interval may be without overlapping the other.
            disjoint_half_widths = precision.reaches_apart(medians, half_widths, self._asked_share)
            our_share, their_share = disjoint_half_widths / medians
            if math.inf in (our_share, their_share):  # Not yet exact, tied, or clearly apart.
                continue
            self._add_rival(other, measure, float(our_share))
            other._add_rival(self, measure, float(their_share))

    def _add_rival(self, rival: PointPlan, measure: str, share: float) -> None:
        """Plan the repeats that shrink the interval of a measure to this share of its median."""
        needed = self._exactness(measure, share).repeats_needed
        protocol = rival.config.protocol
        self.rivals[protocol] = max(needed, self.rivals.get(protocol, 0))

    @property
    def expected(self) -> list[RunSpec]:
        """The runs that are expected to start, in order; none if more of them would not help."""
        failed = len(self._rows) - len(self._valid_rows)
        needed_by_measure = [
            exactness.repeats_needed for exactness in self._exactness_by_measure.values()
        ]
        needed = max(*needed_by_measure, *self.rivals.values())
        missing = needed - len(self._valid_rows) - self._under_way
        if not self._valid_rows:  # Do not replace failed runs, since more would probably fail too.
            missing -= failed
        return self._waiting[: max(missing, len(self._runs_to_redo), 0)]

    def urgency(self) -> tuple[bool, int, float, list[str]]:
        """Return the key by which points are ordered: the largest goes first.

        First come points without an interval, then those that need most runs. Then come long
        simulations, which would leave other cores idle if they started last. The ids break ties as
        if at random, so that a drifting machine favours no point.
        """
        has_interval = len(self._rows) + self._under_way >= self._fewest_runs
        return not has_interval, len(self.expected), self._simulation_s, self.run_ids

    @property
    def progress(self) -> str:
        """How exact the point is, and how many runs it still needs."""
        runs_left = len(self.expected) + self._under_way
        runs_left_text = counted(runs_left, "more run")
        if self.exactness.share == math.inf:
            if runs_left:
                return runs_left_text
            return self.exactness.reason or "no more runs"
        if self.rivals and self.exactness.share <= self._asked_share:
            runs_left_text += f" to compare with {' and '.join(self.rivals)}"
        return f"{self.exactness}, {runs_left_text}" if runs_left else f"{self.exactness}"

    @property
    def shortfall(self) -> str:
        """Why the point is less exact than asked; empty if it is exact, or if all runs failed."""
        exactness = self.exactness
        runs = counted(len(self._rows), "run")
        if exactness.share <= self._asked_share and self.rivals:
            rival_protocols = " and ".join(self.rivals)
            return f"{exactness} after {runs}, but its interval overlaps with {rival_protocols}"
        if exactness.share <= self._asked_share or not exactness.reason:
            return ""
        if exactness.share == math.inf:
            return f"{exactness.measure} has no reliable interval, because {exactness.reason}"
        return f"{exactness} after {runs}, because {exactness.reason}"

    def start(self) -> RunSpec:
        """Return the first of `expected`, which is under way from now on."""
        self._under_way += 1
        self._runs_to_redo = self._runs_to_redo[1:]
        return self._waiting.pop(0)

    def end(self, row: Run) -> None:
        """Record the result of a run that was under way."""
        self._under_way -= 1
        self._rows.append(row)
        self._update_exactness()


class PrecisionPlan(Plan):
    """The runs that a suite with a precision still needs, given the `rows` of those that ended.

    The runs whose ids are in `again` are executed again.
    """

    def __init__(self, suite: Suite, rows: Mapping[str, Run], again: Collection[str] = ()) -> None:
        self.suite = suite
        points = [PointPlan(suite, point, rows, again) for point in suite.points()]
        self._point_by_run_id = {run_id: point for point in points for run_id in point.run_ids}
        self._comparable_points: dict[RunConfig, list[PointPlan]] = defaultdict(list)
        self._points = list(dict.fromkeys(self._point_by_run_id.values()))
        for point in self._points:
            self._comparable_points[_without_protocol(point.config)].append(point)
        for compared in self._comparable_points.values():
            _update_rivals(compared)
        self._active: dict[str, RunSpec] = {}

    def point_of(self, run: RunSpec) -> PointPlan:
        """Return the plan of the point that a run belongs to."""
        return self._point_by_run_id[run.run_id]

    def ready(self) -> list[RunSpec]:
        """Return the runs that are expected to be enough."""
        return [run for point in self._points for run in point.expected]

    def ask(self, backends: Collection[str]) -> RunSpec | None:
        """Hand out a repeat of the most urgent point."""
        points = [point for point in self._points if point.config.backend in backends]
        if not (candidates := [point for point in points if point.expected]):
            return None
        run = max(candidates, key=PointPlan.urgency).start()
        self._active[run.run_id] = run
        return run

    def tell(self, run: RunSpec, row: Run) -> None:
        """Update how many repeats the run's point and its rivals need."""
        point = self.point_of(self._active.pop(run.run_id))
        point.end(row)
        _update_rivals(self._comparable_points[_without_protocol(point.config)])

    def forecast(self) -> list[Forecast]:
        """Return the repeats that the current intervals call for."""
        return [Forecast(run, may_grow=True) for run in (*self._active.values(), *self.ready())]

    def remark(self, run: RunSpec, /) -> str:
        """Return how exact the run's point is, and how many runs it still needs."""
        return self.point_of(run).progress


def _without_protocol(point: RunConfig) -> RunConfig:
    """Return the settings that points must share for their protocols to be compared."""
    if point.peak_role in (AT, RATE):
        # A peak search has chosen the `tuned` settings for each protocol. Reset
        # them, so that all protocols are compared at their peaks, and at equal rates.
        defaults = {key: getattr(RunConfig(), key) for key in point.tuned.split()}
        point = replace(point, **defaults)
    return replace(point, protocol="", own_files="", run_length="fixed")


def _update_rivals(points: Sequence[PointPlan]) -> None:
    """Find the inconclusive comparisons between points that differ only in protocol."""
    for point in points:
        point.rivals = {}
    for one, other in combinations(points, 2):
        one.compare(other)
