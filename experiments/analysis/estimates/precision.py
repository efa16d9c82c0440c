"""Confidence intervals for experiments that repeat each run until the results are precise enough.

The user asks for a *precision*, such as 2% of the median. The *reach* of an interval is its
half-width. `exactness` returns the reach that some repeats have attained, and how many repeats the
precision needs.

The interval is built as follows:

- Its middle is the median, which a single disturbed run does not move.
- Its reach is Student's t half-width, times `WIDENING`. The plain interval would be too narrow,
  because a series that is checked after each run stops when its variance happens to be low.
- If half of the runs are slow, the median may still be a fast one. So with at least
  `REPEATS_FOR_CONFIDENCE` repeats, the interval also covers the order-statistics interval.

The stopping rule is adapted from Chow and Robbins (1965, On the asymptotic theory of fixed-width
sequential confidence intervals for the mean, Annals of Mathematical Statistics 36, 457-462): repeat
until the interval is as narrow as asked. Their rule is for a mean and for many repeats, so their
proof does not cover ours.

Two protocols count as different if their intervals do not overlap. Runs are repeated until that is
clear, unless the medians differ by less than the precision.

`tests/benchmarks/precision/coverage.py` measures how often these intervals contain the true value,
and how often they report equal protocols as different.
"""

import math
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
from numpy.typing import ArrayLike

from actors.notation.formatting import counted
from actors.protocols.clients.latency_histogram import BUCKET_WIDTH
from actors.services.kv_filling import FILLING_SHARE_MAX
from experiments.metrics import offered_load
from experiments.metrics.measurement_window import Floats
from experiments.metrics.student_t import student_t_975
from experiments.metrics.window_latency import is_lower_bound
from experiments.schema.rows import Run, cell

REPEATS_MIN = 3
"""The fewest repeats that show run-to-run noise."""

REPEATS_FOR_CONFIDENCE = 6
"""With fewer repeats, not even their range contains the median with 95% confidence."""

WIDENING = 1.48
"""Width of the interval, relative to a mean's interval after a fixed number of repeats.

With it, the interval contains the true median in 95 of 100 cases, whatever the variance. The median
alone needs a factor of 1.25.
"""

MEASURES: Mapping[str, str] = {"throughput_rps": "throughput", "latency_ms_p99": "p99"}
"""The measures that must meet the precision, with their names."""


def intervals_per_deviation(repeats: ArrayLike) -> Floats:
    """Return how far an interval reaches from the median, in standard deviations of the repeats."""
    count = np.asarray(repeats, float)
    reach: Floats = WIDENING * student_t_975(np.maximum(count - 1, 1)) / count**0.5
    return reach


def outside(repeats: Any) -> Any:
    """Return how many values at each end lie outside the 95% confidence interval of the median.

    Each repeat is above the median with a probability of one half, whatever the distribution. This
    is the normal approximation of the binomial distribution, whose deviation is sqrt(repeats) / 2.
    0.98 is half of the normal quantile 1.96.
    """
    return np.maximum((repeats - 1) / 2 - 0.98 * repeats**0.5, 0.0) // 1


def interval_reach(values: Floats) -> Floats:
    """Return how far the interval of repeats reaches from their median.

    `values` has the shape (repeats, ...), with at least 2 repeats.
    """
    count = len(values)
    reach: Floats = values.std(axis=0, ddof=1) * intervals_per_deviation(count)
    if count >= REPEATS_FOR_CONFIDENCE:
        rank = int(outside(count))
        median = np.median(values, axis=0)
        ascending = np.sort(values, axis=0)
        low, high = ascending[[rank, -1 - rank]]  # `rank` values lie outside at each end.
        reach = np.maximum(reach, np.maximum(median - low, high - median))
    return reach


def reaches_apart(medians: ArrayLike, reaches: ArrayLike, asked_share: float) -> Floats:
    """Return the reach that the intervals of two protocols need so as not to overlap.

    All arrays have the shape (..., 2), for the two protocols. The result is inf unless their
    comparison is inconclusive: both intervals are as narrow as `asked_share` demands, and they
    overlap although the medians differ by more than that share. Then each interval may reach to the
    midpoint of the medians, or up to the other interval if that is further away.
    """
    medians, reaches = np.asarray(medians, float), np.asarray(reaches, float)
    asked_reach = asked_share * medians
    distance = np.abs(medians[..., :1] - medians[..., 1:])
    are_exact = (reaches <= asked_reach).all(axis=-1, keepdims=True)
    overlap = reaches.sum(axis=-1, keepdims=True) > distance
    is_undecided = are_exact & overlap & (distance > asked_reach.max(axis=-1, keepdims=True))
    reach_of_other = reaches[..., ::-1]
    needed: Floats = np.where(
        is_undecided, np.maximum(distance / 2, distance - reach_of_other), math.inf
    )
    return needed


is_given = offered_load.answers_offered_rate
"""Returns whether the throughput is given by the offered load, because the system keeps up."""


def rounding(run: Run | pd.DataFrame, measure: str) -> Any:
    """Return the share by which a measure of a run, or of each run, may be rounded.

    A percentile may be off by half a bucket of its histogram. A throughput may be off by one burst
    of replies, because the measurement window counts only whole bursts.
    """
    if measure == "throughput_rps":
        return np.nan_to_num(run.get("burst_share", 0.0))
    return BUCKET_WIDTH / 2 if "_ms_p" in measure else 0.0


