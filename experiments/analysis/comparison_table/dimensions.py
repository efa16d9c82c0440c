"""Groups the `swept_settings` into dimensions.

A *dimension* needs one place in a figure, and one column in a table. Settings that only change
together share one.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

import pandas as pd

from experiments.analysis.variation import (
    KEYS,
    LOADS,
    PROTOCOL,
    UMBRELLAS,
    Variation,
    changed_between_folders,
    named_by_variants,
    swept_settings,
)
from experiments.schema.points import FOLDER
from experiments.storage.presentations import protocol_name

_CASES_AS_LINES_MAX = 8
"""Up to this many single-protocol cases are drawn as lines in one panel."""

_SETTINGS_IN_LABEL_MAX = 2
"""A label can list this many further settings in place of their umbrella."""

_ALWAYS_NAMED = "backend"
"""A reader must see what was simulated, whatever a case is called."""


@dataclass
class Dimension:
    """A setting, and the companions that change with it and must be named beside it."""

    key: str
    companions: list[str] = field(default_factory=list)

    @property
    def keys(self) -> list[str]:
        """The setting and its companions."""
        return [self.key, *self.companions]


def find_dimensions(
    table: pd.DataFrame, x: str, chosen: Sequence[str], in_legend: Sequence[str] = ()
) -> dict[str, Dimension]:
    """Return the dimensions that tell all points of a table apart, each under its `key`.

    The protocol, `x` and the `chosen` settings are always included. The protocol's companions go in
    the legend, and include the `in_legend` settings that vary.
    """
    variation = Variation(table)
    dimensions = {key: Dimension(key) for key in (PROTOCOL, x, *chosen) if key}
    requested = set(dimensions)
    spelled_out = [
        key
        for key in UMBRELLAS
        if key in variation.keys
        and key not in (*requested, *in_legend)
        and _is_replaced_by_its_settings(key, table, variation, requested)
    ]
    needed = {*swept_settings(table, (*KEYS, "suite"), spelled_out), _ALWAYS_NAMED, *in_legend}
    needed -= requested | (set(named_by_variants(table)) - {"case"})
    unplaced = [key for key in variation.keys if key in needed]
    dimensions[PROTOCOL].companions += [key for key in unplaced if key in in_legend]

    # Umbrellas first, then by value count: a setting only follows from one with at least as many.
    settings = [key for key in unplaced if key not in UMBRELLAS]
    settings.sort(key=variation.count, reverse=True)
    for key in (*UMBRELLAS, *settings):
        if key not in unplaced or key in in_legend:
            continue
        owners = (each for each in dimensions.values() if _accompanies(key, each.key, x, variation))
        if owner := next(owners, None):
            owner.companions.append(key)
        else:
            dimensions[key] = Dimension(key)
    _name_changed_settings(list(dimensions.values()), table, variation)
    return dimensions


def _name_changed_settings(
    dimensions: Sequence[Dimension], table: pd.DataFrame, variation: Variation
) -> None:
    """Add the few settings that differ between folders to the dimension that names the folder."""
    placed = {key: dimension for dimension in dimensions for key in dimension.keys}
    changed = [key for key in changed_between_folders(table) if key not in placed]
    names = [key for key in (FOLDER, "case") if key in placed and variation.follows(FOLDER, key)]
    if names and len(changed) <= _SETTINGS_IN_LABEL_MAX:
        placed[names[0]].companions += changed


def _is_replaced_by_its_settings(
    umbrella: str, table: pd.DataFrame, variation: Variation, requested: Collection[str]
) -> bool:
    """Return whether the few settings under an umbrella should be shown in its place.

    They should if one of them is `requested`, or if the umbrella only repeats the protocol's name.
    """
    settings = [
        key
        for key in variation.keys
        if key != _ALWAYS_NAMED and variation.stands_for(umbrella, key)
    ]
    further = [key for key in settings if key not in requested]
    if len(further) > _SETTINGS_IN_LABEL_MAX:
        return False
    if not variation.follows(umbrella, PROTOCOL, *settings):
        return False
    if len(further) < len(settings):
        return True
    pairs = set(zip(table[umbrella], table[PROTOCOL], strict=True))
    return all(repeats_protocol(value, protocol) for value, protocol in pairs)


def repeats_protocol(case_name: str, protocol: str) -> bool:
    """Return whether a case name adds nothing to its protocol's name."""
    spellings = protocol, protocol_name(protocol)
    words = {letters(word) for each in spellings for word in (each, *each.split())}
    return letters(case_name) in words or {*map(letters, case_name.split())} <= words


def letters(name: str) -> str:
    """Return the letters and digits of a name in lower case, to compare it with others."""
    return "".join(filter(str.isalnum, name.lower()))


def _accompanies(key: str, owner: str, x: str, variation: Variation) -> bool:
    """Return whether a setting can share another's dimension."""
    if owner == PROTOCOL and key == "case" and PROTOCOL in variation.keys:
        # The user compares these cases, so panels must not separate them.
        are_few = variation.count(key) <= _CASES_AS_LINES_MAX
        each_has_one_protocol = variation.follows(PROTOCOL, key)
        return (are_few and each_has_one_protocol) or variation.follows(key, PROTOCOL)
    if owner == x and x != PROTOCOL:
        # Along the load, nothing else may change. Other axes can name a companion at each tick.
        return x not in LOADS and variation.follows(key, x) and variation.follows(x, key)
    return variation.follows(key, owner)
