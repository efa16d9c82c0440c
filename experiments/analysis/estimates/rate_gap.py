"""Finds the open loops that ran far from their offered rate, and keeps them out of ratios.

Such a run did not measure the load that it is labelled with. Below its rate, a queue was growing.
Above it, a backlog from before the measurement window was draining.
"""

import numpy as np
import pandas as pd

from experiments.metrics.offered_load import KEPT_UP_SHARE, NOISE_SIGMAS
from experiments.schema.measures import THROUGHPUT
from experiments.schema.rows import RunOrPoint

RATE_GAP = "rate_gap"
"""The column of points that has the `rate_gaps` of at least half of their repeats, or else 0."""


def rate_gaps(runs: pd.DataFrame) -> pd.Series[float]:
    """Return 1 for a throughput far above the offered rate, -1 for one far below, and else 0.

    "Far" allows for random arrivals. Any gap in a run with faults is their effect, and gets 0.
    """
    table = runs.reindex(columns=["arrival_rate_rps", THROUGHPUT, "window_s", "duration_s"])
    rate_rps, throughput_rps, chosen_s, duration_s = table.to_numpy(float).T
    window_s = np.where(np.isnan(chosen_s), duration_s, chosen_s)
    noise_rps = NOISE_SIGMAS * np.sqrt(rate_rps / window_s)
    is_above = throughput_rps > rate_rps / KEPT_UP_SHARE + noise_rps
    is_below = throughput_rps < rate_rps * KEPT_UP_SHARE - noise_rps
    is_judged = (rate_rps > 0) & (runs.get("faults") == "")
    return pd.Series(np.where(is_judged, 1.0 * is_above - is_below, 0.0), runs.index)


def is_off_rate(point: RunOrPoint, measure: str) -> bool:
    """Return whether a measure of a point must be in no ratio.

    The throughput of an overloaded system is what it can serve, so that remains comparable.
    """
    gap = point.get(RATE_GAP, 0)
    return gap == 1 or (gap == -1 and measure != THROUGHPUT)
