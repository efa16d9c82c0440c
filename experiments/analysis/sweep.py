"""Selects the runs of a result folder that count, and prepares their points for the table."""

import math
from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import cached_property, partial
from itertools import chain
from pathlib import Path
from typing import Any, Self, cast

import numpy as np
import pandas as pd

from experiments.analysis.best_trials import best_trials
from experiments.analysis.comparison_table.point_roles import IS_NEAREST, with_nearest
from experiments.analysis.comparison_table.question import Question
from experiments.analysis.comparison_table.table import REGION, ComparisonTable
from experiments.analysis.curves.operating_point import OperatingPoint
from experiments.analysis.estimates.cell import WARNINGS
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.regions import latency_by_region
from experiments.analysis.stored_table import StoredTable
from experiments.analysis.sweep_context import SweepContext
from experiments.analysis.variation import PROTOCOL, matching, rows_of
from experiments.analysis.warnings.result_checks import at_percentile, check_results
from experiments.analysis.warnings.rules import RULES
from experiments.errors import InputError
from experiments.metrics.p99_interval import INTERVAL_COLUMNS
from experiments.metrics.window_latency import PERCENTILES
from experiments.schema.measures import MEASURES
from experiments.schema.peak_roles import RATE, as_asked, has_rates
from experiments.schema.points import CHOSEN, FOLDER, POINT, varying
from experiments.schema.rows import IN_LAST_SUITE
from experiments.schema.validity import is_valid
from experiments.schema.variants import with_variants
from experiments.schema.wide_tables import with_columns, with_plain_texts
from experiments.storage import store
from experiments.storage.joined_runs import measurements_of
from experiments.storage.notes import read_notes
from experiments.storage.table_files import ResultsError
from experiments.suite import definition


