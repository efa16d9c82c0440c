"""Finds how long the warm-up of a run should have been."""

import math
from collections.abc import Mapping
from typing import Any

import numpy as np
import pandas as pd

from experiments.results.statistics import measured_window, replies_by_bin
from experiments.suite.run_config import BIN_S

STEADY_SHARE = 0.05
"""Share by which the throughput may always differ from the later mean."""

_SIGMAS = 3.0


def enough_warmup_s(run: Mapping[Any, Any], timeline: pd.DataFrame) -> float | None:
    """Return when the throughput of a run became steady, in seconds since the clients began.

    From then on, it differs from the mean of the second half by no more than its noise there. It
    is measured in steps as long as most requests take, because clients wait for each other in
    batches. Return None if the run has fewer than two such steps. `run` is a row of the table of
    runs, and `timeline` has only that run.
    """
    replies = replies_by_bin(timeline, 0.0, sum(measured_window(run)))
    bins = max(1, math.ceil(np.nan_to_num(run["latency_ms_p99"]) / 1e3 / BIN_S))
    steps = len(replies) // bins
    if steps < 2:
        return None
    first, second = np.array_split(replies[: steps * bins].reshape(steps, bins).sum(axis=1), 2)
    usual = max(_SIGMAS * second.std(), STEADY_SHARE * second.mean())
    unsteady = np.flatnonzero(np.abs(first - second.mean()) > usual)
    return round(float(BIN_S * bins * (unsteady.max(initial=-1) + 1)), 1)
