"""Compute the metrics of a run in its measurement window, and of a point over its repeats.

The window of a run is every bin that ends in (warmup_s, warmup_s + duration_s]. Means come from
exact sums and percentiles from merged histograms, so neither is averaged.
"""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any, NamedTuple

import numpy as np
import pandas as pd

from actors.faults.schedule import BY_TRANSFER, SKIPPED
from actors.protocols.clients import latency_histogram
from actors.protocols.clients.regions import parse
from actors.services.kv_filling import filling_requests, filling_share
from experiments.results import health, measures, precision, window_latency
from experiments.results.capacity import open_batches
from experiments.results.client_retry import retry_wait_s
from experiments.results.offered_load import NOISE_SIGMAS, overloaded
from experiments.results.precision import Floats
from experiments.results.redundancy import redundancy
from experiments.results.steady_window import PARTS, changes_without_a_part, steady_from
from experiments.results.window_latency import lower_bounds, percentiles_ms, waiting_at, window_bins
from experiments.suite.run_config import BIN_S, RunConfig

# Tables of runs have few rows and many columns of text. Arrow makes access to them slower.
pd.set_option("mode.string_storage", "python")

_OF_REPEATS = ("seed", "dilation", "run_length")
"""The settings in which repeats may differ. They change the length of a run, not its results."""

POINT = ("suite", *(key for key in RunConfig.__struct_fields__ if key not in _OF_REPEATS))
"""The settings that distinguish points; repeats have the same."""

PERCENTILES = window_latency.PERCENTILES
READ_PERCENTILES = {f"read{column[7:]}": q for column, q in PERCENTILES.items()}
WRITE_PERCENTILES = {f"write{column[7:]}": q for column, q in PERCENTILES.items()}
OPERATIONS = (*READ_PERCENTILES, *WRITE_PERCENTILES, "missed_read_share", "loading_share")
"""What is measured by kind of operation, if the workload distinguishes them."""
USAGE = ("cpu_cores", "network_mbit_s_out", "network_mbit_s_in")
"""Usage of a host in the window: busy cores, and Mbit/s to and from other hosts."""

_WHOSE = ("leader_host", "other_hosts")

METRICS = tuple(measures.MEASURES)
"""The metrics of a point, each over its repeats."""

REAL_LIMITS = ("host_cores", "link_mbit_s")
"""The limits of a host that are not modelled, as far as its actors know them."""

LIMIT = ("limited_by", "busiest_resource", "busiest_share")
"""The columns that record what limited a run (`experiments.results.limits`)."""

ENDS = ("", "_low", "_high")
"""Endings of the columns with a median and its interval."""

RECOVERED_SHARE = 0.9
"""Share of the throughput before the faults at which a run has recovered."""

REPEATS_FOR_CONFIDENCE, FAULTS = precision.REPEATS_FOR_CONFIDENCE, health.FAULTS
student_t_975, has_own_latencies = precision.student_t_975, measures.has_own_latencies

_BINS_PER_S = round(1 / BIN_S)


