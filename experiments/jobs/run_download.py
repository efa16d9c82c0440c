"""Downloads the finished runs of one suite from the result folder of a job on a Ray cluster.

A result folder has a table with a row for each run, and a journal with the rows that are not yet in
the table. Each run also has files with its measurements, and a run that violated safety has files
of evidence.
"""

import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from experiments.errors import InputError
from experiments.jobs.local_folder import open_folder
from experiments.runner.suite_plan import finished_runs
from experiments.schema.peak_roles import at_rates
from experiments.schema.rows import Run, runs_in
from experiments.schema.tables import HISTORY_FILE, LOG_FILE
from experiments.schema.validity import OK
from experiments.storage import store
from experiments.storage.atomic_files import replace_file
from experiments.storage.journal import JOURNAL_FILE
from experiments.storage.placements import superseded_ids
from experiments.storage.settled import SETTLED_FILE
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
    has_newer_suite: bool = False
    """Whether the folder has kept a suite that is newer than the job's."""


def parse_suite(job_id: str | None, text: str | bytes) -> Suite:
    """Return the suite that a job has stored as TOML. Raise InputError."""
    try:
        return Suite.from_toml(text if isinstance(text, str) else text.decode())
    except (ValueError, RecursionError) as error:
        raise InputError(f"{job_id}: its suite cannot be read: {error}") from error


def download_runs(
    read: ReadFile,
    suite: Suite,
    folder: Path,
    on_run: OnRun = lambda: None,
    *,
    started_at_ms: int | None = None,
    seen: SeenRuns | None = None,
) -> Download | None:
    """Copy the finished runs that a folder lacks into it. Return None if the job has none.

    The folder keeps a suite that was stored after the job `started_at_ms`. Runs in `seen` are
    neither checked nor requested, and all others are added to it.
    """
    seen = set() if seen is None else seen
    # The job moves rows from the journal to the table, and settles them last. Reading in this order
    # misses none.
    settled = read(SETTLED_FILE)
    journal = read(JOURNAL_FILE) or b""
    table = read(store.RUNS_FILE)
    if table is None:
        return None
    with (
        open_folder(folder, suite, started_at_ms) as (results, has_newer_suite),
        tempfile.TemporaryDirectory() as temporary_folder,
    ):
        (Path(temporary_folder) / JOURNAL_FILE).write_bytes(journal)
        (Path(temporary_folder) / store.RUNS_FILE).write_bytes(table)
        remote_runs = store.all_runs(temporary_folder)
        keys = [(folder, *run) for run in remote_runs[["run_id", "started_at"]].to_numpy()]
        new_runs = remote_runs.loc[[key not in seen for key in keys]]
        already_here = finished_runs(new_runs["run_id"], results)
        already_here -= superseded_ids(results.table(), remote_runs)
        missing = new_runs[~new_runs["run_id"].isin(already_here)]
        copied_runs = skipped_runs = 0
        size_bytes = len(table)
        local_rows = results.rows()
        for row in runs_in(missing):
            if _is_known_failure(row, local_rows.get(row["run_id"])):
                continue
            on_run()
            names = digests_of(row["checksums"])
            files = {name: read(f"{name}/{row['run_id']}.parquet") or b"" for name in names}
            # The files do not match the row if the run was retried meanwhile.
            has_all_files = all(files.values())
            if has_all_files and row["checksums"] in {"", store.checksums(files)}:
                results.save_evidence(row["run_id"], _read_evidence(read, row))
                results.copy_run(row, files)
                copied_runs += 1
                size_bytes += sum(map(len, files.values()))
            else:
                skipped_runs += 1
        if not has_newer_suite:  # The job may have replaced the rates of runs that are here.
            rated = at_rates(remote_runs)
            results.mark_former_rates(dict(zip(rated["run_id"], rated["former_rate"], strict=True)))
            if suite.searches_peaks:
                _copy_settled(settled, folder)
        seen.update(keys)
        is_reportable = bool(results.outcomes())
        return Download(copied_runs, size_bytes, is_reportable, skipped_runs, has_newer_suite)


def _copy_settled(content: bytes | None, folder: Path) -> None:
    """Give a folder the job's record of settled runs. An earlier release's job has none."""
    if content is None:
        (folder / SETTLED_FILE).unlink(missing_ok=True)  # The next reader derives it.
    else:
        replace_file(folder / SETTLED_FILE, content)


def _is_known_failure(remote: Run, local: Run | None) -> bool:
    """Return whether a failed run has been fetched, and was not retried since."""
    if local is None or remote["outcome"] == OK:
        return False
    return (remote["outcome"], remote["started_at"]) == (local["outcome"], local["started_at"])


def _read_evidence(read: ReadFile, run: Run) -> dict[str, bytes]:
    """Return the clients' history and the replicas' logs of a run that violated safety, by name."""
    if run["safety"] in ("", OK):
        return {}
    logs = [LOG_FILE.format(replica) for replica in range(run["replicas"])]
    names = [HISTORY_FILE, *logs]
    contents = {name: read(f"{store.EVIDENCE_FOLDER}/{run['run_id']}/{name}") for name in names}
    return {name: content for name, content in contents.items() if content is not None}
