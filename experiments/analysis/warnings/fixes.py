"""Computes the fix for a warning: new settings whose values follow from the affected runs."""

import math
import shlex
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, NamedTuple

import pandas as pd

from experiments.analysis.last_suite import LastSuite
from experiments.analysis.warnings.templates import Facts
from experiments.schema.bottleneck import OF_SETTINGS, Cause
from experiments.suite import AUTO
from experiments.suite.run_config import KINDS, Value

Change = Mapping[str, Value]
"""New values for some settings, as `--set` takes them."""

_PEAK = "peak"
_BATCH_SIZES = ("batch_bytes_max", "dissemination_batch_bytes_max")


class Fix(NamedTuple):
    """A change to a suite that removes the cause of a caveat."""

    action: str
    """An imperative that also works as a link text, such as "Run longer"."""
    change: Change

    @property
    def options(self) -> str:
        """The options of `paxoscope run` that make the change."""
        return " ".join(
            "--peak" if key == _PEAK else "--set " + shlex.quote(f"{key}={value}")
            for key, value in self.change.items()
        )

    def keeping_axes(self, runs: pd.DataFrame, suite: LastSuite) -> Fix:
        """Return a fix that adds its numbers to the suite's axes, which `--set` would replace."""
        change = dict(self.change)
        for key in change.keys() & suite.axes:
            if not isinstance(change[key], str):
                values = sorted({*runs[key], change[key]})
                change[key] = f"[{', '.join(f'{value:.12g}' for value in values)}]"
        return Fix(self.action, change)

    @property
    def text(self) -> str:
        """The action and its options. There is no full stop, so the line's end can be pasted."""
        return f"{self.action}: {self.options}"


class Target(NamedTuple):
    """The minimum or maximum that a numeric setting needs, as a formula over a table of runs."""

    formula: Callable[[pd.DataFrame], Any]
    is_maximum: bool = False

    def value(self, key: str, needs: Sequence[float]) -> float | None:
        """Return a round, valid value that meets every known need, or None if none is known."""
        known = [need for need in needs if 0 < need < math.inf]
        if not known:
            return None
        value = two_digits(min(known), math.floor) if self.is_maximum else two_digits(max(known))
        lowest, highest = (getattr(KINDS.get(key), end, None) for end in ("ge", "le"))
        value = min(max(value, lowest or 0), highest or math.inf)
        return int(value) if value == int(value) else value


def two_digits(value: float, to_whole: Callable[[float], int] = math.ceil) -> float:
    """Round a positive value to two significant digits and at most one decimal."""
    step = 10.0 ** max(math.floor(math.log10(value)) - 1, -1)
    steps = to_whole(round(value / step, 6))  # Rounding removes the error of binary fractions.
    rounded = round(max(steps, 1) * step, 1)
    return int(rounded) if rounded.is_integer() else rounded


class FixRecipe(NamedTuple):
    """The settings that a rule's fix changes. Each has a fixed value or a `Target`."""

    action: str
    settings: Mapping[str, Value | Target]

    def inputs(self, runs: pd.DataFrame) -> dict[str, Any]:
        """Return the columns that `fix` reads."""
        columns = {key: runs[key] for key in self.settings}
        for key, wanted in self.settings.items():
            if isinstance(wanted, Target):
                columns[f"needed_{key}"] = wanted.formula(runs)
        return columns

    def fix(self, runs: Sequence[Facts]) -> Fix | None:
        """Return the fix for some runs, without the settings that all of them already have."""
        change = {}
        for key, wanted in self.settings.items():
            value = _value_for(runs, key, wanted)
            if value is not None and not all(self.is_met(key, run[key], value) for run in runs):
                change[key] = value
        return Fix(self.action, change) if change else None

    def is_met(self, key: str, actual: Any, value: Value) -> Any:
        """Return whether a setting, or each entry of its column, satisfies the fix's value."""
        wanted = self.settings[key]
        if not isinstance(wanted, Target):
            return actual == value
        return (actual > 0) & (actual <= value) if wanted.is_maximum else actual >= value


def _value_for(runs: Sequence[Facts], key: str, wanted: Value | Target) -> Value | None:
    if isinstance(wanted, Target):
        return wanted.value(key, [run[f"needed_{key}"] for run in runs])
    return wanted


class PeakSearch(NamedTuple):
    """A fix by a peak search, which may choose the client count and each limiting setting."""

    action: str = "Find the peak"
    settings: Sequence[str] = (_PEAK,)
    kept: Collection[str] = ()
    """The settings that the user has varied. The search must leave them alone."""

    def inputs(self, runs: pd.DataFrame) -> dict[str, Any]:
        """Return the columns that `fix` reads."""
        return {key: runs[key] for key in ("limited_by", "tuned")}

    def fix(self, runs: Sequence[Facts]) -> Fix | None:
        """Return the fix for some runs or points, without what a search has already tried."""
        change: dict[str, Value] = {} if all(run["tuned"] for run in runs) else {_PEAK: True}
        for run in runs:
            settled = {*run["tuned"].split(), *self.kept}
            keys = "clients", *_limiting_settings(run["limited_by"])
            change |= {key: AUTO for key in keys if key not in settled}
        return Fix(self.action, change) if change else None


def _limiting_settings(cause: str) -> Sequence[str]:
    if cause == Cause.BATCH_SIZE:
        return _BATCH_SIZES
    return [str(cause)] if cause in OF_SETTINGS else []
