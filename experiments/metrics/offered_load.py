"""The one rule for whether a system keeps up with the requests of open-loop clients.

If it does not, its queue grows for as long as the run lasts, and its latency has no steady value.
Slightly above the capacity, the queue grows too slowly to stand out from noise in a short run. So
the computed capacity counts as evidence, too. Real hosts have none, but at their capacity they
never work off a backlog.

A table here has a row for each run, or for each point. "Window" means the measurement window.
"""

import math
from collections.abc import Mapping
from contextlib import suppress

import numpy as np
import pandas as pd
from numpy.typing import ArrayLike, NDArray

from experiments.errors import InputError
from experiments.model.capacity import capacity
from experiments.schema.bottleneck import BURST_FACTOR
from experiments.schema.measures import LATENCY_PREFIXES
from experiments.schema.peak_roles import RATE
from experiments.schema.rows import RunOrPoint
from experiments.suite.run_config import RunConfig

KEPT_UP_SHARE = 0.97
"""Share of the offered requests that a system must answer to keep up."""

NOISE_SIGMAS = 3.0
"""Standard deviations by which the counts of a Poisson process may deviate from their mean."""

GROWTH_SHARE = 0.2
"""By how much the requests in flight may grow from the first third of a window to the last."""

BACKLOG_POOLS = 2
"""With this many pools in flight, as many requests wait for a client as are being served."""

RATE_MISSED = "offered-rate-missed"
GROWING_QUEUE = "growing-queue"
ABOVE_CAPACITY = "above-capacity"
STANDING_QUEUE = "standing-queue"
"""The signs of overload, the clearest first. They are also the names of their warnings."""


def overload_sign(table: pd.DataFrame) -> pd.Series[str]:
    """Return the clearest sign of overload of each run or point; "" if it keeps up."""

    def column(name: str) -> NDArray[np.float64]:
        """Return a column, or nan if the table lacks it."""
        if name not in table:
            return np.full(len(table), math.nan)
        return table[name].to_numpy(np.float64)

    rate = column("arrival_rate_rps")
    throughput = column("throughput_rps")
    capacity_rps = column("capacity_rps")
    in_flight_at_first = column("in_flight_first_third")
    growth = column("in_flight_last_third") - in_flight_at_first
    window_s = np.where(np.isnan(column("window_s")), column("duration_s"), column("window_s"))
    # Arrivals in the window are a Poisson count, with standard deviation sqrt(mean).
    noise = NOISE_SIGMAS * np.sqrt(rate * window_s)
    # The pool of an automatic rate saturates the hosts. A stored run keeps its release's verdict.
    has_saturating_pool = np.asarray(table.get("peak_role") == RATE) & (column("overloaded") != 0)
    in_flight_min = np.minimum(in_flight_at_first, column("in_flight_last_third"))
    signs = {
        RATE_MISSED: ~answers_offered_rate(throughput, rate, window_s),
        GROWING_QUEUE: growth > np.maximum(noise, GROWTH_SHARE * in_flight_at_first),
        # A throughput above the computed capacity, by more than a burst, refutes that capacity.
        ABOVE_CAPACITY: (rate > capacity_rps) & (throughput <= BURST_FACTOR * capacity_rps),
        STANDING_QUEUE: has_saturating_pool & (in_flight_min > BACKLOG_POOLS * column("clients")),
    }
    is_open_loop = rate > 0
    clearest_sign = np.select(
        [is_seen & is_open_loop for is_seen in signs.values()], list(signs), ""
    )
    return pd.Series(clearest_sign, table.index, dtype=str)


def answers_offered_rate(
    throughput_rps: ArrayLike, arrival_rate_rps: ArrayLike, window_s: ArrayLike = math.inf
) -> NDArray[np.bool_]:
    """Return whether the throughput in a window is the rate of open-loop clients, up to noise."""
    rate = np.asarray(arrival_rate_rps, float)
    # The number of arrivals of a Poisson process has a variance equal to its mean.
    noise_rps = NOISE_SIGMAS * np.sqrt(rate / np.asarray(window_s, float))
    enough_rps = KEPT_UP_SHARE * rate - noise_rps
    answers: NDArray[np.bool_] = (rate > 0) & (np.asarray(throughput_rps, float) >= enough_rps)
    return answers


def sustained_load(table: pd.DataFrame) -> pd.Series[bool]:
    """Return which runs or points kept up with the offered requests; closed-loop ones always do."""
    # A point lacks the windows and the queues of its runs, but has their verdict.
    stored = table.reindex(columns=["overloaded"])["overloaded"]
    return (stored == 0) | (stored.isna() & (overload_sign(table) == ""))


def overloaded(config: RunConfig, metrics: Mapping[str, float]) -> float:
    """Return the column `overloaded` of a run: 1 or 0; nan if faults may explain its queue."""
    if not config.arrival_rate_rps:
        return 0.0
    if config.faults:
        return math.nan
    settings = "arrival_rate_rps", "duration_s", "clients", "peak_role"
    run = {key: getattr(config, key) for key in settings} | dict(metrics)
    with suppress(InputError):  # A user's code has failed, which the sweep reports.
        run["capacity_rps"] = capacity(config.workload_config()).throughput_rps
    return float(overload_sign(pd.DataFrame([run])).item() != "")


def has_no_steady_value(row: RunOrPoint, measure: str) -> bool:
    """Return whether a measure of a run or of a point is a latency that grows with its queue."""
    return measure.startswith(LATENCY_PREFIXES) and bool(row.get("overloaded", 0) > 0)
