"""Compares a sweep with a baseline, as one sweep that also varies the folder.

Points match by the rule of `paxoscope compare`. Unmatched points stay in the figures and the table,
without a ratio. Each sweep keeps its own p99 limit, because only that one was searched.
"""

import os
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import NamedTuple, Self

import pandas as pd

from experiments.analysis import regressions
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import Baseline, SweepContext
from experiments.analysis.variation import LOADS, PROTOCOL, swept_settings
from experiments.analysis.warnings.result_checks import check_comparable
from experiments.analysis.warnings.rules import MIXED_FRAMES
from experiments.errors import InputError
from experiments.schema.peak_roles import as_asked
from experiments.schema.points import FOLDER, POINT, varying
from experiments.schema.suite_order import SuiteOrder
from experiments.schema.validity import is_valid
from experiments.storage.joined_runs import BASELINE_PATH, with_baseline_ids


class Side(NamedTuple):
    """One of two compared sweeps, and its value in the column `folder`."""

    name: str
    sweep: Sweep


@dataclass(frozen=True)
class SweepPair:
    """Two sweeps with different names."""

    baseline: Side
    current: Side

    @classmethod
    def of(cls, baseline: Sweep, current: Sweep) -> Self:
        """Pair two sweeps, named by the parts in which their folders' paths differ."""
        paths = [Path(os.path.abspath(sweep.folder or "")) for sweep in (baseline, current)]
        if paths[0] == paths[1]:
            return cls(Side("A", baseline), Side("B", current))
        names = [path.name for path in paths]
        if names[0] == names[1]:
            names = [path.relative_to(os.path.commonpath(paths)).as_posix() for path in paths]
        return cls(Side(names[0], baseline), Side(names[1], current))

    @property
    def titles(self) -> dict[str, str]:
        """What readers see for each name, the baseline first: its title, if the titles differ."""
        titles = {name: sweep.description[0] for name, sweep in (self.baseline, self.current)}
        before, after = titles.values()
        return titles if before != after else {name: name for name in titles}

    @property
    def is_comparable(self) -> bool:
        """Whether some point has valid runs in both sweeps, under the same latency bound."""
        return not self.obstacle

    @property
    def sweeps_to_judge(self) -> tuple[Sweep, Sweep]:
        """The sides for `paxoscope compare`: whole, unless earlier runs hide the change under test.

        They hide it if a setting has changed between the last suites, but varies only because a
        folder was reused. Stale runs would then match the baseline, and the new ones nothing.
        """
        before, after = self.baseline.sweep, self.current.sweep
        shown, stored = (before.counted, after.counted), (before, after)
        by_reuse = {*regressions.varying_settings(*stored)} - {
            *regressions.varying_settings(*shown)
        }
        is_hidden = any(
            all(set(a.all_runs[key]) != set(b.all_runs[key]) for a, b in (shown, stored))
            for key in by_reuse
        )
        return shown if is_hidden and self.is_comparable else stored

    @property
    def obstacle(self) -> str:
        """Why the sweeps cannot be compared, or ""."""
        if not self.point_counts[0]:
            return "No points match, so the baseline is not shown."
        if not self._has_one_bound:
            return "The sweeps have different p99 bounds, so the baseline is not shown."
        return ""

    @cached_property
    def sweep(self) -> Sweep:
        """Both sweeps as one. Raises InputError unless the pair `is_comparable`."""
        baseline, current = self.baseline, self.current
        if not self.is_comparable:
            raise InputError(
                f"{baseline.name} and {current.name} cannot be compared. {self.obstacle}"
            )
        # The suite's name is part of a point's identity, so equal settings are never pooled.
        before, after = (
            runs.assign(folder=name, suite=name)
            for name, runs in (
                (baseline.name, self._baseline_runs),
                (current.name, current.sweep.runs),
            )
        )
        runs = pd.concat([with_baseline_ids(before), after], ignore_index=True)
        runs = runs.copy().assign(**{BASELINE_PATH: str(baseline.sweep.folder)})
        context = self._context(
            shares_protocol=not set(before[PROTOCOL]).isdisjoint(after[PROTOCOL])
        )
        return Sweep(runs, context, current.sweep.folder, _points(runs), self._warnings(runs))

    def _context(self, *, shares_protocol: bool) -> SweepContext:
        """Return the context of both sweeps as one. It asks the current sweep's question."""
        context = self.current.sweep.context
        before, after = self.baseline.sweep.context.suite, context.suite
        folders = SuiteOrder.of({FOLDER: [self.baseline.name]})
        suite = replace(after, order=SuiteOrder.joined([before.order, after.order, folders]))
        # If only the protocol tells the sweeps apart, the ratio between protocols compares them.
        if shares_protocol:
            axes = dict.fromkeys([*after.axes, *before.axes, FOLDER])
            suite = replace(suite, axes=tuple(axes), subject=FOLDER)
        before_ms, after_ms = before.searched_limit_ms, after.searched_limit_ms
        if before_ms != after_ms:  # The suite's limit is 0 only if no row has one.
            suite = replace(suite, p99_limit_ms=after_ms or before_ms)
        limits_ms = {self.baseline.name: before_ms, self.current.name: after_ms}
        return replace(context, suite=suite, baseline=Baseline(self.titles, limits_ms))

    @property
    def _baseline_runs(self) -> pd.DataFrame:
        """The baseline's runs. Of a setting that only it sweeps, they have the current value.

        So a rerun keeps its figures and its answer when its parent gains further points.
        """
        runs, current = self.baseline.sweep.runs, as_asked(self.current.sweep.runs)
        for key in swept_settings(as_asked(runs)):
            if key not in (PROTOCOL, *LOADS) and current[key].nunique() == 1:
                is_same = as_asked(runs)[key] == current[key].iloc[0]
                runs = runs[is_same] if is_same.any() else runs
        return runs

    @property
    def _has_one_bound(self) -> bool:
        """Whether both sweeps have the same `paxoscope tune` latency bound, or none."""
        return self.baseline.sweep.p99_ms_max == self.current.sweep.p99_ms_max

    @cached_property
    def point_counts(self) -> tuple[int, int]:
        """The number of points with valid runs in both sweeps, and the number of all points."""
        points = regressions.compare(self.baseline.sweep.counted, self.current.sweep.counted)
        return int(((points["repeats_a"] > 0) & (points["repeats_b"] > 0)).sum()), len(points)

    def _warnings(self, runs: pd.DataFrame) -> pd.DataFrame:
        """Return each sweep's own warnings, and the warning that their frame limits differ."""
        before, after = (
            side.sweep.warnings.assign(folder=side.name) for side in (self.baseline, self.current)
        )
        own = pd.concat([with_baseline_ids(before), after])
        own = own[own["run_id"].isin(runs["run_id"])]
        across = check_comparable(runs).assign(percentile="").join(runs.filter(["point"]))
        return pd.concat([own[own["rule"] != MIXED_FRAMES], across], ignore_index=True)


def _points(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the points of some runs, with the dashboard's point ids if the runs have them."""
    points = aggregate_repeats(runs)
    if "point" not in runs:
        return points
    valid = runs[is_valid(runs)]
    ids = valid.drop_duplicates(varying(valid, POINT))["point"].tolist()
    return points.assign(point=ids).set_axis(pd.Index(ids, dtype=object))
