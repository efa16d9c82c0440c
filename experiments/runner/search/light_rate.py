"""Chooses the reference rate of `load = "auto"`: the rate at which the protocols' price is read.

The price is the latency at light load, where no request queues. It then depends neither on the
windows nor on the other points of the sweep. So the reference rate is the highest round rate at
which no resource of any point is over a third busy, even without batching. A lower one would only
make its runs longer.

The model gives the first candidate, and the counters of its runs have the last word.
"""

import math
from collections.abc import Mapping
from itertools import starmap

from actors.protocols.registry import PROTOCOLS
from experiments.analysis.curves.light_load import BUSY_SHARE, busy_share, is_busy
from experiments.model.capacity import request_bytes_in_batch
from experiments.runner.planning import margins
from experiments.runner.planning.rates import requests_before_steady
from experiments.runner.planning.windows import modelled, unbatched_capacity_rps
from experiments.runner.search.peak_search import Search
from experiments.schema.rates import half_peak_rate_rps, round_rate_rps
from experiments.schema.rows import Run
from experiments.suite.run_config import config_of

PEAK_SHARE = 0.1
"""Without a computed capacity, the first candidate is at most this share of the peak."""

LOWERINGS_MAX = 2
"""After this many, the rate stays, and the results mark its price as measured on busy hosts."""


def light_rate_rps(peaks_rps: Mapping[Search, float]) -> float:
    """Return the latest candidate for the reference rate. It may not have run yet."""
    limits_rps = starmap(light_limit_rps, peaks_rps.items())
    highest_rps = half_peak_rate_rps(peaks_rps.values())
    # Within the run, real hosts must fill their store and give the p99 its samples.
    filling = (requests_before_steady(each.peak) for each in peaks_rps if each.has_real_cpus)
    needed_rps = (
        max(margins.REAL_REFERENCE_RPS_MIN, requests / margins.REAL_REFERENCE_DURATION_S_MAX)
        for requests in filling
    )
    lowest_rps = min(max(needed_rps, default=0), highest_rps)
    rate_rps = round_rate_rps(max(lowest_rps, min([highest_rps, *limits_rps])))
    for _ in range(LOWERINGS_MAX):
        first_repeats = (
            row
            for search, peak_rps in peaks_rps.items()
            for row in search.valid_rows(search.at_rate(peak_rps, rate_rps, is_reference=True))[:1]
        )
        busy = [unbatched_share(row) for row in first_repeats if is_busy(row)]
        if not busy:
            break
        rate_rps = round_rate_rps(max(lowest_rps, rate_rps * BUSY_SHARE / max(busy)))
    return rate_rps


def unbatched_share(row: Run) -> float:
    """Return how busy a run's hosts would be if each request had a batch of its own; maybe over 1.

    A busy event loop makes larger batches, so its utilization hardly falls with the rate.
    """
    requests_per_batch = row["batch_bytes_mean"] / request_bytes_in_batch(config_of(row))
    return busy_share(row) * (requests_per_batch if requests_per_batch > 1 else 1)  # It may be nan.


def light_limit_rps(search: Search, peak_rps: float) -> float:
    """Return up to which rate a design is expected to be at light load; inf without a peak."""
    if not search.has_peak:
        return math.inf
    if has_model(search):
        return BUSY_SHARE * unbatched_capacity_rps(search.peak)
    peak = search.peak
    if peak.has_real_hosts and peak.protocol in PROTOCOLS.built_in():
        # A quota that is lifted still says what share of the machine each host can count on.
        unbatched_rps = (peak.soft_quota_cores or 1) * unbatched_capacity_rps(modelled(peak))
        return min(PEAK_SHARE * peak_rps, BUSY_SHARE * unbatched_rps)
    return PEAK_SHARE * peak_rps


def has_model(search: Search) -> bool:
    """Return whether the costs of a design are known: not on real hosts, or for a user's code."""
    return not search.has_real_cpus and search.peak.protocol in PROTOCOLS.built_in()
