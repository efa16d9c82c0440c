"""The median of a measure over repeats with its interval, and the ratio of two of them.

A point stores the interval of a measure in two more columns, see `ENDS`.
"""

import math
from typing import NamedTuple

from experiments.analysis.estimates.duets import measure_to_compare
from experiments.analysis.estimates.noise import Noise, ends_of_ratio
from experiments.schema.measures import quotient
from experiments.schema.rows import RunOrPoint, cell

ENDS = ("", "_low", "_high")
"""Endings of the columns with a median and its interval."""


class Interval(NamedTuple):
    """A median, and the ends of its interval over repeats. All are equal for a single one."""

    value: float
    low: float
    high: float

    def over(self, divisor: "Interval") -> "Interval":
        """Return this median divided by another, with the widest interval that their ends allow."""
        high = self.high / divisor.low if divisor.low else math.inf
        return Interval(quotient(self.value, divisor.value), quotient(self.low, divisor.high), high)


def interval(point: RunOrPoint, measure: str) -> Interval:
    """Return a measure of a point with its interval. That of a single run has no width."""
    if f"{measure}_low" not in point:  # A run has no interval.
        value = float(cell(point, measure))
        return Interval(value, value, value)
    return Interval(*(float(cell(point, f"{measure}{end}")) for end in ENDS))


def ratio(point: RunOrPoint, other: RunOrPoint, measure: str) -> Interval:
    """Return a measure of one point divided by that of another, with its confidence interval."""
    measure = measure_to_compare(point, other, measure)
    times = quotient(float(cell(point, measure)), float(cell(other, measure)))
    return with_noise(times, Noise.of(point, measure), Noise.of(other, measure))


def with_noise(times: float, dividend: Noise, divisor: Noise) -> Interval:
    """Return a ratio of two medians with its 95% confidence interval."""
    if times == 0:  # It has no logarithm, and differs from any other number.
        return Interval(0.0, 0.0, 0.0)
    return Interval(times, *ends_of_ratio(times, dividend, divisor))
