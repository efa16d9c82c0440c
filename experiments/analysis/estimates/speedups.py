"""Compares the peak throughputs of two designs, such as a protocol and its baseline.

`Limit.bound` says whether a throughput is a peak, or a lower or upper bound on it. A ratio with a
bound is a bound as well, or says nothing about the peaks. `compare_peaks` decides this.
Other modules only put its result into words.

The input is a run or a point.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

from experiments.analysis.estimates.bounds import Bounded
from experiments.analysis.estimates.estimate import Row, Verdict, judge, times_in_words
from experiments.analysis.estimates.guarantees import Guarantees, Loss, guarantees
from experiments.analysis.estimates.intervals import Interval, interval, ratio, with_noise
from experiments.analysis.estimates.noise import Noise
from experiments.schema.bottleneck import BURST_FACTOR, Bound, Limit, is_peak, is_unsustainable
from experiments.schema.measures import THROUGHPUT, quotient
from experiments.schema.peak_roles import AT
from experiments.schema.rows import RunOrPoint


class Peak(NamedTuple):
    """The highest throughput that was found for a design, with its limit and its guarantees."""

    throughput_rps: Interval
    limit: Limit
    guarantees: Guarantees
    row: RunOrPoint | None = None
    """Where it was measured. Without that, the throughput is exact."""

    @classmethod
    def of(cls, row: RunOrPoint) -> "Peak":
        """Return what a run or a point shows of the peak of its design."""
        return cls(interval(row, THROUGHPUT), Limit.of(row), guarantees(row), row)

    @property
    def bounded_rps(self) -> Bounded:
        """The median throughput. It is a bound unless it is a peak."""
        return Bounded(self.throughput_rps.value, self.limit.bound)

    def over(self, divisor: "Peak") -> Interval:
        """Return this throughput divided by another, with its confidence interval."""
        if self.row is not None and divisor.row is not None:
            return ratio(self.row, divisor.row, THROUGHPUT)
        times = quotient(self.throughput_rps.value, divisor.throughput_rps.value)
        return with_noise(times, self._noise, divisor._noise)

    @property
    def _noise(self) -> Noise:
        return Noise() if self.row is None else Noise.of(self.row, THROUGHPUT)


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
    lower, higher = sorted([design, baseline], key=lambda peak: peak.throughput_rps.value)
    is_infinite_ratio = higher.throughput_rps.value > lower.throughput_rps.value == 0
    return Gain(
        times=design.over(baseline),
        bound=design.bounded_rps.over(baseline.bounded_rps).bound,
        verdict="ahead" if is_infinite_ratio else judge(higher.over(lower)),
        loss=Loss(design.guarantees, baseline.guarantees),
    )


def best_of(points: Sequence[Row]) -> Row:
    """Return the point that stands for the highest throughput of one protocol.

    `points` differ in their load. The highest throughput gives way to a peak that nearly equals
    it. A burst gives way to a peak that is closer to the computed capacity, and an unsustainable
    throughput to any peak.
    """
    # Lower loads exceed the peak that a search has found only by noise.
    points = [point for point in points if point.get("peak_role") == AT] or points
    highest = max(points, key=_throughput_rps)
    peaks = [point for point in points if is_peak(point) and not exceeds_capacity(point)]
    if not peaks:
        return highest
    peak = max(peaks, key=_throughput_rps)
    if is_unsustainable(highest):
        return peak
    if exceeds_capacity(highest):
        return min(peak, highest, key=_distance_from_capacity)
    return peak if highest[THROUGHPUT] <= BURST_FACTOR * peak[THROUGHPUT] else highest


def _throughput_rps(row: RunOrPoint) -> float:
    return row[THROUGHPUT] if row[THROUGHPUT] > 0 else 0.0  # It is nan without a valid run.


def _distance_from_capacity(row: RunOrPoint) -> float:
    return abs(row[THROUGHPUT] / row["capacity_rps"] - 1)


def exceeds_capacity(row: RunOrPoint) -> bool:
    """Return whether a throughput is more than the hosts can sustain: it has counted a burst."""
    return bool(row[THROUGHPUT] > BURST_FACTOR * row.get("capacity_rps", math.inf))


def gain_over(design: RunOrPoint, baseline: RunOrPoint) -> Gain:
    """Return `compare_peaks` of two runs or points."""
    return compare_peaks(Peak.of(design), Peak.of(baseline))
