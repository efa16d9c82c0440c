"""Compares the peak throughputs of two designs, such as a protocol and its baseline.

A throughput is a peak only if a resource of the hosts limited it. Otherwise it is a lower bound of
the peak, and a ratio with it is a bound as well, or says nothing about the peaks. `compare_peaks`
decides this. Other modules only put its result into words.

The input is a run or a point.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

from experiments.results.bottlenecks.limits import Cause, Limit, is_peak
from experiments.results.estimates.bounds import Bound, Bounded
from experiments.results.estimates.estimate import Row, Verdict, judge, times_in_words
from experiments.results.estimates.guarantees import Guarantees, Loss, guarantees
from experiments.results.estimates.intervals import Interval, interval
from experiments.results.estimates.peaks import AT
from experiments.results.measures import THROUGHPUT
from experiments.results.rows import RunOrPoint

CAPACITY_SHARE_MIN = 0.85
"""The share of the computed capacity that counts as the peak, if no search has looked for more."""

CAPACITY_SHARE_MAX = 1.05
"""A short run can exceed this share of the computed capacity, by one burst of replies too many."""


class Peak(NamedTuple):
    """The highest throughput that was found for a design, with its limit and its guarantees."""

    throughput_rps: Interval
    limit: Limit
    guarantees: Guarantees

    @classmethod
    def of(cls, row: RunOrPoint) -> "Peak":
        """Return what a run or a point shows of the peak of its design."""
        return cls(interval(row, THROUGHPUT), Limit.of(row), guarantees(row))

    @classmethod
    def of_curve(cls, highest: RunOrPoint, last: RunOrPoint) -> "Peak":
        """Return the peak of a curve, given its points with the most throughput and most load."""
        limiting = shows_limit(highest, last)
        limit = Limit(Cause.CLIENTS) if is_held_back(limiting) else Limit.of(limiting)
        return cls.of(highest)._replace(limit=limit)

    @property
    def bounded_rps(self) -> Bounded:
        """The median throughput. It is a lower bound unless a resource of the hosts limited it."""
        return Bounded(self.throughput_rps.value, "exact" if self.limit.is_peak else "at least")


class Gain(NamedTuple):
    """The peak of a design relative to that of a baseline."""

    times: Interval
    """The measured throughput of the design divided by that of the baseline."""
    bound: Bound
    """How the ratio of the peaks relates to `times`."""
    verdict: Verdict
    """Whether the measured throughputs differ clearly, in either direction."""
    loss: Loss
    """The guarantees that the design gives up."""

    @property
    def ratio(self) -> Bounded:
        """The ratio of the medians, with its bound."""
        return Bounded(self.times.value, self.bound)

    @property
    def is_ahead(self) -> bool:
        """Whether the measured throughput of the design is clearly above that of the baseline."""
        return self.verdict == "ahead" and not self.times.value < 1

    @property
    def is_over_a_peak(self) -> bool:
        """Whether the baseline was at its peak, so that the true gain is no lower than `times`."""
        return not self.ratio.may_be_lower

    @property
    def in_words(self) -> str:
        """The ratio with its bound, such as "2.5 times" or "at least 2.4 times"."""
        return times_in_words(self.times, self.bound)


def compare_peaks(design: Peak, baseline: Peak) -> Gain:
    """Return the ratio of two peaks, whether it is exact or a bound, and what it costs."""
    lower, higher = sorted([design.throughput_rps, baseline.throughput_rps])
    is_infinite_ratio = higher.value > lower.value == 0
    return Gain(
        times=design.throughput_rps.over(baseline.throughput_rps),
        bound=design.bounded_rps.over(baseline.bounded_rps).bound,
        verdict="ahead" if is_infinite_ratio else judge(higher.over(lower)),
        loss=Loss(design.guarantees, baseline.guarantees),
    )


def best_of(points: Sequence[Row]) -> Row:
    """Return the point that stands for the highest throughput of one protocol.

    `points` are in the order of their load. A burst does not count if another point is a peak. Of
    throughputs that differ by less than a burst, one that is a peak counts.
    """
    last = points[-1]
    if last.get("peak_role") == AT:
        return last  # A search has found it. Lower loads exceed it only by noise.
    peaks = [point for point in points if reached_peak(point) and not exceeds_capacity(point)]
    if not peaks:
        return max(points, key=_throughput_rps)
    highest_peak = max(peaks, key=_throughput_rps)
    highest = max((point for point in points if not exceeds_capacity(point)), key=_throughput_rps)
    is_tie = highest[THROUGHPUT] <= CAPACITY_SHARE_MAX * highest_peak[THROUGHPUT]
    return highest_peak if is_tie else highest


def _throughput_rps(row: RunOrPoint) -> float:
    return row[THROUGHPUT]


def shows_limit(highest: Row, last: Row) -> Row:
    """Return the point that shows what limits a curve.

    That is the one with the highest throughput, if it saturates a resource. Otherwise it is the
    last one, because a limit shows best under the highest load.
    """
    return highest if is_peak(highest) else last


def is_held_back(row: RunOrPoint) -> bool:
    """Return whether a resource is saturated well below the computed capacity, without a search.

    With few clients or a small window, batches are small, and the resource works on their overhead.
    The throughput is then only where these settings put it: a lower bound of the peak.
    """
    capacity_rps = row.get("capacity_rps", math.inf)
    if row.get("tuned") or not is_peak(row) or not math.isfinite(capacity_rps):
        return False
    return row[THROUGHPUT] < CAPACITY_SHARE_MIN * capacity_rps


def exceeds_capacity(row: RunOrPoint) -> bool:
    """Return whether a throughput is clearly more than the hosts can sustain."""
    return bool(row[THROUGHPUT] > CAPACITY_SHARE_MAX * row.get("capacity_rps", math.inf))


def reached_peak(row: RunOrPoint) -> bool:
    """Return whether a row saturated a resource, and its fixed settings did not hold it back."""
    return is_peak(row) and not is_held_back(row)


def gain_over(design: RunOrPoint, baseline: RunOrPoint) -> Gain:
    """Return `compare_peaks` of two runs or points."""
    return compare_peaks(Peak.of(design), Peak.of(baseline))
