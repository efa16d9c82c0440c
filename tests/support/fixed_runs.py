"""Runs that a test chooses itself, without the plan of their suite."""

from collections.abc import Iterable, Sequence

from experiments.runner.observer import SweepObserver
from experiments.runner.plan import GridPlan
from experiments.runner.sweep import Backend, drive
from experiments.storage.store import ResultsWriter
from experiments.suite import RunSpec, Suite


def run_all(
    suite: Suite,
    runs: Iterable[RunSpec],
    *,
    backend: Backend,
    results: ResultsWriter,
    observers: Sequence[SweepObserver] = (),
) -> None:
    """Drive a fixed list of runs on one open backend."""
    drive(GridPlan(suite, runs), lambda ready: (backend, ready), results, observers)
