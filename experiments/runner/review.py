"""Judges the stored attempts at a suite's runs, to find the runs that need another."""

from collections.abc import Sequence
from operator import itemgetter

import pandas as pd

from experiments.runner.judge import Attempt, Failed, Retry, Verdict, judge
from experiments.schema.peak_roles import TRIAL
from experiments.schema.questions import Question
from experiments.schema.rows import Run
from experiments.storage.counting import latest_settings_id
from experiments.storage.history import History, key_of
from experiments.storage.placements import misplaced_ids, point_numbers
from experiments.storage.store import StoredRuns
from experiments.suite import RunSpec, Suite, expand


def unfinished(
    suite: Suite, runs: Sequence[RunSpec], stored: StoredRuns, *, with_disturbed: bool = True
) -> list[RunSpec]:
    """Return those of a suite's runs that need an attempt, and have not just had one."""
    history = stored.history
    misplaced = history.misplaced_ids and history.misplaced_ids & misplaced_ids(
        placed_runs_of(suite, history)
    )

    def needs_attempt(run: RunSpec) -> bool:
        if not (attempts := history.attempts(run)):
            return True
        row = history.kept(run)
        if row and row["run_id"] in misplaced:
            return True
        if history.new_attempts(attempts[0]):
            return False
        verdict = _verdict(run, row, stored, is_misplaced=False)
        if isinstance(verdict, Retry):
            return with_disturbed or not verdict.competes
        return isinstance(verdict, Failed)

    missing = list(filter(needs_attempt, runs))
    if len({run.config.run_length for run in missing}) < 2:
        return missing
    # A run of fixed length stands for one that may end early.
    fixed = {key_of(run) for run in missing if run.config.run_length == "fixed"}
    return [run for run in missing if run.config.run_length == "fixed" or key_of(run) not in fixed]


def reason_to_repeat(run: RunSpec, stored: StoredRuns) -> Retry | None:
    """Return why a run that begins needs a further attempt, or None if this is its first."""
    history = stored.history
    if not history.attempts(run):
        return _reason_for_new_settings(run, history)
    row = history.kept(run)
    is_misplaced = row is not None and row["run_id"] in history.misplaced_ids
    verdict = _verdict(run, row, stored, is_misplaced=is_misplaced)
    if isinstance(verdict, Failed):
        return Retry(f"it failed: {verdict.reason}")
    return verdict if isinstance(verdict, Retry) else None


def placed_runs_of(suite: Suite, history: History) -> pd.DataFrame:
    """Return the `placed_runs` at a suite's points. For a search, any point may be a trial."""
    placed = history.placed
    if placed.empty or suite.searches_peaks or suite.is_tuned:
        return placed
    points = point_numbers(placed)
    run_ids = {row["run_id"] for row in rows_of(expand(suite), history).values()}
    return placed[points.isin(points[placed["run_id"].isin(run_ids)])]


def rows_of(runs: Sequence[RunSpec], history: History) -> dict[str, Run]:
    """Return the kept attempt at each run that has one, by the run_id of `runs`."""
    return {run.run_id: row for run in runs if (row := history.kept(run))}


def _verdict(run: RunSpec, row: Run | None, stored: StoredRuns, *, is_misplaced: bool) -> Verdict:
    if row is None:
        return Retry("it ended early, and the suite asks for another length")
    damaged = stored.damaged_table(row)
    return judge(Attempt(run, row, damaged_table=damaged, is_misplaced=is_misplaced))


def _reason_for_new_settings(run: RunSpec, history: History) -> Retry | None:
    """Return why a run's question gets other settings. A search's next step needs no reason."""
    earlier = history.answers_among(history.at(Question.of_run(run)))
    if not (own := [row for row in earlier if row["repeat"] == run.repeat]):
        return None
    last_id = latest_settings_id(own)
    retried = [
        row
        for row in earlier
        if row["settings_id"] == last_id and row["verdict"] == Retry.name and row["badness"] <= 1
    ]
    if retried:
        return Retry(min(retried, key=itemgetter("repeat"))["reason"])
    return None if run.config.peak_role == TRIAL else Retry("the suite now needs other settings")
