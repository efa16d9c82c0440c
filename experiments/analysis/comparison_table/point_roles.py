"""Adds the role of each point in its row of the table as columns, so that figures agree with it."""

from collections.abc import Iterable

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from experiments.analysis.comparison_table.question import Question
from experiments.analysis.comparison_table.table import ComparisonTable
from experiments.analysis.estimates.estimate import THROUGHPUT_COLUMNS
from experiments.schema.rows import Point, cell

BELOW_PEAK = "is_below_peak"
"""Whether the point has the throughput of its row, and that is a lower bound."""

IS_HIGHEST = "is_highest"
IS_REFERENCE = "is_reference"
"""Whether the point is the `Row.highest` and the `Row.reference` of all its loads."""

PEAK = "peak"
"""The `Cell` with the highest throughput of all its loads."""

_POSITION = "position"


def with_roles(points: pd.DataFrame, question: Question) -> pd.DataFrame:
    """Return points with the columns `BELOW_PEAK`, `IS_HIGHEST`, `IS_REFERENCE` and `PEAK`.

    With a latency limit, the highest point of a row also gets the row's throughput.
    """
    positions = np.arange(len(points))
    table = ComparisonTable(points.assign(**{_POSITION: positions}), question)

    def are_among(chosen: Iterable[Point | None]) -> NDArray[np.bool_]:
        return np.isin(positions, [cell(point, _POSITION) for point in chosen if point])

    peaks = np.empty(len(points), object)
    for row in table.folded:
        for point in row.points:
            peaks[cell(point, _POSITION)] = row.peak
    columns = {
        BELOW_PEAK: are_among(row.highest for row in table.rows if row.is_below_peak),
        IS_HIGHEST: are_among(row.highest for row in table.folded),
        IS_REFERENCE: are_among(row.reference for row in table.folded),
    }
    points = points.assign(**columns, **{PEAK: peaks})
    for key in THROUGHPUT_COLUMNS if table.p99_limit_ms else ():
        values = points[key].to_numpy(copy=True)
        for row in table.folded:
            values[cell(row.highest, _POSITION)] = cell(row.highest, key)
        points[key] = values
    return points
