"""The loop that runs a plan on its backends, and stores each result as soon as it arrives.

A run that fails becomes a row with the reason, and the other runs continue. A run that other
programs have disturbed is measured again at once, so that a search builds on the best attempt.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Protocol

from experiments.metrics.disturbance import disturbance
from experiments.metrics.run_result import RunResult
from experiments.metrics.surveyed_links import with_surveyed_links
from experiments.runner.events import Advanced, Ended, Retrying, RunEvent, Started
from experiments.runner.execution import failure
from experiments.runner.observer import SweepObserver
from experiments.runner.plan import Plan
from experiments.runner.remeasuring import Remeasuring, repeat_reason
from experiments.runner.run_rows import row_of
from experiments.runner.suite_plan import answered_ids, first_stage, resolved
from experiments.schema.rows import Run
from experiments.signals import signals_deferred
from experiments.storage import environment
from experiments.storage.attempts import as_planned
from experiments.storage.store import (
    ResultsWriter,
    StoredRuns,
)
from experiments.suite import RunSpec, Suite
from experiments.suite.run_config import has_changed_files

_Stored = list[tuple[RunSpec, Run]]
"""An attempt at one run, or at the runs of a duet, with the rows that it has stored."""


class Backend(AbstractContextManager["Backend"], Protocol):
    """Executes runs while it is entered. Entering raises RunFailed if no run is possible."""

    def run_all(self, runs: Iterable[RunSpec]) -> Iterator[RunEvent]:
        """Execute the runs in any order and yield their events.

        A run is taken from `runs` only when it can start, since a plan may choose it by earlier
        results.

        Raises ConnectionFailed if no further run is possible.
        """


def pending_runs(suite: Suite, results: StoredRuns) -> list[RunSpec]:
    """Return the unfinished and the disturbed runs of a suite, as far as they are known."""
    return [forecast.run for forecast in first_stage(suite, results).forecast()]


def missing_runs(suite: Suite, folder: Path, *, with_disturbed: bool = True) -> list[RunSpec]:
    """Return the `pending_runs` of a folder that is not open. This writes nothing."""
    stored = StoredRuns(folder, suite).load()
    pending = pending_runs(suite, stored)
    return pending if with_disturbed else unanswered(suite, pending, stored)


def unanswered(suite: Suite, pending: Sequence[RunSpec], stored: StoredRuns) -> list[RunSpec]:
    """Return a suite's `pending_runs` without those that are only disturbed."""
    disturbed = [run for run in pending if stored.awaits_attempt(run.run_id)]
    answered = answered_ids(resolved(suite, stored), disturbed, stored) if disturbed else ()
    return [run for run in pending if run.run_id not in answered]


def drive(
    plan: Plan,
    choose_backend: Callable[[list[RunSpec]], tuple[Backend, list[RunSpec]]],
    results: ResultsWriter,
    observers: Sequence[SweepObserver] = (),
    remeasuring: Remeasuring | None = None,
) -> None:
    """Run a plan to its end, and store each result.

    Whenever no run is active, `choose_backend` gets the runs that are ready. It returns an open
    backend and the runs for it. That backend then asks the plan until it gets no further run.
    Without `remeasuring`, each run gets one attempt.

    Results that were stored before an exception stay. Raises OSError if a result cannot be
    written, and ConnectionFailed if the backend is lost.
    """
    driver = _Driver(plan, results, observers, remeasuring)
    ready = plan.ready()
    if remeasuring:
        remeasuring.plan(plan.forecast())
    while ready:
        backend, runs = choose_backend(ready)
        ask = partial(plan.ask, {run.config.backend for run in runs})
        driver.measure(backend, iter(ask, None))
        ready = plan.ready()


