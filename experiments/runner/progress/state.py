"""The progress state of a command, which both the terminal and the dashboard show."""

from collections.abc import Iterable, Sequence

from experiments.runner.plan import Forecast, Plan
from experiments.runner.progress.time_estimate import SweepProgress
from experiments.schema.rows import Run
from experiments.schema.validity import is_valid_run
from experiments.suite import RunSpec


class CommandProgress(SweepProgress):
    """Keeps the run count and the remaining time in step with the plan that it follows."""

    plan: Plan  # Set by `follow`, which must precede the first run.
    folder = "."
    failed = 0
    _later: Sequence[Forecast] = ()

    def follow(self, plan: Plan, later: Iterable[Forecast] = (), folder: str = ".") -> None:
        """Track a plan and the work after it. `folder` is relative to the command's folder."""
        self.plan = plan
        self.folder = folder
        self._later = list(later)
        self.expect([*plan.forecast(), *self._later])

    def finished(self, run: RunSpec, row: Run) -> None:
        """Count a run whose result the plan has been told."""
        super().finished(run, row)
        if not is_valid_run(row):
            self.failed += 1
        if not self.plan.is_fixed:  # Rereading a large grid after each run would be quadratic.
            self.expect([*self.plan.forecast(), *self._later])
