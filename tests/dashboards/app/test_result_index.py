"""The index finds results and sweeps below a root, reports broken ones and reads no others."""

import os
import shutil
import time
from pathlib import Path
from urllib.parse import urlencode

import numpy as np
import pandas as pd
import pytest

from dashboards.app import sweep_watcher
from dashboards.app.pages import paper
from dashboards.app.pages import results as results_page
from dashboards.app.pages.run import layout
from dashboards.app.pages.runs import page as runs_page
from dashboards.app.result_index import ResultIndex
from dashboards.app.sweep_watcher import SweepWatcher
from experiments.analysis.estimates.points import METRICS
from experiments.storage import progress_file, store
from experiments.storage.importer.rows import ADDED_COLUMNS
from experiments.storage.progress_file import PROGRESS_FILE, STALE_AFTER_S, Progress
from experiments.storage.table_files import ResultsError
from tests.support.page_content import texts
from tests.support.progress import PROGRESS
from tests.support.results.folders import write_results
from tests.support.results.result_set import runs_of


def record(folder: Path, **axes: tuple[int, ...]) -> None:
    folder.mkdir(parents=True)
    runs_of(**axes).to_parquet(folder / "runs.parquet")


def test_nested_folders_are_found_and_the_latest_comes_first(tmp_path: Path) -> None:
    record(tmp_path / "old")
    record(tmp_path / "reproduction" / "suite")
    os.utime(tmp_path / "old" / "runs.parquet", (1, 1))
    names = ResultIndex(tmp_path).names()
    assert names == ["reproduction/suite", "old"]


@pytest.mark.parametrize(
    "suites",
    [("srds12_replicas", "leader_crash", "unknown"), ("real_replicas", "real_crashes")],
)
def test_a_reproduction_begins_with_its_main_comparison(
    tmp_path: Path, suites: tuple[str, ...]
) -> None:
    main, *side_sweeps = (f"paper/{suite}" for suite in suites)
    for written_at_s, name in enumerate([main, "between", *side_sweeps, "later"]):
        record(tmp_path / name)
        os.utime(tmp_path / name / "runs.parquet", (written_at_s, written_at_s))
    (tmp_path / "paper" / "scorecard.json").write_text("[]")
    assert ResultIndex(tmp_path).names() == ["later", main, *side_sweeps, "between"]
    assert ResultIndex(tmp_path / "paper").names()[0] == suites[0]


def test_a_root_that_is_a_result_folder_itself_is_found(tmp_path: Path) -> None:
    record(tmp_path / "one")
    assert ResultIndex(tmp_path / "one").names() == ["."]


def test_a_broken_folder_is_reported_and_the_others_are_read(tmp_path: Path) -> None:
    record(tmp_path / "good", clients=(1, 10))
    (tmp_path / "bad").mkdir()
    (tmp_path / "bad" / "runs.parquet").write_bytes(b"half a fi")
    results = ResultIndex(tmp_path)
    problems = {name: results.problem(name) for name in results.names()}
    assert problems["good"] == ""
    assert "cannot be read" in problems["bad"]
    assert set(results.points(["good", "bad"])["folder"]) == {"good"}


@pytest.mark.system
def test_a_damaged_table_breaks_no_page(tmp_path: Path) -> None:
    for name in ("good", "bad"):
        record(tmp_path / name, clients=(1, 10))
    path = tmp_path / "bad" / "runs.parquet"
    path.write_bytes(path.read_bytes().replace(b"commit", b"commi\xff"))
    results = ResultIndex(tmp_path)
    problems = {name: results.problem(name) for name in results.names()}
    assert problems["good"] == ""
    assert str(path) in problems["bad"]
    for page in (results_page, runs_page, paper):
        page.layout(results, "")


@pytest.mark.system
def test_a_folder_is_read_again_after_a_change(tmp_path: Path) -> None:
    record(tmp_path / "one", clients=(1,))
    results = ResultIndex(tmp_path)
    before = results.points(["one"])
    assert len(results.points(["one"])) == len(before)
    runs_of(clients=(1, 10, 100)).to_parquet(tmp_path / "one" / "runs.parquet")
    assert len(results.points(["one"])) == 3 * len(before)


def test_without_folders_there_are_no_points(tmp_path: Path) -> None:
    assert ResultIndex(tmp_path).points([]).empty
    assert isinstance(ResultIndex(tmp_path).runs(["x"]), pd.DataFrame)


