"""Selects the rows of a run's tables that belong to its measurement window.

The window is every bin that ends in (warmup_s, warmup_s + duration_s].
"""

import math
from collections.abc import Iterable

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from experiments.metrics.window_latency import window_bins
from experiments.schema.rows import Run
from experiments.suite.run_config import BIN_S

BINS_PER_S = round(1 / BIN_S)


Floats = NDArray[np.float64]


def measured_window(run: Run) -> tuple[float, float]:
    """Return when the measurement window of a run began, and its length, in seconds under load.

    These are the settings `warmup_s` and `duration_s`, unless the run has recorded other times. It
    does so if it ran only until it was steady, or if loading its store outlasted the warm-up.
    """
    start_s = run.get("window_start_s", math.nan)
    length_s = run.get("window_s", math.nan)
    return (
        run["warmup_s"] if math.isnan(start_s) else start_s,
        run["duration_s"] if math.isnan(length_s) else length_s,
    )


def in_window(table: pd.DataFrame, warmup_s: float, duration_s: float) -> pd.DataFrame:
    """Return the rows of a timeline, or of any table with exact bins, that end in the window."""
    # Ends of bins are sums of tenths, which are not exact. So allow for a hundredth of a bin.
    since_s = table["time_s"] - warmup_s - BIN_S / 100
    return table[(since_s > 0) & (since_s <= duration_s)]


def replies_by_bin(timeline: pd.DataFrame, warmup_s: float, duration_s: float) -> Floats:
    """Return the completed requests in each bin of the window; shape (bins,)."""
    # A client actor has no rows after its last reply, and none at all if it was killed.
    completed = timeline.groupby("bin")["completed"].sum()
    return completed.reindex(window_bins(warmup_s, duration_s), fill_value=0).to_numpy(np.float64)


def replies_between_bursts(timeline: pd.DataFrame, warmup_s: float, duration_s: float) -> float:
    """Return the window's replies, with each bin's spread evenly over the silence before it.

    Hosts work on a burst of replies during that silence. A plain count would include a whole burst
    or none, depending on where the window ends. Without silent bins, both are the same.
    """
    by_bin = timeline.groupby("bin")["completed"].sum()
    bursts = by_bin[by_bin > 0]
    bins = window_bins(warmup_s, duration_s)
    ends = np.append(bursts.index[0], bursts.index + 1)  # No burst precedes the first one.
    before, after = np.interp([bins.start, bins.stop], ends, np.append(0, bursts.cumsum()))
    return float(after - before)


def sums_in_window(
    counters: pd.DataFrame, warmup_s: float, duration_s: float, *, by: str, columns: Iterable[str]
) -> pd.DataFrame:
    """Return the sums of counters in the window for each value of `by`; 0 if not counted.

    Busy actors are sampled late. A row covers the time since the actor's previous row, or one bin,
    and its counts are assumed to be spread evenly over that time.
    """
    # Arrays are much faster here than a table for each step.
    actors, _ = pd.factorize(counters["actor"])
    end_s = counters["time_s"].to_numpy(float)
    order = np.lexsort((end_s, actors))  # By actor, then by time.
    actors, end_s = actors[order], end_s[order]
    is_first_of_actor = np.diff(actors, prepend=-1) != 0
    previous_end_s = np.roll(end_s, 1)
    start_s = np.where(is_first_of_actor, end_s - BIN_S, previous_end_s)
    # Each row counts with the share of its time that overlaps the window.
    overlap_s = np.minimum(end_s, warmup_s + duration_s) - np.maximum(start_s, warmup_s)
    length_s = np.where(end_s > start_s, end_s - start_s, 1.0)  # Never divide by 0.
    shares = np.maximum(overlap_s, 0.0) / length_s
    counts = np.nan_to_num(counters.reindex(columns=list(columns)).to_numpy(float)[order])
    weighted_counts = pd.DataFrame(counts * shares[:, np.newaxis], columns=list(columns))
    return weighted_counts.groupby(counters[by].to_numpy()[order]).sum()
