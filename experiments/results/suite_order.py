"""Sorts the cases and the other texts of a table in the order in which its suite lists them.

Runs are shuffled, so their rows do not have that order. A table carries it in `DataFrame.attrs`,
which pandas passes on to selections of the table. Texts that are not listed there come last.
"""

from collections.abc import Mapping, Sequence
from typing import Any

import msgspec
import pandas as pd

_ORDER = "suite_order"


class _Listed(msgspec.Struct):
    """The parts of a suite that list values."""

    cases: dict[str, Any] = {}
    axes: dict[str, list[Any]] = {}


def remember(table: pd.DataFrame, suite: Mapping[str, Any]) -> None:
    """Give a table the order of a stored suite. Raise ValueError if that is malformed.

    Protocols keep their usual order, which is the same in all figures.
    """
    listed = msgspec.convert(suite, _Listed)
    values = {**listed.axes, "case": list(listed.cases), "protocol": []}
    order = [f"{key}={text}" for key in values for text in values[key] if isinstance(text, str)]
    if order:
        table.attrs[_ORDER] = tuple(order)


def concatenated(tables: Sequence[pd.DataFrame]) -> pd.DataFrame:
    """Return the rows of several tables, with the orders of their suites one after the other."""
    whole = pd.concat(tables)
    if order := tuple(entry for table in tables for entry in table.attrs.get(_ORDER, ())):
        whole.attrs[_ORDER] = tuple(dict.fromkeys(order))
    return whole


def positions(table: pd.DataFrame, key: str) -> dict[str, int]:
    """Return the position of each text that the suite of a table lists for a setting."""
    entries = (entry.partition("=") for entry in table.attrs.get(_ORDER, ()))
    texts = dict.fromkeys(text for setting, _, text in entries if setting == key)
    return {text: position for position, text in enumerate(texts)}


def in_order(table: pd.DataFrame, keys: Sequence[str]) -> pd.DataFrame:
    """Return a table sorted by some columns, with texts in the order of its suite."""

    def ranks(column: "pd.Series[Any]") -> "pd.Series[Any]":
        listed = positions(table, str(column.name))
        if not listed or not pd.api.types.is_string_dtype(column):
            return column
        texts = sorted(set(column), key=lambda text: (listed.get(text, len(listed)), text))
        return column.map({text: rank for rank, text in enumerate(texts)})

    return table.sort_values(list(keys), key=ranks)
