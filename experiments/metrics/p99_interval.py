"""Estimates how far the results of one run may be from its long-run values.

Queued requests delay each other, so their latencies are correlated. The window is therefore cut
into a few long *blocks*, and only whole blocks count as independent samples (batch means).
"""

import math
from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.latency_histogram import BUCKET_WIDTH, BUCKETS, Counts, percentile_s
from experiments.metrics.student_t import student_t_975
from experiments.suite.run_config import BIN_S

P99_INTERVAL_SHARE_MAX = 0.1
"""A p99 with a wider interval is shown with it, and a random simulation keeps running."""

BLOCKS = 5
"""More blocks would be shorter than the busy periods of a queue near saturation."""

THIRDS = 3

INTERVAL_COLUMNS = {
    "latency_ms_p95": ("p95_interval_low_ms", "p95_interval_high_ms"),
    "latency_ms_p99": ("p99_interval_low_ms", "p99_interval_high_ms"),
    "latency_ms_p999": ("p999_interval_low_ms", "p999_interval_high_ms"),
}
"""The columns with the ends of `interval_s`, for each tail percentile."""

_WIDE_TAIL_SHARE = 0.1
"""A lucky run has no long busy period in its slowest 1%. Its slowest 10% show the correlation."""

_STRETCH_MAX = 3
"""With two blocks, the stretch of the tail could reach exp(12.7). A cap of 2 loses coverage."""

Latencies = NDArray[np.int64]
"""Sparse histograms: the bins, the buckets and the counts; shape (3, rows)."""


def blocks_of(latencies: Latencies, window: range, count: int) -> Counts:
    """Return the histograms of up to `count` consecutive blocks; shape (blocks, `BUCKETS`)."""
    is_inside = (window.start <= latencies[0]) & (latencies[0] < window.stop)
    bins, buckets, counts = latencies[:, is_inside]
    blocks = np.zeros((min(count, len(window)), BUCKETS), np.int64)
    np.add.at(blocks, ((bins - window.start) * len(blocks) // len(window), buckets), counts)
    return blocks


def interval_s(
    latencies: Latencies, window: range, cycle_s: float = math.nan, percent: float = 99
) -> tuple[float, float]:
    """Return the ends of a tail percentile's 95% interval; nan unless two blocks have replies.

    A run has seen the latencies below that percentile, so the lower end is one of them. But it may
    have missed the long busy periods above, and then its blocks agree on too low a value. So the
    upper end also stretches the tail, percentile - median, by the relative error of the slowest
    10%'s share. That rule is a heuristic, whose coverage is in
    docs/internals/statistics.md#the-p99-interval.
    """
    blocks = _independent_blocks(latencies, window, cycle_s)
    if len(blocks) < 2:
        return math.nan, math.nan
    median_s, tail_s = (percentile_s(blocks.sum(axis=0), each) for each in (50, percent))
    low_s, high_s = _woodruff_s(blocks, percent)
    relative_error = _tail_margin(blocks, _WIDE_TAIL_SHARE) / _WIDE_TAIL_SHARE
    stretched_s = median_s + (tail_s - median_s) * min(math.exp(relative_error), _STRETCH_MAX)
    high_s = max(high_s, tail_s * math.exp(_sectioning(blocks, percent)), stretched_s)
    rounding = math.exp(BUCKET_WIDTH)
    return max(median_s, low_s / rounding), high_s * rounding


def p99_interval_share(latencies: Latencies, window: range, cycle_s: float = math.nan) -> float:
    """Return the p99's precision as one relative half-width; nan unless two blocks have replies.

    It is the farthest that `_sectioning` or `_woodruff_s` reaches on either side.
    """
    blocks = _independent_blocks(latencies, window, cycle_s)
    if len(blocks) < 2:
        return math.nan
    p99_s = percentile_s(blocks.sum(axis=0), 99)
    woodruff = max(abs(math.log(end_s / p99_s)) for end_s in _woodruff_s(blocks, 99))
    return math.expm1(max(_sectioning(blocks, 99), woodruff) + BUCKET_WIDTH)


def changes_without_a_third(
    latencies: Latencies, window: range, percent: float
) -> tuple[float, float]:
    """Return the largest relative changes in throughput and a percentile if one third is omitted.

    Two bins count as two halves. Both changes are nan if one part has all replies.
    """
    spare_bins = len(window) % THIRDS if len(window) > THIRDS else 0
    parts = blocks_of(latencies, window[spare_bins:], THIRDS)
    if parts.any(axis=1).sum() < 2:
        return math.nan, math.nan
    whole = parts.sum(axis=0)
    replies = (whole - parts).sum(axis=1)
    latency = max(_deviation(rest, percent, percentile_s(whole, percent)) for rest in whole - parts)
    throughput = float(np.abs(replies / replies.mean() - 1).max())
    return throughput, latency


def _independent_blocks(latencies: Latencies, window: range, cycle_s: float) -> Counts:
    """Return the blocks with replies. Each spans a compaction cycle, if there are at least two."""
    cycles = len(window) * BIN_S / cycle_s
    blocks = blocks_of(latencies, window, round(cycles) if 2 <= cycles < BLOCKS else BLOCKS)
    return blocks.compress(blocks.any(axis=1), axis=0)


def _sectioning(blocks: Counts, percent: float) -> float:
    """Return the margin of a log percentile from the blocks' own. It misses a cliff just above."""
    tail_s = percentile_s(blocks.sum(axis=0), percent)
    return _margin([_deviation(block, percent, tail_s) for block in blocks])


def _woodruff_s(blocks: Counts, percent: float) -> tuple[float, float]:
    """Return the latencies at a percentile's lowest and highest plausible rank (Woodruff)."""
    own_share = (100 - percent) / 100
    # Each margin is rescaled to the percentile's tail, by the ratio of the binomial deviations.
    ranks = 100 * max(
        _tail_margin(blocks, share) * math.sqrt(own_share * (1 - own_share) / (share * (1 - share)))
        for share in (own_share, _WIDE_TAIL_SHARE)
    )
    whole = blocks.sum(axis=0)
    return percentile_s(whole, percent - ranks), percentile_s(whole, min(100, percent + ranks))


def _tail_margin(blocks: Counts, share: float) -> float:
    """Return the margin of the slowest `share` of requests, from how unevenly blocks hold them."""
    whole = blocks.sum(axis=0)
    is_tail = whole.cumsum() - whole >= (1 - share) * whole.sum()
    shares = blocks[:, is_tail].sum(axis=1) / blocks.sum(axis=1)
    return _margin(list(shares - shares.mean()))


def _margin(deviations: Sequence[float]) -> float:
    """Return the 95% half-width of a mean, given each block's deviation from it."""
    count = len(deviations)
    standard_error = math.hypot(*deviations) / math.sqrt(count * (count - 1))
    return float(student_t_975(count - 1)) * standard_error


def _deviation(histogram: Counts, percent: float, latency_s: float) -> float:
    """Return the absolute log ratio of a percentile to a latency, less half a bucket's rounding."""
    return max(0.0, abs(math.log(percentile_s(histogram, percent) / latency_s)) - BUCKET_WIDTH / 2)
