"""What a sweep reports about its runs, to those who track or show its progress."""

from experiments.results.rows import Run
from experiments.suite import RunSpec


class SweepObserver:
    """Receives what happens to the runs of a sweep. A subclass overrides the events it needs."""

    def started(self, run: RunSpec, /) -> None:
        """Take into account that `run` has started, perhaps again."""

    def advanced(self, run: RunSpec, simulated_s: float, /) -> None:
        """Take into account that `run` has simulated so many seconds."""

    def repeated(self, run: RunSpec, reason: str, /) -> None:
        """Take into account that `run` starts again."""

    def finished(self, run: RunSpec, row: Run, /) -> None:
        """Take into account that `run` has ended, with this row of the results."""
