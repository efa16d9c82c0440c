"""Formats the measures of runs and points, and decides whether two points differ in one.

An `Estimate` is the median of a measure with its interval over the repeats, and a `Contrast`
compares two points by one measure.

Every output shows an `Estimate`, and every comparison in words is a `contrast`. So the terminal,
reports, papers and programs cannot disagree about a number, its marks, or a tie.

A number may be only a *bound*. For example, if requests were still waiting when a run ended, their
true latency is at least the measured one. Such a number has a *mark*, the sign for "at least" or
"at most". The latency of an overloaded system grows with the length of the run, and has no value
at all.
"""

import math
from collections.abc import Iterable
from typing import Literal, NamedTuple, Self, TypeVar, assert_never

from actors.notation.formatting import (
    MISSING_VALUE,
    format_ratio,
    format_significant,
    si_prefix,
)
from experiments.analysis.estimates.bounds import Bounded
from experiments.analysis.estimates.intervals import Interval, interval, ratio
from experiments.metrics.offered_load import has_no_steady_value
from experiments.metrics.window_latency import is_lower_bound
from experiments.schema.bottleneck import Bound, is_unsustainable
from experiments.schema.measures import MEASURES, THROUGHPUT
from experiments.schema.rows import RunOrPoint

SAME_SHARE = 0.1
"""Two values are called equal only if they differ by less than this share."""

AT_LEAST = "\N{GREATER-THAN OR EQUAL TO}"
AT_MOST = "\N{LESS-THAN OR EQUAL TO}"

Row = TypeVar("Row", bound=RunOrPoint)


_SECONDS_MIN = 0.1


class Estimate(NamedTuple):
    """A median and the ends of its interval, which are equal for a single run."""

    value: float
    low: float
    high: float
    is_lower_bound: bool = False
    """Whether the true value may be higher, because requests still waited when the run ended."""
    is_overloaded: bool = False
    """Whether it is a latency that grows for as long as a run lasts. Then all numbers are nan."""
    is_upper_bound: bool = False
    """Whether it is a throughput that the hosts cannot sustain."""

    @classmethod
    def of(cls, point: RunOrPoint, measure: str) -> Self:
        """Return a measure of a run, or of a point of `points.medians`."""
        if has_no_steady_value(point, measure):
            return cls(math.nan, math.nan, math.nan, is_overloaded=True)
        median, low, high = interval(point, measure)
        if measure == THROUGHPUT:
            return cls(median, low, high, is_upper_bound=is_unsustainable(point))
        return cls(median, low, high, is_lower_bound(point, measure) and not math.isnan(median))

    def per(self, scale: float) -> Self:
        """Return the estimate in a unit that is `scale` times as large."""
        return self._replace(value=self.value / scale, low=self.low / scale, high=self.high / scale)

    @property
    def bound(self) -> Bound:
        """How the true value relates to the median."""
        if self.is_upper_bound:
            return "at most"
        return "at least" if self.is_lower_bound else "exact"

    @property
    def mark(self) -> str:
        """The sign of its bound; empty if it is exact."""
        return with_bound("", self.bound)

    @property
    def bounded(self) -> Bounded:
        """The median with its bound."""
        return Bounded(self.value, self.bound)

    @property
    def number(self) -> str:
        """The median alone, with the mark of a bound."""
        return self.mark + format_significant(self.value)

    @property
    def ends(self) -> str:
        """The interval in parentheses; empty for a lower bound, or if it rounds to the median."""
        ends = _visible_ends(Interval(self.value, self.low, self.high))
        if self.is_lower_bound or not ends:
            return ""
        low, high = ends
        return f"({low}\N{EN DASH}{high})"

    def is_short_time(self, unit: str) -> bool:
        """Return whether it is a time in seconds that reads better in ms."""
        return unit == "s" and 0 < self.value < _SECONDS_MIN

    def text(self, unit: str = "", *, has_prefix: bool = False) -> str:
        """Return the number, its unit and its interval, if asked with a prefix such as k.

        A short time in seconds is written in ms.
        """
        if self.is_short_time(unit):
            return self.per(1e-3).text("ms")
        scale, prefix = si_prefix(self.value) if has_prefix else (1.0, "")
        scaled = self.per(scale)
        parts = [
            self.mark,
            format_significant(scaled.value),
            prefix,
            "" if self.is_overloaded else unit,
            scaled.ends,
        ]
        return " ".join(part for part in parts if part)


def _visible_ends(median_and_ends: Interval) -> tuple[str, str] | None:
    """Return the ends of an interval as texts, or None if both look like its median."""
    value, low, high = map(format_significant, median_and_ends)
    if low == value == high:
        return None
    return low, high.replace(MISSING_VALUE, "\N{INFINITY}")


def with_bound(number: str, bound: Bound) -> str:
    """Return the text of a number for a table, with the mark of its bound.

    A ratio of two lower bounds says nothing about the true one, and stands in parentheses.
    """
    match bound:
        case "exact":
            return number
        case "at least":
            return AT_LEAST + number
        case "at most":
            return AT_MOST + number
        case "unknown":
            return f"({number})"
        case _:
            assert_never(bound)


