"""Finds the request rate above which a protocol has the lower median, on two whole curves.

Only measured rates are quoted. Above its peak, a protocol's latency grows without bound, so a
clearly lower peak counts as one more rate at which it loses.
"""

from collections.abc import Iterator, Sequence
from enum import Enum, auto
from typing import NamedTuple

from experiments.analysis.comparison_table.table import ComparisonTable, Row
from experiments.analysis.estimates.ratio import TIE_SHARE, Ratio, Verdict
from experiments.schema.measures import MEDIAN, THROUGHPUT
from experiments.schema.peak_roles import AT, RATE


class Onset(Enum):
    """What the measurements say about where the lead begins."""

    NEAR = auto()
    """The medians are level at the rate."""
    BETWEEN = auto()
    """The winner is behind or tied at the first of two rates, and leads from the second."""
    UNKNOWN = auto()
    """The winner leads from the first rate to the last. Lower rates are inconclusive, if any."""


class Crossover(NamedTuple):
    """From where one of two protocols has the lower median."""

    winner: Row
    onset: Onset
    rates_rps: Sequence[float]


class _Step(NamedTuple):
    rate_rps: float
    ratio: Ratio


def crossover(table: ComparisonTable, row: Row) -> Crossover | None:
    """Compare a row's curve with its baseline's, if only the protocol varies."""
    if table.keys or row.baseline is None or table.question.measure not in (THROUGHPUT, MEDIAN):
        return None
    return _lead(row, row.baseline) or _lead(row.baseline, row)


def _lead(winner: Row, loser: Row) -> Crossover | None:
    steps = list(_at_shared_rates(winner, loser))
    if len(steps) < 2:  # The answer line has the only ratio.
        return None
    steps += _at_lower_peak(winner, loser, above_rps=steps[-1].rate_rps)
    first_lead, last_rps = None, steps[-1].rate_rps
    while steps and steps[-1].ratio.verdict is Verdict.BETTER:
        first_lead = steps.pop()
    if first_lead is None:
        return None
    if steps and _ends_level(steps):
        return Crossover(winner, Onset.NEAR, [_closest_tie(steps).rate_rps])
    conclusive = [each for each in steps if each.ratio.verdict is not Verdict.INCONCLUSIVE]
    if conclusive and conclusive[-1].ratio.verdict is not Verdict.BETTER:
        return Crossover(winner, Onset.BETWEEN, [conclusive[-1].rate_rps, first_lead.rate_rps])
    if first_lead.ratio.cell.measure != MEDIAN:  # That would only repeat the ratio of the peaks.
        return None
    return Crossover(winner, Onset.UNKNOWN, sorted({first_lead.rate_rps, last_rps}))


def _at_shared_rates(winner: Row, loser: Row) -> Iterator[_Step]:
    own, other = _by_rate(winner), _by_rate(loser)
    for rate_rps in sorted(own.keys() & other.keys()):
        if ratio := own[rate_rps].ratio(other[rate_rps], MEDIAN):
            yield _Step(rate_rps, ratio)


def _by_rate(row: Row) -> dict[float, Row]:
    open_loops = (each for each in row.loads if each.highest["peak_role"] == RATE)
    return {each.highest["arrival_rate_rps"]: each for each in open_loops}


def _at_lower_peak(winner: Row, loser: Row, above_rps: float) -> Iterator[_Step]:
    peaks = winner.peak, loser.peak
    gain, lower_rps = Ratio.if_measured(*peaks), min(each.estimate.value for each in peaks)
    are_measured = all(each.point["peak_role"] == AT for each in peaks)
    if are_measured and gain and gain.verdict.is_clear and lower_rps > above_rps:
        yield _Step(lower_rps, gain)


def _ends_level(steps: Sequence[_Step]) -> bool:
    """Return whether the last medians tie, or are as close right after a clear deficit."""
    *lower, last = (each.ratio for each in steps)
    was_behind = bool(lower) and lower[-1].verdict is Verdict.WORSE
    is_close = not last.verdict.is_clear and abs(last.times.value - 1) < TIE_SHARE
    return last.verdict is Verdict.TIE or (was_behind and is_close)


def _closest_tie(steps: Sequence[_Step]) -> _Step:
    """Walk down from the last tie, for as long as the winner is ahead and the medians converge."""
    closest, *lower = reversed(steps)
    for step in lower:
        lead_share = 1 - closest.ratio.times.value
        if step.ratio.verdict is not Verdict.TIE or abs(1 - step.ratio.times.value) >= lead_share:
            break
        closest = step
    return closest
