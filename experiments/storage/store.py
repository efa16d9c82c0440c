"""A result folder: one row for each attempt at a run, and its measurements over time.

    suite.toml                   the suite as last run, overrides included
    protocols.json               labels, colours and papers of a user's protocols, if they have any
    notes.json                   the user's title and note, and the sweep that this one reruns
    record.json                  the code that began the folder, and the state of its last suite
    runs.parquet                 one row for each attempt at a run
    timeline/<run_id>.parquet    requests by client actor and time bin
    latency/<run_id>.parquet     latency histograms by client actor, bin and bucket
    service/<run_id>.parquet     the same for service times (since sending), open-loop clients only
    counters/<run_id>.parquet    counters by actor and bin
    events/<run_id>.parquet      faults that took effect, and their consequences
    phases/<run_id>.parquet      latency breakdown by serving host; older runs have no such file
    placement/<run_id>.parquet   each actor's Ray node; simulated and older runs have no such file
    unsafe/<run_id>/             an unsafe run's history and the logs of real hosts
    report.html, paper/          what `paxoscope report` and `paxoscope paper` write
    runs.journal                 the latest rows of a sweep, at most 1 in 9, until they are moved
    progress.json                the progress of a sweep; a stale one belongs to a killed sweep

Each attempt has a run_id of its own, so nothing is overwritten. `counting` says which count.

A run's tables are on disk before its row is written. So a run has a row and all its measurements,
or none of them, even after a power cut. The row has the digest of each table, and a table
with another digest is refused.

`read_runs` and `measurements` read a folder, also one of an earlier release. `ResultsWriter` writes
it. Rewriting runs.parquet after each run would slow down a large sweep. So the writer then appends
new rows to the *journal*, and merges them into runs.parquet from time to time. Readers combine
both.
"""

import logging
import os
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, suppress
from functools import cached_property, lru_cache, partial
from itertools import chain, zip_longest
from pathlib import Path
from typing import Any, Self

import msgspec
import pandas as pd
import pyarrow as pa
from msgspec.structs import replace

from actors.notation.text_files import STORED_SUITE
from actors.protocols.clients.regions import normal_form
from experiments.metrics.failover import without_rounding_errors
from experiments.metrics.window_latency import PERCENTILES
from experiments.schema.measures import MEASURES
from experiments.schema.peak_roles import TRIAL
from experiments.schema.questions import Question, settings_id
from experiments.schema.rows import IN_LAST_SUITE, Run, runs_in
from experiments.schema.tables import REVISION, TABLES
from experiments.schema.validity import is_unsafe_run, is_valid, is_valid_run
from experiments.storage import counting, journal, presentations
from experiments.storage.atomic_files import make_folder, replace_file, replace_files
from experiments.storage.derived_costs import with_derived_costs
from experiments.storage.generated_files import back_up
from experiments.storage.history import History
from experiments.storage.importer import attempts as earlier_attempts
from experiments.storage.importer import rows as earlier_rows
from experiments.storage.importer.annotations import with_annotations, with_undecided_reasons
from experiments.storage.importer.bottlenecks import with_bottlenecks
from experiments.storage.importer.records import (
    RECORD_DIGESTS,
    SETTLED_FILE,
    UNFINISHED_FILE,
    effect_of_lost_record,
    imported_record,
    is_outdated,
    marked_state,
)
from experiments.storage.importer.revisions import Revision, revision_of
from experiments.storage.importer.suites import OLD_DIGEST_PREFIX, split_revision
from experiments.storage.journal import JOURNAL_FILE, Journal, Row
from experiments.storage.other_hardware import invalidate_other_hardware
from experiments.storage.placements import BestPlacements, invalidate_misplaced
from experiments.storage.record import (
    RECORD_FILE,
    SPARE_FILE,
    Code,
    Record,
    Unfinished,
    decode_record,
    encode_record,
    read_record,
    write_record,
)
from experiments.storage.table_files import (
    ResultsError,
    arrow,
    digest,
    digests_of,
    encode,
    parse,
    read_file,
    read_table,
    reading,
    table_path,
    to_pandas,
)
from experiments.suite import RunSpec, Suite
from experiments.suite.run_config import RunConfig
from experiments.suite.toml_text import read_toml

