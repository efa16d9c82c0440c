"""The progress state of a command, which both the terminal and the dashboard show."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import cached_property

from experiments.runner.plan import Forecast, Plan
from experiments.runner.progress.run_count import RunCount
from experiments.runner.progress.time_estimate import SweepProgress
from experiments.schema.rows import Run
from experiments.schema.validity import is_valid_run
from experiments.storage.store import ResultsWriter
from experiments.suite import RunSpec


class CommandProgress(SweepProgress):
    """Keeps the run count and the remaining time in step with the plan that it follows."""

    plan: Plan  # Set by `follow`, which must precede the first run.
    folder = "."
    failed = 0
    uncounted = 0
    """The number of trials and corrections that have ended. See `RunCount`."""
    was_last_counted = True
    _later: Sequence[Forecast] = ()

    def resume(
        self, stored: ResultsWriter, forecast: Sequence[Forecast], folder: str = "."
    ) -> None:
        """Count a folder's earlier runs, before `follow`. Only the first call for it does so."""
        if folder not in self._resumed_folders:
            self._resumed_folders.add(folder)
            earlier = self._counts[folder].add_stored(stored, forecast)
            self.ended += earlier
            self._earlier += earlier

    def follow(self, plan: Plan, later: Iterable[Forecast] = (), folder: str = ".") -> None:
        """Track a plan and the work after it. `folder` is relative to the command's folder."""
        self.plan = plan
        self.folder = folder
        self._later = list(later)
        self._read_forecast()

    def finished(self, run: RunSpec, row: Run) -> None:
        """Count a run whose result the plan has been told."""
        super().finished(run, row)
        if not is_valid_run(row):
            self.failed += 1
        if not self.plan.is_fixed:  # Rereading a large grid after each run would be quadratic.
            self._read_forecast()

    @cached_property
    def _counts(self) -> dict[str, RunCount]:
        return defaultdict(RunCount)  # By folder.

    @cached_property
    def _resumed_folders(self) -> set[str]:
        return set()

    def _count(self, run: RunSpec, /) -> None:
        self.was_last_counted = self._counts[self.folder].add(run, self.plan.forecast)
        if self.was_last_counted:
            self.ended += 1
        else:
            self.uncounted += 1

    def _read_forecast(self) -> None:
        own = self._counts[self.folder].without_corrections(self.plan.forecast())
        self.expect([*own, *self._later])
