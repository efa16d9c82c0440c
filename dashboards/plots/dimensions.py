"""Finds what a sweep has varied: its dimensions.

Many columns of a table can vary although the user has varied few things. An *umbrella* is a column
that sets several others: the case, the folder, or a preset such as the profile. Each protocol may
have its own values under it. A *dimension* is one thing that the user has varied, and needs one
place in a figure.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np
import pandas as pd

from dashboards.plots.curves import KEYS, LOADS, named_by_variants
from dashboards.style import theme
from experiments.results.estimates.points import varying_settings
from experiments.suite.run_config import IMPLIED, NAMES

PROTOCOL = "protocol"

_CASES_AS_LINES_MAX = 8
"""Up to this many cases that each have one protocol are lines of the same panel."""

_SETTINGS_IN_LABEL_MAX = 2
"""A label can list this many further settings in place of their umbrella."""

_UMBRELLAS = (*NAMES, "folder")

_SET_BY_PRESET = {
    preset: {key for settings in choices.values() for key in settings}
    for preset, choices in IMPLIED.items()
}


@dataclass
class Dimension:
    """A setting, and the others that change with it and must be named beside it."""

    key: str
    companions: list[str] = field(default_factory=list)

    @property
    def keys(self) -> list[str]:
        """The setting and its companions."""
        return [self.key, *self.companions]


class Variation:
    """Tells which settings of a table vary, and which follow from others."""

    def __init__(self, table: pd.DataFrame) -> None:
        keys = [key for key in (*KEYS, "suite") if key in table]
        self._length = len(table)
        self._codes = {key: pd.factorize(table[key])[0] for key in varying_settings(table, keys)}
        if "suite" in self._codes and self.follows("suite", *(set(self._codes) - {"suite"})):
            del self._codes["suite"]
        self.keys = list(self._codes)
        """The settings that vary."""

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


def find_dimensions(
    table: pd.DataFrame, x: str, chosen: Sequence[str], in_legend: Sequence[str] = ()
) -> dict[str, Dimension]:
    """Return the dimensions that tell all points of a table apart, each under its `key`.

    The protocol, `x` and the `chosen` settings are always among them. The companions of the
    protocol belong into the legend, and include those of `in_legend` that vary.
    """
    variation = Variation(table)
    dimensions = {key: Dimension(key) for key in (PROTOCOL, x, *chosen) if key}
    in_variant_names = set(named_by_variants(table)) - {"case"}
    unplaced = [key for key in variation.keys if key not in {*dimensions, *in_variant_names}]
    dimensions[PROTOCOL].companions += [key for key in unplaced if key in in_legend]
    outside_legend = [key for key in unplaced if key not in in_legend]
    for key in _keys_to_place(outside_legend, table, variation, requested=set(dimensions)):
        placed = [each for dimension in dimensions.values() for each in dimension.keys]
        if any(_stands_for(umbrella, key, variation) for umbrella in placed):
            continue
        owners = (each for each in dimensions.values() if _accompanies(key, each.key, x, variation))
        if owner := next(owners, None):
            owner.companions.append(key)
        else:
            dimensions[key] = Dimension(key)
    return dimensions


def _keys_to_place(
    keys: Collection[str], table: pd.DataFrame, variation: Variation, requested: Collection[str]
) -> list[str]:
    """Return those of `keys` that may need a place, each before all that can follow from it."""
    umbrellas = [
        key
        for key in _UMBRELLAS
        if key in keys and not _is_replaced_by_its_settings(key, table, variation, requested)
    ]
    settings = [key for key in keys if key not in _UMBRELLAS]
    # A setting can only follow from one with at least as many values.
    return [*umbrellas, *sorted(settings, key=variation.count, reverse=True)]


def _stands_for(umbrella: str, key: str, variation: Variation) -> bool:
    """Return whether `umbrella` is one, and determines the setting `key` for each protocol."""
    if key == "backend":  # A reader must see what was simulated, whatever a case is called.
        return False
    if umbrella in _SET_BY_PRESET:
        return key in _SET_BY_PRESET[umbrella] and variation.follows(key, umbrella)
    may_set_anything = umbrella in ("case", "folder") and umbrella in variation.keys
    return may_set_anything and variation.follows(key, umbrella, PROTOCOL)


def _is_replaced_by_its_settings(
    umbrella: str, table: pd.DataFrame, variation: Variation, requested: Collection[str]
) -> bool:
    """Return whether a figure should show the few settings under an umbrella in its place.

    It should if one of them is `requested`, or if the umbrella only repeats the protocol's name.
    """
    settings = [
        key for key in variation.keys if key != umbrella and _stands_for(umbrella, key, variation)
    ]
    further = [key for key in settings if key not in requested]
    if len(further) > _SETTINGS_IN_LABEL_MAX or not variation.follows(umbrella, *settings):
        return False
    if any(key in requested and key != PROTOCOL for key in settings):
        return True
    pairs = set(zip(table[umbrella], table[PROTOCOL], strict=True))
    return all(repeats_protocol(value, protocol) for value, protocol in pairs)


def repeats_protocol(case_name: str, protocol: str) -> bool:
    """Return whether the name of a case says nothing that the name of its protocol does not."""
    spellings = protocol, theme.protocol_name(protocol), theme.short_name(protocol)
    words = {letters(word) for each in spellings for word in (each, *each.split())}
    return letters(case_name) in words or {*map(letters, case_name.split())} <= words


def letters(name: str) -> str:
    """Return the letters and digits of a name in lower case, to compare it with others."""
    return "".join(filter(str.isalnum, name.lower()))


def _accompanies(key: str, owner: str, x: str, variation: Variation) -> bool:
    """Return whether a setting can share the place of another."""
    if owner == PROTOCOL and key == "case" and PROTOCOL in variation.keys:
        # Such cases are what the user compares, so panels must not separate them.
        are_few = variation.count(key) <= _CASES_AS_LINES_MAX
        each_has_one_protocol = variation.follows(PROTOCOL, key)
        return (are_few and each_has_one_protocol) or variation.follows(key, PROTOCOL)
    if owner == x and x != PROTOCOL:
        # Along the load, nothing else may change. Other axes can name a companion at each tick.
        return x not in LOADS and variation.follows(key, x) and variation.follows(x, key)
    return variation.follows(key, owner)
