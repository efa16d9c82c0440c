import errno
import logging
import math
import shutil
import signal
from pathlib import Path

import msgspec
import pandas as pd
import pytest

from experiments.analysis.estimates.points import aggregate_repeats
from experiments.errors import RunFailed
from experiments.metrics.run_result import RunResult
from experiments.runner.suite_plan import pending_runs
from experiments.schema.tables import EVENTS_COLUMNS
from experiments.storage import store
from experiments.storage.store import CONFIGURATION_COLUMNS, FIRST_COLUMNS, ResultsWriter
from experiments.suite import Suite, expand, load_suite
from experiments.suite.run_config import RunConfig
from tests.support.fake_backend import REQUESTS_PER_CLIENT_AND_BIN, FakeBackend, measured
from tests.support.fixed_runs import run_all
from tests.support.own_protocols import imported
from tests.support.recorded_sweep import Recorder

SUITE = Suite(
    name="s",
    repeats=2,
    base={"warmup_s": 0.2, "duration_s": 0.5, "cooldown_s": 0.1},
    axes={"protocol": ["jpaxos", "spaxos"], "clients": [1, 10]},
)
ONE_RUN = msgspec.structs.replace(SUITE, repeats=1, axes={})


def _sweep(folder: Path, backend: FakeBackend, suite: Suite = SUITE) -> Recorder:
    recorder = Recorder()
    with ResultsWriter(folder, suite) as writer, backend:
        runs = pending_runs(suite, writer)
        run_all(suite, runs, backend=backend, results=writer, observers=[recorder])
    return recorder


def _fail_spaxos(config: RunConfig) -> RunResult:
    if config.protocol == "spaxos":
        raise RunFailed("no\n  quorum")
    return measured(config)


@pytest.mark.system
def test_every_run_becomes_a_row(tmp_path: Path) -> None:
    backend = FakeBackend()
    _sweep(tmp_path, backend)
    id_of = {run.config: run.run_id for run in expand(SUITE)}
    assert sorted(map(id_of.get, backend.ran)) == sorted(id_of.values())
    assert list(store.read_runs(tmp_path)["run_id"]) == list(map(id_of.get, backend.ran))


@pytest.mark.long
def test_a_row_contains_results_and_their_environment(tmp_path: Path) -> None:
    _sweep(tmp_path, FakeBackend())
    runs = store.read_runs(tmp_path)
    first = [*FIRST_COLUMNS, *CONFIGURATION_COLUMNS]
    assert list(runs.columns[: len(first)]) == first
    throughput = runs["clients"] * REQUESTS_PER_CLIENT_AND_BIN / 0.1
    assert runs["throughput_rps"].to_list() == pytest.approx(throughput.to_list())
    assert (runs["latency_ms_mean"] == 2.0).all()
    run = runs.iloc[0]
    assert run["cores"] > 0
    assert run["ray_version"]
    assert pd.Timestamp(run["started_at"]).utcoffset() == pd.Timedelta(0)


@pytest.mark.long
def test_a_row_contains_the_whole_configuration(tmp_path: Path) -> None:
    _sweep(tmp_path, FakeBackend())
    rows = store.read_runs(tmp_path).to_dict("records")
    stored = {row["run_id"]: {key: row[key] for key in RunConfig.__struct_fields__} for row in rows}
    planned = {run.run_id: run.config for run in expand(SUITE)}
    assert msgspec.convert(stored, dict[str, RunConfig]) == planned


@pytest.mark.system
def test_a_second_sweep_repeats_no_finished_run(tmp_path: Path) -> None:
    _sweep(tmp_path, FakeBackend())
    again = FakeBackend()
    _sweep(tmp_path, again)
    assert again.ran == []


@pytest.mark.parametrize("is_missing", [True, False])
@pytest.mark.long
def test_a_run_with_damaged_tables_is_retried(tmp_path: Path, *, is_missing: bool) -> None:
    _sweep(tmp_path, FakeBackend())
    run = expand(SUITE)[3]
    path = tmp_path / "latency" / f"{run.run_id}.parquet"
    if is_missing:
        path.unlink()
    else:
        path.write_bytes(path.read_bytes()[:-1])
    again = FakeBackend()
    (reason, _), *_ = _sweep(tmp_path, again).reports
    assert again.ran == [run.config]
    assert path.name in reason
    assert store.read_measurement_files(tmp_path)
    store.latency(tmp_path)


@pytest.mark.long
def test_a_job_that_has_only_the_rows_of_finished_runs_does_not_repeat_them(tmp_path: Path) -> None:
    _sweep(tmp_path / "here", FakeBackend())
    (tmp_path / "there").mkdir()
    for name in ("runs.parquet", "suite.toml", "record.json"):
        shutil.copy(tmp_path / "here" / name, tmp_path / "there")
    again = FakeBackend()
    _sweep(tmp_path / "there", again)
    assert again.ran == []


