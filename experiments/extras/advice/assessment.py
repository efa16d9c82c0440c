"""Compares one design with the user's needs: an `Assessment` of a `Decision`."""

import math
from collections.abc import Sequence
from enum import Enum
from typing import NamedTuple

from experiments.extras.advice import need
from experiments.extras.advice.design import Design, UnderLoad
from experiments.extras.advice.model_error import is_peak_overestimated, peak_error_max
from experiments.extras.advice.need import Guarantee, NeedVerdict
from experiments.extras.advice.question import Question
from experiments.extras.advice.recommendation import is_clear_speedup, missed_needs

USUAL_DOWNTIME_S = 0.1
"""Clients wait this long even without a fault."""

USUAL_LATENCIES = 3
"""Between regions, the usual downtime is longer by this many mean latencies."""


class Reservation(Enum):
    """Why a design's `NeedVerdict` does not count. The column `verdict` then has these values."""

    EXCLUDED = "excluded"
    SMALL_SPEEDUP = "no clear gain"
    UNTESTED = "untested"


Standing = NeedVerdict | Reservation


class Assessment(NamedTuple):
    """How a design compares with the user's needs, and with the smaller changes."""

    design: Design
    missed: list[Guarantee]
    """The guarantees that the user has asked for, and that the design lacks."""
    verdict: NeedVerdict
    is_clear_speedup: bool
    is_simulated: bool
    """Whether it has run under the needed load, if there is one."""
    lowest_peak_rps: float
    highest_p99_ms: float
    reserve_share: float
    """The share by which its peak must exceed a load, in case the model overestimates it."""
    has_reserve: bool
    is_peak_overestimated: bool
    """Whether all external systems of its kind stayed below the model's peak."""
    surely_slow: list[UnderLoad]
    """The states in which even a lower bound of its latency is too high."""
    usual_downtime_s: float
    """The shortest downtime after a crash that is noticeable."""

    @property
    def standing(self) -> Standing:
        """The verdict, unless there is a reservation."""
        if self.missed:
            return Reservation.EXCLUDED
        if self.verdict.meets_need and not self.is_clear_speedup:
            return Reservation.SMALL_SPEEDUP
        if self.verdict is NeedVerdict.ENOUGH and not self.is_simulated:
            return Reservation.UNTESTED
        return self.verdict

    @property
    def is_overloaded(self) -> bool:
        """Whether the design cannot serve the needed load."""
        return self.verdict is NeedVerdict.OVERLOADED

    @property
    def is_too_close(self) -> bool:
        """Whether the design meets the need by less than the noise of a simulation."""
        return self.verdict is NeedVerdict.TOO_CLOSE

    def is_downtime_noticeable(self, name: str) -> bool:
        """Return whether the downtime called `name` may be longer than the usual one."""
        wait_s = self.design.wait_s(name)
        return wait_s.may_be_higher or wait_s.value >= self.usual_downtime_s


def assess(question: Question, design: Design, designs: Sequence[Design]) -> Assessment:
    """Return the assessment of one of the designs."""
    allowed_ms = question.p99_ms or math.inf
    usual_downtime_s = USUAL_DOWNTIME_S
    if question.is_wide_area:
        usual_downtime_s += USUAL_LATENCIES * design.latency_ms / 1e3
    return Assessment(
        design=design,
        missed=missed_needs(question, design),
        verdict=need.verdict(question, design),
        is_clear_speedup=is_clear_speedup(question, design, designs),
        is_simulated=need.is_simulated(design),
        lowest_peak_rps=need.lowest_peak_rps(design),
        highest_p99_ms=need.highest_p99_ms(design),
        reserve_share=peak_error_max(question, design),
        has_reserve=need.has_reserve(question, design),
        is_peak_overestimated=is_peak_overestimated(design),
        surely_slow=[state for state in design.under_load if state.p99_ms_min > allowed_ms],
        usual_downtime_s=usual_downtime_s,
    )
