"""Compare two result sets point by point: what became better or worse from A to B, and why.

A point is a configuration, over its repeats. Two points match if all settings that vary within A
or within B are equal. Other settings may differ, and so may those that follow from the name of a
case, a profile or a workload. `changes` lists these differences.

A change is B's median divided by A's, less 1. Its 95% confidence interval is that of a ratio of
means, by Welch's t on logarithms: docs/internals/statistics.md gives the reasons. With a precision,
it is wider, because repeats end when their variance happens to be low.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from numbers import Real
from typing import Any, Literal, NamedTuple, Self, get_args

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from actors.plugins.spelling import counted
from actors.protocols.clients.latency_histogram import BUCKET_WIDTH
from experiments.errors import ArgumentError, InputError
from experiments.results.estimate import Estimate, judge
from experiments.results.intervals import Interval
from experiments.results.offered_load import sustained_load
from experiments.results.peaks import as_asked, without_lower_loads
from experiments.results.points import POINT, summarise
from experiments.results.precision import WIDENING, student_t_975
from experiments.results.rows import Point, Run, cell, runs_in
from experiments.results.store import CONFIGURATION_COLUMNS
from experiments.results.tables import failure_reason, is_valid
from experiments.suite import DEFAULT_POINT_KEYS
from experiments.suite.run_config import NAMES, format_value

THRESHOLD = 0.05
"""The default share by which a point may become worse."""

THRESHOLD_PERCENT = 100 * THRESHOLD

REPEATS_MIN = 2
"""Valid repeats that each side needs for an interval."""

COMPARED_METRICS = ("throughput_rps", "latency_ms_p50", "latency_ms_p99", "cpu_us_per_request")
"""The measures of a point that are shown for both sides."""

DECIDING_METRICS: Mapping[str, int] = {"throughput_rps": -1, "latency_ms_p99": 1}
"""The measures that decide, and the sign of a change for the worse."""

Verdict = Literal[
    "lost", "worse", "unclear", "not measured", "within", "better", "only in A", "only in B"
]
VERDICTS: Sequence[str] = get_args(Verdict)
"""Worst first. Lost: A has valid runs of the point, but all runs of B failed. Unclear: the change
is beyond the threshold, but its interval includes 0. Within: nothing got worse beyond it, and at
most one measure got better."""

UNMATCHED: Sequence[Verdict] = ("only in A", "only in B")
"""The verdicts on points that only one side has."""

REGRESSIONS: Sequence[Verdict] = ("lost", "worse")

_VALUES_SHOWN = 4
"""How many values of a setting are listed."""

_SETTINGS = (*DEFAULT_POINT_KEYS, *CONFIGURATION_COLUMNS)

_PointKey = tuple[Any, ...]
"""The values of the settings that distinguish points."""

_Row = dict[str, Any]
"""A row of the table that `compare` returns."""


@dataclass(frozen=True, eq=False, repr=False)
class Comparison:
    """The comparison of two result sets, A and B, point by point.

    `paxoscope.compare` returns this. It counts as false if a point is worse in B, or is lost, which
    means that A has valid runs of it and all runs of B failed.
    """

    points: pd.DataFrame
    """One row per point, the worst first, with its `verdict`.

    Each measure has its median on both sides and its relative change, such as `throughput_rps_a`,
    `throughput_rps_b` and `throughput_rps_change`. A change of 0.1 is a rise by 10%.
    """
    changes: pd.DataFrame
    """The settings, code, versions and machine that differ between A and B."""
    threshold_percent: float
    """The largest change for the worse that was accepted, in percent."""

    @classmethod
    def of(cls, runs_a: pd.DataFrame, runs_b: pd.DataFrame, threshold_percent: float) -> Self:
        """Compare two tables of runs. Raise InputError if they have no point in common."""
        if not (isinstance(threshold_percent, Real) and 0 <= threshold_percent < math.inf):
            raise ArgumentError("threshold", threshold_percent, "must be a number from 0")
        points = compare(runs_a, runs_b, threshold_percent / 100)
        if reason := why_not_comparable(points, runs_a, runs_b):
            raise InputError(f"A and B have no point in common{reason}")
        return cls(points, changes(runs_a, runs_b), threshold_percent)

    @property
    def regressions(self) -> pd.DataFrame:
        """The points that are lost or worse in B."""
        return self.points[self.points["verdict"].isin(REGRESSIONS)]

    @property
    def summary(self) -> str:
        """One sentence that says how many points have each verdict."""
        counts, total = self.points["verdict"].value_counts(), len(self.points)
        found = ", ".join(f"{counts[each]} {each}" for each in VERDICTS if each in counts)
        return f"{counted(total, 'point')}: {found} (threshold {self.threshold_percent:g}%)."

    def __bool__(self) -> bool:
        return self.regressions.empty

    def __repr__(self) -> str:
        worse = self.regressions["verdict"] + ": " + self.regressions["point"]
        return "\n".join([self.summary, *worse])


def compare(
    runs_a: pd.DataFrame, runs_b: pd.DataFrame, threshold: float = THRESHOLD
) -> pd.DataFrame:
    """Return one row a point that either table of runs has, worst first.

    Columns: `point` (its name); the settings that distinguish points; `runs_a`, `runs_b` (how many
    there are), `repeats_a`, `repeats_b` (how many of these are valid, and count), `failures_b` (why
    others of B's are not); for each measure of `COMPARED_METRICS` `<measure>_a`, `<measure>_b`
    (medians), `<measure>_a_text`, `<measure>_b_text` (the same with the mark of a lower bound),
    `<measure>_change` (a share; inf from 0, nan where not measured) and
    `<measure>_change_low`, `<measure>_change_high` (nan without an interval); for each of
    `DECIDING_METRICS` `<measure>_verdict`; and `verdict`, which is the worst of these unless the
    point itself is missing. `threshold` is a share, too.
    """
    runs_a, runs_b = _comparable(runs_a), _comparable(runs_b)
    keys = varying_settings(runs_a, runs_b)
    points_a, points_b = group_by_point(runs_a, keys), group_by_point(runs_b, keys)
    points = sorted(points_a | points_b)
    of_a, of_b = (_sides([side.get(each, []) for each in points]) for side in (points_a, points_b))
    rows = [_compared(keys, a, b, threshold) for a, b in zip(of_a, of_b, strict=True)]
    rows.sort(key=_sort_key)
    return pd.DataFrame(rows)


def changes(runs_a: pd.DataFrame, runs_b: pd.DataFrame) -> pd.DataFrame:
    """Return the settings, code, versions and machine that differ: a row each, all of it text.

    Columns: `kind` ("configuration", "code", "versions" or "machine"), `what` (a column of the
    table of runs), `a` and `b` (the values that only one side has). Settings are compared between
    matching points, if there are any. Older results do not record how a commit was changed:
    it is always listed.
    """
    runs_a, runs_b = _comparable(runs_a), _comparable(runs_b)
    keys = varying_settings(runs_a, runs_b)
    matching = _matching(runs_a, runs_b, keys)
    settings = [key for key in _SETTINGS if key not in (*keys, "own_files")]
    if matching[0].empty:
        matching, settings = (runs_a, runs_b), [*_SETTINGS]
    # The seed of each repeat is one more than that of the repeat before.
    matching = tuple(runs.assign(seed=runs["seed"] - runs["repeat"]) for runs in matching)
    versions = [key for key in {**runs_a, **runs_b} if key.endswith("_version")]
    rows = []
    for kind, columns, sides in (
        ("configuration", ["suite", *settings, "seed"], matching),
        ("code", ["own_digests"], matching),
        ("code", ["commit"], (runs_a, runs_b)),
        ("versions", versions, (runs_a, runs_b)),
        ("machine", ["cpu_model", "cores", "memory_bytes", "os"], (runs_a, runs_b)),
    ):
        for key in columns:
            a, b = (set(runs[key]) if key in runs else set() for runs in sides)
            if a != b or any(str(value).endswith("-dirty") for value in a):
                rows.append((kind, key, _some(a - b or a), _some(b - a or b)))
    return pd.DataFrame(rows, columns=["kind", "what", "a", "b"])


def why_not_comparable(points: pd.DataFrame, runs_a: pd.DataFrame, runs_b: pd.DataFrame) -> str:
    """Return why no point can be compared, to follow "no point in common"; empty if one can be.

    `points` as `compare` returns them for these runs.
    """
    matched = points[~points["verdict"].isin(UNMATCHED)]
    if not matched.empty:
        return " with valid runs in both" if (matched["verdict"] == "not measured").all() else ""
    keys = varying_settings(runs_a, runs_b)
    for key in keys:
        values_a, values_b = set(runs_a[key]), set(runs_b[key])
        if not values_a & values_b:
            return f": {key} is {_some(values_a)} in A, {_some(values_b)} in B"
    return f": no combination of {', '.join(keys)} is in both"


# --- Matching points ----------------------------------------------------------------------------


def varying_settings(runs_a: pd.DataFrame, runs_b: pd.DataFrame) -> list[str]:
    """Return the settings that distinguish points; none if each side has a single point."""
    varying = _varying(_comparable(runs_a)) | _varying(_comparable(runs_b))
    keys = [key for key in _SETTINGS if key in varying and key in POINT]
    # Both sides number the versions of a user's files by themselves.
    return ["own_digests" if key == "own_files" else key for key in keys]


def _comparable(runs: pd.DataFrame) -> pd.DataFrame:
    """Return runs that match whatever a search for the peak has chosen: peaks match peaks."""
    judged = (~sustained_load(runs)).astype(float).where(runs["faults"] == "")  # Of older results.
    return as_asked(without_lower_loads(runs.assign(overloaded=runs["overloaded"].fillna(judged))))


def _varying(runs: pd.DataFrame) -> set[str]:
    """Return the settings with several values that do not follow from the names of others."""
    by_names = runs.groupby([*NAMES])[[*_SETTINGS]].nunique().max()
    names_by_case = runs.groupby("case")[[*NAMES]].nunique().max()
    values = {**by_names, **names_by_case, "case": runs["case"].nunique()}
    return {str(key) for key, count in values.items() if count > 1}


def _matching(
    runs_a: pd.DataFrame, runs_b: pd.DataFrame, keys: Sequence[str]
) -> tuple[pd.DataFrame, ...]:
    """Return the runs of either side whose point the other side has, too."""
    if not keys:
        return runs_a, runs_b
    points_a, points_b = (pd.MultiIndex.from_frame(runs[[*keys]]) for runs in (runs_a, runs_b))
    return runs_a[points_a.isin(points_b)], runs_b[points_b.isin(points_a)]


def _some(values: set[Any]) -> str:
    first = [format_value(value) for value in sorted(values)[:_VALUES_SHOWN]]
    return ", ".join([*first, *(["..."] if len(values) > _VALUES_SHOWN else [])]) or "none"


def group_by_point(runs: pd.DataFrame, keys: Sequence[str]) -> dict[_PointKey, list[Run]]:
    """Return the runs of each point, by the values of its `keys`."""
    points: dict[_PointKey, list[Run]] = {}
    for row in runs_in(runs):
        points.setdefault(tuple(cell(row, key) for key in keys), []).append(row)
    return points


# --- Changes within a point ---------------------------------------------------------------------


class _Side(NamedTuple):
    """What A or B has of a point: its runs, those that are valid, and their medians."""

    runs: Sequence[Run]
    valid: Sequence[Run]
    point: Point


def _sides(of_points: Sequence[Sequence[Run]]) -> list[_Side]:
    valid = [[*filter(is_valid, runs)] for runs in of_points]
    return [*map(_Side, of_points, valid, summarise(valid))]


def _compared(keys: Sequence[str], a: _Side, b: _Side, threshold: float) -> _Row:
    """Return the row of a point; one side may have no runs."""
    first = (a.runs or b.runs)[0]
    settings = (f"{key}={format_value(cell(first, key))}" for key in keys or DEFAULT_POINT_KEYS)
    failures = [failure_reason(run) for run in b.runs if not is_valid(run)]
    row: _Row = {
        "point": " ".join(settings),
        **{key: cell(first, key) for key in keys},
        "runs_a": len(a.runs),
        "runs_b": len(b.runs),
        "repeats_a": len(a.valid),
        "repeats_b": len(b.valid),
        "failures_b": "; ".join(map(format_value, dict.fromkeys(failures))),
    }
    for measure in COMPARED_METRICS:
        row |= _change(measure, a, b)
    verdicts = {f"{each}_verdict": _judged(each, row, a, b, threshold) for each in DECIDING_METRICS}
    return row | verdicts | {"verdict": _overall(row, list(verdicts.values()))}


def _change(measure: str, a: _Side, b: _Side) -> _Row:
    before, after = (Estimate.of(side.point, measure) for side in (a, b))
    change = relative_change(before.value, after.value)
    resolution = BUCKET_WIDTH if measure.startswith("latency_ms_p") else 0.0
    has_precision = any(run.get("precision") for run in (*a.valid, *b.valid))
    of_a, of_b = (np.array([cell(run, measure) for run in side.valid], float) for side in (a, b))
    low, high = interval(of_a, of_b, resolution, WIDENING if has_precision else 1.0)
    # The interval is that of the means, and may leave out the change of the medians.
    return {
        f"{measure}_a": before.value,
        f"{measure}_b": after.value,
        f"{measure}_a_text": before.number,
        f"{measure}_b_text": after.number,
        f"{measure}_change": change,
        f"{measure}_change_low": np.minimum(low, change),
        f"{measure}_change_high": np.maximum(high, change),
    }


def relative_change(before: float, after: float) -> float:
    """Return the relative change of a number; inf from 0, nan if either is nan."""
    if after == before:
        return 0.0
    return after / before - 1 if before else after * math.inf


def interval(
    a: NDArray[np.float64],
    b: NDArray[np.float64],
    resolution: float = 0.0,
    widening: float = 1.0,
) -> tuple[float, float]:
    """Return the 95% confidence interval of the relative change of the mean from `a` to `b`.

    `resolution` is the error of a single ratio, as a logarithm. `widening` is above 1 if the values
    decided how many there are. nan if a side has fewer than `REPEATS_MIN` values, or one that is
    not above 0.
    """
    if min(len(a), len(b)) < REPEATS_MIN or not (np.min(a) > 0 and np.min(b) > 0):
        return math.nan, math.nan
    logs = np.log(a), np.log(b)
    shift = float(logs[1].mean() - logs[0].mean())
    parts = [float(each.var(ddof=1)) / len(each) for each in logs]
    half = resolution
    if any(parts):
        spread = sum(part**2 / (len(each) - 1) for part, each in zip(parts, logs, strict=True))
        t = float(student_t_975(sum(parts) ** 2 / spread))
        half += widening * t * math.sqrt(sum(parts))
    return math.expm1(shift - half), math.expm1(shift + half)


def _judged(measure: str, row: _Row, a: _Side, b: _Side, threshold: float) -> Verdict:
    before, after = (Estimate.of(side.point, measure) for side in (a, b))
    if a.valid and b.valid and (before.is_overloaded or after.is_overloaded):
        if before.is_overloaded == after.is_overloaded:  # Only the throughput can decide.
            return "within"
        return "worse" if after.is_overloaded else "better"
    change, low, high = (row[f"{measure}_change{end}"] for end in ("", "_low", "_high"))
    if math.isnan(change):
        return "not measured"
    found = judge(Interval(1 + change, 1 + low, 1 + high), threshold + 1e-9)  # Allow for rounding.
    is_worse = change * DECIDING_METRICS[measure] > 0
    if found == "equal":
        return "unclear" if after.is_lower_bound else "within"
    if found == "unclear" or (before if is_worse else after).is_lower_bound:
        return "unclear"
    return "worse" if is_worse else "better"


def _overall(row: _Row, verdicts: Sequence[Verdict]) -> Verdict:
    if not row["runs_b"]:
        return "only in A"
    if not row["runs_a"]:
        return "only in B"
    if row["repeats_a"] and not row["repeats_b"]:
        return "lost"
    return min(verdicts, key=VERDICTS.index)


def _sort_key(row: _Row) -> tuple[int, float]:
    """Return the sort key of a row: the verdict, then the largest change for the worse."""
    harms = [row[f"{measure}_change"] * sign for measure, sign in DECIDING_METRICS.items()]
    worst = max((harm for harm in harms if not math.isnan(harm)), default=0.0)
    return VERDICTS.index(row["verdict"]), -worst
