"""Names the points of a sweep that a warning is about, by as few settings as possible.

A warning may concern only some points. If these are exactly the points of Raft, they are named
"protocol=raft", whatever other settings vary.
"""

from collections import Counter
from collections.abc import Collection, Sequence
from itertools import compress
from typing import Any

import numpy as np
import pandas as pd

from actors.notation.formatting import format_value
from experiments.analysis.variation import rows_of
from experiments.schema.peak_roles import as_asked
from experiments.schema.points import CHOSEN, POINT, varying_settings
from experiments.schema.wide_tables import with_columns
from experiments.suite import AUTO
from experiments.suite.run_config import NAMES

NAMES_MAX = 4
"""How many names a warning lists. It only counts the remaining points."""

_IDENTITY = ("folder", "suite", "run_id")
"""The columns that identify a run. A table may lack some."""

_FIRST_KEYS = ("folder", "suite", *NAMES, "protocol", "replicas")
_SEARCH_KEYS = ("tuned", "peak_role")
_KEYS = (
    *_FIRST_KEYS,
    *(key for key in POINT if key not in (*_FIRST_KEYS, *_SEARCH_KEYS, "clients")),
    "clients",
    *_SEARCH_KEYS,
)
"""The columns that can name a point, the most informative first."""

_Values = tuple[Any, ...]


class PointNames:
    """Names subsets of the points in a table of runs."""

    def __init__(self, runs: pd.DataFrame) -> None:
        # `as_asked` hides the values that a peak search has chosen. Keep the client count, because
        # it distinguishes the runs of one search.
        asked = as_asked(runs)
        is_closed = runs["arrival_rate_rps"] == 0
        clients = np.where(is_closed, runs["clients"], asked["clients"])
        asked = with_columns(asked, {"clients": clients})
        self._keys = varying_settings(asked, [key for key in _KEYS if key in asked])
        self._identities = runs[[key for key in _IDENTITY if key in runs]]
        self._settings = rows_of(asked, self._keys)

    def describe(self, warnings: pd.DataFrame) -> str:
        """Return the points of the runs with these warnings, such as "protocol=raft; window=2".

        A name stands for all points that have its settings. The result is "all" if every point is
        affected, and empty if there is only one point.
        """
        if not self._keys:
            return ""
        affected = dict.fromkeys(compress(self._settings, self._has_warning(warnings)))
        points = set(self._settings)
        if len(affected) == len(points):
            return "all"
        positions = _fewest_positions(affected, points, len(self._keys))
        keys = [self._keys[position] for position in positions]
        sizes = Counter(_at(positions, point) for point in affected)
        names = [_name_point(keys, values) for values in list(sizes)[:NAMES_MAX]]
        if unnamed := sum(list(sizes.values())[NAMES_MAX:]):
            names.append(f"and {unnamed:,} more")
        return "; ".join(names)

    def _has_warning(self, warnings: pd.DataFrame) -> list[bool]:
        """Return for each run whether one of the warnings is about it."""
        keys = [key for key in self._identities.columns if key in warnings]
        warned = set(warnings[keys].itertuples(index=False, name=None))
        return [run in warned for run in self._identities[keys].itertuples(index=False, name=None)]


def _fewest_positions(
    affected: Collection[_Values], points: Collection[_Values], key_count: int
) -> list[int]:
    """Return the positions of settings whose values select exactly the affected points.

    Settings are dropped one by one, least informative first, unless that would select more points.
    """
    positions = list(range(key_count))
    for position in reversed(range(key_count)):
        fewer = [other for other in positions if other != position]
        selecting = {_at(fewer, point) for point in affected}
        if fewer and sum(_at(fewer, point) in selecting for point in points) == len(affected):
            positions = fewer
    return positions


def _at(positions: Sequence[int], point: _Values) -> _Values:
    return tuple(point[position] for position in positions)


def _name_point(keys: Sequence[str], values: _Values) -> str:
    texts = (AUTO if value == CHOSEN else format_value(value) for value in values)
    return " ".join(f"{key}={text}" for key, text in zip(keys, texts, strict=True))
