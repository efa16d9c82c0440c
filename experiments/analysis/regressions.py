"""Decides whether a second result set is worse than a first, for commands and for programs."""

import math
from dataclasses import dataclass
from numbers import Real
from typing import Self

import pandas as pd

from actors.plugins.spelling import counted
from experiments.analysis import comparison
from experiments.errors import ArgumentError, InputError

THRESHOLD_PERCENT = 100 * comparison.THRESHOLD


@dataclass(frozen=True, eq=False, repr=False)
class Comparison:
    """Two result sets, A and B, point by point. It is false if a point is lost or worse in B."""

    points: pd.DataFrame
    """A row for each point, worst first: its `verdict`, and each measure with its change."""
    changes: pd.DataFrame
    """The settings, code, versions and machine that differ between A and B."""
    threshold_percent: float

    @classmethod
    def of(cls, runs_a: pd.DataFrame, runs_b: pd.DataFrame, threshold_percent: float) -> Self:
        """Compare two tables of runs. Raise InputError if they have no point in common."""
        if not (isinstance(threshold_percent, Real) and 0 <= threshold_percent < math.inf):
            raise ArgumentError("threshold", threshold_percent, "must be a number from 0")
        points = comparison.compare(runs_a, runs_b, threshold_percent / 100)
        if reason := comparison.why_not_comparable(points, runs_a, runs_b):
            raise InputError(f"A and B have no point in common{reason}")
        return cls(points, comparison.changes(runs_a, runs_b), threshold_percent)

    @property
    def regressions(self) -> pd.DataFrame:
        """The points that are lost or worse in B."""
        return self.points[self.points["verdict"].isin(comparison.REGRESSIONS)]

    @property
    def summary(self) -> str:
        """How many points have each verdict."""
        counts, total = self.points["verdict"].value_counts(), len(self.points)
        found = ", ".join(
            f"{counts[each]} {each}" for each in comparison.VERDICTS if each in counts
        )
        return f"{counted(total, 'point')}: {found} (threshold {self.threshold_percent:g}%)."

    def __bool__(self) -> bool:
        return self.regressions.empty

    def __repr__(self) -> str:
        worse = self.regressions["verdict"] + ": " + self.regressions["point"]
        return "\n".join([self.summary, *worse])
