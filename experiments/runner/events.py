"""The events that a backend reports about its runs."""

from typing import NamedTuple

from experiments.metrics.run_result import RunResult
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