RUNS_FILE = "runs.parquet"
SUITE_FILE = "suite.toml"
REPORT_FILE = "report.html"
EVIDENCE_FOLDER = "unsafe"

REPRODUCTION_MARK = "kind.json"
"""The file by which a folder is known as a reproduction, whose command runs its subfolders."""

RESULTS_FORMAT = 2
"""Changes with the names of settings and columns. Other formats are refused."""


FIRST_COLUMNS = (
    "suite", "protocol", "replicas", "clients", "repeat", "seed", "outcome", "safety",
    "throughput_rps", "latency_ms_mean", *PERCENTILES,
)  # fmt: skip
CONFIGURATION_COLUMNS = tuple(
    key for key in RunConfig.__struct_fields__ if key not in FIRST_COLUMNS
)
"""The remaining settings. In runs.parquet they follow `FIRST_COLUMNS`, and precede the rest."""

MACHINE_COLUMNS = ("nodes", "cpu_model", "cores", "memory_bytes", "os")

RUNS_COLUMNS = (
    *dict.fromkeys(
        [*RunConfig.__struct_fields__, *earlier_rows.COLUMNS_OF_ALL_RELEASES, *MEASURES]
    ),
)
"""The columns of runs.parquet that readers need."""

SMALL = 256
"""While runs.parquet has at most this many rows, it is rewritten after each run."""

_IGNORED_FILES = ("desktop.ini", "thumbs.db", "lost+found", "$recycle.bin", JOURNAL_FILE)
"""Files that an empty folder may have, in addition to hidden ones."""

_CHECKSUM_COLUMNS = ("run_id", "checksums")
"""The columns of runs.parquet that are needed to find and to verify the tables of a run."""

_SUITE_DIGEST_PREFIX = "# digest of the suite: "

_log = logging.getLogger(__name__)


class FolderInUse(ResultsError):  # noqa: N818 # The world's state, not an error of the program.
    """Another process is writing into a result folder."""

    @classmethod
    def of(cls, folder: Path) -> Self:
        """Return the error about a folder."""
        return cls(f"{folder}: another sweep is writing here")


# --- Reading ------------------------------------------------------------------------------------


def result_folder(path: str | Path) -> Path:
    """Return the folder that a path names, directly or by one of its own files.

    Raises ResultsError for any other file, which would be ignored.
    """
    path = Path(path)
    if path.is_file() and path.name not in (RUNS_FILE, SUITE_FILE, REPORT_FILE):
        raise ResultsError(f"{path}: is a file; give a result folder, or its {RUNS_FILE}")
    return path.parent if path.is_file() else path


def read_runs(folder: str | Path) -> pd.DataFrame:
    """Return the runs that count, with the column `IN_LAST_SUITE`. Raise ResultsError.

    A misplaced repeat counts as failed, and a run on other hardware as invalid. Invalid trials are
    returned too, because they cast doubt on their peak.
    """
    folder = result_folder(folder)
    table = all_runs(folder)
    record = record_of(folder, table)  # Read last, so that it covers all these rows.
    rows = runs_in(table[list(counting.COLUMNS)])
    counted = counting.counted_ids(rows)
    is_kept = table["run_id"].isin({row["run_id"] for row in counting.kept_attempts(rows)})
    table = invalidate_other_hardware(invalidate_misplaced(table), record.asked & counted)
    is_invalid_trial = is_kept & (table["peak_role"] == TRIAL) & ~is_valid(table)
    table = table[table["run_id"].isin(counted) | is_invalid_trial].reset_index(drop=True)
    return table.assign(**{IN_LAST_SUITE: table["run_id"].isin(record.asked)})


def asked_runs(folder: str | Path) -> pd.DataFrame:
    """Return the `read_runs` of the last suite, or all of them until that suite has a run."""
    runs = read_runs(folder)
    return runs[runs[IN_LAST_SUITE]].reset_index(drop=True) if runs[IN_LAST_SUITE].any() else runs


def stored_record(folder: Path) -> Record | None:
    """Return a folder's record or else its spare, if one is intact and up to date."""
    record = _intact_record(folder)
    with suppress(OSError, ValueError):
        if record and is_outdated(record, STORED_SUITE.read(folder / SUITE_FILE)):
            return None
    return record


