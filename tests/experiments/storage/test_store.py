import errno
import fcntl
import os
import shutil
from contextlib import suppress
from pathlib import Path
from random import Random

import msgspec
import pandas as pd
import pyarrow.parquet as pq
import pytest

from experiments.schema.tables import TABLES
from experiments.storage import atomic_files, store
from experiments.storage.importer.attempts import COLUMNS as OF_ATTEMPTS
from experiments.storage.importer.rows import ADDED_COLUMNS
from experiments.storage.store import ResultsWriter
from experiments.storage.table_files import ResultsError, arrow, digests_of, encode
from experiments.suite import Suite, load_suite
from tests.support.fake_backend import measured
from tests.support.results.single_run import CONFIG, SUITE, row_of, tables

READERS = {
    "timeline": store.timeline,
    "latency": store.latency,
    "service": store.service,
    "counters": store.counters,
    "events": store.events,
    "phases": store.phases,
    "placement": store.placement,
}
EMPTY_TABLES = {name: pd.DataFrame(columns=list(columns)) for name, columns in TABLES.items()}
"""The tables of a run that failed."""


def _record(folder: Path, *run_ids: str) -> None:
    with ResultsWriter(folder, SUITE) as writer:
        for run_id in run_ids:
            writer.save_run(row_of(run_id), tables())


def _drop_verdicts(folder: Path) -> None:
    """Make the rows those of a release without verdicts, which the importer has to judge."""
    path = folder / "runs.parquet"
    pd.read_parquet(path).drop(columns=[*OF_ATTEMPTS]).to_parquet(path)


def _message(folder: Path) -> str:
    with pytest.raises(ResultsError) as refusal, ResultsWriter(folder, SUITE):
        pass
    return str(refusal.value)


@pytest.mark.system
def test_saved_tables_are_read_back_unchanged(tmp_path: Path) -> None:
    _record(tmp_path, "a", "b")
    assert list(store.read_runs(tmp_path)["run_id"]) == ["a", "b"]
    for name, table in tables().items():
        read = READERS[name](tmp_path)
        for run_id in ("a", "b"):
            rows = read[read["run_id"] == run_id].drop(columns="run_id").reset_index(drop=True)
            pd.testing.assert_frame_equal(rows, table)


@pytest.mark.parametrize("column", ["recovery_s", "catch_up_s"])
def test_a_stored_rounding_error_reads_as_0(tmp_path: Path, column: str) -> None:
    _record(tmp_path, "a", "b")
    runs = store.read_runs(tmp_path).assign(**{column: [4.44e-16, 0.7]})
    runs.to_parquet(tmp_path / "runs.parquet")
    assert [*store.read_runs(tmp_path)[column]] == [0, 0.7]


def test_results_from_before_a_column_was_added_have_its_default(tmp_path: Path) -> None:
    _record(tmp_path, "a")
    path = tmp_path / "runs.parquet"
    pd.read_parquet(path).drop(columns=[*ADDED_COLUMNS]).to_parquet(path)
    assert store.read_runs(tmp_path)["regions"].tolist() == [""]
    with ResultsWriter(tmp_path, SUITE) as writer:
        writer.save_run(row_of("b", regions="aws-2020"), tables())
    assert store.read_runs(tmp_path)["regions"].tolist() == ["", "aws-2020"]


def test_rows_that_an_earlier_version_has_added_have_the_default_of_later_columns(
    tmp_path: Path,
) -> None:
    _record(tmp_path, "a")
    rows = pd.read_parquet(tmp_path / "runs.parquet")
    earlier = rows.assign(run_id="b").drop(
        columns=["regions", "kv_zipf_skew", "checksums", *OF_ATTEMPTS]
    )
    pd.concat([rows, earlier]).to_parquet(tmp_path / "runs.parquet")
    a, b = store.read_runs(tmp_path).to_dict("records")
    assert (b["regions"], b["kv_zipf_skew"]) == (a["regions"], a["kv_zipf_skew"])
    assert b["checksums"] == ""


