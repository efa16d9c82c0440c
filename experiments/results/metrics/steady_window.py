"""Finds when a run is steady, and when measuring it longer would not change its results.

`SteadyWindow` examines a run while it takes place, and calls `steady_window` from time to time.
That function gets a latency histogram for each bin. It looks for a measurement window after the
warm-up whose results hardly change if any third of it is left out.

The warm-up ends by the marginal standard error rule, MSER: leave out as many observations at the
start as minimise the standard error of the mean of the others, and ask for more observations if
that is half of them (White 1997, An effective truncation heuristic for bias reduction in simulation
output, Simulation 69, 323-334). An observation is the number of replies in a *step* of several
bins. A step is as long as most requests take, because clients wait for each other in batches.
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
from experiments.results.model.capacity import open_batches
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
        self._bins_last_judged = 0

    @classmethod
    def of(cls, config: RunConfig) -> "SteadyWindow | None":
        """Return what judges a run with `run_length = as_needed`; None for any other."""
        if config.run_length != "as_needed":
            return None
        requests_per_batch, _ = open_batches(config)
        return cls(
            filling_requests(config),
            bins_min=_BINS_MIN if config.backend == "simulation" else _BINS_MIN_ON_RAY,
            batch_requests=max(0, requests_per_batch),
            requests_min=100 * SLOWER_MIN if config.service == "null" else DRAWN_REQUESTS_MIN,
        )

    def is_enough(self, tables: Sequence[LatencyTable], loaded_s: float = 0.0) -> bool:
        """Return whether the run may end, if loading its store took `loaded_s` seconds."""
        replies_before_bin = replies_before_bins(tables)
        end_bin = len(replies_before_bin) - 1
        filled_bin = int(np.searchsorted(replies_before_bin, self._filling))
        if filled_bin > end_bin:
            return False
        # The last bins of loading or filling serve as the shortest warm-up.
        ready_bin = max(round(loaded_s / BIN_S), filled_bin)
        first_bin = max(0, ready_bin - WARMUP_BINS_MIN)
        bins = end_bin - first_bin
        is_due = max(1, GROWTH * self._bins_last_judged) <= bins <= BINS_MAX
        if self.found is None and is_due:
            self._bins_last_judged = bins
            if window := steady_window(histograms(tables, first_bin, end_bin), **self._needs):
                self.found = window._replace(start_s=round(first_bin * BIN_S + window.start_s, 1))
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
    second_half = histograms[len(histograms) // 2 :]
    p99_s = percentile_s(second_half.sum(axis=0), 99)
    if math.isnan(p99_s):
        return None

    # Merge the bins into steps, each about as long as the slowest requests take.
    bins_per_step = max(1, math.ceil(p99_s / BIN_S))
    step_count = len(histograms) // bins_per_step
    in_whole_steps = histograms[: step_count * bins_per_step]
    steps = in_whole_steps.reshape(step_count, bins_per_step, BUCKETS).sum(axis=1)

    # The warm-up lasts until the throughput is steady, but at least some round trips and bins.
    unsteady_steps = steady_from(steps.sum(axis=1).astype(float))
    if unsteady_steps is None:
        return None
    round_trip_steps = math.ceil(ROUND_TRIPS_MIN * p99_s / (bins_per_step * BIN_S))
    warmup_steps = max(unsteady_steps, round_trip_steps, math.ceil(WARMUP_BINS_MIN / bins_per_step))

    # The window is the last steps, as many as make equal parts.
    steps_per_part = (step_count - warmup_steps) // PARTS
    window = steps[step_count - steps_per_part * PARTS :]
    window_bins = len(window) * bins_per_step
    answered = window.sum(axis=0)
    if not steps_per_part or window_bins < bins_min or answered.sum() < requests_min:
        return None

    # A burst of replies has at most one batch, and at most the requests of one round trip.
    length_s = window_bins * BIN_S
    round_trips = length_s / percentile_s(answered, 50)
    burst_share = min(batch_requests / answered.sum(), 1 / round_trips)
    if burst_share > BURST_SHARE_MAX:
        return None
    changes = changes_without_a_part(window.reshape(PARTS, steps_per_part, BUCKETS).sum(axis=1))
    if not max(changes) <= WINDOW_ERROR_MAX:
        return None
    start_s = (step_count - len(window)) * bins_per_step * BIN_S
    return Window(round(start_s, 1), round(length_s, 1))


def changes_without_a_part(parts: NDArray[np.int64], percent: float = 99) -> tuple[float, float]:
    """Return by which share the throughput and a percentile may change without one part.

    `parts` has the latencies in parts of equal length; shape (parts, `BUCKETS`). nan if all replies
    are in one of them.
    """
    whole = parts.sum(axis=0)
    without_each_part = whole - parts
    replies = without_each_part.sum(axis=1)
    latencies_s = np.array([percentile_s(histogram, percent) for histogram in without_each_part])
    if not replies.all():
        return math.nan, math.nan
    change_of_throughput = np.abs(replies / replies.mean() - 1).max()
    # The logarithm of a ratio near 1 is the relative change. Half a bucket of it is rounding.
    change_of_latency = (
        np.abs(np.log(latencies_s / percentile_s(whole, percent))).max() - BUCKET_WIDTH / 2
    )
    return float(change_of_throughput), max(0.0, float(change_of_latency))


def steady_from(observations: NDArray[np.float64]) -> int | None:
    """Return how many observations to leave out, by MSER; None if there are too few."""
    count = len(observations)
    half = count // 2
    if not half:
        return None
    errors = [observations[first:].var() / (count - first) for first in range(half + 1)]
    best = int(np.argmin(errors))
    return best if best < half else None


def replies_before_bins(tables: Sequence[LatencyTable]) -> NDArray[np.int64]:
    """Return the replies of all client actors before each bin. The last bin may not be over."""
    end_bin = max(len(table.completed) for table in tables) - 1
    replies = sum(np.pad(table.completed, (0, end_bin))[:end_bin] for table in tables)
    return np.append(0, np.cumsum(replies)).astype(np.int64)


def histograms(tables: Sequence[LatencyTable], first: int, end: int) -> NDArray[np.int64]:
    """Return the latencies of all client actors in these bins; shape (end - first, `BUCKETS`)."""
    counts = np.zeros((end - first, BUCKETS), np.int64)
    for table in tables:
        inside = (first <= table.bins) & (table.bins < end)
        cells = table.bins[inside] - first, table.buckets[inside]
        np.add.at(counts, cells, table.counts[inside])
    return counts
