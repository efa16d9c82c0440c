"""The caveats of a comparison table. Tags, footnotes, the terminal and captions all print these.

`comparison_table.marks` has decided where each one appears.
"""

from collections import defaultdict
from collections.abc import Collection, Sequence
from enum import Enum, auto
from itertools import groupby
from operator import attrgetter, itemgetter
from typing import NamedTuple, assert_never

from actors.notation.formatting import counted, joined, listed
from experiments.analysis.comparison_table.marks import (
    ALL_MARKS,
    UNANSWERED,
    Basis,
    ColumnMarks,
    Reason,
    tagged_warnings,
)
from experiments.analysis.comparison_table.table import ComparisonTable, Row
from experiments.analysis.curves.light_load import BUSY_SHARE
from experiments.analysis.estimates.cell import Cell
from experiments.analysis.estimates.estimate import AT_LEAST
from experiments.analysis.estimates.precision import REPEATS_MIN
from experiments.analysis.estimates.ratio import TIE_SHARE, mixes_quotas
from experiments.analysis.sweep import Sweep
from experiments.analysis.warnings.fixes import Fix, PeakSearch, two_digits
from experiments.analysis.warnings.hardware_rules import MIXED_HARDWARE
from experiments.analysis.warnings.result_checks import (
    RuleSummary,
    group_by_rule_among,
)
from experiments.analysis.warnings.rules import ABOUT_LAG, BUSY_MACHINE, RULES, RUN_LONGER
from experiments.schema.bottleneck import Cause, CauseKind, busiest_resource, cause_of, is_queueing
from experiments.schema.bottleneck_names import short_name
from experiments.schema.measures import MEDIAN
from experiments.schema.peak_roles import BEST, RATE
from experiments.schema.points import FOLDER
from experiments.schema.rows import Point
from experiments.schema.validity import is_on_other_hardware
from experiments.suite import AUTO
from experiments.text.tags import rule_name
from experiments.text.two_limits import both_limits_phrase

_LIMITING_SETTING_RULES = [
    name for name, rule in RULES.items() if rule.is_about_peak and rule.severity == "warning"
]
_BELOW_PEAK_RULES = ("client-bound", *_LIMITING_SETTING_RULES)
"""The warnings that add nothing to a lower bound and its bottleneck."""


class Scope(Enum):
    """The widest part of a table that a caveat applies to."""

    SWEEP = auto()
    COLUMN = auto()
    CELL = auto()


class Caveat(NamedTuple):
    """One reason to read some numbers with care."""

    label: str
    """A few words, such as "short warm-up"."""
    detail: str
    """What was observed and what it means, as sentences."""
    fix: Fix | None = None
    rules: Collection[str] = ()
    """The warnings that it states. A view must not list them again."""
    scope: Scope = Scope.SWEEP
    reason: Reason | None = None
    """Why numbers carry its mark. A caveat about the whole sweep has no mark."""

    @property
    def mark(self) -> str:
        """Its mark, or ""."""
        return self.reason.mark if self.reason else ""

    @property
    def text(self) -> str:
        """The label and the detail, without the fix."""
        return f"{self.label.capitalize()}. {self.detail}"


class Footnote(NamedTuple):
    """The caveats that share a mark."""

    mark: str
    caveats: Sequence[Caveat]

    @property
    def labels(self) -> str:
        """The labels as one sentence."""
        return f"{', '.join(dict.fromkeys(each.label for each in self.caveats)).capitalize()}."

    @property
    def fix(self) -> Fix | None:
        """One change that applies all their fixes."""
        fixes = [each.fix for each in self.caveats if each.fix]
        actions = listed(dict.fromkeys(fix.action.lower() for fix in fixes)) if fixes else ""
        change = {key: value for fix in fixes for key, value in fix.change.items()}
        return Fix(actions.capitalize(), change) if fixes else None


def footnotes(caveats: Sequence[Caveat]) -> list[Footnote]:
    """Group the `marked_caveats` into one footnote per mark."""
    return [Footnote(mark, list(group)) for mark, group in groupby(caveats, attrgetter("mark"))]


def sweep_caveats(sweep: Sweep, table: ComparisonTable) -> list[Caveat]:
    """Return the caveats that apply to the whole sweep."""
    rules, total = tagged_warnings(table), int((~is_on_other_hardware(sweep.runs)).sum())
    if not any(row.is_below_peak for row in table.rows):  # Otherwise a lower bound states them.
        counts = sweep.warnings["rule"].value_counts()
        rules += [name for name in _LIMITING_SETTING_RULES if 2 * counts.get(name, 0) > total]
    caveats = [
        _of_warning(each, names_points=False)._replace(
            label=f"{counted(each.runs, 'run')} on other hardware"
        )
        for each in _summaries(sweep, [MIXED_HARDWARE] if total < len(sweep.runs) else [])
    ]
    for summary in _summaries(sweep, rules):
        is_partial = summary.runs < total
        caveat = _of_warning(summary, names_points=is_partial)
        extent = f" in {summary.runs:,} of {total:,} runs" if is_partial else ""
        caveats.append(caveat._replace(label=caveat.label + extent))
    return [*_of_two_limits(table), *_of_mixed_quotas(table), *caveats]


