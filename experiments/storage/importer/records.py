"""Derives the record that a folder of a release up to 1.2 would have.

Such a folder tells its state by up to three files and a column:

    .unfinished     exists from the first run of a command until it has tried them all
    progress.json   is all that a killed command of an early release leaves
    settled.json    1.2 writes what a finished search was asked, and its reference rate
    former_rate     marks the runs at request rates that a later command replaced
"""

import os
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import msgspec
import pandas as pd

from experiments.schema.peak_roles import AT, RATE, TRIAL
from experiments.schema.questions import Question, reset_settings
from experiments.schema.rates import half_peak_rate_rps
from experiments.schema.rows import Run, runs_in
from experiments.schema.validity import is_valid, is_valid_run
from experiments.storage.acceptance import Acceptance
from experiments.storage.attempts import planned_id
from experiments.storage.importer.membership import is_of_suite
from experiments.storage.importer.revisions import Revision
from experiments.storage.record import Code, Reason, Record, Replacement, Unfinished
from experiments.storage.side_files import read_side_file
from experiments.suite import Suite

UNFINISHED_FILE = ".unfinished"
SETTLED_FILE = "settled.json"

_LENGTHS = ("warmup_s", "duration_s", "cooldown_s")
"""The first searches changed these settings from a trial to its peak, without saying so."""


class _SettledSuite(msgspec.Struct):
    point_count: int = 0
    load: str = ""
    p99_limit_ms: float = 0.0


class _Settled(msgspec.Struct):
    """The parts of `SETTLED_FILE` that still matter."""

    asked: _SettledSuite
    run_ids: frozenset[str] = frozenset()
    reference_rate_rps: float = 0.0


def imported_record(
    folder: Path, runs: pd.DataFrame, suite: Suite | None, revision: Revision
) -> Record:
    """Return the record of a folder, given all its runs and its suite, if that can be read."""
    code = Code(str(runs["paxoscope_version"].iloc[-1]) if "paxoscope_version" in runs else "")
    replaced = dict(_replacements(runs))
    if suite is None:
        return Record(
            code, marked_state(folder), asked=frozenset(runs["run_id"]), replaced=replaced
        )
    asked = runs if suite.is_tuned else runs[is_of_suite(runs, suite, revision)]
    settled = read_side_file(folder, SETTLED_FILE, _Settled)
    unfinished = marked_state(folder)
    if not (unfinished or _covers(suite, asked, settled, revision)):
        unfinished = "tune" if suite.is_tuned else "run"
    rate_rps = settled.reference_rate_rps if settled else 0.0
    if suite.load and not revision.prices_at_light_load:
        rate_rps = _former_reference_rps(suite, asked[~asked["run_id"].isin(replaced)])
    return Record(
        code, unfinished, rate_rps, suite.survey, {}, frozenset(asked["run_id"]), replaced
    )


def marked_state(folder: Path) -> Unfinished:
    """Return the command that has marked a folder, or the reproduction around it, as unfinished."""
    parent = folder.resolve().parent
    for each in [folder, parent] if os.path.isfile(parent / "kind.json") else [folder]:
        if os.path.isfile(mark := each / UNFINISHED_FILE):
            return "tune" if os.path.getsize(mark) else "run"
        if os.path.isfile(each / "progress.json"):
            return "run"
    return ""


def _covers(
    suite: Suite, asked: pd.DataFrame, settled: _Settled | None, revision: Revision
) -> bool:
    """Return whether a folder looks finished. A copy may have lost its hidden mark."""
    repeats = 1 if suite.precision else suite.repeats_min
    if revision.prices_at_light_load and asked["tuned"].any():  # Only 1.2 settles its searches.
        of_suite = _SettledSuite(suite.point_count, suite.load, suite.p99_limit_ms)
        if not (
            settled
            and settled.asked == of_suite
            and (suite.is_tuned or _has_peaks(asked, settled, repeats))
        ):
            return False
    answers = int((asked["peak_role"] != TRIAL).sum())
    return suite.is_tuned or answers >= suite.point_count * repeats


def _has_peaks(asked: pd.DataFrame, settled: _Settled, repeats: int) -> bool:
    """Return whether each search has its repeats at a peak, settled unless a run has failed."""
    rows = [row for row in runs_in(asked) if row["peak_role"] in (TRIAL, AT)]
    has_failed = not is_valid(asked).all()
    peaks = (row for row in rows if row["peak_role"] == AT)
    counts = Counter(
        _search_of(row) for row in peaks if has_failed or row["run_id"] in settled.run_ids
    )
    return all(counts[_search_of(row)] >= repeats for row in rows)


def _replacements(runs: pd.DataFrame) -> Iterator[tuple[str, Replacement]]:
    first_seeds = runs["seed"] - runs["repeat"]
    kinds = runs[["run_length", "dilation"]].assign(seed=first_seeds).drop_duplicates()
    has_one_attempt_each = (runs["run_id"].map(planned_id) == runs["run_id"]).all()
    if len(kinds) == 1 and has_one_attempt_each and not runs["tuned"].any():
        return  # No run can replace another. This saves much time.
    acceptance = Acceptance()
    rows = runs_in(runs)
    searches = {_search_of(row): row["run_id"] for row in rows if row["peak_role"] == AT}
    for row in rows:
        if row["former_rate"] > 0:
            yield row["run_id"], Replacement(Reason.FORMER_RATE)
        elif row["peak_role"] == TRIAL and is_valid_run(row) and _search_of(row) in searches:
            yield row["run_id"], Replacement(Reason.TRIAL, searches[_search_of(row)])
        else:
            acceptance.add(row)
    yield from acceptance.replaced.items()


def _search_of(row: Run) -> object:
    return reset_settings(Question.of_row(row).point, _LENGTHS)


def _former_reference_rps(suite: Suite, runs: pd.DataFrame) -> float:
    """Return the reference rate of releases 1.0 and 1.1, or 0 if no run has it."""
    peaks_rps = [rps for rps in runs.loc[runs["peak_role"] == AT, "throughput_rps"] if rps > 0]
    rate_rps = half_peak_rate_rps(peaks_rps, suite.reference_rate_rps) if peaks_rps else 0.0
    is_measured = (runs.loc[runs["peak_role"] == RATE, "arrival_rate_rps"] == rate_rps).any()
    return rate_rps if is_measured else 0.0
