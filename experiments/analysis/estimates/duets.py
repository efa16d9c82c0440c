"""Compares the throughputs of runs that took place at the same time: a *duet*.

The speed of a shared machine changes within seconds, but equally for all runs of a duet, so their
ratio varies far less than either throughput. The method is from Bulej et al., "Duet Benchmarking:
Improving Measurement Accuracy in the Cloud" (ICPE 2020).
"""

import pandas as pd

from experiments.schema.measures import THROUGHPUT
from experiments.schema.rows import RunOrPoint, cell

RELATIVE = "duet_ratio"
"""The column with a run's throughput relative to the first protocol in its duet."""

SERIES = "duets_began_at"
"""The column with the start of a point's first duet. Points from the same duets share it."""


def with_duet_columns(runs: pd.DataFrame) -> pd.DataFrame:
    """Add `RELATIVE` and `SERIES` to valid runs if any is in a duet. A lone run gets nan."""
    if "pairing" not in runs or not (is_paired := runs["pairing"] == "duet").any():
        return runs
    by_protocol = runs.reset_index(drop=True).sort_values("protocol")
    duets = by_protocol.groupby(["started_at", "seed", "replicas"])[THROUGHPUT]
    relative = (by_protocol[THROUGHPUT] / duets.transform("first")).where(
        duets.transform("size") > 1
    )
    relative = relative.sort_index().set_axis(runs.index).where(is_paired)
    return runs.assign(**{RELATIVE: relative, SERIES: runs["started_at"]})


def measure_to_compare(point: RunOrPoint, other: RunOrPoint, measure: str) -> str:
    """Return the column by which to compare a measure of two points."""
    if measure != THROUGHPUT or f"{RELATIVE}_low" not in point or f"{RELATIVE}_low" not in other:
        return measure
    are_of_same_duets = cell(point, SERIES) == cell(other, SERIES)
    are_known = cell(point, RELATIVE) > 0 and cell(other, RELATIVE) > 0
    # Between two other protocols, the first protocol's noise would count twice.
    has_first = any(_is_first(each) for each in (point, other))
    return RELATIVE if are_of_same_duets and are_known and has_first else measure


def _is_first(point: RunOrPoint) -> bool:
    return bool(cell(point, f"{RELATIVE}_low") == cell(point, f"{RELATIVE}_high") == 1)
