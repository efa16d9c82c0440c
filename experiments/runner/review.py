"""Judges the stored attempts at a suite's runs, to find the runs that need another."""

from collections.abc import Iterable, Sequence
from itertools import chain
from operator import itemgetter

import pandas as pd
from msgspec.structs import asdict

from experiments.runner.judge import Attempt, Failed, Retry, judge
from experiments.schema.peak_roles import TRIAL
from experiments.schema.questions import Question
from experiments.schema.rows import Run, cell
from experiments.storage.counting import kept_attempts, latest_settings_id
from experiments.storage.history import History, key_of
from experiments.storage.placements import BestPlacements, placed_runs
from experiments.storage.store import StoredRuns
from experiments.suite import RunSpec, Suite, expand

_OTHER_SETTINGS = "the suite now needs other settings"


def unfinished(
    suite: Suite, runs: Sequence[RunSpec], stored: StoredRuns, *, with_disturbed: bool = True
) -> list[RunSpec]:
    """Return those of a suite's runs that need an attempt, and have not just had one."""
    history = stored.history
    best = BestPlacements(_comparable_rows(suite, runs, history))

    def needs_attempt(run: RunSpec) -> bool:
        if (row := history.kept(run)) is None:
            return True
        is_misplaced = history.is_misplaced(row) and best.is_misplaced(row)
        if history.was_tried(row) and not is_misplaced:
            return False
        retry = _retry(run, row, stored, is_misplaced=is_misplaced)
        return retry is not None and (with_disturbed or not retry.competes)

    missing = list(filter(needs_attempt, runs))
    if len({run.config.run_length for run in missing}) < 2:
        return missing
    # A run of fixed length stands for its twin that could end early.
    keys = set(map(key_of, missing))
    return [
        run
        for run in missing
        if run.config.run_length == "fixed" or key_of(run, "fixed") not in keys
    ]


def reason_to_repeat(run: RunSpec, stored: StoredRuns) -> Retry | None:
    """Return why a run that begins needs a further attempt, or None if this is its first."""
    history = stored.history
    if (row := history.kept(run)) is None:
        return _reason_for_new_settings(run, history)
    return _retry(run, row, stored, is_misplaced=history.is_misplaced(row))


def placed_runs_of(suite: Suite, history: History) -> pd.DataFrame:
    """Return the `placed_runs` among the kept attempts that a suite's runs are compared with."""
    if all(row["nodes"] <= 1 for row in history.rows.values()):
        return pd.DataFrame()
    rows = kept_attempts(_comparable_rows(suite, expand(suite), history))
    return placed_runs(pd.DataFrame(rows)) if rows else pd.DataFrame()


def rows_of(runs: Sequence[RunSpec], history: History) -> dict[str, Run]:
    """Return the kept attempt at each run that has one, by the run_id of `runs`."""
    return {run.run_id: row for run in runs if (row := history.kept(run))}


def _comparable_rows(suite: Suite, runs: Sequence[RunSpec], history: History) -> Iterable[Run]:
    """Return the attempts at a suite's questions. For a search, any point may be a trial."""
    if suite.searches_peaks or suite.is_tuned or not history.rows:
        return history.rows.values()
    return chain(*map(history.at, dict.fromkeys(map(Question.of_run, runs))))


def _retry(run: RunSpec, row: Run, stored: StoredRuns, *, is_misplaced: bool) -> Retry | None:
    damaged = stored.damaged_table(row)
    verdict = judge(Attempt(run, row, damaged_table=damaged, is_misplaced=is_misplaced))
    if isinstance(verdict, Failed):
        return Retry(f"it failed: {verdict.reason}")
    return verdict if isinstance(verdict, Retry) else None


def _reason_for_new_settings(run: RunSpec, history: History) -> Retry | None:
    """Return why a question gets other settings or another length. A search's step needs none."""
    earlier = history.answers_among(history.at(Question.of_run(run)))
    if not (own := [row for row in earlier if row["repeat"] == run.repeat]):
        return None
    last_id = latest_settings_id(own)
    retried = [
        row
        for row in earlier
        if row["settings_id"] == last_id and row["verdict"] == Retry.name and row["badness"] <= 1
    ]
    if not retried and run.config.peak_role == TRIAL:
        return None
    reason = min(retried, key=itemgetter("repeat"))["reason"] if retried else _OTHER_SETTINGS
    ignored = {"dilation", "planned", "fitted", *run.config.planned.split()}
    changes = {
        key: value
        for key, value in asdict(run.config).items()
        if key not in ignored and value != cell(own[-1], key)
    }
    return Retry(reason, changes)
