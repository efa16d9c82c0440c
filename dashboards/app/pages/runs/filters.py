"""Translates between the filters of the page "Runs" and `View.where`.

The control "Filter" has a text such as "replicas=5" for each value that it lets pass. The table's
filters and ticks can select any points, and `narrowest` expresses them by settings where it can.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from experiments.analysis import KEYS, swept_settings
from experiments.schema import CHOSEN, as_asked, varying_settings, with_variants
from experiments.suite import AUTO
from experiments.text import setting_phrase

Where = dict[str, list[Any]]


class SweptValues:
    """The settings that vary among some points, and the value of each point as `where` takes it."""

    def __init__(self, points: pd.DataFrame, chosen: Collection[str] = ()) -> None:
        """Leave out the settings that Paxoscope has `chosen`."""
        asked = as_asked(with_variants(points))
        # With several folders, the case names the folder.
        varying = varying_settings(asked, [key for key in KEYS if key not in ("folder", *chosen)])
        keys = dict.fromkeys([*swept_settings(asked, varying), *varying])
        self._services = set(points["service"])
        self._count = len(points)
        self._columns = {key: np.array([*map(_spelled, asked[key])], object) for key in keys}

    @property
    def settings(self) -> list[str]:
        """Swept settings first, then derived ones."""
        return list(self._columns)

    def values(self, key: str, among: NDArray[np.bool_] | None = None) -> list[Any]:
        """Return a setting's distinct values in order, by default over all points."""
        column = self._columns[key] if among is None else self._columns[key][among]
        return sorted(set(column), key=lambda value: (isinstance(value, str), value))

    def options(self, key: str, among: NDArray[np.bool_] | None = None) -> dict[str, str]:
        """Return the labels of `values`, keyed by `filter_text`."""
        return {
            filter_text(key, value): setting_phrase(key, value, self._services)
            for value in self.values(key, among)
        }

    def where(self, texts: Iterable[str]) -> Where:
        """Parse the texts of the control "Filter", ignoring unknown ones."""
        wanted = set(texts)
        passing = {
            key: [value for value in self.values(key) if filter_text(key, value) in wanted]
            for key in self._columns
        }
        return {key: values for key, values in passing.items() if values}

    def passes(self, where: Mapping[str, Sequence[Any]]) -> NDArray[np.bool_]:
        """Return whether each point matches `where`."""
        passing = np.ones(self._count, bool)
        for key, values in where.items():
            passing &= np.array([value in values for value in self._columns[key]], bool)
        return passing

    def narrowest(self, is_selected: NDArray[np.bool_], first: Iterable[str]) -> Where:
        """Return a `where` that lets the selected points pass, and as few others as possible.

        It has the settings in `first`, then only settings that exclude more points.
        """
        where = {key: self.values(key, is_selected) for key in first}
        for key in self._columns:
            narrower = where | {key: self.values(key, is_selected)}
            if self.passes(narrower).sum() < self.passes(where).sum():
                where = narrower
        return where


def filter_text(key: str, value: object) -> str:
    """Return the text for one value of a setting in the control "Filter", and in links."""
    return f"{key}={_spelled(value)}"


def _spelled(value: Any) -> Any:
    if value == CHOSEN:
        return AUTO
    is_whole = not isinstance(value, str) and float(value).is_integer()
    return int(value) if is_whole else value
