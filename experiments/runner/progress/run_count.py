"""Decides which runs the progress counts: those that the results will show.

A search keeps one run per *target*: a repeat of its peak, or of one lower load. Its trials and
corrections take time, but add no run. The runs of earlier commands count too, so a resumed sweep
continues its count.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence

from msgspec.structs import asdict

from experiments.runner.plan import Forecast
from experiments.schema.peak_roles import BELOW, TRIAL
from experiments.schema.questions import stored_config
from experiments.schema.validity import OK
from experiments.storage.attempts import planned_id
from experiments.storage.store import ResultsWriter
from experiments.suite import RunSpec

_DIFFERING_IN_TRIALS = ("peak_role", "run_length", "dilation")


class RunCount:
    """The targets of one suite that have been counted."""

    def __init__(self) -> None:
        self._counted: set[Hashable] = set()
        self._targets: dict[str, Hashable] = {}  # By run_id.

    def add_stored(self, stored: ResultsWriter, forecast: Sequence[Forecast]) -> int:
        """Record a folder's accepted runs that the `forecast` keeps. Return how many count."""
        repeated = {entry.run.run_id for entry in forecast if not entry.may_be_stored}
        kept = (run for run in _accepted_runs(stored) if run.run_id not in repeated)
        return sum(self.add(run, lambda: forecast) for run in kept)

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
            chosen = {*run.config.tuned.split(), *_DIFFERING_IN_TRIALS}
            asked = (value for key, value in asdict(run.config).items() if key not in chosen)
            clients = run.config.clients if run.config.peak_role == BELOW else None
            self._targets[run.run_id] = (run.repeat, clients, *asked)
        return self._targets[run.run_id]


def _accepted_runs(stored: ResultsWriter) -> Iterator[RunSpec]:
    """Yield the successful runs that answer the questions of a folder's last suite."""
    record = stored.record
    for run_id, row in stored.rows().items():
        if run_id in record.asked and run_id not in record.replaced and row["outcome"] == OK:
            yield RunSpec(planned_id(run_id), stored_config(row), row["repeat"])
