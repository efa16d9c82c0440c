"""Fits the bandwidth and the sync time of a modelled disk to the runs of a measured system.

The measured host usage has no disk time, so these need other evidence. The bandwidth follows from a
disk-bound throughput. The sync time is then chosen so that a single client's simulated latency
matches the measured one.

`points` has a row for each measured point, and `SHAPE` names the settings that describe it.
"""

import math

import pandas as pd
from msgspec.structs import replace

from actors.notation.formatting import round_significant
from actors.protocols.config import WRITES_PER_SYNC
from experiments.extras.calibration.calibration_file import Cost
from experiments.extras.calibration.measured import SHAPE
from experiments.extras.calibration.prediction import Settings, config_with
from experiments.metrics.run_metrics import run_metrics
from experiments.model.capacity import request_bytes_in_batch
from experiments.runner.simulated.simulated_backend import simulate
from experiments.schema.bottleneck import Cause
from experiments.schema.rows import cell, points_in
from experiments.suite.run_config import RunConfig


def fit_disk(points: pd.DataFrame, model: Settings) -> dict[str, Cost]:
    """Return the disk limits that the points show, given the `model` without a disk."""
    durable = points[(points["crash_model"] == "full") & (points["groups"] == 1)]
    costs = {}
    disk_mb_s = _fit_bandwidth(durable, model)
    if disk_mb_s:
        costs["disk_mb_s"] = Cost(disk_mb_s, disk_mb_s, disk_mb_s)
    if sync := _fit_sync(durable, model, disk_mb_s):
        costs["disk_sync_ms"] = sync
    return costs


def _fit_bandwidth(points: pd.DataFrame, model: Settings) -> float:
    """Return the highest MB/s that a saturated disk has reached, or 0 if none was saturated."""
    rates_mb_s = []
    for row in points_in(points[points["limited_by"] == Cause.DISK]):
        config = config_with({**model, **{key: cell(row, key) for key in SHAPE}})
        request_bytes = request_bytes_in_batch(config)
        rate_rps = row["throughput_rps"] / row["busiest_share"]  # If the disk were always busy.
        # A saturated disk spends `WRITES_PER_SYNC` times as long on writes as on syncs.
        rates_mb_s.append(rate_rps * request_bytes * (1 + 1 / WRITES_PER_SYNC) / 1e6)
    return round_significant(max(rates_mb_s, default=0.0))


def _fit_sync(points: pd.DataFrame, model: Settings, disk_mb_s: float) -> Cost | None:
    """Return the sync time implied by a lone client with the smallest requests, if any."""
    single_client = points[(points["clients"] == 1) & (points["arrival_rate_rps"] == 0)]
    smallest = points_in(single_client.nsmallest(1, "request_bytes"))
    if not smallest:
        return None
    row = smallest[0]
    config = config_with(
        {**model, **{key: cell(row, key) for key in SHAPE}, "disk_mb_s": disk_mb_s}
    )
    sync_ms, error_ms = solve_sync_ms(config, row["latency_ms_mean"])
    if sync_ms > 0:
        # If the bandwidth is unknown, any part of `sync_ms` may really be the time to write.
        low_ms = max(sync_ms - error_ms, 0.0) if disk_mb_s else 0.0
        return Cost(
            round_significant(sync_ms),
            round_significant(low_ms),
            round_significant(sync_ms + error_ms),
        )
    return None


def solve_sync_ms(config: RunConfig, measured_ms: float) -> tuple[float, float]:
    """Return the sync time that gives a lone client the measured latency, and its error.

    That latency is linear in the sync time, so two simulations suffice. The error assumes that the
    latency without syncs may be off by 5%.
    """
    # Simulate about 50 requests in a row, for at least 0.2 s and at most a minute.
    length_s = round(min(max(0.05 * measured_ms, 0.2), 60), 1)
    lone = replace(config, clients=1, crash_model="full", warmup_s=0.1, duration_s=length_s)
    lone = replace(lone, kv_keys=1, cooldown_s=0.0)  # It would take long to load a store.
    tried_ms = measured_ms / 8
    fast_ms = _simulate_latency_ms(replace(lone, disk_sync_ms=tried_ms))
    slow_ms = _simulate_latency_ms(replace(lone, disk_sync_ms=2 * tried_ms))
    syncs_per_request = (slow_ms - fast_ms) / tried_ms
    if math.isnan(syncs_per_request) or syncs_per_request <= 0:
        return 0.0, 0.0
    without_syncs_ms = fast_ms - syncs_per_request * tried_ms
    sync_ms = (measured_ms - without_syncs_ms) / syncs_per_request
    error_ms = without_syncs_ms / 20 / syncs_per_request
    return sync_ms, error_ms


def _simulate_latency_ms(config: RunConfig) -> float:
    result = simulate(config)
    return run_metrics(result.measured_config(config), result.tables)["latency_ms_mean"]
