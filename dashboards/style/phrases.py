"""The noun phrases in which findings, captions and methods describe a setup."""

import math
from collections.abc import Collection, Iterable, Sequence
from numbers import Real
from typing import Any

import pandas as pd

from dashboards.style.markup import listed
from experiments.results.statistics import REPEATS_FOR_CONFIDENCE
from experiments.suite.run_config import format_value

READS = {
    "log": "through the log",
    "leader": "at the leader under a lease",
    "any_replica": "at any replica",
}
"""Where reads are served, by the value of `reads_from`."""

_VALUES_MAX = 3
"""More numbers are given as a range."""


def values(column: Iterable[Any]) -> str:
    """Return the different values as alternatives, or many numbers as their range."""
    found = sorted({*column})
    texts = [*map(format_value, found)]
    if len(found) > _VALUES_MAX and isinstance(found[0], Real):
        return f"{texts[0]} to {texts[-1]}"
    return either(texts)


def span(numbers: Sequence[float]) -> str:
    """Return the lowest and the highest number, or one if they are equal."""
    return " to ".join(f"{each:,.12g}" for each in sorted({min(numbers), max(numbers)}))


def count(column: Collection[Any], noun: str) -> str:
    """Return the `values` of a column with a noun, such as "3 or 5 replicas"."""
    return f"{values(column)} {noun}{'' if {*column} == {1} else 's'}"


def percent(shares: Iterable[float]) -> str:
    """Return the `values` of shares from 0 to 1 in percent."""
    return f"{values(round(100 * each, 6) for each in shares)}%"


def either(words: Iterable[str]) -> str:
    """Join different words by commas and "or"."""
    return listed(dict.fromkeys(words), "or")


def kind_of_intervals(points: pd.DataFrame) -> str:
    """Return what the interval around a median of repeats is, or "" if no point was repeated."""
    repeats = points.loc[points["repeats"] > 1, "repeats"]
    if repeats.empty:
        return ""
    if points["precision"].any():
        return "its 95% confidence interval"
    if repeats.max() < REPEATS_FOR_CONFIDENCE:
        return "their range"
    few = f" (their range if there are fewer than {REPEATS_FOR_CONFIDENCE})"
    return "its 95% confidence interval from order statistics" + (
        few if repeats.min() < REPEATS_FOR_CONFIDENCE else ""
    )


def checked_replies(share: float) -> str:
    """Return which share of the replies was checked, rounded down."""
    return "all replies" if share == 1 else f"{math.floor(1000 * share) / 10:g}% of the replies"
