"""Searches the peak of each point of a suite, by trials that are stored like other runs.

When all searches have ended, the suite becomes an ordinary one, whose points have the settings that
were found (`at_peaks`). Repeats and a precision apply to that suite.
"""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache

from msgspec.structs import asdict, replace

from experiments.results import store
from experiments.results.peaks import AT, TRIAL
from experiments.results.store import ResultsError, ResultsWriter, Row
from experiments.results.tables import OK, is_valid
from experiments.runner.observer import SweepObserver
from experiments.runner.peak_settings import PeakSettings, Trial
from experiments.runner.time_estimate import SweepProgress, run_s
from experiments.suite import RunSpec, Suite, run_of
from experiments.suite.run_config import RunConfig, has_peak


class Search:
    """The search for the peak of one point. `loads` are the numbers of clients that were asked."""

    def __init__(self, suite: Suite, settings: PeakSettings, loads: Sequence[int]) -> None:
        self._suite = suite
        self._settings = settings
        self._loads = loads
        self.trials: list[Trial] = []
        self.next: RunSpec | None = None
        """The trial that is to run or under way; None when the search has ended."""
        self._plan()

    def add(self, row: Row) -> None:
        """Take the result of the `next` trial into account."""
        assert self.next is not None
        self.trials.append((self.next.config, row))
        self._plan()

    def _plan(self) -> None:
        config = self._settings.next_trial(self.trials)
        self.next = run_of(self._suite, config) if config else None

    def points(self) -> Iterator[RunConfig]:
        """Yield the lower loads and then the peak, once the search has ended."""
        peak = self._settings.chosen(self.trials, is_precise=self._suite.precision > 0)
        rates = [row["throughput_rps"] for _, row in self.trials if is_valid(row)]
        rate = max(rates, default=math.nan)
        loads = self._settings.lower_loads(peak, rate, self._suite.loads_below_peak)
        for clients in sorted({*loads, *self._loads} - {peak.clients}):
            yield self._settings.below(peak, rate, clients)
        yield peak

    def runs_after_trials(self) -> list[RunSpec]:
        """Return the runs of `points` that no trial has carried out already."""
        repeats = range(self._suite.repeats)
        runs = [run_of(self._suite, point, each) for point in self.points() for each in repeats]
        return [run for run in runs if not _repeats_a_trial(run)]


class SuiteAtPeaks(Suite, frozen=True, kw_only=True):
    """A suite whose points are those that its searches have found."""

    found: tuple[RunConfig, ...]

    def points(self) -> Iterator[RunConfig]:
        """Yield the points of each search, its peak last."""
        return iter(self.found)


def with_points(suite: Suite, points: Iterable[RunConfig]) -> Suite:
    """Return a suite that has these points instead of its own, and searches no peaks."""
    return SuiteAtPeaks(**asdict(suite) | {"peak": False}, found=tuple(points))


class PeakPlan(SweepObserver):
    """The searches of a suite, given the rows of trials that have ended.

    It observes a sweep, and changes what `progress` expects with each result.
    """

    def __init__(self, suite: Suite, rows: Mapping[str, Row]) -> None:
        self._suite = suite
        self.searches = [*_searches(suite)]
        for search in self.searches:
            while search.next is not None and search.next.run_id in rows:
                search.add(rows[search.next.run_id])
        self._under_way: dict[str, Search] = {}
        self.progress: tuple[SweepProgress, ...] = ()

    @property
    def expected(self) -> list[RunSpec]:
        """The next trial of each search that has not ended."""
        return [search.next for search in self.searches if search.next is not None]

    def suite_at_peaks(self) -> Suite:
        """Return the suite of the points that the searches which have ended have found.

        Points that have no peak stay as they are.
        """
        found = [point for each in self.searches if not each.next for point in each.points()]
        found += [point for point in self._suite.points() if not has_peak(point)]
        return with_points(self._suite, found)

    def parts(self, runs: Iterable[RunSpec]) -> Iterator[Iterator[RunSpec]]:
        """Yield trials to carry out one part after the other, of the searches that `runs` begin."""
        first = {run.run_id for run in runs}
        searches = [each for each in self.searches if each.next and each.next.run_id in first]
        while any(search.next for search in searches):
            yield self._choose(searches)

    def _choose(self, searches: Sequence[Search]) -> Iterator[RunSpec]:
        while waiting := {
            each.next: each
            for each in searches
            if each.next is not None and each.next.run_id not in self._under_way
        }:
            # A long simulation that starts last would leave other cores idle.
            run = max(waiting, key=lambda each: run_s(each.config))
            self._under_way[run.run_id] = waiting[run]
            yield run

    def finished(self, run: RunSpec, row: Row) -> None:
        """Expect the next trial of the search that `run` belongs to, or the runs at its peak."""
        search = self._under_way.pop(run.run_id)
        search.add(row)
        for progress in self.progress:
            if search.next:
                progress.expect([search.next], instead_of=[])
            else:
                progress.expect_later(search.runs_after_trials())


_settings = lru_cache(maxsize=4096)(PeakSettings)
"""A first guess computes many capacities, and a sweep makes its plan several times."""


def _searches(suite: Suite) -> Iterator[Search]:
    """Yield a search for each point. Points that differ only in their clients share one."""
    loads: dict[tuple[RunConfig, frozenset[str]], list[int]] = {}
    for point, fixed in suite.asked():
        if has_peak(point):
            loads.setdefault((replace(point, clients=1), fixed), []).append(point.clients)
    for (point, fixed), clients in loads.items():
        settings = _settings(replace(point, clients=max(clients)), fixed)
        yield Search(suite, settings, clients if "clients" in fixed else ())


def peak_plan(suite: Suite, results: ResultsWriter, *, again: bool = True) -> PeakPlan:
    """Return the plan of a suite with `peak`. Failed trials run `again`, or end their search."""
    rows = {key: row for key, row in results.rows().items() if row["outcome"] == OK or not again}
    return PeakPlan(suite, rows)


def at_peaks(suite: Suite, results: ResultsWriter) -> Suite:
    """Return the suite that the stored trials make of one with `peak`, or any other as it is."""
    return peak_plan(suite, results, again=False).suite_at_peaks() if suite.peak else suite


def _repeats_a_trial(run: RunSpec) -> bool:
    return run.config.peak_role == AT and run.config.backend == "simulation" and not run.repeat


def copy_trials(suite: Suite, runs: Iterable[RunSpec], results: ResultsWriter) -> None:
    """Store the results of those runs at peaks that would only repeat a simulated trial."""
    rows = results.rows()
    for run in filter(_repeats_a_trial, runs):
        trial = rows.get(run_of(suite, replace(run.config, peak_role=TRIAL)).run_id)
        if trial is not None and trial["outcome"] == OK:
            with suppress(ResultsError):  # A job that continues a search has no tables.
                tables = {
                    name: store.measurements(name, results.folder, [trial["run_id"]])
                    for name in store.TABLES
                }
                results.save_run(trial | {"run_id": run.run_id, "peak_role": AT}, tables)
