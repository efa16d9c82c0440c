"""Sorts protocols, cases and other text values in the order in which a suite lists them.

Runs are shuffled, so their rows do not have that order.
"""

import math
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Self

import pandas as pd

from experiments.schema.points import CHOSEN

SortKey = Callable[[Any], tuple[Any, ...]]


@dataclass(frozen=True)
class SuiteOrder:
    """The order of each setting's text values. Texts that it does not list come last."""

    entries: tuple[tuple[str, str], ...] = ()
    """Distinct pairs of a setting and one of its values."""

    @classmethod
    def of(cls, values: Mapping[str, Iterable[Any]]) -> Self:
        """Return the order of the texts among each setting's values."""
        texts = ((key, value) for key in values for value in values[key] if isinstance(value, str))
        return cls(tuple(dict.fromkeys(texts)))

    @classmethod
    def joined(cls, orders: Iterable[SuiteOrder]) -> Self:
        """Return several orders, one after the other."""
        return cls(tuple(dict.fromkeys(entry for order in orders for entry in order.entries)))

    def sort_key(self, key: str) -> SortKey:
        """Return a sort key for the values of a setting."""
        listed = self._positions(key)
        return lambda value: (listed.get(value, len(listed)), _naturally(value))

    def sort(self, table: pd.DataFrame, keys: Sequence[str]) -> pd.DataFrame:
        """Return a table sorted by some columns."""

        def ranks(column: pd.Series[Any]) -> pd.Series[Any]:
            listed = self._positions(str(column.name))
            if not listed or not pd.api.types.is_string_dtype(column):
                return column
            texts = sorted(set(column), key=lambda text: (listed.get(text, len(listed)), text))
            return column.map({text: rank for rank, text in enumerate(texts)})

        return table.sort_values(list(keys), key=ranks)

    def _positions(self, key: str) -> dict[str, int]:
        texts = (text for setting, text in self.entries if setting == key)
        return {text: position for position, text in enumerate(texts)}


def _naturally(value: Any) -> tuple[Any, ...]:
    """Return a sort key by which "5 ms" comes before "10 ms", and a peak after all other loads."""
    if isinstance(value, str):
        parts = re.split(r"(\d+(?:\.\d+)?)", re.sub(r"(?<=\d),(?=\d{3})", "", value))
        return [float(part) if index % 2 else part for index, part in enumerate(parts)], value
    return (math.inf if value == CHOSEN else value,)
