"""Derives the extra columns that the warning rules need from the table of runs.

`facts_by_scope` returns a table for each `scope` that a rule may have. The *facts* are its
columns: the stored ones, and those that each `_facts_of_...` function adds.
"""

import math
from collections.abc import Mapping
from typing import Any

import numpy as np
import pandas as pd

from actors.host_limits.timeouts import timeout_conflict
from actors.notation.formatting import round_significant
from actors.protocols.clients.latency_histogram import BUCKET_WIDTH
from actors.protocols.registry import PROTOCOLS
from experiments.analysis.estimates.noise import were_random
from experiments.analysis.sweep_context import SweepContext
from experiments.analysis.warnings.rule import Scope
from experiments.metrics import offered_load
from experiments.metrics.bottlenecks.detection import batch_share, doubt_about
from experiments.metrics.measurement_window import measured_window
from experiments.metrics.window_latency import PERCENTILES
from experiments.model.capacity import batch_settings, can_saturate
from experiments.schema import bottleneck
from experiments.schema.bottleneck_names import describe_bottleneck, describe_doubt
from experiments.schema.peak_roles import AT, RATE, TRIAL, as_asked, has_rates
from experiments.schema.points import POINT, varying
from experiments.schema.real_hosts import on_real_hosts
from experiments.schema.rows import Run, runs_in
from experiments.schema.run_annotations import CHECK_GAP, annotation_of
from experiments.schema.tail_samples import SAMPLES_MIN
from experiments.schema.validity import OTHER_HARDWARE, has_failed, is_undecided, is_valid
from experiments.storage.placements import MISPLACED
from experiments.suite.run_config import BIN_S, RunConfig, config_of

ROUNDING = 1e-6
"""More than the rounding error of a count."""

CONSTANT_SAMPLES_MIN = 3
"""`SAMPLES_MIN` for a constant latency: 3 / n bounds the share of an unseen event (95%)."""

PLATEAU_SPEEDUP_MAX = 1.33
"""If doubling the clients gains less than this factor, they are not the bottleneck."""

LATE_SHARE_MAX = 0.1
"""Open-loop clients are late if their wait is more than this share of the mean latency."""

Columns = dict[str, Any]
"""New columns by name. Each has a value for every run, or one value for all."""


def facts_by_scope(runs: pd.DataFrame, context: SweepContext) -> Mapping[Scope, pd.DataFrame]:
    """Return the rows of each rule scope, with the derived columns.

    The column `percentile` names the percentile that a row is about, and is empty in most scopes.
    """
    runs = runs.assign(percentile="")
    is_counted = is_valid(runs)
    valid = _with_facts_of_valid(runs[is_counted], context)
    # Beside request rates, no table or figure shows the latency at a peak.
    is_unshown = (valid["peak_role"] == AT) & has_rates(valid)
    with_latencies = valid[~(_is_overloaded(valid) | is_unshown)]
    # With faults, the high percentiles are meant to reflect a few events.
    without_faults = with_latencies[with_latencies["faults"] == ""]
    return {
        "invalid runs": _with_facts_of_invalid(runs[~is_counted]),
        "valid runs": valid,
        "latencies": with_latencies,
        "percentiles": _by_percentile(without_faults),
    }


def frame_limits(runs: pd.DataFrame) -> str:
    """Return the values of `requests_per_frame_max` if hosts of one kind have several, or else "".

    Modelled hosts charge for each request, so they need no limit to compare with unmodelled ones.
    """
    limits = runs["requests_per_frame_max"]
    values = sorted(limits.unique())
    if len(values) < 2 or limits.groupby(on_real_hosts(runs)).nunique().max() < 2:
        return ""
    return ", ".join(f"{value:,}" if value else "none" for value in values)


def _is_overloaded(runs: pd.DataFrame) -> pd.Series[bool]:
    return runs["overloaded"] > 0


def _with_facts_of_invalid(runs: pd.DataFrame) -> pd.DataFrame:
    # A run that really failed never reached its safety check. So a failed run with a safety result
    # was only discarded, because the machine was too slow.
    was_too_slow = has_failed(runs) & (runs["safety"] != "") & (runs["outcome"] != MISPLACED)
    return runs.assign(
        was_too_slow=was_too_slow,
        safety=runs["safety"].str.removesuffix("."),
        hardware_difference=runs["outcome"].str.removeprefix(OTHER_HARDWARE),
    )


def _with_facts_of_valid(runs: pd.DataFrame, context: SweepContext) -> pd.DataFrame:
    return runs.assign(
        **_facts_of_each_run(runs),
        **_facts_of_load(runs, context),
        **_facts_of_curves(runs),
        **_facts_of_folder(runs),
    )


