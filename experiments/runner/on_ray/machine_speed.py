"""Judges whether the real machine was fast enough for a run in real time, on Ray actors.

The code of modelled hosts runs on the real cores. If those are too slow, the run measures the
machine instead of the model. That shows in three ways:

- Messages and timers lag (`invalidate_if_late`).
- A *stall*: all actors pause at once (`has_stalled`).
- The modelled hosts stay just short of saturation, and so of their peak (`has_missed_peak`).

The backend reports each as an `Incident`.
"""

from experiments.metrics.bottlenecks.detection import REAL_SATURATED_SHARE
from experiments.metrics.lateness import lateness_ms, stall_s
from experiments.metrics.run_result import RunResult
from experiments.runner.events import Incident
from experiments.runner.run_rows import with_bottleneck
from experiments.schema.bottleneck import Cause, CauseKind, cause_of
from experiments.schema.validity import OK
from experiments.suite.run_config import RunConfig

LAG_MS_MAX = 1.0
"""A mean lag up to this is always allowed, because timers alone fire up to 1 ms late."""

REGIONS_LAG_MS_MAX = 0.25
"""Replaces `LAG_MS_MAX` for hosts in geographic regions.

It is smaller, because their latencies are compared with the round trips between the regions.
"""

LATE_MESSAGES = 6
"""How many messages a request waits for, one after the other. Their lateness adds up."""

LAG_ERROR_SHARE_MAX = 0.05
"""If the load is the bottleneck, a larger lag may add this share to the median latency."""

QUEUED_LAG_SHARE_MAX = 0.1
"""At the peak of closed-loop clients, the lag may be this share of the median latency.

Requests queue there anyway.
"""

STALL_SHARE_MAX = 0.05
"""The share of the measurement window for which all actors may stall."""

STALL_S_MIN = 0.25
"""Any busy machine may stall this long, so it is allowed, up to half of the window."""

BUSY_SHARE = 0.6
"""A modelled resource, or the real machine, counts as busy at or above this utilization.

A higher dilation can lead to the peak only if a modelled resource is busy.

Far below the peak, messages are small and frequent, and real cores stay busy at any dilation.
"""

BACKGROUND_SHARE_MAX = REAL_SATURATED_SHARE / 2
"""Above this share, other programs are the main load of a machine. Dilation does not slow them."""


def invalidate_if_late(config: RunConfig, found: RunResult) -> RunResult:
    """Return the result, as invalid if the machine was paused or slower than the modelled hosts."""
    if has_stalled(config, found):
        still_s = _stall_s(config, found)
        return found._replace(outcome=f"the machine stood still for {still_s:.1f} s of the window")
    lags_ms = lateness_ms(config, found.tables["counters"], found.tables["events"])
    if not config.is_modelled or not lags_ms:
        return found
    slowest_actor = max(lags_ms, key=lags_ms.__getitem__)
    lag_ms = lags_ms[slowest_actor]
    allowed_ms = REGIONS_LAG_MS_MAX if config.regions else LAG_MS_MAX
    if lag_ms > allowed_ms:
        allowed_ms = max(allowed_ms, _harmless_lag_ms(config, found))
    if lag_ms <= allowed_ms:
        return found
    reason = f"{slowest_actor} was {lag_ms:.3g} ms late on average, {allowed_ms:.3g} ms allowed"
    return found._replace(outcome=f"the machine cannot keep up with the model: {reason}")


def incident_of(config: RunConfig, result: RunResult) -> Incident | None:
    """Return how the machine's speed has spoilt a result of `invalidate_if_late`, if it has."""
    if result.outcome != OK and result.safety == OK:  # Nothing else makes a safe run invalid.
        is_stall = has_stalled(result.measured_config(config), result)
        return Incident.STALL if is_stall else Incident.LATE
    return Incident.MISSED_PEAK if has_missed_peak(config, result) else None


def has_stalled(config: RunConfig, found: RunResult) -> bool:
    """Return whether all actors stalled for too much of the measurement window."""
    always_allowed_s = min(STALL_S_MIN, config.duration_s / 2)
    allowed_s = max(always_allowed_s, STALL_SHARE_MAX * config.duration_s)
    return _stall_s(config, found) > allowed_s


def has_missed_peak(config: RunConfig, measured: RunResult) -> bool:
    """Return whether real cores kept modelled hosts just below their peak in a valid run."""
    if not config.is_modelled or measured.outcome != OK or measured.safety != OK:
        return False
    if measured.background_cpu_share > BACKGROUND_SHARE_MAX:
        return False
    row = with_bottleneck(config, measured)
    cause = cause_of(row)
    # Busy cores delay each message, so closed-loop clients seem too few before cores saturate.
    is_delayed_by_cores = cause is Cause.CLIENTS and row["machine_share"] >= BUSY_SHARE
    # The harness is what executes the run, such as the machine and the client actors.
    is_limited_by_harness = is_delayed_by_cores or cause.kind is CauseKind.HARNESS
    # `busiest_share` is the utilization of the busiest modelled resource.
    return is_limited_by_harness and row["busiest_share"] >= BUSY_SHARE


def _stall_s(config: RunConfig, result: RunResult) -> float:
    return stall_s(config, result.tables["counters"], result.tables["events"])


def _harmless_lag_ms(config: RunConfig, result: RunResult) -> float:
    """Return the lateness that hardly changes the results of a run, as far as that is known."""
    row = with_bottleneck(config, result)
    if cause_of(row).kind is CauseKind.RESOURCE and not config.arrival_rate_rps:
        # The saturated resource sets the throughput of closed-loop clients, and so their latency.
        return float(QUEUED_LAG_SHARE_MAX * row["latency_ms_p50"])
    if cause_of(row) in (Cause.CLIENTS, Cause.OFFERED_RATE):
        return float(LAG_ERROR_SHARE_MAX * row["latency_ms_p50"] / LATE_MESSAGES)
    return 0.0  # Requests queue for something that the lag slows down, such as a window.
