"""Applies the fixes of warnings to the settings that Paxoscope has chosen.

A warning such as "Warm up longer" is an instruction to whoever chose the value. If Paxoscope did,
it applies the fix and measures the point again, with all its repeats. That is a further attempt at
the same question. The replaced attempt stays in the folder, but readers do not get it.

Only a warning causes another attempt, never the measured value itself.
"""

from collections.abc import Callable, Iterable, Iterator
from functools import cached_property

import pandas as pd

from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.fixes import Change, Fix, FixRecipe
from experiments.analysis.warnings.result_checks import at_percentile, check_results, group_by_rule
from experiments.analysis.warnings.rule import Rule
from experiments.analysis.warnings.rules import RULES
from experiments.runner.planning.method import Method
from experiments.schema.peak_roles import AT, TRIAL
from experiments.schema.rows import Run
from experiments.schema.validity import is_unsafe_run, is_valid_run
from experiments.storage.answers import Answers
from experiments.suite import Suite, run_of
from experiments.suite.run_config import RunConfig

CORRECTIONS_MAX = 2

Correct = Callable[[RunConfig, Change], RunConfig | None]
"""Returns a point with as much of a change as its open settings allow; None if that is none."""


class Corrections:
    """Decides which points of a suite get a further attempt, from the warnings about their runs."""

    def __init__(self, suite: Suite, answers: Answers) -> None:
        self._suite = suite
        self.answers = answers

    def latest(self, point: RunConfig, correct: Correct, made: int = 0) -> RunConfig:
        """Return `point`, or its correction if one of its runs calls for it.

        `made` is the number of corrections that have led to `point`. A point that has violated
        safety stays, because other settings might hide the bug.
        """
        for _ in range(made, CORRECTIONS_MAX):
            if any(map(is_unsafe_run, self._rows(point))):
                break
            fixes = (self._fixes.get(row["run_id"]) for row in self.valid_rows(point))
            attempts = (correct(point, fix) for fix in fixes if fix)
            if (corrected := next(filter(None, attempts), None)) is None:
                break
            point = corrected
        return point

    def valid_rows(self, point: RunConfig) -> Iterator[Run]:
        """Yield the valid runs among the repeats that the suite asks for, in their order."""
        return filter(is_valid_run, self._rows(point))

    def _rows(self, point: RunConfig) -> Iterator[Run]:
        runs = (run_of(self._suite, point, repeat) for repeat in range(self._suite.repeats_min))
        return filter(None, map(self.answers.row_of, runs))

    @cached_property
    def _fixes(self) -> dict[str, Change]:
        """The change that clears all warnings about a run, by run_id."""
        rows = self.answers.rows
        # No setting ends an outage that the user's faults cause.
        measured = [row for row in rows.values() if row["peak_role"] != TRIAL and not row["outage"]]
        if not measured:
            return {}
        tail_column = Method.of(self._suite).tail_column
        warnings = at_percentile(check_results(pd.DataFrame(measured), NO_SUITE), tail_column)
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