def run_metrics(config: RunConfig, tables: Mapping[str, pd.DataFrame]) -> dict[str, float]:
    """Return the metrics of one run, by their columns in the table of runs.

    A metric is nan if there is nothing to measure: no completed request, no leader, no fault, no
    open-loop clients (service), or no counted CPU (see `usage_by_host`).
    """
    timeline, latency = tables["timeline"], tables["latency"]
    counters, events = tables["counters"], tables["events"]
    span = config.warmup_s, config.duration_s
    window, samples = in_window(timeline, *span), in_window(counters, *span)
    counts = samples.sum(numeric_only=True)
    completed = float(window["completed"].sum())
    replies, in_flight = replies_by_bin(timeline, *span), _in_flight(config, timeline)
    faults_s = events.loc[events["event"].isin(FAULTS), "time_s"].to_numpy(float) - config.warmup_s
    hosts = usage_by_host(counters, *span)
    us_per_core = _ratio(1e6 * config.duration_s, completed)
    leader, others = (hosts[leads].mean() for leads in (hosts["leads"], ~hosts["leads"]))
    throughput = {"throughput_rps": completed / config.duration_s}
    before_window = float(in_window(timeline, 0.0, config.warmup_s)["completed"].sum())
    waits, longest_s = health.columns(config, tables), unavailability_s(config, replies, latency)
    metrics = {
        **throughput,
        "latency_ms_mean": _ratio(float(window["latency_ms_sum"].sum()), completed),
        **percentiles(window, latency, sum(span)),
        **lower_bounds(config, tables),
        **_named("service", percentiles(window, tables["service"], sum(span))),
        **_by_operation(config, tables.get("operations")),
        "completed": completed,
        **in_flight,
        "overloaded": overloaded(config, throughput | in_flight),
        "filling_share": filling_share(config, before_window),
        "filling_requests": float(filling_requests(config)),
        "burst_share": _ratio(min(in_flight["in_flight"], open_batches(config)[0]), completed),
        **_errors_of_window(config, latency),
        "retried": float(window["retried"].sum()),
        **{key: float(counts.get(key, math.nan)) for key in ("failed", "unknown")},
        **samples.reindex(columns=[*REAL_LIMITS]).astype(float).min().to_dict(),
        "dropped": float(counts.reindex(["frames_dropped", "modelled_messages_dropped"]).sum()),
        "rejected": float(counts.reindex(["handshakes_rejected", "frames_rejected"]).sum()),
        **waits,
        "unavailability_s": float(np.nanmax([longest_s, *(waits[key] for key in measures.WAITS)])),
        "leaderless_s": leaderless_s(events),
        "leader_changes": _leader_changes(config, counters, events),
        "skipped_faults": float((events["event"] == SKIPPED).sum()),
        "follower_lag_share": _follower_lag_share(config, hosts, counts.get("written_bytes", 0)),
        "window_full_share": _window_full_share(config, samples),
        "recovery_s": recovery_s(replies, faults_s[faults_s >= 0], config.arrival_rate_rps),
        "catch_up_s": redundancy(config, tables).catch_up_s,
        "cpu_us_per_request": float(hosts["cpu_cores"].sum(min_count=1)) * us_per_core,
        "cpu_us_per_request_leader_host": float(leader["cpu_cores"]) * us_per_core,
        "cpu_us_per_request_other_hosts": float(others["cpu_cores"]) * us_per_core,
        "lag_ms": max(lateness_ms(config, counters, events).values(), default=math.nan),
        "cpu_cores_busiest_client_actor": _busiest_client_actor_cores(config, counters),
        **{f"{column}_leader_host": float(leader[column]) for column in USAGE},
        **{f"{column}_other_hosts": float(others[column]) for column in USAGE},
    }
    return metrics | {"retry_wait_s": retry_wait_s(config, tables, metrics)}


def _errors_of_window(config: RunConfig, latency: pd.DataFrame) -> dict[str, float]:
    """Return the shares by which the throughput and the p99 change without a third of the window.

    nan if the window is too short, or if one third has all replies.
    """
    end = round((config.warmup_s + config.duration_s) / BIN_S)
    length = round(config.duration_s / BIN_S) // PARTS
    inside = latency[latency["bin"].between(end - PARTS * length, end - 1)].astype(int)
    parts = np.zeros((PARTS, latency_histogram.BUCKETS), np.int64)
    which = (inside["bin"] - end) // max(1, length)  # From the last one, which is -1.
    np.add.at(parts, (which, inside["bucket"]), inside["count"])
    throughput, p99 = changes_without_a_part(parts)
    return {"throughput_error_share": throughput, "p99_error_share": p99}


def _by_operation(config: RunConfig, operations: pd.DataFrame | None) -> dict[str, float]:
    """Return the latency percentiles of reads and of writes, and the shares of `OPERATIONS`."""
    if operations is None or operations.empty:
        return dict.fromkeys(OPERATIONS, math.nan)
    ends = operations.assign(time_s=(operations["bin"] + 1) * BIN_S)
    window = in_window(ends, config.warmup_s, config.duration_s)
    waiting = waiting_at(operations, config.warmup_s + config.duration_s)
    kind, counts = window["operation"], window["count"]
    reads = ["read", "missed read"]
    is_read = kind.isin(reads)

    def of(kinds: list[str]) -> dict[str, float]:
        return percentiles_ms(window[kind.isin(kinds)], waiting[waiting["operation"].isin(kinds)])

    return {
        **_named("read", of(reads)),
        **_named("write", of(["write"])),
        "missed_read_share": _ratio(
            float(counts[kind == "missed read"].sum()), float(counts[is_read].sum())
        ),
        "loading_share": _ratio(float(counts[kind == "load"].sum()), float(counts.sum())),
    }


def _named(kind: str, latencies_ms: Mapping[str, float]) -> dict[str, float]:
    """Return `PERCENTILES` by the columns of another kind of latency, such as `read_ms_p50`."""
    return {column.replace("latency", kind): ms for column, ms in latencies_ms.items()}


def lateness_ms(
    config: RunConfig, counters: pd.DataFrame, events: pd.DataFrame
) -> dict[str, float]:
    """Return the mean lateness of each actor in the window, in ms of the run's time.

    It is the larger of the lateness of its timers and that of its modelled network and CPU. Actors
    that a fault has paused are omitted, since they are late on any machine.
    """
    samples = _samples_due_in_window(config, counters, events)
    columns = ["late_s", "handed_over", "sampled_late_s", "samples"]
    sums = samples.reindex(columns=columns).astype(float).groupby(samples["actor"]).sum()
    by_model = sums["late_s"] / sums["handed_over"].clip(lower=1)
    by_timers = sums["sampled_late_s"] / sums["samples"].clip(lower=1)
    late_s = by_timers.clip(lower=by_model)
    return {str(actor): 1e3 * each for actor, each in late_s.items()}


