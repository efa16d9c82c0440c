"""The reference rate of `load = "auto"`: how peaks determine it, and how to find it in results."""

import math
from collections import Counter
from collections.abc import Iterable

import pandas as pd

from experiments.schema.measures import THROUGHPUT
from experiments.schema.peak_roles import AT, RATE, as_asked, at_rates, design_numbers, has_rates
from experiments.schema.points import POINT, varying
from experiments.schema.suite_order import named_by_suite

REFERENCE_SHARE_MAX = 0.5
"""The reference rate is at most this share of the lowest peak."""

_ROUND_STEPS = (1, 2, 5)


def reference_rate_rps(peaks_rps: Iterable[float], preferred_rps: float = 0.0) -> float:
    """Return the preferred rate if the peaks allow it, or else the highest of 1, 2, 5, 10, ..."""
    limit_rps = REFERENCE_SHARE_MAX * min(peaks_rps)
    if 0 < preferred_rps <= limit_rps:
        return preferred_rps
    power = math.floor(math.log10(limit_rps))
    rates = (float(f"{step}e{each}") for each in (power - 1, power) for step in _ROUND_STEPS)
    return max(rate for rate in rates if rate <= limit_rps)


def reference_order(table: pd.DataFrame) -> list[float]:
    """Return the rates of `load = "auto"` in some runs or points, the reference rate first.

    That is the first rate that the suite gives. Otherwise it is one that most designs share: the
    one that the peaks call for, or else the lowest. A design that lacks it falls back to the next.
    """
    if not has_rates(table):
        return []
    designs = as_asked(at_rates(table))
    counts = Counter(designs.drop_duplicates(varying(designs, POINT))["arrival_rate_rps"].tolist())
    named = named_by_suite(table)
    peaks_rps = [rps for rps in table.loc[table["peak_role"] == AT, THROUGHPUT] if rps > 0]
    expected_rps = reference_rate_rps(peaks_rps, named.preferred_rate_rps) if peaks_rps else 0.0
    return sorted(
        counts,
        key=lambda rate: (rate != named.first_rate_rps, -counts[rate], rate != expected_rps, rate),
    )


def is_at_reference_rate(table: pd.DataFrame) -> "pd.Series[bool]":
    """Return which runs or points have their design's first rate in `reference_order`."""
    rank_of = {rate: rank for rank, rate in enumerate(reference_order(table))}
    ranks = table["arrival_rate_rps"].map(rank_of).where(table["peak_role"] == RATE)
    return ranks == ranks.groupby(design_numbers(table)).transform("min")
