"""The settings that identify a point, and those that vary in a table of runs or points."""

from collections.abc import Iterable, Mapping

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from experiments.suite.defaults import default_settings
from experiments.suite.derived import DERIVED, SOURCES, derived_defaults
from experiments.suite.links import DOWNLINK, UPLINK
from experiments.suite.run_config import PLANNABLE, RunConfig

# Tables of runs have few rows and many columns of text. Arrow makes access to them slower.
pd.set_option("mode.string_storage", "python")

VARYING_IN_REPEATS = ("seed", "dilation", "run_length")
"""The settings in which repeats may differ. They change the length of a run, not its results."""

POINT = (
    "suite",
    *(key for key in RunConfig.__struct_fields__ if key not in (*VARYING_IN_REPEATS, "planned")),
)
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
    """Return the columns among `keys` that have several values. Planned ones count as equal."""
    keys = list(keys)
    values = table[keys].to_numpy(object)  # Much faster than column by column.
    differs_from_first_row = (values != values[:1]).any(axis=0)
    differing = [keys[index] for index in np.flatnonzero(differs_from_first_row)]
    return [key for key in differing if key not in PLANNABLE or not is_planned(table, key).all()]


def is_planned(table: pd.DataFrame, key: str) -> NDArray[np.bool_]:
    """Return for each run or point whether the planner has chosen one of its settings."""
    if "planned" not in table:
        return np.zeros(len(table), bool)
    return np.array([key in text.split() for text in table["planned"].tolist()], bool)


def without_plans(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs or points with `CHOSEN` in place of each planned setting."""
    planned = {key: is_planned(table, key) for key in PLANNABLE if key in table}
    masked = {
        key: np.where(rows, CHOSEN, table[key]) for key, rows in planned.items() if rows.any()
    }
    return table.assign(**masked) if masked else table


def has_derived_default(table: pd.DataFrame, key: str) -> NDArray[np.bool_]:
    """Return for each row whether a setting has the default that its other settings imply."""
    if key not in DERIVED or not all(source in table for source in SOURCES):
        return np.zeros(len(table), bool)
    rows = table[[key, *SOURCES]].to_dict("records")
    return np.array([is_default(row[key], key, derived_defaults(row)) for row in rows], bool)


def is_default(value: object, key: str, implied: Mapping[str, object]) -> bool:
    """Return whether a value is the `implied` one or, without one, the global default."""
    return value == implied.get(key, default_settings()[key])


def has_symmetric_links(table: pd.DataFrame) -> bool:
    """Return whether each row has one rate in both directions. The uplink then stands for both."""
    return UPLINK in table and DOWNLINK in table and bool((table[UPLINK] == table[DOWNLINK]).all())
