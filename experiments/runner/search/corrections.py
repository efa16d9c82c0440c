"""Applies the fixes of warnings to the settings that a search has chosen.

A warning such as "Warm up longer" is an instruction to whoever chose the value. If a search did, it
applies the fix and measures the point again, with all its repeats. That is a further attempt at the
same question. The replaced attempt stays in the folder, but readers do not get it.

Only a warning causes another attempt, never the measured value itself.
"""

from collections.abc import Callable, Iterable, Iterator
from functools import cached_property

import pandas as pd

from experiments.analysis.warnings.fixes import Change, Fix, FixRecipe
from experiments.analysis.warnings.result_checks import at_percentile, check_results, group_by_rule
from experiments.analysis.warnings.rule import Rule
from experiments.analysis.warnings.rules import RULES
from experiments.schema.peak_roles import AT, LOWER_LOADS
from experiments.schema.rows import Run
from experiments.schema.validity import is_valid_run
from experiments.storage.answers import Answers
from experiments.suite import Suite, run_of
from experiments.suite.run_config import RunConfig

CORRECTIONS_MAX = 2

Correct = Callable[[RunConfig, Change], RunConfig | None]
"""Returns a point with as much of a change as a search may make, or None if it may make none."""


class Corrections:
    """Decides which points of a suite get a further attempt, from the warnings about their runs."""

    def __init__(self, suite: Suite, answers: Answers) -> None:
        self._suite = suite
        self.answers = answers

    def latest(self, point: RunConfig, correct: Correct, made: int = 0) -> RunConfig:
        """Return `point`, or its correction if one of its runs calls for it.

        `made` is the number of corrections that have led to `point`.
        """
        for _ in range(made, CORRECTIONS_MAX):
            fixes = (self._fixes.get(row["run_id"]) for row in self.valid_rows(point))
            attempts = (correct(point, fix) for fix in fixes if fix)
            if (corrected := next(filter(None, attempts), None)) is None:
                break
            point = corrected
        return point

    def valid_rows(self, point: RunConfig) -> Iterator[Run]:
        """Yield the valid runs among the repeats that the suite asks for, in their order."""
        for repeat in range(self._suite.repeats):
            row = self.answers.row_of(run_of(self._suite, point, repeat))
            if row is not None and is_valid_run(row):
                yield row

    @cached_property
    def _fixes(self) -> dict[str, Change]:
        """The change that clears all warnings about a run, by run_id."""
        rows = self.answers.rows
        measured = [row for row in rows.values() if row["peak_role"] in (AT, *LOWER_LOADS)]
        warnings = at_percentile(check_results(pd.DataFrame(measured)))
        pairs = zip(warnings["rule"], warnings["run_id"], strict=True)
        is_fixed = [self._invalidates(RULES[name], rows[run_id]) for name, run_id in pairs]
        return {
            str(run_id): _merged(summary.fix for summary in group_by_rule(of_run))
            for run_id, of_run in warnings.loc[is_fixed].groupby("run_id")
        }

    def _invalidates(self, rule: Rule, row: Run) -> bool:
        """Return whether a rule has a fix, and concerns a number that the results show."""
        hides_latency = bool(self._suite.load) and row["peak_role"] == AT
        is_shown = rule.scope == "valid runs" or not hides_latency
        return is_shown and rule.severity == "warning" and isinstance(rule.fix_recipe, FixRecipe)


def _merged(fixes: Iterable[Fix | None]) -> Change:
    return {key: value for fix in fixes if fix for key, value in fix.change.items()}
