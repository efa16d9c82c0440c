"""Finds the limit of a simulated run by experiment, where its counters leave doubt.

A bottleneck is what helps when it is relaxed, and not what is busiest (Curtsinger and Berger, Coz,
SOSP 2015). So each suspect is relaxed in a short run, and the one that gains most is the limit.
"""

from contextlib import suppress

from msgspec.structs import replace

from actors.simulation.run import SimulationError, simulate_run
from experiments.results import limits
from experiments.results.capacity import batch_settings
from experiments.results.limits import Row
from experiments.suite.run_config import BIN_S, RunConfig, conflicts, in_range

GAIN_MIN = 1.1
"""A suspect helps if it multiplies the throughput by at least this factor."""

GAIN_ENOUGH = 1.7
"""A suspect with this gain is the limit, whatever others would gain."""

ROUND_TRIPS = 24
"""How many replies each client gets in an experiment, and at least a quarter with more clients."""

_KEYS_MAX = 256
"""A larger store would take longer to load than the experiment takes."""


def cause(config: RunConfig, run: Row) -> str:
    """Return what limited a simulated run, given its row with the verdict of its counters."""
    suspects = limits.suspects(run)
    if len(suspects) < 2:
        return str(run["limited_by"])
    latency_s = min(config.clients, run["in_flight"] or config.clients) / run["throughput_rps"]

    def gain(*relaxed: str) -> float:
        changed = replace(config, kv_keys=min(config.kv_keys, _KEYS_MAX))
        for limit in relaxed:
            changed = relax(changed, limit, latency_s)
        round_trips = ROUND_TRIPS * max(1, changed.clients / config.clients / 4)
        load_s = round_trips * min(latency_s, config.load_s / 4)
        return _throughput_rps(changed, load_s) / float(run["throughput_rps"])

    *settings, resource = suspects
    gains = {}
    for limit in settings:
        gains[limit] = gain(limit)
        if gains[limit] >= GAIN_ENOUGH:
            break
    best = max(gains, key=gains.__getitem__)
    if gains[best] >= GAIN_MIN:
        return best
    if gain(*settings) >= GAIN_MIN:  # Larger windows and batches need the clients that fill them.
        return settings[-1]
    if run["busiest_share"] < limits.SATURATED_SHARE:  # It is no peak, whatever helps.
        return str(run["limited_by"])
    # Batches may fill only with many times the clients.
    return limits.CLIENTS if gain(*settings, *[limits.CLIENTS] * 2) >= GAIN_MIN else resource


def relax(config: RunConfig, limit: str, latency_s: float) -> RunConfig:
    """Return the settings with one of them, or the size of batches, doubled.

    A window grows by more, because its batches shrink meanwhile. A delay of batches becomes at
    least a part of the mean latency, for which requests wait anyway.
    """
    names = batch_settings(config)
    key = names.size if limit == limits.BATCH_SIZE else limit
    factor = 8 if key in limits.WINDOWS else 2
    least = 1e3 * latency_s / 4 if key == names.delay else 0
    return replace(config, **{key: in_range(key, max(least, factor * getattr(config, key)))})


def _throughput_rps(config: RunConfig, load_s: float) -> float:
    """Return the throughput of a short run; 0 if these settings do not work."""
    if not any(conflicts(config)):
        with suppress(SimulationError):
            measured = simulate_run(config.workload_config(), load_s, load_store_first=True)
            first = round(measured.window_start_s / BIN_S) if measured.window_start_s > 0 else 0
            replies = sum(int(each.completed[first:].sum()) for each in measured.latencies.values())
            # Each client has one more reply after the load. Unless it has loaded a store, it lacks
            # half of one at the start.
            return (replies - config.clients / (1 if first else 2)) / load_s
    return 0.0
