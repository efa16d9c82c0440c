"""Applies the fixes of warnings to the settings that Paxoscope has chosen.

A warning such as "Warm up longer" is an instruction to whoever chose the value. If Paxoscope did,
it applies the fix and measures the point again, with all its repeats. The runs with the earlier
settings stay in the folder, but no longer count.

Only a warning causes a correction, never the measured value itself.
"""

from collections.abc import Collection, Iterator, Sequence
from operator import itemgetter
from typing import NamedTuple

import pandas as pd

from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.fixes import Change, FixRecipe
from experiments.analysis.warnings.result_checks import at_percentile, check_results, group_by_rule
from experiments.analysis.warnings.rules import RULES
from experiments.runner.defaults.first_choice import with_accepted
from experiments.runner.judge import Retry
from experiments.runner.planning import margins
from experiments.runner.planning.method import Method
from experiments.runner.planning.sizing import Sizing, is_affordable
from experiments.schema.peak_roles import AT, RATE, TRIAL
from experiments.schema.questions import Question, settings_id
from experiments.schema.rows import Run
from experiments.schema.validity import is_unsafe_run, is_valid_run
from experiments.storage.counting import kept_attempts
from experiments.storage.history import History, planned_id
from experiments.suite import RunSpec, Suite, run_of
from experiments.suite.run_config import KINDS, RunConfig, Value

CORRECTIONS_MAX = 2

_FIXABLE = {
    name: rule
    for name, rule in RULES.items()
    if rule.severity == "warning" and isinstance(rule.fix_recipe, FixRecipe)
}


class _Fix(NamedTuple):
    """The change that clears all warnings about a run."""

    change: dict[str, Value]
    warnings: dict[str, str]
    """The warning that asks for each changed setting."""


class Corrections:
    """Decides which points of a suite get other settings, from the warnings about their runs."""

    def __init__(self, suite: Suite, history: History) -> None:
        self._suite = suite
        self.history = history
        self._method = Method.of(suite)
        self._open: dict[tuple[str, str], tuple[RunConfig, Collection[str]]] = {}
        """The points that `latest` may still correct, with their open settings, by their ids."""
        key = _Fix, self._method.tail_column, bool(suite.load)
        self._fixes: dict[tuple[str, str], _Fix] = history.derived.setdefault(key, {})
        """The fix for each checked execution."""

    def latest(self, point: RunConfig, open_keys: Collection[str], made: int = 0) -> RunConfig:
        """Return `point`, or its correction if one of its runs calls for it.

        Only the settings in `open_keys` may change. `made` is the number of corrections that have
        led to `point`. A point that has violated safety stays, because other settings might hide
        the bug.
        """
        for _ in range(made, CORRECTIONS_MAX if open_keys else 0):
            if any(map(is_unsafe_run, self._rows(point))):
                break
            self._open[Question.of(point).id, settings_id(point)] = point, open_keys
            fixes = (self._fix(row).change for row in self.valid_rows(point))
            corrected = (self._corrected(point, fix, open_keys) for fix in fixes)
            if (changed := next(filter(None, corrected), None)) is None:
                break
            point = changed
        return point

    def of(self, run: RunSpec, row: Run) -> Retry | None:
        """Return the correction that `latest` will make because of a run that has just ended."""
        found = self._open.get((row["question_id"], row["settings_id"]))
        if found is None or run.repeat >= self._suite.repeats_min:
            return None
        (point, open_keys), fix = found, self._fix(row)
        if (changed := self._corrected(point, fix.change, open_keys)) is None:
            return None
        values = {key: getattr(changed, key) for key in fix.change if key in open_keys}
        changes = {key: value for key, value in values.items() if value != getattr(point, key)}
        return Retry("; ".join(dict.fromkeys(map(fix.warnings.__getitem__, changes))), changes)

    def valid_rows(self, point: RunConfig) -> Iterator[Run]:
        """Yield the valid runs among the repeats that the suite asks for, in their order."""
        return filter(is_valid_run, self._rows(point))

    def _rows(self, point: RunConfig) -> Iterator[Run]:
        runs = (run_of(self._suite, point, repeat) for repeat in range(self._suite.repeats_min))
        return filter(None, map(self.history.answer, runs if self.history.rows else ()))

    def _corrected(
        self, point: RunConfig, fix: Change, open_keys: Collection[str]
    ) -> RunConfig | None:
        """Return a point with as much of a fix as its open settings allow; None if that is none."""
        if not (keys := [key for key in fix if key in open_keys]):
            return None
        wanted = Sizing(point, open_keys, self._method).change(point, fix)
        changes = {key: getattr(wanted, key) for key in keys}
        if changes.get("client_actors", point.client_actors) < point.client_actors:
            del changes["client_actors"]  # The survey allows fewer than the point has.
        changed = with_accepted(point, changes, KINDS.keys() - set(open_keys))
        is_long = changed.load_s > margins.CORRECTED_LENGTH_FACTOR_MAX * point.load_s
        is_too_slow = point.tuned and (is_long or not is_affordable(changed))
        return None if is_too_slow or changed == point else changed

    def _fix(self, row: Run) -> _Fix:
        """Return the fix for a valid run. Checking many runs takes as long as checking one."""
        if row["outage"]:  # No setting ends an outage that the user's faults cause.
            return _Fix({}, {})
        if _execution(row) not in self._fixes:
            if row is self.history.rows.get(row["run_id"]):
                self._check(self._checkable())
            else:
                # An overload ends a curve, unless it is at the lowest rate of its case.
                of_case = self._checkable() if row["peak_role"] == RATE else []
                rates = [each for each in of_case if _curves_of(each) == _curves_of(row)]
                self._check([row, *sorted(rates, key=itemgetter("arrival_rate_rps"))[:1]])
        return self._fixes[_execution(row)]

    def _checkable(self) -> list[Run]:
        kept = filter(is_valid_run, kept_attempts(self.history.rows.values()))
        return [row for row in kept if row["peak_role"] != TRIAL and not row["outage"]]

    def _check(self, rows: Sequence[Run]) -> None:
        """Find the fixes of some runs, and keep those that are not known yet."""
        by_id = {str(number): row for number, row in enumerate(rows)}  # A new row has no id yet.
        runs = pd.DataFrame(rows).assign(run_id=list(by_id))
        warnings = at_percentile(check_results(runs, NO_SUITE, _FIXABLE), self._method.tail_column)
        fixes = {run_id: _Fix({}, {}) for run_id in by_id}
        for run_id, of_run in warnings.groupby("run_id"):
            # Beside request rates, the results do not show the latency at a peak.
            hides_latency = self._suite.load and by_id[str(run_id)]["peak_role"] == AT
            shown = [
                name
                for name, rule in _FIXABLE.items()
                if rule.scope == "valid runs" or not hides_latency
            ]
            for summary in group_by_rule(of_run[of_run["rule"].isin(shown)]):
                change = summary.fix.change if summary.fix else {}
                fixes[str(run_id)].change.update(change)
                fixes[str(run_id)].warnings.update(dict.fromkeys(change, summary.message))
        for run_id, row in by_id.items():
            self._fixes.setdefault(_execution(row), fixes[run_id])


def _execution(row: Run) -> tuple[str, str]:
    """Return what identifies an attempt, even before it has its number and its run_id."""
    return planned_id(row["run_id"]), f"{row['started_at']} {row['wall_s']}"


def _curves_of(row: Run) -> tuple[str, str]:
    return row["case"], row["peak_role"]