class _Driver:
    """Stores every attempt at a plan's runs, and tells the plan the one that is kept."""

    def __init__(
        self,
        plan: Plan,
        results: ResultsWriter,
        observers: Sequence[SweepObserver],
        remeasuring: Remeasuring | None,
    ) -> None:
        self._plan = plan
        self._results = results
        self._observers = observers
        self._remeasuring = remeasuring
        self._answers = results.answers()
        self._provenance = environment.describe()

    def measure(self, backend: Backend, runs: Iterable[RunSpec]) -> None:
        """Execute runs, each with its further attempts before the next one."""
        for ended in self._attempts(backend, map(self._answers.with_windows, runs)):
            for run, row in self._remeasure(backend, ended):
                kept = self._kept_row(run, row)
                self._answers.add(kept)
                self._plan.tell(run, kept)
                for observer in self._observers:
                    observer.finished(run, kept)

    def _attempts(self, backend: Backend, runs: Iterable[RunSpec]) -> Iterator[_Stored]:
        """Execute runs once, and yield each run or duet as soon as it is stored."""
        awaited: set[str] = set()  # The partners of the live duet under way.
        ended: _Stored = []
        for event in backend.run_all(runs):
            run = event.run
            match event:
                case Started():
                    if run.config.pairing == "duet" and run.config.backend != "simulation":
                        awaited.add(run.run_id)
                    if self._results.awaits_attempt(run.run_id):
                        self._announce(run, repeat_reason(self._kept_row(run)))
                    for observer in self._observers:
                        observer.started(run)
                case Advanced(_, simulated_s):
                    for observer in self._observers:
                        observer.advanced(run, simulated_s)
                case Retrying(_, reason):
                    self._announce(run, reason)
                case Ended(_, result):
                    ended.append((run, self._store(run, result)))
                    awaited.discard(run.run_id)
                    if not awaited:
                        yield ended
                        ended = []

    def _remeasure(self, backend: Backend, ended: _Stored) -> _Stored:
        """Repeat a run or a duet while it is disturbed and may be. Return its last attempt."""
        remeasuring, retries = self._remeasuring, 0
        while remeasuring and any(self._results.attempts.is_disturbed(r.run_id) for r, _ in ended):
            attempt_s = max(row["wall_s"] for _, row in ended)
            if not remeasuring.allows(retries, attempt_s):
                break
            kept = [self._kept_row(run, row) for run, row in ended]
            for (run, _), row in zip(ended, kept, strict=True):
                self._announce(run, repeat_reason(row))
            remeasuring.wait(max(kept, key=disturbance), attempt_s)
            ended = list(chain(*self._attempts(backend, [run for run, _ in ended])))
            remeasuring.spend(max(row["wall_s"] for _, row in ended))
            retries += 1
        return ended

    def _store(self, run: RunSpec, measured: RunResult) -> Run:
        with signals_deferred():  # Ctrl-C must not lose a result that took minutes.
            attempt = run._replace(run_id=self._results.id_for_result(run.run_id))
            measured = _fail_if_files_changed(run, measured)
            return _store(self._plan.suite, attempt, measured, self._provenance, self._results)

    def _kept_row(self, run: RunSpec, latest: Run | None = None) -> Run:
        """Return the kept attempt at a run. Knowing the `latest` one may save reading the table."""
        kept_id = self._results.attempts.kept_id(run.run_id)
        if latest and latest["run_id"] == kept_id:
            return as_planned(latest)
        return as_planned(self._results.rows()[kept_id])

    def _announce(self, run: RunSpec, reason: str) -> None:
        for observer in self._observers:
            observer.retried(run, reason)


def _fail_if_files_changed(run: RunSpec, measured: RunResult) -> RunResult:
    """Return the result of a run, or a failure if the user's files no longer match its id."""
    if not has_changed_files(run.config):
        return measured
    reason = "your protocol, service or trace has changed since the sweep began; run it again"
    return measured.discarded(reason)


def _store(
    suite: Suite,
    run: RunSpec,
    measured: RunResult,
    provenance: Mapping[str, str | int],
    results: ResultsWriter,
) -> Run:
    """Store a result and return its row. If it cannot be processed, store the run as failed."""
    try:
        measured = with_surveyed_links(run.config, measured, suite.survey)
        row = row_of(suite, run, measured, provenance)
        results.save_evidence(run.run_id, measured.evidence)
        results.save_run(row, measured.tables)
    except OSError:  # Such as a full disk, on which no later run could be stored either.
        raise
    except Exception as error:
        measured = measured.discarded(failure(error).outcome)
        row = row_of(suite, run, measured, provenance)
        results.save_evidence(run.run_id, measured.evidence)
        results.save_run(row, measured.tables)
    return row