def _facts_of_each_run(runs: pd.DataFrame) -> Columns:
    """Return the facts that are computed run by run.

    `warmup_s` and `duration_s` are replaced with the values actually measured.
    """
    rows = runs_in(runs)
    configs = [config_of(row) for row in rows]
    windows = np.array([measured_window(row) for row in rows]).reshape(-1, 2)
    warmup_s, duration_s = windows.T
    return {
        "warmup_s": warmup_s,
        "duration_s": duration_s,
        "rejected_per_s": runs["rejected"] / (duration_s * runs["dilation"]),
        "batch_share": np.array([*map(batch_share, rows, configs, strict=True)], float),
        "batch_fill_share": runs["batch_bytes_mean"] / [*map(_batch_bytes_max, configs)],
        "timeout_conflict": [timeout_conflict(config) for config in configs],
        "limiting_setting": [describe_bottleneck(row) for row in rows],
        "doubt": [_doubt(row) for row in rows],
        "weakness_of_verdict": [_weakness_of_verdict(row) for row in rows],
        "is_random": were_random(runs),
        # An empty list would not make a column of bools.
        "is_modelled": np.array([config.is_modelled for config in configs], bool),
        "models_cpu": np.array([config.models_cpu for config in configs], bool),
        "has_peak": np.array([can_saturate(config) for config in configs], bool),
        "measures_latency": np.array([bottleneck.measures_latency(row) for row in rows], bool),
    }


def _batch_bytes_max(config: RunConfig) -> float:
    """Return the size of a full batch, or nan unless a built-in protocol batches the requests."""
    protocol = PROTOCOLS.built_in().get(config.protocol)
    if protocol is None or not protocol.batches_requests:
        return math.nan
    return float(getattr(config, batch_settings(config).size))


def _doubt(run: Run) -> str:
    """Return why a run's bottleneck is undetermined, or ""."""
    doubt = doubt_about(run) if bottleneck.cause_of(run) is bottleneck.Cause.UNDETERMINED else None
    return describe_doubt(doubt) if doubt else ""


def _weakness_of_verdict(run: Run) -> str:
    """Return why the linearizability check may have missed a violation, or ""."""
    return run["undecided"] if is_undecided(run) else annotation_of(run, CHECK_GAP)


def _facts_of_load(runs: pd.DataFrame, context: SweepContext) -> Columns:
    """Return the facts about the requests, and about whether the system kept up with them."""
    # A fault raises the mean latency only after the warm-up, and no warm-up ends an overload.
    is_steady = (runs["faults"] == "") & offered_load.sustained_load(runs)
    is_pool = np.array([bottleneck.Bottleneck.of(run).is_pool for run in runs_in(runs)], bool)
    has_small_pool = _is_overloaded(runs) & is_pool
    sign = offered_load.overload_sign(runs).mask(has_small_pool, "")
    ends_curve = (sign != "") & _has_further_rate(runs, context)
    is_saturated = runs["limited_by"].isin(bottleneck.RESOURCES)
    exceeds_capacity = runs["arrival_rate_rps"] > runs["capacity_rps"]
    return {
        "has_small_pool": has_small_pool,
        # Queues then grow until any timeout expires, so a longer timeout is no fix.
        "overloads_resource": _is_overloaded(runs) & (is_saturated | exceeds_capacity),
        "ends_curve": ends_curve,
        "is_client_late": _is_client_late(runs),
        "should_fill_link": context.suite.fills_link,
        "steady_latency_s": 1e-3 * runs["latency_ms_mean"].where(is_steady),
        "answered_share": runs["throughput_rps"] / runs["arrival_rate_rps"],
        "overload_sign": sign.mask(ends_curve, ""),
        "is_cut_short": runs["lower_bound_percentile"].notna() & ~_is_overloaded(runs),
        "lost_operations": runs["failed"] + runs["unknown"],
        "keys_to_load": _keys_to_load(runs),
        "filling_rounded": [
            round_significant(requests, 2) for requests in runs["filling_requests"]
        ],
        "filling_s": runs["filling_requests"] / runs["throughput_rps"],
    }


def _has_further_rate(runs: pd.DataFrame, context: SweepContext) -> pd.Series[bool]:
    """Return which runs have a rate above the reference rate that `load = "auto"` has chosen."""
    rates_rps = runs["arrival_rate_rps"].where(runs["peak_role"] == RATE)
    is_further = rates_rps > rates_rps.groupby(runs["case"]).transform("min")
    return is_further & (rates_rps > context.stored_rate_rps) & (not context.suite.first_rate_rps)


