"""The reference rate of `load = "auto"`: how to find it in results."""

from collections import Counter

import pandas as pd

from experiments.schema.peak_roles import RATE, design_numbers, has_rates
from experiments.schema.suite_order import baseline_name, named_by_suite


def reference_order(table: pd.DataFrame) -> list[float]:
    """Return the rates of `load = "auto"` in some runs or points, the reference rate first.

    That is the first rate that the suite gives, or else the one that its folder has stored. A
    design that lacks it falls back to the next rate, so those that most designs share come next.

    A sweep with a baseline needs a rate that both have, so there sharing comes first.
    """
    return _ordered_rates(table, _rates_of_designs(table)) if has_rates(table) else []


def is_at_reference_rate(table: pd.DataFrame) -> pd.Series[bool]:
    """Return which runs or points have their design's first rate in `reference_order`."""
    rates = _rates_of_designs(table)
    order = _ordered_rates(table, rates)
    by_rank = sorted(set(filter(None, rates)), key=lambda pair: order.index(pair[1]), reverse=True)
    references = set(dict(by_rank).items())  # Each design keeps its last entry.
    return pd.Series([pair in references for pair in rates], table.index, bool)


def _rates_of_designs(table: pd.DataFrame) -> list[tuple[int, float] | None]:
    """Return the design number and the rate of each row, or None unless it is at such a rate."""
    rows = zip(design_numbers(table), table["arrival_rate_rps"], table["peak_role"], strict=True)
    return [(design, rate_rps) if role == RATE else None for design, rate_rps, role in rows]


def _ordered_rates(table: pd.DataFrame, rates: list[tuple[int, float] | None]) -> list[float]:
    counts = Counter(rate_rps for _, rate_rps in dict.fromkeys(filter(None, rates)))
    named = named_by_suite(table)
    first_rps = named.first_rate_rps or (0.0 if baseline_name(table) else named.stored_rate_rps)
    return sorted(
        counts,
        key=lambda rate: (rate != first_rps, -counts[rate], rate != named.stored_rate_rps, rate),
    )
