"""Reads the tables of a result folder."""

from collections.abc import Iterable
from os import PathLike
from typing import Literal

import pandas as pd

from actors.operating_system import expand_home
from experiments.errors import ArgumentError, InputError
from experiments.schema.tables import TABLES
from experiments.storage import store
from paxoscope._arguments import check_single_values


def runs(folder: str | PathLike[str]) -> pd.DataFrame:
    """Return the table of the runs in a result folder.

    Args:
        folder: A result folder.

    Returns:
        A DataFrame with one row per run, holding its settings and measures.
        `paxoscope list columns` describes the columns. Peak search trials are excluded.

    Raises:
        ResultsError: The folder has no readable results.

    Example:
        >>> table = paxoscope.runs("results/demo")
        >>> set(table["safety"])
        {'ok'}
    """
    return store.read_runs(expand_home(folder))


def measurements(
    folder: str | PathLike[str],
    table: Literal["timeline", "latency", "service", "counters", "events", "phases", "placement"],
    run_ids: Iterable[str] | None = None,
) -> pd.DataFrame:
    """Return what was recorded during the runs of a result folder.

    Args:
        folder: A result folder.
        table: Which measurements to read. `"timeline"` counts requests, `"latency"` has histograms
            of their latencies, and `"counters"` has the counters of each actor, all by time bin.
            `"service"` has the latencies of open-loop clients without the time before a request
            was sent. `"events"` has the faults and their consequences. `"phases"` has the latency
            breakdown per serving host, for all requests and for the slowest 1%. `"placement"` has
            the Ray node of each actor.
        run_ids: The runs to read, from the `run_id` column of `runs`. By default, all.

    Returns:
        A DataFrame with the rows of all these runs. Its column `run_id` tells them apart.

    Raises:
        InputError: There is no such table.
        ResultsError: The table cannot be read.

    Example:
        >>> run_id = paxoscope.runs("results/demo")["run_id"].iloc[0]
        >>> timeline = paxoscope.measurements("results/demo", "timeline", [run_id])
        >>> timeline["run_id"].nunique()
        1
    """
    check_single_values(folder=folder, table=table)
    if table not in TABLES:
        raise InputError(f"no table {table!r}: there are {', '.join(TABLES)}")
    if not isinstance(run_ids, Iterable | None):
        raise ArgumentError("run_ids", run_ids, "must be a run's id, or a list of ids")
    wanted = [run_ids] if isinstance(run_ids, str) else run_ids
    return store.measurements(table, expand_home(folder), wanted)
