"""Fits the disk of a profile. Its time is not in the usage of hosts, so it needs other evidence.

The time of a sync shows in the latency of a lone client, and the bandwidth in a peak that the disk
limits.
"""

from collections.abc import Sequence

import pandas as pd
from msgspec.structs import replace

from actors.protocols.config import WRITES_PER_SYNC
from experiments.calibration.measured import SHAPE
from experiments.calibration.prediction import Settings, config_with
from experiments.results.calibration_file import Cost
from experiments.results.capacity import request_bytes_in_batch
from experiments.results.limits import DISK
from experiments.results.statistics import run_metrics
from experiments.runner.simulated_backend import simulate
from experiments.suite.run_config import RunConfig

_TRIED_SYNCS_MS = 0.001, 1.001
"""The latency of a lone client is linear in the time of a sync, so two simulations suffice."""


def fit_disk(points: pd.DataFrame, model: Settings) -> dict[str, Cost]:
    """Return the limits of the disk that the points show, given the `model` without a disk."""
    durable = points[points["crash_model"] == "full"]
    found = {}
    alone = durable[(durable["clients"] == 1) & (durable["arrival_rate_rps"] == 0)]
    for row in alone.nsmallest(1, "request_bytes").to_dict("records"):
        config = config_with({**model, **{key: row[key] for key in SHAPE}})
        found["disk_sync_ms"] = [_sync_ms(config, row["latency_ms_mean"])]
    for row in durable[durable["limited_by"] == DISK].to_dict("records"):
        size = request_bytes_in_batch(config_with({**model, **{key: row[key] for key in SHAPE}}))
        with_syncs = row["throughput_rps"] * size * (1 + 1 / WRITES_PER_SYNC)
        found.setdefault("disk_mb_s", []).append(with_syncs / 1e6)
    return {key: _largest(values) for key, values in found.items() if max(values) > 0}


def _sync_ms(config: RunConfig, measured_ms: float) -> float:
    """Return the time of a sync with which a lone client has the measured latency."""
    length_s = round(min(max(0.05 * measured_ms, 0.2), 60), 1)
    lone = replace(config, clients=1, crash_model="full", warmup_s=0.1, duration_s=length_s)
    lone = replace(lone, kv_keys=1, cooldown_s=0.0)  # It would take long to load a store.
    fast, slow = (_latency_ms(replace(lone, disk_sync_ms=each)) for each in _TRIED_SYNCS_MS)
    return (measured_ms - fast) / (slow - fast) if slow > fast else 0.0


def _latency_ms(config: RunConfig) -> float:
    result = simulate(config)
    return run_metrics(result.measured_config(config), result.tables)["latency_ms_mean"]


def _largest(values: Sequence[float]) -> Cost:
    value = float(f"{max(values):.3g}")
    return Cost(value, value, value)
