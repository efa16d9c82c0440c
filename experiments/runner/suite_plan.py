"""Builds the plan of a suite from its stored runs, so that finished runs are not repeated."""

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from itertools import product
from operator import itemgetter
from pathlib import Path

from msgspec.structs import replace

from actors.systems import registry
from experiments.runner.defaults.corrections import Corrections
from experiments.runner.defaults.given_loads import points_with_given_load
from experiments.runner.judge import Attempt, Retry, judge
from experiments.runner.plan import Forecast, GridPlan, Plan, StagedPlan
from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.review import rows_of, unfinished
from experiments.runner.run_rows import with_verdict
from experiments.runner.search.equal_load import EqualLoadPlan
from experiments.runner.search.peak_search import PeakPlan, repeats_a_trial, with_points
from experiments.schema.peak_roles import AT, TRIAL
from experiments.schema.questions import Question, settings_id
from experiments.schema.rows import Run
from experiments.schema.validity import OK, is_valid_run
from experiments.storage.counting import latest_settings_id
from experiments.storage.history import History
from experiments.storage.store import ResultsWriter, StoredRuns
from experiments.storage.table_files import ResultsError
from experiments.suite import RunSpec, Suite, expand, run_of
from experiments.suite.run_config import RunConfig, has_changed_files

_ids = itemgetter("question_id", "settings_id")


class SuitePlan(StagedPlan):
    """Hands out a suite's missing runs in rounds. The results of each round decide the next."""

    def __init__(self, suite: Suite, results: ResultsWriter) -> None:
        ask_known_questions(suite, results)
        is_fixed = not (suite.searches_peaks or suite.precision)
        super().__init__(suite, self._rounds(suite), is_fixed=is_fixed)
        self._results = results
        self._corrections = Corrections(suite, results.history)

    def correction(self, run: RunSpec, row: Run, /) -> Retry | None:
        """Return the correction of a trial by its search, or of any other run by its warnings."""
        return super().correction(run, row) or self._corrections.of(run, row)

    def _rounds(self, suite: Suite) -> Iterator[Plan]:
        rows = self._results.history.rows
        with_own_files = [point for point in suite.points() if point.own_files]
        while True:
            stored = len(rows)
            yield self._search_round(suite) if suite.searches_peaks else self._grid_round(suite)
            # An edited file gives every point a new id, which is another sweep and no correction.
            if len(rows) == stored or any(map(has_changed_files, with_own_files)):
                return

    def _grid_round(self, suite: Suite) -> Plan:
        found = _with_given_loads(suite, self._corrections)
        _ask(expand(found), self._results)
        return _missing_runs(found, self._results)

    def _search_round(self, suite: Suite) -> Plan:
        results = self._results
        searches = searches_of(suite, results.history, retries_trials=True)
        if searches.ready():
            return _with_later_runs(searches, results)
        self._corrections, found = searches.corrections, searches.suite_at_peaks()
        if not suite.is_tuned:  # Its trials are sweeps of their own, and it shows no price.
            results.decide(reference_rate_rps=searches.reference_rate_rps)
        _ask(expand(found), results)
        rest = _missing_runs(found, results)
        missing = rest.ready()
        if [run for run in filter(repeats_a_trial, missing) if self._copy_trial(found, run)]:
            return GridPlan(found, [])
        runs = _next_runs(found, searches.steps(), missing)
        now = {run.run_id for run in runs}
        later = [Forecast(run, may_grow=True) for run in missing if run.run_id not in now]
        later += searches.after_steps()
        return GridPlan(found, searches.with_earlier_results(runs), later) if runs else rest

    def _copy_trial(self, suite: Suite, run: RunSpec) -> bool:
        """Store a trial's result for the run that would only repeat it. Return whether it did."""
        trial = self._results.history.kept(run_of(suite, replace(run.config, peak_role=TRIAL)))
        if trial is None or trial["outcome"] != OK:
            return False
        ids = Question.of_run(run).id, settings_id(run.config)
        row = trial | {"peak_role": AT, "question_id": ids[0], "settings_id": ids[1]}
        row["run_id"] = run.run_id
        verdict = judge(Attempt(run, row, correction=self._corrections.of))
        with suppress(ResultsError):  # A Ray job that resumes a search lacks earlier tables.
            self._results.save_copy(trial, with_verdict(row, verdict, ""))
            return True
        return False


def ask_known_questions(suite: Suite, results: ResultsWriter) -> None:
    """Record the questions of a suite, as far as its stored runs determine them."""
    if suite.searches_peaks:
        suite = with_points(suite, searches_of(suite, results.history).known_points())
    else:
        suite = resolved(suite, results)
    _ask(expand(suite), results)


def _ask(runs: Collection[RunSpec], results: ResultsWriter) -> None:
    """Record the questions of some runs, and make their stored answers count again.

    If another suite has since measured a question with other settings, a copy of one stored run
    begins a new round. That makes these settings the latest again, for all their repeats.
    """
    history = results.history
    asked = {_ids(row): row for row in map(history.answer, runs) if row and is_valid_run(row)}
    for row in asked.values():
        answers = history.answers_among(history.at_question_of(row))
        latest = row["question_id"], latest_settings_id(filter(is_valid_run, answers))
        if row["peak_role"] != TRIAL and latest not in asked:
            reason = "the suite asks for these settings again; this row copies their earlier run"
            with suppress(ResultsError):  # A run with a damaged table is repeated.
                results.save_copy(row, row | {"retry_reason": reason})
    results.ask(runs)


