"""Estimates how far the results of one run may be from its long-run values.

Queued requests delay each other, so their latencies are correlated. The window is therefore cut
into a few long *blocks*, and only whole blocks count as independent samples (batch means).
"""

import math

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.latency_histogram import BUCKET_WIDTH, BUCKETS, Counts, percentile_s
from experiments.results.estimates.student_t import student_t_975
from experiments.suite.run_config import BIN_S

P99_INTERVAL_SHARE_MAX = 0.1
"""A p99 with a wider interval is shown with it, and a random simulation runs on."""

BLOCKS = 5
"""More blocks would be shorter than the busy periods of a queue near saturation."""

THIRDS = 3

_TAIL_SHARES = (0.01, 0.1)
"""A lucky run has no long busy period in its slowest 1%. Its slowest 10% show the correlation."""

Latencies = NDArray[np.int64]
"""Sparse histograms: the bins, the buckets and the counts; shape (3, rows)."""


def blocks_of(latencies: Latencies, window: range, count: int) -> Counts:
    """Return the histograms of up to `count` consecutive blocks; shape (blocks, `BUCKETS`)."""
    is_inside = (window.start <= latencies[0]) & (latencies[0] < window.stop)
    bins, buckets, counts = latencies[:, is_inside]
    blocks = np.zeros((min(count, len(window)), BUCKETS), np.int64)
    np.add.at(blocks, ((bins - window.start) * len(blocks) // len(window), buckets), counts)
    return blocks


def p99_interval_share(latencies: Latencies, window: range, cycle_s: float = math.nan) -> float:
    """Return the relative 95% half-width of the p99; nan unless two blocks have replies.

    It is the wider of two intervals. *Sectioning* uses the spread of the blocks' own p99s, and
    misses a cliff just above the p99. *Woodruff's method* turns the spread of the blocks' tail
    shares into an interval of ranks, and cannot reach beyond the slowest request.

    Each block spans a compaction cycle of `cycle_s`, if the window has at least two.
    """
    cycles = len(window) * BIN_S / cycle_s
    blocks = blocks_of(latencies, window, round(cycles) if 2 <= cycles < BLOCKS else BLOCKS)
    blocks = blocks[blocks.any(axis=1)]
    if len(blocks) < 2:
        return math.nan
    whole = blocks.sum(axis=0)
    p99_s = percentile_s(whole, 99)
    factor = float(student_t_975(len(blocks) - 1)) / math.sqrt(len(blocks) * (len(blocks) - 1))
    sectioning = factor * math.hypot(*(_deviation(block, 99, p99_s) for block in blocks))

    ranks = factor * max(_tail_spread(blocks, share) for share in _TAIL_SHARES)
    woodruff = max(_distance(whole, end, p99_s) for end in (99 - ranks, min(100, 99 + ranks)))
    return math.expm1(max(sectioning, woodruff) + BUCKET_WIDTH)


def changes_without_a_third(
    latencies: Latencies, window: range, percent: float
) -> tuple[float, float]:
    """Return the largest relative changes of the throughput and a percentile without any third.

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


def _tail_spread(blocks: Counts, share: float) -> float:
    """Return how unevenly the blocks hold the slowest `share` of all requests, in percent.

    This root sum of squares is rescaled to a tail of 1%, by the ratio of the binomial deviations.
    """
    whole = blocks.sum(axis=0)
    is_tail = whole.cumsum() - whole >= (1 - share) * whole.sum()
    percents = 100 * blocks[:, is_tail].sum(axis=1) / blocks.sum(axis=1)
    return math.hypot(*percents - percents.mean()) * math.sqrt(0.01 * 0.99 / (share * (1 - share)))


def _deviation(histogram: Counts, percent: float, latency_s: float) -> float:
    """Return the `_distance` without the half bucket that may be rounding."""
    return max(0.0, _distance(histogram, percent, latency_s) - BUCKET_WIDTH / 2)


def _distance(histogram: Counts, percent: float, latency_s: float) -> float:
    """Return the absolute log ratio of a percentile to a latency."""
    return abs(math.log(percentile_s(histogram, percent) / latency_s))
