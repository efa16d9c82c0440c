"""The reference rate of `load = "auto"`: how to find it in results."""

from collections import Counter

import pandas as pd

from experiments.schema.peak_roles import RATE, as_asked, at_rates, design_numbers, has_rates
from experiments.schema.points import POINT, varying
from experiments.schema.suite_order import baseline_name, named_by_suite


def reference_order(table: pd.DataFrame) -> list[float]:
    """Return the rates of `load = "auto"` in some runs or points, the reference rate first.

    That is the first rate that the suite gives, or else the one that its folder has stored. A
    design that lacks it falls back to the next rate, so those that most designs share come next.

    A sweep with a baseline needs a rate that both have, so there sharing comes first.
    """
    if not has_rates(table):
        return []
    designs = as_asked(at_rates(table))
    counts = Counter(designs.drop_duplicates(varying(designs, POINT))["arrival_rate_rps"].tolist())
    named = named_by_suite(table)
    first_rps = named.first_rate_rps or (0.0 if baseline_name(table) else named.stored_rate_rps)
    return sorted(
        counts,
        key=lambda rate: (rate != first_rps, -counts[rate], rate != named.stored_rate_rps, rate),
    )


def is_at_reference_rate(table: pd.DataFrame) -> "pd.Series[bool]":
    """Return which runs or points have their design's first rate in `reference_order`."""
    rank_of = {rate: rank for rank, rate in enumerate(reference_order(table))}
    ranks = table["arrival_rate_rps"].map(rank_of).where(table["peak_role"] == RATE)
    return ranks == ranks.groupby(design_numbers(table)).transform("min")
