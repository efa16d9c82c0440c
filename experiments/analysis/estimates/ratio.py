"""A `Ratio` of two measured numbers, and the `Verdict` on which of them is better.

Tables, figures, claims and the advice all use `Ratio.of`, so they cannot disagree about a tie. More
throughput is better, and less of any other measure. A check with its own threshold, as in
`regressions`, shares only the noise test: `times_of` and `judge`.
"""

import math
from collections.abc import Iterable
from enum import Enum, auto
from typing import NamedTuple, Self

from experiments.analysis.estimates.cell import WARNED, Cell
from experiments.analysis.estimates.duets import measure_to_compare
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.noise import Noise, ends_of_ratio, with_reach
from experiments.analysis.estimates.rate_gap import is_off_rate
from experiments.schema.bottleneck import is_unsustainable
from experiments.schema.measures import DOWNTIME, THROUGHPUT, quotient
from experiments.schema.rows import RunOrPoint, as_point, cell

TIE_SHARE = 0.1
"""Two values tie only if they differ by less than this share."""

TIE = "\N{ALMOST EQUAL TO}"
INCONCLUSIVE = "?"


class Verdict(Enum):
    """How a number compares with its base."""

    BETTER = auto()
    WORSE = auto()
    TIE = auto()
    INCONCLUSIVE = auto()
    """The difference may be noise, or a bound allows both directions."""

    @property
    def is_clear(self) -> bool:
        """Whether one of the two numbers leads."""
        return self in (Verdict.BETTER, Verdict.WORSE)


class Ratio(NamedTuple):
    """A number divided by another of the same measure."""

    cell: Cell
    base: Cell
    times: Estimate
    """The quotient with its 95% confidence interval; nan if the base is 0 or either is missing."""
    verdict: Verdict
    """The verdict on the true values, which bounds may leave inconclusive."""
    as_measured: Verdict
    """The verdict on the measured values, whether or not the throughputs are peaks."""

    @classmethod
    def of(cls, cell: Cell, base: Cell) -> Self:
        """Compare two numbers."""
        is_better = _rank(cell.estimate, cell.measure) <= _rank(base.estimate, cell.measure)
        better, worse = (cell, base) if is_better else (base, cell)
        higher, lower = (better, worse) if cell.measure == THROUGHPUT else (worse, better)
        times = times_of(cell.point, base.point, cell.measure)
        lead = times if higher is cell else times_of(base.point, cell.point, cell.measure)
        as_measured = _judge_lead(better, worse, lead)
        if as_measured.is_clear:
            as_measured = Verdict.BETTER if is_better else Verdict.WORSE
        bound = cell.estimate.over(base.estimate).bound
        gap_may_close = lower.estimate.may_be_higher or higher.estimate.may_be_lower
        may_change = gap_may_close if as_measured.is_clear else bound != "exact"
        verdict = Verdict.INCONCLUSIVE if may_change else as_measured
        is_interpolated = cell.estimate.is_interpolated or base.estimate.is_interpolated
        times = times._replace(bound=bound, is_interpolated=is_interpolated)
        return cls(cell, base, times, verdict, as_measured)

    @classmethod
    def if_measured(cls, cell: Cell, base: Cell) -> Self | None:
        """Like `of`, but return None if a number is missing or its point had no reply."""
        has_no_reply = 0 in (cell.point.get(THROUGHPUT), base.point.get(THROUGHPUT))
        if has_no_reply and cell.measure != DOWNTIME:  # Downtime measures just that.
            return None
        is_missing = any(not (c.has_number or c.estimate.is_overloaded) for c in (cell, base))
        return None if is_missing else cls.of(cell, base)

    @property
    def has_number(self) -> bool:
        """Whether `times` is known."""
        return math.isfinite(self.times.value)

    @property
    def is_sustainable(self) -> bool:
        """Whether neither point leaves a replica or its disk behind."""
        return not (is_unsustainable(self.cell.point) or is_unsustainable(self.base.point))

    @property
    def is_busy(self) -> bool:
        """Whether this is a price, and one of its runs was not at light load."""
        return self.cell.is_busy or self.base.is_busy

    @property
    def is_wide(self) -> bool:
        """Whether the interval is too wide even for a tie; False if the ratio is only a bound."""
        is_known = self.times.bound == "exact" and self.times.low > 0 and self.times.high < math.inf
        return is_known and self.times.high / self.times.low > (1 + 2 * TIE_SHARE) ** 2

    @property
    def difference(self) -> float:
        """The number minus its base."""
        return self.cell.estimate.value - self.base.estimate.value

    @property
    def marks(self) -> str:
        """The marks for interpolation, a bound, a tie, an inconclusive result and warnings."""
        if not self.has_number:
            return ""
        signs = {
            TIE: self.verdict is Verdict.TIE,
            INCONCLUSIVE: self.times.bound == "unknown" or self.as_measured is Verdict.INCONCLUSIVE,
            WARNED: bool(self.cell.warnings or self.base.warnings) or self.is_busy,
        }
        further = "".join(sign for sign, applies in signs.items() if applies)
        return self.times.tilde + self.times.mark + further


