"""Adds the role of each point in its row of the table as columns, so that figures agree with it."""

from collections.abc import Iterable

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from experiments.analysis.comparison_table.question import Question
from experiments.analysis.comparison_table.table import ComparisonTable
from experiments.analysis.estimates.estimate import ENDS, INTERPOLATED_MEASURES
from experiments.analysis.sweep_context import SweepContext
from experiments.analysis.variation import matching
from experiments.schema.measures import MEASURES
from experiments.schema.rows import Point, cell
from experiments.schema.wide_tables import values_of, with_columns

BELOW_PEAK = "is_below_peak"
"""Whether the point has the throughput of its row, and that is a lower bound."""

IS_HIGHEST = "is_highest"
IS_REFERENCE = "is_reference"
"""Whether the point is the `Row.highest` and the `Row.reference` of all its loads."""

PEAK = "peak"
"""The `Cell` with the highest throughput of all its loads."""

READING = "reading"
"""Its curve's reading at a p99 limit or a rate, if it is the measured point nearest to that.

Otherwise it is None.
"""

IS_NEAREST = "is_nearest"
"""A column of runs: whether the run's point has a `READING`."""

_POSITION = "position"
_OF_READINGS = (
    *(measure + end for measure in MEASURES for end in ENDS),
    *("arrival_rate_rps", "overloaded", "lower_bound_percentile"),
)


def with_roles(points: pd.DataFrame, question: Question, context: SweepContext) -> pd.DataFrame:
    """Return points with the columns that this module names."""
    positions = np.arange(len(points))
    table = ComparisonTable(with_columns(points, {_POSITION: positions}), question, context)

    is_at_rate = bool(table.operating_point.rate_rps)

    def are_among(chosen: Iterable[Point | None]) -> NDArray[np.bool_]:
        return np.isin(positions, [cell(point, _POSITION) for point in chosen if point])

    peaks, readings = np.empty(len(points), object), np.empty(len(points), object)
    for row in table.folded:
        for point in row.points:
            peaks[cell(point, _POSITION)] = row.peak
        if reading := row.highest if row.p99_limit_ms else is_at_rate and row.reference:
            readings[cell(reading, _POSITION)] = reading
    columns = {
        BELOW_PEAK: are_among(row.highest for row in table.rows if row.is_below_peak),
        IS_HIGHEST: are_among(row.highest for row in table.folded),
        IS_REFERENCE: are_among(row.reference for row in table.folded),
    }
    return with_columns(points, {**columns, PEAK: peaks, READING: readings})


def as_read(points: pd.DataFrame) -> pd.DataFrame:
    """Return points `with_roles`, in which each `READING` replaces its nearest point's numbers."""
    readings = points[READING].tolist()
    if not any(readings):
        return points
    keys = [key for key in _OF_READINGS if key in points]
    numbers = values_of(points, keys).astype(float)
    interpolated = np.empty(len(points), object)
    for position, reading in enumerate(readings):
        interpolated[position] = (reading or {}).get(INTERPOLATED_MEASURES, ())
        if reading:
            numbers[position] = [reading[key] for key in keys]
    columns = dict(zip(keys, numbers.T, strict=True))
    return with_columns(points, {**columns, INTERPOLATED_MEASURES: interpolated})


def with_nearest(
    runs: pd.DataFrame, points: pd.DataFrame, question: Question, context: SweepContext
) -> pd.DataFrame:
    """Return runs with the column that `nearest_runs` reads, given their points."""
    nearest = points[with_roles(points, question, context)[READING].notna()]
    is_nearest = runs["run_id"].isin(matching(runs, nearest)["run_id"])
    return with_columns(runs, {IS_NEAREST: is_nearest.to_numpy()})


def nearest_runs(runs: pd.DataFrame) -> pd.DataFrame | None:
    """Return each curve's runs nearest to a chosen limit or rate; None without such a choice.

    A breakdown or a host's load cannot be interpolated, so these runs stand in. `runs` are among
    the `Sweep.figure_runs`.
    """
    return runs[runs[IS_NEAREST]] if IS_NEAREST in runs and runs[IS_NEAREST].any() else None