def standstill_s(config: RunConfig, counters: pd.DataFrame, events: pd.DataFrame) -> float:
    """Return for how long all actors stood still in the window, as if their machine was paused.

    Actors that a fault has paused are omitted, and those that did not run until the end.
    """
    samples = _samples_due_in_window(config, counters, events)
    end_s = config.warmup_s + config.duration_s
    ran_on = counters.groupby("actor")["time_s"].max() >= end_s
    since_s = (samples["time_s"] - samples["sampled_late_s"]).clip(lower=config.warmup_s)
    still_s = (samples["time_s"].clip(upper=end_s) - since_s).groupby(samples["actor"]).max()
    return float(still_s[ran_on.reindex(still_s.index)].clip(lower=0.0).min())


def _samples_due_in_window(
    config: RunConfig, counters: pd.DataFrame, events: pd.DataFrame
) -> pd.DataFrame:
    """Return the samples of actors that no fault has paused, if they were due in the window.

    Of a machine that is paused across an end of the window, only late samples give evidence.
    """
    paused = events.loc[events["event"] == "pause", "target"]
    hosts = "host-" + counters["host"].astype(str)
    running = counters[~(counters["actor"].isin(paused) | hosts.isin(paused))]
    taken_s = running["time_s"] - BIN_S / 100  # As in `in_window`.
    late_s = running["sampled_late_s"].fillna(0.0) if "sampled_late_s" in running else 0.0
    end_s = config.warmup_s + config.duration_s
    return running[(taken_s > config.warmup_s) & (taken_s - late_s <= end_s)]


def _in_flight(config: RunConfig, timeline: pd.DataFrame) -> dict[str, float]:
    """Return the mean number of unanswered requests in the window, its first and its last third."""
    requests = timeline["outstanding"] + timeline["waiting"]
    bins = requests.groupby(timeline["time_s"]).sum().rename("requests").reset_index()
    third_s = config.duration_s / 3
    parts = {
        "in_flight": (config.warmup_s, config.duration_s),
        "in_flight_first_third": (config.warmup_s, third_s),
        "in_flight_last_third": (config.warmup_s + 2 * third_s, third_s),
    }
    return {key: float(in_window(bins, *part)["requests"].mean()) for key, part in parts.items()}


def measured_window(run: Mapping[Any, Any]) -> tuple[float, float]:
    """Return when the measurement window of a run began, and its length, in seconds under load.

    `run` is a row of the table of runs. A run that took as long as needed has its own window. One
    that loaded its store for longer than its warm-up has its own start.
    """
    start_s, length_s = run.get("window_start_s", math.nan), run.get("window_s", math.nan)
    return (
        run["warmup_s"] if math.isnan(start_s) else start_s,
        run["duration_s"] if math.isnan(length_s) else length_s,
    )


def in_window(table: pd.DataFrame, warmup_s: float, duration_s: float) -> pd.DataFrame:
    """Return the rows of a timeline, or of any table with exact bins, that end in the window."""
    # Ends of bins are sums of tenths, which are not exact. So allow for a hundredth of a bin.
    since_s = table["time_s"] - warmup_s - BIN_S / 100
    return table[(since_s > 0) & (since_s <= duration_s)]


def replies_by_bin(timeline: pd.DataFrame, warmup_s: float, duration_s: float) -> Floats:
    """Return the completed requests in each bin of the window; shape (bins,)."""
    # A client actor has no rows after its last reply, and none at all if it was killed.
    completed = timeline.groupby("bin")["completed"].sum()
    return completed.reindex(window_bins(warmup_s, duration_s), fill_value=0).to_numpy(np.float64)


def enough_warmup_s(run: Mapping[Any, Any], timeline: pd.DataFrame) -> float | None:
    """Return when the throughput of a run became steady, or None: for programs of 0.1.0."""
    bins = steady_from(replies_by_bin(timeline, 0.0, sum(measured_window(run))))
    return None if bins is None else bins / _BINS_PER_S


def unavailability_s(config: RunConfig, replies: Floats, latency: pd.DataFrame) -> float:
    """Return the longest time without any reply, or that a client waited for one.

    `replies` as `replies_by_bin`. A time without replies covers requests that were never answered.
    """
    gaps = [len(list(bins)) for answered, bins in groupby(replies > 0) if not answered]
    buckets = latency.loc[latency["bin"] >= round(config.warmup_s / BIN_S), "bucket"]
    waits_s = latency_histogram.bucket_value_s(buckets.to_numpy(np.int64))
    return float(waits_s.max(initial=max(gaps, default=0) / _BINS_PER_S))


