"""Decides when a simulation of no given length has its answer (`run_length = until_steady`).

The first quarter of the run is its warm-up, and the other three are its measurement. The run ends
once these hold enough requests and latencies, and agree with each other. No length is counted in
seconds, so fast hosts need one bin, and distant ones thousands.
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
    buckets_of,
    percentile_s,
)
from actors.services.kv_filling import filling_requests
from experiments.results.metrics import steady_window
from experiments.results.metrics.steady_window import PARTS, Window
from experiments.results.model.capacity import open_batches
from experiments.suite.randomness import is_random
from experiments.suite.run_config import BIN_S, RunConfig

CHANGE_MAX = 0.02
"""Leaving out a third of the measurement may change each result by at most this share."""

LATENCIES_MIN = 12
"""A measurement lasts at least so many times its 99th percentile."""

BURST_SHARE_MAX = 0.04
"""One burst of replies, which is counted whole or not at all, may be this share of all."""

CHANCE_MAX = 0.04
"""If anything is random, the standard error of a percentile may be at most this share of it."""

JUDGED_SHARE = 0.05
"""Judging takes longer as a run grows, so it happens when the run has grown by this share."""

_PERCENTILES = (50, 99)
_BACKLOG_DEVIATIONS = 4
"""Open-loop clients that lack so many standard deviations of replies have overloaded the hosts."""


class Needs(NamedTuple):
    """What a measurement must hold."""

    requests: int = 100 * steady_window.SLOWER_MIN
    batch_requests: int = 0
    """So many requests may be answered together."""
    is_random: bool = False

    @classmethod
    def of(cls, config: RunConfig) -> "Needs":
        """Return the needs of a run."""
        needs = cls(batch_requests=max(0, open_batches(config)[0]))
        if is_random(config, 0):
            return needs._replace(requests=steady_window.DRAWN_REQUESTS_MIN, is_random=True)
        return needs


class UntilSteady:
    """Judges a simulation while it takes place.

    After `longest_s` under load, beside the time to load a store, the run ends even if not steady.
    """

    def __init__(self, config: RunConfig, longest_s: float) -> None:
        self.found: Window | None = None
        self._config = config
        self._needs = Needs.of(config)
        self._filling = filling_requests(config)
        self._bins_max = max(2, round(longest_s / BIN_S))

    def is_enough(self, tables: Sequence[LatencyTable], loaded_s: float = 0.0) -> bool:
        """Return whether the run may end, if loading its store took `loaded_s` seconds."""
        replies_before = steady_window.replies_before_bins(tables)
        end_bin = len(replies_before) - 1
        loaded_bin = round(loaded_s / BIN_S)
        first_bin = max(loaded_bin, int(np.searchsorted(replies_before, self._filling)))
        if end_bin - loaded_bin >= self._bins_max:
            first_bin = first_bin if first_bin < end_bin - 1 else loaded_bin
        elif not self._is_steady(tables, replies_before, first_bin):
            return False
        bins = measured_bins(end_bin - first_bin)
        self.found = Window(round((end_bin - bins) * BIN_S, 1), round(bins * BIN_S, 1))
        return True

    def _is_steady(
        self, tables: Sequence[LatencyTable], replies_before: NDArray[np.int64], first_bin: int
    ) -> bool:
        end_bin = len(replies_before) - 1
        if end_bin - first_bin < 2:
            return False
        replies = replies_before[end_bin] - replies_before[first_bin]
        if replies < self._needs.requests:
            return False
        histograms = steady_window.histograms(tables, first_bin, end_bin)
        if self._is_overloaded(replies_before[end_bin], end_bin * BIN_S):
            # The latency then grows without end. The clients act as closed-loop ones.
            cycle_s = self._config.clients * len(histograms) * BIN_S / replies
            histograms = _with_one_latency(histograms, cycle_s)
        return is_steady(histograms, self._needs)

    def _is_overloaded(self, replies: int, load_s: float) -> bool:
        offered = self._config.arrival_rate_rps * load_s
        return offered - replies > self._config.clients + _BACKLOG_DEVIATIONS * math.sqrt(offered)


def measured_bins(bins: int) -> int:
    """Return how many of the last bins of a run are measured."""
    return PARTS * (bins // (PARTS + 1)) or bins - 1


def is_steady(histograms: NDArray[np.int64], needs: Needs) -> bool:
    """Return whether a longer run would give the same results.

    `histograms` has the latencies in each bin, of which there are at least two; shape (bins,
    `BUCKETS`). If they are too few for three parts and a warm-up, all must agree, even the first.
    """
    bins = measured_bins(len(histograms))
    answered = histograms[-bins:].sum(axis=0)
    requests = int(answered.sum())
    if requests < needs.requests or bins * BIN_S < LATENCIES_MIN * percentile_s(answered, 99):
        return False
    # A burst of replies has at most one batch, and at most the requests of one round trip.
    burst_share = min(needs.batch_requests / requests, percentile_s(answered, 50) / (bins * BIN_S))
    if burst_share > BURST_SHARE_MAX:
        return False
    if needs.is_random and max(_chance(answered, each) for each in _PERCENTILES) > CHANCE_MAX:
        return False
    parts = (
        histograms[-bins:].reshape(PARTS, -1, BUCKETS).sum(axis=1) if bins >= PARTS else histograms
    )
    changes = (steady_window.changes_without_a_part(parts, each) for each in _PERCENTILES)
    return all(change <= CHANGE_MAX for pair in changes for change in pair)


def _chance(answered: NDArray[np.int64], percent: float) -> float:
    """Return by which share a percentile changes if its rank is off by two standard deviations."""
    reach = 2 * math.sqrt(percent * (100 - percent) / answered.sum())
    low_s, high_s = (percentile_s(answered, min(100, percent + end)) for end in (-reach, reach))
    return (math.log(high_s / low_s) - BUCKET_WIDTH) / 2


def _with_one_latency(histograms: NDArray[np.int64], latency_s: float) -> NDArray[np.int64]:
    """Return histograms with as many requests in each bin, which all have this latency."""
    flattened = np.zeros_like(histograms)
    flattened[:, buckets_of(np.array([latency_s]))[0]] = histograms.sum(axis=1)
    return flattened