@pytest.mark.long
def test_a_wider_sweep_runs_only_the_new_points(tmp_path: Path) -> None:
    _sweep(tmp_path, FakeBackend())
    wider = msgspec.structs.replace(SUITE, axes=SUITE.axes | {"clients": [1, 10, 100]})
    again = FakeBackend()
    _sweep(tmp_path, again, wider)
    assert {config.clients for config in again.ran} == {100}
    assert len(store.read_runs(tmp_path)) == 12


@pytest.mark.system
def test_a_failed_run_is_a_row_without_numbers_and_the_sweep_continues(tmp_path: Path) -> None:
    recorder = _sweep(tmp_path, FakeBackend(_fail_spaxos))
    assert len(recorder.reports) == 16
    runs = store.read_runs(tmp_path).set_index("protocol")
    assert set(runs.loc["spaxos", "outcome"]) == {"no quorum"}
    assert set(runs.loc["jpaxos", "outcome"]) == {"ok"}
    assert runs.loc["spaxos", "throughput_rps"].isna().all()
    assert runs.loc["jpaxos", "throughput_rps"].notna().all()
    assert len(store.timeline(tmp_path)["run_id"].unique()) == 4


@pytest.mark.long
@pytest.mark.parametrize(
    ("table", "columns", "reason"),
    [
        ("latency", ["bin"], "KeyError: 'bucket'"),  # No numbers can be computed.
        (
            "events",
            [*reversed(EVENTS_COLUMNS)],
            "AssertionError: .*time_s",
        ),  # It cannot be written.
    ],
)
def test_a_run_with_invalid_tables_fails_and_the_sweep_continues(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, table: str, columns: list[str], reason: str
) -> None:
    def lacking(config: RunConfig) -> RunResult:
        found = measured(config)
        if config.protocol == "jpaxos":
            return found
        return found._replace(
            tables={**found.tables, table: found.tables[table].reindex(columns=columns)}
        )

    recorder = _sweep(tmp_path, FakeBackend(lacking))
    assert len(recorder.reports) == 16
    runs = store.read_runs(tmp_path).set_index("protocol")
    assert set(runs.loc["jpaxos", "outcome"]) == {"ok"}
    assert runs.loc["spaxos", "outcome"].str.fullmatch(f"internal error: {reason}.*").all()
    assert runs.loc["spaxos", "throughput_rps"].isna().all()
    assert len(store.timeline(tmp_path)["run_id"].unique()) == 4
    assert sum(bool(each.exc_info) for each in caplog.records) == 4, "with where that happened"


@pytest.mark.long
def test_failed_runs_are_retried_by_the_next_sweep(tmp_path: Path) -> None:
    _sweep(tmp_path, FakeBackend(_fail_spaxos))
    again = FakeBackend()
    _sweep(tmp_path, again)
    assert [config.protocol for config in again.ran] == ["spaxos"] * 4
    runs = store.read_runs(tmp_path)
    assert len(runs) == 8
    assert set(runs["outcome"]) == {"ok"}
    assert runs["throughput_rps"].notna().all()


