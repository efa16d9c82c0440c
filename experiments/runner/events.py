"""The events that a backend reports about its runs."""

from typing import NamedTuple

from experiments.metrics.run_result import RunResult
from experiments.schema.rows import Run
from experiments.suite import RunSpec


class Started(NamedTuple):
    """The run has started, possibly after `Retrying`."""

    run: RunSpec


class Advanced(NamedTuple):
    """The simulation has reached this virtual time."""

    run: RunSpec
    simulated_s: float


class Retrying(NamedTuple):
    """The attempt is discarded, and the run will be retried."""

    run: RunSpec
    reason: str


class Ended(NamedTuple):
    """The run has succeeded or failed."""

    run: RunSpec
    result: RunResult


RunEvent = Started | Advanced | Retrying | Ended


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
