"""Finds the runs whose numbers may mislead, and summarises the warnings about them.

This module applies the `rules` to a table of runs. Runs that failed or were unsafe get an error,
and no other warning. `check_results` returns warnings per run, and `group_by_rule` merges them per
rule.
"""

import math
from collections.abc import Iterable, Sequence
from typing import NamedTuple, get_args

import pandas as pd

from actors.notation.formatting import joined
from experiments.analysis.last_suite import LastSuite
from experiments.analysis.sweep_context import SweepContext
from experiments.analysis.variation import matching
from experiments.analysis.warnings import templates
from experiments.analysis.warnings.affected_points import PointNames
from experiments.analysis.warnings.fixes import Fix, FixRecipe
from experiments.analysis.warnings.rule import Rule, Severity
from experiments.analysis.warnings.rules import MIXED_FRAMES, RULES
from experiments.analysis.warnings.run_facts import ROUNDING, facts_by_scope, frame_limits
from experiments.schema.peak_roles import as_asked
from experiments.schema.points import POINT
from experiments.schema.validity import is_valid

COLUMNS = ("run_id", "rule", "severity", "words", "percentile")
"""The columns of a table of warnings. `percentile` is empty unless a warning is about one."""

PERCENTILE = "latency_ms_p99"
"""The percentile whose warnings are shown by default."""


class RuleSummary(NamedTuple):
    """The warnings of one rule about several runs, as a single warning."""

    name: str
    rule: Rule
    runs: int
    """The number of runs."""
    message: str
    """The warning about these runs together, without its last full stop."""
    points: str = ""
    """The names of the points of these runs; empty if they are unknown or need no name."""
    fix: Fix | None = None

    @property
    def advice(self) -> str:
        """What to do. Any options come last."""
        return joined(self.rule.manual_fix, self.fix.text if self.fix else "")

    @property
    def affected(self) -> str:
        """The sentence that names the points, if they have names."""
        return f"Affected points: {self.points}." if self.points else ""

    @property
    def text(self) -> str:
        """The whole warning: the observation, the affected points and the advice."""
        return joined(f"{self.message}.", self.affected, self.advice)


def check_results(
    runs: pd.DataFrame, context: SweepContext, rule_names: Iterable[str] | None = None
) -> pd.DataFrame:
    """Return the warnings about runs: a row for each run, rule and percentile, with `COLUMNS`.

    If the runs have a `folder`, so do the warnings. By default, all rules apply.
    """
    tables = facts_by_scope(runs, context)
    folder = ["folder"] if "folder" in runs else []
    rows = []
    for name in rule_names or RULES:
        rule = RULES[name]
        table = tables[rule.scope]
        is_found = rule.finds(table).astype(bool)
        if not is_found.any():  # Most rules find nothing, and selecting from a wide table is slow.
            continue
        found = table[is_found].reset_index(drop=True)
        needed = {"run_id", "percentile", *folder, *templates.columns(rule.message)}
        inputs = rule.fix_recipe.inputs(found) if rule.fix_recipe else {}
        for facts in found[sorted(needed)].assign(**inputs).to_dict("records"):
            message = templates.of_run(rule.message, facts)
            row = (facts["run_id"], name, rule.severity, message, facts["percentile"])
            rows.append((*row, *(facts[column] for column in folder)))
    # The dtype `str` would turn `WarningText` into plain text.
    warnings = pd.DataFrame(rows, columns=[*COLUMNS, *folder], dtype=object)
    return warnings.astype({column: str for column in [*COLUMNS, *folder] if column != "words"})


def at_percentile(warnings: pd.DataFrame, percentile: str = PERCENTILE) -> pd.DataFrame:
    """Drop the warnings about percentiles other than `percentile`, a column name."""
    return warnings[warnings["percentile"].isin(["", percentile])]


