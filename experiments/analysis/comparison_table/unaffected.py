"""Finds the protocols of a sweep that a varied setting does not affect.

Their flat curves say nothing about the protocols, so a tag names them.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import pandas as pd

from experiments.analysis.comparison_table.dimensions import Dimension
from experiments.analysis.variation import PROTOCOL, UMBRELLAS, Variation
from experiments.schema.peak_roles import as_asked
from experiments.schema.points import varying_settings
from experiments.schema.rows import points_in
from experiments.schema.variants import Variant
from experiments.suite.run_config import KINDS, NAMES, RunConfig, config_of
from experiments.suite.scope import affects, remedy, why_not


class Unaffected(NamedTuple):
    """A varied setting, and the protocols that it does not affect."""

    key: str
    protocols: Sequence[str]
    reason: str
    """A clause that says why, for the first of them."""
    remedy: str
    are_all: bool
    """Whether these are all protocols of the sweep."""


def unaffected(points: pd.DataFrame, dimensions: Sequence[Dimension]) -> Iterator[Unaffected]:
    """Yield each dimension of a sweep that leaves some protocols alone. `points` have variants."""
    by_protocol = dict(list(points.groupby(PROTOCOL, sort=False)))
    for dimension in dimensions:
        keys = dimension.keys
        if dimension.key in UMBRELLAS:
            variation = Variation(as_asked(points))
            keys += [key for key in variation.keys if variation.stands_for(dimension.key, key)]
        settings = [key for key in dict.fromkeys(keys) if key in KINDS and key not in NAMES]
        idle = {
            str(protocol): found
            for protocol, own in by_protocol.items()
            if (found := _idle_setting(own, settings))
        }
        if idle:
            key, config = next(iter(idle.values()))
            name = dimension.key if dimension.key in KINDS and dimension.key != "case" else key
            are_all = len(idle) == len(by_protocol)
            yield Unaffected(name, list(idle), why_not(key, config), remedy(key, config), are_all)


def _idle_setting(points: pd.DataFrame, keys: Sequence[str]) -> tuple[str, RunConfig] | None:
    """Return a setting and a point, if some `keys` vary in these points and none affects them."""
    varied = varying_settings(as_asked(points), keys)
    if not varied:
        return None
    protocol = Variant.named(points[PROTOCOL].iloc[0]).protocol
    configs = [config_of({"seed": 0, **row, PROTOCOL: protocol}) for row in points_in(points)]
    return None if any(affects(key, configs) for key in varied) else (varied[0], configs[0])
