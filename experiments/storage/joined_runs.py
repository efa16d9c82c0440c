"""Reads the measurements of a run table that includes a baseline from another folder.

Run ids are unique only within a folder. So the baseline's ids get a prefix, and its rows record
their folder.
"""

from pathlib import Path

import pandas as pd

from experiments.storage import store

BASELINE_PREFIX = "baseline:"
"""No stored run id has a colon."""

BASELINE_PATH = "baseline_path"
"""The column with the baseline's folder."""


def with_baseline_ids(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs, warnings or measurements with prefixed run ids."""
    return table.assign(run_id=BASELINE_PREFIX + table["run_id"].astype(str))


def measurements_of(name: str, folder: Path, runs: pd.DataFrame) -> pd.DataFrame:
    """Return one of `store.TABLES` for runs of `folder` and of its baseline. Raise ResultsError."""
    if BASELINE_PATH not in runs or runs.empty:
        return store.measurements(name, folder, runs["run_id"])
    ids = runs["run_id"]
    is_baseline = ids.str.startswith(BASELINE_PREFIX)
    stored_ids = ids[is_baseline].str.removeprefix(BASELINE_PREFIX)
    tables = [
        with_baseline_ids(store.measurements(name, runs[BASELINE_PATH].iloc[0], stored_ids)),
        store.measurements(name, folder, ids[~is_baseline]),
    ]
    # An empty table has no column types, and would turn the other's numbers into objects.
    return pd.concat([table for table in tables if len(table)] or tables, ignore_index=True)