def test_a_result_is_stored_even_if_its_capacity_cannot_be_computed(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """Computing it calls the service, which may be the user's own."""
    failing = {
        "service": imported("tests.support.deliberate_bugs:FAILING_SERVICE"),
        "egress_mbit_s": 100.0,
    }
    suite = msgspec.structs.replace(ONE_RUN, base=SUITE.base | failing)
    _sweep(tmp_path, FakeBackend(), suite)
    row = store.read_runs(tmp_path).iloc[0]
    assert row["outcome"] == "ok"
    assert math.isnan(row["capacity_rps"])
    assert "cannot compute the capacity: ZeroDivisionError" in caplog.text


@pytest.mark.long
def test_a_run_whose_outcome_is_not_ok_has_no_numbers(tmp_path: Path) -> None:
    _sweep(tmp_path, FakeBackend(lambda config: measured(config, outcome="leader changed")))
    row = store.read_runs(tmp_path).iloc[0]
    assert row["outcome"] == "leader changed"
    assert math.isnan(row["throughput_rps"])


@pytest.mark.long
def test_an_internal_error_is_a_failed_run_with_a_logged_stack_trace(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    def divide(config: RunConfig) -> RunResult:
        raise ZeroDivisionError("by zero")

    with caplog.at_level(logging.ERROR):
        _sweep(tmp_path, FakeBackend(divide))
    reasons = set(store.read_runs(tmp_path)["outcome"])
    assert reasons == {"internal error: ZeroDivisionError: by zero"}
    assert "Traceback" in caplog.text


def test_a_full_disk_stops_the_sweep(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def save_on_full_disk(writer: ResultsWriter, attempts: list) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(ResultsWriter, "save_files", save_on_full_disk)
    backend = FakeBackend()
    with pytest.raises(OSError, match="No space left"):
        _sweep(tmp_path, backend)
    assert len(backend.ran) == 1


def test_ctrl_c_while_a_result_is_saved_does_not_lose_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    save = ResultsWriter.save_files

    def save_interrupted(writer: ResultsWriter, attempts: list) -> None:
        signal.raise_signal(signal.SIGINT)
        save(writer, attempts)

    monkeypatch.setattr(ResultsWriter, "save_files", save_interrupted)
    with pytest.raises(KeyboardInterrupt):
        _sweep(tmp_path, FakeBackend())
    assert len(store.read_runs(tmp_path)) == 1


@pytest.mark.system
def test_an_interrupted_sweep_loses_no_finished_run(tmp_path: Path) -> None:
    backend = FakeBackend()

    def interrupt_fourth(config: RunConfig) -> RunResult:
        if len(backend.ran) == 4:
            raise KeyboardInterrupt
        return measured(config)

    backend._behave = interrupt_fourth
    with pytest.raises(KeyboardInterrupt):
        _sweep(tmp_path, backend)
    assert not backend.is_open
    assert len(store.read_runs(tmp_path)) == 3
    again = FakeBackend()
    _sweep(tmp_path, again)
    assert again.ran == [run.config for run in expand(SUITE)][3:]
    assert len(store.read_runs(tmp_path)) == 8


# --- The identity of a run ----------------------------------------------------------------------

TRACE = "operation,key,size\nput,a,8\n"
SERVICE = """
from actors.services.null import NullService, NullWorkload
from actors.services.registry import ServiceDefinition

SERVICE = ServiceDefinition(
    name="{0}", description="", service=NullService, workload=NullWorkload
)
"""


def _again(folder: Path, *overrides: str) -> int:
    """Run what is missing of a suite, and return the number of runs."""
    (folder / "s.toml").write_text("")
    backend = FakeBackend()
    _sweep(folder / "results", backend, load_suite(str(folder / "s.toml"), overrides))
    return len(backend.ran)


@pytest.mark.parametrize("regions", ["", "paris tokyo 20"])
@pytest.mark.long
def test_a_changed_service_runs_again_beside_its_earlier_results(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, regions: str
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "own_by_test.py").write_text(SERVICE.format("one"))
    settings = ("service=[null, own_by_test]", "repeats=2", f"regions={regions}", "client_actors=2")
    assert _again(tmp_path, *settings) == 4
    assert _again(tmp_path, *settings) == 0
    (tmp_path / "own_by_test.py").write_text(SERVICE.format("other"))
    assert _again(tmp_path, *settings) == 2
    points = aggregate_repeats(store.read_runs(tmp_path / "results"))
    found = sorted(zip(points["service"], points["own_files"], points["repeats"], strict=True))
    assert found == [("null", "", 2), ("own_by_test", "", 2), ("own_by_test", "version 1 of 2", 2)]


@pytest.mark.long
def test_fixed_length_runs_count_towards_a_precision_even_with_user_files(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "own_by_test.py").write_text(SERVICE.format("one"))
    assert _again(tmp_path, "service=own_by_test") == 1
    assert _again(tmp_path, "service=own_by_test", "precision=5", "repeats_max=3") == 2


@pytest.mark.long
def test_a_trace_is_identified_by_its_content(tmp_path: Path) -> None:
    trace, moved = tmp_path / "a.csv", tmp_path / "b.csv"
    trace.write_text(TRACE)
    assert _again(tmp_path, "service=kv", f"kv_trace={trace}") == 1
    trace.rename(moved)
    assert _again(tmp_path, "service=kv", f"kv_trace={moved}") == 0
    assert _again(tmp_path, "service=kv", f"kv_trace={moved}", "repeats=2") == 1
    assert len(aggregate_repeats(store.read_runs(tmp_path / "results"))) == 1
    moved.write_text(f"{TRACE}get,a,0\n")
    assert _again(tmp_path, "service=kv", f"kv_trace={moved}") == 1
    assert len(aggregate_repeats(store.read_runs(tmp_path / "results"))) == 2


def test_files_that_change_during_a_run_make_it_fail(tmp_path: Path) -> None:
    trace = tmp_path / "a.csv"
    trace.write_text(TRACE)
    suite = Suite(name="s", base={"service": "kv", "kv_trace": str(trace)})

    def edit(config: RunConfig) -> RunResult:
        trace.write_text(f"{TRACE}get,a,0\n")
        return measured(config)

    _sweep(tmp_path / "results", FakeBackend(edit), suite)
    (outcome,) = store.read_runs(tmp_path / "results")["outcome"]
    assert outcome == (
        "your protocol, service or trace has changed since the sweep began; run it again"
    )


@pytest.mark.system
def test_regions_are_one_point_however_they_are_written(tmp_path: Path) -> None:
    settings = ("client_actors=2", "clients=2")
    assert _again(tmp_path, "regions=paris tokyo 20", *settings) == 1
    for text in ("paris  tokyo 20", "paris tokyo 20.0", "paris tokyo 20ms,"):
        assert _again(tmp_path, f"regions={text}", *settings) == 0