def _intact_record(folder: Path) -> Record | None:
    if record := read_record(folder / RECORD_FILE, *RECORD_DIGESTS):
        return record
    if spare := read_record(folder / SPARE_FILE, *RECORD_DIGESTS):
        _warn_of_lost_record(folder.absolute(), f"its spare {SPARE_FILE} is used")
    return spare


@lru_cache(maxsize=1024)  # A command reads a folder many times.
def _warn_of_lost_record(folder: Path, effect: str) -> None:
    _log.warning("%s is damaged or missing, so %s.", folder / RECORD_FILE, effect)


def with_edited_record(content: bytes, edit: Callable[[str], str]) -> bytes:
    """Return a `RECORD_FILE` whose JSON text is edited. A damaged one becomes empty."""
    record = decode_record(content, *RECORD_DIGESTS)
    return encode_record(record, edit) if record else b""


def record_of(folder: Path, table: pd.DataFrame | None = None) -> Record:
    """Return the record of a folder with runs, imported if need be. Raise ResultsError.

    Pass its `all_runs` as `table`, if they are at hand.
    """
    if record := stored_record(folder):
        return record
    table = all_runs(folder) if table is None else table
    if effect := effect_of_lost_record(table):
        _warn_of_lost_record(folder.absolute(), effect)
    suite, revision = None, None
    with suppress(ValueError):  # The runs can be read without their suite.
        document, revision = read_suite_file(folder)
        suite = msgspec.convert(document, Suite)
    return imported_record(folder, table, suite, revision or revision_of(REVISION))


def files_without_record(
    read: Callable[[str], bytes | None], names: Collection[str]
) -> dict[str, bytes | None]:
    """Return the files that `record_of` needs besides the rows, if a folder has no record.

    `read` returns a file of the folder or None. `names` are the files of its command's folder.
    """
    mark = b"" if UNFINISHED_FILE in names else None
    return {UNFINISHED_FILE: mark, SETTLED_FILE: read(SETTLED_FILE), SUITE_FILE: read(SUITE_FILE)}


def unfinished_command(folder: Path) -> Unfinished:
    """Return the command that is running in a result folder or has stopped early, or ""."""
    with suppress(ResultsError):
        return record_of(folder).unfinished
    return marked_state(folder)


def is_finished(folder: Path) -> bool:
    """Return whether the last command of a result folder has tried all its runs."""
    return not unfinished_command(folder)


def sweeps_in(folder: Path) -> list[Path]:
    """Return a result folder, or those of a reproduction, as far as they have runs."""
    pattern = f"*/{RUNS_FILE}" if os.path.isfile(folder / REPRODUCTION_MARK) else RUNS_FILE
    return sorted(path.parent for path in folder.glob(pattern) if os.path.isfile(path))


def code_of(folder: Path) -> Code:
    """Return the code that began a result folder with runs. Raise ResultsError."""
    return record_of(folder).code


def other_code(folder: Path) -> Code | None:
    """Return the code that began a sweep or a reproduction, unless it is the installed code."""
    for sweep in sweeps_in(folder):
        code = code_of(sweep)
        if code != Code.installed():
            return code
    return None


def all_runs(folder: str | Path) -> pd.DataFrame:
    """Return the table of all stored runs, at least one; raises ResultsError."""
    folder = result_folder(folder)
    path = folder / RUNS_FILE
    table = to_pandas(_read_runs(folder))
    if table.empty:
        raise ResultsError(f"{folder}: no results here yet")
    if "run_id" in table and set(table.get("results_format", [1])) != {RESULTS_FORMAT}:
        reason = "results of another version of Paxoscope; run the suite into a new folder"
        raise ResultsError(f"{folder}: {reason}")
    table = earlier_rows.with_added_columns(table)
    _check_columns(table, RUNS_COLUMNS, path)
    if not table["run_id"].str.fullmatch("[A-Za-z0-9_-]+").all():  # It becomes a file's name.
        raise ResultsError(f"{path}: invalid run_id")
    table = without_rounding_errors(earlier_rows.with_former_values(table))
    table = with_annotations(with_undecided_reasons(table))
    table = earlier_attempts.with_visible_violations(table)
    presentations.load(folder)  # The labels and colours of the user's protocols.
    table = with_bottlenecks(_in_normal_form(with_derived_costs(table, folder)))
    if not earlier_attempts.lacks_verdicts(table):
        return table
    record = stored_record(folder)  # Read last, so that it covers all these rows.
    return earlier_attempts.with_verdicts(table, record)