def _is_client_late(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return in which runs the clients may have held up the load. Busy clients need not have.

    Closed-loop requests are never due. But a peak search has tried more client processes.
    """
    wait_ms = runs.get("phase_ms_client", math.nan)  # A run may have no breakdown.
    is_punctual = wait_ms <= LATE_SHARE_MAX * runs["latency_ms_mean"]
    has_other_limit = (runs["peak_role"] == AT) & runs["limited_by"].isin(bottleneck.RESOURCES)
    return ~is_punctual.where(runs["arrival_rate_rps"] > 0, has_other_limit)


def _keys_to_load(runs: pd.DataFrame) -> pd.Series[int]:
    """Return how many keys each run had to insert in its warm-up; 0 if that needs no check."""
    loads_store = (runs["service"] == "kv") & (runs["kv_writes"] != "mixed")
    loads_store &= runs["kv_trace"] == ""
    # Scans take much longer than inserts, so their throughput says nothing about the loading.
    can_be_estimated = runs["kv_reads"] != "scan"
    is_measured = runs["loading_share"].notna()
    return runs["kv_keys"].where(loads_store & can_be_estimated & ~is_measured, 0)


def _facts_of_curves(runs: pd.DataFrame) -> Columns:
    """Return the facts about curves: the runs that differ only in their number of clients."""
    asked = as_asked(runs)
    other_settings = [key for key in POINT if key != "clients"]
    curve = asked.groupby(varying(asked, other_settings)).ngroup()
    clients_max = runs["clients"].groupby(curve).transform("max")
    has_half_the_clients = 2 * runs["clients"] <= clients_max
    rps_with_half = runs["throughput_rps"].where(has_half_the_clients)
    best_rps_with_half = rps_with_half.groupby(curve).transform("max")
    return {
        # A run whose settings a search has chosen is left to the rule about searches.
        "is_highest_set_load": (runs["clients"] == clients_max) & (runs["tuned"] == ""),
        "is_on_plateau": runs["throughput_rps"] < PLATEAU_SPEEDUP_MAX * best_rps_with_half,
    }


def _facts_of_folder(runs: pd.DataFrame) -> Columns:
    """Return the facts that relate a run to the other runs of the table."""
    commit = runs["commit"].replace("", "unknown")
    is_latest = runs["started_at"] == runs["started_at"].max()
    placement = ["suite", "replicas", "placement", "host_labels"]
    return {
        "repeats": runs.groupby(varying(runs, POINT))["run_id"].transform("size"),
        "code": commit,
        "latest_code": commit[is_latest].max(),
        "nodes_max": runs.groupby(placement)["nodes"].transform("max"),
        "frame_limits": frame_limits(runs),
        "speed_gap_share": _speed_gap_share(runs),
    }


def _speed_gap_share(runs: pd.DataFrame) -> pd.Series[float]:
    """Return how much the machine's speed differed between each run and its rivals.

    *Rivals* are the other protocols' runs in the same repeat of a suite. They agree in the offered
    rate, and in each setting that takes the same values for all protocols. A case or a search may
    set the others.
    """
    gaps = pd.Series(math.nan, runs.index)
    probed = runs[runs["speed_probe_ms"].notna() & (runs["peak_role"] != TRIAL)]
    for _, of_suite in probed.groupby("suite"):
        by_protocol = of_suite.groupby("protocol")
        shared = [
            key
            for key in varying(of_suite, POINT)
            if by_protocol[key].agg(frozenset).nunique() == 1
        ]
        rivals = of_suite.groupby(list({*shared, "repeat", "arrival_rate_rps"}), dropna=False)
        probes_ms = rivals["speed_probe_ms"]
        gap = probes_ms.transform("max") / probes_ms.transform("min") - 1
        gaps.update(gap[rivals["protocol"].transform("nunique") > 1])
    return gaps


def _by_percentile(runs: pd.DataFrame) -> pd.DataFrame:
    """Return a row for each run and percentile.

    `samples` is the number of independent measurements above the percentile. `needed_s` is the
    duration that would give `SAMPLES_MIN` of them.
    """
    # One stall of the machine delays all requests of a bin. Virtual time has no stalls.
    bins = (runs["duration_s"] / BIN_S).where(runs["backend"] != "simulation", math.inf)
    is_constant = _has_constant_latency(runs)
    tables = []
    for column, percent in PERCENTILES.items():
        slower_requests = runs["completed"] * (1 - percent / 100)
        rules_out_tail = ~runs["is_random"] | (slower_requests + ROUNDING >= CONSTANT_SAMPLES_MIN)
        slower_requests = slower_requests.mask(is_constant & rules_out_tail, math.inf)
        # Requests that wait at the same time are not independent: they may share a batch.
        waits_in_a_row = runs["duration_s"] * 1e3 / runs[column]
        samples = np.fmin.reduce([slower_requests, bins, waits_in_a_row]) + ROUNDING
        needed_s = np.ceil(runs["duration_s"] * SAMPLES_MIN / samples)
        table = runs.filter(["folder", "run_id", "duration_s"]).assign(
            percentile=column,
            percentile_name="median" if percent == 50 else f"p{percent:g}",
            samples=np.floor(samples),
            needed_s=needed_s.where(samples > ROUNDING),
        )
        tables.append(table)
    return pd.concat(tables)


def _has_constant_latency(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return in which runs the p99.9 and its interval lie in the median's histogram bucket."""
    highest_ms = runs.filter(["latency_ms_p999", "p999_interval_high_ms"]).max(axis=1)
    return highest_ms <= runs["latency_ms_p50"] * math.exp(1.5 * BUCKET_WIDTH)