def _of_two_limits(table: ComparisonTable) -> list[Caveat]:
    """Return a caveat if a sweep and its baseline have searched different p99 limits."""
    limits_ms = table.context.differing_limits_ms
    if not (limits_ms and table.p99_limit_ms):
        return []
    *_, current_ms = limits_ms.values()
    limits = both_limits_phrase(table.context)
    detail = f"The throughput is {limits}, so it has no ratio to the baseline."
    fix = Fix("Rerun the baseline", {"p99_limit_ms": f"{current_ms:g}"})
    return [Caveat("different p99 limits", detail, fix)]


def _of_mixed_quotas(table: ComparisonTable) -> list[Caveat]:
    """Return a caveat if rows lack a ratio because only one of them had a soft quota."""
    is_mixed = any(
        mixes_quotas(row.cell(measure).point, other.cell(measure).point)
        for row in table.rows
        for other in filter(None, (row.baseline, row.origin))
        for measure in (table.question.measure, MEDIAN)
    )
    detail = "A CPU quota changes the hosts, so runs with and without one share no ratio."
    return [Caveat("with and without a quota", detail)] if is_mixed else []


def marked_caveats(
    sweep: Sweep,
    table: ComparisonTable,
    rows: Sequence[Row],
    columns: Sequence[ColumnMarks],
    stated: Sequence[Caveat] = (),
) -> list[Caveat]:
    """Return a caveat for each reason that marks these rows or their headings, unless `stated`."""
    known = {each.reason for each in stated}
    marked = {key: cells for key, cells in _marked_cells(rows, columns).items() if key not in known}
    names = [reason.cause for reason in marked if isinstance(reason.cause, str)]
    measures = {cell.measure for cells in marked.values() for cell in cells}
    summaries = {each.name: each for each in _summaries(sweep, names, measures)}
    baseline = table.context.baseline.name
    on_headings = {reason for column in columns for reason in column.shared}
    caveats = []
    for reason in sorted(marked, key=lambda each: ALL_MARKS.index(each.mark)):
        scope = Scope.COLUMN if reason in on_headings else Scope.CELL
        if isinstance(reason.cause, str):
            is_ambiguous = len(names) > 1 and scope is Scope.CELL  # All warnings share one mark.
            caveat = _of_warning(summaries[reason.cause], names_points=is_ambiguous)
        else:
            points = [cell.point for cell in marked[reason]]
            caveat = _of_basis(reason.cause, reason.mark, points, sweep, table)
        if baseline and all(cell.point.get(FOLDER) == baseline for cell in marked[reason]):
            caveat = caveat._replace(fix=None)  # A fix reruns the current sweep, which is fine.
        caveats.append(caveat._replace(scope=scope, reason=reason))
    return caveats


def queueing_caveats(table: ComparisonTable) -> list[Caveat]:
    """Return a caveat if all rows have one client count, at which some saturate a resource."""
    points = [row.highest for row in table.rows]
    has_one_count = not (table.question.has_common_loads or any(row.loads for row in table.rows))
    is_closed = not any(point["arrival_rate_rps"] or point["peak_role"] == BEST for point in points)
    if not (has_one_count and is_closed and any(map(is_queueing, points))):
        return []
    detail = "With a saturated resource, latency is just clients / throughput."
    has_peaks = not any(point["faults"] or point["pairing"] == "duet" for point in points)
    is_auto = table.context.suite.load  # Its open loops have not finished.
    fix = Fix("Compare at equal load", {"load": AUTO}) if has_peaks and not is_auto else None
    return [Caveat("queueing", detail, fix, scope=Scope.COLUMN)]


def _marked_cells(rows: Sequence[Row], columns: Sequence[ColumnMarks]) -> dict[Reason, list[Cell]]:
    """Return the cells that each reason marks. A ratio counts as its numerator."""
    marked = defaultdict(list)
    for column in columns:
        for row in rows:
            if (number := column.number_of(row)) is None:
                continue
            for reason in column.stated(number):
                marked[reason].append(number if isinstance(number, Cell) else number.cell)
    return marked


def _summaries(
    sweep: Sweep, rules: Collection[str], measures: Collection[str] = ()
) -> list[RuleSummary]:
    """Summarise some rules' warnings, at each run's highest percentile among `measures`."""
    if not rules:
        return []
    found = sweep.warnings
    found = found[found["rule"].isin(list(rules)) & found["percentile"].isin(["", *measures])]
    identity = found.columns.intersection(["folder", "run_id", "rule"])
    found = found.drop_duplicates(list(identity), keep="last")
    return group_by_rule_among(found, sweep.runs, sweep.context.suite)


