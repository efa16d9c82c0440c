"""Compare two result sets point by point: what became better or worse from A to B, and why.

Two points match if all settings that vary within A or within B are equal. The other settings may
differ between A and B, since their effect is what is being compared. Some settings, such as
`profile`, are names for several others. Then only the names must be equal.

`compare` gives each point a verdict on its measures. `changes` lists the settings, code and
machine that differ between A and B, and `Comparison` holds both tables.

A point is judged only by the measures that are compared at its load: a searched peak by its
throughput, and the reference rate by its latency. If both sides have the same p99 limit, the
highest rate within it is one more point.

The relative change of a measure is B's median divided by A's, less 1. That ratio, its interval and
the test for a difference match the comparison table.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from numbers import Real
from typing import Any, Literal, NamedTuple, Self, get_args

import pandas as pd

from actors.notation.formatting import counted, format_value
from experiments.analysis.curves.curve import Curve, with_throughput
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.points import summarise
from experiments.analysis.estimates.rate_gap import RATE_GAP, is_off_rate, rate_gaps
from experiments.analysis.estimates.ratio import Verdict, judge, times_of
from experiments.analysis.real_hardware import RealHardware
from experiments.analysis.reference_rate import reference_order
from experiments.analysis.sweep import Sweep
from experiments.analysis.variation import swept_settings
from experiments.errors import ArgumentError, InputError
from experiments.metrics.health import failure_reason
from experiments.metrics.offered_load import sustained_load
from experiments.schema.measures import MEASURES, THROUGHPUT
from experiments.schema.peak_roles import LOWER_LOADS, RATE, as_asked, at_rates, is_searched_peak
from experiments.schema.points import CHOSEN, without_fits
from experiments.schema.real_hosts import on_real_hosts
from experiments.schema.rows import Point, Run, cell, runs_in
from experiments.schema.validity import is_valid, is_valid_run
from experiments.storage.store import CONFIGURATION_COLUMNS
from experiments.suite import AUTO, DEFAULT_POINT_KEYS
from experiments.suite.definition import Chosen

THRESHOLD = 0.05
"""The default share by which a point may become worse."""

THRESHOLD_PERCENT = 100 * THRESHOLD

COMPARED_METRICS = ("throughput_rps", "latency_ms_p50", "latency_ms_p99", "cpu_us_per_request")
"""The measures of a point that are shown for both sides."""

DECIDING_METRICS: Mapping[str, int] = {"throughput_rps": -1, "latency_ms_p99": 1}
"""The measures that decide, and the sign of a change for the worse."""

Label = Literal[
    "lost", "worse", "unclear", "not measured", "within", "better", "only in A", "only in B"
]
VERDICTS: Sequence[str] = get_args(Label)
"""The released values of the column `verdict`, the worst first. Three need an explanation:

