"""The reference rate of `load = "auto"`: how to find it in results."""

from collections import Counter

import pandas as pd

from experiments.analysis.sweep_context import SweepContext
from experiments.schema.peak_roles import RATE, design_numbers, has_rates


def reference_order(table: pd.DataFrame, context: SweepContext) -> list[float]:
    """Return the rates of `load = "auto"` in some runs or points, the reference rate first.

    That is the first rate that the suite gives, or else the one that its folder has stored. A
    design that lacks it falls back to the next rate, so those that most designs share come next.

    A sweep with a baseline needs a rate that both have, so there sharing comes first.
    """
    return _ordered_rates(_rates_of_designs(table), context) if has_rates(table) else []


def is_at_reference_rate(table: pd.DataFrame, context: SweepContext) -> pd.Series[bool]:
    """Return which runs or points have their design's first rate in `reference_order`."""
    rates = _rates_of_designs(table)
    order = _ordered_rates(rates, context)
    by_rank = sorted(set(filter(None, rates)), key=lambda pair: order.index(pair[1]), reverse=True)
    references = set(dict(by_rank).items())  # Each design keeps its last entry.
    return pd.Series([pair in references for pair in rates], table.index, bool)


def _rates_of_designs(table: pd.DataFrame) -> list[tuple[int, float] | None]:
    """Return the design number and the rate of each row, or None unless it is at such a rate."""
    rows = zip(design_numbers(table), table["arrival_rate_rps"], table["peak_role"], strict=True)
    return [(design, rate_rps) if role == RATE else None for design, rate_rps, role in rows]


def _ordered_rates(rates: list[tuple[int, float] | None], context: SweepContext) -> list[float]:
    counts = Counter(rate_rps for _, rate_rps in dict.fromkeys(filter(None, rates)))
    stored_rps = context.stored_rate_rps
    first_rps = context.suite.first_rate_rps or (0.0 if context.baseline.name else stored_rps)
    return sorted(
        counts, key=lambda rate: (rate != first_rps, -counts[rate], rate != stored_rps, rate)
    )