class Exactness(NamedTuple):
    """How exactly a measure of a point is known."""

    share: float
    """How far its interval reaches from the median, as a share of the median; inf if unknown."""
    measure: str
    """The name of the measure."""
    repeats_needed: int = 1
    """How many valid repeats are expected to be enough."""
    median: float = math.nan
    reason: str = ""
    """Why the measure is not more exact; empty if the load dictates it, or if no run is valid."""

    @property
    def percent(self) -> str:
        """`share` in percent, rounded up; "-" if unknown."""
        if self.share == math.inf:
            return "-"
        # Rounding first removes the error of binary fractions.
        return f"{math.ceil(round(1000 * self.share, 6)) / 10:.1f}"

    def __str__(self) -> str:
        return f"{self.measure} within {self.percent}%"


def why_repeats_cannot_tell(rows: Sequence[Run], measure: str) -> str:
    """Return why no number of similar repeats can determine a measure, or ""."""

    def is_usual(holds: Iterable[bool]) -> bool:
        """Return whether something holds for at least half of the repeats."""
        return 2 * sum(holds) >= max(1, len(rows))

    if is_usual(offered_load.has_no_steady_value(row, measure) for row in rows):
        return "the system is overloaded, so its latency has no steady value; offer a lower rate"
    if any(is_lower_bound(row, measure) for row in rows):
        return "it is only a lower bound: requests were still waiting when the load ended"
    if is_usual(row.get("filling_share", 0.0) > FILLING_SHARE_MAX for row in rows):
        return "the store was still filling; set kv_writes=put, or a longer warmup_s"
    return ""


def exactness_without_chance(row: Run, measure: str) -> Exactness:
    """Return how exactly a single deterministic run determines a measure.

    Repeats would be equal, so the only error comes from measuring for a finite time. A run stores
    it as `throughput_error_share` or `p99_error_share`. With faults, the measured time is part of
    the experiment, so this error does not arise.
    """
    name = MEASURES[measure]
    median = float(cell(row, measure))
    if reason := why_repeats_cannot_tell([row], measure):
        return Exactness(math.inf, name, median=median, reason=reason)
    if row["run_length"] != "fixed" and math.isnan(row["window_s"]):
        reason = "the run ended before it was steady; set a longer duration_s"
        return Exactness(math.inf, name, median=median, reason=reason)
    error = 0.0 if row["faults"] else cell(row, f"{name}_error_share")
    if math.isnan(error):
        reason = "its error is unknown; measure again with another --out and a longer duration_s"
        return Exactness(math.inf, name, median=median, reason=reason)
    reason = "it depends on the length of the run; set a longer duration_s"
    return Exactness(max(error, rounding(row, measure)), name, median=median, reason=reason)


def exactness(
    rows: Sequence[Run], measure: str, asked_share: float, least: int, most: int
) -> Exactness:
    """Return how exactly the valid repeats in `rows` determine a measure.

    The result also estimates how many repeats, from `least` to `most`, would bring the reach of the
    interval down to `asked_share` of the median.
    """
    if len(rows) < max(least, 2):  # A single run has no variance.
        reason = f"it rests on {counted(len(rows), 'valid run')}" if rows else ""
        return Exactness(math.inf, MEASURES[measure], repeats_needed=least, reason=reason)
    if reason := why_repeats_cannot_tell(rows, measure):
        return Exactness(math.inf, MEASURES[measure], len(rows), reason=reason)
    values = np.array([cell(row, measure) for row in rows], float)
    median = float(np.median(values))
    if not median > 0:  # More repeats would not answer requests.
        reason = "requests were not answered"
        return Exactness(math.inf, MEASURES[measure], len(rows), reason=reason)
    is_open_loop = measure == "throughput_rps" and rows[0].get("arrival_rate_rps", 0) > 0
    if is_open_loop and offered_load.sustained_load(pd.DataFrame(rows)).mean() > 0.5:
        # The system keeps up, so its throughput is the offered rate.
        return Exactness(0.0, MEASURES[measure], median=median)
    deviation = float(values.std(ddof=1)) / median
    # Predict the reach for each number of repeats in `counts`, which begins with the present one.
    # It shrinks in proportion to the width of the t interval, but the rounding error stays.
    counts = np.arange(len(rows), max(most, len(rows)) + 1)
    rounding_share = float(np.median([rounding(row, measure) for row in rows]))
    widths = intervals_per_deviation(counts)
    reach_share = float(interval_reach(values)) / median
    expected_shares = reach_share * widths / widths[0] + rounding_share
    present_share = float(expected_shares[0])
    # If the rounding alone exceeds the asked share, no number of repeats is enough. Then aim at
    # twice the rounding, beyond which more repeats hardly help.
    useful_share = asked_share if rounding_share < asked_share else 2 * rounding_share
    sufficient_counts = counts[expected_shares <= useful_share]
    repeats_needed = sufficient_counts.min(initial=counts[-1])  # The most, if none is enough.
    if rounding_share < present_share / 2:
        reason = f"single runs differ by {deviation:.0%}"
    elif measure == "throughput_rps":
        reason = "clients get many replies at once; set a longer duration_s"
    else:
        reason = f"latencies have an error of {rounding_share:.1%}"
    return Exactness(present_share, MEASURES[measure], int(repeats_needed), median, reason)