- lost: A has valid runs of the point, but all runs of B failed.
- unclear: the change is beyond the threshold but may be noise, or a run missed its offered rate.
- within: nothing got worse beyond the threshold, and not every deciding measure got better.
"""

_LABELS: Mapping[Verdict | None, Label] = {
    Verdict.BETTER: "better",
    Verdict.WORSE: "worse",
    Verdict.TIE: "within",
    Verdict.INCONCLUSIVE: "unclear",
    None: "not measured",
}

UNMATCHED: Sequence[Label] = ("only in A", "only in B")
"""The verdicts on points that only one side has."""

REGRESSIONS: Sequence[Label] = ("lost", "worse")

P99_LIMIT = "p99_limit_ms"
"""The `what` of the row of `changes` that has the two p99 limits."""

_VALUES_SHOWN = 4
"""How many values of a setting are listed."""

_NONE = "none"

_SETTINGS = (*DEFAULT_POINT_KEYS, *CONFIGURATION_COLUMNS)

_IS_PEAK = "is_searched_peak"
_IS_RATE = "is_at_rate"
"""Extra columns of runs. They keep the role of a run, which `as_asked` erases."""

_PointKey = tuple[Any, ...]
"""The values of the settings that distinguish points."""

_Row = dict[str, Any]
"""A row of the table that `compare` returns."""


@dataclass(frozen=True, eq=False, repr=False)
class Comparison:
    """The comparison of two result sets, A and B, point by point.

    `paxoscope.compare` returns this. It is falsy if a point is worse in B, or is lost, which means
    that A has valid runs of it and all runs of B failed. It is also falsy if a side is unfinished,
    or if the sides share no request rate at which to compare latency.
    """

    points: pd.DataFrame
    """One row per point, the worst first, with its `verdict`.

    Each measure has its median on both sides and its relative change, such as `throughput_rps_a`,
    `throughput_rps_b` and `throughput_rps_change`. A change of 0.1 is a 10% increase. It is nan for
    a measure that is not compared at the point's load, such as the latency at a searched peak.
    """
    changes: pd.DataFrame
    """The settings, code, versions and machine that differ between A and B."""
    threshold_percent: float
    """The largest tolerated regression, in percent."""
    unfinished: tuple[str, ...] = ()
    """The sides, "A" or "B", whose sweep is still running or stopped early."""
    unshared_rate_rps: float = 0.0
    """A's reference rate, if B has none of A's request rates; otherwise 0."""

    @classmethod
    def of(
        cls,
        a: Sweep,
        b: Sweep,
        threshold_percent: float,
        unfinished: Sequence[str] = (),
    ) -> Self:
        """Compare all runs of two sweeps. Raise InputError if they have no point in common."""
        if not (isinstance(threshold_percent, Real) and 0 <= threshold_percent < math.inf):
            raise ArgumentError("threshold", threshold_percent, "must be a number from 0")
        points = compare(a, b, threshold_percent / 100)
        if reason := why_not_comparable(points, a, b):
            causes = "".join(f"; {side} is unfinished" for side in unfinished)
            advice = _how_to_repeat(a.all_runs, b.all_runs)
            raise InputError(f"A and B have no point in common{reason}{causes}{advice}")
        rate_rps = unshared_reference_rate_rps(a, b) or 0.0
        return cls(points, changes(a, b), threshold_percent, tuple(unfinished), rate_rps)

    @property
    def regressions(self) -> pd.DataFrame:
        """The points that are lost or worse in B."""
        return self.points[self.points["verdict"].isin(REGRESSIONS)]

    @property
    def summary(self) -> str:
        """A line that counts the verdicts, and one for each reason why they are incomplete."""
        counts = self.points["verdict"].value_counts()
        total = counted(len(self.points), "point")
        tallies = [f"{counts[verdict]} {verdict}" for verdict in VERDICTS if verdict in counts]
        lines = [f"{total}: {', '.join(tallies)} (threshold {self.threshold_percent:g}%)."]
        limits = self.changes[self.changes["what"] == P99_LIMIT]
        lines += map(_about_limits, limits["a"], limits["b"], strict=True)
        lines += [
            f"{side} is unfinished, so the comparison fails. Resume its sweep, or let it finish."
            for side in self.unfinished
        ]
        if self.unshared_rate_rps:
            lines.append(
                "A and B share no request rate, so latency is not compared, and the comparison "
                f"fails. Rerun B with: --set reference_rate_rps={self.unshared_rate_rps:g}"
            )
        return "\n".join(lines)

    def __bool__(self) -> bool:
        return self.regressions.empty and not (self.unfinished or self.unshared_rate_rps)

    def __repr__(self) -> str:
        worse = self.regressions["verdict"] + ": " + self.regressions["point"]
        return "\n".join([self.summary, *worse])


def _about_limits(limit_a: str, limit_b: str) -> str:
    """Return what two different p99 limits mean for a comparison, given as in `changes`."""
    text_a, text_b = (each if each == _NONE else f"{each} ms" for each in (limit_a, limit_b))
    side, limit = ("A", limit_b) if limit_a == _NONE else ("B", limit_a)
    return (
        f"The p99 limits differ (A: {text_a}, B: {text_b}), so the rates within them are not "
        f"compared. Rerun {side} with: --set {P99_LIMIT}={limit}"
    )


def compare(a: Sweep, b: Sweep, threshold: float = THRESHOLD) -> pd.DataFrame:
    """Return a row for each point in `all_runs` of either sweep, the worst first.

    `threshold` is the share by which a measure may become worse. The columns are:

    - `point`, which is its name, and the settings that distinguish points.
    - `runs_a`, `runs_b`: the number of runs. `repeats_a`, `repeats_b`: how many of them are valid.
    - `failures_b`: why the other runs of B are not valid.
    - `compared`: the `COMPARED_METRICS` that are compared at its load, separated by spaces.
    - For each of `COMPARED_METRICS`:
      - `<measure>_a`, `<measure>_b`: the medians.
      - `<measure>_a_text`, `<measure>_b_text`: the medians as text, with the mark of a bound.
      - `<measure>_change`: the relative change; inf from 0, nan if not measured or `compared`.
      - `<measure>_change_low`, `<measure>_change_high`: its interval; nan from 0, too.
    - For each of `DECIDING_METRICS`, `<measure>_verdict`; "not measured" unless it is `compared`.
    - `verdict`: the worst of the compared ones, unless the point is lost or only one side has it.
    """
    runs_a, runs_b = _prepare_for_matching(a, b)
    keys = _matching_keys(runs_a, runs_b)
    points_a, points_b = group_by_point(runs_a, keys), group_by_point(runs_b, keys)
    points = sorted(points_a | points_b)
    sides_a = _build_sides([points_a.get(point, []) for point in points])
    sides_b = _build_sides([points_b.get(point, []) for point in points])
    with_rates = bool(runs_a[_IS_RATE].any() or runs_b[_IS_RATE].any())
    rows = [
        _compare_point(keys, *sides, _compared_measures(*sides, has_rates=with_rates), threshold)
        for sides in zip(sides_a, sides_b, strict=True)
    ]
    rows += _compare_within_limit(a, b, keys, threshold)
    rows.sort(key=_sort_key)
    return pd.DataFrame(rows)


def changes(a: Sweep, b: Sweep) -> pd.DataFrame:
    """Return the settings, code, versions and machine that differ: a row each, all of it text.

    Columns: `kind` ("configuration", "code", "versions" or "machine"), `what` (a column of the
    run table, "p99_limit_ms" or "hardware"), `a` and `b` (the values that only one side has).
    Settings are compared between matching points, if there are any. A commit that ends in "-dirty"
    is always listed, because older results do not record its uncommitted changes.
    """
    limit_a, limit_b = (
        f"{limit_ms:g}" if limit_ms else _NONE
        for limit_ms in (a.context.suite.searched_limit_ms, b.context.suite.searched_limit_ms)
    )
    runs_a, runs_b = _prepare_for_matching(a, b)
    keys = _matching_keys(runs_a, runs_b)
    matching_a, matching_b = _runs_of_common_points(runs_a, runs_b, keys)
    settings = [key for key in _SETTINGS if key not in (*keys, "own_files")]
    if matching_a.empty:
        matching_a, matching_b = runs_a, runs_b
        settings = list(_SETTINGS)
    matching_a, matching_b = _with_first_seed(matching_a), _with_first_seed(matching_b)
    versions = [key for key in {**runs_a, **runs_b} if key.endswith("_version")]
    rows = [
        *_differences("configuration", ["suite", *settings, "seed"], matching_a, matching_b),
        *([("configuration", P99_LIMIT, limit_a, limit_b)] if limit_a != limit_b else []),
        *_differences("code", ["own_digests"], matching_a, matching_b),  # The user's own files.
        *_differences("code", ["commit"], runs_a, runs_b),
        *_differences("versions", versions, runs_a, runs_b),
        *_differences("machine", ["cpu_model", "cores", "memory_bytes", "os"], runs_a, runs_b),
    ]
    real_a, real_b = RealHardware.of(runs_a), RealHardware.of(runs_b)
    if real_a and real_b and real_a.text != real_b.text:
        rows.append(("machine", "hardware", real_a.text, real_b.text))
    return pd.DataFrame(rows, columns=["kind", "what", "a", "b"])


def _with_first_seed(runs: pd.DataFrame) -> pd.DataFrame:
    """Return runs with the seed of their first repeat. Each further repeat has the next seed."""
    return runs.assign(seed=runs["seed"] - runs["repeat"])


def _differences(
    kind: str, columns: Sequence[str], runs_a: pd.DataFrame, runs_b: pd.DataFrame
) -> Iterator[tuple[str, str, str, str]]:
    """Yield a `changes` row for each of these columns that differs between A and B."""
    for key in columns:
        values_a = set(runs_a[key]) if key in runs_a else set()
        values_b = set(runs_b[key]) if key in runs_b else set()
        if values_a != values_b or any(str(value).endswith("-dirty") for value in values_a):
            # Each side shows the values that only it has, or else all its values.
            text_a = _list_values((values_a - values_b) or values_a)
            text_b = _list_values((values_b - values_a) or values_b)
            yield kind, key, text_a, text_b


def why_not_comparable(points: pd.DataFrame, a: Sweep, b: Sweep) -> str:
    """Return why no point can be compared, to follow "no point in common"; empty if one can be.

    `points` is the result of `compare` for these sweeps.
    """
    runs_a, runs_b = a.all_runs, b.all_runs
    has_quota_a, has_quota_b = map(_real_hosts_with_quota, (runs_a, runs_b))
    if has_quota_a and has_quota_b and has_quota_a.isdisjoint(has_quota_b):
        return f": only the hosts of {'A' if True in has_quota_a else 'B'} have a soft quota"
    matched = points[~points["verdict"].isin(UNMATCHED)]
    if not matched.empty:
        return " with valid runs in both" if (matched["verdict"] == "not measured").all() else ""
    keys = varying_settings(a, b)
    for key in keys:
        values_a, values_b = set(runs_a[key]), set(runs_b[key])
        if not values_a & values_b:
            return f": {key} is {_list_values(values_a)} in A, {_list_values(values_b)} in B"
    return f": no combination of {', '.join(keys)} is in both"


def _real_hosts_with_quota(runs: pd.DataFrame) -> set[bool]:
    """Return whether unmodelled hosts had a soft quota, for each way in which they ran."""
    return set(without_fits(runs[on_real_hosts(runs)])["soft_quota_cores"] > 0)


def _how_to_repeat(runs_a: pd.DataFrame, runs_b: pd.DataFrame) -> str:
    """Return the options with which B keeps what A had and Paxoscope now chooses, or ""."""
    asked_a, asked_b = as_asked(runs_a), as_asked(runs_b)
    options = [
        f"--set {key}={values[0]}"
        for key in Chosen(load=True, frames=True, cpus=True, store=True).settings
        if len(values := asked_a[key].unique().tolist()) == 1
        if values[0] not in (CHOSEN, *asked_b[key])
    ]
    return f"; to repeat A, rerun B with: {' '.join(options)}" if options else ""


def unshared_reference_rate_rps(a: Sweep, b: Sweep) -> float | None:
    """Return A's reference rate, if both sides have one but share no rate to compare latency at."""
    rates_a, rates_b = (reference_order(side.all_runs, side.context) for side in (a, b))
    return rates_a[0] if rates_a and rates_b and set(rates_a).isdisjoint(rates_b) else None


