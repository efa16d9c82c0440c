"""Decides where a reproduction shows a warning: at the claims that it affects, or once as a tag."""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple, Self

import pandas as pd

from experiments.analysis import group_by_rule
from experiments.analysis.warnings.result_checks import RuleSummary
from experiments.analysis.warnings.rules import RULES, TOO_SHORT
from experiments.metrics.window_latency import PERCENTILES
from experiments.reproduction.claims import CLAIMS, Claim
from experiments.reproduction.groups import is_testable
from experiments.schema import is_valid
from experiments.storage.reproduction_files import Score


class ClaimWarnings(NamedTuple):
    """The warnings about the numbers that decide claims."""

    general: Sequence[str] = ()
    """The rules that concern most runs, or most of several claims. No claim repeats them."""
    by_claim: Mapping[str, Sequence[str]] = {}
    """All other warnings, as sentences, by claim id."""

    @classmethod
    def of(cls, scores: Sequence[Score], runs: pd.DataFrame, warnings: pd.DataFrame) -> Self:
        """Sort the warnings about testable claims. Both tables have the column `suite`."""
        valid = runs[is_valid(runs)]
        ids = {score["id"] for score in scores if is_testable(score)}
        found = {
            claim.claim_id: _warnings_about(claim, valid, warnings)
            for claim in CLAIMS
            if claim.claim_id in ids
        }
        claims_by_rule = Counter(each.name for summaries in found.values() for each in summaries)
        runs_by_rule = Counter(warnings["rule"])
        general = [
            rule
            for rule, claims in claims_by_rule.items()
            if claims > max(1, len(found) / 2) or 2 * runs_by_rule[rule] > len(valid)
        ]
        by_claim = {
            claim_id: [f"{each.message}." for each in summaries if each.name not in general]
            for claim_id, summaries in found.items()
        }
        return cls(general, by_claim)


def _warnings_about(claim: Claim, runs: pd.DataFrame, warnings: pd.DataFrame) -> list[RuleSummary]:
    deciding_runs = claim.chosen(runs[runs["suite"].isin(claim.suites)])
    warnings = warnings.merge(deciding_runs[["suite", "run_id"]])
    rules = {name for name, rule in RULES.items() if any(map(rule.is_about, claim.columns))}
    if not any(column in PERCENTILES for column in claim.columns):
        rules.discard(TOO_SHORT)  # It concerns only percentiles.
    return group_by_rule(warnings[warnings["rule"].isin(rules)])