def _of_warning(summary: RuleSummary, *, names_points: bool) -> Caveat:
    affected = summary.affected if names_points else ""
    detail = joined(f"{summary.message}.", affected, summary.rule.manual_fix)
    return Caveat(rule_name(summary.name), detail, summary.fix, [summary.name])


def _of_basis(
    basis: Basis, mark: str, points: Sequence[Point], sweep: Sweep, table: ComparisonTable
) -> Caveat:
    match basis:
        case Basis.BELOW_PEAK:
            caveat = Caveat("lower bound", *_below_peak(points, table), _BELOW_PEAK_RULES)
        case Basis.CUT_SHORT:
            detail = "Requests were still waiting when the load ended."
            caveat = Caveat("lower bound", detail, _outlast_waits(points), [UNANSWERED])
        case Basis.UNSUSTAINABLE:
            detail = "A replica kept falling behind, so this throughput is an upper bound."
            fix = next((each.fix for each in _summaries(sweep, ABOUT_LAG) if each.fix), None)
            caveat = Caveat("not sustainable", detail, fix, list(ABOUT_LAG))
        case Basis.DISTURBED:
            detail = f"Other programs slowed these runs. {RULES[BUSY_MACHINE].manual_fix}"
            caveat = Caveat("busy machine", detail)
        case Basis.BOUNDED_BASELINE:
            bound = "an upper" if mark == AT_LEAST else "a lower"
            caveat = Caveat("bounded ratio", f"Its baseline is {bound} bound.")
        case Basis.BOTH_BOUNDED:
            caveat = Caveat("inconclusive", "Both numbers are only bounds.")
        case Basis.NOISE:
            repeats = max(REPEATS_MIN, 2 * max(int(point["repeats"]) for point in points))
            fix = Fix("Add repeats", {"repeats": repeats})
            caveat = Caveat("inconclusive", "The difference may be noise.", fix, ["few-repeats"])
        case Basis.BUSY:
            caveat = _of_busy_prices(table)
        case Basis.INTERPOLATION:
            caveat = _of_interpolation(table)
        case Basis.TIE:
            caveat = Caveat("tie", f"The difference is below {TIE_SHARE:.0%}.")
        case _:
            assert_never(basis)
    return caveat


def _of_interpolation(table: ComparisonTable) -> Caveat:
    limit_ms, rate_rps = table.operating_point
    fix = Fix("Measure this limit", {"p99_limit_ms": f"{limit_ms:g}"})
    if rate_rps:
        fix = Fix("Measure this rate", {"arrival_rate_rps": f"{rate_rps:g}"})
    return Caveat("interpolated", "A preview between measured rates, with its 95% interval.", fix)


def _of_busy_prices(table: ComparisonTable) -> Caveat:
    """Return the caveat of the prices that include queueing. It names the busiest of their runs."""
    cells = (row.cell(MEDIAN) for row in table.folded)
    point = max((each.point for each in cells if each.is_busy), key=itemgetter("busiest_share"))
    busiest = f"{short_name(busiest_resource(point))} at {point['busiest_share']:.0%}"
    detail = f"This ratio includes queueing ({busiest}), and may differ at light load."
    rate_rps = two_digits(BUSY_SHARE * point["arrival_rate_rps"])
    fix = Fix("Use a lower rate", {"reference_rate_rps": rate_rps})
    is_given = table.context.suite.first_rate_rps
    return Caveat("busy hosts", detail, None if is_given else fix)


def _below_peak(points: Sequence[Point], table: ComparisonTable) -> tuple[str, Fix | None]:
    """Return why some points missed their peak, and how to reach it."""
    if all(cause_of(point).kind is CauseKind.HARNESS for point in points):
        detail = "The machine or the load generator saturated before any host did."
        return f"{detail} Use modelled hosts or more machines.", None
    if table.p99_limit_ms and all(point["peak_role"] == RATE for point in points):
        return "A higher rate may meet the limit too, but was not measured.", None
    if any(point["peak_role"] == RATE for point in points):
        return "The run at the peak has failed, or has not finished.", None
    if any(cause_of(point) is Cause.OFFERED_RATE for point in points):
        rate_rps = two_digits(2 * table.points["arrival_rate_rps"].max())
        fix = Fix("Offer more load", {"arrival_rate_rps": rate_rps})
        return "The system kept up with the offered load.", fix.keeping_axes(
            table.points, table.context.suite
        )
    return "The peak was not reached.", PeakSearch(kept=table.question.varied).fix(points)


def _outlast_waits(points: Sequence[Point]) -> Fix | None:
    """Return a fix that runs longer, unless the service was down and may never recover."""
    if all(point["outage"] for point in points):
        return None
    return Fix(RUN_LONGER, {"duration_s": two_digits(2 * max(p["duration_s"] for p in points))})
