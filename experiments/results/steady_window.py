"""Finds when a run is steady, and when measuring it longer would not change its results.

The warm-up ends by the marginal standard error rule, MSER: leave out as many observations at the
start as minimise the standard error of the mean of the others, and ask for more observations if
that is half of them (White 1997, An effective truncation heuristic for bias reduction in simulation
output, Simulation 69, 323-334). An observation is a step as long as most requests take, because
clients wait for each other in batches.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.latency_histogram import (
    BUCKET_WIDTH,
    BUCKETS,
    LatencyTable,
    percentile_s,
)
from actors.services.kv_filling import filling_requests
from experiments.results.capacity import open_batches
from experiments.suite.run_config import BIN_S, WINDOW_ERROR_MAX, RunConfig

ROUND_TRIPS_MIN = 3
"""Replies that each client gets in the warm-up."""

WARMUP_BINS_MIN = 5
"""Fewest bins before a window. At first all clients wait for the same batches, which are large, and
the throughput is up to 5% higher. A short run does not show that this ends.
"""

PARTS = 3
"""Equal parts of a window. Without any of them, its results must be nearly the same."""

BURST_SHARE_MAX = 0.02
"""Share of the requests of a window that may be answered together. It counts whole bursts."""

SLOWER_MIN = 10
"""Requests above the 99th percentile that a run needs."""

DRAWN_REQUESTS_MIN = 4000
"""Requests that a run needs if a workload draws them. With fewer, their mix is off by over 3%."""

GROWTH = 1.1
"""By how much a run gets longer until it is judged again."""

BINS_MAX = 10_000
"""A run that is not steady by then takes all of its time. Later, judging it needs much memory."""

_BINS_MIN = 6
_BINS_MIN_ON_RAY = 20
"""Fewest bins in a window. On Ray, a longer window is cheaper than starting another run."""


class Window(NamedTuple):
    """The measured part of a run, in seconds."""

    start_s: float
    length_s: float


class SteadyWindow:
    """Judges a run while it takes place, by the latencies of its client actors.

    The state of the service drifts during the first `filling` requests, so the window follows them.
    `needs` are further arguments of `steady_window`.
    """

    def __init__(self, filling: int = 0, **needs: int) -> None:
        self._filling = filling
        self.found: Window | None = None
        self._needs = needs
        self._judged = 0

    @classmethod
    def of(cls, config: RunConfig) -> "SteadyWindow | None":
        """Return what judges a run, or None if it has a fixed length."""
        if config.run_length == "fixed":
            return None
        return cls(
            filling_requests(config),
            bins_min=_BINS_MIN if config.backend == "simulation" else _BINS_MIN_ON_RAY,
            batch_requests=max(0, open_batches(config)[0]),
            requests_min=100 * SLOWER_MIN if config.service == "null" else DRAWN_REQUESTS_MIN,
        )

    def is_enough(self, tables: Sequence[LatencyTable], loaded_s: float = 0.0) -> bool:
        """Return whether the run may end, if loading its store took `loaded_s` seconds."""
        end = max(len(table.completed) for table in tables) - 1  # The last one may not be over.
        replies = sum(np.pad(table.completed, (0, end))[:end] for table in tables)
        filled = int(np.searchsorted(np.append(0, np.cumsum(replies)), self._filling))
        if filled > end:
            return False
        # The last bins of loading or filling serve as the shortest warm-up.
        first = max(0, max(round(loaded_s / BIN_S), filled) - WARMUP_BINS_MIN)
        is_due = max(1, GROWTH * self._judged) <= end - first <= BINS_MAX
        if self.found is None and is_due:
            self._judged = end - first
            if found := steady_window(_histograms(tables, first, end), **self._needs):
                self.found = found._replace(start_s=round(first * BIN_S + found.start_s, 1))
        return self.found is not None


def steady_window(
    histograms: NDArray[np.int64],
    *,
    bins_min: int = _BINS_MIN,
    batch_requests: int = 0,
    requests_min: int = 100 * SLOWER_MIN,
) -> Window | None:
    """Return the steady part of a run, or None if it should take longer.

    `histograms` has the latencies of each bin; shape (bins, `BUCKETS`). Up to `batch_requests` are
    answered together. The window has at least `bins_min` bins.
    """
    latest_s = percentile_s(histograms[len(histograms) // 2 :].sum(axis=0), 99)
    if math.isnan(latest_s):
        return None
    # Merge the bins into `count` steps, each about as long as the slowest requests take.
    bins = max(1, math.ceil(latest_s / BIN_S))
    count = len(histograms) // bins
    steps = histograms[: count * bins].reshape(count, bins, BUCKETS).sum(axis=1)
    replies = steps.sum(axis=1)
    first = steady_from(replies.astype(float))
    if first is None:
        return None
    started = math.ceil(ROUND_TRIPS_MIN * latest_s / (bins * BIN_S))
    first = max(first, started, math.ceil(WARMUP_BINS_MIN / bins))
    # The window is the last steps, as many as make equal parts.
    length = (count - first) // PARTS
    window = steps[count - length * PARTS :]
    answered = window.sum(axis=0)
    if not length or len(window) * bins < bins_min or answered.sum() < requests_min:
        return None
    round_trips = len(window) * bins * BIN_S / percentile_s(answered, 50)
    if min(batch_requests / answered.sum(), 1 / round_trips) > BURST_SHARE_MAX:
        return None
    changes = changes_without_a_part(window.reshape(PARTS, length, BUCKETS).sum(axis=1))
    if not max(changes) <= WINDOW_ERROR_MAX:
        return None
    start_s = (count - len(window)) * bins * BIN_S
    length_s = len(window) * bins * BIN_S
    return Window(round(start_s, 1), round(length_s, 1))


def changes_without_a_part(parts: NDArray[np.int64]) -> tuple[float, float]:
    """Return by which share the throughput and the 99th percentile may change without one part.

    `parts` has the latencies in parts of equal length; shape (parts, `BUCKETS`). nan if all replies
    are in one of them.
    """
    answered = parts.sum(axis=0)
    others = answered - parts
    replies = others.sum(axis=1)
    p99_s = np.array([percentile_s(histogram, 99) for histogram in others])
    if not replies.all():
        return math.nan, math.nan
    change = np.abs(replies / replies.mean() - 1).max()
    change_of_p99 = np.abs(np.log(p99_s / percentile_s(answered, 99))).max() - BUCKET_WIDTH / 2
    return float(change), max(0.0, float(change_of_p99))


def steady_from(observations: NDArray[np.float64]) -> int | None:
    """Return how many observations to leave out, by MSER; None if there are too few."""
    count = len(observations)
    half = count // 2
    if not half:
        return None
    errors = [observations[first:].var() / (count - first) for first in range(half + 1)]
    best = int(np.argmin(errors))
    return best if best < half else None


def _histograms(tables: Sequence[LatencyTable], first: int, end: int) -> NDArray[np.int64]:
    """Return the latencies of all client actors in these bins; shape (end - first, `BUCKETS`)."""
    histograms = np.zeros((end - first, BUCKETS), np.int64)
    for table in tables:
        inside = (first <= table.bins) & (table.bins < end)
        cells = table.bins[inside] - first, table.buckets[inside]
        np.add.at(histograms, cells, table.counts[inside])
    return histograms
