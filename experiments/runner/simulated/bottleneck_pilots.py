"""Finds the bottleneck of a simulated run by pilots, if its counters leave doubt.

A bottleneck is what helps when it is relaxed, and not what is busiest (Curtsinger and Berger, Coz,
SOSP 2015). The counters name the *suspects*: settings that may be too small, such as the client
count or the window. A pilot raises one suspect at a time, and the largest speedup names the
bottleneck. If no suspect helps alone, it is the saturated resource, or there is none.
"""

from msgspec.structs import replace

from experiments.metrics.bottlenecks import detection
from experiments.model.capacity import batch_settings, open_batches
from experiments.runner.simulated.window_pilots import run_pilot
from experiments.schema.bottleneck import SATURATED_SHARE, WINDOWS, Cause, cause_of
from experiments.schema.peak_roles import TRIAL
from experiments.schema.rows import Run
from experiments.suite.run_config import RunConfig, conflicts, in_range, window_max

SPEEDUP_MIN = 1.1
"""A suspect helps if it multiplies the throughput by at least this factor."""

SPEEDUP_ENOUGH = 1.7
"""A suspect with this speedup is the bottleneck, whatever the others' speedups."""

BURSTS = 16
"""How many bursts of replies a pilot measures.

If it adds clients, bursts may be larger. It measures at least `BURSTS / 4` of the larger bursts.
"""


def cause(config: RunConfig, run: Run) -> Cause:
    """Return a simulated run's bottleneck. `run` is its row, with the verdict of its counters."""
    suspects = detection.suspects(run)
    if len(suspects) < 2:
        return cause_of(run)
    in_flight = min(config.clients, run["in_flight"] or config.clients)
    latency_s = in_flight / run["throughput_rps"]  # The mean, by Little's law.

    def throughput_rps(changed: RunConfig) -> float:
        bursts_requests = BURSTS * max(_burst_requests(config), _burst_requests(changed) // 4)
        requests = max(bursts_requests, changed.clients)
        pilot = run_pilot(changed, changed.clients, requests, run["throughput_rps"])
        return pilot.throughput_rps if pilot else 0.0

    # A pilot has a smaller store and ends before any compaction, which must not count as a speedup.
    baseline_rps = run["throughput_rps"]
    if config.service != "null":
        baseline_rps = throughput_rps(config) or baseline_rps

    def speedup(*relaxed: Cause) -> float:
        """Return the speedup from relaxing all these bottlenecks."""
        changed = config
        for bottleneck in relaxed:
            changed = relax(changed, bottleneck, latency_s)
        if changed == config or any(conflicts(changed)):
            return 0.0
        return throughput_rps(changed) / baseline_rps

    *suspected_settings, busiest_resource = suspects
    speedups = {}
    for bottleneck in _in_test_order(suspected_settings, run):
        speedups[bottleneck] = speedup(bottleneck)
        if speedups[bottleneck] >= SPEEDUP_ENOUGH:
            break
    best_setting = max(speedups, key=speedups.__getitem__)
    if speedups[best_setting] >= SPEEDUP_MIN:
        return best_setting
    # The next trial of a peak search raises this setting together with the clients that fill it.
    if config.peak_role == TRIAL and speedup(*suspected_settings) >= SPEEDUP_MIN:
        return suspected_settings[-1]
    if run["busiest_share"] < SATURATED_SHARE:
        # A setting at its maximum cannot be tested, so the verdict of the counters stands.
        is_untested = relax(config, cause_of(run), latency_s) == config
        return cause_of(run) if is_untested or config.tuned else Cause.CLIENTS
    # Batches may fill only with many more clients, so these are doubled twice more.
    if speedup(*suspected_settings, Cause.CLIENTS, Cause.CLIENTS) >= SPEEDUP_MIN:
        return Cause.CLIENTS
    return busiest_resource


def _in_test_order(suspects: list[Cause], run: Run) -> list[Cause]:
    """Put the client count last if full batches are already waiting.

    With groups, added clients seem to help until they have all joined the slowest group's backlog.
    That can outlast a pilot.
    """
    has_backlog = run["backlog_share"] > detection.BACKLOG_SHARE_MAX
    return sorted(suspects, key=lambda bottleneck: has_backlog and bottleneck is Cause.CLIENTS)


def relax(config: RunConfig, bottleneck: Cause, latency_s: float) -> RunConfig:
    """Return the configuration with the setting behind `bottleneck` doubled.

    A window grows eightfold instead, because its batches shrink meanwhile. A batch delay becomes at
    least a quarter of the mean latency, for which requests wait anyway.
    """
    batch_keys = batch_settings(config)
    key = batch_keys.size if bottleneck == Cause.BATCH_SIZE else str(bottleneck)
    factor = 8 if bottleneck in WINDOWS else 2
    value_min = 1e3 * latency_s / 4 if key == batch_keys.delay else 0
    relaxed_value = max(value_min, factor * getattr(config, key))
    if key == "window":
        relaxed_value = min(relaxed_value, window_max(config))
    return replace(config, **{key: in_range(key, relaxed_value)})


def _burst_requests(config: RunConfig) -> int:
    """Return how many requests may be answered together: those of all open batches."""
    batch_requests, batches = open_batches(config)
    return min(config.clients, max(1, batch_requests) * batches)