def _leader_changes(config: RunConfig, counters: pd.DataFrame, events: pd.DataFrame) -> float:
    """Return in how many new views a replica has led in the window. Lost elections do not count."""
    if not {"view", "leads"} <= {*counters} or counters["view"].isna().all():
        return math.nan
    span = config.warmup_s, config.duration_s
    latest = counters[counters["leads"] > 0].groupby("time_s")["view"].max().cummax()
    sampled = in_window(latest[latest.diff() > 0].reset_index(), *span)
    # Samples miss a leader that lasts less than a bin. Only runs with faults have events.
    recorded = (in_window(events, *span)["event"] == "view").sum()
    # Only this count covers all groups. Real systems and users' own logs do not have it.
    won = in_window(counters, *span).reindex(columns=["views_won"]).sum().item()
    if config.group_count > 1 and "views_won" in counters:
        return float(max(recorded, won))  # A sample has the highest view of any group, led or not.
    return float(max(len(sampled), recorded, won))


def _follower_lag_share(config: RunConfig, hosts: pd.DataFrame, written_bytes: float) -> float:
    """Return how much less the slowest follower of a real system received than it needed.

    It needs the written values, and as much as the fastest follower. nan if even that one received
    hardly any: the system may compress values, or not replicate them.
    """
    received = hosts.loc[~hosts["leads"], "network_mbit_s_in"]
    written = written_bytes * 8e-6 / config.duration_s
    needed = max(received.max(), written)
    return float(1 - received.min() / needed) if received.max() > 0.1 * written > 0 else math.nan


def _window_full_share(config: RunConfig, counters: pd.DataFrame) -> float:
    """Return the share of the samples of leaders in which no further instance could be opened."""
    if not {"leads", "open_instances"} <= {*counters}:
        return math.nan
    leaders = counters[counters["leads"] > 0]
    return float((leaders["open_instances"] >= config.window).mean())


def leaderless_s(events: pd.DataFrame) -> float:
    """Return the longest time from a fault of the leader until another replica leads.

    nan if no fault has stopped or isolated a leader, or if no other replica followed.
    """
    is_view = events["event"] == "view"
    replica = events["target"].str.extract(r"^(?:host|replica|node)-(\d+)$", expand=False)
    leader = replica.where(is_view).ffill().fillna("0")
    # A leader that has lost a single host still leads.
    is_isolated = (events["event"] == "cut") & ~events["detail"].str.startswith("from ")
    is_loss = (events["event"].isin(["kill", "pause"]) | is_isolated) & (replica == leader)
    lost_s = events["time_s"].where(is_loss).ffill()
    is_failover = is_view & ~events["detail"].str.endswith(BY_TRANSFER)
    return float((events["time_s"] - lost_s)[is_failover].groupby(lost_s).min().max())


def recovery_s(replies: Floats, faults_s: Floats, arrival_rate_rps: float = 0.0) -> float:
    """Return the longest time from a fault until the throughput is back to stay.

    A second is low if its throughput is below `RECOVERED_SHARE` of the mean before the first fault,
    twice as far below it as any second then, and further than random arrivals explain. It is back
    at the first bin with half of the usual replies that begins no low second, after the last low
    one before the next fault. Seconds that miss less than half as much as the lowest one are noise.

    `faults_s` are the times of the faults, in seconds since the first bin of `replies` began. Those
    in the last second of `replies` are ignored. nan if no fault is left, if nothing was completed
    before them, or if one has no recovery.
    """
    faults_s = np.sort(faults_s[faults_s <= len(replies) * BIN_S - 1])
    # Allow for a hundredth of a bin, as in `in_window`.
    bins = np.floor(faults_s / BIN_S + 0.01).astype(int)
    before = replies[: bins.min(initial=len(replies))]
    if not len(bins) or not before.any():
        return math.nan
    usual = before.mean()
    missing = usual - _by_second(replies)
    noise = (usual - _by_second(before)).max(initial=0.0)
    of_arrivals = (NOISE_SIGMAS + 1) * math.sqrt(arrival_rate_rps) * BIN_S  # `usual` errs, too.
    tolerated = max(usual - RECOVERED_SHARE * usual, min(max(2 * noise, of_arrivals), 0.5 * usual))
    is_back = (missing <= tolerated) & (replies[: len(missing)] >= 0.5 * usual)
    back = np.append(np.flatnonzero(is_back), math.inf)
    longest_s = 0.0
    for fault_s, first in zip(faults_s, bins, strict=True):
        # Faults within a second cannot be distinguished.
        next_fault = bins[bins >= first + _BINS_PER_S].min(initial=len(replies))
        after = missing[first : next_fault - _BINS_PER_S + 1]
        is_low = (after > tolerated) & (after >= 0.5 * after.max())
        last_low = first + np.flatnonzero(is_low).max(initial=0)
        longest_s = max(longest_s, back[np.searchsorted(back, last_low)] / _BINS_PER_S - fault_s)
    return longest_s if longest_s < math.inf else math.nan