# --- Matching points ----------------------------------------------------------------------------


def varying_settings(a: Sweep, b: Sweep) -> list[str]:
    """Return the settings that distinguish points; none if each side has a single point."""
    return _matching_keys(*_prepare_for_matching(a, b))


def as_matched(sweep: Sweep) -> pd.DataFrame:
    """Return the runs of one side that can match another's, with the settings that must agree."""
    return _prepare_for_matching(sweep, sweep)[0]


def _matching_keys(prepared_a: pd.DataFrame, prepared_b: pd.DataFrame) -> list[str]:
    swept = {*swept_settings(prepared_a), *swept_settings(prepared_b)}
    keys = [key for key in _SETTINGS if key in swept]
    # `own_files` numbers the versions of a user's files within one result set. Only their digests
    # can be compared between two sets.
    return ["own_digests" if key == "own_files" else key for key in keys]


def _prepare_for_matching(a: Sweep, b: Sweep) -> list[pd.DataFrame]:
    """Return both sides' runs with their settings as the user asked for them.

    A peak search chooses settings such as the clients, and may choose differently in A and B. These
    values become placeholders. The runs below the peak are dropped, except at one request rate: the
    first in `reference_order` that both sides have, or else each side's own reference rate.
    """
    rates_a, rates_b = (reference_order(side.all_runs, side.context) for side in (a, b))
    shared = [rate for rate in rates_b if rate in rates_a]
    prepared = []
    for runs, rates in ((a.all_runs, rates_a), (b.all_runs, rates_b)):
        is_at_reference = runs["arrival_rate_rps"].isin((shared or rates)[:1])
        kept = runs[is_at_reference | ~runs["peak_role"].isin(LOWER_LOADS)]
        facts: dict[str, Any] = {
            _IS_PEAK: [is_searched_peak(run) for run in runs_in(kept)],
            _IS_RATE: kept["peak_role"] == RATE,
            RATE_GAP: rate_gaps(kept),  # It needs the duration, which a search may have chosen.
        }
        prepared.append(as_asked(_with_overload(kept)).copy().assign(**facts))
    return prepared


