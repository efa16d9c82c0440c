"""Decides how a result changes with a setting, while all other settings stay the same."""

from collections import defaultdict
from collections.abc import Sequence
from enum import Enum
from itertools import pairwise
from numbers import Real
from typing import Any, NamedTuple

from dashboards.findings.sweep import Settings, Sweep
from experiments.results.estimates.bounds import Bounded
from experiments.results.estimates.estimate import SAME_SHARE, judge

_ZERO_IS_AN_AMOUNT = ("_ms", "_fraction", "_skew", "_request", "_message", "_byte")
"""The endings of settings for which 0 is the least value. For others, it may mean "no limit"."""


class Trend(Enum):
    """How a result changes with a setting."""

    GROWS = "grows"
    FALLS = "falls"


class Reading(NamedTuple):
    """A result, and the settings of its combination."""

    settings: Settings
    result: Bounded


def trends(readings: Sequence[Reading], sweep: Sweep) -> dict[str, Trend]:
    """Return the trend of each varied setting that shows it in every step of every line.

    There is none if a combination has no reading, as the result may differ just there.
    """
    if len(readings) < len(sweep.combinations):
        return {}
    found = {}
    for key in sweep.varied:
        if not _is_ordered(key, [reading.settings[key] for reading in readings]):
            continue
        lines = _lines(readings, key)
        if all(map(_rises, lines)):
            found[key] = Trend.GROWS
        elif all(_rises(line[::-1]) for line in lines):
            found[key] = Trend.FALLS
    return found


def is_flat(results: Sequence[Bounded]) -> bool:
    """Return whether results are no bounds, and differ too little to count."""
    values = [result.value for result in results]
    return all(result.bound == "exact" for result in results) and are_close(values)


def are_close(values: Sequence[float]) -> bool:
    """Return whether numbers differ too little to be ranked."""
    return max(values) <= (1 + SAME_SHARE) * min(values)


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


def _rises(line: Sequence[Bounded]) -> bool:
    """Return whether there are several results, and each is clearly above the one before."""
    if len(line) < 2 or not all(result.value > 0 for result in line):
        return False
    steps = [later.over(earlier) for earlier, later in pairwise(line)]
    return all(
        step.value > 1 and judge(step.interval) == "ahead" and not step.may_be_lower
        for step in steps
    )
