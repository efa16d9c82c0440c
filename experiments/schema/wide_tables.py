"""Table operations for runs and points, which have few rows and hundreds of columns.

On such tables, pandas spends its time per column and per call, not per row. These functions work on
many columns at once.
"""

from collections.abc import Iterable, Mapping
from typing import Any

import numpy as np
import pandas as pd
from numpy.typing import NDArray


def values_of(table: pd.DataFrame, keys: Iterable[str]) -> NDArray[np.object_]:
    """Return some columns as a matrix of Python objects, with a row for each row of the table."""
    position_of = {key: position for position, key in enumerate(_names(table))}
    return table.take([position_of[key] for key in keys], axis=1).to_numpy(object)


def with_columns(table: pd.DataFrame, columns: Mapping[str, NDArray[Any]]) -> pd.DataFrame:
    """Return a table with new or replaced columns, which come last; itself if there are none."""
    if not columns:
        return table
    kept = [position for position, key in enumerate(_names(table)) if key not in columns]
    parts = [table.take(kept, axis=1)]
    for dtype in dict.fromkeys(values.dtype for values in columns.values()):
        keys = [key for key, values in columns.items() if values.dtype == dtype]
        matrix = np.column_stack([columns[key] for key in keys])
        parts.append(pd.DataFrame(matrix, table.index, keys, dtype))
    return pd.concat(parts, axis=1)


def with_plain_texts(table: pd.DataFrame) -> pd.DataFrame:
    """Return a table whose texts are Python objects, all in one block of memory.

    pandas' own text type takes a block per column, and each selection visits every block.
    """
    keys = _names(table.select_dtypes("str"))
    if not keys:
        return table
    plain = with_columns(table, dict(zip(keys, values_of(table, keys).T, strict=True)))
    return plain[table.columns].copy()  # Copying joins the blocks.


def _names(table: pd.DataFrame) -> list[Any]:
    names: list[Any] = np.asarray(table.columns).tolist()  # pandas would fetch them one by one.
    return names