def test_folders_inside_results_or_behind_links_are_ignored(tmp_path: Path) -> None:
    record(tmp_path / "root" / "one")
    record(tmp_path / "root" / "one" / "below")
    record(tmp_path / "root" / "a" / "b" / "c" / "too-deep")
    record(tmp_path / "elsewhere")
    (tmp_path / "root" / "link").symlink_to(tmp_path / "elsewhere")
    results = ResultIndex(tmp_path / "root")
    assert results.names() == ["one"]
    for name in ("one/below", "a/b/c/too-deep", "link", "./one", "one/"):
        assert results.runs([name]).empty


def test_links_that_hide_results_are_named_or_followed(tmp_path: Path) -> None:
    root = tmp_path / "root"
    record(tmp_path / "elsewhere" / "one")
    (tmp_path / "other").mkdir()
    (tmp_path / "other" / "cycle").symlink_to(tmp_path / "other")
    root.mkdir()
    for name, target in {"a": "elsewhere/one", "b": "elsewhere", "c": "other", "d": "gone"}.items():
        (root / name).symlink_to(tmp_path / target)
    assert ResultIndex(root).skipped_links() == ["a", "b"]
    following = ResultIndex(root, follows_links=True)
    assert (sorted(following.names()), following.skipped_links()) == (["a", "b/one"], [])


@pytest.mark.long
def test_repeats_are_counted_separately_for_each_folder(tmp_path: Path) -> None:
    for name in "abc":
        (tmp_path / name).mkdir()
        runs_of(clients=(1,), repeats=1).to_parquet(tmp_path / name / "runs.parquet")
    warnings = ResultIndex(tmp_path).warnings(["a", "b", "c"], "latency_ms_p99")
    few = warnings[warnings["rule"] == "few-repeats"]
    assert few.groupby("folder")["run_id"].nunique().to_dict() == {"a": 2, "b": 2, "c": 2}


def test_warnings_about_a_folder_include_those_about_its_runs(tmp_path: Path) -> None:
    """Also warnings about a growing queue, a busy client actor and lost messages."""
    bad = {"dropped": 9.0, "cpu_cores_busiest_client_actor": 0.99, "in_flight_last_third": 1e6}
    runs = runs_of(clients=(1,)).assign(arrival_rate_rps=1e3, limited_by="client actor", **bad)
    runs.to_parquet(tmp_path / "runs.parquet")
    warnings = ResultIndex(tmp_path).warnings(["."])
    assert {"growing-queue", "saturated-client-actor", "lost-messages"} <= set(warnings["rule"])


def test_equal_run_ids_in_two_folders_have_separate_warnings(tmp_path: Path) -> None:
    for name, warmup_s in (("settled", 2.0), ("cold", 0.0)):
        (tmp_path / name).mkdir()
        runs = runs_of(clients=(1,)).assign(warmup_s=warmup_s)
        runs.to_parquet(tmp_path / name / "runs.parquet")
    warnings = ResultIndex(tmp_path).warnings(["settled", "cold"], "latency_ms_p99")
    assert set(warnings[warnings["rule"] == "no-warmup"]["folder"]) == {"cold"}


@pytest.mark.long
def test_folders_with_different_frame_limits_have_a_warning_together(tmp_path: Path) -> None:
    for frame in (1, 128):
        runs = runs_of(clients=(1,)).assign(requests_per_frame_max=frame)
        (tmp_path / str(frame)).mkdir()
        runs.to_parquet(tmp_path / str(frame) / "runs.parquet")
    results = ResultIndex(tmp_path)
    rules = {
        tuple(names): set(results.warnings(names, "latency_ms_p99")["rule"])
        for names in (["1"], ["128"], ["1", "128"])
    }
    assert "mixed-frames" in rules["1", "128"]
    assert "mixed-frames" not in rules["1",] | rules["128",]
    both = results.warnings(["1", "128"], "latency_ms_p99")
    assert set(both[both["rule"] == "mixed-frames"]["folder"]) == {"1", "128"}
    assert results.warnings(["gone"], "latency_ms_p99").empty


@pytest.mark.sampled(every=7)
@pytest.mark.parametrize(
    "name",
    [
        "../secret",
        "/etc",
        "a/../../secret",
        "",
        "one/timeline",
        "a" * 300,
        "a\0",
        "one/" + "a" * 300,
    ],
)
def test_no_folder_name_can_leave_the_root(tmp_path: Path, name: str) -> None:
    record(tmp_path / "root" / "one")
    record(tmp_path / "secret")
    results = ResultIndex(tmp_path / "root")
    with pytest.raises(ResultsError):
        results.path(name)
    assert results.runs([name]).empty
    assert results.progress(name) is None


