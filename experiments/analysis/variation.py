"""Says what a sweep has varied. Tables, figures and `compare` all ask `swept_settings`.

Many columns of a table can vary although the user has varied few things. An *umbrella* is a column
that sets several others: the case, the folder, or a preset such as the profile. Each protocol may
have its own values under it.
"""

from collections.abc import Collection, Iterable, Sequence
from typing import Any

import numpy as np
import pandas as pd

from experiments.schema import variants
from experiments.schema.peak_roles import as_asked, has_rates
from experiments.schema.points import (
    CHOSEN,
    FOLDER,
    POINT,
    has_derived_default,
    has_symmetric_links,
    is_default,
    masked_columns,
    rows_naming,
    varying_settings,
    without_fits,
    without_plans,
)
from experiments.schema.wide_tables import values_of
from experiments.storage.store import CONFIGURATION_COLUMNS
from experiments.suite import SHOWN_CHOICES
from experiments.suite.derived import DERIVED
from experiments.suite.links import DOWNLINK
from experiments.suite.run_config import IMPLIED, NAMES, WINDOWS

PROTOCOL = "protocol"

SETTINGS = ("replicas", *(key for key in CONFIGURATION_COLUMNS if key in POINT))
"""Settings that can distinguish the curves of one protocol. `clients` can, too."""

KEYS = (PROTOCOL, "clients", *SETTINGS, FOLDER)
"""Columns that can distinguish two points: the whole configuration, and the folder."""

LOADS = ("clients", "arrival_rate_rps")
"""The settings that define the load."""

UMBRELLAS = (*NAMES, FOLDER)

_SET_BY_PRESET = {
    preset: {key for settings in choices.values() for key in settings}
    for preset, choices in IMPLIED.items()
}

_OFF_AT_ZERO = (
    "arrival_rate_rps",
    "egress_mbit_s",
    "ingress_mbit_s",
    "disk_mb_s",
    "hot_host_fraction",
)
"""Settings for which 0 means off, rather than the smallest amount."""


def swept_settings(
    table: pd.DataFrame, keys: Iterable[str] = KEYS, spelled_out: Collection[str] = ()
) -> list[str]:
    """Return the `keys` that the user has varied in some runs or points.

    A setting is left out if a varied umbrella stands for it, unless the umbrella is `spelled_out`.
    Of the settings that a peak search has chosen, only the clients and `SHOWN_CHOICES` count. To
    leave these out too, pass the table `as_asked`.
    """
    variation = Variation(table, keys)
    swept = [key for key in variation.keys if key not in spelled_out]
    if "tuned" in table and table["tuned"].any():
        needed = {"clients", *SHOWN_CHOICES, *varying_settings(as_asked(table), swept)}
        swept = [key for key in swept if key in needed]
    for umbrella in UMBRELLAS:
        if umbrella in swept:
            swept = [key for key in swept if not variation.stands_for(umbrella, key)]
    return swept


def changed_between_folders(table: pd.DataFrame) -> list[str]:
    """Return the settings that are fixed within each folder, but differ between folders."""
    if FOLDER not in table or table[FOLDER].nunique() < 2:
        return []
    variation = Variation(table, KEYS)
    settings = [key for key in variation.keys if key not in (FOLDER, PROTOCOL, "case")]
    if "tuned" in settings and table["tuned"].all():  # The tuned settings themselves say more.
        settings.remove("tuned")
    return without_implied(table, [key for key in settings if variation.follows(key, FOLDER)])


def without_implied(table: pd.DataFrame, keys: Sequence[str]) -> list[str]:
    """Return the `keys` without the settings whose values a preset among them explains."""

    def is_implied(key: str, preset: str) -> bool:
        return key in _SET_BY_PRESET[preset] and all(
            is_default(value, key, IMPLIED[preset].get(name, {}))
            for name, value in set(rows_of(table, [preset, key]))
        )

    presets = [key for key in keys if key in IMPLIED]
    return [key for key in keys if not any(is_implied(key, preset) for preset in presets)]