def times_in_words(times: Interval, bound: Bound) -> str:
    """Return a ratio, such as "2.5 times", "2.51 times (2.44 to 2.58)" or "at least 2.4 times".

    "At least" states the low end of the interval, rounded down, and "at most" the high end, rounded
    up. Both have one decimal, or two if they are below 1 + `SAME_SHARE`.
    """
    is_finite = math.isfinite(times.low) and math.isfinite(times.high)
    if bound == "at least" and math.isfinite(times.low):
        scale = 10 if times.low >= 1 + SAME_SHARE else 100
        return f"at least {math.floor(scale * times.low) / scale:g} times"
    if bound == "at most" and is_finite:
        scale = 10 if times.high >= 1 + SAME_SHARE else 100
        return f"at most {math.ceil(scale * times.high) / scale:g} times"
    if ends := _visible_ends(times):
        low, high = ends
        text = f"{format_significant(times.value)} times ({low} to {high})"
    else:
        text = f"{format_ratio(times.value)} times"
    return Bounded(times.value, bound).qualify(text)


def measure_text(point: RunOrPoint, measure: str, unit: str = "") -> str:
    """Return a measure of a run or a point as text, with this unit."""
    return Estimate.of(point, measure).text(unit, has_prefix=measure == THROUGHPUT)


def measure_with_unit(point: RunOrPoint, measure: str) -> str:
    """Return one of `MEASURES` as text with its unit, or "unbounded" for an overloaded latency."""
    is_overloaded = Estimate.of(point, measure).is_overloaded
    return "unbounded" if is_overloaded else measure_text(point, measure, MEASURES[measure].unit)


def is_at_most(point: RunOrPoint, measure: str, bound: float) -> bool:
    """Return whether a measure of a point is known to stay within a bound."""
    estimate = Estimate.of(point, measure)
    return estimate.value <= bound and not estimate.is_lower_bound


Verdict = Literal["equal", "unclear", "ahead"]
"""Whether two values are about equal, may differ only by noise, or differ clearly."""


def judge(times: Interval, same_share: float = SAME_SHARE) -> Verdict:
    """Return whether an `intervals.ratio` shows a tie, a difference, or neither.

    A tie needs an interval that rules out twice `same_share`, in both directions.
    """
    if abs(times.value - 1) < same_share:
        factor_max = 1 + 2 * same_share
        is_narrow = 1 / factor_max <= times.low and times.high <= factor_max
        return "equal" if is_narrow else "unclear"
    may_be_noise = math.isnan(times.value) or times.low <= 1 <= times.high
    return "unclear" if may_be_noise else "ahead"


class Contrast(NamedTuple):
    """Two points by one measure."""

    better: RunOrPoint
    """The one with the higher throughput, or with the lower value of any other measure."""
    worse: RunOrPoint
    times: Interval
    """The higher value divided by the lower one, with its confidence interval."""
    verdict: Verdict
    bound: Bound = "exact"
    """How the true ratio relates to `times`, if the end of a run has cut a wait short."""

    @property
    def in_words(self) -> str:
        """The ratio, such as "2.5 times" or "2.51 times (2.44 to 2.58)"."""
        return times_in_words(self.times, self.bound)


def contrast(one: RunOrPoint, other: RunOrPoint, measure: str) -> Contrast:
    """Return which of two points is better by a measure, by how much, and whether that is clear.

    This compares what was measured. For a ratio of peaks, use `gains.compare_peaks`.
    """
    better, worse = ranked([one, other], measure)
    higher, lower = (better, worse) if measure == THROUGHPUT else (worse, better)
    times = ratio(higher, lower, measure)
    bound = _bound_of_ratio(higher, lower, measure)
    verdict = _verdict(Estimate.of(better, measure), Estimate.of(worse, measure), times)
    return Contrast(better, worse, times, verdict, bound)


def ratio_in_words(point: RunOrPoint, baseline: RunOrPoint, measure: str) -> str:
    """Return a measure of a point relative to that of a baseline, such as "at least 2.4 times".

    There is no ratio if a value is missing, if it is a latency that grows for as long as a run
    lasts, or if both values are only lower bounds.
    """
    times = ratio(point, baseline, measure)
    bound = _bound_of_ratio(point, baseline, measure)
    is_overloaded = has_no_steady_value(point, measure) or has_no_steady_value(baseline, measure)
    if is_overloaded or bound == "unknown" or not math.isfinite(times.value):
        return MISSING_VALUE
    return times_in_words(times, bound)


def _bound_of_ratio(point: RunOrPoint, baseline: RunOrPoint, measure: str) -> Bound:
    """Return how the true ratio of a measure relates to the measured one."""
    return Estimate.of(point, measure).bounded.over(Estimate.of(baseline, measure).bounded).bound


def _verdict(better: Estimate, worse: Estimate, times: Interval) -> Verdict:
    """Return whether the better of two estimates is clearly ahead, given their ratio."""
    if better.is_overloaded or better.is_lower_bound:
        return "unclear"
    only_worse_is_zero = worse.value == 0 and better.value > 0
    if worse.is_overloaded or only_worse_is_zero:
        return "ahead"
    verdict = judge(times)
    if verdict == "equal" and worse.is_lower_bound:
        return "unclear"
    return verdict


def is_ahead(one: RunOrPoint, other: RunOrPoint, measure: str) -> bool:
    """Return whether a point is clearly better than another."""
    comparison = contrast(one, other, measure)
    return comparison.better is one and comparison.verdict == "ahead"


def ranked(points: Iterable[Row], measure: str) -> list[Row]:
    """Return points from the best to the worst. Those without a value come last."""

    def sort_key(point: Row) -> float:
        value = Estimate.of(point, measure).value
        if math.isnan(value):
            return math.inf
        return -value if measure == THROUGHPUT else value

    return sorted(points, key=sort_key)


def leading(points: Iterable[Row], measure: str) -> list[Row]:
    """Return the best of some points, and then all that are not clearly behind it."""
    best, *others = ranked(points, measure)
    with_value = [point for point in others if not math.isnan(Estimate.of(point, measure).value)]
    return [best, *(point for point in with_value if not is_ahead(best, point, measure))]
