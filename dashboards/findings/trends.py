"""Decides how a result changes with a setting, while all other settings stay the same."""

from collections import defaultdict
from collections.abc import Sequence
from enum import Enum
from itertools import pairwise
from numbers import Real
from typing import Any, NamedTuple

from dashboards.findings.sweep import Settings
from experiments.results.bounds import Bounded
from experiments.results.estimate import SAME_SHARE, judge

_ZERO_IS_AN_AMOUNT = ("_ms", "_fraction", "_skew", "_request", "_message", "_byte")
"""The endings of settings for which 0 is the least value. For others, it may mean "no limit"."""


class Trend(Enum):
    """How a result changes with a setting."""

    GROWS = "grows with"
    FALLS = "falls with"
    FLAT = "hardly depends on"


class Reading(NamedTuple):
    """A result, and the settings of its combination."""

    settings: Settings
    result: Bounded


def trends(readings: Sequence[Reading], keys: Sequence[str]) -> dict[str, Trend]:
    """Return the trend of each of these settings that has the same one on all of its lines."""
    found = {}
    for key in keys:
        lines = _lines(readings, key)
        if 2 * sum(len(line) > 1 for line in lines) < len(lines):  # Most lines show nothing.
            continue
        is_ordered = _is_ordered(key, [reading.settings[key] for reading in readings])
        of_lines = {_trend(line) for line in lines if len(line) > 1}
        trend = of_lines.pop() if len(of_lines) == 1 else None
        if trend is Trend.FLAT or (trend and is_ordered):
            found[key] = trend
    return found


def is_flat(results: Sequence[Bounded]) -> bool:
    """Return whether results are no bounds, and differ too little to count."""
    values = [result.value for result in results]
    are_exact = all(result.bound == "exact" for result in results)
    return are_exact and max(values) <= (1 + SAME_SHARE) * min(values)


def _lines(readings: Sequence[Reading], key: str) -> list[list[Bounded]]:
    """Return the results that differ in nothing but a setting, in the order of its values."""
    lines: defaultdict[tuple[Any, ...], list[Bounded]] = defaultdict(list)
    for settings, result in sorted(readings, key=lambda reading: reading.settings[key]):
        others = tuple(value for other, value in settings.items() if other != key)
        lines[others].append(result)
    return list(lines.values())


def _is_ordered(key: str, values: Sequence[Any]) -> bool:
    """Return whether a higher value of a setting always means more of the same thing."""
    if not isinstance(values[0], Real):
        return False
    return bool(min(values) > 0 or (min(values) == 0 and key.endswith(_ZERO_IS_AN_AMOUNT)))


def _trend(line: Sequence[Bounded]) -> Trend | None:
    if is_flat(line):
        return Trend.FLAT
    if _rises(line):
        return Trend.GROWS
    return Trend.FALLS if _rises(line[::-1]) else None


def _rises(line: Sequence[Bounded]) -> bool:
    """Return whether the last result is clearly above the first, and no step clearly leads down."""
    if not all(result.value > 0 for result in line):
        return False
    overall = line[-1].over(line[0])
    is_clear = judge(overall.interval) == "ahead" and not overall.may_be_lower
    steps = [after.value / before.value for before, after in pairwise(line)]
    return is_clear and overall.value > 1 and min(steps) > 1 - SAME_SHARE / 2