def test_links_out_of_the_root_are_not_followed(tmp_path: Path) -> None:
    root, secret = tmp_path / "root", tmp_path / "secret"
    write_results(root / "one", runs_of(clients=(1,)))
    write_results(secret, runs_of(clients=(1,)))
    (root / "two").mkdir()
    (root / "two" / "runs.parquet").symlink_to(secret / "runs.parquet")
    shutil.rmtree(root / "one" / "events")
    (root / "one" / "events").symlink_to(secret / "events")
    progress_file.write(secret, PROGRESS)
    (root / "two" / "progress.json").symlink_to(secret / "progress.json")
    results = ResultIndex(root)
    problems = {name: results.problem(name) for name in results.names()}
    assert problems["one"] == ""
    assert "leads out of the folder" in problems["two"]
    assert results.runs(["two"]).empty
    assert results.progress("two") is None
    with pytest.raises(ResultsError, match="leads out of the folder"):
        store.events(results.path("one"))


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize("inner", ["scorecard.json", "messages/counts.parquet", "srds12_clients"])
def test_a_reproduction_with_a_link_out_of_the_root_is_refused(tmp_path: Path, inner: str) -> None:
    root, secret = tmp_path / "root", tmp_path / "secret"
    for folder in (root / "rep", secret):
        (folder / "messages").mkdir(parents=True)
        for name in ("scorecard.json", "messages/counts.parquet"):
            (folder / name).touch()
        record(folder / "srds12_clients")
    results = ResultIndex(root)
    assert results.reproduction("rep") == root / "rep"
    path = root / "rep" / inner
    path.rename(tmp_path / "aside")
    path.symlink_to(secret / inner)
    with pytest.raises(ResultsError, match="leads out of"):
        results.reproduction("rep")


@pytest.mark.long
def test_folders_with_broken_links_are_ignored(tmp_path: Path) -> None:
    record(tmp_path / "one")
    for name in ("runs.parquet", "scorecard.json"):
        (tmp_path / "gone").mkdir(exist_ok=True)
        (tmp_path / "gone" / name).symlink_to(tmp_path / "nothing")
    results = ResultIndex(tmp_path)
    assert results.names() == ["one"]
    assert results.reproductions() == []


def render_pages(results: ResultIndex, name: str) -> None:
    """Render all pages that show a result folder."""
    run_id = results.runs([name])["run_id"].iloc[0]
    first_page = texts(results_page.layout(results, urlencode({"folder": name})))
    assert "cannot be" not in first_page
    runs_page.layout(results, urlencode({"folders": name}))
    text = texts(layout(results, urlencode({"folder": name, "run": run_id})))
    assert "Everything that was recorded" in text


@pytest.mark.long
def test_a_missing_column_is_reported(tmp_path: Path) -> None:
    record(tmp_path / "new")
    record(tmp_path / "old")
    results, runs = ResultIndex(tmp_path), runs_of(clients=(1,))
    for key in {*store.RUNS_COLUMNS} - {"results_format", *ADDED_COLUMNS}:
        runs.drop(columns=key).to_parquet(tmp_path / "old" / "runs.parquet")
        problems = {name: results.problem(name) for name in results.names()}
        assert problems["new"] == ""
        assert f"lacks the column {key}" in problems["old"]


@pytest.mark.long
def test_pages_need_only_the_required_columns(tmp_path: Path) -> None:
    write_results(tmp_path / "one", runs_of(clients=(1, 10)).filter(store.RUNS_COLUMNS))
    render_pages(ResultIndex(tmp_path), "one")


@pytest.mark.long
@pytest.mark.parametrize(("value", "rate_rps"), [(np.nan, 0.0), (0.0, 0.0), (0.0, 1e4)])
def test_missing_or_zero_measures_break_no_page(
    tmp_path: Path, value: float, rate_rps: float
) -> None:
    measures = dict.fromkeys(["capacity_rps", "completed", "wall_s", *METRICS], value)
    runs = runs_of(clients=(1, 10), repeats=1).assign(arrival_rate_rps=rate_rps, **measures)
    write_results(tmp_path / "one", runs)
    render_pages(ResultIndex(tmp_path), "one")


@pytest.mark.long
def test_an_unknown_backend_breaks_no_page(tmp_path: Path) -> None:
    write_results(tmp_path / "one", runs_of(clients=(1, 10)).assign(backend="<b>of tomorrow</b>"))
    render_pages(ResultIndex(tmp_path), "one")


