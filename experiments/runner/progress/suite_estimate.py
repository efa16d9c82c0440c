"""Estimates how long suites take before they start, without creating their folders."""

from collections.abc import Iterable

from experiments.results.storage.store import StoredRuns
from experiments.runner.progress.time_estimate import still_progress
from experiments.runner.suite_plan import first_stage
from experiments.suite import Suite


def expected_total_s(suites: Iterable[Suite]) -> float:
    """Return how many seconds one command is expected to take for all runs of these suites."""
    plans = [first_stage(suite, StoredRuns(suite.default_folder, suite)) for suite in suites]
    return still_progress(entry for plan in plans for entry in plan.forecast()).remaining_s()
