"""The operating point of a sweep: where its curves are compared."""

import pandas as pd

from experiments.schema.peak_roles import has_rates
from experiments.schema.suite_order import named_by_suite


def p99_limit_ms(table: pd.DataFrame) -> float:
    """Return the limit of some runs or points; 0 without one, or while they have only peaks."""
    return named_by_suite(table).p99_limit_ms if has_rates(table) else 0.0
