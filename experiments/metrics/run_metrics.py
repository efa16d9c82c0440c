"""Computes the measured columns of one run from its tables.

`store` describes the tables. Only the measurement window counts. `run_metrics` merges four groups
of columns: those about clients, actors, faults and hosts. `columns.toml` defines each.

*Latency* counts from when a request was due. Open-loop clients also report the *service* time,
which counts from when it was sent.

Means come from exact sums and percentiles from merged histograms, so neither is averaged.
"""

import math
from collections.abc import Mapping

import numpy as np
import pandas as pd

from actors.faults.schedule import SKIPPED
from actors.services.kv_filling import filling_requests, filling_share
from experiments.metrics import health
from experiments.metrics.compaction import compaction_cycle_s
from experiments.metrics.failover import (
    disturbances_s,
    leader_changes,
    leaderless_s,
    recovery_s,
    repair_cost_s,
    retry_wait_s,
    unavailability_s,
)
from experiments.metrics.follower_lag import follower_lag_share
from experiments.metrics.health import Tables
from experiments.metrics.host_usage import leader_samples, usage_by_role
from experiments.metrics.latency_tables import percentiles
from experiments.metrics.lateness import lateness_ms
from experiments.metrics.measurement_window import (
    in_window,
    replies_between_bursts,
    replies_by_bin,
    sums_in_window,
)
from experiments.metrics.node_usage import node_columns
from experiments.metrics.offered_load import overloaded
from experiments.metrics.p99_interval import (
    INTERVAL_COLUMNS,
    THIRDS,
    changes_without_a_third,
    interval_s,
    p99_interval_share,
)
from experiments.metrics.redundancy import redundancy
from experiments.metrics.role_costs import role_costs
from experiments.metrics.served_clients import starved_share
from experiments.metrics.stopping_rule import judged
from experiments.metrics.window_latency import (
    PERCENTILES,
    lower_bounds,
    percentiles_ms,
    waiting_at,
    window_bins,
)
from experiments.model.capacity import open_batches
from experiments.schema import measures
from experiments.schema.measures import quotient
from experiments.schema.phases import ALL, PHASE_COLUMNS, mean_phases
from experiments.suite.run_config import BIN_S, RunConfig

READ_PERCENTILES = {column.replace("latency", "read"): q for column, q in PERCENTILES.items()}
WRITE_PERCENTILES = {column.replace("latency", "write"): q for column, q in PERCENTILES.items()}
OPERATIONS = (*READ_PERCENTILES, *WRITE_PERCENTILES, "missed_read_share", "loading_share")
"""What is measured by kind of operation, if the workload distinguishes them."""


def run_metrics(config: RunConfig, tables: Tables) -> dict[str, float]:
    """Return the metrics of one run, by their columns in the table of runs.

    A metric is nan if there is nothing to measure: no completed request, no leader, no fault, no
    open-loop clients (service), or no counted CPU (see `usage_by_host`).
    """
    fault_metrics = _fault_metrics(config, tables)
    metrics = {
        **_client_metrics(config, tables),
        **_actor_metrics(config, tables),
        **fault_metrics,
    }
    metrics |= _window_error_metrics(config, tables["latency"], metrics)
    metrics |= _host_metrics(config, tables["counters"], metrics["throughput_rps"])
    return metrics | {"retry_wait_s": retry_wait_s(config, tables, metrics)}


def _client_metrics(config: RunConfig, tables: Tables) -> dict[str, float]:
    """Return the throughput, the latencies, and the numbers by which these are judged."""
    timeline = tables["timeline"]
    window = in_window(timeline, config.warmup_s, config.duration_s)
    end_s = config.warmup_s + config.duration_s
    completed = float(window["completed"].sum())
    before_window = float(in_window(timeline, 0.0, config.warmup_s)["completed"].sum())
    span = config.warmup_s, config.duration_s
    # Otherwise, a silence may be an outage, or a lack of requests.
    is_always_busy = completed and not (config.faults or config.arrival_rate_rps)
    has_bursts = config.has_real_hosts and is_always_busy
    replies = replies_between_bursts(timeline, *span) if has_bursts else completed
    throughput = {"throughput_rps": replies / config.duration_s}
    in_flight = _in_flight_metrics(config, timeline)
    batch_requests, _ = open_batches(config)
    latencies_ms = percentiles(window, tables["latency"], end_s)
    return {
        **throughput,
        "latency_ms_mean": quotient(float(window["latency_ms_sum"].sum()), completed),
        **latencies_ms,
        "starved_share": starved_share(
            tables["latency"], *span, latencies_ms["latency_ms_p99"], in_flight["in_flight"]
        ),
        **lower_bounds(config, tables),
        **_rename_percentiles("service", percentiles(window, tables["service"], end_s)),
        **_operation_metrics(config, tables.get("operations")),
        **_phase_metrics(tables.get("phases")),
        "completed": completed,
        **in_flight,
        "overloaded": overloaded(config, throughput | in_flight),
        # While a key-value store fills, reads miss: the share that still does when the window
        # starts, and after how many requests that share is negligible.
        "filling_share": filling_share(config, before_window),
        "filling_requests": float(filling_requests(config)),
        # Replies come in bursts of whole batches, so the window may have one burst too many.
        "burst_share": quotient(min(in_flight["in_flight"], batch_requests), completed),
        "retried": float(window["retried"].sum()),
    }