def _by_second(replies: Floats) -> Floats:
    """Return the mean of `replies` over each second, by the bin that begins it."""
    if len(replies) < _BINS_PER_S:
        return np.empty(0)
    return np.convolve(replies, np.ones(_BINS_PER_S), "valid") / _BINS_PER_S


def over_time(
    timeline: pd.DataFrame, latency: pd.DataFrame, warmup_s: float, duration_s: float
) -> pd.DataFrame:
    """Return one row for each bin of the window of a run: time_s, throughput_rps and percentiles.

    `time_s` is the end of the bin, since the window began. The latencies, in ms and by the columns
    of `PERCENTILES`, are nan if nothing was completed.
    """
    replies = replies_by_bin(timeline, warmup_s, duration_s)
    ends = np.arange(1, len(replies) + 1)
    table = pd.DataFrame({"time_s": ends / _BINS_PER_S, "throughput_rps": replies * _BINS_PER_S})
    since = latency.assign(bin=latency["bin"] - round(warmup_s / BIN_S))
    return table.join(percentiles_by_bin(since, PERCENTILES))


def percentiles_by_bin(latency: pd.DataFrame, percentiles: Mapping[str, float]) -> pd.DataFrame:
    """Return the latency percentiles of one run in ms, with a row for each bin with replies.

    `percentiles` are between 0 and 100, by the names of their columns.
    """
    if latency.empty:
        return pd.DataFrame(columns=list(percentiles), dtype=float)
    counts = latency.groupby(["bin", "bucket"])["count"].sum().unstack(fill_value=0)
    up_to = counts.to_numpy(np.float64).cumsum(axis=1)
    all_ms = 1000 * latency_histogram.bucket_value_s(counts.columns.to_numpy(np.int64))
    found = {
        name: all_ms[(up_to >= np.ceil(q * up_to[:, -1:] / 100)).argmax(axis=1)]
        for name, q in percentiles.items()
    }
    return pd.DataFrame(found, index=counts.index)


def percentiles(
    window: pd.DataFrame, latency: pd.DataFrame, end_s: float | None = None
) -> dict[str, float]:
    """Return the latency percentiles, in ms, of the bins that `window` (a timeline) holds.

    The requests that still wait at `end_s`, the end of the window, count as well.
    """
    inside = latency.merge(window[["client_actor", "bin"]], on=["client_actor", "bin"])
    return percentiles_ms(inside, latency.head(0) if end_s is None else waiting_at(latency, end_s))


def region_names(runs: pd.DataFrame) -> set[str]:
    """Return the names of the regions in which hosts and clients are."""
    return {name for text in runs["regions"].unique() for name in parse(text).names}


def latency_by_region(
    runs: pd.DataFrame, timeline: pd.DataFrame, latency: pd.DataFrame
) -> pd.DataFrame:
    """Return the latency percentiles of the clients in each region, in ms.

    Columns: region, protocol, replicas, whether it `has_host`, the `medians` of `PERCENTILES` over
    repeats, and `run`, the row name of the first repeat. `runs` are valid runs.
    """
    rows, caveats = [], ["overloaded", "lower_bound_percentile"]
    for run in runs[runs["regions"] != ""].to_dict("records"):
        regions = parse(run["regions"])
        with_hosts = [*map(regions.name, range(run["replicas"]))]
        bins = timeline[timeline["run_id"] == run["run_id"]]
        histograms = latency[latency["run_id"] == run["run_id"]]
        span = measured_window(run)
        window = in_window(bins, *span)
        for region, of_region in window.groupby(window["client_actor"].map(regions.name)):
            point = {"region": region, "protocol": run["protocol"], "replicas": run["replicas"]}
            point |= {"has_host": region in with_hosts, "precision": run.get("precision", 0.0)}
            point |= {key: run.get(key, math.nan) for key in caveats}
            own = histograms[histograms["client_actor"].isin(of_region["client_actor"])]
            rows.append(point | percentiles(of_region, own, sum(span)))
    keys = ["region", "protocol", "replicas", "has_host"]
    table = pd.DataFrame(rows, columns=[*keys, "precision", *caveats, *PERCENTILES])
    table = medians(table, keys, PERCENTILES)
    first = runs.assign(run=runs.index).groupby(["protocol", "replicas"])["run"].first()
    return table.join(first, on=["protocol", "replicas"])


