"""Judges whether a design meets the user's load and latency targets.

It must do so with all hosts up, and with as many down as the user needs to tolerate. Before the
simulation the verdict is optimistic, since it uses the highest possible throughput and the lowest
possible latency.
"""

import math
from enum import Enum, auto

from experiments.extras.advice.design import Design
from experiments.extras.advice.model_error import peak_error_max
from experiments.extras.advice.question import Question

PEAK_NOISE_SHARE = 0.05
"""A short simulation may be off by this share of a peak."""

P99_NOISE_SHARE = 0.15
"""A short simulation may be off by this share of the slowest requests' queueing time."""


class Guarantee(Enum):
    """What a user may need besides a load and a latency."""

    TOTAL_ORDER = auto()
    CRASHES = auto()


class NeedVerdict(Enum):
    """Whether a design meets the need. The values appear in the column `verdict`."""

    ENOUGH = "enough"
    NO_RESERVE = "no reserve"
    """Enough in the model, but not after allowing for its largest known overestimate."""
    TOO_CLOSE = "too close"
    """Enough in the simulation, but by less than its noise."""
    TOO_SLOW = "too slow"
    OVERLOADED = "overloaded"
    FAILED = "failed"
    """A simulation ended with an error."""

    @property
    def meets_need(self) -> bool:
        """Whether a longer simulation would meet the need, too."""
        return self in (NeedVerdict.ENOUGH, NeedVerdict.NO_RESERVE)


def verdict(question: Question, design: Design) -> NeedVerdict:
    """Return whether a design serves the needed load with the needed latency."""
    load_rps = question.load_rps or 0.0
    allowed_ms = question.p99_ms or math.inf
    peak_rps = lowest_peak_rps(design)
    if any(state.has_failed for state in design.under_load):
        return NeedVerdict.FAILED
    if load_rps > peak_rps or any(state.is_overloaded for state in design.under_load):
        return NeedVerdict.OVERLOADED
    if highest_p99_ms(design) > allowed_ms:
        return NeedVerdict.TOO_SLOW
    if not has_peak_for_load(question, design) or _noisy_p99_ms(design) > allowed_ms:
        return NeedVerdict.TOO_CLOSE
    return NeedVerdict.ENOUGH if has_reserve(question, design) else NeedVerdict.NO_RESERVE


def has_peak_for_load(question: Question, design: Design) -> bool:
    """Return whether the peak of a design exceeds the load by more than a simulation's noise."""
    return (question.load_rps or 0) <= (1 - PEAK_NOISE_SHARE) * lowest_peak_rps(design)


def has_reserve(question: Question, design: Design) -> bool:
    """Return whether a design would serve the load even if the model overestimates its peak."""
    if any(state.is_overloaded for state in design.under_load):
        return False
    needed_rps = (question.load_rps or 0) * (1 + peak_error_max(question, design))
    return needed_rps <= lowest_peak_rps(design)


def lacks_latency(question: Question, design: Design) -> bool:
    """Return whether a design serves the needed load, but not clearly with the needed latency."""
    allowed_ms = question.p99_ms or math.inf
    is_slow = max(highest_p99_ms(design), _noisy_p99_ms(design)) > allowed_ms
    return is_slow and verdict(question, design) in (NeedVerdict.TOO_SLOW, NeedVerdict.TOO_CLOSE)


def lowest_peak_rps(design: Design) -> float:
    """Return the peak of a design with all hosts or with hosts down, whichever is lower."""
    return min(map(design.sustained_rps_in, design.under_load), default=design.sustained_rps)


def highest_p99_ms(design: Design) -> float:
    """Return the 99th percentile with all hosts or with hosts down, whichever is higher.

    A state that is not simulated contributes a lower bound.
    """
    return max((state.p99_ms or state.p99_ms_min for state in design.under_load), default=0.0)


def is_simulated(design: Design) -> bool:
    """Return whether a design has run under the needed load, if there is one."""
    return all(state.is_simulated for state in design.under_load)


def has_simulated_p99(design: Design) -> bool:
    """Return whether a design has kept up with the needed load, so that its latency is known."""
    return all(state.p99_ms for state in design.under_load)


def _noisy_p99_ms(design: Design) -> float:
    """Return the highest 99th percentile that another simulation might show."""
    noisy_ms = [
        state.p99_ms + P99_NOISE_SHARE * max(0.0, state.p99_ms - state.least_ms)
        for state in design.under_load
    ]
    return max(noisy_ms, default=0.0)
