"""Decides which runs the progress counts: those that the results will show.

A search keeps one run per *target*: a repeat of its peak, or of one lower load. Its trials and
corrections take time, but add no run. The runs of earlier commands count too, so a resumed sweep
continues its count.
"""

from collections.abc import Callable, Hashable, Iterable, Sequence

from experiments.runner.plan import Forecast
from experiments.schema.peak_roles import AT, TRIAL
from experiments.schema.questions import Question
from experiments.schema.validity import OK
from experiments.storage.counting import counted_ids
from experiments.storage.history import planned_id
from experiments.storage.store import ResultsWriter
from experiments.suite import RunSpec
from experiments.suite.run_config import config_of


class RunCount:
    """The targets of one suite that have been counted."""

    def __init__(self) -> None:
        self._counted: set[Hashable] = set()
        self._targets: dict[str, Hashable] = {}  # By run_id.

    def add_stored(self, stored: ResultsWriter, forecast: Sequence[Forecast]) -> int:
        """Record a folder's accepted runs that the `forecast` keeps. Return how many count."""
        repeated = {entry.run.run_id for entry in forecast if not entry.may_be_stored}
        rows = stored.history.rows
        asked = (rows[run_id] for run_id in counted_ids(rows.values()) & stored.record.asked)
        return sum(
            self.add(RunSpec(run_id, config_of(row), row["repeat"]), lambda: forecast)
            for row in asked
            if row["outcome"] == OK and (run_id := planned_id(row["run_id"])) not in repeated
        )

    def add(self, run: RunSpec, forecast: Callable[[], Iterable[Forecast]]) -> bool:
        """Record a run that has ended, given the work after it. Return whether it counts."""
        if not run.config.peak_role:
            return True
        target = self._target(run)
        if run.config.peak_role == TRIAL:
            # When a simulated search ends, its best trial becomes the first repeat of its peak.
            trials = (entry.run for entry in forecast() if entry.run.config.peak_role == TRIAL)
            goes_on = any(self._target(trial) == target for trial in trials)
            if goes_on or run.config.backend != "simulation":
                return False
        is_new = target not in self._counted
        self._counted.add(target)
        return is_new

    def without_corrections(self, forecast: Iterable[Forecast]) -> list[Forecast]:
        """Return a forecast in which a further run at a counted target adds only to the time."""
        return [
            entry._replace(runs=entry.runs - 1, likely_runs=entry.likely_runs + 1)
            if self._counted and self._target(entry.run) in self._counted
            else entry
            for entry in forecast
        ]

    def _target(self, run: RunSpec) -> Hashable:
        if run.run_id not in self._targets:
            question = Question.of_run(run)
            role = AT if question.role == TRIAL else question.role
            self._targets[run.run_id] = question._replace(role=role), run.repeat
        return self._targets[run.run_id]
