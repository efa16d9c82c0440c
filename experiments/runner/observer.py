"""What a sweep reports about its runs, to those who track or show its progress."""

from experiments.schema.rows import Run
from experiments.suite import RunSpec


class SweepObserver:
    """Receives what happens to the runs of a sweep. A subclass overrides the events it needs."""

    def started(self, run: RunSpec, /) -> None:
        """Record that `run` has started, perhaps as a retry."""

    def advanced(self, run: RunSpec, simulated_s: float, /) -> None:
        """Record that `run` has reached this virtual time."""

    def retried(self, run: RunSpec, reason: str, /) -> None:
        """Record that `run` is retried."""

    def finished(self, run: RunSpec, row: Run, /) -> None:
        """Record that `run` has ended with this result row."""
