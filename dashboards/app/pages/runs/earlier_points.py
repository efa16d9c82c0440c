"""Finds the overrides with which a folder's last suite repeats points of an earlier one.

A folder stores only its last suite. So an earlier point is described by how it differs from the
last suite's points.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import pandas as pd

from experiments.analysis import KEYS, rows_of
from experiments.schema import CHOSEN, as_asked
from experiments.schema.peak_roles import RATE
from experiments.suite import AUTO
from experiments.suite.run_config import KINDS

Overrides = dict[str, list[Any]]

_RATE = "arrival_rate_rps"
_RECORDS = ("own_files", "tuned", "peak_role", "planned", "fitted")
"""Columns that record how a run came about. No command sets them."""
_SETTINGS = [key for key in dict.fromkeys(KEYS) if key in KINDS and key not in _RECORDS]

_Design = tuple[tuple[str, Any], ...]
"""A point's asked settings, and how its load is found. With `load = "auto"`, it has no rate."""


def overrides_of(
    selected: pd.DataFrame, earlier: pd.DataFrame, last: pd.DataFrame
) -> list[Overrides]:
    """Return the overrides of each command for a selection among the `earlier` points."""
    measured = _rates_by_design(earlier, earlier)
    of_last = [dict(design) for design in _rates_by_design(last, last)]
    commands = []
    for design, rates in _rates_by_design(selected, earlier).items():
        overrides = _differences(dict(design), of_last)
        if rates and rates != measured[design]:  # Otherwise, the search finds them again.
            overrides |= {_RATE: sorted(rates), "load": [AUTO]}
        commands.append(overrides)
    for key in dict.fromkeys(key for each in commands for key in each if key in _SETTINGS):
        commands = _merged(commands, key)
    return commands


def _rates_by_design(points: pd.DataFrame, suite: pd.DataFrame) -> dict[_Design, set[float]]:
    """Return the rates of `load = "auto"` among `points`, which are some of a `suite`'s."""
    curves = [_settings(each) for each in _asked(suite[suite["peak_role"] == RATE])]
    rates: dict[_Design, set[float]] = defaultdict(set)
    for point, role in zip(_asked(points), points["peak_role"], strict=True):
        if role and _settings(point) in curves:
            design = _settings(point) | {"peak": False, "load": AUTO}
        else:
            design = point | {"peak": bool(role), "load": ""}
        rates[tuple(design.items())] |= {point[_RATE]} if role == RATE else set()
    return rates


def _asked(points: pd.DataFrame) -> Iterable[dict[str, Any]]:
    """Yield the settings of each point, with `AUTO` for those that Paxoscope chose."""
    for values, tuned in zip(rows_of(as_asked(points), _SETTINGS), points["tuned"], strict=True):
        yield {
            key: AUTO if value == CHOSEN or key in tuned.split() else value
            for key, value in zip(_SETTINGS, values, strict=True)
        }


def _settings(point: Mapping[str, Any]) -> dict[str, Any]:
    """Return a point's settings without its load."""
    return {**point, "clients": AUTO, _RATE: AUTO}


def _differences(design: Mapping[str, Any], last: Sequence[Mapping[str, Any]]) -> Overrides:
    """Return what turns the `last` designs into one. A case that is gone becomes the first case."""
    cases = list(dict.fromkeys(each["case"] for each in last))
    case = design["case"] if design["case"] in cases else cases[0]
    of_case = [each for each in last if each["case"] == case]
    differing = {
        key: [value]
        for key, value in design.items()
        if key != "case" and any(each[key] != value for each in of_case)
    }
    return differing | ({"case": [case]} if len(cases) > 1 else {})


def _merged(commands: Iterable[Overrides], key: str) -> list[Overrides]:
    """Join the commands that differ only in their values for `key`, which adds no point."""
    by_rest: dict[str, Overrides] = {}
    for each in commands:
        is_joinable = key in each and AUTO not in each[key]
        rest = repr({**each, key: None} if is_joinable else each)
        joined = by_rest.setdefault(rest, dict(each))
        if is_joinable:
            joined[key] = list(dict.fromkeys([*joined[key], *each[key]]))
    return list(by_rest.values())
