"""Groups the points of a study by the settings that its user varied."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple, Self

import pandas as pd

from dashboards.plots.curves import Curve, split_into_curves
from experiments.results.comparison.variation import SETTINGS, swept_settings
from experiments.results.estimates import variants
from experiments.results.estimates.peaks import as_asked, without_lower_loads
from experiments.results.estimates.points import varying_settings

Settings = Mapping[str, Any]

EACH_POINT = "protocol"
"""The value of `along` for which each curve is a single point, so that the load is a setting."""

_KEYS = ("replicas", *(key for key in SETTINGS if key != "replicas"), "clients")


class Combination(NamedTuple):
    """One value of each varied setting, and the curves that were measured with these values."""

    settings: Settings
    curves: Mapping[str, Curve]
    """By protocol."""


class Sweep(NamedTuple):
    """All combinations of a study, in ascending order."""

    along: str
    """The load that may vary within a curve, or `EACH_POINT`."""
    combinations: Sequence[Combination]
    own_settings: Mapping[str, Settings]
    """The settings in which the protocols differ, by protocol. Cases can give each its own."""

    @classmethod
    def of(cls, points: pd.DataFrame, along: str) -> Self:
        """Group points so that protocols meet in a combination, if their cases allow that."""
        points = variants.with_variants(points)
        own = _own_keys(points)
        # If each case has one protocol, protocols meet only without the name of the case, or even
        # only without the settings that it gives them.
        for ignored in ([], ["case"], ["case", *own]):
            curves = split_into_curves(points, along, *ignored)
            have_met = len({curve.rank for curve in curves}) < len(curves)
            if have_met:
                differing = [key for key in own if key in ignored or key == along]
                combinations = _combinations(curves, [along, *ignored])
                return cls(along, combinations, _values_by_protocol(points, differing))
        return cls(along, _combinations(split_into_curves(points, along), [along]), {})

    @property
    def varied(self) -> list[str]:
        """The settings that differ between the combinations."""
        first, *others = (combination.settings for combination in self.combinations)
        return [key for key in first if any(other[key] != first[key] for other in others)]

    @property
    def protocols(self) -> list[str]:
        """The protocols of all combinations."""
        return sorted({name for combination in self.combinations for name in combination.curves})

    @property
    def curves(self) -> list[Curve]:
        """The curves of all combinations."""
        return [curve for each in self.combinations for curve in each.curves.values()]

    def selection(self, some: Sequence[Settings]) -> tuple[list[str], list[tuple[Any, ...]]]:
        """Return as few settings as select some combinations from all, and their values there."""

        def values(settings: Settings, keys: Sequence[str]) -> tuple[Any, ...]:
            return tuple(settings[key] for key in keys)

        keys = self.varied
        for key in reversed(self.varied):
            fewer = [other for other in keys if other != key]
            wanted = {values(settings, fewer) for settings in some}
            selected = sum(values(each.settings, fewer) in wanted for each in self.combinations)
            if fewer and selected == len(some):
                keys = fewer
        return keys, sorted({values(settings, keys) for settings in some})

    def with_value(self, measure: str) -> Self:
        """Return the sweep of the curves that have a value of a measure."""
        combinations = []
        for settings, curves in self.combinations:
            known = {name: c for name, c in curves.items() if c.rows[measure].notna().any()}
            if known:
                combinations.append(Combination(settings, known))
        return self.only(combinations)

    def only(self, combinations: Sequence[Combination]) -> Self:
        """Return the sweep of some combinations, whose settings still tell them from the rest."""
        return self._replace(combinations=combinations)


def load_setting(points: pd.DataFrame) -> str:
    """Return the setting that sets the load of all points."""
    is_open_loop = (points["arrival_rate_rps"] > 0).all()
    return "arrival_rate_rps" if is_open_loop else "clients"


def _own_keys(points: pd.DataFrame) -> list[str]:
    """Return the settings that follow from the protocol, if each case has a single protocol."""
    if (points.groupby("case")["protocol"].nunique() > 1).any():
        return []
    asked = as_asked(without_lower_loads(points))
    keys = [
        key for key in varying_settings(asked, _KEYS) if key not in (*variants.SETTINGS, "case")
    ]
    values_per_protocol = asked.groupby("protocol")[keys].nunique().max()
    return [key for key in keys if values_per_protocol[key] == 1]


def _values_by_protocol(points: pd.DataFrame, keys: Sequence[str]) -> dict[str, Settings]:
    if not keys:
        return {}
    asked = as_asked(points).drop_duplicates("protocol").set_index("protocol")
    shown = swept_settings(asked, keys)
    return {str(name): dict(row) for name, row in asked[shown].astype(object).iterrows()}


def _combinations(curves: Sequence[Curve], ignored: Sequence[str]) -> list[Combination]:
    """Return the combinations of curves, with the settings that are needed to tell them apart."""
    ranks = [curve.rank for curve in curves]
    asked = as_asked(pd.DataFrame([curve.records[-1] for curve in curves]))
    left_out = {*ignored, *variants.SETTINGS}
    varying = varying_settings(asked, [key for key in _KEYS if key not in left_out])
    values_per_rank = asked[varying].groupby(ranks).nunique().max()
    keys = swept_settings(asked, [key for key in varying if values_per_rank[key] == 1])
    settings = dict(zip(ranks, asked[keys].to_numpy(object).tolist(), strict=True))
    by_rank: defaultdict[int, dict[str, Curve]] = defaultdict(dict)
    for curve in curves:
        by_rank[curve.rank][curve.protocol] = curve
    return [
        Combination(dict(zip(keys, settings[rank], strict=True)), by_rank[rank])
        for rank in sorted(by_rank)
    ]