class Variation:
    """Tells which columns of a table differ between its rows, and which follow from others."""

    def __init__(self, table: pd.DataFrame, keys: Iterable[str] = (*KEYS, "suite")) -> None:
        wanted, table = [key for key in dict.fromkeys(keys) if key in table], without_fits(table)
        differing = varying_settings(table, dict.fromkeys([*wanted, PROTOCOL]))
        columns = dict(zip(differing, values_of(table, differing).T, strict=True))
        if any(key in WINDOWS for key in differing):
            columns |= masked_columns(table, rows_naming(table, "planned"))
        self._length = len(table)
        self._codes = {key: pd.factorize(columns[key])[0] for key in differing}
        if "suite" in self._codes and self.follows("suite", *(set(self._codes) - {"suite"})):
            del self._codes["suite"]
        if "client_actors" in self._codes:
            # Too few clients leave regions empty. That changes the latency, so it has to be shown.
            table = table.assign(clients=CHOSEN)
        self.keys = [key for key in wanted if key in self._codes and not only_follows(table, key)]
        """The columns that differ, except those that only follow their derived default."""

    def count(self, *keys: str) -> int:
        """Return how many combinations of values these settings have."""
        combined: Any = np.zeros(self._length, np.int64)
        for key in keys:
            if key in self._codes:
                combined = pd.factorize(combined * (self._length + 1) + self._codes[key])[0]
        return int(combined.max(initial=0)) + 1

    def follows(self, key: str, *others: str) -> bool:
        """Return whether rows that are equal in the other settings are also equal in `key`."""
        return self.count(*others, key) == self.count(*others)

    def stands_for(self, umbrella: str, key: str) -> bool:
        """Return whether an umbrella determines another setting, per protocol and folder."""
        if key in (umbrella, PROTOCOL):
            return False
        within = () if key == FOLDER else (FOLDER,)
        if umbrella in _SET_BY_PRESET:
            return key in _SET_BY_PRESET[umbrella] and self.follows(key, umbrella, *within)
        return self.follows(key, umbrella, PROTOCOL, *within)


def only_follows(table: pd.DataFrame, key: str) -> bool:
    """Return whether a setting has, in every row, the value that the other settings imply."""
    if key == "execution_threads":
        return executes_on_all_cores(table)
    if key == DOWNLINK:
        return has_symmetric_links(table)
    return key in DERIVED and bool(has_derived_default(table, key).all())


def executes_on_all_cores(table: pd.DataFrame) -> bool:
    """Return whether all rows have a thread for each core. A tag says that."""
    threads = table["execution_threads"]
    return "modelled_cores" in table and bool((threads == table["modelled_cores"]).all())


def usual_load(points: pd.DataFrame) -> str:
    """Return the load setting that varies: the offered rate, or else the clients."""
    rates = points["arrival_rate_rps"]
    is_fixed_rate = rates.all() and not varying_settings(points, ["clients"])
    is_rate = rates[rates > 0].nunique() > 1 or is_fixed_rate or has_rates(points)
    return "arrival_rate_rps" if is_rate else "clients"


def is_quantity(key: str, value: object) -> bool:
    """Return whether a value has a place on a scale, unlike a name, or a 0 for "unlimited"."""
    if isinstance(value, str | bool) or value == CHOSEN:
        return False
    return bool(value) or key not in _OFF_AT_ZERO


def named_by_variants(table: pd.DataFrame) -> Sequence[str]:
    """Return the settings that need no label, because the column `protocol` names the variant."""
    if not variants.has_groups(table):
        return ()
    implied = list(variants.SETTINGS)

    pair_count = len(set(rows_of(table, ["case", PROTOCOL])))
    is_one_case_per_variant = pair_count == table["case"].nunique() == table[PROTOCOL].nunique()
    if is_one_case_per_variant:
        implied.append("case")

    # `group_leaders` matters only with several groups and a fault. If it differs only between the
    # rows where it matters and the others, its label would repeat the labels of these two settings.
    rows = rows_of(table, ["groups", "faults", "group_leaders"])
    pairs = {(groups != 1 and bool(faults), leaders) for groups, faults, leaders in rows}
    if len(pairs) == len({matters for matters, _ in pairs}):
        implied.append("group_leaders")
    return implied


def rows_of(table: pd.DataFrame, keys: Sequence[str]) -> list[tuple[Any, ...]]:
    """Return a tuple for each row, with its values in the columns `keys`."""
    return [tuple(row) for row in values_of(table, keys).tolist()]


def matching(
    table: pd.DataFrame, others: pd.DataFrame, keys: Sequence[str] = POINT
) -> pd.DataFrame:
    """Return the runs or points of a table that match one of `others` in the settings `keys`."""
    wanted = set(rows_of(without_plans(others), keys))
    is_wanted = np.array([values in wanted for values in rows_of(without_plans(table), keys)], bool)
    return table[is_wanted]
