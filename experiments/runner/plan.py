"""The ask/tell interface through which every command chooses its runs.

`sweep.drive` asks a plan for a run whenever a backend has room, and tells it each result. A plan
starts no processes and knows nothing about progress. It is rebuilt from the stored results, so an
interrupted command resumes.
"""

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from experiments.schema.rows import Run
from experiments.suite import RunSpec, Suite

if TYPE_CHECKING:  # It imports pandas, which is too slow for `paxoscope list`.
    from experiments.runner.judge import Retry


class Forecast(NamedTuple):
    """An unfinished run, which may also stand for similar runs that are not chosen yet."""

    run: RunSpec
    runs: int = 1
    """The number of runs that it stands for. Trials do not count."""
    likely_runs: float = 0.0
    """The mean number of further runs. They add to the expected time, but not to the run count."""
    may_grow: bool = False
    """Whether its result may raise the run count."""
    may_be_stored: bool = False
    """Whether it may turn out to be finished or needless, which lowers the run count."""


class Plan(ABC):
    """Chooses the runs of a suite from the results so far."""

    suite: Suite
    is_fixed = False
    """Whether all runs are known in advance, apart from any that correct them."""

    @abstractmethod
    def ready(self) -> list[RunSpec]:
        """Return the runs that can start; none at the end. Call it only while no run is active."""

    @abstractmethod
    def ask(self, backends: Collection[str]) -> RunSpec | None:
        """Hand out the next run for one of these backends, or None if none can start now."""

    @abstractmethod
    def tell(self, run: RunSpec, row: Run, /) -> None:
        """Record the result of a run that `ask` has handed out."""

    @abstractmethod
    def forecast(self) -> list[Forecast]:
        """Return the remaining work, including active runs. This has no side effects."""

    def correction(self, _run: RunSpec, _row: Run, /) -> Retry | None:
        """Return the other settings with which the plan will repeat a valid run, if it will."""
        return None

    def remark(self, _run: RunSpec, /) -> str:
        """Return a note to print after the result of a run, or ""."""
        return ""


class GridPlan(Plan):
    """Hands out a fixed list of runs, in order. The runs of `later` stages are only forecast."""

    is_fixed = True

    def __init__(
        self, suite: Suite, runs: Iterable[RunSpec], later: Sequence[Forecast] = ()
    ) -> None:
        self.suite = suite
        self._later = later
        self._unfinished = {run.run_id: run for run in runs}
        self._waiting = deque(self._unfinished.values())

    def ready(self) -> list[RunSpec]:
        """Return all remaining runs."""
        return list(self._waiting)

    def ask(self, backends: Collection[str]) -> RunSpec | None:
        """Hand out the first remaining run for one of these backends."""
        run = next((run for run in self._waiting if run.config.backend in backends), None)
        if run is not None:
            self._waiting.remove(run)
        return run

    def tell(self, run: RunSpec, _row: Run) -> None:
        """Mark the run as finished, whatever its result."""
        del self._unfinished[run.run_id]

    def forecast(self) -> list[Forecast]:
        """Return the unfinished runs, and the later ones."""
        return [*map(Forecast, self._unfinished.values()), *self._later]


class StagedPlan(Plan):
    """Chains plans. A generator of `stages` resumes only after its previous stage has ended."""

    def __init__(self, suite: Suite, stages: Iterator[Plan], *, is_fixed: bool = False) -> None:
        self.suite = suite
        self.is_fixed = is_fixed
        self._stage: Plan = GridPlan(suite, [])
        self._stages = stages

    def ready(self) -> list[RunSpec]:
        """Advance to the first stage that has runs left, adopt its suite, and return its runs."""
        while not (runs := self._stage.ready()) and (stage := next(self._stages, None)):
            self._stage = stage
        self.suite = self._stage.suite
        return runs

    def ask(self, backends: Collection[str]) -> RunSpec | None:
        """Ask the current stage."""
        return self._stage.ask(backends)

    def tell(self, run: RunSpec, row: Run) -> None:
        """Tell the current stage."""
        self._stage.tell(run, row)

    def forecast(self) -> list[Forecast]:
        """Return the forecast of the current stage, which is empty before the first `ready`."""
        return self._stage.forecast()

    def correction(self, run: RunSpec, row: Run, /) -> Retry | None:
        """Return the correction of the current stage."""
        return self._stage.correction(run, row)

    def remark(self, run: RunSpec, /) -> str:
        """Return the remark of the current stage."""
        return self._stage.remark(run)
