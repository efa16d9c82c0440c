"""Gives the rows of releases up to 2.0 what today's rows say about their attempts."""

import pandas as pd

from experiments.schema.validity import OK


def with_visible_violations(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs in which one that violated safety has not failed, even if it also stalled."""
    is_hidden = (table["outcome"] != OK) & ~table["safety"].isin([OK, ""])
    return table.assign(outcome=table["outcome"].mask(is_hidden, OK)) if is_hidden.any() else table
