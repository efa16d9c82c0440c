"""Reads a stored table only for the runs that a figure shows, and analyses each run once."""

from collections.abc import Callable
from typing import Self

import pandas as pd

Analysis = Callable[[pd.DataFrame, pd.DataFrame], pd.DataFrame]
"""Computes a table with a `run_id` from some runs and their stored rows, each run by itself."""


class StoredTable:
    """One kind of stored table, such as `counters`, for all runs of a sweep.

    A stored run never changes, so what is computed from its rows stays valid.
    """

    def __init__(self, read: Callable[[pd.DataFrame], pd.DataFrame]) -> None:
        self._read = read
        self._results: dict[tuple[Analysis, str], pd.DataFrame] = {}

    @classmethod
    def of(cls, table: pd.DataFrame | Self) -> Self:
        """Return a `StoredTable` as it is, or one of rows that are already in memory."""
        if isinstance(table, pd.DataFrame):
            return cls(lambda runs: table[table["run_id"].isin(runs["run_id"])])
        return table

    def rows(self, runs: pd.DataFrame) -> pd.DataFrame:
        """Return the rows of some runs, and keep them. Raise ResultsError."""
        return self.analysed(_unchanged, runs)

    def analysed(self, analysis: Analysis, runs: pd.DataFrame) -> pd.DataFrame:
        """Return an analysis of one or more runs. Raise ResultsError."""
        runs = runs.drop_duplicates("run_id")
        ids = runs["run_id"].tolist()
        new = runs[[(analysis, run_id) not in self._results for run_id in ids]]
        if len(new):
            table = analysis(new, self._read(new))
            positions = table.groupby("run_id").indices
            for run_id in new["run_id"]:
                self._results[analysis, run_id] = table.take(list(positions.get(run_id, ())))
        parts = [self._results[analysis, run_id] for run_id in ids]
        # An empty table has no column types, and would turn the others' numbers into objects.
        return pd.concat([part for part in parts if len(part)] or parts, ignore_index=True)


def _unchanged(_runs: pd.DataFrame, rows: pd.DataFrame) -> pd.DataFrame:
    return rows
