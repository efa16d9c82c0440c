"""Fits the open settings of a point to its load and its faults, before it first runs.

A setting keeps its usual value unless the expected load needs another. A peak search chooses the
same settings from its trials, so only points with a given load come here.
"""

import math
from collections.abc import Collection, Iterator, Mapping, Sequence

from msgspec.structs import replace

from actors.faults.schedule import verbs_of
from actors.host_limits.timeouts import timeout_conflict
from actors.runtime.metrics import end_of_bin_s
from actors.systems.registry import is_system
from experiments.metrics.compaction import CYCLES_MIN, compaction_cycle_s
from experiments.model.capacity import LARGE_BATCH_BYTES, request_bytes_in_batch
from experiments.runner.planning import fairness, margins, simulation_cost
from experiments.runner.planning.load import Load
from experiments.runner.planning.method import Method
from experiments.runner.planning.real_load import expected_real_load
from experiments.runner.planning.sizing import Sizing, has_real_event_loops, round_up
from experiments.schema.measures import P99
from experiments.suite.fitted import fit
from experiments.suite.run_config import KINDS, RunConfig, Value, conflicts, in_range

Changes = Mapping[str, Value]

_SHARED_BY_PROTOCOLS = ("client_timeout_ms", "warmup_s", "duration_s")
"""The settings that are part of the workload. Compared protocols get the largest of their needs."""

_FOR_MODELLED_HOSTS = ("client_timeout_ms", "pending_requests_max", "queue_bytes_max")
"""The timeouts and buffers that would bound the result of modelled hosts."""

_MARGIN_FACTOR = 2
"""The planner's sizes have at least this margin, so a usual value within it stays."""

_BATCH_STEP_FACTOR = 4
"""A real CPU gains slowly from larger batches, so a peak search also takes no smaller step."""


def first_choices(
    rivals: Sequence[RunConfig], given: Collection[str], method: Method
) -> list[RunConfig]:
    """Return points that differ only in their protocol, with their open settings fitted."""
    needs = [dict(_needs(point, given, method)) for point in rivals]
    shared = {
        key: max(float(each[key]) for each in needs if key in each)
        for key in _SHARED_BY_PROTOCOLS
        if any(key in each for each in needs)
    }
    return [
        with_accepted(point, own | shared, given) for point, own in zip(rivals, needs, strict=True)
    ]


def with_accepted(point: RunConfig, changes: Changes, given: Collection[str]) -> RunConfig:
    """Apply each change to an open setting that causes no conflict and leaves the run affordable.

    An adaptive run ignores its lengths, so a new duration makes it a run of fixed length. A search
    has its own limits on the length, and has already marked its settings as chosen.
    """
    for key, wanted in changes.items():
        if key in given or (value := in_range(key, wanted)) == getattr(point, key):
            continue
        is_tuned = key in point.tuned.split()
        changed = replace(point, **{key: value}) if is_tuned else fit(point, {key: value})
        if key in ("warmup_s", "duration_s") and point.run_length == "until_steady":
            if "run_length" in given:
                continue
            changed = fit(changed, {"run_length": "fixed"})
        is_length = key.endswith("_s") and not is_tuned
        is_slower = is_length and simulation_cost.run_s(changed) > margins.FITTED_RUN_S_MAX
        if not (is_slower or any(conflicts(changed))):
            point = changed
    return point


