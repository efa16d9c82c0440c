"""The events that a backend reports about its runs."""

from enum import StrEnum
from typing import NamedTuple

from experiments.metrics.run_result import RunResult
from experiments.suite import RunSpec


class Started(NamedTuple):
    """The run has started."""

    run: RunSpec


class Advanced(NamedTuple):
    """The simulation has reached this virtual time."""

    run: RunSpec
    simulated_s: float


class Incident(StrEnum):
    """Something besides its result that happened to a live run."""

    LOST_NODE = "a Ray node was lost"
    LOST_CPUS = "another job took its CPUs"
    RAY_DIED = "Ray died and was restarted"
    STALL = "the machine stood still"
    LATE = "this machine was too slow"
    MISSED_PEAK = "this machine kept the modelled hosts just below their peak"


class Ended(NamedTuple):
    """The run has succeeded or failed."""

    run: RunSpec
    result: RunResult
    incident: Incident | None = None


RunEvent = Started | Advanced | Ended