def compare(point: RunOrPoint, base: RunOrPoint, measure: str) -> Ratio:
    """Compare a measure of two runs or points. For a ratio of peaks, use `speedups.speedup`."""
    return Ratio.of(Cell.of(as_point(point), measure), Cell.of(as_point(base), measure))


def times_of(point: RunOrPoint, base: RunOrPoint, measure: str, choices: int = 1) -> Estimate:
    """Divide two medians, and return the quotient with its 95% confidence interval.

    It is nan if a point ran far from its offered rate, or if only one of them had a soft quota.
    See `ends_of_ratio` for `choices`.
    """
    if is_off_rate(point, measure) or is_off_rate(base, measure) or mixes_quotas(point, base):
        return Estimate.single(math.nan)
    measure = measure_to_compare(point, base, measure)
    times = quotient(float(cell(point, measure)), float(cell(base, measure)))
    if times == 0:  # Zero has no logarithm, and differs from any other number.
        return Estimate.single(0.0)
    low, high = ends_of_ratio(times, Noise.of(point, measure), Noise.of(base, measure), choices)
    if any(Estimate.of(each, measure).is_interpolated for each in (point, base)):
        # Interpolation errors are bounds, not variances from a few repeats, as Welch assumes.
        widest = _with_reach(point, measure).over(_with_reach(base, measure))
        low, high = max(low, widest.low), min(high, widest.high)
    return Estimate(times, low, high)


def mixes_quotas(point: RunOrPoint, base: RunOrPoint) -> bool:
    """Return whether only one of two runs or points had a soft quota: they had other hosts."""
    return bool(point.get("soft_quota_cores")) != bool(base.get("soft_quota_cores"))


def judge(times: Estimate, tie_share: float = TIE_SHARE) -> Verdict:
    """Return the verdict on a quotient of `times_of`, where more is better.

    A tie needs an interval that rules out twice `tie_share`, in both directions.
    """
    if abs(times.value - 1) < tie_share:
        factor_max = 1 + 2 * tie_share
        is_narrow = 1 / factor_max <= times.low and times.high <= factor_max
        return Verdict.TIE if is_narrow else Verdict.INCONCLUSIVE
    if math.isnan(times.value) or times.low <= 1 <= times.high:
        return Verdict.INCONCLUSIVE
    return Verdict.BETTER if times.value > 1 else Verdict.WORSE


def ranked[AnyRow: RunOrPoint](points: Iterable[AnyRow], measure: str) -> list[AnyRow]:
    """Return points from the best to the worst. Points without a value come last."""
    return sorted(points, key=lambda point: _rank(Estimate.of(point, measure), measure))


def leading[AnyRow: RunOrPoint](points: Iterable[AnyRow], measure: str) -> list[AnyRow]:
    """Return the best point, followed by all that are not clearly behind it."""
    best, *others = ranked(points, measure)
    ratios = ((point, compare(best, point, measure)) for point in others)
    return [best, *(p for p, r in ratios if r.base.has_number and not r.as_measured.is_clear)]


def _with_reach(point: RunOrPoint, measure: str) -> Estimate:
    """Return a measure with its 95% interval: that of the interpolation, or else of its noise."""
    estimate = Estimate.of(point, measure)
    if estimate.is_interpolated:
        return estimate
    return Estimate(*with_reach(estimate.value, Noise.of(point, measure).standard_error))


def _rank(estimate: Estimate, measure: str) -> float:
    if math.isnan(estimate.value):
        return math.inf
    return -estimate.value if measure == THROUGHPUT else estimate.value


def _judge_lead(better: Cell, worse: Cell, higher_over_lower: Estimate) -> Verdict:
    """Return whether the better of two numbers clearly leads."""
    if better.estimate.is_overloaded or _is_cut_short(better):
        return Verdict.INCONCLUSIVE
    if worse.estimate.is_overloaded or worse.estimate.value == 0 < better.estimate.value:
        return Verdict.BETTER
    verdict = judge(higher_over_lower)
    return Verdict.INCONCLUSIVE if verdict is Verdict.TIE and _is_cut_short(worse) else verdict


def _is_cut_short(number: Cell) -> bool:
    """Return whether the end of the run truncated a latency or a downtime."""
    return number.measure != THROUGHPUT and number.estimate.may_be_higher