def test_a_metric_that_only_some_actors_have_is_nan_elsewhere(tmp_path: Path) -> None:
    tables = measured(CONFIG).tables
    with ResultsWriter(tmp_path, SUITE) as writer:
        writer.save_run(row_of("a"), tables)
        more = tables["counters"].assign(batches=3)
        writer.save_run(row_of("b"), tables | {"counters": more})
    batches = store.counters(tmp_path).groupby("run_id")["batches"].sum(min_count=1)
    assert batches.isna()["a"]
    assert batches["b"] == 3 * len(more)


def test_tables_can_be_read_for_selected_runs(tmp_path: Path) -> None:
    _record(tmp_path, "a", "b", "c")
    for read in READERS.values():
        assert set(read(tmp_path, ["c", "a"])["run_id"]) == {"a", "c"}


def test_a_table_of_no_runs_has_its_columns(tmp_path: Path) -> None:
    for name, read in READERS.items():
        assert list(read(tmp_path, []).columns) == ["run_id", *TABLES[name]]


def test_a_sweep_without_faults_has_a_table_without_events(tmp_path: Path) -> None:
    quiet = measured(msgspec.structs.replace(CONFIG, faults="")).tables
    with ResultsWriter(tmp_path, SUITE) as writer:
        writer.save_run(row_of("a"), quiet)
        writer.save_run(row_of("b"), tables())
    events = store.events(tmp_path)
    assert events.to_dict("records") == [
        {"run_id": "b", "time_s": 0.0, "event": "kill", "target": "host-1", "detail": ""}
    ]


def test_a_failed_run_has_a_row_and_no_measurements(tmp_path: Path) -> None:
    _record(tmp_path, "a")
    with ResultsWriter(tmp_path, SUITE) as writer:
        writer.save_run(row_of("b", outcome="no quorum"), EMPTY_TABLES)
    assert list(store.read_runs(tmp_path)["outcome"]) == ["ok", "no quorum"]
    assert set(store.timeline(tmp_path)["run_id"]) == {"a"}


def test_the_second_row_of_a_run_replaces_the_first(tmp_path: Path) -> None:
    _record(tmp_path, "a", "b")
    with ResultsWriter(tmp_path, SUITE) as writer:
        writer.save_run(row_of("a", safety="lost"), measured(CONFIG).tables)
    assert list(store.read_runs(tmp_path)["safety"]) == ["lost", "ok"]


def test_a_run_with_a_fixed_length_replaces_a_shorter_one_for_readers(tmp_path: Path) -> None:
    """Otherwise a higher precision would count both as repeats, although nothing else differs."""
    rows = [
        row_of("short", run_length="as_needed"),
        row_of("other", run_length="as_needed", seed=2),
        row_of("failed", run_length="fixed", seed=2, outcome="failed"),
        row_of("long", run_length="fixed"),
    ]
    with ResultsWriter(tmp_path, SUITE) as writer:
        for row in rows:
            writer.save_run(row, tables())
    _drop_verdicts(tmp_path)
    assert list(store.read_runs(tmp_path)["run_id"]) == ["other", "failed", "long"]
    with ResultsWriter(tmp_path, SUITE) as writer:
        assert "short" in writer.history.rows


@pytest.mark.system
def test_equal_runs_in_virtual_time_count_once(tmp_path: Path) -> None:
    """With another first seed, some runs have the seeds of earlier ones, and so their results."""
    simulated = {"backend": "simulation", "network_delay_ms": 1.0}
    rows = [
        row_of("first", **simulated, seed=1),
        row_of("earlier", **simulated, seed=2, repeat=1),
        row_of("valid", **simulated, seed=3, repeat=2),
        row_of("later", **simulated, seed=2, repeat=0, dilation=2.0),
        row_of("failed", **simulated, seed=3, repeat=1, outcome="killed"),
        row_of("shorter", **simulated, seed=2, repeat=3, run_length="as_needed"),
        row_of("on Ray", seed=2, repeat=1),
        row_of("on Ray again", seed=2, repeat=0),
    ]
    rows = [row | {"run_id": row["run_id"].replace(" ", "-")} for row in rows]
    with ResultsWriter(tmp_path, SUITE) as writer:
        for row in rows:
            writer.save_run(row, tables())
    _drop_verdicts(tmp_path)
    counted = ["first", "valid", "later", "failed", "on-Ray", "on-Ray-again"]
    assert list(store.read_runs(tmp_path)["run_id"]) == counted
    assert len(store.all_runs(tmp_path)) == len(rows)


