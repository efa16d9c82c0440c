"""Estimates how long suites take before they start, without creating their folders."""

from collections.abc import Iterable
from pathlib import Path

from experiments.runner.plan import Forecast
from experiments.runner.progress.time_estimate import still_progress
from experiments.runner.suite_plan import first_stage
from experiments.storage.store import StoredRuns, other_code
from experiments.suite import Suite


def expected_total_s(suites: Iterable[Suite]) -> float:
    """Return how many seconds one command is expected to take for all runs of these suites."""
    return still_progress(entry for suite in suites for entry in forecast_of(suite)).remaining_s()


def forecast_of(suite: Suite, folder: Path | None = None) -> list[Forecast]:
    """Return the work that a suite has left in a folder, or all of it. Raise InputError."""
    if folder and other_code(folder):  # Its runs cannot be continued.
        folder = None
    stored = StoredRuns(folder or suite.default_folder, suite)
    return first_stage(suite, stored.load() if folder else stored).forecast()
