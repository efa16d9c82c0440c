"""Adds the attempts that a job has made to a folder, which may have gone on by itself.

Both number their attempts alone, so they may use one run_id for two executions. The job's attempt
then gets the folder's next number, and nothing is overwritten.
"""

from collections.abc import Mapping
from operator import itemgetter
from pathlib import Path

from msgspec import UNSET

from experiments.schema.rows import Run
from experiments.schema.validity import OK, is_unsafe_run
from experiments.storage.counting import kept_attempt
from experiments.storage.importer.attempts import is_imported
from experiments.storage.placements import BestPlacements
from experiments.storage.record import Record
from experiments.storage.store import ResultsWriter, encode_tables, typed_tables
from experiments.storage.table_files import parse, to_pandas

_execution = itemgetter("started_at", "wall_s", "outcome")


def is_wanted(row: Run, results: ResultsWriter) -> bool:
    """Return whether a folder lacks a job's attempt or its tables, and could use it."""
    history = results.history
    attempts = history.attempts_like(row)
    namesake = history.rows.get(row["run_id"])
    if namesake and _execution(namesake) == _execution(row):
        return row["outcome"] == OK and results.damaged_table(namesake) is not None
    if namesake is None or not attempts:
        return True
    if _execution(row) in map(_execution, attempts):  # It is here under another id.
        return False
    kept = kept_attempt(attempts)
    is_final = kept["outcome"] == OK and kept["badness"] <= 1 and not results.damaged_table(kept)
    return not is_final or is_unsafe_run(row) or BestPlacements([row]).is_misplaced(kept)


def add_foreign_run(
    row: Run, files: Mapping[str, bytes], evidence: Mapping[str, bytes], results: ResultsWriter
) -> None:
    """Store a job's attempt, given the file of each of its tables."""
    namesake = results.history.rows.get(row["run_id"])
    # A release without verdicts has itself overwritten a run that it repeated.
    if namesake and _execution(namesake) != _execution(row) and not is_imported(row):
        row = results.numbered(row)
        tables = {name: to_pandas(parse(Path(name), files[name])) for name in files}
        files = encode_tables(row["run_id"], typed_tables(tables))
    results.save_evidence(row["run_id"], evidence)
    results.save_files([(row, files)], are_asked=False)


def adopt_replacements(record: Record, results: ResultsWriter) -> None:
    """Keep what the importer needs to read a job's rows, whichever suite the folder shows."""
    if (of_job := record.for_importer) is not UNSET:
        local = results.record.for_importer or {}
        results.decide(
            for_importer={key: local[key] for key in local.keys() - record.asked} | of_job
        )


def adopt_record(record: Record, results: ResultsWriter) -> None:
    """Copy a job's state into a folder. Its questions may have further attempts there."""
    rows = results.history.rows.values()
    questions = {row["question_id"] for row in rows if row["run_id"] in record.asked}
    results.decide(
        asked=record.asked | {row["run_id"] for row in rows if row["question_id"] in questions},
        unfinished=record.unfinished,
        reference_rate_rps=record.reference_rate_rps,
        defaults=record.defaults,
    )