def _with_overload(runs: pd.DataFrame) -> pd.DataFrame:
    """Give runs of earlier releases a value in the column `overloaded`."""
    if runs["overloaded"].notna().all():
        return runs
    overloaded = (~sustained_load(runs)).astype(float).where(runs["faults"] == "")
    return runs.assign(overloaded=runs["overloaded"].fillna(overloaded))


def _runs_of_common_points(
    runs_a: pd.DataFrame, runs_b: pd.DataFrame, keys: Sequence[str]
) -> tuple[pd.DataFrame, ...]:
    """Return each side's runs at the points that both sides have."""
    if not keys:
        return runs_a, runs_b
    points_a, points_b = (pd.MultiIndex.from_frame(runs[list(keys)]) for runs in (runs_a, runs_b))
    return runs_a[points_a.isin(points_b)], runs_b[points_b.isin(points_a)]


def _list_values(values: set[Any]) -> str:
    shown = sorted(values)[:_VALUES_SHOWN]
    texts = [AUTO if value == CHOSEN else format_value(value) for value in shown]
    if len(values) > _VALUES_SHOWN:
        texts.append("...")
    return ", ".join(texts) or _NONE


def group_by_point(runs: pd.DataFrame, keys: Sequence[str]) -> dict[_PointKey, list[Run]]:
    """Return the runs of each point, by the values of its `keys`."""
    points: dict[_PointKey, list[Run]] = {}
    for row in runs_in(runs):
        points.setdefault(tuple(cell(row, key) for key in keys), []).append(row)
    return points


