"""Synthetic sweeps to compare with a baseline."""

from pathlib import Path
from typing import Any

import pandas as pd

from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.sweep_pair import Side, SweepPair
from experiments.suite import Suite
from tests.support.results.folders import write_results
from tests.support.sweeps import at_equal_load, speedup_by_hosts, sweep_of, without_noise

_MEDIANS_MS = {
    "jpaxos": {100: 10.0, 200: 24.0, 208: 26.0, 270: 50.0},
    "spaxos": {100: 15.0, 270: 18.0, 500: 24.0, 520: 26.0},
}
"""The median at each rate. Each p99 is 1.2 times its median."""


def sweep(**axes: Any) -> pd.DataFrame:
    return without_noise(sweep_of(speedup_by_hosts, **axes))


def halved(runs: pd.DataFrame, **changes: Any) -> pd.DataFrame:
    return runs.assign(throughput_rps=runs["throughput_rps"] / 2, **changes)


def pair_of(baseline: pd.DataFrame, current: pd.DataFrame) -> SweepPair:
    return SweepPair(Side("old", Sweep(baseline, NO_SUITE)), Side("new", Sweep(current, NO_SUITE)))


def write_curves(
    folder: Path,
    p99_limit_ms: float = 0.0,
    description: str = "",
    repeats: int = 1,
    **settings: list[Any],
) -> None:
    """Write the whole curves of `load = "auto"`, for each combination of some settings."""
    axes = {"protocol": list(_MEDIANS_MS), **settings}
    peaks = sweep_of(speedup_by_hosts, **axes)
    runs = at_equal_load(peaks, lambda protocol, **_: _MEDIANS_MS[protocol])
    runs = pd.concat([_repeat(runs, number) for number in range(repeats)], ignore_index=True)
    asked: dict[str, Any] = {"description": description, "p99_limit_ms": p99_limit_ms}
    write_results(folder, runs, Suite(name="synthetic", load="auto", axes=axes, **asked))


def _repeat(runs: pd.DataFrame, number: int) -> pd.DataFrame:
    """Return a repeat of some runs, whose latencies are 3% higher than the previous repeat's."""
    latencies = runs.filter(like="latency_ms") * 1.03**number
    ids = runs["run_id"] + f"-{number}"
    return runs.assign(**latencies, run_id=ids, repeat=number, seed=runs["seed"] + number)
