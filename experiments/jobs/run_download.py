"""Downloads the finished runs of one suite from the result folder of a job on a Ray cluster.

A result folder has a table with a row for each run, and a journal with the rows that are not yet in
the table. Each run also has files with its measurements, and a run that violated safety has files
of evidence.
"""

import tempfile
from collections.abc import Callable, Collection
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import pandas as pd
from msgspec.structs import replace

from experiments.errors import InputError
from experiments.jobs.local_folder import open_folder
from experiments.schema.rows import Run, runs_in
from experiments.schema.tables import HISTORY_FILE, LOG_FILE
from experiments.schema.validity import OK
from experiments.storage import store
from experiments.storage.foreign_runs import (
    add_foreign_run,
    adopt_record,
    adopt_replacements,
    is_wanted,
)
from experiments.storage.former_defaults import suite_to_rerun
from experiments.storage.journal import JOURNAL_FILE
from experiments.storage.record import RECORD_FILE, SPARE_FILE, Record
from experiments.storage.table_files import digests_of
from experiments.suite import Suite

ReadFile = Callable[[str], bytes | None]
"""Returns a file of the suite's folder on the cluster by its relative path, or None."""

OnRun = Callable[[], None]
"""Is called before each run is downloaded."""

SeenRuns = set[tuple[Path, str, str]]
"""The runs that earlier downloads have dealt with: their local folder, ID and start."""


class Download(NamedTuple):
    """What a download has added to a folder."""

    runs: int
    size_bytes: int
    is_reportable: bool
    """Whether the folder now has enough for a report."""
    skipped_runs: int = 0
    """How many runs the folder still lacks, because their tables could not be read."""


class RemoteFolder(NamedTuple):
    """The result folder of one suite of a job."""

    read: ReadFile
    list_files: Callable[[], Collection[str]] = list
    """Returns the paths in the job's own folder. `read` cannot tell an empty file from none."""
    started_at_ms: int | None = None
    """When the job was submitted, if that is known."""


def parse_suite(job_id: str | None, text: str | bytes) -> Suite:
    """Return the suite that a job has stored as TOML. Raise InputError."""
    try:
        return Suite.from_toml(text if isinstance(text, str) else text.decode())
    except (ValueError, RecursionError) as error:
        raise InputError(f"{job_id}: its suite cannot be read: {error}") from error


def download_runs(
    remote: RemoteFolder,
    suite: Suite,
    folder: Path,
    on_run: OnRun = lambda: None,
    seen: SeenRuns | None = None,
) -> Download | None:
    """Copy the finished runs that a folder lacks into it. Return None if the job has none.

    The folder keeps a suite that was stored after the job had started. Runs in `seen` are neither
    checked nor requested, and all others are added to it.
    """
    seen = set() if seen is None else seen
    if (listing := _read_listing(remote, suite)) is None:
        return None
    suite, record, remote_runs, size_bytes = listing
    with open_folder(folder, suite, remote.started_at_ms, record.code) as (results, is_newer):
        keys = [
            (folder, run_id, at) for run_id, at in remote_runs[["run_id", "started_at"]].to_numpy()
        ]
        new_runs = runs_in(remote_runs.loc[[key not in seen for key in keys]])
        missing = [row for row in new_runs if is_wanted(row, results)]
        adopt_replacements(record, results)
        if missing and not is_newer:
            adopt_record(replace(record, unfinished=record.unfinished or "run"), results)
        sizes_bytes = []
        for row in missing:
            on_run()
            sizes_bytes.append(_copy_run(remote.read, row, results))
        seen.update(keys)
        skipped_runs = sizes_bytes.count(0)
        if not (is_newer or skipped_runs or record.unfinished):
            adopt_record(record, results)
        is_reportable = bool(results.history.rows)
    copied_runs = len(missing) - skipped_runs
    return Download(copied_runs, size_bytes + sum(sizes_bytes), is_reportable, skipped_runs)


def _read_listing(
    remote: RemoteFolder, suite: Suite
) -> tuple[Suite, Record, pd.DataFrame, int] | None:
    """Return a job's suite, its record, its rows and their size in bytes; None without rows."""
    # A job moves rows from the journal to the table, and finishes its record last. Reading in this
    # order misses no row of a finished record.
    files = {name: remote.read(name) for name in (RECORD_FILE, SPARE_FILE)}
    if not any(files.values()):
        files = store.files_without_record(remote.read, remote.list_files())
    files |= {name: remote.read(name) for name in (JOURNAL_FILE, store.RUNS_FILE)}
    if (table := files[store.RUNS_FILE]) is None:
        return None
    with tempfile.TemporaryDirectory() as temporary:
        copy = Path(temporary)
        for name, content in files.items():
            if content is not None:
                (copy / name).write_bytes(content)
        runs = store.all_runs(copy)
        record = store.record_of(copy, runs)
        with suppress(ValueError):  # Only a job without a record has its suite among these files.
            suite = suite_to_rerun(copy)
    return replace(suite, survey=record.survey), record, runs, len(table)


def _copy_run(read: ReadFile, row: Run, results: store.ResultsWriter) -> int:
    """Copy a run, and return the size of its tables in bytes; 0 if they cannot be read."""
    names = digests_of(row["checksums"])
    files = {name: read(f"{name}/{row['run_id']}.parquet") or b"" for name in names}
    if not (all(files.values()) and row["checksums"] in {"", store.checksums(files)}):
        return 0
    add_foreign_run(row, files, _read_evidence(read, row), results)
    return sum(map(len, files.values()))


def _read_evidence(read: ReadFile, run: Run) -> dict[str, bytes]:
    """Return the clients' history and the replicas' logs of a run that violated safety, by name."""
    if run["safety"] in ("", OK):
        return {}
    logs = [LOG_FILE.format(replica) for replica in range(run["replicas"])]
    names = [HISTORY_FILE, *logs]
    contents = {name: read(f"{store.EVIDENCE_FOLDER}/{run['run_id']}/{name}") for name in names}
    return {name: content for name, content in contents.items() if content is not None}
