"""Short phrases, such as "3 or 5 hosts", that describe the settings of a set of runs.

Most functions take all values that one setting has in those runs. Headlines, captions and the
methods paragraph of a paper are built from these phrases.
"""

import math
from collections.abc import Collection, Iterable, Sequence
from numbers import Real
from typing import Any

import pandas as pd

from actors.notation.formatting import listed
from experiments.analysis.estimates.precision import REPEATS_FOR_CONFIDENCE
from experiments.suite.run_config import format_value

_VALUES_MAX = 3
"""Up to this many numbers are listed. More are given as a range."""


def values(column: Iterable[Any]) -> str:
    """Return the distinct values as in "3 or 5", or many numbers as in "3 to 9"."""
    distinct = sorted(set(column))
    texts = [format_value(value) for value in distinct]
    if len(distinct) > _VALUES_MAX and isinstance(distinct[0], Real):
        return f"{texts[0]} to {texts[-1]}"
    return either(texts)


def span(numbers: Sequence[float]) -> str:
    """Return the range of some numbers as in "3 to 9", or one number if all are equal."""
    lowest = min(numbers)
    highest = max(numbers)
    if lowest == highest:
        return f"{lowest:,.12g}"
    return f"{lowest:,.12g} to {highest:,.12g}"


def count(column: Collection[Any], noun: str) -> str:
    """Return the `values` of a column with a noun, such as "3 or 5 hosts"."""
    if set(column) == {1}:
        return f"{values(column)} {noun}"
    return f"{values(column)} {noun}s"


def percent(shares: Iterable[float]) -> str:
    """Return the `values` of shares from 0 to 1 in percent, such as "5 or 50%"."""
    percentages = [round(100 * share, 6) for share in shares]
    return f"{values(percentages)}%"


def either(words: Iterable[str]) -> str:
    """Join different words by commas and "or"."""
    return listed(dict.fromkeys(words), "or")


def kind_of_intervals(points: pd.DataFrame) -> str:
    """Name the interval around a median of repeats, or return "" if no point was repeated.

    The phrase completes a sentence such as "We report the median of the repeats and ...". A point
    with a `precision` was repeated to narrow its confidence interval.
    """
    repeats = points.loc[points["repeats"] > 1, "repeats"]
    if repeats.empty:
        return ""
    if points["precision"].any():
        return "its 95% confidence interval"
    if repeats.max() < REPEATS_FOR_CONFIDENCE:
        return "their range"
    kind = "its 95% confidence interval from order statistics"
    if repeats.min() < REPEATS_FOR_CONFIDENCE:
        kind += f" (their range if there are fewer than {REPEATS_FOR_CONFIDENCE})"
    return kind


def checked_replies(share: float) -> str:
    """Return which share of the replies was checked, rounded down to a tenth of a percent."""
    if share == 1:
        return "all replies"
    percentage = math.floor(1000 * share) / 10
    return f"{percentage:g}% of the replies"