def check_comparable(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the warnings that concern several result folders together, with their `folder`.

    `runs` have that column, too, because a run_id is unique only within a folder.
    """
    valid = runs[is_valid(runs)]
    limits = frame_limits(valid)
    affected_runs = valid[["folder", "run_id"]]
    if not limits:
        affected_runs = affected_runs.head(0)
    rule = RULES[MIXED_FRAMES]
    warning = templates.of_run(rule.message, {"frame_limits": limits})
    messages = pd.Series([warning] * len(affected_runs), affected_runs.index, object)
    return affected_runs.assign(rule=MIXED_FRAMES, severity=rule.severity, words=messages)


def group_by_rule(warnings: pd.DataFrame) -> list[RuleSummary]:
    """Return a summary of the warnings of each rule: errors, then warnings, then notes."""
    return _with_strictest_fixes([summary for summary, _ in _by_rule(warnings)])


def group_by_rule_among(
    warnings: pd.DataFrame, runs: pd.DataFrame, suite: LastSuite
) -> list[RuleSummary]:
    """Like `group_by_rule`, but each summary names its points among the `runs` of a suite.

    A fix keeps the suite's axes, and is omitted if other runs have already applied it.
    """
    if warnings.empty:
        return []
    point_names = PointNames(runs)
    summaries = []
    for summary, of_rule in _by_rule(warnings):
        fix = None if _is_already_applied(summary, of_rule, runs) else summary.fix
        summaries.append(summary._replace(points=point_names.describe(of_rule), fix=fix))
    return [
        each._replace(fix=each.fix.keeping_axes(runs, suite)) if each.fix else each
        for each in _with_strictest_fixes(summaries)
    ]


def _by_rule(warnings: pd.DataFrame) -> list[tuple[RuleSummary, pd.DataFrame]]:
    """Return the summary and the warnings of each rule, the most severe first."""
    found = [
        (_summarise(str(name), list(of_rule["words"])), of_rule)
        for name, of_rule in warnings.groupby("rule", sort=False)
    ]
    severities = get_args(Severity)
    return sorted(found, key=lambda pair: severities.index(pair[0].rule.severity))


def _with_strictest_fixes(summaries: Sequence[RuleSummary]) -> list[RuleSummary]:
    return [each._replace(fix=_strictest_fix(each, summaries)) for each in summaries]


def _is_already_applied(summary: RuleSummary, warnings: pd.DataFrame, runs: pd.DataFrame) -> bool:
    """Return whether every affected run has an unaffected counterpart with the fix applied."""
    fix_recipe, fix = summary.rule.fix_recipe, summary.fix
    if not (fix and isinstance(fix_recipe, FixRecipe) and fix.change.keys() <= set(POINT)):
        return False
    is_affected = runs["run_id"].isin(warnings["run_id"])
    is_fixed = is_valid(runs) & ~is_affected
    for key, value in fix.change.items():
        is_fixed &= fix_recipe.is_met(key, runs[key], value)
    if not is_fixed.any():
        return False
    affected, fixed = as_asked(runs[is_affected]), as_asked(runs[is_fixed])
    # A rerun may have a new name, and may also apply the fixes for its length.
    others = [key for key in POINT if key not in (*fix.change, "suite", "warmup_s", "duration_s")]
    return len(matching(affected, fixed, others)) == len(affected)


def _strictest_fix(summary: RuleSummary, summaries: Sequence[RuleSummary]) -> Fix | None:
    """Return a fix that covers all warnings with the same action, so one rerun clears all."""
    fix_recipe, fix = summary.rule.fix_recipe, summary.fix
    if not (fix and isinstance(fix_recipe, FixRecipe)):
        return fix
    change = dict(fix.change)
    for other in (each.fix for each in summaries if each.fix and each.fix.action == fix.action):
        for key in change.keys() & other.change.keys():
            if not fix_recipe.is_met(key, change[key], other.change[key]):
                change[key] = other.change[key]
    return Fix(fix.action, change)


def _summarise(name: str, warnings: Sequence[str]) -> RuleSummary:
    """Return the warnings of one rule as a single one."""
    rule = RULES[name]
    runs = [warning.facts for warning in warnings if isinstance(warning, templates.WarningText)]
    if len(runs) < len(warnings):  # Warnings that were read from a file have only their text.
        return RuleSummary(name, rule, len(warnings), warnings[0])
    count = len(runs)
    if rule.counts_points:
        # Each run counts as its share of a point.
        count = math.ceil(sum(1 / run["repeats"] for run in runs) - ROUNDING)
    message = templates.of_group(rule.message, runs, count)
    fix = rule.fix_recipe.fix(runs) if rule.fix_recipe else None
    return RuleSummary(name, rule, len(runs), message, fix=fix)
