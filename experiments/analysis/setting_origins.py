"""Tells the settings that the user asked for from those that Paxoscope chose.

No list of names decides that. A setting is *chosen* if its runs say so (see `as_asked`), or if the
folder's suite never mentions it and it only follows from what the suite has varied.
"""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple, Self

import msgspec
import pandas as pd

from experiments.analysis.variation import (
    KEYS,
    PROTOCOL,
    changed_between_folders,
    rows_of,
    swept_settings,
)
from experiments.schema.peak_roles import as_asked, has_rates
from experiments.schema.points import FOLDER
from experiments.schema.rows import IN_LAST_SUITE
from experiments.schema.wide_tables import values_of
from experiments.suite.defaults import default_settings
from experiments.suite.run_config import IMPLIED

_IDENTITIES = (PROTOCOL, "case", FOLDER, "own_files")
"""Columns that say what was run. No planner chooses them."""

_BOOKKEEPING = ("tuned", "peak_role", "planned", "fitted")
"""Columns that record what was chosen, and are no settings to a reader."""


class SettingOrigins(NamedTuple):
    """The settings that describe the rows of a table, by who has set them."""

    asked: Sequence[str]
    """What the user has varied, after the protocol and any given client count."""
    loads: Sequence[str]
    """Chosen settings without which rows would look alike, such as the rates of `load = "auto"`."""
    chosen: Sequence[str]
    """The other chosen settings that differ between rows, and a chosen client count."""

    @classmethod
    def of(cls, table: pd.DataFrame, suites: Iterable[Mapping[str, Any]]) -> Self:
        """Return the origins in some runs or points, given the stored suites of their folders."""
        given = as_asked(table)
        mentioned = {*_IDENTITIES, *(key for suite in suites for key in _mentioned_in(suite))}
        marked = _marked_as_chosen(table, given)
        between_folders = [
            key for key in changed_between_folders(given) if key in mentioned or key not in marked
        ]
        varied = [*swept_settings(given), *between_folders]
        fixed = ["clients"] if "clients" not in marked else []
        rates = ["arrival_rate_rps"] if has_rates(table) else []
        sure = [key for key in varied if key in mentioned or key in between_folders]
        sure += [PROTOCOL, *fixed, *rates]
        asked = [
            key
            for key in dict.fromkeys([PROTOCOL, *fixed, *varied])
            if key not in (*_BOOKKEEPING, *rates)
            and (key in sure or (key not in marked and _tells_apart(given, key, sure)))
        ]
        others = [key for key in _differing(table) if key not in (*asked, *rates, *_BOOKKEEPING)]
        loads = list(rates)
        for key in others:
            if key in marked and _tells_apart(table, key, [*asked, *loads]):
                loads.append(key)
        chosen = [
            key
            for key in dict.fromkeys(["clients", *others])
            if key not in (*asked, *loads) and (key in marked or key not in mentioned)
        ]
        return cls(asked, loads, chosen)


def chosen_in_run(run: pd.DataFrame, suite: Mapping[str, Any]) -> set[str]:
    """Return the settings that Paxoscope chose for the one run of a table."""
    chosen = _marked_as_chosen(run, as_asked(run))
    if suite and (IN_LAST_SUITE not in run or run[IN_LAST_SUITE].all()):
        defaults, mentioned = default_settings(), {*_IDENTITIES, *_mentioned_in(suite)}
        keys = [key for key in KEYS if key in defaults and key not in mentioned]
        (values,) = rows_of(run, keys)
        chosen |= {key for key, value in zip(keys, values, strict=True) if value != defaults[key]}
    return chosen


class _Settings(msgspec.Struct):
    """The parts of a suite that set settings."""

    base: dict[str, Any] = {}
    axes: dict[str, Any] = {}
    cases: dict[str, dict[str, Any]] = {}


def _mentioned_in(suite: Mapping[str, Any]) -> set[str]:
    """Return the settings that a stored suite sets, directly or through a preset."""
    keys: set[str] = set()
    with suppress(ValueError):  # Other programs may have written it.
        parts = msgspec.convert(suite, _Settings)
        keys = keys.union(parts.base, parts.axes, *parts.cases.values())
    return keys.union(*(each for key in keys & IMPLIED.keys() for each in IMPLIED[key].values()))


def _marked_as_chosen(table: pd.DataFrame, given: pd.DataFrame) -> set[str]:
    """Return the settings that `as_asked` has changed in any row."""
    keys = [key for key in default_settings() if key in table]
    are_changed = (values_of(table, keys) != values_of(given, keys)).any(axis=0)
    return {key for key, is_changed in zip(keys, are_changed, strict=True) if is_changed}


def _differing(table: pd.DataFrame) -> list[str]:
    """Return the settings with several values. Unlike `varying_settings`, planned ones count."""
    keys = [key for key in KEYS if key in table]
    values = values_of(table, keys)
    differ = (values != values[:1]).any(axis=0)
    return [key for key, differs in zip(keys, differ, strict=True) if differs]


def _tells_apart(table: pd.DataFrame, key: str, others: Sequence[str]) -> bool:
    """Return whether a setting differs between some rows that are equal in the `others`."""
    return len(set(rows_of(table, [*others, key]))) > len(set(rows_of(table, others)))
