"""How far the model may err for a design, according to the scorecard of measured systems.

An error is the share by which the model's number was higher than the measured one. The scorecard
has the lowest and the highest error in each *situation*, such as a saturated link. A gain of one
design over another is *clear* if it remains even with the least favourable of these errors.
"""

from experiments.advice.candidates import RELAYS, ROTATING_OWNERS
from experiments.advice.design import Design
from experiments.advice.question import Question
from experiments.results.limits import Cause
from experiments.results.model_errors import Errors, Situation, Statistic, shipped_validation

OVERESTIMATED = {RELAYS: Situation.RELAYS, ROTATING_OWNERS: Situation.ROTATING_OWNERS}
"""The designs whose peak the model overestimates if a CPU limits it, each with that situation."""


def peak_situation(design: Design) -> Situation:
    """Return the situation that resembles the peak of a design most.

    A design without measurements of its own borrows those of one leader. A disk counts as a link,
    since both limit the bytes per second.
    """
    if design.resource is Cause.CPU:
        return OVERESTIMATED.get(design.name, Situation.CPU)
    return Situation.LINK


def peak_errors(design: Design) -> Errors:
    """Return how far the peak of a design may be off."""
    return shipped_validation().peak_errors()[peak_situation(design)]


def peak_gain_min(design: Design, other: Design) -> float:
    """Return the least ratio of the peaks of two designs that is a clear gain."""
    return (1 + peak_errors(design).highest) / (1 + peak_errors(other).lowest)


def latency_situation(question: Question) -> Situation:
    """Return the situation that resembles the latency under the needed load most."""
    return Situation.DISTANCE if question.has_regions else Situation.QUEUE


def latency_gain_min(question: Question) -> float:
    """Return the least ratio of the latencies of two designs that is a clear gain.

    It rests on the errors of the mean. Those of the 99th percentile include the hiccups of real
    machines, which would add to both designs.
    """
    errors = shipped_validation().latency_errors(Statistic.MEAN)[latency_situation(question)]
    return (1 + errors.highest) / (1 + errors.lowest)
