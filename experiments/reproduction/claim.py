"""What a claim is, and how a measurement becomes a verdict."""

import math
from collections.abc import Callable, Iterable, Mapping
from types import MappingProxyType
from typing import Any, NamedTuple

import numpy as np
import pandas as pd

from actors.notation.formatting import joined
from experiments.analysis.estimates.estimate import Estimate
from experiments.reproduction.groups import PAPER, Group
from experiments.reproduction.readings import NotMeasuredError, Points, has_disturbed_runs, select
from experiments.storage.claim_evidence import Evidence, Series
from experiments.storage.reproduction_files import Score, Verdict

AGAINST: tuple[Verdict, ...] = ("trend", "not reproduced")
"""The verdicts which say that our result falls short of a claim."""

_INTERVAL_STEPS = 101

_DISTURBED = (
    "Other programs disturbed some runs, so this is no evidence against the claim. Repeat the "
    "command on a quieter machine."
)


class Finding(NamedTuple):
    """Our result for a claim, and the verdict."""

    ours: str
    """Our measured value, as text."""
    verdict: Verdict
    reason: str
    """How the value was obtained, or why it differs from the claim."""
    evidence: Evidence | None = None
    """The data of the figure that shows the claim."""
    caveat: str = ""
    """What the verdict rests on: an assumption, or runs that are not at their peak."""


class CostFigure(NamedTuple):
    """A figure of the catalogue that shows where a claimed cost comes from."""

    plot: str
    suite: str
    options: Mapping[str, Any] = MappingProxyType({})


class Claim(NamedTuple):
    """A claim and how it is judged."""

    claim_id: str
    claim: str
    """What is claimed, as a sentence."""
    paper: str
    """The claimed or expected value."""
    suites: tuple[str, ...]
    """The suites needed to judge it."""
    judge: Callable[[Points], Finding]
    """Judges the claim by the points of all suites. Raises NotMeasuredError if one is missing."""
    filter: Mapping[str, object] = MappingProxyType({})
    """The settings of the points that it is judged by; empty for all points of its suites."""
    columns: tuple[str, ...] = ("throughput_rps",)
    """The columns of the table of runs that it is judged by."""
    group: Group = PAPER
    """Who makes the claim."""
    caveat_suites: tuple[str, ...] = ()
    """The suites that show how much the verdict depends on an assumption."""
    cost_figure: CostFigure | None = None

    def chosen(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return the points, or the runs, of its suites that it is judged by."""
        return select(table, self.filter)

    def score(self, points: Points) -> Score:
        """Judge it, and return its row of the scorecard. Disturbed runs never count against it."""
        try:
            finding = self.judge(points)
        except NotMeasuredError as error:
            finding = Finding("nothing", "not measured", str(error))
        deciding = (self.chosen(points[suite]) for suite in self.suites)
        if finding.verdict in AGAINST and any(map(has_disturbed_runs, deciding)):
            caveat = joined(finding.caveat, _DISTURBED)
            finding = finding._replace(verdict="undecided", caveat=caveat)
        return Score(
            id=self.claim_id,
            claim=self.claim,
            paper=self.paper,
            ours=finding.ours,
            verdict=finding.verdict,
            reason=finding.reason,
            caveat=finding.caveat,
            evidence=finding.evidence,
        )


def series_of(
    name: str,
    protocol: str,
    values: Mapping[Any, Estimate] | Mapping[Any, float],
    *,
    is_secondary: bool = False,
) -> Series:
    """Return a series for a claim's figure from values keyed by x, a number or a name. Skip nan."""
    by_x = {x: y if isinstance(y, Estimate) else Estimate.single(y) for x, y in values.items()}
    known = {x: y for x, y in by_x.items() if math.isfinite(y.value)}
    has_intervals = any(y.low < y.high for y in known.values())
    return Series(
        name,
        protocol,
        x=tuple(x if isinstance(x, str) else float(x) for x in known),
        y=tuple(float(y.value) for y in known.values()),
        bounds=tuple(y.bound for y in known.values()),
        is_secondary=is_secondary,
        intervals=tuple((float(y.low), float(y.high)) for y in known.values() if has_intervals),
    )


def estimates_of(series: Series) -> list[Estimate]:
    """Return the values of a series with their intervals and bounds, in the order of its x."""
    intervals = series.intervals or [(y, y) for y in series.y]
    values = zip(series.y, intervals, series.bounds, strict=True)
    return [Estimate(y, low, high, bound) for y, (low, high), bound in values]


def grade(*, reproduced: bool, trend: bool) -> Verdict:
    """Return the best verdict whose condition holds."""
    if reproduced:
        return "reproduced"
    if trend:
        return "trend"
    return "not reproduced"


def possible_values(measured: Estimate) -> list[float]:
    """Return the median, and values throughout its interval: a claimed range may lie inside it."""
    value, low, high = measured.interval
    return [value, *np.linspace(low, high, _INTERVAL_STEPS)]


def agreed(verdicts: Iterable[Verdict]) -> Verdict:
    """Return what holds for a whole interval, given the verdicts on its `possible_values`."""
    distinct = set(verdicts)
    if len(distinct) == 1:
        return distinct.pop()
    return "undecided" if "not reproduced" in distinct else "trend"


def grade_minimum(measured: Estimate, *, reproduced_from: float, trend_from: float) -> Verdict:
    """Return the verdict on a claim that a value is high.

    A lower bound can only confirm the claim, and an upper bound can only refute it.
    """
    verdict = agreed(
        grade(reproduced=value >= reproduced_from, trend=value >= trend_from)
        for value in possible_values(measured)
    )
    if measured.may_be_higher and verdict != "reproduced":
        return "undecided"
    if measured.may_be_lower and verdict != "not reproduced":
        return "undecided"
    return verdict


def if_exact(measured: Estimate, verdict: Verdict) -> Verdict:
    """Return the verdict on a claim that a value is in a range. A bound makes it inconclusive."""
    if measured.bound == "exact":
        return verdict
    return "undecided"
