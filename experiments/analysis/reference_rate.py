"""The reference rate of `load = "auto"`: how to find it in results."""

from collections import Counter

import pandas as pd

from experiments.schema.measures import THROUGHPUT
from experiments.schema.peak_roles import AT, RATE, as_asked, at_rates, design_numbers, has_rates
from experiments.schema.points import POINT, varying
from experiments.schema.suite_order import named_by_suite
from experiments.storage.half_peak_rate import half_peak_rate_rps


def reference_order(table: pd.DataFrame) -> list[float]:
    """Return the rates of `load = "auto"` in some runs or points, the reference rate first.

    That is the first rate that the suite gives. Otherwise it is one that most designs share: the
    one that the folder has stored, or else the lowest. A design that lacks it falls back to the
    next. The folders of earlier releases store none, and have the `half_peak_rate_rps`.
    """
    if not has_rates(table):
        return []
    designs = as_asked(at_rates(table))
    counts = Counter(designs.drop_duplicates(varying(designs, POINT))["arrival_rate_rps"].tolist())
    named = named_by_suite(table)
    peaks_rps = [rps for rps in table.loc[table["peak_role"] == AT, THROUGHPUT] if rps > 0]
    expected_rps = named.stored_rate_rps
    if peaks_rps and not expected_rps:
        expected_rps = half_peak_rate_rps(peaks_rps, named.preferred_rate_rps)
    return sorted(
        counts,
        key=lambda rate: (rate != named.first_rate_rps, -counts[rate], rate != expected_rps, rate),
    )


def is_at_reference_rate(table: pd.DataFrame) -> "pd.Series[bool]":
    """Return which runs or points have their design's first rate in `reference_order`."""
    rank_of = {rate: rank for rank, rate in enumerate(reference_order(table))}
    ranks = table["arrival_rate_rps"].map(rank_of).where(table["peak_role"] == RATE)
    return ranks == ranks.groupby(design_numbers(table)).transform("min")