class Sweep:
    """The runs of a suite and their `context`. Pass any `points` and `warnings` already computed.

    A `folder` may also hold runs of earlier versions of its suite. These count only if the last
    suite is a single point that was measured the same way, or a single protocol: it is compared
    with earlier protocols that had its settings. After `paxoscope tune`, they never count. Without
    a folder, all runs count.

    Its runs never change, so each table is computed once. Callers must not modify the tables.
    """

    def __init__(
        self,
        runs: pd.DataFrame,
        context: SweepContext,
        folder: Path | None = None,
        points: pd.DataFrame | None = None,
        warnings: pd.DataFrame | None = None,
    ) -> None:
        self.folder = folder
        self.all_runs = runs
        self.context = context
        self._all_points = points
        self._all_warnings = warnings
        self._tables: dict[tuple[str, str], ComparisonTable] = {}
        self._stored: dict[str, StoredTable] = {}
        self._derived: dict[Callable[[Sweep], Any], Any] = {}
        self._latest_view: Sweep | None = None

    @classmethod
    def read(cls, folder: Path) -> Self:
        """Return the sweep that a folder has now. Raise ResultsError."""
        return cls(store.read_runs(folder), SweepContext.read(folder), folder)

    def at(self, chosen: OperatingPoint | None) -> Sweep:
        """Return the sweep at a reader's operating point. Raise InputError if it has no curves."""
        if chosen is None or chosen == self.context.chosen_point:
            return self
        if self.points.empty or not has_rates(self.points):
            (name,) = chosen.options
            advice = 'needs the request rates of a sweep with load = "auto"'
            raise InputError(f"{self.folder or 'runs'}: {name} {advice}")
        view = self._latest_view
        if view is None or chosen != view.context.chosen_point:
            view = self._latest_view = _SweepAtPoint(self, chosen)
        return view

    def once[T](self, derive: Callable[[Sweep], T]) -> T:
        """Return `derive(sweep)`, which is kept. The operating point must not matter to it."""
        if derive not in self._derived:
            self._derived[derive] = derive(self)
        return cast(T, self._derived[derive])

    def narrowed(self, runs: pd.DataFrame) -> Sweep:
        """Return a sweep of some of its runs. It shares the stored tables that were read."""
        sweep = Sweep(runs, self.context, self.folder)
        sweep._stored = self._stored
        return sweep

    def stored(self, name: str) -> StoredTable:
        """Return one of the folder's `TABLES`."""
        assert self.folder is not None
        if name not in self._stored:
            self._stored[name] = StoredTable(partial(measurements_of, name, self.folder))
        return self._stored[name]

    @property
    def p99_ms_max(self) -> float:
        """The latency bound that `paxoscope tune` used for the runs, or inf."""
        return self.context.suite.p99_ms_max

    @property
    def percentile(self) -> str:
        """The name of the percentile that the suite shows beside the median, such as "p99"."""
        return self.context.suite.percentile

    def shown(self, warnings: pd.DataFrame) -> pd.DataFrame:
        """Drop the warnings about percentiles that are not shown."""
        return at_percentile(warnings, definition.PERCENTILE_COLUMNS[self.percentile])

    @cached_property
    def runs(self) -> pd.DataFrame:
        """The runs that count, including invalid ones."""
        runs = self.all_runs
        if self.folder is None or runs.empty:
            return runs
        if self.context.baseline.name:  # Each of the two sweeps has chosen its runs already.
            return runs
        last = runs[runs[IN_LAST_SUITE]] if IN_LAST_SUITE in runs else runs
        valid = last[is_valid(last)]
        if valid.empty:
            return runs
        if self.p99_ms_max < math.inf:  # An earlier trial would compete with those that were asked.
            return last if len(last) < len(runs) else runs
        if len(valid.drop_duplicates(varying(valid, POINT))) == 1:
            last = _measured_like(last, runs)
        elif last[PROTOCOL].nunique() == 1:
            asked, settings = as_asked(runs), [key for key in POINT if key != PROTOCOL]
            if not self.context.suite.gives_rates:  # Each protocol has its own.
                asked.loc[runs["peak_role"] == RATE, "arrival_rate_rps"] = CHOSEN
            last = runs.loc[matching(asked, asked.loc[last.index], settings).index]
        return last if len(last) < len(runs) else runs

    @property
    def counted(self) -> Sweep:
        """The sweep of only the `runs`."""
        return self.narrowed(self.runs)

    @cached_property
    def warnings(self) -> pd.DataFrame:
        """The warnings about the `runs`, for all percentiles."""
        return self.all_warnings[self.all_warnings["run_id"].isin(self.runs["run_id"])]

    @cached_property
    def all_warnings(self) -> pd.DataFrame:
        """The warnings about `all_runs`."""
        if self._all_warnings is None:
            return check_results(self.all_runs, self.context)
        return self._all_warnings

    @cached_property
    def points(self) -> pd.DataFrame:
        """The points of the `runs`, with the column `WARNINGS`. There may be none.

        Of the trials of `paxoscope tune`, only the best within its bound count.
        """
        points = self._measured_points
        return points if self.p99_ms_max == math.inf else best_trials(points, self.context.suite)

    @cached_property
    def _measured_points(self) -> pd.DataFrame:
        """The `points` before the best trials are chosen. A point has the same row name in both."""
        points = self.all_points
        if self.runs is not self.all_runs:
            points = matching(points, self.runs)
        return with_plain_texts(_with_warnings(points, self.runs, self.warnings))

    @cached_property
    def all_points(self) -> pd.DataFrame:
        """The points of `all_runs`."""
        return aggregate_repeats(self.all_runs) if self._all_points is None else self._all_points

    @cached_property
    def figure_runs(self) -> pd.DataFrame:
        """`all_runs` as figures take them: fast to select from, and ready for `nearest_runs`."""
        runs, chosen = with_plain_texts(self.all_runs), self.context.chosen_point
        if chosen is None or chosen.is_peak or IS_NEAREST in runs or self.points.empty:
            return runs
        return with_nearest(runs, self.points, self.table().question, self.context)

    @property
    def description(self) -> tuple[str, str]:
        """The `suite_description`, with the title that the user has given the sweep, if any."""
        title, introduction = self.suite_description
        return (self.folder and read_notes(self.folder).title) or title, introduction

    @cached_property
    def suite_description(self) -> tuple[str, str]:
        """The first line of the suite's description or else its name, and its introduction."""
        title, introduction = self.context.suite.description
        return title or next(iter(self.runs["suite"].tail(1)), ""), introduction

    @cached_property
    def regions(self) -> pd.DataFrame | None:
        """The `latency_by_region`, if all runs have regions and no faults, and it can be read."""
        if self.folder is None or self.points.empty:
            return None
        if not self.points["regions"].all() or self.points["faults"].any():
            return None
        with suppress(ResultsError):
            return read_regions(self.folder, self.runs)
        return None

    @cached_property
    def points_by_region(self) -> pd.DataFrame:
        """The `points`, split by `REGION` if there are clients in several.

        A reader's operating point is about the curve of all regions together.
        """
        regions = None if self.context.chosen_point else self.regions
        if regions is None or regions[REGION].nunique() < 2:
            return self.points
        points = with_variants(self.points)
        # A best trial is relabelled, but `regions` has the settings with which it was measured.
        measured = with_variants(self._measured_points).loc[points.index]
        shared = [key for key in (*POINT, FOLDER) if key in regions]
        keys = varying(pd.concat([measured[shared], regions[shared]]), shared)
        own = [column for column in regions if str(column).startswith(tuple(PERCENTILES))]
        own += [REGION, "lower_bound_percentile"]
        latencies = measured[keys].join(regions.set_index(keys)[own], on=keys, how="inner")[own]
        split = points.drop(columns=own, errors="ignore").join(latencies, how="inner")
        # The ends of a run's intervals describe all regions together.
        ends = dict.fromkeys(chain(*INTERVAL_COLUMNS.values()), np.full(len(split), math.nan))
        split = with_columns(split, ends)
        return split.copy()  # Copying joins the columns; pandas warns of fragmented tables.

    def table(self, subject: str = "", measure: str = "") -> ComparisonTable:
        """Return the comparison table. See `Question.of` for the arguments.

        Raise InputError if they do not apply, or if there are no `points`.
        """
        if self.points.empty:
            reason = "no run is valid"
            if is_valid(self.runs).any():
                reason = f"no trial has a p99 of at most {self.p99_ms_max:g} ms"
            raise InputError(f"{self.folder or 'runs'}: {reason}, so there is nothing to compare")
        if (subject, measure) not in self._tables:
            question = Question.of(self.points, self.context, subject, measure)
            points = self.points_by_region if question.measure in PERCENTILES else self.points
            self._tables[subject, measure] = ComparisonTable(points, question, self.context)
        return self._tables[subject, measure]