def first_stage(suite: Suite, stored: StoredRuns, *, with_disturbed: bool = True) -> Plan:
    """Return the stage with which a `SuitePlan` begins. Its forecast covers the whole suite."""
    if suite.searches_peaks:
        searches = searches_of(suite, stored.history, retries_trials=True)
        return _with_later_runs(searches, stored, with_disturbed=with_disturbed)
    return _missing_runs(resolved(suite, stored), stored, with_disturbed=with_disturbed)


def pending_runs(suite: Suite, stored: StoredRuns, *, with_disturbed: bool = True) -> list[RunSpec]:
    """Return the runs of a suite that need an attempt, as far as they are known."""
    stage = first_stage(suite, stored, with_disturbed=with_disturbed)
    return [forecast.run for forecast in stage.forecast()]


def missing_runs(suite: Suite, folder: Path, *, with_disturbed: bool = True) -> list[RunSpec]:
    """Return the `pending_runs` of a folder that is not open. This writes nothing."""
    return pending_runs(suite, StoredRuns(folder, suite).load(), with_disturbed=with_disturbed)


def searches_of(suite: Suite, history: History, *, retries_trials: bool = False) -> PeakPlan:
    """Return the peak searches of a suite, continued from the attempts that its folder has."""
    return (EqualLoadPlan if suite.load else PeakPlan)(
        suite, history, retries_trials=retries_trials
    )


def resolved(suite: Suite, stored: StoredRuns) -> Suite:
    """Return the suite with the points that its stored runs lead to, with all their settings."""
    if suite.searches_peaks:
        return searches_of(suite, stored.history).suite_at_peaks()
    return _with_given_loads(suite, Corrections(suite, stored.history))


def _with_given_loads(suite: Suite, corrections: Corrections) -> Suite:
    if suite.chosen is None:
        return suite
    return with_points(suite, points_with_given_load(suite, corrections))


def _with_later_runs(
    searches: PeakPlan, stored: StoredRuns, *, with_disturbed: bool = True
) -> Plan:
    later = _missing_runs(searches.suite_at_peaks(), stored, with_disturbed=with_disturbed)
    searches.next_stage += later.forecast()
    return searches


def _missing_runs(suite: Suite, stored: StoredRuns, *, with_disturbed: bool = True) -> Plan:
    """Return the plan for the unfinished runs of a suite without searches."""
    runs = expand(suite)
    missing = unfinished(suite, runs, stored, with_disturbed=with_disturbed)
    if suite.precision:
        return PrecisionPlan(suite, rows_of(runs, stored.history), {run.run_id for run in missing})
    simulated = [run for run in missing if run.config.backend == "simulation"]
    live = [run for run in missing if run.config.backend != "simulation"]
    return GridPlan(suite, simulated + _largest_first(_by_host_count(live)) if live else simulated)


def _next_runs(
    suite: Suite, steps: Sequence[Sequence[RunConfig]], missing: Sequence[RunSpec]
) -> list[RunSpec]:
    """Return the missing runs that come next, without those that a precision adds.

    Simulations run step by step. Live runs get one repeat per round, since a correction would
    discard the others. After the peaks, each live repeat passes through all steps, because a new
    repeat restarts the actors.
    """
    ranks = {}
    for step, points in enumerate(steps):
        for point, repeat in product(points, range(suite.repeats_min)):
            turn = 0 if point.backend == "simulation" else repeat
            ranks[run_of(suite, point, repeat).run_id] = step > 0, turn, step
    runs = [run for run in missing if run.run_id in ranks]
    first = min((ranks[run.run_id] for run in runs), default=None)
    return [run for run in runs if ranks[run.run_id] == first]


def _by_host_count(runs: Sequence[RunSpec]) -> list[RunSpec]:
    """Order each repeat by host count, downwards and upwards in turn. Equal counts stay shuffled.

    So few actors are started twice, the runs that a speedup compares are neighbours, and a steady
    drift of the machine still favours no host count.
    """

    def turn(run: RunSpec) -> tuple[int, int]:
        hosts = run.config.replicas
        return run.repeat, hosts if run.repeat % 2 else -hosts

    return sorted(runs, key=turn)


def _largest_first(runs: Sequence[RunSpec]) -> list[RunSpec]:
    """Move the run with the most actors to the front, so that later runs can reuse its actors.

    Only the runs of the earliest repeat are candidates.
    """
    earliest_repeat = min(run.repeat for run in runs)
    largest = max((run for run in runs if run.repeat == earliest_repeat), key=_actors_needed)
    later_runs = list(runs)
    later_runs.remove(largest)
    return [largest, *later_runs]


def _actors_needed(run: RunSpec) -> tuple[int, bool]:
    """Return the size of a run as a sort key: its number of actors, and whether hosts are modelled.

    A run with modelled hosts also needs an agent actor on each Ray node.
    """
    config = run.config
    # Each host has a replica. Some protocols add a coordinator, which disseminates requests.
    per_host = 2 if registry.find_protocol(config.protocol).coordinator else 1
    return per_host * config.replicas + config.client_actors, config.is_modelled
