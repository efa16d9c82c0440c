"""Decides which of two curves has the lower median, at which rates, and whether they cross.

Only rates at which both were measured count. A lower peak is no crossover: above it, one curve
has no median to compare.
"""

from collections.abc import Sequence
from typing import NamedTuple

from experiments.analysis.estimates.ratio import TIE_SHARE, Ratio, Verdict


class SharedRate(NamedTuple):
    """A rate that two curves sustain, and the first one's median relative to the second one's."""

    rate_rps: float
    ratio: Ratio


class MedianLead(NamedTuple):
    """The curve with the last clearly lower median is the *winner*. All rates are ascending."""

    is_first: bool
    """Whether the winner is the first curve."""
    shared_rps: Sequence[float]
    lower_rps: Sequence[float]
    """The shared rates at which the winner's median is lower, however slightly."""
    clear_rps: Sequence[float]
    """The rates at which that is conclusive."""
    crossover_rps: Sequence[float]
    """Where the winner takes over: one rate with level medians, or two that bracket it.

    It is empty unless the other curve has a clearly lower median at a lower rate.
    """


def median_lead(shared: Sequence[SharedRate]) -> MedianLead | None:
    """Return the lead, unless neither median is ever clearly lower, or one rate is all there is."""
    clear = [each for each in shared if each.ratio.verdict.is_clear]
    if len(shared) < 2 or not clear:
        return None
    winning = clear[-1].ratio.verdict
    is_first = winning is Verdict.BETTER
    sign = -1 if is_first else 1
    won_rps = [rate_rps for rate_rps, ratio in clear if ratio.verdict is winning]
    lost_rps = [rate_rps for rate_rps, ratio in clear if ratio.verdict is not winning]
    return MedianLead(
        is_first,
        shared_rps=[rate_rps for rate_rps, _ in shared],
        lower_rps=[rate_rps for rate_rps, ratio in shared if sign * ratio.difference > 0],
        clear_rps=won_rps,
        crossover_rps=_crossover(shared, lost_rps[-1], won_rps) if lost_rps else (),
    )


def _crossover(
    shared: Sequence[SharedRate], last_lost_rps: float, won_rps: Sequence[float]
) -> Sequence[float]:
    first_won_rps = min(rate_rps for rate_rps in won_rps if rate_rps > last_lost_rps)
    between = (each for each in shared if last_lost_rps < each.rate_rps < first_won_rps)
    closest = min(between, key=_gap_share, default=None)
    if closest and _gap_share(closest) < TIE_SHARE:
        return [closest.rate_rps]
    return [last_lost_rps, first_won_rps]


def _gap_share(shared: SharedRate) -> float:
    """Return by how much the higher median exceeds the lower one, whichever curve is the first."""
    times = shared.ratio.times.value
    return max(times, 1 / times) - 1
