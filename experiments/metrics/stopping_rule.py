"""Decides when a run has converged, and which part of it is measured.

Once the store is loaded or filled, the first quarter of the run is warm-up and the rest is the
measurement window. The two adaptive values of `run_length` share this rule. If time runs out first,
`until_steady` keeps that window, and `as_needed` falls back to `warmup_s` and `duration_s`.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple, Self

import numpy as np

from actors.protocols.clients.latency_histogram import LatencyTable, percentile_s
from actors.services.kv_filling import filling_requests
from experiments.metrics.compaction import CYCLES_MIN, compaction_cycle_s
from experiments.metrics.p99_interval import (
    P99_INTERVAL_SHARE_MAX,
    THIRDS,
    Latencies,
    blocks_of,
    changes_without_a_third,
    p99_interval_share,
)
from experiments.model.capacity import open_batches
from experiments.suite.randomness import is_random
from experiments.suite.run_config import BIN_S, WINDOW_ERROR_MAX, RunConfig

CHANGE_SHARE_MAX = 0.02
"""How much the throughput, median and p99 may change if a third of the window is omitted."""

INTERVAL_SHARE_MAX = 2 * P99_INTERVAL_SHARE_MAX
"""The widest p99 interval. A random simulation needs half, because its thirds may agree by luck."""

ROUND_TRIPS_MIN = 12
"""The shortest window, as a multiple of its p99."""

BURST_SHARE_MAX = 0.04
"""The largest share of a window's replies that may arrive in one burst."""

JUDGED_SHARE = 0.05
"""A check takes longer as a run grows, so a simulation grows by this share between checks."""

_BACKLOG_DEVIATIONS = 4
"""An open loop is overloaded if its backlog exceeds this many standard deviations of arrivals."""


class Window(NamedTuple):
    """The measured part of a run, in seconds."""

    start_s: float
    length_s: float


class Needs(NamedTuple):
    """The minimum size of a measurement window, and its tolerances."""

    requests: int
    batch_requests: int
    """The most requests that are answered together."""
    length_s: float = BIN_S
    change_share: float = CHANGE_SHARE_MAX
    interval_share: float = INTERVAL_SHARE_MAX

    @classmethod
    def of(cls, config: RunConfig) -> Self:
        """Return the requirements for a run's window."""
        # 1,000 requests have ten above the p99. A random mix of 4,000 is accurate to 3%.
        needs = cls(1000 if config.service == "null" else 4000, max(0, open_batches(config)[0]))
        if config.backend != "simulation":  # Real machines drift, which only repeats average out.
            return needs._replace(length_s=2.0, change_share=WINDOW_ERROR_MAX)
        if is_random(config):
            return needs._replace(requests=4000, interval_share=P99_INTERVAL_SHARE_MAX)
        return needs

    def window_s(self, rate_rps: float, median_s: float, p99_s: float) -> float:
        """Return the shortest window at this throughput and these latencies."""
        # A burst has at most one batch, and at most the requests of one round trip.
        bursts_s = min(self.batch_requests / rate_rps, median_s) / BURST_SHARE_MAX
        return max(self.length_s, self.requests / rate_rps, ROUND_TRIPS_MIN * p99_s, bursts_s)


class StoppingRule:
    """Watches a run that may last `longest_s` seconds after its store is loaded."""

    def __init__(self, config: RunConfig, longest_s: float) -> None:
        self.found: Window | None = None
        self._config = config
        self._needs = Needs.of(config)
        self._filling = filling_requests(config)
        self._bins_max = max(2, round(longest_s / BIN_S))

    @classmethod
    def of(cls, config: RunConfig, longest_s: float) -> Self | None:
        """Return the rule of a run, or None if its length is fixed."""
        return None if config.run_length == "fixed" else cls(config, longest_s)

    def is_enough(self, tables: Sequence[LatencyTable], loaded_s: float = 0.0) -> bool:
        """Return whether the run may end, given each client actor's latencies; set `found`."""
        end_bin = max(len(table.completed) for table in tables) - 1  # The last bin is still open.
        replies = sum(np.pad(table.completed, (0, end_bin))[:end_bin] for table in tables)
        replies_before = np.append(0, np.cumsum(replies))
        loaded_bin = round(loaded_s / BIN_S)
        limit_bin = loaded_bin + self._bins_max
        must_end = self._config.run_length == "until_steady" and end_bin >= limit_bin
        first_bin = max(loaded_bin, int(np.searchsorted(replies_before, self._filling)))
        if end_bin - first_bin < 2:
            if not must_end:
                return False
            first_bin = loaded_bin

        bins = _measured_bins(end_bin - first_bin)
        bins_max = max(bins, _measured_bins(limit_bin - first_bin))
        rate_rps = (replies_before[-1] - replies_before[end_bin - bins]) / (bins * BIN_S)
        cycle_bins = compaction_cycle_s(self._config, rate_rps) / BIN_S
        # Cycles that the time limit rules out are not awaited. The results are marked instead.
        awaits_cycles = bins < CYCLES_MIN * cycle_bins <= bins_max
        if cycle_bins <= bins:
            bins = math.ceil(bins - bins % cycle_bins)
        window = range(end_bin - bins, end_bin)

        columns = [(table.bins, table.buckets, table.counts) for table in tables]
        latencies = np.hstack(columns, dtype=np.int64)
        if must_end or (not awaits_cycles and self._suffices(latencies, window, bins_max)):
            self.found = Window(round(window.start * BIN_S, 1), round(bins * BIN_S, 1))
        return self.found is not None

    def _suffices(self, latencies: Latencies, window: range, bins_max: int) -> bool:
        (answered,) = blocks_of(latencies, window, 1)
        if answered.sum() < self._needs.requests:
            return False
        needs, length_s = self._needs, len(window) * BIN_S
        rate_rps = answered.sum() / length_s
        throughput_change, median_change = changes_without_a_third(latencies, judged(window), 50)
        if not throughput_change <= needs.change_share:
            return False
        if self._is_overloaded(latencies[2].sum(), window.stop * BIN_S):
            # The latency grows without bound, and the clients act as a closed loop.
            round_trip_s = self._config.clients / rate_rps
            return length_s >= needs.window_s(rate_rps, round_trip_s, round_trip_s)
        _, p99_change = changes_without_a_third(latencies, judged(window), 99)
        shortest_s = needs.window_s(
            rate_rps, percentile_s(answered, 50), percentile_s(answered, 99)
        )
        if length_s < shortest_s or max(median_change, p99_change) > needs.change_share:
            return False
        # Continuing is futile if the time left can neither halve the interval nor meet the need.
        cycle_s = compaction_cycle_s(self._config, rate_rps)
        share = p99_interval_share(latencies, judged(window), cycle_s)
        share_at_limit = share * math.sqrt(len(window) / bins_max)
        is_futile = share_at_limit > max(share / 2, needs.interval_share)
        return share <= needs.interval_share or is_futile

    def _is_overloaded(self, replies: int, load_s: float) -> bool:
        offered = self._config.arrival_rate_rps * load_s
        return offered - replies > self._config.clients + _BACKLOG_DEVIATIONS * math.sqrt(offered)


def judged(window: range) -> range:
    """Return the bins that must agree. A window too short for thirds adds its warm-up bin."""
    return window if len(window) >= THIRDS else range(max(0, window.start - 1), window.stop)


def _measured_bins(bins: int) -> int:
    return THIRDS * (bins // (THIRDS + 1)) or bins - 1
