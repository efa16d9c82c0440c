"""Synthetic sweeps to compare with a baseline."""

from typing import Any

import pandas as pd

from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_pair import Side, SweepPair
from tests.support.sweeps import speedup_by_hosts, sweep_of, without_noise


def sweep(**axes: Any) -> pd.DataFrame:
    return without_noise(sweep_of(speedup_by_hosts, **axes))


def halved(runs: pd.DataFrame, **changes: Any) -> pd.DataFrame:
    return runs.assign(throughput_rps=runs["throughput_rps"] / 2, **changes)


def pair_of(baseline: pd.DataFrame, current: pd.DataFrame) -> SweepPair:
    return SweepPair(Side("old", Sweep(baseline)), Side("new", Sweep(current)))