# --- Changes within a point ---------------------------------------------------------------------


class _Side(NamedTuple):
    """One side's data for a point: its runs, its valid runs, and their medians."""

    runs: Sequence[Run]
    valid: Sequence[Run]
    point: Point


def _build_sides(runs_by_point: Sequence[Sequence[Run]]) -> list[_Side]:
    """Return a `_Side` for each point, given its runs in A or B."""
    valid_by_point = [list(filter(is_valid_run, runs)) for runs in runs_by_point]
    return list(map(_Side, runs_by_point, valid_by_point, summarise(valid_by_point), strict=True))


def _compare_within_limit(
    a: Sweep, b: Sweep, keys: Sequence[str], threshold: float
) -> Iterator[_Row]:
    """Yield a row for each design's highest rate within the p99 limit that both sides share."""
    limit_ms, other_ms = (
        side.context.operating_point(side.all_runs).p99_limit_ms for side in (a, b)
    )
    if not limit_ms or limit_ms != other_ms:
        return
    keys = [key for key in keys if key != "arrival_rate_rps"]
    sides_a, sides_b = (dict(_sides_within(side.all_runs, keys, limit_ms)) for side in (a, b))
    for design in sorted(sides_a.keys() & sides_b.keys()):
        row = _compare_point(keys, sides_a[design], sides_b[design], [THROUGHPUT], threshold)
        yield row | {"point": f"{row['point'] if keys else ''} p99_limit_ms={limit_ms:g}".strip()}


def _sides_within(
    runs: pd.DataFrame, keys: Sequence[str], limit_ms: float
) -> Iterator[tuple[_PointKey, _Side]]:
    """Yield each design's highest measured rate within a limit, or else a throughput of 0."""
    open_loops = at_rates(runs[is_valid(runs)])
    asked = as_asked(open_loops).copy().assign(**{RATE_GAP: rate_gaps(open_loops)})
    for design, of_design in group_by_point(asked, keys).items():
        by_rate = group_by_point(pd.DataFrame(of_design), ["arrival_rate_rps"])
        curve = summarise([by_rate[rate] for rate in sorted(by_rate)])
        point = Curve(curve).within(limit_ms).met or with_throughput(curve[0], 0.0)
        repeats = by_rate[point["arrival_rate_rps"],]
        yield design, _Side(repeats, repeats, point)