def _actor_metrics(config: RunConfig, tables: Tables) -> dict[str, float]:
    """Return what all actors have counted in the window, and how late they were."""
    counters = tables["counters"]
    samples = in_window(counters, config.warmup_s, config.duration_s)
    counts = samples.sum(numeric_only=True)
    lags_ms = lateness_ms(config, counters, tables["events"])
    return {
        "failed": float(counts.get("failed", math.nan)),
        "unknown": float(counts.get("unknown", math.nan)),
        **node_columns(config, counters),
        "dropped": float(counts.reindex(["frames_dropped", "modelled_messages_dropped"]).sum()),
        "rejected": float(counts.reindex(["handshakes_rejected", "frames_rejected"]).sum()),
        "window_full_share": _window_full_share(config, counters),
        "dissemination_full_share": _dissemination_full_share(config, samples),
        "unix_buffer_bytes": float(samples.reindex(columns=["unix_buffer_bytes"]).min().item()),
        "disk_busy_share": _disk_busy_share(config, counters),
        "lag_ms": max(lags_ms.values(), default=math.nan),
        "cpu_cores_busiest_client_actor": _busiest_client_actor_cores(config, counters),
    }


def _fault_metrics(config: RunConfig, tables: Tables) -> dict[str, float]:
    """Return the downtime, the leader changes and the recovery time."""
    events = tables["events"]
    replies = replies_by_bin(tables["timeline"], config.warmup_s, config.duration_s)
    health_columns = health.columns(config, tables)
    waits_s = [health_columns[key] for key in measures.DOWNTIMES]
    waits_s.append(unavailability_s(config, replies, tables["latency"], tables["counters"]))
    return {
        **health_columns,
        "unavailability_s": float(np.nanmax(waits_s)),
        "leaderless_s": leaderless_s(events),
        "leader_changes": leader_changes(config, tables["counters"], events),
        "skipped_faults": float((events["event"] == SKIPPED).sum()),
        "recovery_s": recovery_s(replies, disturbances_s(config, events), config.arrival_rate_rps),
        "repair_cost_s": repair_cost_s(config, replies, events),
        "catch_up_s": redundancy(config, tables).catch_up_s,
    }


def _host_metrics(config: RunConfig, counters: pd.DataFrame, rate_rps: float) -> dict[str, float]:
    """Return the usage of the leader's host and the mean of the others, also per request."""
    hosts = usage_by_role(counters, config.warmup_s, config.duration_s)
    return {
        "follower_lag_share": follower_lag_share(config, counters, hosts),
        **role_costs(hosts, rate_rps),
    }


def _window_error_metrics(
    config: RunConfig, latency: pd.DataFrame, metrics: Mapping[str, float]
) -> dict[str, float]:
    """Return the columns that say how well the window represents a longer run."""
    window = window_bins(config.warmup_s, config.duration_s)
    if config.run_length != "fixed":
        window = judged(window)
    elif len(window) < THIRDS:  # Too short to show its error.
        window = range(0)
    latencies = latency[["bin", "bucket", "count"]].to_numpy(np.int64).T
    throughput_change, p99_change = changes_without_a_third(latencies, window, 99)
    _, median_change = changes_without_a_third(latencies, window, 50)
    cycle_s = compaction_cycle_s(config, metrics["throughput_rps"])
    is_transient = config.faults or metrics["overloaded"] > 0 or cycle_s > config.duration_s
    steady = range(0) if is_transient else window
    intervals_ms: dict[str, float] = {}
    for measure, columns in INTERVAL_COLUMNS.items():
        ends_s = interval_s(latencies, steady, cycle_s, PERCENTILES[measure])
        intervals_ms |= {column: 1e3 * end_s for column, end_s in zip(columns, ends_s, strict=True)}
    return {
        "throughput_error_share": throughput_change,
        "median_error_share": median_change,
        "p99_error_share": p99_change,
        "p99_interval_share": p99_interval_share(latencies, steady, cycle_s),
        **intervals_ms,
        "compaction_cycle_s": cycle_s,
    }