def _in_normal_form(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs in which equivalent settings are written alike, so that repeats are recognized.

    This concerns the regions, the options of the protocol, and the path of a trace. The column
    `own_digests` identifies the contents of a user's own files. If they were changed between runs,
    `own_files` becomes their version, such as "version 1 of 2". For the latest version it is empty,
    so that these runs can be compared with runs of built-in protocols.
    """
    regions = {text: _normal_regions(text) for text in table["regions"].unique()}
    table = table.assign(
        regions=table["regions"].map(regions), protocol_options=earlier_rows.options_today(table)
    )
    if not table["own_digests"].any():
        return table
    first_trace_path = table.groupby("own_digests")["kv_trace"].transform("first")
    table["kv_trace"] = first_trace_path.where(table["own_digests"] != "", table["kv_trace"])
    by_age = table.sort_values("started_at", kind="stable")
    digests = by_age.groupby(["protocol", "service", "kv_trace"])["own_digests"]
    version = digests.transform(lambda column: pd.factorize(column)[0] + 1)
    latest_version = digests.transform("nunique")
    names = "version " + version.astype(str) + " of " + latest_version.astype(str)
    return table.assign(own_files=names.where(version < latest_version, ""))


def _normal_regions(text: str) -> str:
    try:
        return normal_form(text)
    except ValueError:  # Another release wrote regions that this one cannot parse.
        return text


def _read_runs(folder: Path, columns: Sequence[str] | None = None) -> pa.Table:
    """Return the table of runs, or some of its columns, with the rows of the journal."""
    path = folder / RUNS_FILE
    journal_path = folder / JOURNAL_FILE
    entries = journal_path.read_bytes() if os.path.isfile(journal_path) else b""
    if not os.path.isfile(path):
        raise ResultsError(f"{folder}: no results here (no {RUNS_FILE})")
    content = read_file(path, folder)
    rows = journal.rows(entries, content)
    if columns is not None:
        rows = [{key: row[key] for key in columns} for row in rows]
    return _upsert_rows(parse(path, content, columns), rows)


def _upsert_rows(table: pa.Table, rows: Collection[Row]) -> pa.Table:
    """Return a table of runs with more rows, which replace earlier ones of the same runs."""
    if not rows:
        return table
    keys = dict.fromkeys(chain(*rows))
    new_rows = pa.table({key: [row.get(key) for row in rows] for key in keys})
    header = new_rows.slice(0, 0)  # The first table determines the order of the columns.
    all_rows = pa.concat_tables([header, table, new_rows], promote_options="permissive")
    # A dict keeps the position of a key's first insertion, and the value of its last.
    last_index = {run_id: index for index, run_id in enumerate(all_rows["run_id"].to_pylist())}
    return all_rows.take(list(last_index.values())).combine_chunks()


def measurements(
    name: str, folder: str | Path, run_ids: Iterable[str] | None = None
) -> pd.DataFrame:
    """Return a table of `TABLES`, of all runs or of those with `run_ids`; raises ResultsError."""
    folder = result_folder(folder)
    run_ids = list(read_runs(folder)["run_id"] if run_ids is None else run_ids)
    checksums_by_run = _checksums_by_run(_read_runs(folder, _CHECKSUM_COLUMNS)) if run_ids else {}
    tables = []
    for run_id in run_ids:
        digests = digests_of(checksums_by_run.get(run_id))
        if run_id in checksums_by_run and name not in digests:  # The table is optional.
            continue
        path = table_path(folder, name, run_id)
        table = read_table(path, folder, digests.get(name, ""))
        # Older results have no digests, which would reveal a file of another run.
        if "run_id" in table.column_names and set(table["run_id"].unique().to_pylist()) - {run_id}:
            raise ResultsError(f"{path}: cannot be read: holds the table of another run")
        tables.append(table)
    if not tables:
        return pd.DataFrame(columns=["run_id", *TABLES[name]])
    table = to_pandas(pa.concat_tables(tables, promote_options="permissive"))
    if name == "placement":
        table = earlier_rows.with_placement_columns(table)
    _check_columns(table, ["run_id", *TABLES[name]], folder / name)
    return table


# Each takes a result folder and, optionally, the ids of some runs.
timeline = partial(measurements, "timeline")
"""Requests over time."""
latency = partial(measurements, "latency")
"""Latency histograms, in `latency_histogram`'s buckets."""
service = partial(measurements, "service")
"""Histograms of the service times of open-loop clients, from when each request was sent."""
counters = partial(measurements, "counters")
"""The counters of actors over time; nan if an actor does not have a counter."""
events = partial(measurements, "events")
"""Faults and their consequences."""
phases = partial(measurements, "phases")
"""The latency breakdown by serving host. Runs without a breakdown have no rows."""
placement = partial(measurements, "placement")
"""The Ray node of each actor. Simulations and older runs have no rows."""


def _check_columns(table: pd.DataFrame, columns: Iterable[str], where: Path) -> None:
    """Raise ResultsError for a missing column."""
    if lacking := [key for key in columns if key not in table]:
        reason = f"lacks the column {lacking[0]}: written by another version, or not a result table"
        raise ResultsError(f"{where}: {reason}; run the suite into a new folder")


def read_suite(folder: str | Path) -> dict[str, Any]:
    """Return the suite of a folder as last run, with its `survey`. Raise ResultsError.

    It is a TOML document, without the settings that have their default.
    """
    document, _ = read_suite_file(folder)
    return document


def read_suite_file(folder: str | Path) -> tuple[dict[str, Any], Revision | None]:
    """Return the document of `read_suite`, and its revision if a release up to 1.2 stored it."""
    folder = result_folder(folder)
    with reading(folder / SUITE_FILE):
        text = STORED_SUITE.read(folder / SUITE_FILE).decode()
        if with_new_digest(text).strip() != text.strip():
            raise ValueError("damaged, or changed since the suite was run; run the suite again")
        document, revision = split_revision(text, read_toml(text))
    if (record := _intact_record(folder)) and record.survey:
        # Through TOML, so that it has lists like the rest, and equals a stored copy of itself.
        document["survey"] = msgspec.toml.decode(msgspec.toml.encode(record.survey))
    return document, revision


def with_new_digest(text: str) -> str:
    """Return the text of a suite file whose last line, if it is a digest, fits the lines above."""
    prefix = _SUITE_DIGEST_PREFIX if _SUITE_DIGEST_PREFIX in text else OLD_DIGEST_PREFIX
    above, found, _ = text.rpartition(prefix)
    return f"{above}{prefix}{digest(above.encode())}\n" if found else text


def encode_suite(suite: Suite) -> bytes:
    """Return the content of `SUITE_FILE`: what the user has asked for, and its digest."""
    return with_new_digest(replace(suite, survey=None).to_toml() + _SUITE_DIGEST_PREFIX).encode()


# --- Checksums of the tables of a run -----------------------------------------------------------


def checksums(files: Mapping[str, bytes]) -> str:
    """Return a run's column `checksums`: "timeline=DIGEST latency=DIGEST" and so on."""
    return " ".join(f"{name}={digest(files[name])}" for name in TABLES if name in files)


def read_measurement_files(folder: str | Path) -> dict[Path, bytes]:
    """Return the intact files of the `TABLES`. Raise ResultsError if a rerun can mend one."""
    folder = result_folder(folder)
    rows = runs_in(all_runs(folder))
    kept_ids = {row["run_id"] for row in counting.kept_attempts(rows)}
    files = {}
    for row in rows:
        for path, expected_digest in _table_paths_and_digests(folder, row):
            try:
                files[path] = read_file(path, folder, expected_digest)
            except ResultsError:
                if row["run_id"] in kept_ids and not is_unsafe_run(row):
                    raise
    return files


def _table_paths_and_digests(folder: Path, row: Run) -> Iterator[tuple[Path, str]]:
    """Yield the path of each table of a run, and its digest."""
    for name, table_digest in digests_of(row["checksums"]).items():
        yield table_path(folder, name, row["run_id"]), table_digest


def _checksums_by_run(runs: pa.Table) -> dict[str, str | None]:
    """Return the column `checksums` by run_id. It is None for older runs, which have none."""
    # If the column is missing, `zip_longest` pairs each run_id with None.
    columns: list[list[Any]] = [
        runs[key].to_pylist() if key in runs.column_names else [] for key in _CHECKSUM_COLUMNS
    ]
    return dict(zip_longest(*columns))


# --- Writing ------------------------------------------------------------------------------------


def typed_tables(tables: Mapping[str, pd.DataFrame]) -> dict[str, pd.DataFrame]:
    """Return a run's tables, those of `TABLES` with the types in which they are stored."""
    typed = dict(tables)
    for name in TABLES.keys() & tables.keys():
        table, columns = tables[name].drop(columns="run_id", errors="ignore"), TABLES[name]
        assert list(table.columns[: len(columns)]) == list(columns), table.columns
        typed[name] = table.astype(columns).copy()  # As one block: pandas warns of many.
    return typed


def encode_tables(run_id: str, typed: Mapping[str, pd.DataFrame]) -> dict[str, bytes]:
    """Return the file of each of a run's `TABLES`, given its `typed_tables`."""
    tables = {name: arrow(typed[name]) for name in TABLES if name in typed}
    return {
        name: encode(
            table.add_column(0, "run_id", pa.array([run_id] * len(table), pa.large_string()))
        )
        for name, table in tables.items()
    }


class StoredRuns:
    """The runs from which a suite resumes in a folder. It is empty until `load` is called."""

    def __init__(self, folder: str | Path, suite: Suite) -> None:
        self.folder = Path(folder)
        self._suite = suite
        self._loaded = pd.DataFrame()
        """The `all_runs` that the folder had when it was opened."""
        self._has_tables = False
        self._intact_ids: set[str] = set()
        self._stored_record: Record | None = None
        """The record of a folder that has runs."""

    def load(self) -> Self:
        """Read the folder without locking it. Raise ResultsError if it holds something else."""
        if self.folder.exists():
            self._refuse_user_files()
            self._load_runs()
        return self

    @cached_property
    def history(self) -> History:
        """The stored attempts. Their `own_files` has the digests, as in their settings."""
        rows = (row | {"own_files": row["own_digests"]} for row in runs_in(self._loaded))
        return History(rows, self._stored_record.reference_rate_rps if self._stored_record else 0.0)

    def _refuse_user_files(self) -> None:
        is_result_folder = (self.folder / SUITE_FILE).is_file()
        if not is_result_folder and (user_file := _first_user_file(self.folder)):
            reason = f"holds {user_file}, but no {SUITE_FILE}; choose another folder"
            raise ResultsError(f"{self.folder}: {reason}")
        has_runs = any((self.folder / name).exists() for name in (RUNS_FILE, *TABLES))
        has_only_suite = is_result_folder and not has_runs
        if has_only_suite and not _has_digest(self.folder / SUITE_FILE):
            reason = f"holds your own {SUITE_FILE}, which would be replaced"
            raise ResultsError(f"{self.folder}: {reason}; choose another folder")

    def _load_runs(self) -> None:
        self._has_tables = any((self.folder / name).is_dir() for name in TABLES)
        if not (self.folder / RUNS_FILE).is_file():
            return
        self._loaded = all_runs(self.folder)
        if other_suites := set(self._loaded["suite"]) - {self._suite.name}:
            reason = f"holds results of the suite {other_suites.pop()}, not of {self._suite.name}"
            raise ResultsError(f"{self.folder}: {reason}; choose another folder")
        self._stored_record = record_of(self.folder, self._loaded)

    def usual_probes_ms(self) -> list[float]:
        """Return the `usual_probe_ms` of the runs with a soft quota."""
        probes_ms = (row["usual_probe_ms"] for row in self.history.rows.values())
        return [each for each in probes_ms if each > 0]

    def damaged_table(self, row: Run) -> Path | None:
        """Return the path of a damaged or missing table of a stored attempt, if it has one.

        A job on a Ray cluster that continues a sweep has only the rows of earlier runs, and none of
        their tables. These runs count as intact.
        """
        if not self._has_tables or row["run_id"] in self._intact_ids:
            return None
        for path, expected_digest in _table_paths_and_digests(self.folder, row):
            try:
                read_file(path, self.folder, expected_digest)
            except ResultsError:
                return path
        self._intact_ids.add(row["run_id"])
        return None


def lock(folder: Path, opened: ExitStack) -> Journal:
    """Lock a result folder until `opened` closes, and return its journal. Raise FolderInUse."""
    try:
        return opened.enter_context(Journal(folder))
    except BlockingIOError as error:
        raise FolderInUse.of(folder) from error


class ResultsWriter(StoredRuns):
    """The only writer of a result folder, as a context manager that holds the folder's lock.

    `code` has measured the runs that it will get; by default, that is the installed code. Entering
    makes the folder if needed. Raises ResultsError if it is locked by another writer, or holds
    something else, such as runs of other code. Everything raises OSError if it cannot be written.
    """

    def __init__(self, folder: str | Path, suite: Suite, code: Code | None = None) -> None:
        super().__init__(folder, suite)
        self.record = Record.begun_by(code or Code.installed())
        self._has_asked = False
        """Whether the record has the questions of the current suite."""
        self._merged_table = pa.table({"run_id": pa.array([], pa.string())})  # runs.parquet.
        self._journal_rows: list[Row] = []
        self._opened = ExitStack()

    def __enter__(self) -> Self:
        with ExitStack() as opened:
            make_folder(self.folder)
            self._refuse_user_files()
            self._journal = lock(self.folder, opened)
            self._prepare_folder()
            self._opened = opened.pop_all()
        return self

    def _prepare_folder(self) -> None:
        """Load the runs that the folder has already, and write its record and its suite."""
        path = self.folder / RUNS_FILE
        self._load_runs()
        if stored := self._stored_record:
            if not stored.code.is_same(self.record.code):
                reason = f"holds runs of {stored.code.name}; choose another folder"
                raise ResultsError(f"{self.folder}: {reason}")
            self.record = stored
            if not self._has_same_suite():  # Before the suite is replaced, in case of a crash.
                self.record = replace(stored, unfinished="tune" if self._suite.is_tuned else "run")
        elif begun := _intact_record(self.folder):
            self.record = replace(self.record, unfinished=begun.unfinished)
        if path.is_file():
            # Confidence intervals depend on the precision that the suite asks for. So all rows get
            # the precision of the suite that is run last.
            self._merged_table, precision = _read_runs(self.folder), self._suite.precision
            if has_new_precision := (self._loaded["precision"] != precision).any():
                self._loaded["precision"] = precision
                self._merged_table = arrow(
                    to_pandas(self._merged_table).assign(precision=precision)
                )
            if self._journal.is_empty and not has_new_precision:
                self._journal.follow(path.read_bytes())  # Its rows will extend this table.
            else:  # The precision has changed, or a killed sweep has left rows in the journal.
                self._merge(())
        self.record = replace(self.record, survey=self._suite.survey)
        write_record(self.folder, self.record)
        self._back_up_edited_suite()
        self.save_suite(self._suite)
        for name in TABLES:
            make_folder(self.folder / name)

    def _has_same_suite(self) -> bool:
        with suppress(OSError, ValueError):
            return STORED_SUITE.read(self.folder / SUITE_FILE) == encode_suite(self._suite)
        return False

    def _back_up_edited_suite(self) -> None:
        path = self.folder / SUITE_FILE
        if os.path.isfile(path) and not path.is_symlink():
            with reading(path):
                content = STORED_SUITE.read(path)
            text = content.decode(errors="replace")
            if not _has_digest(path) or with_new_digest(text) != text:
                back_up(self.folder, {SUITE_FILE: content}, "with the suite that runs now")

    def save_suite(self, suite: Suite) -> None:
        """Write a suite, its survey and its labels. The next `ask` replaces all questions."""
        self._suite, self._has_asked = suite, False
        self.decide(survey=suite.survey)
        replace_file(self.folder / SUITE_FILE, encode_suite(suite))
        presentations.save(self.folder, _protocol_names(suite))

    def decide(self, **fields: Any) -> None:
        """Change some fields of the record, and write it if that makes a difference."""
        record = replace(self.record, **fields)
        if record != self.record:
            write_record(self.folder, record)
            self.record = record
        if "reference_rate_rps" in fields:
            self.history.reference_rate_rps = record.reference_rate_rps

    def ask(self, runs: Collection[RunSpec]) -> None:
        """Record that the suite asks the questions of these runs, which may be stored already.

        Stored runs that differ from one of them only in their seed are further repeats of it.
        """
        asked = {*(self.record.asked if self._has_asked else ()), *(run.run_id for run in runs)}
        if rows := self.history.rows:
            questions = {Question.of_run(run).id for run in runs}
            settings = {settings_id(run.config) for run in runs}
            asked.update(
                run_id
                for run_id, row in rows.items()
                if row["question_id"] in questions or row["settings_id"] in settings
            )
        self._has_asked = True
        self.decide(asked=frozenset(asked))

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        with self._opened:
            try:
                if self._journal_rows:
                    self._merge(())
            except OSError:
                if kind is None:  # Otherwise, the first error matters. The journal has all rows.
                    raise

    def numbered(self, row: Run) -> Run:
        """Return `History.numbered`. It competes with an attempt whose only flaw is disturbance."""
        earlier = self.history.attempts_like(row)
        kept = counting.kept_attempt(earlier) if earlier else None
        is_rival = (
            kept is not None
            and is_valid_run(kept)
            and kept["badness"] > 1
            and not BestPlacements([row]).is_misplaced(kept)
            and not self.damaged_table(kept)
        )
        return self.history.numbered(row, kept if is_rival else None)

    def save_run(self, row: Run, tables: Mapping[str, pd.DataFrame]) -> None:
        """Write an attempt's `TABLES` under its run_id, and then its row."""
        self.save_files([(row, encode_tables(row["run_id"], typed_tables(tables)))])

    def save_copy(self, source: Run, row: Run) -> None:
        """Store a further attempt with the tables of a stored one. Raise ResultsError."""
        names = digests_of(source["checksums"])
        tables = {name: measurements(name, self.folder, [source["run_id"]]) for name in names}
        self.save_run(self.history.numbered(row), tables)

    def save_evidence(self, run_id: str, files: Mapping[str, bytes]) -> None:
        """Write the files that an unsafe run keeps."""
        for name, content in files.items():
            folder = self.folder / EVIDENCE_FOLDER / run_id
            make_folder(folder)
            replace_file(folder / name, content)

    def save_files(
        self, attempts: Sequence[tuple[Run, Mapping[str, bytes]]], *, are_asked: bool = True
    ) -> None:
        """Write the file of each table of some attempts, and then all their rows or none.

        With `are_asked`, they answer questions of the current suite.
        """
        history, runs = self.history, []
        for run, files in attempts:
            paths = {table_path(self.folder, name, run["run_id"]): files[name] for name in files}
            replace_files(paths, self.folder)
            runs.append(run | {"checksums": checksums(files)})
        if are_asked:
            self.decide(asked=self.record.asked | {run["run_id"] for run in runs})
        rows = list(map(earlier_attempts.as_stored, runs))
        # The journal may grow to an eighth of the table beyond `SMALL`. So a larger table is
        # rewritten less often, and the mean cost of saving a run stays constant.
        journal_rows_max = (self._merged_table.num_rows - SMALL) / 8
        if len(rows) == 1 and len(self._journal_rows) < journal_rows_max:
            self._journal.append(*rows)
            self._journal_rows += rows
        else:
            self._merge(rows)
        for run in runs:
            history.add(run)

    def _merge(self, rows: Collection[Row]) -> None:
        """Rewrite runs.parquet with the rows of the journal and `rows`, and empty the journal."""
        table = _upsert_rows(self._merged_table, [*self._journal_rows, *rows])
        content = encode(table)
        replace_file(self.folder / RUNS_FILE, content)
        self._journal.follow(content)
        self._merged_table, self._journal_rows = table, []


def _protocol_names(suite: Suite) -> set[str]:
    """Return the protocols that a suite names, without expanding it."""
    setting_tables = [suite.base, *suite.cases.values()]
    names = [settings["protocol"] for settings in setting_tables if "protocol" in settings]
    return {str(name) for name in chain(names, suite.axes.get("protocol", ()))}


def _has_digest(path: Path) -> bool:
    """Return whether Paxoscope has written a suite file."""
    with reading(path):
        content = STORED_SUITE.read(path)
    return any(each.encode() in content for each in (_SUITE_DIGEST_PREFIX, OLD_DIGEST_PREFIX))


def _first_user_file(folder: Path) -> str:
    """Return the name of something in a folder that a user has put there, or ""."""
    names = sorted(path.name for path in folder.iterdir())
    own = RECORD_FILE if _intact_record(folder) else ""  # It is written before the suite.
    visible = (name for name in names if not name.startswith(".") and name != own)
    return next((name for name in visible if name.lower() not in _IGNORED_FILES), "")
