"""Compares the throughputs of runs that took place at the same time: a *duet*.

The speed of a shared machine changes within seconds. It does so for all runs of a duet alike, so
the ratio within a duet scatters far less than either throughput. The method is that of Bulej and
others, "Duet Benchmarking: Improving Measurement Accuracy in the Cloud" (ICPE 2020).
"""

import pandas as pd

from experiments.schema.measures import THROUGHPUT
from experiments.schema.rows import RunOrPoint, cell

RELATIVE = "duet_ratio"
"""The column with the throughput of a run, divided by that of the first protocol of its duet."""

SERIES = "duets_began_at"
"""The column that tells which points have run in the same duets: when the first of these began."""


def with_duet_columns(runs: pd.DataFrame) -> pd.DataFrame:
    """Return valid runs with `RELATIVE` and `SERIES` if any are of a duet. A lone run has nan."""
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
    # Between two further protocols, the noise of the first would count twice.
    has_first = any(_is_first(each) for each in (point, other))
    return RELATIVE if are_of_same_duets and are_known and has_first else measure


def _is_first(point: RunOrPoint) -> bool:
    return bool(cell(point, f"{RELATIVE}_low") == cell(point, f"{RELATIVE}_high") == 1)
