"""Chooses the next run of a suite with a precision, until each point is as exact as asked.

Two protocols at the same point are compared. Their comparison is open while both are exact, but
their intervals overlap although their medians differ by more than asked. The next run goes to the
point that is expected to need most further runs, for its own intervals or for an open comparison.
"""

import math
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import combinations

import numpy as np
from msgspec.structs import replace

from actors.plugins.spelling import counted
from experiments.results import precision
from experiments.results.peaks import AT
from experiments.results.store import Row
from experiments.results.tables import is_valid
from experiments.runner.observer import SweepObserver
from experiments.runner.time_estimate import SweepProgress, run_s
from experiments.suite import RunSpec, Suite, repeats
from experiments.suite.run_config import RunConfig


class PointPlan:
    """The runs of one point: those that have ended, and those that are expected to follow."""

    def __init__(
        self, suite: Suite, point: RunConfig, rows: Mapping[str, Row], again: Collection[str]
    ) -> None:
        runs = repeats(suite, point)
        self.config = point
        self.run_ids = [run.run_id for run in runs]
        self._asked_share = suite.precision / 100
        self._repeats_min = min(max(suite.repeats, precision.REPEATS_MIN), len(runs))
        self._again = [run for run in runs if run.run_id in rows and run.run_id in again]
        self._waiting = [*self._again, *(run for run in runs if run.run_id not in rows)]
        self._rows = [rows[each] for each in self.run_ids if each in rows and each not in again]
        self._under_way = 0
        # A long simulation that starts last would leave other cores idle.
        self._simulation_s = run_s(point) if point.backend == "simulation" else 0.0
        self.rivals: dict[str, int] = {}
        """The protocols with which its comparison is open, with the valid repeats it needs."""
        self._judge()

    def _judge(self) -> None:
        self._valid = [row for row in self._rows if is_valid(row)]
        changes = max((row["leader_changes"] for row in self._valid), default=0)
        self._is_random = precision.is_random(self.config, changes)
        self._least = self._repeats_min if self._is_random else 1  # Else one run is enough.
        self._by_measure = {
            key: self._exactness(key, self._asked_share) for key in precision.MEASURES
        }
        self.exactness = max(self._by_measure.values())

    def _exactness(self, measure: str, asked_share: float) -> precision.Exactness:
        if self._is_random or not self._valid:
            most = len(self.run_ids)
            return precision.exactness(self._valid, measure, asked_share, self._least, most)
        return precision.exactness_without_chance(self._valid[0], measure)

    def compare(self, other: "PointPlan") -> None:
        """Make both points rivals if the comparison of their protocols is open."""
        if not (self._is_random or other._is_random):
            return
        for measure in precision.MEASURES:
            both = self._by_measure[measure], other._by_measure[measure]
            if max(both).share == math.inf:
                continue
            medians, shares = np.array([(each.median, each.share) for each in both]).T
            asked = precision.reaches_apart(medians, shares * medians, self._asked_share) / medians
            if asked.max() == math.inf:
                continue
            for point, rival, share in zip((self, other), (other, self), asked, strict=True):
                needed = point._exactness(measure, float(share)).repeats_needed
                protocol = rival.config.protocol
                point.rivals[protocol] = max(needed, point.rivals.get(protocol, 0))

    @property
    def expected(self) -> list[RunSpec]:
        """The runs that are expected to start, in order; none if more of them would not help."""
        failed = len(self._rows) - len(self._valid)
        by_measure = [each.repeats_needed for each in self._by_measure.values()]
        needed = max(*by_measure, *self.rivals.values())
        missing = needed - len(self._valid) - self._under_way
        if not self._valid:  # Others would probably fail, too.
            missing -= failed
        return self._waiting[: max(missing, len(self._again), 0)]

    def urgency(self) -> tuple[bool, int, float, list[str]]:
        """Return the key by which points are ordered: the largest goes first.

        Among equals, ids are as good as random. So a drifting machine favours no point.
        """
        has_interval = len(self._rows) + self._under_way >= self._least
        return not has_interval, len(self.expected), self._simulation_s, self.run_ids

    @property
    def progress(self) -> str:
        """How exact the point is, and how many runs it still needs."""
        left = len(self.expected) + self._under_way
        more = counted(left, "more run")
        if self.exactness.share == math.inf:
            return more if left else self.exactness.reason or "no more runs"
        if self.rivals and self.exactness.share <= self._asked_share:
            more += f" to compare with {' and '.join(self.rivals)}"
        return f"{self.exactness}, {more}" if left else f"{self.exactness}"

    @property
    def shortfall(self) -> str:
        """Why the point is less exact than asked; empty if it is exact, or if all runs failed."""
        known, after = self.exactness, counted(len(self._rows), "run")
        if known.share <= self._asked_share and self.rivals:
            others = " and ".join(self.rivals)
            return f"{known} after {after}, but intervals overlap those of {others}"
        if known.share <= self._asked_share or not known.reason:
            return ""
        if known.share == math.inf:
            return f"{known.measure} has no reliable interval, because {known.reason}"
        return f"{known} after {after}, because {known.reason}"

    def start(self) -> RunSpec:
        """Return the first of `expected`, which is under way from now on."""
        self._under_way += 1
        self._again = self._again[1:]
        return self._waiting.pop(0)

    def end(self, row: Row) -> None:
        """Take the result of a run that was under way into account."""
        self._under_way -= 1
        self._rows.append(row)
        self._judge()


