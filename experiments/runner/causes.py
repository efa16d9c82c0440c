"""Finds the limit of a simulated run by experiment, where its counters leave doubt.

A bottleneck is what helps when it is relaxed, and not what is busiest (Curtsinger and Berger, Coz,
SOSP 2015). So each suspected setting is doubled in a short run, and the one that raises the
throughput most is the limit.
"""

from msgspec.structs import replace

from actors.simulation.run import SimulationError, simulate_run
from experiments.results import limit_detection
from experiments.results.capacity import batch_settings
from experiments.results.limits import WINDOWS, Cause, cause_of
from experiments.results.rows import Run
from experiments.suite.run_config import BIN_S, RunConfig, conflicts, in_range

GAIN_MIN = 1.1
"""A suspect helps if it multiplies the throughput by at least this factor."""

GAIN_ENOUGH = 1.7
"""A suspect with this gain is the limit, whatever others would gain."""

ROUND_TRIPS = 24
"""How many replies each client gets in an experiment.

If the experiment adds clients, each of them still gets at least a quarter as many.
"""

_KEYS_MAX = 256
"""A larger store would take longer to load than the experiment takes."""


def cause(config: RunConfig, run: Run) -> Cause:
    """Return what limited a simulated run, given its row with the verdict of its counters."""
    suspects = limit_detection.suspects(run)
    if len(suspects) < 2:
        return cause_of(run)
    in_flight = min(config.clients, run["in_flight"] or config.clients)
    latency_s = in_flight / run["throughput_rps"]

    def gain(*relaxed: Cause) -> float:
        """Return the factor by which the throughput grows if all these limits are relaxed."""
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
    if run["busiest_share"] < limit_detection.SATURATED_SHARE:  # No peak, whatever helps.
        return cause_of(run)
    # Batches may fill only with many more clients, so these are doubled twice more.
    if gain(*settings, Cause.CLIENTS, Cause.CLIENTS) >= GAIN_MIN:
        return Cause.CLIENTS
    return resource


def relax(config: RunConfig, limit: Cause, latency_s: float) -> RunConfig:
    """Return the configuration with the setting behind `limit` doubled.

    A window grows eightfold instead, because its batches shrink meanwhile. A batch delay becomes at
    least a quarter of the mean latency, for which requests wait anyway.
    """
    names = batch_settings(config)
    key = names.size if limit == Cause.BATCH_SIZE else str(limit)
    factor = 8 if limit in WINDOWS else 2
    least = 1e3 * latency_s / 4 if key == names.delay else 0
    relaxed = max(least, factor * getattr(config, key))
    return replace(config, **{key: in_range(key, relaxed)})


def _throughput_rps(config: RunConfig, load_s: float) -> float:
    """Return the throughput of a short run; 0 if these settings do not work."""
    if any(conflicts(config)):
        return 0.0
    try:
        measured = simulate_run(config.workload_config(), load_s, load_store_first=True)
    except SimulationError:
        return 0.0
    # The window starts later than the run only if the clients have loaded a store first.
    first_bin = round(measured.window_start_s / BIN_S) if measured.window_start_s > 0 else 0
    replies = sum(int(table.completed[first_bin:].sum()) for table in measured.latencies.values())
    # Each client gets one more reply after the load has ended. In a window that starts with the
    # run, half of that is offset, because no request is under way yet.
    surplus = config.clients if first_bin else config.clients / 2
    return (replies - surplus) / load_s
