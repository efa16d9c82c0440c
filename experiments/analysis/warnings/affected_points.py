"""Names the points of a sweep that a warning is about, by as few settings as possible.

A warning may concern only some points. If these are exactly the points of Raft, they are named
"protocol=raft", whatever other settings vary.
"""

from collections.abc import Sequence

import pandas as pd

from actors.notation.formatting import format_value
from experiments.analysis.warnings.templates import Facts
from experiments.schema.peak_roles import as_asked
from experiments.schema.points import CHOSEN, POINT, varying_settings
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


class PointNames:
    """Names subsets of the points in a table of runs."""

    def __init__(self, runs: pd.DataFrame) -> None:
        # `as_asked` hides the values that a peak search has chosen. Keep the client count, because
        # it distinguishes the runs of one search.
        asked = as_asked(runs)
        is_closed = runs["arrival_rate_rps"] == 0
        asked = asked.assign(clients=runs["clients"].where(is_closed, asked["clients"]))
        keys = varying_settings(asked, [key for key in _KEYS if key in asked])
        self._identities = runs[[key for key in _IDENTITY if key in runs]]
        self._settings = asked[keys].reset_index(drop=True)

    def describe(self, warnings: pd.DataFrame) -> str:
        """Return the points of the runs with these warnings, such as "protocol=raft; window=2".

        A name stands for all points that have its settings. The result is "all" if every point is
        affected, and empty if there is only one point.
        """
        if self._settings.columns.empty:
            return ""
        affected = self._settings[self._has_warning(warnings)].drop_duplicates()
        points = self._settings.drop_duplicates()
        if len(affected) == len(points):
            return "all"
        keys = _fewest_keys(affected, points)
        sizes = affected.groupby(keys, sort=False, dropna=False, as_index=False).size()
        listed_groups = sizes.head(NAMES_MAX).to_dict("records")
        names = [_name_point(group, keys) for group in listed_groups]
        if unnamed := sizes["size"].iloc[NAMES_MAX:].sum():
            names.append(f"and {unnamed:,} more")
        return "; ".join(names)

    def _has_warning(self, warnings: pd.DataFrame) -> list[bool]:
        """Return for each run whether one of the warnings is about it."""
        keys = [key for key in self._identities.columns if key in warnings]
        warned = set(warnings[keys].itertuples(index=False, name=None))
        return [run in warned for run in self._identities[keys].itertuples(index=False, name=None)]


def _fewest_keys(affected: pd.DataFrame, points: pd.DataFrame) -> list[str]:
    """Return columns whose values select exactly the affected points from all points.

    Columns are dropped one by one, least informative first, unless that would select more points.
    """
    keys = list(points.columns)
    for key in reversed(points.columns):
        fewer = [other for other in keys if other != key]
        if not fewer:
            break
        selected = points[fewer].merge(affected[fewer].drop_duplicates())
        if len(selected) == len(affected):
            keys = fewer
    return keys


def _name_point(point: Facts, keys: Sequence[str]) -> str:
    values = {key: AUTO if point[key] == CHOSEN else format_value(point[key]) for key in keys}
    return " ".join(f"{key}={value}" for key, value in values.items())