def test_the_suite_is_saved_with_the_results_and_can_be_loaded(tmp_path: Path) -> None:
    suite = Suite(name="s", description='a "test"', repeats=2, axes={"clients": [1, 2]})
    with ResultsWriter(tmp_path, suite):
        pass
    assert load_suite(str(tmp_path / "suite.toml")) == suite


@pytest.mark.system
@pytest.mark.sampled(every=6)
@pytest.mark.parametrize("moment", range(len(TABLES) + 1))
def test_a_run_is_saved_with_all_its_tables_or_not_at_all(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, moment: int
) -> None:
    """If the process is killed before any of the renames, earlier results stay unchanged."""
    _record(tmp_path, "a")
    renames: list[Path] = []
    replace = Path.replace

    def replace_or_die(self: Path, target: Path) -> Path:
        if len(renames) == moment:
            raise KeyboardInterrupt
        renames.append(target)
        return replace(self, target)

    with ResultsWriter(tmp_path, SUITE) as writer:
        monkeypatch.setattr(Path, "replace", replace_or_die)
        with pytest.raises(KeyboardInterrupt):
            writer.save_run(row_of("b"), tables())
        monkeypatch.undo()
        assert set(writer.history.rows) == {"a"}
    assert len(renames) == moment
    assert list(store.read_runs(tmp_path)["run_id"]) == ["a"]
    assert all(set(read(tmp_path)["run_id"]) == {"a"} for read in READERS.values())


def test_a_second_writer_is_refused_until_the_first_is_done(tmp_path: Path) -> None:
    with ResultsWriter(tmp_path, SUITE):
        assert _message(tmp_path) == f"{tmp_path}: another sweep is writing here"
    with ResultsWriter(tmp_path, SUITE):
        pass


@pytest.mark.parametrize("name", [".", "runs.journal"], ids=["as the release", "as over NFS"])
def test_a_lock_of_the_folder_or_of_its_journal_keeps_a_writer_away(
    tmp_path: Path, name: str
) -> None:
    """Machines that share a folder over NFS see only locks of files that are open for writing."""
    _record(tmp_path, "a")
    flags = os.O_RDONLY if name == "." else os.O_RDWR | os.O_CREAT
    descriptor = os.open(tmp_path / name, flags)
    fcntl.flock(descriptor, fcntl.LOCK_EX)
    assert _message(tmp_path) == f"{tmp_path}: another sweep is writing here"
    os.close(descriptor)
    _record(tmp_path, "b")
    assert list(store.read_runs(tmp_path)["run_id"]) == ["a", "b"]


