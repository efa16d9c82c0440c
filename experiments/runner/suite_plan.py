"""Builds the plan of a suite from its stored runs, so that finished runs are not repeated."""

import logging
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import product

import pandas as pd

from actors.systems import registry
from experiments.runner.defaults.corrections import Corrections
from experiments.runner.defaults.given_loads import points_with_given_load
from experiments.runner.plan import Forecast, GridPlan, Plan, StagedPlan
from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.search.equal_load import EqualLoadPlan
from experiments.runner.search.peak_search import PeakPlan, copy_trials, with_points
from experiments.schema.rows import Run
from experiments.schema.validity import OK
from experiments.storage.answers import Answers
from experiments.storage.placements import misplaced_ids, placed_runs, point_numbers
from experiments.storage.store import ResultsWriter, StoredRuns
from experiments.suite import RunSpec, Suite, expand, run_of
from experiments.suite.run_config import RunConfig, has_changed_files

_log = logging.getLogger(__name__)


def plan_of(suite: Suite, results: ResultsWriter) -> Plan:
    """Return the plan for all runs of a suite that are missing, failed, misplaced or disturbed."""
    ask_known_questions(suite, results)
    if suite.searches_peaks:
        return StagedPlan(suite, _search_and_measure(suite, results))
    if suite.chosen is None:
        return first_stage(suite, results)
    stages = _measure_and_correct(suite, results)
    return StagedPlan(resolved(suite, results), stages, is_fixed=not suite.precision)


def ask_known_questions(suite: Suite, results: ResultsWriter) -> None:
    """Record the questions of a suite, as far as its stored runs determine them."""
    if suite.searches_peaks:
        suite = with_points(suite, searches_of(suite, results.answers()).known_points())
    else:
        suite = resolved(suite, results)
    results.ask(expand(suite))


def first_stage(suite: Suite, stored: StoredRuns) -> Plan:
    """Return the stage with which `plan_of` begins. Its forecast covers the whole suite."""
    if suite.searches_peaks:
        searches = searches_of(suite, stored.answers(retries_trials=True))
        searches.next_stage += _missing_runs(searches.suite_at_peaks(), stored).forecast()
        return searches
    return _missing_runs(resolved(suite, stored), stored)


def _missing_runs(suite: Suite, stored: StoredRuns, tried: Collection[str] = ()) -> Plan:
    """Return the plan for a suite without searches. It leaves out the ids in `tried`."""
    runs = expand(suite)
    answered = answered_ids(suite, runs, stored)
    unfinished = [
        run
        for run in runs
        if run.run_id not in answered or stored.awaits_attempt(run.run_id)
        if run.run_id not in tried
    ]
    if suite.precision:
        return PrecisionPlan(suite, rows_of(runs, stored), {run.run_id for run in unfinished})
    simulated = [run for run in unfinished if run.config.backend == "simulation"]
    live = [run for run in unfinished if run.config.backend != "simulation"]
    return GridPlan(suite, simulated + _largest_first(_by_host_count(live)) if live else simulated)


def searches_of(suite: Suite, answers: Answers) -> PeakPlan:
    """Return the peak searches of a suite, continued from the `answers` that its folder has."""
    return (EqualLoadPlan if suite.load else PeakPlan)(suite, answers)


def resolved(suite: Suite, results: StoredRuns) -> Suite:
    """Return the suite with the points that its stored runs lead to, with all their settings."""
    if suite.searches_peaks:
        return searches_of(suite, results.answers()).suite_at_peaks()
    if suite.chosen is None:
        return suite
    return with_points(suite, points_with_given_load(suite, Corrections(suite, results.answers())))


def _measure_and_correct(suite: Suite, results: ResultsWriter) -> Iterator[Plan]:
    """Yield the missing runs of a suite without searches, and then those that correct them."""
    tried: set[str] = set()  # A run that fails is repeated only by the next command.
    while True:
        found = resolved(suite, results)
        runs = expand(found)
        results.ask(runs)
        yield _missing_runs(found, results, tried)
        run_ids = {run.run_id for run in runs}
        # An edited file gives every point a new id, which is another sweep and no correction.
        if tried >= run_ids or any(map(has_changed_files, {run.config for run in runs})):
            return
        tried |= run_ids


