"""Estimates how long suites take before they start, without creating their folders."""

from collections.abc import Iterable
from pathlib import Path

from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.progress.time_estimate import Sweep, still_progress
from experiments.runner.search.peak_search import PeakPlan
from experiments.suite import RunSpec, Suite, expand


def expected_total_s(suites: Iterable[Suite], at_once: int | None = None) -> float:
    """Return how many seconds one command is expected to take for all runs of these suites."""
    no_folder = Path()
    first_sweep, *later_sweeps = [Sweep(suite, no_folder, _first_runs(suite)) for suite in suites]
    progress = still_progress([], at_once)
    progress.begin_sweep(first_sweep, later_sweeps)
    return progress.remaining_s()


def _first_runs(suite: Suite) -> list[RunSpec]:
    """Return the runs that a suite expects before it has any results.

    A suite that searches peak throughputs starts with one trial for each search. A suite that asks
    for a precision starts with the fewest repeats. Their results may then call for more runs.
    """
    if suite.peak:
        searches = PeakPlan(suite, {})
        return [*searches.expected, *_first_runs(searches.suite_at_peaks())]
    if suite.precision:
        return PrecisionPlan(suite, {}).expected
    return expand(suite)
