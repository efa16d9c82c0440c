"""Reads the record of any release, and derives one for a folder that has none.

A folder of a release up to 1.2 tells its state by up to three files:

    .unfinished     exists from the first run of a command until it has tried them all
    progress.json   is all that a killed command of an early release leaves
    settled.json    1.2 writes what a finished search was asked, and its reference rate
"""

import os
import re
from collections import Counter
from pathlib import Path

import msgspec
import pandas as pd

from experiments.schema.peak_roles import AT, RATE, TRIAL
from experiments.schema.rates import half_peak_rate_rps
from experiments.schema.rows import runs_in
from experiments.schema.validity import is_valid
from experiments.storage.importer.attempts import UNKNOWN, search_of
from experiments.storage.importer.membership import is_of_suite
from experiments.storage.importer.revisions import Revision
from experiments.storage.importer.suites import OLD_DIGEST_PREFIX
from experiments.storage.record import Code, Record, Unfinished, content_digest
from experiments.storage.side_files import read_side_file
from experiments.storage.table_files import digest
from experiments.suite import Suite

UNFINISHED_FILE = ".unfinished"
SETTLED_FILE = "settled.json"

RECORD_DIGESTS = (content_digest, lambda document: digest(msgspec.json.encode(document)))
"""The ways to check a record. Release 2.0 took the digest of its compact JSON."""


class _SettledSuite(msgspec.Struct):
    point_count: int = 0
    load: str = ""
    p99_limit_ms: float = 0.0


class _Settled(msgspec.Struct):
    """The parts of `SETTLED_FILE` that still matter."""

    asked: _SettledSuite
    run_ids: frozenset[str] = frozenset()
    reference_rate_rps: float = 0.0


def is_outdated(record: Record, suite_text: bytes) -> bool:
    """Return whether a release without records has written a folder's suite since its record."""
    last_lines = suite_text.splitlines()[-1:]
    is_older = any(line.startswith(OLD_DIGEST_PREFIX.encode()) for line in last_lines)
    return is_older and bool(record.code.digest)


def effect_of_lost_record(runs: pd.DataFrame) -> str:
    """Return what readers of some runs lack without a record; "" if their release wrote none."""
    if not re.match(r"[2-9]|\d\d", _release_of(runs)):
        return ""
    if runs["settings_id"].iloc[-1].startswith(UNKNOWN):
        return "runs that were replaced may count"
    return "its last suite is inferred from suite.toml, and it gets no further runs"


def imported_record(
    folder: Path, runs: pd.DataFrame, suite: Suite | None, revision: Revision
) -> Record:
    """Return the record of a folder, given all its runs and its suite, if that can be read."""
    code = Code(_release_of(runs))
    if suite is None:
        return Record(code, marked_state(folder), asked=frozenset(runs["run_id"]))
    asked = runs if suite.is_tuned else runs[is_of_suite(runs, suite, revision)]
    settled = read_side_file(folder, SETTLED_FILE, _Settled)
    unfinished = marked_state(folder)
    if not (unfinished or _covers(suite, asked, settled, revision)):
        unfinished = "tune" if suite.is_tuned else "run"
    rate_rps = settled.reference_rate_rps if settled else 0.0
    if suite.load and not revision.prices_at_light_load:
        rate_rps = _former_reference_rps(suite, asked[asked["round"] > 0])
    return Record(code, unfinished, rate_rps, suite.survey, {}, frozenset(asked["run_id"]))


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
        search_of(row) for row in peaks if has_failed or row["run_id"] in settled.run_ids
    )
    return all(counts[search_of(row)] >= repeats for row in rows)


def _release_of(runs: pd.DataFrame) -> str:
    return str(runs["paxoscope_version"].iloc[-1]) if "paxoscope_version" in runs else ""


def _former_reference_rps(suite: Suite, runs: pd.DataFrame) -> float:
    """Return the reference rate of releases 1.0 and 1.1, or 0 if no run has it."""
    peaks_rps = [rps for rps in runs.loc[runs["peak_role"] == AT, "throughput_rps"] if rps > 0]
    rate_rps = half_peak_rate_rps(peaks_rps, suite.reference_rate_rps) if peaks_rps else 0.0
    is_measured = (runs.loc[runs["peak_role"] == RATE, "arrival_rate_rps"] == rate_rps).any()
    return rate_rps if is_measured else 0.0