def _search_and_measure(suite: Suite, results: ResultsWriter) -> Iterator[Plan]:
    """Yield the searches, and then rounds of runs. The results of each round decide the next."""
    yield first_stage(suite, results)
    tried: set[str] = set()  # A run that fails is repeated only by the next command.
    while True:
        searches = searches_of(suite, results.answers())
        found = searches.suite_at_peaks()
        if not suite.is_tuned:  # Its trials are sweeps of their own, and it shows no price.
            results.decide(reference_rate_rps=searches.reference_rate_rps)
        results.ask(expand(found))
        rest = _missing_runs(found, results, tried)
        missing = rest.ready()
        if copy_trials(found, missing, results):
            continue
        runs = _next_round(found, searches.steps(), missing)
        has_new_runs = any(run.run_id not in tried for run in missing)
        tried.update(run.run_id for run in runs or missing)
        later = [Forecast(run, may_grow=True) for run in missing if run.run_id not in tried]
        later += searches.after_steps()
        yield GridPlan(found, searches.with_earlier_results(runs), later) if runs else rest
        # The repeats of a precision may move a p99 across the limit, which calls for more probes.
        if not (runs or (suite.p99_limit_ms and has_new_runs)):
            return


def _next_round(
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


def placed_runs_of(suite: Suite, stored: StoredRuns) -> pd.DataFrame:
    """Return the `placed_runs` at a suite's points. For a search, any point may be a trial."""
    if max(stored.node_counts().values(), default=0) <= 1:  # Simulations need not read the table.
        return pd.DataFrame()
    placed = placed_runs(stored.table())
    if placed.empty or suite.searches_peaks or suite.is_tuned:
        return placed
    points = point_numbers(placed)
    is_of_suite = placed["run_id"].isin(stored_ids(expand(suite), stored).values())
    return placed[points.isin(points[is_of_suite])]


def answered_ids(suite: Suite, runs: Sequence[RunSpec], stored: StoredRuns) -> set[str]:
    """Return the ids of those of a suite's `runs` that have a usable result, disturbed or not."""
    ids = stored_ids(runs, stored)
    finished = finished_runs(ids.values(), stored) - misplaced_ids(placed_runs_of(suite, stored))
    return {run_id for run_id, stored_id in ids.items() if stored_id in finished}


def finished_runs(run_ids: Iterable[str], results: StoredRuns) -> set[str]:
    """Return which of these runs have succeeded and have intact tables."""
    outcomes = results.outcomes()
    succeeded = {run_id for run_id in run_ids if outcomes.get(run_id) == OK}
    if damaged := results.damaged(succeeded):
        subject = f"{len(damaged)} runs are" if len(damaged) > 1 else "a run is"
        path = min(damaged.values())
        _log.warning("%s repeated, because of damaged or missing tables: %s", subject, path)
    return succeeded - damaged.keys()


def stored_ids(runs: Sequence[RunSpec], results: StoredRuns) -> dict[str, str]:
    """Return the id of the stored run that stands for each run, by run_id; "" if none does."""
    stored = results.outcomes()

    def stored_id(run: RunSpec) -> str:
        kept_ids = map(results.attempts.kept_id, (run.run_id, run.full_length_id))
        return next((each for each in kept_ids if each in stored), "")

    return {run.run_id: stored_id(run) for run in runs}


def rows_of(runs: Sequence[RunSpec], results: StoredRuns) -> dict[str, Run]:
    """Return the row of each run that has one, by the run_id of `runs`."""
    rows = results.rows()
    ids = stored_ids(runs, results)
    return {run_id: rows[stored] for run_id, stored in ids.items() if stored}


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