def distribution(latency: pd.DataFrame) -> pd.DataFrame:
    """Return one row for each bucket with requests: latency_ms, count, and `share` up to it.

    The share is in (0, 1]. `latency` is a table of histograms, of any bins and client actors.
    """
    counts = latency.astype({"bucket": int, "count": int}).groupby("bucket")["count"].sum()
    latency_ms = 1000 * latency_histogram.bucket_value_s(counts.index.to_numpy())
    table = pd.DataFrame({"latency_ms": latency_ms, "count": counts.to_numpy()})
    return table.assign(share=table["count"].cumsum() / table["count"].sum())


# --- Usage of hosts and client actors -----------------------------------------------------------


def usage_by_host(counters: pd.DataFrame, warmup_s: float, duration_s: float) -> pd.DataFrame:
    """Return what each host of one run used in the window: host, leads (bool) and `USAGE`.

    At most one host leads: the one that led for the longest time. None does if the protocol has no
    leader, or several. `cpu_cores` is nan if no CPU was counted, as in virtual time without
    modelled CPU.
    """
    modelled = {
        "cpu_s": "modelled_cpu_s",
        "network_bytes_out": "modelled_bytes_out",
        "network_bytes_in": "modelled_bytes_in",
    }
    columns = ["leads", *modelled, *modelled.values()]
    of_hosts = counters[counters["host"] >= 0]
    sums = sums_in_window(of_hosts, warmup_s, duration_s, by="host", columns=columns)
    longest = 0.0 if _has_several_leaders(of_hosts) else sums["leads"].max()
    # Where a resource is modelled, its real usage is unrelated to the hosts.
    cpu_s, bytes_out, bytes_in = (
        sums[model if sums[model].any() else real] for real, model in modelled.items()
    )
    return pd.DataFrame(
        {
            "host": sums.index.astype(int),
            "leads": sums["leads"].eq(longest) & ~sums["leads"].duplicated() & (longest > 0),
            "cpu_cores": (cpu_s if cpu_s.any() else math.nan) / duration_s,
            "network_mbit_s_out": bytes_out * 8e-6 / duration_s,
            "network_mbit_s_in": bytes_in * 8e-6 / duration_s,
        }
    ).reset_index(drop=True)


def _has_several_leaders(counters: pd.DataFrame) -> bool:
    """Return whether several hosts lead from the start. Later, a deposed one may think it does."""
    if "leads" not in counters:
        return False
    samples = counters[["bin", "host", "leads"]].dropna().sort_values("bin", kind="stable")
    first = samples.drop_duplicates("host")  # That of a busy host may be late.
    leaders = first.loc[first["leads"] > 0, "host"]
    if len(leaders) < 2:
        return False
    leading = samples[samples["host"].isin(leaders) & (samples["leads"] > 0)]
    return bool(leading.groupby("bin")["host"].nunique().max() > 1)


def has_single_leader(run: Mapping[Any, Any]) -> bool:
    """Return whether one host led a run or a point. It is assumed if no host was measured."""
    leader, others = (run.get(f"network_mbit_s_out_{whose}", math.nan) for whose in _WHOSE)
    return math.isnan(others) or not math.isnan(leader)


def _busiest_client_actor_cores(config: RunConfig, counters: pd.DataFrame) -> float:
    """Return the cores that the busiest client actor used; nan if not measured."""
    client_actors = counters[counters["host"] < 0]
    span = config.warmup_s, config.duration_s
    cpu_s = sums_in_window(client_actors, *span, by="actor", columns=["cpu_s"])["cpu_s"].max()
    # CPU time is real, but the time of a run may be slowed down by its dilation.
    return (float(cpu_s) or math.nan) / (config.duration_s * config.dilation)


def sums_in_window(
    counters: pd.DataFrame, warmup_s: float, duration_s: float, *, by: str, columns: Iterable[str]
) -> pd.DataFrame:
    """Return the sums of counters in the window for each value of `by`; 0 if not counted.

    Busy actors are sampled late. A row covers the time since the actor's previous row, or one bin,
    and its counts are assumed to be spread evenly over that time.
    """
    # Much faster than with a table for each step.
    actors, end_s = pd.factorize(counters["actor"])[0], counters["time_s"].to_numpy(float)
    order = np.lexsort((end_s, actors))
    actors, end_s = actors[order], end_s[order]
    is_first = np.diff(actors, prepend=-1) != 0
    start_s = np.where(is_first, end_s - BIN_S, np.roll(end_s, 1))
    inside_s = np.minimum(end_s, warmup_s + duration_s) - np.maximum(start_s, warmup_s)
    shares = np.maximum(inside_s, 0.0) / np.where(end_s > start_s, end_s - start_s, 1.0)
    counts = np.nan_to_num(counters.reindex(columns=[*columns]).to_numpy(float)[order])
    inside = pd.DataFrame(counts * shares[:, np.newaxis], columns=[*columns])
    return inside.groupby(counters[by].to_numpy()[order]).sum()


