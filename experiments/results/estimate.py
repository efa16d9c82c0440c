"""What a point says about a measure, and whether two points differ in it.

Every output shows an `Estimate`, and every comparison in words is a `contrast`. So the terminal,
reports, papers and findings cannot disagree about a number, its marks, or a tie.
"""

import math
from collections.abc import Iterable
from typing import Literal, NamedTuple, Self

from experiments.results.limits import Row
from experiments.results.measures import MEASURES, THROUGHPUT
from experiments.results.offered_load import has_no_steady_value
from experiments.results.statistics import Interval, interval, ratio
from experiments.results.window_latency import is_lower_bound

SAME_SHARE = 0.1
"""Two values are called equal if they differ by less than this share."""

MISSING_VALUE, AT_LEAST = "\N{EN DASH}", "\N{GREATER-THAN OR EQUAL TO}"

_PLAIN_MIN, _PLAIN_END = 1e-9, 1e15
_PREFIXES = ((1e9, "G"), (1e6, "M"), (1e3, "k"))


def format_significant(value: float) -> str:
    """Return a number with three significant digits, or `MISSING_VALUE` if it is not finite.

    Only very large and very small numbers have an exponent.
    """
    if not math.isfinite(value):
        return MISSING_VALUE
    if value == 0:
        return "0"
    if not _PLAIN_MIN <= abs(value) < _PLAIN_END:
        return f"{value:.2e}"
    decimals = max(0, 2 - math.floor(math.log10(abs(value))))
    return f"{value:,.{decimals}f}"


def format_rounded(value: float) -> str:
    """Return a number rounded to three significant digits, such as 15,500."""
    return f"{float(f'{value:.3g}'):,.12g}"


def format_ratio(times: float) -> str:
    """Return a ratio without an interval. It has two decimals only if it is below 2."""
    return f"{times:.1f}" if 1.995 <= times < 100 else format_significant(times)


class Estimate(NamedTuple):
    """A median and the ends of its interval, which are equal for a single run."""

    value: float
    low: float
    high: float
    is_lower_bound: bool = False
    """Whether the end of the load has cut short the waits that it measures."""
    is_overloaded: bool = False
    """Whether it is a latency that grows for as long as a run lasts. Then all numbers are nan."""

    @classmethod
    def of(cls, point: Row, measure: str) -> Self:
        """Return a measure of a run, or of a point of `statistics.medians`."""
        if has_no_steady_value(point, measure):
            return cls(math.nan, math.nan, math.nan, is_overloaded=True)
        found = interval(point, measure)
        return cls(*found, is_lower_bound(point, measure) and not math.isnan(found.value))

    def per(self, scale: float) -> Self:
        """Return it in a larger unit."""
        return self._replace(value=self.value / scale, low=self.low / scale, high=self.high / scale)

    @property
    def number(self) -> str:
        """The median alone, with the mark of a lower bound."""
        return AT_LEAST * self.is_lower_bound + format_significant(self.value)

    @property
    def ends(self) -> str:
        """The interval in parentheses; empty if it is not visible, and for a lower bound."""
        value, low, high = map(format_significant, self[:3])
        if self.is_lower_bound or {low, high} == {value}:
            return ""
        high = high.replace(MISSING_VALUE, "\N{INFINITY}")
        return f"({low}\N{EN DASH}{high})"

    def text(self, unit: str = "", *, has_prefix: bool = False) -> str:
        """Return the number, its unit and its interval, if asked with a prefix such as k."""
        prefixes = (each for each in _PREFIXES if has_prefix and abs(self.value) >= each[0])
        scale, prefix = next(prefixes, (1.0, ""))
        scaled = self.per(scale)
        number = scaled.number.replace(AT_LEAST, f"{AT_LEAST} ")
        return " ".join(
            filter(None, [number, prefix, unit * (not self.is_overloaded), scaled.ends])
        )


def measured(point: Row, measure: str, unit: str = "") -> str:
    """Return a measure of a run or a point as text, with this unit."""
    return Estimate.of(point, measure).text(unit, has_prefix=measure == THROUGHPUT)


def in_words(point: Row, measure: str) -> str:
    """Return one of `MEASURES` as text, with its own unit. An overload has no bound."""
    is_overloaded = Estimate.of(point, measure).is_overloaded
    return "unbounded" if is_overloaded else measured(point, measure, MEASURES[measure].unit)


def is_at_most(point: Row, measure: str, bound: float) -> bool:
    """Return whether a measure of a point is known to stay within a bound."""
    found = Estimate.of(point, measure)
    return found.value <= bound and not found.is_lower_bound


Verdict = Literal["equal", "unclear", "ahead"]


def judge(times: Interval, same_share: float = SAME_SHARE) -> Verdict:
    """Return whether a ratio shows a difference: it must be large enough, and not noise."""
    if abs(times.value - 1) < same_share:
        return "equal"
    return "unclear" if math.isnan(times.value) or times.low <= 1 <= times.high else "ahead"


class Contrast(NamedTuple):
    """Two points by one measure."""

    better: Row
    """The one with the higher throughput, or with the lower value of any other measure."""
    worse: Row
    times: Interval
    """The higher value divided by the lower one."""
    verdict: Verdict

    @property
    def in_words(self) -> str:
        """The ratio, such as "2.5 times" or "2.51 times (2.44 to 2.58)"."""
        ends = Estimate(*self.times).ends.replace("\N{EN DASH}", " to ")
        value = (format_significant if ends else format_ratio)(self.times.value)
        return f"{value} times {ends}".strip()

    @property
    def at_least(self) -> str:
        """The lower end of the ratio, rounded down, such as "at least 2.4 times"."""
        steps = 10 if self.times.low >= 1 + SAME_SHARE else 100
        return f"at least {math.floor(steps * self.times.low) / steps:g} times"


def contrast(one: Row, other: Row, measure: str) -> Contrast:
    """Return which of two points is better by a measure, by how much, and whether that is clear."""
    better, worse = ranked([one, other], measure)
    times = ratio(*((better, worse) if measure == THROUGHPUT else (worse, better)), measure)
    of_better, of_worse = Estimate.of(better, measure), Estimate.of(worse, measure)
    is_unbounded = of_worse.is_overloaded or of_better.value > of_worse.value == 0
    verdict = "ahead" if is_unbounded else judge(times)
    is_hidden = of_better.is_overloaded or of_better.is_lower_bound
    is_hidden |= of_worse.is_lower_bound and verdict == "equal"
    return Contrast(better, worse, times, "unclear" if is_hidden else verdict)


def is_ahead(one: Row, other: Row, measure: str) -> bool:
    """Return whether a point is clearly better than another."""
    found = contrast(one, other, measure)
    return found.better is one and found.verdict == "ahead"


def ranked(points: Iterable[Row], measure: str) -> list[Row]:
    """Return points from the best to the worst. Those without a value come last."""

    def place(point: Row) -> float:
        value = Estimate.of(point, measure).value
        return math.inf if math.isnan(value) else -value if measure == THROUGHPUT else value

    return sorted(points, key=place)


def leading(points: Iterable[Row], measure: str) -> list[Row]:
    """Return the best of some points, and then all that are not clearly behind it."""
    best, *others = ranked(points, measure)
    known = (each for each in others if not math.isnan(Estimate.of(each, measure).value))
    return [best, *(each for each in known if not is_ahead(best, each, measure))]
