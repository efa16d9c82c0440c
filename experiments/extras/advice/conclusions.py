"""The conclusions that `paxoscope advise` may reach, each with its reasons."""

from enum import Enum, auto
from typing import NamedTuple

from experiments.analysis.estimates.estimate import Estimate
from experiments.extras.advice.assessment import Assessment
from experiments.extras.advice.design import Design
from experiments.extras.advice.what_if import Outcome


class Aim(Enum):
    """What a recommended design achieves."""

    NEED = auto()
    """It is the smallest change that meets the load and latency targets."""
    PEAK = auto()
    """It raises the peak."""
    LATENCY = auto()
    """Nothing raises the peak clearly, but this lowers the latency."""
    NO_CHANGE = auto()
    """Nothing improves either clearly."""


class Recommended(NamedTuple):
    """A design is recommended."""

    chosen: Assessment
    aim: Aim
    peak_rival: Design
    """The smaller change with the highest peak."""
    latency_rival: Design
    """The smaller change with the lowest latency."""
    longest_wait_s: Estimate | None
    """The downtime when a host falls silent, if that matters for the need."""
    baseline_safe_rps: float
    """The load that the baseline serves with a reserve."""
    setting_to_try: Design | None
    """A setting that met the need, but with too small a speedup to rule out building."""


class Nearness(Enum):
    """In which respect a design comes nearest to a need that none clearly meets."""

    PASSED = auto()
    """It met the need in the simulation, but its speedup is too small."""
    LATENCY = auto()
    PEAK = auto()


class Obstacle(Enum):
    """Why no better hardware would be enough."""

    SMALL_SPEEDUP = auto()
    """The nearest design has enough hardware, but no clear speedup."""
    ROUND_TRIPS = auto()
    TOO_FAR = auto()
    """The need is beyond all hardware that was tried."""


class Remedies(NamedTuple):
    """The hardware upgrades with which a design would be enough, or why there are none."""

    outcomes: list[Outcome]
    is_latency_known: bool
    """Whether the outcomes also meet the needed latency, and not only the load."""
    obstacle: Obstacle | None


class NoneIsEnough(NamedTuple):
    """No design with the needed guarantees clearly meets the load and the latency."""

    nearest: Assessment
    """The smallest change that is about as near to the need as any."""
    nearness: Nearness
    highest: Assessment
    """The design with the needed guarantees whose lower peak in the tables is the highest."""
    is_overloaded_below_peak: bool
    """Whether `nearest` did not keep up in the simulation, although its peak is high enough."""
    least_ms: float
    """The time of `nearest`'s round trips and syncs."""
    remedies: Remedies | None
    """None until the last simulation has ended."""


class TooFewHosts(NamedTuple):
    """No design tolerates the needed crashes."""

    needed_hosts: int


class PeaksUnknown(NamedTuple):
    """Some peak is neither computed nor simulated."""


class SimulationFailed(NamedTuple):
    """The smallest change is unknown, because a simulation ended with an error."""

    design: Design


Conclusion = Recommended | NoneIsEnough | TooFewHosts | PeaksUnknown | SimulationFailed