def test_a_lock_on_a_file_that_another_writer_has_removed_does_not_count(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A third writer may have made a new file meanwhile."""
    journal = tmp_path / "runs.journal"
    monkeypatch.setattr(fcntl, "flock", lambda *_: journal.unlink(missing_ok=True))
    assert _message(tmp_path) == f"{tmp_path}: another sweep is writing here"


def test_only_results_remain_in_a_folder(tmp_path: Path) -> None:
    _record(tmp_path, "a")
    assert {path.name for path in tmp_path.iterdir()} == {
        "suite.toml",
        "record.json",
        ".record.json",
        "runs.parquet",
        *TABLES,
    }


def test_another_suite_is_refused(tmp_path: Path) -> None:
    _record(tmp_path, "a")
    with pytest.raises(ResultsError) as refusal, ResultsWriter(tmp_path, Suite(name="t")):
        pass
    assert str(refusal.value) == (
        f"{tmp_path}: holds results of the suite s, not of t; choose another folder"
    )


def test_an_unrelated_folder_is_refused_and_left_alone(tmp_path: Path) -> None:
    (tmp_path / "thesis.tex").touch()
    reason = "holds thesis.tex, but no suite.toml; choose another folder"
    assert _message(tmp_path) == f"{tmp_path}: {reason}"
    assert [path.name for path in tmp_path.iterdir()] == ["thesis.tex"]


@pytest.mark.parametrize(
    "name", [".gitkeep", ".DS_Store", "desktop.ini", "Thumbs.db", "lost+found", "runs.journal"]
)
def test_files_that_systems_add_do_not_matter(tmp_path: Path, name: str) -> None:
    (tmp_path / name).touch()
    _record(tmp_path, "a")
    assert list(store.read_runs(tmp_path)["run_id"]) == ["a"]


@pytest.mark.long
def test_a_folder_may_be_named_by_text_and_by_one_of_its_files(tmp_path: Path) -> None:
    with ResultsWriter(str(tmp_path), SUITE) as writer:
        writer.save_run(row_of("a"), tables())
    for path in (str(tmp_path), tmp_path / "runs.parquet", f"{tmp_path}/suite.toml"):
        assert list(store.read_runs(path)["run_id"]) == ["a"]
        for read in READERS.values():
            assert set(read(path)["run_id"]) == {"a"}


def test_a_folder_without_results_is_reported(tmp_path: Path) -> None:
    with pytest.raises(ResultsError) as refusal:
        store.read_runs(tmp_path)
    assert str(refusal.value) == f"{tmp_path}: no results here (no runs.parquet)"


def test_a_file_that_is_not_a_table_is_reported_in_one_line(tmp_path: Path) -> None:
    _record(tmp_path, "a")
    path = tmp_path / "runs.parquet"
    path.write_bytes(b"not a table")
    with pytest.raises(ResultsError) as refusal:
        store.read_runs(tmp_path)
    assert str(refusal.value).startswith(f"{path}: cannot be read: ")
    assert "\n" not in str(refusal.value)


def test_a_truncated_table_is_reported_in_one_line(tmp_path: Path) -> None:
    _record(tmp_path, "a")
    path = tmp_path / "latency" / "a.parquet"
    path.write_bytes(path.read_bytes()[:-20])
    with pytest.raises(ResultsError) as refusal:
        store.latency(tmp_path)
    assert str(refusal.value) == f"{path}: cannot be read: {DAMAGED_TABLE}"


def test_a_missing_table_is_reported(tmp_path: Path) -> None:
    _record(tmp_path, "a")
    path = tmp_path / "timeline" / "a.parquet"
    path.unlink()
    with pytest.raises(ResultsError) as refusal:
        store.timeline(tmp_path)
    assert str(refusal.value) == f"{path}: cannot be read: No such file or directory"


def test_a_table_with_other_columns_is_reported(tmp_path: Path) -> None:
    path = tmp_path / "runs.parquet"
    pd.DataFrame({"suite": ["s"]}).to_parquet(path)
    with pytest.raises(ResultsError) as refusal:
        store.read_runs(tmp_path)
    assert str(refusal.value) == f"{path}: {lacks('profile')}"


def lacks(key: str) -> str:
    return (
        f"lacks the column {key}: written by another version, or not a result table; "
        "run the suite into a new folder"
    )


def _refusal(folder: Path, table: pd.DataFrame) -> str:
    """Return the error that readers and writers raise for a folder with this table of runs."""
    path = folder / "runs.parquet"
    table.to_parquet(path)
    with pytest.raises(ResultsError) as refusal:
        store.read_runs(folder)
    assert _message(folder) == str(refusal.value)
    return str(refusal.value).removeprefix(f"{path}: ")


@pytest.mark.parametrize("key", ["faults", "recovery_s", "commit"])
def test_results_of_another_version_are_refused(tmp_path: Path, key: str) -> None:
    _record(tmp_path, "a")
    table = store.read_runs(tmp_path).drop(columns=key)
    assert _refusal(tmp_path, table) == lacks(key)


@pytest.mark.parametrize("run_id", ["../a", "", "a\0", "\N{LATIN SMALL LETTER E WITH ACUTE}"])
def test_a_run_id_that_is_not_a_plain_name_is_refused(tmp_path: Path, run_id: str) -> None:
    _record(tmp_path, "a")
    table = store.read_runs(tmp_path).assign(run_id=run_id)
    assert _refusal(tmp_path, table) == "invalid run_id"


def _forget_checksums(folder: Path) -> None:
    """Remove the table checksums from the rows, as in released results."""
    table = store.read_runs(folder).drop(columns="checksums")
    (folder / "runs.parquet").write_bytes(encode(arrow(table)))


@pytest.mark.long
def test_a_table_of_a_run_without_one_of_its_columns_is_refused(tmp_path: Path) -> None:
    _record(tmp_path, "a")
    _forget_checksums(tmp_path)
    for name in digests_of(None):
        path = tmp_path / name / "a.parquet"
        whole = pd.read_parquet(path)
        for key in ("run_id", *TABLES[name]):
            whole.drop(columns=key).to_parquet(path)
            with pytest.raises(ResultsError, match=f"lacks the column {key}"):
                READERS[name](tmp_path)


def test_a_link_that_leads_out_of_a_folder_is_not_followed(tmp_path: Path) -> None:
    for name in ("here", "elsewhere"):
        _record(tmp_path / name, "a")
    readers = {
        "timeline/a.parquet": store.timeline,
        "latency": store.latency,
        "runs.parquet": store.read_runs,
    }
    for inner, read in readers.items():
        read(tmp_path / "here")
        path = tmp_path / "here" / inner
        path.rename(tmp_path / "aside")
        path.symlink_to(tmp_path / "elsewhere" / inner)
        with pytest.raises(ResultsError, match="leads out of the folder"):
            read(tmp_path / "here")
        path.unlink()
        (tmp_path / "aside").rename(path)


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(
    "name", ["suite.toml", "runs.parquet", "timeline", "timeline/a.parquet", "runs.journal"]
)
def test_nothing_is_written_through_a_link_that_leads_out_of_a_folder(
    tmp_path: Path, name: str
) -> None:
    folder, outside = tmp_path / "folder", tmp_path / "outside"
    for each in (folder, outside):
        _record(each, "a")
    before = {path: path.read_bytes() for path in outside.rglob("*") if path.is_file()}
    path = folder / name
    if path.exists():
        path.rename(tmp_path / "aside")
    path.symlink_to(outside / name.replace("journal", "parquet"))
    with suppress(ResultsError, OSError):  # A link that is never written to is no error.
        _record(folder, "b", "a")
    assert {path: path.read_bytes() for path in outside.rglob("*") if path.is_file()} == before


def test_results_of_another_format_are_refused_in_one_line(tmp_path: Path) -> None:
    _record(tmp_path, "a")
    path = tmp_path / "runs.parquet"
    table = pd.read_parquet(path)
    reason = "results of another version of Paxoscope; run the suite into a new folder"
    for other in (table.drop(columns="results_format"), table.assign(results_format=3)):
        other.to_parquet(path)
        assert _message(tmp_path) == f"{tmp_path}: {reason}"


# --- Damaged tables --------------------------------------------------------------

DAMAGED = "damaged; restore it, or run the suite into a new folder"
DAMAGED_TABLE = "damaged or replaced; restore it, or run the suite again, which repeats this run"


@pytest.mark.parametrize(
    ("name", "knows_tables"),
    [(name, True) for name in ("runs", *TABLES)]
    + [(name, False) for name in ("runs", *digests_of(None))],
)
@pytest.mark.sampled(every=6)
def test_a_flipped_bit_in_any_table_is_detected(
    tmp_path: Path, name: str, *, knows_tables: bool
) -> None:
    """This covers the pages, their headers, the footer, the checksum and its mark."""
    _record(tmp_path, "a")
    if not knows_tables:
        _forget_checksums(tmp_path)
    path = tmp_path / ("runs.parquet" if name == "runs" else f"{name}/a.parquet")
    read = store.read_runs if name == "runs" else READERS[name]
    content, random = path.read_bytes(), Random(1)
    mark = content.index(b"paxoscope-crc32:")
    of_mark = [8 * byte + random.randrange(8) for byte in range(mark, mark + 20)]
    refusals = []
    for bit in (*of_mark, *random.sample(range(8 * len(content)), 20)):
        damaged = bytearray(content)
        damaged[bit // 8] ^= 1 << bit % 8
        path.write_bytes(damaged)
        with pytest.raises(ResultsError) as refusal:
            read(tmp_path, *[["a"]][name == "runs" :])
        refusals.append(str(refusal.value).partition(": cannot be read: "))
    assert {where for where, _, _ in refusals} == {str(path)}
    if name == "runs":
        assert refusals[0][2] == DAMAGED
    elif knows_tables:
        assert {reason for _, _, reason in refusals} == {DAMAGED_TABLE}


@pytest.mark.parametrize("knows_tables", [True, False], ids=["new", "released"])
def test_a_table_of_another_run_is_refused(tmp_path: Path, *, knows_tables: bool) -> None:
    _record(tmp_path, "a", "b")
    if not knows_tables:
        _forget_checksums(tmp_path)
    for name in READERS if knows_tables else digests_of(None):
        read = READERS[name]
        shutil.copy(tmp_path / name / "b.parquet", tmp_path / name / "a.parquet")
        with pytest.raises(ResultsError, match=rf"{name}/a.parquet: cannot be read: "):
            read(tmp_path)


def test_a_table_of_the_same_run_in_another_folder_is_refused(tmp_path: Path) -> None:
    """For example after the code was changed. It has the same run_id."""
    _record(tmp_path / "here", "a")
    with ResultsWriter(tmp_path / "there", SUITE) as writer:
        writer.save_run(row_of("a"), tables() | {"counters": tables()["counters"].assign(cpu_s=9)})
    shutil.copy(tmp_path / "there/counters/a.parquet", tmp_path / "here/counters/a.parquet")
    with pytest.raises(ResultsError, match=r"counters/a\.parquet: cannot be read: damaged"):
        store.counters(tmp_path / "here")


def test_tables_are_compatible_with_other_parquet_tools(tmp_path: Path) -> None:
    """Files of earlier versions have no checksum."""
    _record(tmp_path, "a")
    path, before = tmp_path / "runs.parquet", store.read_runs(tmp_path)
    table = pd.read_parquet(path)
    pd.testing.assert_frame_equal(table.assign(in_last_suite=True), before)
    table.to_parquet(path)
    pd.testing.assert_frame_equal(store.read_runs(tmp_path), before)


def test_damage_to_a_file_without_a_checksum_is_reported_in_one_line(tmp_path: Path) -> None:
    path = tmp_path / "runs.parquet"
    pd.DataFrame([row_of("a")]).to_parquet(path)
    path.write_bytes(path.read_bytes().replace(b"commit", b"commi\xff"))
    with pytest.raises(ResultsError) as refusal:
        store.read_runs(tmp_path)
    assert str(refusal.value).startswith(f"{path}: cannot be read: ")
    assert "\n" not in str(refusal.value)


# --- The table of runs --------------------------------------------------------------------------


def test_a_full_disk_leaves_earlier_results_unchanged(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with ResultsWriter(tmp_path, SUITE) as writer:
        writer.save_run(row_of("a", outcome="no quorum"), EMPTY_TABLES)
        before = {path: path.read_bytes() for path in tmp_path.rglob("*.parquet")}

        def refuse(_: int) -> None:
            raise OSError(errno.ENOSPC, "full")

        monkeypatch.setattr(os, "fsync", refuse)
        with pytest.raises(OSError, match="full"):
            writer.save_run(row_of("a"), tables())
        assert {path: path.read_bytes() for path in tmp_path.rglob("*.parquet")} == before
        monkeypatch.undo()
        writer.save_run(row_of("a"), tables())
    assert list(store.read_runs(tmp_path)["outcome"]) == ["ok"]


def test_the_table_of_runs_keeps_its_column_order_and_integers(tmp_path: Path) -> None:
    """Even if a folder is written in several sessions, and later rows have more columns."""
    _record(tmp_path, "a", "b")
    before = store.all_runs(tmp_path)
    with ResultsWriter(tmp_path, SUITE) as writer:
        writer.save_run(row_of("c") | {"later_version": "1.0"}, measured(CONFIG).tables)
        assert list(writer.history.rows) == ["a", "b", "c"]
    after = store.all_runs(tmp_path)
    assert [*after.columns] == [*before.columns[:-1], "later_version", "checksums"]
    assert (after.dtypes[before.columns] == before.dtypes).all()
    assert list(after["later_version"].notna()) == [False, False, True]


# --- The journal --------------------------------------------------------------------------------


def _kill_after(folder: Path, *run_ids: str) -> None:
    """Save some runs and do not leave the writer properly, as if the process was killed."""
    writer = ResultsWriter(folder, SUITE).__enter__()
    for run_id in run_ids:
        writer.save_run(row_of(run_id), tables())
    writer._journal.__exit__()


@pytest.fixture
def _killed_sweep(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Leave the run a in the table, and b and c in the journal."""
    _record(tmp_path, "a")
    monkeypatch.setattr(store, "SMALL", -1000)
    _kill_after(tmp_path, "b", "c")


@pytest.mark.usefixtures("_killed_sweep")
def test_runs_of_a_killed_sweep_are_read_and_merged_by_the_next(tmp_path: Path) -> None:
    assert list(pd.read_parquet(tmp_path / "runs.parquet")["run_id"]) == ["a"]
    assert list(store.read_runs(tmp_path)["run_id"]) == ["a", "b", "c"]
    assert set(store.counters(tmp_path)["run_id"]) == {"a", "b", "c"}
    _kill_after(tmp_path)
    assert list(pd.read_parquet(tmp_path / "runs.parquet")["run_id"]) == ["a", "b", "c"]


@pytest.mark.system
@pytest.mark.usefixtures("_killed_sweep")
def test_an_incomplete_row_of_a_killed_sweep_is_left_out(tmp_path: Path) -> None:
    path = tmp_path / "runs.journal"
    whole = path.read_bytes()
    for size in (len(whole) - 1, len(whole) // 2 + 1, len(whole) // 2):
        path.write_bytes(whole[:size])
        assert list(store.read_runs(tmp_path)["run_id"]) == ["a", "b"]
    _record(tmp_path, "d")
    assert list(store.read_runs(tmp_path)["run_id"]) == ["a", "b", "d"]


def test_a_journal_is_void_after_another_program_has_replaced_the_table(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Such as an earlier version, which repeats the runs that only the journal has."""
    _record(tmp_path, "a")
    monkeypatch.setattr(store, "SMALL", -1000)
    _kill_after(tmp_path, "b")
    table = pd.read_parquet(tmp_path / "runs.parquet")
    pd.concat(
        [table, table.assign(run_id="b", commit="other").drop(columns=[*OF_ATTEMPTS])]
    ).to_parquet(tmp_path / "runs.parquet")
    assert list(store.read_runs(tmp_path)["commit"]) == ["x", "other"]


@pytest.mark.long
def test_a_reader_sees_every_saved_run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(store, "SMALL", 4)
    names = [f"run-{number}" for number in range(24)]
    with ResultsWriter(tmp_path, SUITE) as writer:
        for number, name in enumerate(names, start=1):
            writer.save_run(row_of(name), EMPTY_TABLES)
            assert list(store.read_runs(tmp_path)["run_id"]) == names[:number]
            assert list(writer.history.rows) == names[:number]
    assert list(pd.read_parquet(tmp_path / "runs.parquet")["run_id"]) == names


@pytest.mark.long
def test_the_cost_of_a_run_does_not_grow_with_the_sweep(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """For each run, the table of runs is written with at most nine rows, on average."""
    rows_written = 0

    def replace_file(path: Path, content: bytes) -> None:
        nonlocal rows_written
        atomic_files.replace_file(path, content)
        if path.name == "runs.parquet":
            rows_written += pq.read_metadata(path).num_rows

    monkeypatch.setattr(store, "replace_file", replace_file)
    monkeypatch.setattr(store, "replace_files", lambda *_: None)  # The tables of the runs.
    monkeypatch.setattr(store, "SMALL", 0)
    files = dict.fromkeys(TABLES, b"")
    with ResultsWriter(tmp_path, SUITE) as writer:
        for number in range(1, 1001):
            writer.save_files([(row_of(f"run-{number}"), files)])
            assert rows_written <= 9 * number
    assert len(store.read_runs(tmp_path)) == 1000
