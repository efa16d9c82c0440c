"""How much the repeats behind a table's numbers differ."""

import math
from collections.abc import Sequence
from typing import NamedTuple, Self

from experiments.analysis.estimates.cell import Cell
from experiments.analysis.estimates.duets import measure_to_compare
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.precision import REPEATS_FOR_CONFIDENCE
from experiments.analysis.estimates.ratio import Ratio
from experiments.schema.peak_roles import is_searched_peak
from experiments.schema.rows import Point


class Spread(NamedTuple):
    """What the intervals of some repeated numbers are."""

    has_ranges: bool
    has_confidence_intervals: bool
    are_identical: bool
    """Whether each number was the same in all its repeats."""
    are_peaks: bool

    @classmethod
    def of(cls, cells: Sequence[Cell]) -> Self | None:
        """Return the spread of the cells that were repeated, or None if none was."""
        measured = (each for each in cells if not each.estimate.is_interpolated)
        repeated = [each for each in measured if each.point["repeats"] > 1]
        if not repeated:
            return None
        are_ranges = [_has_range(each.point) for each in repeated]
        are_equal = (math.isclose(each.estimate.low, each.estimate.high) for each in repeated)
        return cls(
            has_ranges=any(are_ranges),
            has_confidence_intervals=not all(are_ranges),
            are_identical=all(are_ranges) and all(are_equal),
            are_peaks=all(is_searched_peak(each.point) for each in repeated),
        )


def over_repeats(ratio: Ratio) -> Estimate | None:
    """Return a ratio with the kind of interval that its two numbers have.

    Its range covers every pairing of their repeats. Return None for a bound or a single run. An
    interpolated ratio has its confidence interval instead, if that is wide.
    """
    if ratio.times.is_interpolated:
        return ratio.times if ratio.is_wide else None
    point, base = ratio.cell.point, ratio.base.point
    is_repeated = min(point["repeats"], base["repeats"]) > 1
    if not (is_repeated and ratio.has_number and ratio.times.bound == "exact"):
        return None
    times = ratio.times
    if _has_range(point) and _has_range(base):
        measure = measure_to_compare(point, base, ratio.cell.measure)
        times = Estimate.stored(point, measure).over(Estimate.stored(base, measure))
    return times if math.isfinite(times.high) else None


def _has_range(point: Point) -> bool:
    return point["repeats"] < REPEATS_FOR_CONFIDENCE and not point["precision"]
