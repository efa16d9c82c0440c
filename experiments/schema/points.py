"""The settings that identify a point, and those that vary in a table of runs or points."""

from collections.abc import Iterable, Mapping
from typing import Any

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from experiments.schema.wide_tables import values_of, with_columns
from experiments.suite import AUTO
from experiments.suite.defaults import default_settings
from experiments.suite.derived import DERIVED, SOURCES, derived_defaults
from experiments.suite.fitted import asked_values
from experiments.suite.links import DOWNLINK, UPLINK
from experiments.suite.run_config import PLANNABLE, RunConfig

# Tables of runs have few rows and many columns of text. Arrow makes access to them slower.
pd.set_option("mode.string_storage", "python")

VARYING_IN_REPEATS = ("seed", "dilation", "run_length")
"""The settings in which repeats may differ. They change the length of a run, not its results."""

_NOT_OF_POINT = (*VARYING_IN_REPEATS, "planned", "fitted")

POINT = ("suite", *(key for key in RunConfig.__struct_fields__ if key not in _NOT_OF_POINT))
"""The settings that distinguish points; repeats have the same."""

FOLDER = "folder"
"""The column that names each row's result folder, in tables that may span several."""

CHOSEN = -1
"""The placeholder for a number that the planner or a search has chosen. Texts use `AUTO`."""


def varying(rows: pd.DataFrame, keys: Iterable[str]) -> list[str]:
    """Return the keys that differ between rows, or one key if none does.

    They make the same groups as all keys, in a fraction of the time.
    """
    keys = list(keys)
    return varying_settings(rows, keys) or keys[:1]


def varying_settings(table: pd.DataFrame, keys: Iterable[str]) -> list[str]:
    """Return the columns among `keys` that have several values, as the user asked for them."""
    keys, table = list(keys), without_fits(table)
    values = values_of(table, keys)
    differs_from_first_row = (values != values[:1]).any(axis=0)
    differing = [keys[index] for index in np.flatnonzero(differs_from_first_row)]
    return [key for key in differing if key not in PLANNABLE or not is_planned(table, key).all()]


def is_planned(table: pd.DataFrame, key: str) -> NDArray[np.bool_]:
    """Return for each run or point whether the planner has chosen one of its settings."""
    return rows_naming(table, "planned").get(key, np.zeros(len(table), bool))


def without_plans(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs or points `without_fits`, and with `CHOSEN` in place of each planned setting."""
    table = without_fits(table)
    return with_columns(table, masked_columns(table, rows_naming(table, "planned")))


def rows_naming(table: pd.DataFrame, column: str) -> dict[str, NDArray[np.bool_]]:
    """Return each setting that a column such as `planned` lists, and which rows list it."""
    if column not in table:
        return {}
    texts = table[column].to_numpy(object)
    rows: dict[str, NDArray[np.bool_]] = {}
    for text in dict.fromkeys(texts):
        has_text = texts == text
        rows |= {key: has_text | rows.get(key, False) for key in text.split()}
    return rows


def masked_columns(
    table: pd.DataFrame,
    rows: Mapping[str, NDArray[np.bool_]],
    placeholders: Mapping[str, Any] = {},
) -> dict[str, NDArray[Any]]:
    """Return the settings that change if their `rows` get a placeholder, with their new values.

    The usual placeholder is `CHOSEN` for a number, and `AUTO` for a text.
    """
    keys = [key for key in rows if key in table]
    columns = {}
    for key, values in zip(keys, values_of(table, keys).T, strict=True):
        is_text = isinstance(values[0], str)
        placeholder = placeholders.get(key, AUTO if is_text else CHOSEN)
        if (values[rows[key]] != placeholder).any():
            masked = np.where(rows[key], placeholder, values)
            columns[key] = masked if is_text else np.array(masked.tolist(), _number_type(values))
    return columns


def _number_type(values: NDArray[np.object_]) -> type[float]:
    return float if isinstance(values[0], float) else int


def without_fits(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs or points in which each fitted setting has the value that was asked."""
    if "fitted" not in table or not (texts := table["fitted"].to_numpy(object)).any():
        return table
    columns: dict[str, NDArray[Any]] = {"fitted": np.full(len(table), "", object)}
    for text in set(texts):
        for key, value in asked_values(text).items():
            if key in table:
                kind = object if isinstance(value, str) else type(value)
                columns.setdefault(key, table[key].to_numpy(kind, copy=True))[texts == text] = value
    return with_columns(table, columns)


def has_derived_default(table: pd.DataFrame, key: str) -> NDArray[np.bool_]:
    """Return for each row whether a setting has the default that its other settings imply."""
    if key not in DERIVED or not all(source in table for source in SOURCES):
        return np.zeros(len(table), bool)
    keys = [key, *SOURCES]
    rows = (dict(zip(keys, row, strict=True)) for row in values_of(table, keys).tolist())
    return np.array([is_default(row[key], key, derived_defaults(row)) for row in rows], bool)


def is_default(value: object, key: str, implied: Mapping[str, object]) -> bool:
    """Return whether a value is the `implied` one or, without one, the global default."""
    return value == implied.get(key, default_settings()[key])


def has_symmetric_links(table: pd.DataFrame) -> bool:
    """Return whether each row has one rate in both directions. The uplink then stands for both."""
    return UPLINK in table and DOWNLINK in table and bool((table[UPLINK] == table[DOWNLINK]).all())
