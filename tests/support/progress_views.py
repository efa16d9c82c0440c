"""Feeds a view of the progress with events, as a command does."""

import time
from collections.abc import Callable, Sequence

from experiments.runner.observer import SweepObserver
from experiments.runner.plan import GridPlan
from experiments.runner.progress.state import CommandProgress
from experiments.schema.rows import Run
from experiments.suite import RunSpec, Suite


def progress_of(
    suite: Suite, runs: Sequence[RunSpec], clock_s: Callable[[], float] = time.monotonic
) -> CommandProgress:
    """Return the progress of a grid that has not begun."""
    state = CommandProgress(clock_s)
    state.follow(GridPlan(suite, runs))
    return state


class Broadcast(SweepObserver):
    """Passes each event to several observers, in order."""

    def __init__(self, *observers: SweepObserver) -> None:
        self._observers = observers

    def started(self, run: RunSpec) -> None:
        for observer in self._observers:
            observer.started(run)

    def advanced(self, run: RunSpec, simulated_s: float) -> None:
        for observer in self._observers:
            observer.advanced(run, simulated_s)

    def finished(self, run: RunSpec, row: Run) -> None:
        for observer in self._observers:
            observer.finished(run, row)
