"""Synthetic curves, whose latencies a test chooses."""

from collections.abc import Mapping
from typing import Any

import pandas as pd

from experiments.analysis.curves.curve import Curve
from experiments.analysis.sweep import Sweep
from experiments.schema.rows import Point, as_point
from tests.support.sweeps import at_equal_load, context_of, speedup_by_hosts, sweep_of

MEDIANS_MS = {
    "jpaxos": {100: 10.0, 200: 24.0, 208: 26.0, 270: 50.0},
    "spaxos": {100: 15.0, 270: 18.0, 500: 24.0, 520: 26.0},
}
"""Each p99 is 1.2 times its median. The peaks are 300 and 600 requests/s."""


def curves() -> pd.DataFrame:
    """Return the runs of two whole curves with the `MEDIANS_MS`."""
    runs = at_equal_load(sweep_of(speedup_by_hosts), lambda protocol, **_: MEDIANS_MS[protocol])
    runs.loc[runs["peak_role"] == "rate", "throughput_rps"] *= 1.01  # Arrivals are random.
    return runs


def within(limit_ms: float, runs: pd.DataFrame | None = None) -> Sweep:
    """Return the sweep of some runs, by default the `curves`, with a suite's p99 limit."""
    runs = curves() if runs is None else runs
    return Sweep(runs, context_of(load="auto", p99_limit_ms=limit_ms))


def point_at(rate_rps: float, p99_ms: float, **columns: Any) -> Point:
    """Return a sustained open loop with 3% noise, whose median is half of its p99."""
    latencies = {"latency_ms_p50": p99_ms / 2, "latency_ms_p99": p99_ms}
    load = {"arrival_rate_rps": rate_rps, "throughput_rps": rate_rps}
    return as_point({"repeats": 1, "noise_share": 0.03, **load, **latencies, **columns})


def overloaded_at(rate_rps: float) -> Point:
    """Return an open loop that fell behind its rate."""
    return point_at(rate_rps, float("nan"), overloaded=1.0, rate_gap=-1.0)


def curve_of(p99s_ms: Mapping[float, float], peak_rps: float = 1000.0) -> Curve:
    """Return the curve with these p99s by rate."""
    return Curve((point_at(*each) for each in p99s_ms.items()), peak_rps)