@pytest.mark.long
def test_a_deleted_folder_is_no_longer_shown(tmp_path: Path) -> None:
    record(tmp_path / "one")
    results = ResultIndex(tmp_path)
    runs_page.layout(results, "folders=one")
    shutil.rmtree(tmp_path / "one")
    assert "one is gone" in texts(runs_page.layout(results, "folders=one"))
    assert runs_page.table.table_rows(results, ["one"]) == []


@pytest.mark.long
def test_a_point_keeps_its_name_when_runs_are_added(tmp_path: Path) -> None:
    record(tmp_path / "one", clients=(100,))
    results = ResultIndex(tmp_path)
    before = results.points(["one"])
    runs_of(clients=(1, 10, 100)).to_parquet(tmp_path / "one" / "runs.parquet")
    after = results.points(["one"])
    assert after.index.is_unique
    for name, row in before.iterrows():
        assert (after.loc[name, ["protocol", "clients"]] == row[["protocol", "clients"]]).all()


@pytest.mark.long
def test_the_same_point_of_two_folders_has_two_names(tmp_path: Path) -> None:
    for name in ("one", "other"):
        record(tmp_path / name, clients=(1, 10))
    assert ResultIndex(tmp_path).points(["one", "other"]).index.is_unique


class Clock:
    """Replaces the clock of the dashboard."""

    def __init__(self) -> None:
        self.now_s = 100.0

    def monotonic(self) -> float:
        return self.now_s

    def time(self) -> float:
        return time.time()


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    clock = Clock()
    monkeypatch.setattr(sweep_watcher, "time", clock)
    return clock


@pytest.fixture
def watcher(tmp_path: Path, clock: Clock) -> SweepWatcher:
    assert clock.now_s
    return SweepWatcher(ResultIndex(tmp_path))


def write_progress(folder: Path, updated_at_s: float | None = None) -> None:
    progress = Progress(
        suite=folder.name,
        runs=4,
        ended=1,
        failed=0,
        updated_at_s=updated_at_s or time.time(),
        remaining_s=9.0,
    )
    folder.mkdir(exist_ok=True)
    progress_file.write(folder, progress)


def test_a_sweep_without_new_progress_counts_as_killed(
    watcher: SweepWatcher, tmp_path: Path, clock: Clock
) -> None:
    assert watcher.sweeps() == {}
    for name in ("one", "other"):
        write_progress(tmp_path / name)
    clock.now_s += sweep_watcher.SEARCH_S
    assert list(watcher.sweeps()) == ["one", "other"]
    clock.now_s += STALE_AFTER_S + 1
    write_progress(tmp_path / "other")
    sweeps = watcher.sweeps()
    assert {name: each.was_killed for name, each in sweeps.items()} == {"one": True, "other": False}
    assert sweeps["one"].seconds_since_update >= STALE_AFTER_S + 1


def test_an_unwatched_update_is_dated_by_its_own_timestamp(
    watcher: SweepWatcher, tmp_path: Path, clock: Clock
) -> None:
    hour_ago_s = time.time() - 3600
    write_progress(tmp_path / "one", hour_ago_s)
    assert watcher.sweeps()["one"].was_killed
    clock.now_s += 1
    write_progress(tmp_path / "one", hour_ago_s + 1)
    assert not watcher.sweeps()["one"].was_killed, "only the clock of its machine is late"
    clock.now_s += sweep_watcher.WATCHED_S + 1
    write_progress(tmp_path / "one", hour_ago_s + 2)
    assert watcher.sweeps()["one"].was_killed


def test_new_sweeps_are_searched_only_at_intervals(
    watcher: SweepWatcher, tmp_path: Path, clock: Clock
) -> None:
    write_progress(tmp_path / "one")
    assert list(watcher.sweeps()) == ["one"]
    write_progress(tmp_path / "other")
    assert list(watcher.sweeps()) == ["one"]
    clock.now_s += sweep_watcher.SEARCH_S
    assert list(watcher.sweeps()) == ["one", "other"]
    (tmp_path / "other" / PROGRESS_FILE).unlink()
    assert list(watcher.sweeps()) == ["one"]


def test_no_sweep_outside_the_root_is_found(tmp_path: Path) -> None:
    for name in ("secret", "root/one"):
        (tmp_path / name).mkdir(parents=True)
        write_progress(tmp_path / name)
    results = ResultIndex(tmp_path / "root")
    assert list(SweepWatcher(results).sweeps()) == ["one"]
    assert results.progress("../secret") is None