class PrecisionPlan(SweepObserver):
    """The runs that a suite with a precision still needs, given the rows of those that ended.

    Of these, the runs `again` are repeated. It observes a sweep, and changes what `progress`
    expects with each result.
    """

    def __init__(self, suite: Suite, rows: Mapping[str, Row], again: Collection[str] = ()) -> None:
        points = [PointPlan(suite, point, rows, again) for point in suite.points()]
        self._points = {run_id: point for point in points for run_id in point.run_ids}
        self._compared: dict[RunConfig, list[PointPlan]] = defaultdict(list)
        for point in dict.fromkeys(self._points.values()):
            self._compared[_without_protocol(point.config)].append(point)
        for each in self._compared.values():
            _compare(each)
        self.progress: tuple[SweepProgress, ...] = ()

    def point_of(self, run: RunSpec) -> PointPlan:
        """Return the plan of the point that a run belongs to."""
        return self._points[run.run_id]

    @property
    def expected(self) -> list[RunSpec]:
        """The runs that are expected to start."""
        points = dict.fromkeys(self._points.values())
        return [run for point in points for run in point.expected]

    def parts(self, runs: Iterable[RunSpec]) -> Iterator[Iterator[RunSpec]]:
        """Yield runs to carry out one part after the other.

        They are of the points of `runs`, and of those that these are compared with. A part ends if
        none but its last runs could ask for more.
        """
        groups = dict.fromkeys(_without_protocol(self.point_of(run).config) for run in runs)
        points = [point for group in groups for point in self._compared[group]]
        while any(point.expected for point in points):
            yield self._choose(points)

    def _choose(self, points: Sequence[PointPlan]) -> Iterator[RunSpec]:
        while candidates := [point for point in points if point.expected]:
            yield max(candidates, key=PointPlan.urgency).start()

    def finished(self, run: RunSpec, row: Row) -> None:
        """Expect more runs of the points that `run` tells about, or fewer."""
        point = self.point_of(run)
        points = self._compared[_without_protocol(point.config)]
        before = [each.expected for each in points]
        point.end(row)
        _compare(points)
        for earlier, each in zip(before, points, strict=True):
            more, fewer = each.expected[len(earlier) :], earlier[len(each.expected) :]
            for progress in self.progress:
                progress.expect(more, instead_of=fewer)


def _without_protocol(point: RunConfig) -> RunConfig:
    """Return what the points of several protocols have in common if they are compared."""
    if point.peak_role == AT:
        point = replace(point, **{key: getattr(RunConfig(), key) for key in point.tuned.split()})
    return replace(point, protocol="", own_files="", run_length="fixed")


def _compare(points: Sequence[PointPlan]) -> None:
    """Find the open comparisons between points that differ in their protocols alone."""
    for point in points:
        point.rivals = {}
    for one, other in combinations(points, 2):
        one.compare(other)