def _needs(point: RunConfig, given: Collection[str], method: Method) -> Iterator[tuple[str, Value]]:
    """Yield the values that a point needs. A later one replaces an earlier one."""
    if is_system(point.protocol) or point.backend == "null_actor":
        # Nothing predicts their load, so apart from a timeout, only corrections apply.
        if _fails_over(point):
            yield "client_timeout_ms", point.suspect_timeout_ms / 2
        return
    load = expected_real_load(point)
    sizing = Sizing(point, KINDS.keys() - set(given), method)
    is_real = has_real_event_loops(point)
    if is_real:
        yield from _for_real_hosts(point, sizing, load)
    in_flight = max(1, math.ceil(load.rate_rps * load.latency_s))
    minimums = sizing.timeouts_and_buffers(fit(point, {"clients": in_flight}), load.rate_rps)
    for key in minimums if is_real else _FOR_MODELLED_HOSTS:
        # With faults, the election timeout is part of the question.
        is_asked = point.faults and key == "suspect_timeout_ms"
        if minimums[key] > _MARGIN_FACTOR * getattr(point, key) and not is_asked:
            yield key, round_up(minimums[key])
    if timeout_conflict(point):
        latencies = margins.TIMEOUT_LATENCIES["suspect_timeout_ms"]
        yield "suspect_timeout_ms", round_up(1e3 * latencies * load.latency_s)
    if _fails_over(point):
        yield "client_timeout_ms", _failover_timeout_ms(point, load)
    if not point.faults:
        yield from _lengths_s(point, load, method)


def _for_real_hosts(point: RunConfig, sizing: Sizing, load: Load) -> Iterator[tuple[str, Value]]:
    """Yield the batches, the cores and the client actors that a peak search would choose."""
    if sizing.has_batches:
        batches = margins.OPEN_BATCHES_ASSUMED * sizing.batch_settings.hosts
        needed_bytes = load.rate_rps * load.latency_s * request_bytes_in_batch(point) / batches
        key = sizing.batch_settings.size
        if needed_bytes > _BATCH_STEP_FACTOR * getattr(point, key):
            yield key, min(2 ** round(math.log2(needed_bytes)), LARGE_BATCH_BYTES)
    if not (survey := sizing.survey):
        return
    can_pin = survey.can_pin and bool(survey.quota_rule) and not point.soft_quota_cores
    for key, value in fairness.fair_settings(can_pin=can_pin).items():
        # A replica that a fault has stopped must be left behind.
        if not (point.faults and key == "lagging_replicas"):
            yield key, value
    if not point.regions:  # There, the number of client actors decides where clients are.
        busy_cores = fairness.client_cores(point.replicas) * (point.soft_quota_cores or 1)
        actors = min(math.ceil(busy_cores * load.utilization), survey.client_actors_max)
        yield "client_actors", max(1, min(actors, point.clients // margins.CLIENTS_PER_ACTOR_MIN))


def _fails_over(point: RunConfig) -> bool:
    """Return whether a point has faults that do more than raise the latency."""
    return bool(verbs_of(point.faults) - {"slow", "limit"})


def _failover_timeout_ms(point: RunConfig, load: Load) -> float:
    """Return a client timeout that adds little to a downtime, and that no healthy reply misses."""
    least_ms = 0 if point.backend == "simulation" else margins.REAL_CLIENT_TIMEOUT_MS_MIN
    return round_up(max(1e3 * margins.FAILOVER_TIMEOUT_LATENCIES * load.latency_s, least_ms))


def _lengths_s(point: RunConfig, load: Load, method: Method) -> Iterator[tuple[str, Value]]:
    """Yield a warm-up and a duration that give the asked percentile its samples."""
    duration_s = max(
        method.tail_requests / load.rate_rps, margins.MEASURED_LATENCIES * load.latency_s
    )
    if point.run_length == "until_steady":
        if method.tail_column == P99:  # It awaits all that a p99 needs by itself.
            return
        if duration_s <= point.duration_s:  # Otherwise the longer duration fixes the length.
            yield "run_length", "fixed"
    if (cycle_s := compaction_cycle_s(point, load.rate_rps)) > duration_s:
        duration_s = CYCLES_MIN * cycle_s
    if duration_s > point.duration_s:
        yield "duration_s", end_of_bin_s(duration_s)
    if (warmup_s := margins.WARMUP_LATENCIES * load.latency_s) > point.warmup_s:
        yield "warmup_s", end_of_bin_s(warmup_s)
