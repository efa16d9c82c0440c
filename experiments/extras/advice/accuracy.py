"""Chooses the model errors that an answer states: the `Accuracy` of a `Decision`.

They are about one design: at most one range for its peak, and one for its latency. A range is
stated only if it was measured in a situation like the user's.
"""

from typing import NamedTuple

from actors.host_limits.profiles import NONE
from experiments.extras.advice.assessment import Assessment
from experiments.extras.advice.candidates import RELAYS, SHARED_DISSEMINATION
from experiments.extras.advice.design import Design
from experiments.extras.advice.model_error import (
    OVERESTIMATED,
    errors_of_latencies,
    errors_of_peaks,
    small_request_error,
)
from experiments.extras.advice.question import Question
from experiments.model.model_errors import Errors, Situation, Statistic
from experiments.schema.bottleneck import LINKS, OF_CPU
from experiments.suite.profile_file import Profile

LIGHT_LOAD_SHARE = 0.2
"""The scorecard's queueing measurements begin at this share of the peak."""


class Precedent(NamedTuple):
    """The model's errors on external systems in a situation like the user's."""

    situation: Situation
    errors: Errors


class Accuracy(NamedTuple):
    """How far the numbers of one design may be off."""

    peak: Precedent | None
    calibrated_percent: float | None
    """The error of a calibration on the user's system, unless a setting overrides its profile."""
    lacks_cpu_calibration: bool
    """Whether the peak rests on CPU costs that no calibration has fitted to the user's system."""
    statistic: Statistic | None
    """The latency statistic that matters; None if the design is overloaded."""
    latency: Precedent | None
    external_p99_ms_max: float | None
    """How high the 99th percentile may be on real hosts, if that would miss the target."""


def accuracy(question: Question, subject: Assessment) -> Accuracy:
    """Return the accuracy of the design that an answer is about."""
    profile = Profile.of(question.profile or NONE)
    replaced = profile.limits.keys() & question.stated_settings
    has_other_cpu = any(setting.startswith("cpu_") for setting in replaced)
    is_cpu_calibrated = profile.error_percent is not None and not has_other_cpu
    situation = _peak_situation(question, subject.design, is_cpu_calibrated=is_cpu_calibrated)
    statistic = _statistic(question, subject)
    latency = _latency_precedent(question, subject, statistic) if statistic else None
    return Accuracy(
        peak=_peak_precedent(situation) if situation else None,
        calibrated_percent=None if replaced else profile.error_percent,
        lacks_cpu_calibration=subject.design.resource in OF_CPU and not is_cpu_calibrated,
        statistic=statistic,
        latency=latency,
        external_p99_ms_max=_external_p99_ms_max(question, subject, latency) if latency else None,
    )


def _peak_precedent(situation: Situation) -> Precedent | None:
    errors = errors_of_peaks().get(situation)
    return Precedent(situation, errors) if errors else None


def _peak_situation(
    question: Question, design: Design, *, is_cpu_calibrated: bool
) -> Situation | None:
    """Return the measured situation that applies to a design's peak, if there is one."""
    if design.resource in OF_CPU:
        return _cpu_situation(design) if is_cpu_calibrated else OVERESTIMATED.get(design.name)
    if small_request_error(question, design) > errors_of_peaks()[Situation.LINK].highest:
        return Situation.SMALL_REQUESTS
    if design.resource in LINKS and design.name != RELAYS:
        return Situation.LINK
    return None


def _cpu_situation(design: Design) -> Situation | None:
    if design.name == SHARED_DISSEMINATION:
        return Situation.DISSEMINATION
    return OVERESTIMATED.get(design.name) if design.needs_building else Situation.CPU


def _statistic(question: Question, subject: Assessment) -> Statistic | None:
    if subject.is_overloaded:
        return None
    return Statistic.P99 if question.has_load_or_latency else Statistic.MEAN


def _latency_precedent(
    question: Question, subject: Assessment, statistic: Statistic
) -> Precedent | None:
    situation = _latency_situation(question, subject)
    return Precedent(situation, errors_of_latencies(statistic)[situation]) if situation else None


def _latency_situation(question: Question, subject: Assessment) -> Situation | None:
    """Return what dominates the latency, if the scorecard has measurements of that."""
    if question.is_wide_area:
        return Situation.DISTANCE
    config = question.config()
    round_trip_ms = 2 * config.network_delay_ms
    if config.disk_sync_ms > round_trip_ms:
        return Situation.DISK
    if (question.load_rps or 0) <= LIGHT_LOAD_SHARE * subject.lowest_peak_rps:
        return Situation.LAN
    return Situation.QUEUE if subject.design.resource in LINKS else None


def _external_p99_ms_max(
    question: Question, subject: Assessment, latency: Precedent
) -> float | None:
    # Elsewhere, the errors include hiccups of real machines, which do not grow with the latency.
    if latency.situation is not Situation.DISTANCE:
        return None
    if not (question.p99_ms and subject.is_simulated and subject.verdict.meets_need):
        return None
    highest_ms = subject.highest_p99_ms / (1 + latency.errors.lowest)
    return highest_ms if highest_ms > question.p99_ms else None
