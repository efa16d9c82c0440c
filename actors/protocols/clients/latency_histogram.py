"""Latency histograms that can be added. Every percentile is within 1% of the exact one.

There are 128 logarithmic buckets a decade, from 1 microsecond to 100,000 seconds, which is longer
than any run. Each is 1.8% wider than the one before. The geometric middle of a bucket represents
its latencies, with an error of at most 0.91%. Latencies outside the range count in the first or
last bucket. Results store the numbers of buckets, so new ones can only be added at the end.
"""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

LATENCY_MIN_S = 1e-6
LATENCY_MAX_S = 100_000.0
_BUCKETS_PER_DECADE = 128
BUCKETS = 11 * _BUCKETS_PER_DECADE

_BUCKETS_PER_E = _BUCKETS_PER_DECADE / float(np.log(10))
"""Buckets for each factor of e. A latency's bucket is its logarithm times this, minus `_FIRST`."""
BUCKET_WIDTH = 1 / _BUCKETS_PER_E
"""Width of a bucket, as a logarithm: the precision of a ratio of percentiles."""

_FIRST = float(np.log(LATENCY_MIN_S)) * _BUCKETS_PER_E
_MIDDLES_S: NDArray[np.float64] = np.exp((np.arange(BUCKETS) + 0.5 + _FIRST) / _BUCKETS_PER_E)
_ENDS_S: NDArray[np.float64] = np.exp((np.arange(BUCKETS) + 1 + _FIRST) / _BUCKETS_PER_E)

Floats = NDArray[np.float64]
Counts = NDArray[np.int64]
Buckets = NDArray[np.intp]


def buckets_of(latencies_s: Floats) -> Buckets:
    """Return the bucket of each latency, clamped to the first and the last one."""
    positions = np.log(np.maximum(latencies_s, LATENCY_MIN_S))
    positions *= _BUCKETS_PER_E
    positions -= _FIRST
    return np.minimum(positions, BUCKETS - 1).astype(np.intp)


def bucket_value_s(buckets: NDArray[np.integer]) -> Floats:
    """Return the geometric middle of each bucket, in seconds."""
    middles_s: Floats = np.take(_MIDDLES_S, buckets)
    return middles_s


def bucket_end_s(buckets: NDArray[np.integer]) -> Floats:
    """Return the upper bound of each bucket, in seconds."""
    ends_s: Floats = np.take(_ENDS_S, buckets)
    return ends_s


def merge(buckets: NDArray[np.integer], counts: Counts) -> Counts:
    """Add sparse (bucket, count) rows of any bins, client actors or runs; shape (BUCKETS,)."""
    merged = np.zeros(BUCKETS, np.int64)
    np.add.at(merged, buckets, counts)
    return merged


def percentile_s(counts: Counts, q: float) -> float:
    """Return the nearest-rank percentile `q` (0 to 100) of `counts`, shape (BUCKETS,), in seconds.

    Return nan if there are no latencies.
    """
    cumulative = np.cumsum(counts)
    total = int(cumulative[-1])
    if total == 0:
        return float("nan")
    rank = max(1, int(np.ceil(q * total / 100)))
    return float(_MIDDLES_S[np.searchsorted(cumulative, rank)])


class LatencyTable(NamedTuple):
    """The content of a `LatencyTimeline`: sparse buckets, and the totals of each bin."""

    bins: NDArray[np.int32]
    """Bin of each sparse row, counted from 0, ascending; shape (rows,)."""
    buckets: NDArray[np.int32]
    """Bucket of each sparse row, ascending within a bin; shape (rows,)."""
    counts: Counts
    """Latencies in that bin and bucket, at least 1; shape (rows,)."""
    completed: Counts
    """Latencies of each bin, shape (bins,)."""
    latency_sum_s: Floats
    """Sum of the unrounded latencies of each bin; shape (bins,)."""


class _Bin(NamedTuple):
    """The latencies of one interval of time: the buckets that are not empty, and their counts."""

    number: int
    latency_sum_s: float
    buckets: NDArray[np.int32]
    counts: Counts


class LatencyTimeline:
    """Latencies over time, in bins of `bin_s` seconds."""

    def __init__(self, bin_s: float = 0.1) -> None:
        self.finished_counts: Counts = np.zeros(BUCKETS, np.int64)
        """Latencies of all bins except the open one."""
        self._bin_s = bin_s
        self._finished: list[_Bin] = []
        self._open_number = 0
        self._open_s: list[Floats] = [np.empty(0)]  # Latencies of the open bin.

    def record(self, latencies_s: Floats, at_s: float) -> None:
        """Add latencies measured `at_s` seconds after the start. `at_s` never decreases."""
        number = int(at_s / self._bin_s)
        if number != self._open_number:
            self._open(number)
        self._open_s.append(latencies_s)

    def table(self) -> LatencyTable:
        """Return all latencies, including the open bin."""
        bins = [*self._finished, self._finish_bin()]
        completed = np.zeros(bins[-1].number + 1, np.int64)
        latency_sum_s = np.zeros(len(completed))
        for time_bin in bins:
            completed[time_bin.number] = time_bin.counts.sum()
            latency_sum_s[time_bin.number] = time_bin.latency_sum_s
        rows_per_bin = [len(time_bin.buckets) for time_bin in bins]
        return LatencyTable(
            bins=np.repeat(
                np.array([time_bin.number for time_bin in bins], np.int32), rows_per_bin
            ),
            buckets=np.concatenate([time_bin.buckets for time_bin in bins]),
            counts=np.concatenate([time_bin.counts for time_bin in bins]),
            completed=completed,
            latency_sum_s=latency_sum_s,
        )

    def _open(self, number: int) -> None:
        """Finish the open bin, and continue with the bin of this number."""
        assert number > self._open_number, (number, self._open_number)
        finished = self._finish_bin()
        self._finished.append(finished)
        self.finished_counts[finished.buckets] += finished.counts
        self._open_number = number
        del self._open_s[1:]

    def _finish_bin(self) -> _Bin:
        latencies_s = np.concatenate(self._open_s)
        counts = np.bincount(buckets_of(latencies_s))
        buckets = np.flatnonzero(counts)
        return _Bin(
            self._open_number,
            float(latencies_s.sum()),
            buckets.astype(np.int32),
            counts[buckets],
        )