def usage_by_run(runs: pd.DataFrame, counters: pd.DataFrame) -> pd.DataFrame:
    """Return `usage_by_host` of every run in `runs`, with its run_id."""
    nothing = usage_by_host(pd.DataFrame(columns=["actor", "host", "time_s"]), 0, 1)
    parts = [
        usage_by_host(rows, warmup_s, duration_s).assign(run_id=run_id)
        for run_id, rows, warmup_s, duration_s in _counters_of_runs(runs, counters)
    ]
    return pd.concat([nothing.assign(run_id=""), *parts], ignore_index=True)


def host_us_per_message(runs: pd.DataFrame, counters: pd.DataFrame) -> "pd.Series[float]":
    """Return by run_id the CPU of all hosts divided by the messages that they sent and received.

    A message between two hosts counts at both. nan if there were none.
    """
    messages = counters.filter(regex=r"_messages_(in|out)\.").columns
    costs = {}
    for run_id, rows, *span in _counters_of_runs(runs, counters[counters["host"] >= 0]):
        used = sums_in_window(rows, *span, by="run_id", columns=["cpu_s", *messages]).iloc[0]
        costs[run_id] = _ratio(1e6 * used["cpu_s"], used[messages].sum())
    return pd.Series(costs, dtype=float)


def _counters_of_runs(
    runs: pd.DataFrame, counters: pd.DataFrame
) -> Iterator[tuple[str, pd.DataFrame, float, float]]:
    """Yield the run_id, the counters, warmup_s and duration_s of each run that has counters."""
    by_run = dict(list(counters.groupby("run_id")))
    for run in runs.to_dict("records"):
        if run["run_id"] in by_run:
            yield run["run_id"], by_run[run["run_id"]], *measured_window(run)


# --- Points -------------------------------------------------------------------------------------


def is_valid(runs: pd.DataFrame) -> "pd.Series[bool]":
    """Return whether each run finished and was safe, so that its numbers count."""
    return (runs["outcome"] == "ok") & (runs["safety"] == "ok")


def aggregate_repeats(runs: pd.DataFrame) -> pd.DataFrame:
    """Return one row for each point: `POINT`, capacity, `LIMIT`, and the `medians` of `METRICS`.

    `dilation` is the largest of its repeats. Only valid runs count, and points without any are left
    out. `observed_ms_p50` and `observed_ms_p99` are the latencies also of overloaded points.
    """
    valid = runs[is_valid(runs)]
    points = valid.groupby(varying(valid, POINT), sort=False, dropna=False)
    # Its capacity follows from the configuration: all repeats have the same.
    of_all = dict.fromkeys(("run_length", "capacity_rps", "bottleneck"), "first")
    of_all |= {key: "min" for key in (*REAL_LIMITS, "nodes", "system_version") if key in valid}
    observed = dict.fromkeys(("latency_ms_p50", "latency_ms_p99"), "median")
    of_all |= {"batch_bytes_mean": "median"} if "batch_bytes_mean" in valid else {}
    same = points.agg({"dilation": "max"} | of_all | observed)
    same = same.rename(columns=lambda column: column.replace("latency", "observed"))
    return medians(valid, POINT, METRICS).copy().assign(**same.reset_index(drop=True))


def summarise(groups: Sequence[Sequence[Mapping[Any, Any]]]) -> list[dict[Any, Any]]:
    """Return the `medians` of `METRICS` for each group of valid runs. An empty one has nan."""
    rows = pd.DataFrame([{**row, "group": at} for at, group in enumerate(groups) for row in group])
    known = [key for key in METRICS if key in rows]
    by_group = medians(rows, ["group"], known).set_index("group").to_dict("index") if known else {}
    nothing = dict.fromkeys(METRICS, math.nan) | dict.fromkeys(LIMIT, "")
    return [nothing | by_group.get(at, {}) for at in range(len(groups))]


