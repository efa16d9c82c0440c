"""The median of a measure over repeats with its interval, and the ratio of two of them."""

import math
from typing import NamedTuple

from experiments.results.rows import RunOrPoint, cell

ENDS = ("", "_low", "_high")
"""Endings of the columns with a median and its interval."""


class Interval(NamedTuple):
    """A median, and the ends of its interval over repeats. All are equal for a single one."""

    value: float
    low: float
    high: float

    def over(self, divisor: "Interval") -> "Interval":
        """Return the ratio of the medians. Its interval covers all ratios of values in theirs."""
        high = self.high / divisor.low if divisor.low else math.inf
        return Interval(quotient(self.value, divisor.value), quotient(self.low, divisor.high), high)


def interval(point: RunOrPoint, measure: str) -> Interval:
    """Return a measure of a run, or of a point of `medians`."""
    if f"{measure}_low" not in point:  # A run has no interval.
        value = float(cell(point, measure))
        return Interval(value, value, value)
    return Interval(*(float(cell(point, f"{measure}{end}")) for end in ENDS))


def ratio(point: RunOrPoint, other: RunOrPoint, measure: str) -> Interval:
    """Return a measure of one point divided by that of another.

    The interval covers all ratios of the values in theirs. So it includes 1 if they overlap.
    """
    return interval(point, measure).over(interval(other, measure))


def quotient(numerator: float, denominator: float) -> float:
    """Return the quotient of two numbers, or nan if the denominator is 0."""
    return numerator / denominator if denominator else math.nan
