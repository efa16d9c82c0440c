"""The loop that runs a plan on its backends, and stores each attempt as soon as it has a verdict.

    Plan.ask --> run --> backend --> attempt --> judge --> row with its verdict
       ^                    ^                      |
       |                    +---- granted Retry ---+
       +--------------------- tell (the kept attempt)

A run that fails becomes a row with the reason, and the other runs continue.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager
from functools import partial
from itertools import chain
from operator import itemgetter
from typing import NamedTuple, Protocol

from experiments.metrics.surveyed_links import with_surveyed_links
from experiments.runner.events import Advanced, Ended, RunEvent, Started
from experiments.runner.execution import failure
from experiments.runner.judge import Attempt, Budget, Retry, Verdict, judge
from experiments.runner.observer import SweepObserver
from experiments.runner.plan import Plan
from experiments.runner.progress.time_estimate import live_work_s
from experiments.runner.review import reason_to_repeat
from experiments.runner.run_rows import row_of, with_verdict
from experiments.schema.rows import Run
from experiments.schema.validity import OK, is_valid_run
from experiments.signals import signals_deferred
from experiments.storage import environment
from experiments.storage.counting import kept_attempt
from experiments.storage.store import ResultsWriter, encode_tables, typed_tables
from experiments.suite import RunSpec
from experiments.suite.fitted import fit
from experiments.suite.run_config import has_changed_files


class Backend(AbstractContextManager["Backend"], Protocol):
    """Executes runs while it is entered. Entering raises RunFailed if no run is possible."""

    def run_all(self, runs: Iterable[RunSpec]) -> Iterator[RunEvent]:
        """Execute each run once, in any order, and yield their events.

        A run is taken from `runs` only when it can start, since a plan may choose it by earlier
        results.

        Raises ConnectionFailed if no further run is possible.
        """


def drive(
    plan: Plan,
    choose_backend: Callable[[list[RunSpec]], tuple[Backend, list[RunSpec]]],
    results: ResultsWriter,
    observers: Sequence[SweepObserver] = (),
    budget: Budget | None = None,
) -> None:
    """Run a plan to its end, and store each attempt.

    Whenever no run is active, `choose_backend` gets the runs that are ready. It returns an open
    backend and the runs for it. That backend then asks the plan until it gets no further run.

    Attempts that were stored before an exception stay. Raises OSError if one cannot be written,
    and ConnectionFailed if the backend is lost.
    """
    budget = budget or Budget()
    driver = _Driver(plan, results, observers, budget)
    ready = plan.ready()
    budget.add_plan(live_work_s(plan.forecast()))
    while ready:
        backend, runs = choose_backend(ready)
        ask = partial(plan.ask, {run.config.backend for run in runs})
        driver.measure(backend, iter(ask, None))
        ready = plan.ready()


class _Judged(NamedTuple):
    attempt: Attempt
    verdict: Verdict


class _Driver:
    """Judges and stores every attempt at a plan's runs, and tells the plan the kept one."""

    def __init__(
        self, plan: Plan, results: ResultsWriter, observers: Sequence[SweepObserver], budget: Budget
    ) -> None:
        self._plan = plan
        self._results = results
        self._observers = observers
        self._budget = budget
        self._provenance = environment.describe()
        self._reasons: dict[str, str] = {}
        """Why each run under way is repeated, by run_id. A first attempt has no entry."""

    def measure(self, backend: Backend, runs: Iterable[RunSpec]) -> None:
        """Execute runs, each with its immediate retries before the next one."""
        history = self._results.history
        for first in self._attempts(backend, map(history.with_windows, runs)):
            judged = first
            while retries := self._retries(judged):
                judged = list(chain(*self._attempts(backend, retries)))
            for (run, row, *_), _ in judged:
                kept = kept_attempt(history.attempts_like(row))
                if row["outcome"] != OK and self._results.damaged_table(kept):
                    kept = row  # Its repair has failed.
                self._plan.tell(run, kept)
                for observer in self._observers:
                    observer.finished(run, kept)

    def _attempts(self, backend: Backend, runs: Iterable[RunSpec]) -> Iterator[list[_Judged]]:
        """Execute runs once, and yield each run or duet as soon as it is stored."""
        awaited: set[str] = set()  # The partners of the live duet under way.
        ended: list[Ended] = []
        for event in backend.run_all(runs):
            run = event.run
            match event:
                case Started():
                    if run.config.pairing == "duet" and run.config.backend != "simulation":
                        awaited.add(run.run_id)
                    is_announced = run.run_id in self._reasons
                    if not is_announced and (cause := reason_to_repeat(run, self._results)):
                        self._announce(run, cause)
                    for observer in self._observers:
                        observer.started(run)
                case Advanced(_, simulated_s):
                    for observer in self._observers:
                        observer.advanced(run, simulated_s)
                case Ended():
                    ended.append(event)
                    awaited.discard(run.run_id)
                    if not awaited:
                        yield self._store(ended)
                        ended = []

    def _retries(self, judged: Sequence[_Judged]) -> list[RunSpec]:
        """Announce and return the immediate retry of a run, or of a whole duet; maybe nothing."""
        granted = [
            (attempt, verdict)
            for attempt, verdict in judged
            if isinstance(verdict, Retry) and verdict.granted_by
        ]
        if len(granted) < len(judged):
            return []
        for attempt, retry in granted:
            self._budget.spend(attempt, retry)
            self._announce(attempt.run, retry)
        if any(retry.competes for _, retry in granted):
            rows = (attempt.row for attempt, _ in granted)
            self._budget.wait_and_reserve(max(rows, key=itemgetter("disturbance")))
        return [run._replace(config=fit(run.config, retry.changes)) for (run, *_), retry in granted]

    def _announce(self, run: RunSpec, retry: Retry) -> None:
        self._reasons[run.run_id] = retry.reason
        for observer in self._observers:
            observer.retried(run, str(retry))

    @signals_deferred()  # Ctrl-C must not lose a result that took minutes.
    def _store(self, ended: Sequence[Ended]) -> list[_Judged]:
        """Judge and store the attempt at a run, or at the runs of a duet."""
        measured = [self._with_row(each) for each in ended]
        rows = [row for _, row in measured]
        # The runs of a duet are kept or replaced together, so half of one competes with nothing.
        is_whole = all(map(is_valid_run, rows))
        badness = max(row["disturbance"] for row in rows) if is_whole else 0.0
        results, judged, files = self._results, [], []
        for (run, result, incident), row in measured:
            attempt = Attempt(run, row | {"badness": badness}, incident, self._plan.correction)
            verdict = judge(attempt, self._budget)
            stored = with_verdict(attempt.row, verdict, self._reasons.pop(run.run_id, ""))
            stored = results.numbered(stored) if is_whole else results.history.numbered(stored)
            results.history.note_tried(stored)
            results.save_evidence(stored["run_id"], result.evidence)
            files.append((stored, encode_tables(stored["run_id"], result.tables)))
            judged.append(_Judged(attempt._replace(row=stored), verdict))
        self._results.save_files(files)
        return judged

    def _with_row(self, ended: Ended) -> tuple[Ended, Run]:
        """Return a result and its row. It becomes a failure if it is unusable."""
        run, suite = ended.run, self._plan.suite
        if has_changed_files(run.config):  # The files no longer match its id.
            reason = "your protocol, service or trace has changed since the sweep began"
            return self._discarded(ended, f"{reason}; run it again")
        try:
            result = with_surveyed_links(run.config, ended.result, suite.survey)
            result = result._replace(tables=typed_tables(result.tables))
            return ended._replace(result=result), row_of(suite, run, result, self._provenance)
        except Exception as error:  # One broken run must not stop a sweep of many hours.
            return self._discarded(ended, failure(error).outcome)

    def _discarded(self, ended: Ended, reason: str) -> tuple[Ended, Run]:
        run, result = ended.run, ended.result.discarded(reason)
        return Ended(run, result), row_of(self._plan.suite, run, result, self._provenance)