def _operation_metrics(config: RunConfig, operations: pd.DataFrame | None) -> dict[str, float]:
    """Return the latency percentiles of reads and of writes, and the shares of `OPERATIONS`."""
    if operations is None or operations.empty:
        return dict.fromkeys(OPERATIONS, math.nan)
    with_times = operations.assign(time_s=(operations["bin"] + 1) * BIN_S)
    window = in_window(with_times, config.warmup_s, config.duration_s)
    waiting = waiting_at(operations, config.warmup_s + config.duration_s)
    kind = window["operation"]
    counts = window["count"]
    reads = ["read", "missed read"]
    is_read = kind.isin(reads)

    def latencies_ms(kinds: list[str]) -> dict[str, float]:
        return percentiles_ms(window[kind.isin(kinds)], waiting[waiting["operation"].isin(kinds)])

    return {
        **_rename_percentiles("read", latencies_ms(reads)),
        **_rename_percentiles("write", latencies_ms(["write"])),
        "missed_read_share": quotient(
            float(counts[kind == "missed read"].sum()), float(counts[is_read].sum())
        ),
        # Only a user's workload reports such operations. The built-in ones preload the store.
        "loading_share": quotient(float(counts[kind == "load"].sum()), float(counts.sum())),
    }


def _phase_metrics(phases: pd.DataFrame | None) -> dict[str, float]:
    """Return the mean of each phase over all requests."""
    if phases is None:
        return dict.fromkeys(PHASE_COLUMNS, math.nan)
    return dict(zip(PHASE_COLUMNS, mean_phases(phases[phases["subset"] == ALL]), strict=True))


def _rename_percentiles(kind: str, latencies_ms: Mapping[str, float]) -> dict[str, float]:
    """Rename `PERCENTILES` for another kind of latency, such as `read_ms_p50`."""
    return {column.replace("latency", kind): ms for column, ms in latencies_ms.items()}


def _in_flight_metrics(config: RunConfig, timeline: pd.DataFrame) -> dict[str, float]:
    """Return the mean number of unanswered requests in the window, its first and its last third."""
    # Outstanding requests were sent. Waiting ones are due, but have no free open-loop client yet.
    requests = timeline["outstanding"] + timeline["waiting"]
    by_bin = requests.groupby(timeline["time_s"]).sum().rename("requests").reset_index()
    third_s = config.duration_s / 3
    spans = {
        "in_flight": (config.warmup_s, config.duration_s),
        "in_flight_first_third": (config.warmup_s, third_s),
        "in_flight_last_third": (config.warmup_s + 2 * third_s, third_s),
    }
    return {key: float(in_window(by_bin, *span)["requests"].mean()) for key, span in spans.items()}


def _window_full_share(config: RunConfig, counters: pd.DataFrame) -> float:
    """Return the share of samples in which a leader had the maximum number of open instances.

    That maximum is the setting `window`, which has nothing to do with the measurement window.
    """
    if not {"leads", "open_instances"} <= set(counters.columns):
        return math.nan
    leaders = in_window(leader_samples(counters), config.warmup_s, config.duration_s)
    return float((leaders["open_instances"] >= config.window).mean())


def _dissemination_full_share(config: RunConfig, counters: pd.DataFrame) -> float:
    """Return the highest share of a coordinator's samples with a full `dissemination_window`."""
    if "unstable_batches" not in counters:
        return math.nan
    samples = counters.dropna(subset="unstable_batches")
    is_full = samples["unstable_batches"] >= config.dissemination_window
    return float(is_full.groupby(samples["actor"]).mean().max())


def _disk_busy_share(config: RunConfig, counters: pd.DataFrame) -> float:
    """Return the highest share of the time in which an actor wrote to a real disk, or synced it."""
    if "disk_s" not in counters:
        return math.nan
    span = config.warmup_s, config.duration_s
    disk_s = sums_in_window(counters, *span, by="actor", columns=["disk_s"])["disk_s"].max()
    return min(1.0, float(disk_s) / (config.duration_s * config.dilation))


def _busiest_client_actor_cores(config: RunConfig, counters: pd.DataFrame) -> float:
    """Return the cores that the busiest client actor used; nan if not measured."""
    client_actors = counters[counters["host"] < 0]  # They belong to no host.
    span = config.warmup_s, config.duration_s
    cpu_s = sums_in_window(client_actors, *span, by="actor", columns=["cpu_s"])["cpu_s"].max()
    # CPU time is real, but the time of a run may be slowed down by its dilation.
    return (float(cpu_s) or math.nan) / (config.duration_s * config.dilation)