def medians(rows: pd.DataFrame, keys: Iterable[str], columns: Iterable[str]) -> pd.DataFrame:
    """Return one row for each combination of `keys`, in order of their first row.

    It has `repeats`, their number, the `precision` of their suite, and the median of each measure.
    `<measure>_low` and `<measure>_high` are the 95% confidence interval of the median, or the range
    of fewer than `REPEATS_FOR_CONFIDENCE`. Both are measured values, so they are never impossible
    ones. With a precision, the interval is that of `experiments.results.precision`. All three are
    nan if one of the repeats has no value. Overloaded points have no latencies.
    """
    keys, names = [*keys], [*columns]
    point = rows.groupby(varying(rows, keys), sort=False, dropna=False).ngroup()
    numbers = rows[names].astype(float)
    values = numbers.groupby(point)
    repeats, ranks = values.size(), values.rank(method="first")
    outside = point.map(precision.outside(repeats))
    ends = {
        "": values.median(),
        "_low": numbers.where(ranks.gt(outside, axis=0)).groupby(point).min(),
        "_high": numbers.where(ranks.le(point.map(repeats) - outside, axis=0)).groupby(point).max(),
    }
    asked = rows.get("precision", pd.Series(0.0, rows.index)).groupby(point).max()
    if asked.any():
        has_precision = repeats.gt(1) & asked.gt(0)
        reach, array = 0.0 * ends[""], numbers.to_numpy()
        for number in repeats.index[has_precision]:
            reach.loc[number] = precision.interval_reach(array[values.indices[number]])
        rounding = {name: precision.rounding(rows, name) for name in names}
        reach += ends[""] * pd.DataFrame(rounding, rows.index).groupby(point).median()
        ends["_low"].loc[has_precision] = (ends[""] - reach).clip(lower=0.0)
        ends["_high"].loc[has_precision] = ends[""] + reach
    is_measured = values.count().eq(repeats, axis=0)
    known = [table.where(is_measured).add_suffix(end) for end, table in ends.items()]
    settings = rows.loc[~point.duplicated(), keys].reset_index(drop=True)
    points = pd.concat([settings.assign(repeats=repeats, precision=asked), *known], axis=1)
    return _with_caveats(points, rows, point)


def _with_caveats(
    points: pd.DataFrame, rows: pd.DataFrame, point: "pd.Series[int]"
) -> pd.DataFrame:
    """Return points with the `LIMIT` of their repeats, and with their caveats about latencies.

    `lower_bound_percentile` is the lowest of the repeats, and `unanswered` the highest. A point has
    the `outage` of any repeat. It is `overloaded` if half of them are. Then it has no latencies.
    """
    highest = dict.fromkeys(("unanswered", "unrecovered", "outage"), "max")
    for key, how in {"lower_bound_percentile": "min", **highest}.items():
        if key in rows:
            points[key] = rows[key].groupby(point).agg(how)
    if {*LIMIT} <= {*rows}:  # The limit is that of the repeat with the median throughput.
        rates = rows["throughput_rps"].groupby(point)
        is_median = (
            rates.rank(method="first", na_option="bottom") == (rates.transform("size") + 1) // 2
        )
        points[[*LIMIT]] = rows.loc[is_median, [*LIMIT]].set_axis(point[is_median])
    if "overloaded" in rows:
        points["overloaded"] = np.ceil(rows["overloaded"].groupby(point).median())
        points.loc[points["overloaded"] > 0, points.columns.str.startswith("latency_ms")] = math.nan
    return points


class Interval(NamedTuple):
    """A median, and the ends of its interval over repeats. All are equal for a single one."""

    value: float
    low: float
    high: float


def interval(point: Mapping[Any, Any], measure: str) -> Interval:
    """Return a measure of a run, or of a point of `medians`."""
    return Interval(*(float(point.get(f"{measure}{end}", point[measure])) for end in ENDS))


def half_interval(point: Mapping[Any, Any], measure: str) -> float:
    """Return how far the interval of a measure reaches from it, or nan: for programs of 0.1.0."""
    value, low, high = interval(point, measure)
    return max(high - value, value - low) if low < high else math.nan


def ratio(point: Mapping[Any, Any], other: Mapping[Any, Any], measure: str) -> Interval:
    """Return a measure of one point divided by that of another.

    The interval covers all ratios of the values in theirs. So it includes 1 if they overlap.
    """
    one, two = interval(point, measure), interval(other, measure)
    high = one.high / two.low if two.low else math.inf
    return Interval(_ratio(one.value, two.value), _ratio(one.low, two.high), high)


def varying(rows: pd.DataFrame, keys: Iterable[str]) -> list[str]:
    """Return the keys that differ between rows, or one key if none does.

    They make the same groups as all keys, in a fraction of the time.
    """
    keys = [*keys]
    return varying_settings(rows, keys) or keys[:1]


def varying_settings(table: pd.DataFrame, keys: Iterable[str]) -> list[str]:
    """Return the columns among `keys` that have several values."""
    keys = [*keys]
    values = table[keys].to_numpy(object)  # Much faster than column by column.
    return [keys[at] for at in np.flatnonzero((values != values[:1]).any(axis=0))]


def _ratio(numerator: float, denominator: float) -> float:
    return numerator / denominator if denominator else math.nan
