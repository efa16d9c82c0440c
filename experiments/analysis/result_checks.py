"""Finds the runs whose numbers may mislead, and summarises the warnings about them.

This module applies the `rules` to a table of runs. Runs that failed or were unsafe get an error,
and no other warning. `check_results` returns a warning for each run, and `group_by_rule` merges
those of one rule.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple, get_args

import pandas as pd

from experiments.analysis import wording
from experiments.analysis.affected_points import PointNames
from experiments.analysis.rule import Change, Rule, Severity
from experiments.analysis.rules import MIXED_FRAMES, RULES, TOO_SHORT
from experiments.analysis.run_facts import ROUNDING, facts_by_scope, frame_limits
from experiments.results.estimates.points import is_valid
from experiments.results.metrics.offered_load import KEPT_UP_SHARE, NOISE_SIGMAS, sustained_load

# Programs for earlier releases also import from here what other modules define.
__all__ = [
    "COLUMNS", "KEPT_UP_SHARE", "MIXED_FRAMES", "NOISE_SIGMAS", "PERCENTILE", "RULES", "TOO_SHORT",
    "Rule", "RuleSummary", "Severity", "at_percentile", "check_comparable", "check_results",
    "group_by_rule", "sustained_load",
]  # fmt: skip

COLUMNS = ("run_id", "rule", "severity", "words", "percentile")
"""The columns of a table of warnings. `percentile` is empty unless a warning is about one."""

PERCENTILE = "latency_ms_p99"
"""The percentile whose warnings are shown by default."""


class RuleSummary(NamedTuple):
    """The warnings of one rule about several runs, as a single warning."""

    name: str
    rule: Rule
    """The rule, whose advice lacks the settings that these runs have already."""
    runs: int
    """The number of runs."""
    words: str
    """The warning about these runs together, without its last full stop."""
    points: str = ""
    """The names of the points of these runs; empty if they are unknown or need no name."""
    changes: tuple[Change, ...] = ()
    """The advice of the rule, as far as it is to change settings."""

    @property
    def affected(self) -> str:
        """The sentence that names the points, if they have names."""
        return f"Affected points: {self.points}." if self.points else ""

    @property
    def text(self) -> str:
        """The whole warning: the observation, the advice and the affected points."""
        return f"{self.words}. {self.rule.advice} {self.affected}".strip()


def check_results(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the warnings about runs: a row for each run, rule and percentile, with `COLUMNS`.

    If the runs have a `folder`, so do the warnings.
    """
    tables = facts_by_scope(runs)
    folder = ["folder"] if "folder" in runs else []
    rows = []
    for name, rule in RULES.items():
        table = tables[rule.scope]
        is_found = rule.finds(table).astype(bool)
        if not is_found.any():  # Most rules find nothing, and selecting from a wide table is slow.
            continue
        matching_rows = table.loc[is_found, [*_needed_columns(rule), *folder]]
        for facts in matching_rows.to_dict("records"):
            words = wording.of_run(rule.words, facts)
            row = (facts["run_id"], name, rule.severity, words, facts["percentile"])
            rows.append((*row, *(facts[column] for column in folder)))
    # The dtype `str` would turn `Words` into plain text.
    warnings = pd.DataFrame(rows, columns=[*COLUMNS, *folder], dtype=object)
    return warnings.astype({column: str for column in [*COLUMNS, *folder] if column != "words"})


def _needed_columns(rule: Rule) -> list[str]:
    """Return the columns that the warning and the advice of a rule depend on."""
    return sorted({"run_id", "percentile", *wording.columns(rule.words), *rule.advice_columns})


def at_percentile(warnings: pd.DataFrame, percentile: str = PERCENTILE) -> pd.DataFrame:
    """Return the warnings without those about other percentiles than the one in this column."""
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
    warning = wording.of_run(rule.words, {"frame_limits": limits})
    words = pd.Series([warning] * len(affected_runs), affected_runs.index, object)
    return affected_runs.assign(rule=MIXED_FRAMES, severity=rule.severity, words=words)


def group_by_rule(warnings: pd.DataFrame, runs: pd.DataFrame | None = None) -> list[RuleSummary]:
    """Return a summary of the warnings of each rule: errors, then warnings, then notes.

    If `runs` are given, each summary names the points among them that it is about.
    """
    point_names = None if runs is None or warnings.empty else PointNames(runs)
    summaries = []
    for name, of_rule in warnings.groupby("rule", sort=False):
        summary = _summarise(str(name), list(of_rule["words"]))
        if point_names is not None:
            summary = summary._replace(points=point_names.describe(of_rule))
        summaries.append(summary)
    severities = get_args(Severity)
    return sorted(summaries, key=lambda summary: severities.index(summary.rule.severity))


def _summarise(name: str, warnings: Sequence[str]) -> RuleSummary:
    """Return the warnings of one rule as a single one."""
    rule = RULES[name]
    runs = [warning.facts for warning in warnings if isinstance(warning, wording.Words)]
    if len(runs) < len(warnings):  # Warnings that were read from a file have only their text.
        return RuleSummary(name, rule, len(warnings), warnings[0], changes=rule.changes([]))
    count = len(runs)
    if rule.counts_points:
        # Each run counts as its share of a point.
        count = math.ceil(sum(1 / run["repeats"] for run in runs) - ROUNDING)
    words = wording.of_group(rule.words, runs, count)
    rule = rule.without_settings_in_force(runs)
    return RuleSummary(name, rule, len(runs), words, changes=rule.changes(runs))
