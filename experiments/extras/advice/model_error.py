"""The model's error for a design, according to the scorecard of measured systems.

An error is the share by which the model's number exceeded the measured one. The scorecard has the
lowest and the highest error in each *situation*, such as a saturated link. A speedup of one design
over another is *clear* if it remains even with the least favourable of these errors.
"""

from functools import cache

from experiments.extras.advice.candidates import RELAYS, ROTATING_OWNERS
from experiments.extras.advice.design import Design
from experiments.extras.advice.question import DEFAULT_REQUEST_BYTES, Question
from experiments.model.model_errors import (
    FITTED,
    Errors,
    Origin,
    Situation,
    Statistic,
    built_in_validation,
)
from experiments.schema.bottleneck import LINKS, OF_CPU

OVERESTIMATED = {RELAYS: Situation.RELAYS, ROTATING_OWNERS: Situation.ROTATING_OWNERS}
"""The designs whose CPU-bound peak the model overestimates, each with its situation."""

SMALL_REQUEST_BYTES = 100
"""The request size with which `Situation.SMALL_REQUESTS` was measured."""


def peak_situation(design: Design) -> Situation:
    """Return the situation that resembles the peak of a design most.

    A design without its own measurements borrows the single leader's. A disk counts as a link,
    since both limit the bytes per second.
    """
    if design.resource in OF_CPU:
        return OVERESTIMATED.get(design.name, Situation.CPU)
    return Situation.LINK


@cache
def errors_of_peaks() -> dict[Situation, Errors]:
    """Return the peak errors that an answer may state: independent tests on external systems."""
    return built_in_validation().peak_errors(Origin.EXTERNAL)


@cache
def _peak_margins() -> dict[Situation, Errors]:
    """Return the peak errors that a recommendation must allow for, including post hoc studies.

    A post hoc hit is no evidence for the model, but a post hoc miss is still a reason for caution.
    """
    return built_in_validation().peak_errors(Origin.EXTERNAL, excluded_roles=[FITTED])


@cache
def errors_of_latencies(statistic: Statistic) -> dict[Situation, Errors]:
    """Return the errors of a latency statistic in the built-in scorecard."""
    return built_in_validation().latency_errors(statistic)


def peak_errors(design: Design) -> Errors:
    """Return how far the peak of a design may be off."""
    return _peak_margins()[peak_situation(design)]


def is_peak_overestimated(design: Design) -> bool:
    """Return whether the model overestimated all external systems of this design and bottleneck."""
    return peak_situation(design) in OVERESTIMATED.values() and peak_errors(design).lowest > 0


def peak_error_max(question: Question, design: Design) -> float:
    """Return the largest share by which the peak of a design may be too high.

    Even if the model's bottleneck is a link, a real CPU may saturate first.
    """
    of_cpu = _peak_margins()[OVERESTIMATED.get(design.name, Situation.CPU)]
    through_cpu = design.cpu_share * (1 + of_cpu.highest) - 1
    return max(peak_errors(design).highest, through_cpu, small_request_error(question, design))


def small_request_error(question: Question, design: Design) -> float:
    """Return the error that an external system's headers cause in a link-bound peak, or else 0.

    The error was measured for one request size, and shrinks as requests grow. A profile includes
    these headers. They weigh on all designs alike, so they do not count against a speedup.
    """
    if design.resource not in LINKS or question.profile:
        return 0.0
    measured = _peak_margins()[Situation.SMALL_REQUESTS].highest
    given_bytes = question.request_bytes
    request_bytes = DEFAULT_REQUEST_BYTES if given_bytes is None else given_bytes
    return measured * (SMALL_REQUEST_BYTES / max(request_bytes, SMALL_REQUEST_BYTES))


def peak_speedup_min(design: Design, other: Design) -> float:
    """Return the smallest peak ratio of two designs that is a clear speedup."""
    return (1 + peak_errors(design).highest) / (1 + peak_errors(other).lowest)


def latency_speedup_min(question: Question) -> float:
    """Return the smallest latency ratio of two designs that is a clear speedup.

    It uses the errors of the mean. The 99th percentile's errors include the hiccups of real
    machines, which would add to both designs.
    """
    situation = Situation.DISTANCE if question.is_wide_area else Situation.QUEUE
    errors = errors_of_latencies(Statistic.MEAN)[situation]
    return (1 + errors.highest) / (1 + errors.lowest)