def _compared_measures(a: _Side, b: _Side, *, has_rates: bool) -> list[str]:
    """Return the `COMPARED_METRICS` that are compared at the load of a point."""
    runs = [*a.runs, *b.runs]
    at_equal_load = [
        key for key in COMPARED_METRICS if MEASURES[key].needs_equal_load(has_rates=has_rates)
    ]
    if any(cell(run, _IS_PEAK) for run in runs):
        return [key for key in COMPARED_METRICS if key not in at_equal_load]
    # A sustained throughput is just the offered rate.
    if all(cell(run, _IS_RATE) and not run["overloaded"] > 0 for run in runs):
        return at_equal_load
    return list(COMPARED_METRICS)


def _compare_point(
    keys: Sequence[str], a: _Side, b: _Side, compared: Sequence[str], threshold: float
) -> _Row:
    """Return the row of a point; one side may have no runs."""
    first_run = (a.runs or b.runs)[0]
    settings = (f"{key}={format_value(cell(first_run, key))}" for key in keys or DEFAULT_POINT_KEYS)
    failures = [failure_reason(run) for run in b.runs if not is_valid_run(run)]
    row: _Row = {
        "point": " ".join(settings),
        **{key: cell(first_run, key) for key in keys},
        "runs_a": len(a.runs),
        "runs_b": len(b.runs),
        "repeats_a": len(a.valid),
        "repeats_b": len(b.valid),
        "failures_b": "; ".join(map(format_value, dict.fromkeys(failures))),
        "compared": " ".join(compared),
    }
    for measure in COMPARED_METRICS:
        times = _times(measure, a, b) if measure in compared else Estimate.single(math.nan)
        row |= _change_columns(measure, a, b, times)
    verdicts = {
        measure: _LABELS[_judge_measure(measure, a, b, threshold)]
        for measure in DECIDING_METRICS
        if measure in compared
    }
    row |= {f"{key}_verdict": verdicts.get(key, _LABELS[None]) for key in DECIDING_METRICS}
    return row | {"verdict": _judge_point(row, list(verdicts.values()))}


def _change_columns(measure: str, a: _Side, b: _Side, times: Estimate) -> _Row:
    before, after = (Estimate.of(side.point, measure) for side in (a, b))
    return {
        f"{measure}_a": before.value,
        f"{measure}_b": after.value,
        f"{measure}_a_text": before.number,
        f"{measure}_b_text": after.number,
        f"{measure}_change": times.value - 1,
        f"{measure}_change_low": times.low - 1,
        f"{measure}_change_high": times.high - 1,
    }


def _times(measure: str, a: _Side, b: _Side) -> Estimate:
    """Return a measure of B relative to A. From 0, the ratio is inf unless B is also 0."""
    before, after = (cell(side.point, measure) for side in (a, b))
    if before == 0:
        return Estimate(1.0 if after == 0 else after * math.inf, math.nan, math.nan)
    return times_of(b.point, a.point, measure)


def _judge_measure(measure: str, a: _Side, b: _Side, threshold: float) -> Verdict | None:
    """Return the verdict on one measure of a point, or None if it was not measured."""
    before, after = (Estimate.of(side.point, measure) for side in (a, b))
    if a.valid and b.valid and (before.is_overloaded or after.is_overloaded):
        if before.is_overloaded == after.is_overloaded:  # Only the throughput can decide.
            return Verdict.TIE
        return Verdict.WORSE if after.is_overloaded else Verdict.BETTER
    times = _times(measure, a, b)
    if math.isnan(times.value):
        has_no_ratio = a.valid and b.valid and any(is_off_rate(s.point, measure) for s in (a, b))
        return Verdict.INCONCLUSIVE if has_no_ratio else None
    threshold += 1e-9  # Allow for rounding.
    is_worse = (times.value - 1) * DECIDING_METRICS[measure] > 0
    # If a value is only a lower bound, the true one may be higher, which may change the verdict.
    if abs(times.value - 1) < threshold:  # The threshold applies only to the medians.
        return Verdict.INCONCLUSIVE if after.may_be_higher else Verdict.TIE
    better_side = before if is_worse else after
    gains_by_lagging = not is_worse and after.may_be_lower and not before.may_be_lower
    if not judge(times, threshold).is_clear or better_side.may_be_higher or gains_by_lagging:
        return Verdict.INCONCLUSIVE
    return Verdict.WORSE if is_worse else Verdict.BETTER


def _judge_point(row: _Row, verdicts: Sequence[Label]) -> Label:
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
