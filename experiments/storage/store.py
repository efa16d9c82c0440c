"""A result folder: one row for each run, and the measurements of each run over time.

    suite.toml                   the suite as last run, overrides included
    protocols.json               labels, colours and papers of a user's protocols, if they have any
    notes.json                   the user's title and note, and the sweep that this one reruns
    settled.json                 a search's reference rate, and its runs that stay as they are
    runs.parquet                 one row for each run
    timeline/<run_id>.parquet    requests by client actor and time bin
    latency/<run_id>.parquet     latency histograms by client actor, bin and bucket
    service/<run_id>.parquet     the same for service times (since sending), open-loop clients only
    counters/<run_id>.parquet    counters by actor and bin
    events/<run_id>.parquet      faults that took effect, and their consequences
    phases/<run_id>.parquet      latency breakdown by serving host; older runs have no such file
    placement/<run_id>.parquet   each actor's Ray node; simulated and older runs have no such file
    unsafe/<run_id>/             an unsafe run's history and the logs of real hosts
    replaced/<run_id>/           the row and tables of a misplaced run that was repeated
    report.html, paper/          what `paxoscope report` and `paxoscope paper` write
    runs.journal                 the latest rows of a sweep, at most 1 in 9, until they are moved
    progress.json                the progress of a sweep; a stale one belongs to a killed sweep
    .unfinished                  exists from the first run of a command until it has tried them all

A run's tables are on disk before its row is written. So a run has a row and all its measurements,
or none of them, even after a power cut. The row has the digest of each table, and a table
with another digest is refused.

`read_runs` and `measurements` read a folder, also one of an earlier release. `ResultsWriter` writes
it. Rewriting runs.parquet after each run would slow down a large sweep. So the writer then appends
new rows to the *journal*, and merges them into runs.parquet from time to time. Readers combine
both.
"""

import math
import os
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, suppress
from functools import partial
from itertools import chain, zip_longest
from pathlib import Path
from typing import Any, Self

import msgspec
import pandas as pd
import pyarrow as pa
from msgspec.structs import replace

