"""Builds the plan of a suite from its stored runs, so that finished runs are not repeated."""

import logging
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import product

import pandas as pd

from actors.systems import registry
from experiments.runner.plan import Forecast, GridPlan, Plan, StagedPlan
from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.search.equal_load import EqualLoadPlan
from experiments.runner.search.peak_search import PeakPlan, copy_trials
from experiments.schema.rows import Run
from experiments.schema.validity import OK
from experiments.storage.answers import Answers
from experiments.storage.placements import misplaced_ids, placed_runs, point_numbers
from experiments.storage.run_placement import with_node_addresses
from experiments.storage.store import ResultsWriter, StoredRuns
from experiments.suite import RunSpec, Suite, expand, run_id_of, run_of
from experiments.suite.run_config import RunConfig

_log = logging.getLogger(__name__)


def plan_of(suite: Suite, results: ResultsWriter) -> Plan:
    """Return the plan for all runs of a suite that are missing, failed or misplaced."""
    if suite.searches_peaks:
        return StagedPlan(suite, _search_and_measure(suite, results))
    return first_stage(suite, results)


def first_stage(suite: Suite, stored: StoredRuns) -> Plan:
    """Return the stage with which `plan_of` begins. Its forecast covers the whole suite."""
    if suite.searches_peaks:
        searches = searches_of(suite, stored.answers(retries_trials=True))
        searches.next_stage += first_stage(searches.suite_at_peaks(), stored).forecast()
        return searches
    return _missing_runs(suite, stored)


def _missing_runs(suite: Suite, stored: StoredRuns, tried: Collection[str] = ()) -> Plan:
    """Return the plan for a suite without searches. It leaves out the ids in `tried`."""
    runs = expand(suite)
    ids = stored_ids(runs, stored)
    finished = finished_runs(ids.values(), stored) - misplaced_ids(placed_runs_of(suite, stored))
    unfinished = [
        run for run in runs if ids[run.run_id] not in finished and run.run_id not in tried
    ]
    if suite.precision:
        return PrecisionPlan(suite, rows_of(runs, stored), {run.run_id for run in unfinished})
    simulated = [run for run in unfinished if run.config.backend == "simulation"]
    live = [run for run in unfinished if run.config.backend != "simulation"]
    return GridPlan(suite, simulated + _largest_first(live) if live else simulated)


def searches_of(suite: Suite, answers: Answers) -> PeakPlan:
    """Return the peak searches of a suite, continued from the `answers` that its folder has."""
    return (EqualLoadPlan if suite.load else PeakPlan)(suite, answers)


def at_peaks(suite: Suite, results: StoredRuns) -> Suite:
    """Return the suite with the points that its stored trials lead to, if it searches peaks."""
    if not suite.searches_peaks:
        return suite
    return searches_of(suite, results.answers()).suite_at_peaks()


def _search_and_measure(suite: Suite, results: ResultsWriter) -> Iterator[Plan]:
    """Yield the searches, and then rounds of runs. The results of each round decide the next."""
    yield first_stage(suite, results)
    tried: set[str] = set()  # A run that fails is repeated only by the next command.
    while True:
        searches = searches_of(suite, results.answers())
        found = searches.suite_at_peaks()
        if not suite.is_tuned:  # Its trials are sweeps of their own, and it shows no price.
            results.save_reference_rate(searches.reference_rate_rps)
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
        for point, repeat in product(points, range(suite.repeats)):
            turn = 0 if point.backend == "simulation" else repeat
            ranks[run_of(suite, point, repeat).run_id] = step > 0, turn, step
    runs = [run for run in missing if run.run_id in ranks]
    first = min((ranks[run.run_id] for run in runs), default=None)
    return [run for run in runs if ranks[run.run_id] == first]


def placed_runs_of(suite: Suite, stored: StoredRuns) -> pd.DataFrame:
    """Return the `placed_runs` at a suite's points. For a search, any point may be a trial."""
    if max(stored.node_counts().values(), default=0) <= 1:  # Simulations need not read the table.
        return pd.DataFrame()
    placed = with_node_addresses(placed_runs(stored.table()), stored.folder)
    if placed.empty or suite.searches_peaks or suite.is_tuned:
        return placed
    points = point_numbers(placed)
    is_of_suite = placed["run_id"].isin(stored_ids(expand(suite), stored).values())
    return placed[points.isin(points[is_of_suite])]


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
    """Return the id under which each run is stored, by its run_id; "" if it is not stored.

    The two differ for results of older versions. Their ids did not cover the contents of a user's
    files, and covered regions as they were typed.
    """
    stored_id_of = {run_id: run_id for run_id in results.outcomes()}
    if any(run.config.regions and run.run_id not in stored_id_of for run in runs):
        # Compute the id that each stored run with regions would get from this version.
        rows = results.rows().items()
        with_regions = {run_id_of(row): stored_id for stored_id, row in rows if row["regions"]}
        stored_id_of = with_regions | stored_id_of
    ids = {}
    for run in runs:
        matching_ids = [
            run_id for run_id in (run.run_id, *run.earlier_ids) if run_id in stored_id_of
        ]
        ids[run.run_id] = stored_id_of[matching_ids[0]] if matching_ids else ""
    return ids


def rows_of(runs: Sequence[RunSpec], results: StoredRuns) -> dict[str, Run]:
    """Return the row of each run that has one, by the run_id of `runs`."""
    rows = results.rows()
    ids = stored_ids(runs, results)
    return {run_id: rows[stored] for run_id, stored in ids.items() if stored}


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
