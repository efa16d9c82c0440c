"""The settings of a sweep in brief, to find good baselines without reading their run tables."""

from typing import Self

import msgspec
import pandas as pd

from experiments.analysis import regressions
from experiments.analysis.sweep import Sweep
from experiments.analysis.variation import only_follows
from experiments.schema.points import CHOSEN, POINT
from experiments.schema.validity import is_valid
from experiments.suite import AUTO
from experiments.suite.defaults import default_settings
from experiments.suite.run_config import IMPLIED

_UNSAID = ("suite", "own_files", "tuned", "peak_role")
"""These columns are no settings that a user changes."""


class Outline(msgspec.Struct, frozen=True):
    """The settings of a sweep's valid runs. It is empty if there are none."""

    values: dict[str, list[str]] = {}
    """The distinct values of each setting, as `paxoscope compare` matches them."""
    varied: list[str] = []
    """The settings that tell its points apart."""
    given: list[str] = []
    """The settings whose values follow neither from a default nor from another setting."""
    tuned_within_ms: str = ""
    """The latency bound of `paxoscope tune`, or "inf"."""

    @classmethod
    def of(cls, sweep: Sweep) -> Self:
        """Return the outline of the runs that count."""
        valid = sweep.runs[is_valid(sweep.runs)]
        if valid.empty:
            return cls()
        side = sweep.narrowed(valid)
        runs = regressions.as_matched(side)
        varied = regressions.varying_settings(side, side)
        keys = [key for key in dict.fromkeys([*POINT, *varied]) if key in runs]
        values = {key: sorted(set(map(_text, runs[key].unique()))) for key in keys}
        suite = sweep.context.suite
        unsaid = {*_UNSAID, *(["arrival_rate_rps"] if suite.load and not suite.gives_rates else [])}
        given = [key for key in POINT if key not in unsaid and _is_given(key, runs)]
        values[regressions.P99_LIMIT] = [_text(suite.searched_limit_ms)]
        return cls(values, varied, [*given, regressions.P99_LIMIT], _text(sweep.p99_ms_max))

    def matches(self, other: Outline) -> bool:
        """Return whether two sweeps share a value of each setting that either one varies.

        For full grids, that is `SweepPair.is_comparable`. Cases may still share no combination.
        """
        shared = (self._of(key) & other._of(key) for key in (*self.varied, *other.varied))
        are_alike = self.tuned_within_ms == other.tuned_within_ms
        return bool(self.values and other.values) and are_alike and all(shared)

    def differing(self, other: Outline) -> list[str]:
        """Return the settings that either sweep gives, and in which the two differ."""
        given = {*self.given, *other.given}
        return [key for key in self.values if key in given and self._of(key) != other._of(key)]

    def _of(self, key: str) -> set[str]:
        return set(self.values.get(key, ()))


def _text(value: object) -> str:
    """Return a value as text. A column may hold a whole number as an integer or as a float."""
    return str(value).removesuffix(".0")


def _is_given(key: str, runs: pd.DataFrame) -> bool:
    """Return whether a setting departs from its presets, and from what other settings imply."""
    columns = list(dict.fromkeys([*IMPLIED, key]))
    for row in runs[columns].drop_duplicates().to_dict("records"):
        default = default_settings(*(row[preset] for preset in IMPLIED))[key]
        if row[key] not in (default, CHOSEN, AUTO):
            return not only_follows(runs, key)
    return False