from actors.notation.text_files import STORED_SUITE
from actors.protocols.clients.regions import normal_form
from experiments.metrics.bottlenecks.detection import with_bottlenecks
from experiments.metrics.failover import without_rounding_errors
from experiments.metrics.window_latency import PERCENTILES
from experiments.schema import suite_order
from experiments.schema.measures import DIAGNOSTICS, MEASURES
from experiments.schema.peak_roles import TRIAL
from experiments.schema.points import varying
from experiments.schema.rows import Run, runs_in
from experiments.schema.suite_membership import is_of_stored_suite, is_of_suite
from experiments.schema.tables import TABLES, VERSION_COLUMNS
from experiments.schema.validity import OK, is_valid
from experiments.storage import journal, presentations
from experiments.storage.answers import Answers, found_by_searches
from experiments.storage.atomic_files import make_folder, replace_file, replace_files
from experiments.storage.completeness import is_finished
from experiments.storage.derived_costs import with_derived_costs
from experiments.storage.journal import JOURNAL_FILE, Journal, Row
from experiments.storage.other_hardware import invalidate_other_hardware
from experiments.storage.placements import invalidate_misplaced, misplaced_ids, placed_runs
from experiments.storage.settled import (
    NOTHING_SETTLED,
    Settled,
    of_earlier_release,
    read_settled,
    write_settled,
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
from experiments.suite import Suite
from experiments.suite.revisions import (
    BEFORE_ADDED,
    FORMER_SOURCES,
    RAFT_PROTOCOLS,
    REVISION,
    SUITE_DIGEST,
    former_values,
    revision_of,
    unless_stated,
    upgraded,
)
from experiments.suite.run_config import RunConfig
from experiments.suite.toml_text import read_toml

RUNS_FILE = "runs.parquet"
SUITE_FILE = "suite.toml"
REPORT_FILE = "report.html"
EVIDENCE_FOLDER = "unsafe"
REPLACED_FOLDER = "replaced"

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

_COLUMNS_OF_ALL_RELEASES = (
    *FIRST_COLUMNS, *MACHINE_COLUMNS,
    "capacity_rps", "bottleneck", "completed", "retried", "dropped", "rejected", "recovery_s",
    "background_cpu_share", "wall_s", "results_format", "run_id", "started_at", "commit",
)  # fmt: skip

ADDED_COLUMNS = {
    **{key: BEFORE_ADDED[key] for key in RunConfig.__struct_fields__ if key in BEFORE_ADDED},
    **{key: math.nan for key in (*MEASURES, *DIAGNOSTICS) if key not in _COLUMNS_OF_ALL_RELEASES},
    **dict.fromkeys(("checksums", "own_digests", "system_version"), ""),
    **dict.fromkeys(("outage", "frequent_error", "undecided", "uneven_leaders"), ""),
    "replicas_behind": "",
    "machines": math.nan,
    "clients_apart": math.nan,
    "layout": "",
    **dict.fromkeys(("xxhash_version", "version_mismatch"), ""),
    "precision": 0.0,
    "former_rate": 0.0,
    "revision": 0,
}
"""Columns that older results of the same format may not have, with the values that they get."""

RUNS_COLUMNS = (
    *dict.fromkeys([*RunConfig.__struct_fields__, *_COLUMNS_OF_ALL_RELEASES, *MEASURES]),
)
"""The columns of runs.parquet that readers need."""

SMALL = 256
"""While runs.parquet has at most this many rows, it is rewritten after each run."""

_IGNORED_FILES = ("desktop.ini", "thumbs.db", "lost+found", "$recycle.bin", JOURNAL_FILE)
"""Files that an empty folder may have, in addition to hidden ones."""

_CHECKSUM_COLUMNS = ("run_id", "checksums")
"""The columns of runs.parquet that are needed to find and to verify the tables of a run."""

_SUITE_DIGEST_PREFIX = SUITE_DIGEST.encode()


class FolderInUse(ResultsError):  # noqa: N818 # The world's state, not an error of the program.
    """Another process is writing into a result folder."""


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
    """Return a row for each run that `distinct` keeps. Raise ResultsError if there are none."""
    return distinct(all_runs(folder), folder)


def distinct(table: pd.DataFrame, folder: str | Path | None = None) -> pd.DataFrame:
    """Return the runs that count, without those that other runs supersede or duplicate.

    - A run may stop early, once its results are steady. A valid run with the same settings and a
      fixed length supersedes it.
    - In the simulator, the seed determines everything. So of valid runs with equal settings, only
      the last one counts.
    - A search for the peak throughput tries many settings. `found_by_searches` drops these steps.
    - `load = "auto"` may have replaced a request rate, and marked its runs as `former_rate`.

    A misplaced repeat stays, but counts as failed. A run on other hardware stays, but is invalid.
    Give the `folder` if the table may have runs of its earlier suites.
    """
    table = invalidate_misplaced(table)
    table = invalidate_other_hardware(table, partial(is_of_last_suite, folder=folder))
    if table["tuned"].any():  # This column names the settings that a search has chosen.
        table = found_by_searches(table[~(table["former_rate"] > 0)])
    length_settings = ["run_length", "dilation"]  # Dilation runs the hosts in slow motion.
    first_seed = table["seed"] - table["repeat"]  # The seed grows by one with each repeat.
    lengths_and_seeds = table[length_settings].assign(seed=first_seed).drop_duplicates()
    if len(lengths_and_seeds) == 1:
        return table  # No run can repeat another. This saves much time.
    is_simulated = table["backend"] == "simulation"
    has_fixed_length = table["run_length"] == "fixed"
    is_valid_run = is_valid(table)

    # Runs get the same id if they differ at most in their length. The number of a simulated repeat
    # is ignored, because only its seed matters.
    settings = [key for key in RunConfig.__struct_fields__ if key not in length_settings]
    comparable = table.assign(repeat=table["repeat"].mask(is_simulated, 0))
    experiment_id = comparable.groupby(varying(comparable, [*settings, "repeat"])).ngroup()

    ids_with_fixed_run = experiment_id[has_fixed_length & is_valid_run]
    is_superseded = ~has_fixed_length & experiment_id.isin(ids_with_fixed_run)
    simulated_ids = experiment_id[is_simulated & is_valid_run & ~is_superseded]
    earlier_duplicates = simulated_ids.index[simulated_ids.duplicated(keep="last")]
    is_duplicate = table.index.isin(earlier_duplicates)
    return table[~(is_superseded | is_duplicate)].reset_index(drop=True)


def settled_of(folder: Path, table: pd.DataFrame) -> Settled:
    """Return a folder's record, or derive the one that it would have. `table` has all its runs."""
    if settled := read_settled(folder):
        return settled
    if table["tuned"].any() and is_finished(folder):
        with suppress(ValueError):  # Without a suite that can be read, nothing is known.
            suite, answers = msgspec.convert(read_suite(folder), Suite), found_by_searches(table)
            shown = answers[~(answers["former_rate"] > 0)]
            of_suite = shown if suite.is_tuned else shown[is_of_suite(shown, suite)]
            return of_earlier_release(suite, table, answers, of_suite)
    return NOTHING_SETTLED


def is_of_last_suite(table: pd.DataFrame, folder: str | Path | None) -> "pd.Series[bool]":
    """Return, for each run of a folder, whether it has the settings of the suite that ran last.

    If there is no suite that can be read, this is true for all runs.
    """
    document = {}
    with suppress(ResultsError):
        document = read_suite(folder) if folder is not None else {}
    return is_of_stored_suite(table, document)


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
    table = _fill_added_columns(table)
    _check_columns(table, RUNS_COLUMNS, path)
    if not table["run_id"].str.fullmatch("[A-Za-z0-9_-]+").all():  # It becomes a file's name.
        raise ResultsError(f"{path}: invalid run_id")
    table = without_rounding_errors(_with_former_values(table))
    presentations.load(folder)  # The labels and colours of the user's protocols.
    table = with_bottlenecks(_in_normal_form(with_derived_costs(table, folder)))
    with suppress(ValueError):  # The runs can be read without their suite.
        settled = read_settled(folder) or NOTHING_SETTLED
        suite_order.remember(table, read_suite(folder), settled.reference_rate_rps)
    return table


def _fill_added_columns(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs with the values of `ADDED_COLUMNS` wherever an earlier release stored none."""
    missing = {key: value for key, value in ADDED_COLUMNS.items() if key not in table}
    table = pd.concat([table, pd.DataFrame(missing, table.index)], axis=1)
    # An earlier release may also have added rows to a table that has these columns.
    return table.fillna({key: value for key, value in ADDED_COLUMNS.items() if pd.notna(value)})


def _with_former_values(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs whose later settings describe how the release of each run behaved."""
    for number in table["revision"].unique():
        runs = table.loc[table["revision"] == number, list(FORMER_SOURCES)]
        for key in revision_of(number).lacked:
            former = [former_values(run)[key] for run in runs.to_dict("records")]
            table.loc[runs.index, key] = former
            table[key] = table[key].astype(type(former[0]))
    return table


def _in_normal_form(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs in which equivalent settings are written alike, so that repeats are recognized.

    This concerns the regions, the options of the protocol, and the path of a trace. The column
    `own_digests` identifies the contents of a user's own files. If they were changed between runs,
    `own_files` becomes their version, such as "version 1 of 2". For the latest version it is empty,
    so that these runs can be compared with runs of built-in protocols.
    """
    regions = {text: _normal_regions(text) for text in table["regions"].unique()}
    table = table.assign(
        regions=table["regions"].map(regions), protocol_options=_current_options(table)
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


def _current_options(table: pd.DataFrame) -> list[str]:
    """Return the options of runs under today's names, where an earlier release had other ones.

    Raft's default options have changed since revision 0, so its old runs get the former defaults
    spelled out. But if the table has only old runs of Raft, their empty options stay empty.
    Otherwise they would no longer match the runs of other protocols, whose options are empty.
    """
    of_raft = table.loc[table["protocol"].isin(RAFT_PROTOCOLS), "revision"].unique()
    has_newer_raft = any(revision_of(number).has_random_elections for number in of_raft)
    return [
        revision_of(number).options_today(protocol, options) if has_newer_raft or options else ""
        for protocol, options, number in table[["protocol", "protocol_options", "revision"]].values
    ]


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
    if name == "placement" and "soft_quota" not in table:  # Releases up to 1.1 lack it.
        table["soft_quota"] = 0.0
    if name == "placement":  # They also lack the versions.
        for column in VERSION_COLUMNS.values():
            table[column] = table[column].fillna("") if column in table else ""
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
    """Return the suite of a folder as last run, or raise ResultsError.

    It is a TOML document, without the settings that have their default.
    """
    path = result_folder(folder) / SUITE_FILE
    with reading(path):
        content = STORED_SUITE.read(path)
        text, prefix, stored_digest = content.rpartition(_SUITE_DIGEST_PREFIX)
        if not prefix:  # Earlier releases wrote no digest.
            text = content
        elif stored_digest.decode().strip() != digest(text):
            raise ValueError("damaged, or changed since the suite was run; run the suite again")
        return upgraded(unless_stated(prefix.decode()) | read_toml(text.decode()))


def encode_suite(suite: Suite) -> bytes:
    """Return the file that `read_suite` reads: a suite with its revision and its digest."""
    text = suite.to_toml()
    if suite.revision == REVISION:  # `to_toml` leaves out the default.
        text = f"revision = {REVISION}\n{text}"
    content = text.encode()
    return content + _SUITE_DIGEST_PREFIX + f"{digest(content)}\n".encode()


# --- Checksums of the tables of a run -----------------------------------------------------------


def checksums(files: Mapping[str, bytes]) -> str:
    """Return a run's column `checksums`: "timeline=DIGEST latency=DIGEST" and so on."""
    return " ".join(f"{name}={digest(files[name])}" for name in TABLES if name in files)


def read_measurement_files(folder: str | Path) -> dict[Path, bytes]:
    """Return the files of the `TABLES` of all runs; raises ResultsError if one is damaged."""
    folder = result_folder(folder)
    checksums_by_run = _checksums_by_run(_read_runs(folder, _CHECKSUM_COLUMNS))
    return {
        path: read_file(path, folder, expected_digest)
        for run_id, run_checksums in checksums_by_run.items()
        for path, expected_digest in _table_paths_and_digests(folder, run_id, run_checksums)
    }


def _table_paths_and_digests(
    folder: Path, run_id: str, run_checksums: str | None
) -> Iterator[tuple[Path, str]]:
    """Yield the path of each table of a run, and its digest, given the `checksums` of the run."""
    for name, table_digest in digests_of(run_checksums).items():
        yield table_path(folder, name, run_id), table_digest


def _checksums_by_run(runs: pa.Table) -> dict[str, str | None]:
    """Return the column `checksums` by run_id. It is None for older runs, which have none."""
    # If the column is missing, `zip_longest` pairs each run_id with None.
    columns = (
        runs[key].to_pylist() if key in runs.column_names else [] for key in _CHECKSUM_COLUMNS
    )
    return dict(zip_longest(*columns))


# --- Writing ------------------------------------------------------------------------------------


class StoredRuns:
    """The runs from which a suite resumes in a folder. It is empty until `load` is called."""

    def __init__(self, folder: str | Path, suite: Suite) -> None:
        self.folder = Path(folder)
        self._suite = suite
        self._merged_table = pa.table({"run_id": pa.array([], pa.string())})  # runs.parquet.
        self._journal_rows: dict[str, Row] = {}  # The rows in the journal, by run_id.
        self._has_tables = False
        self.settled = NOTHING_SETTLED
        """The folder's record, which may be that of an earlier suite."""

    def load(self) -> Self:
        """Read the folder without locking it. Raise ResultsError if it holds something else."""
        if self.folder.exists():
            self._refuse_user_files()
            self._load_runs()
        return self

    def _refuse_user_files(self) -> None:
        is_result_folder = (self.folder / SUITE_FILE).is_file()
        if not is_result_folder and (user_file := _first_user_file(self.folder)):
            reason = f"holds {user_file}, but no {SUITE_FILE}; choose another folder"
            raise ResultsError(f"{self.folder}: {reason}")
        has_runs = any((self.folder / name).exists() for name in (RUNS_FILE, *TABLES))
        has_only_suite = is_result_folder and not has_runs
        if has_only_suite and _SUITE_DIGEST_PREFIX not in (self.folder / SUITE_FILE).read_bytes():
            reason = f"holds your own {SUITE_FILE}, which would be replaced"
            raise ResultsError(f"{self.folder}: {reason}; choose another folder")

    def _load_runs(self) -> bool:
        """Load the stored rows, and return whether the suite changes their precision."""
        self._has_tables = any((self.folder / name).is_dir() for name in TABLES)
        if not (self.folder / RUNS_FILE).is_file():
            return False
        table = all_runs(self.folder)
        if other_suites := set(table["suite"]) - {self._suite.name}:
            reason = f"holds results of the suite {other_suites.pop()}, not of {self._suite.name}"
            raise ResultsError(f"{self.folder}: {reason}; choose another folder")
        self.settled = settled_of(self.folder, table)
        # Confidence intervals depend on the precision that the suite asks for. So all rows get
        # the precision of the suite that is run last.
        self._merged_table = arrow(table.assign(precision=self._suite.precision))
        return bool((table["precision"] != self._suite.precision).any())

    def table(self) -> pd.DataFrame:
        """Return the table of runs, which may have no rows."""
        table = to_pandas(_upsert_rows(self._merged_table, self._journal_rows.values()))
        return table if table.empty else _in_normal_form(table)

    def rows(self) -> dict[str, Run]:
        """Return the row of each run that has one, by run_id."""
        return {run["run_id"]: run for run in runs_in(self.table())}

    def answers(self, *, retries_trials: bool = False) -> Answers:
        """Return the index of the runs that are not misplaced.

        With `retries_trials`, it also lacks the failed trials, so that their searches continue.
        """
        table = self.table()
        misplaced = set() if table.empty else misplaced_ids(placed_runs(table))
        rows = [row for row in runs_in(table) if row["run_id"] not in misplaced]
        if retries_trials:
            rows = [row for row in rows if row["outcome"] == OK or row["peak_role"] != TRIAL]
        return Answers(rows, self.settled.continued_by(self._suite))

    def outcomes(self) -> dict[str, str]:
        """Return the outcome of each run that has one, by run_id."""
        return self._column("outcome")

    def node_counts(self) -> dict[str, int]:
        """Return the number of Ray nodes that each run's hosts used, by run_id."""
        return self._column("nodes")

    def _column(self, key: str) -> dict[str, Any]:
        if not self._merged_table.num_rows:
            return {}
        run_ids = self._merged_table["run_id"].to_pylist()
        values = self._merged_table[key].to_pylist()
        recent = {run_id: row[key] for run_id, row in self._journal_rows.items()}
        return dict(zip(run_ids, values, strict=True)) | recent

    def damaged(self, run_ids: Iterable[str]) -> dict[str, Path]:
        """Return the path of one damaged or missing table per affected run, by run_id.

        A job on a Ray cluster that continues a sweep has only the rows of earlier runs, and none of
        their tables. These runs count as intact.
        """
        if not self._has_tables:
            return {}
        checksums_by_run = _checksums_by_run(self._merged_table)
        checksums_by_run |= {run_id: row["checksums"] for run_id, row in self._journal_rows.items()}
        damaged_paths = {}
        for run_id in run_ids:
            for path, expected_digest in _table_paths_and_digests(
                self.folder, run_id, checksums_by_run[run_id]
            ):
                try:
                    read_file(path, self.folder, expected_digest)
                except ResultsError:
                    damaged_paths[run_id] = path
        return damaged_paths


class ResultsWriter(StoredRuns):
    """The only writer of a result folder, as a context manager that holds the folder's lock.

    Entering makes the folder if needed. Raises ResultsError if it is locked by another writer, or
    holds something else. Everything raises OSError if the folder cannot be written.
    """

    def __init__(self, folder: str | Path, suite: Suite) -> None:
        super().__init__(folder, suite)
        self._journal = Journal(self.folder)
        self._opened = ExitStack()

    def __enter__(self) -> Self:
        with ExitStack() as opened:
            make_folder(self.folder)
            self._refuse_user_files()
            try:
                opened.enter_context(self._journal)
            except BlockingIOError as error:
                raise FolderInUse(f"{self.folder}: another sweep is writing here") from error
            self._prepare_folder()
            self._opened = opened.pop_all()
        return self

    def _prepare_folder(self) -> None:
        """Load the runs that the folder has already, and write the files about the suite."""
        path = self.folder / RUNS_FILE
        has_new_precision = self._load_runs()
        if path.is_file():
            if self._journal.is_empty and not has_new_precision:
                self._journal.follow(path.read_bytes())  # Its rows will extend this table.
            else:  # The precision has changed, or a killed sweep has left rows in the journal.
                self._merge(())
        # A derived record rests on the stored suite, so it must be saved before that is replaced.
        needs_record = self._suite.searches_peaks or self.settled.run_ids
        if needs_record and read_settled(self.folder) is None:
            write_settled(self.folder, self.settled)
        self.save_suite(self._suite)
        for name in TABLES:
            make_folder(self.folder / name)

    def save_suite(self, suite: Suite) -> None:
        """Write the suite with its digest, and the labels of its protocols."""
        self._suite = suite
        replace_file(self.folder / SUITE_FILE, encode_suite(suite))
        presentations.save(self.folder, _protocol_names(suite))

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        with self._opened:
            try:
                if self._journal_rows:
                    self._merge(())
            except OSError:
                if kind is None:  # Otherwise, the first error matters. The journal has all rows.
                    raise

    def save_run(self, row: Run, tables: Mapping[str, pd.DataFrame]) -> None:
        """Write a run's `TABLES` under its run_id, then its row, which replaces an earlier one."""
        files = {}
        for name, columns in TABLES.items():
            if name not in tables:
                continue
            table = tables[name].drop(columns="run_id", errors="ignore")
            assert list(table.columns[: len(columns)]) == list(columns), table.columns
            table = table.astype(columns).copy()  # As one block: pandas warns of many.
            table.insert(0, "run_id", row["run_id"])
            files[name] = encode(arrow(table))
        self.copy_run(row, files)

    def save_evidence(self, run_id: str, files: Mapping[str, bytes]) -> None:
        """Write the files that an unsafe run keeps."""
        for name, content in files.items():
            folder = self.folder / EVIDENCE_FOLDER / run_id
            make_folder(folder)
            replace_file(folder / name, content)

    def copy_run(self, run: Run, files: Mapping[str, bytes]) -> None:
        """Write the file of each of a run's `TABLES`, then its row, as `save_run` does."""
        paths = {table_path(self.folder, name, run["run_id"]): files[name] for name in files}
        self._keep_if_misplaced(run, paths)
        replace_files(paths, self.folder)
        row: Row = {**run, "checksums": checksums(files)}
        # The journal may grow to an eighth of the table beyond `SMALL`. So a larger table is
        # rewritten less often, and the mean cost of saving a run stays constant.
        journal_rows_max = (self._merged_table.num_rows - SMALL) / 8
        if len(self._journal_rows) < journal_rows_max:
            self._journal.append(row)
            self._journal_rows[row["run_id"]] = row
        else:
            self._merge([row])

    def mark_former_rates(self, marks: Mapping[str, float]) -> None:
        """Set the column `former_rate` of some runs, by run_id. Unknown ids are ignored."""
        stored = self._column("former_rate") if marks else {}
        changed = {run_id for run_id, mark in stored.items() if marks.get(run_id, mark) != mark}
        if changed:
            rows = _upsert_rows(self._merged_table, self._journal_rows.values()).to_pylist()
            rows = [row for row in rows if row["run_id"] in changed]
            self._merge([row | {"former_rate": marks[row["run_id"]]} for row in rows])

    def settle(self, run_ids: Collection[str]) -> None:
        """Record that the suite's searches have ended with these runs; see `Settled`."""
        table = self.table()
        if run_ids and table["tuned"].any():
            self._save_settled(self.settled.after(self._suite, table, run_ids))

    def save_reference_rate(self, rate_rps: float) -> None:
        """Tell readers at which rate to read the price; 0 if the suite does not choose it."""
        self._save_settled(replace(self.settled, reference_rate_rps=rate_rps))

    def _save_settled(self, settled: Settled) -> None:
        if settled != self.settled:
            self.settled = settled
            write_settled(self.folder, settled)

    def _keep_if_misplaced(self, successor: Run, paths: Iterable[Path]) -> None:
        """Copy a misplaced run to `REPLACED_FOLDER`, before its successor overwrites it."""
        run_id = successor["run_id"]
        existing = [path for path in paths if path.is_file()]
        if not existing or not self.node_counts().get(run_id):  # New, failed or simulated.
            return
        table = self.table()
        with_successor = pd.concat([table, pd.DataFrame([successor])], ignore_index=True)
        if run_id in misplaced_ids(placed_runs(with_successor)):
            folder = self.folder / REPLACED_FOLDER / run_id
            make_folder(folder)
            replace_file(folder / "run.parquet", encode(arrow(table[table["run_id"] == run_id])))
            for path in existing:
                replace_file(folder / f"{path.parent.name}.parquet", path.read_bytes())

    def _merge(self, rows: Collection[Row]) -> None:
        """Rewrite runs.parquet with the rows of the journal and `rows`, and empty the journal."""
        table = _upsert_rows(self._merged_table, [*self._journal_rows.values(), *rows])
        content = encode(table)
        replace_file(self.folder / RUNS_FILE, content)
        self._journal.follow(content)
        self._merged_table, self._journal_rows = table, {}


def _protocol_names(suite: Suite) -> set[str]:
    """Return the protocols that a suite names, without expanding it."""
    setting_tables = [suite.base, *suite.cases.values()]
    names = [settings["protocol"] for settings in setting_tables if "protocol" in settings]
    return {str(name) for name in chain(names, suite.axes.get("protocol", ()))}


def _first_user_file(folder: Path) -> str:
    """Return the name of something in a folder that a user has put there, or ""."""
    names = sorted(path.name for path in folder.iterdir())
    visible = (name for name in names if not name.startswith("."))
    return next((name for name in visible if name.lower() not in _IGNORED_FILES), "")
