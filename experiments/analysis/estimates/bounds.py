"""A number that may be only a bound, such as the throughput of a run that is not at its peak."""

from collections.abc import Callable
from typing import NamedTuple

from experiments.analysis.estimates.intervals import Interval
from experiments.schema.bottleneck import Bound

_INVERSE: dict[Bound, Bound] = {
    "exact": "exact",
    "at least": "at most",
    "at most": "at least",
    "unknown": "unknown",
}


class Bounded(NamedTuple):
    """A measured value, and whether the true one may be higher or lower."""

    value: float
    bound: Bound = "exact"
    ends: tuple[float, float] | None = None
    """The ends of its interval, if it has repeats that differ."""

    @classmethod
    def of(cls, interval: Interval, bound: Bound = "exact") -> "Bounded":
        """Return a median with its interval."""
        value, low, high = interval
        return cls(value, bound, (low, high) if low < high else None)

    @property
    def interval(self) -> Interval:
        """The value and its ends. All are equal if it has no `ends`."""
        return Interval(self.value, *(self.ends or (self.value, self.value)))

    def converted(self, convert: Callable[[float], float]) -> "Bounded":
        """Return this value in another unit. `convert` must keep the order of numbers."""
        return Bounded.of(Interval(*map(convert, self.interval)), self.bound)

    @property
    def may_be_higher(self) -> bool:
        """Whether the true value may be above the measured one."""
        return self.bound in ("at least", "unknown")

    @property
    def may_be_lower(self) -> bool:
        """Whether the true value may be below the measured one."""
        return self.bound in ("at most", "unknown")

    def over(self, divisor: "Bounded") -> "Bounded":
        """Return this value divided by another positive one, and the bound of that ratio.

        Dividing by a lower bound gives an upper bound. So the ratio of two lower bounds is unknown.
        """
        ratio = self.interval.over(divisor.interval)
        inverse = _INVERSE[divisor.bound]
        if inverse in ("exact", self.bound):
            return Bounded.of(ratio, self.bound)
        if self.bound == "exact":
            return Bounded.of(ratio, inverse)
        return Bounded.of(ratio, "unknown")

    def as_percent_more(self) -> "Bounded":
        """Return this ratio as the percentage by which it exceeds 1."""
        return self.converted(lambda times: 100 * (times - 1))

    def qualify(self, number: str) -> str:
        """Return the text of the value with its bound, such as "at least 4.3"."""
        if self.bound == "exact":
            return number
        if self.bound == "unknown":
            return f"{number} (not at the peaks)"
        return f"{self.bound} {number}"