class _SweepAtPoint(Sweep):
    """A sweep at a reader's operating point. It reuses all that does not depend on that point."""

    def __init__(self, whole: Sweep, chosen: OperatingPoint) -> None:
        context = replace(whole.context, chosen_point=chosen)
        super().__init__(
            whole.all_runs, context, whole.folder, whole.all_points, whole.all_warnings
        )
        self._whole = whole
        self._stored, self._derived = whole._stored, whole._derived
        self.runs, self.points, self.warnings = whole.runs, whole.points, whole.warnings
        self.suite_description = whole.suite_description

    def at(self, chosen: OperatingPoint | None) -> Sweep:
        return self if chosen in (None, self.context.chosen_point) else self._whole.at(chosen)

    @cached_property
    def regions(self) -> pd.DataFrame | None:
        return self._whole.regions


def read_regions(folder: Path, runs: pd.DataFrame) -> pd.DataFrame:
    """Return `latency_by_region` of the valid runs. Raise ResultsError."""
    valid = with_variants(runs[is_valid(runs)])
    timeline = measurements_of("timeline", folder, valid)
    latency = measurements_of("latency", folder, valid)
    return latency_by_region(valid, timeline, latency)


def _measured_like(last: pd.DataFrame, runs: pd.DataFrame) -> pd.DataFrame:
    """Return the runs that match the `last` ones in length, and in being part of a search."""
    asked = as_asked(runs).assign(tuned=runs["tuned"] != "")
    method = "tuned", "warmup_s", "duration_s"
    return runs.loc[matching(asked, asked.loc[last.index], method).index]


def _with_warnings(points: pd.DataFrame, runs: pd.DataFrame, found: pd.DataFrame) -> pd.DataFrame:
    """Return points with the column `WARNINGS`. A warning about one repeat concerns its point."""
    keys = varying(runs, POINT)
    point_of_run = dict(zip(runs["run_id"], rows_of(runs, keys), strict=True))
    serious = found[found["severity"] == "warning"]
    causes: defaultdict[object, dict[tuple[str, str], None]] = defaultdict(dict)
    for run_id, name, percentile in rows_of(serious, ["run_id", "rule", "percentile"]):
        if not RULES[name].is_about_peak:
            causes[point_of_run[run_id]][name, percentile] = None
    of_points = [tuple(causes.get(point, ())) for point in rows_of(points, keys)]
    by_measure = {each: _rules_by_measure(each) for each in set(of_points)}
    column = pd.Series([by_measure[each] for each in of_points], points.index, object)
    return points.assign(**{WARNINGS: column})


def _rules_by_measure(causes: tuple[tuple[str, str], ...]) -> dict[str, tuple[str, ...]]:
    """Return which rules concern each measure. A cause is a rule, and its percentile or ""."""
    return {
        measure: tuple(
            name
            for name, percentile in causes
            if percentile in ("", measure) and RULES[name].is_about(measure)
        )
        for measure in MEASURES
    }
