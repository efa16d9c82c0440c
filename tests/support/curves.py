"""Synthetic curves, whose latencies a test chooses."""

from collections.abc import Mapping
from typing import Any

from experiments.analysis.curves.curve import Curve
from experiments.schema.rows import Point, as_point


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
