"""Ranks the trials of a search by the throughput that they can sustain."""

import math
from collections.abc import Sequence

from msgspec.structs import replace

from actors.systems.registry import is_system
from experiments.analysis.estimates.speedups import exceeds_capacity
from experiments.metrics.measurement_window import measured_window
from experiments.runner.planning.margins import SPEEDUP_MIN
from experiments.runner.planning.sizing import has_real_event_loops
from experiments.schema.bottleneck import FOLLOWER_LAG_SHARE_MAX, Cause, cause_of, is_peak
from experiments.schema.rows import Run
from experiments.schema.validity import is_valid_run
from experiments.suite.fitted import fit
from experiments.suite.run_config import RunConfig

Trial = tuple[RunConfig, Run]
"""The settings of a run, and its results."""

REAL_TIE_SHARE = 0.95
"""On real hosts, a trial that reaches this share of the best one is as good."""


def most_promising_index(trials: Sequence[Trial], speedup_min: float) -> int:
    """Return the index of the trial from which to take the next step.

    That is the last one that raised the throughput, or that kept it and met a new bottleneck.
    """
    best_index = 0
    _, first_row = trials[0]
    seen_bottlenecks = {cause_of(first_row)}
    for index, (config, row) in enumerate(trials):
        rate_rps = _sustainable_rps(config, row)
        most_rps = _sustainable_rps(*trials[best_index])
        # Throughputs that differ by less than the factor `speedup_min` are a tie.
        is_faster = rate_rps >= speedup_min * most_rps
        is_as_fast = speedup_min * rate_rps >= most_rps
        if is_faster or (is_as_fast and cause_of(row) not in seen_bottlenecks):
            best_index = index
            seen_bottlenecks.add(cause_of(row))
    return best_index


def best_rps(trials: Sequence[Trial]) -> float:
    """Return the throughput of the trial that becomes the peak; nan if none has one."""
    valid = [(config, row) for config, row in trials if is_valid_run(row)]
    rate_rps = best_trial(valid)[1]["throughput_rps"] if valid else 0.0
    return rate_rps or math.nan


def best_trial(trials: Sequence[Trial]) -> Trial:
    """Return the first trial with about the highest throughput, preferring one that saturates.

    On real hosts, further clients often add only latency, and noise decides between close trials.
    So the smallest load wins there, and first of all one that no follower lags behind.
    """
    most_rps = max(_sustainable_rps(*trial) for trial in trials)
    if not most_rps:  # The fewer clients, the smaller their burst or a follower's lag.
        trials = sorted(trials, key=lambda trial: trial[0].clients)
    is_real = has_real_event_loops(trials[0][0])
    tie_factor = 1 / REAL_TIE_SHARE if is_real else SPEEDUP_MIN
    fastest = [trial for trial in trials if tie_factor * _sustainable_rps(*trial) >= most_rps]
    if is_real:
        fastest = [trial for trial in fastest if not _lags(trial[1])] or fastest
        fastest.sort(key=lambda trial: trial[0].clients)
    saturating = [(config, row) for config, row in fastest if is_peak(row)]
    return saturating[0] if saturating else fastest[0]


def _lags(row: Run) -> bool:
    is_behind = row.get("follower_lag_share", 0.0) > FOLLOWER_LAG_SHARE_MAX
    return is_behind or cause_of(row) is Cause.LAGGING_FOLLOWER


def _sustainable_rps(config: RunConfig, row: Run) -> float:
    """Return a trial's throughput; 0 after a burst, or if an external system cannot sustain it."""
    has_counted_a_burst = correct_for_burst(config, row) is not None
    is_lagging = cause_of(row) is Cause.LAGGING_FOLLOWER and is_system(config.protocol)
    if has_counted_a_burst or is_lagging:
        return 0.0
    return float(row["throughput_rps"])


def correct_for_burst(config: RunConfig, row: Run) -> RunConfig | None:
    """Return settings with fewer clients if a trial beat the capacity only by a burst of replies.

    Hosts may have done the work for one request of each client before the measurement begins, so it
    can count that many replies beyond the capacity. In a round, each client gets one reply, and
    often all get it at once. A measurement that lasts 4.2 rounds then counts five. With the new
    client count, it lasts as many whole rounds as were begun. Return None if there is no
    correction.
    """
    if "clients" not in config.tuned.split() or config.arrival_rate_rps:
        return None
    if not exceeds_capacity(row):
        return None
    _, measured_s = measured_window(row)
    possible_replies = row["capacity_rps"] * measured_s
    if row["completed"] > possible_replies + config.clients:  # Then the capacity is too low.
        return None
    begun_rounds = math.ceil(row["completed"] / config.clients)
    clients = min(math.ceil(possible_replies / begun_rounds), config.clients - 1)
    if clients < config.client_actors:
        return None
    return fit(replace(config, clients=clients), {"dilation": row["dilation"]})
