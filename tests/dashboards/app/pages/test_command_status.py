"""The page "Results" shows a sweep in every state, from before its first run until its end."""

import math
import shutil
from pathlib import Path

import pytest
from msgspec.structs import replace
from playwright.sync_api import Browser, expect

from dashboards.app import activity_bar, result_views, server, server_pipe, sweep_watcher, tasks
from dashboards.app.pages import current_run
from dashboards.app.result_index import ResultIndex
from experiments.storage import progress_file
from experiments.storage.notes import update_notes
from experiments.storage.progress_file import PROGRESS_FILE
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite
from tests.dashboards.app.browsing import TRACES, open_site
from tests.support.page_content import links, texts
from tests.support.progress import PROGRESS, RUN, moment
from tests.support.records import mark_finished, mark_unfinished
from tests.support.results.folders import SMALL, write_reproduction, write_results
from tests.support.sweeps import speedup_by_hosts, sweep_of

SUITE = Suite(name="mine", description="Does a WAN hurt?")


@pytest.fixture(autouse=True)
def _short_periods(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let pages see changes at once, and let no sweep count as killed."""
    for name in ("POLL_MS", "REDRAW_MS"):
        monkeypatch.setattr(activity_bar, name, dict.fromkeys(getattr(activity_bar, name), 300))
    monkeypatch.setattr(sweep_watcher, "SEARCH_S", 0.0)
    monkeypatch.setattr(sweep_watcher, "STALE_AFTER_S", math.inf)


@pytest.fixture
def results(tmp_path: Path) -> ResultIndex:
    results = ResultIndex(tmp_path)
    results.background.accepts_suites = True
    return results


def begin(folder: Path, suite: Suite = SUITE) -> None:
    """Write what a command in a terminal writes before its first run has finished."""
    with ResultsWriter(folder, suite):
        mark_unfinished(folder)
    run = replace(RUN, moments=(moment(0.5), moment(1.0)))
    progress_file.write(folder, replace(PROGRESS, suite=suite.name, run=run))


def finish(folder: Path) -> None:
    mark_finished(folder)
    (folder / PROGRESS_FILE).unlink()


def page_text(results: ResultIndex, query: str) -> str:
    return texts(server.PAGES["/"].layout(results, query))


def test_a_sweep_without_runs_has_its_title_and_its_state(results: ResultIndex) -> None:
    write_results(results.root / "older", SMALL)
    begin(results.root / "mine", replace(SUITE, axes={"protocol": ["jpaxos", "spaxos"]}))
    running = page_text(results, "folder=mine")
    assert page_text(results, "") == running, "a running sweep is the latest"
    (results.root / "mine" / PROGRESS_FILE).unlink()
    stopped = page_text(results, "folder=mine")
    assert all(SUITE.description in text for text in (running, stopped))
    assert ("Resume" in running, "Resume" in stopped) == (False, True)
    assert result_views.view_of(results, "").folder == "older"


def test_no_folder_outside_the_root_awaits_runs(tmp_path: Path) -> None:
    begin(tmp_path / "outside")
    (tmp_path / "root").mkdir()
    (tmp_path / "root" / "linked").symlink_to(tmp_path / "outside")
    for name in ("../outside", tmp_path / "outside", "linked"):
        assert SUITE.description not in page_text(ResultIndex(tmp_path / "root"), f"folder={name}")


def test_a_command_is_starting_although_a_killed_one_has_left_its_progress(
    results: ResultIndex, monkeypatch: pytest.MonkeyPatch
) -> None:
    begin(results.root / "mine")
    monkeypatch.setattr(sweep_watcher, "STALE_AFTER_S", 0.0)
    killed = results.watcher.sweep("mine")
    assert "killed" in texts(current_run._head_without_run(results, "mine", killed))
    monkeypatch.setattr(server_pipe, "PROGRAM", "input()")
    results.background.start(tasks.stored_task("mine", results.root))
    try:
        assert "is starting" in texts(current_run._head_without_run(results, "mine", killed))
    finally:
        results.background.close()


@pytest.mark.system
def test_a_running_rerun_is_compared_only_on_request(results: ResultIndex) -> None:
    write_results(results.root / "old", SMALL)
    begin(results.root / "mine")
    write_results(results.root / "mine", SMALL, SUITE)
    update_notes(results.root / "mine", parent="old")
    assert not result_views.view_of(results, "folder=mine").baseline
    (request,) = links(server.PAGES["/"].layout(results, "folder=mine"))["Compare now"]
    assert result_views.view_of(results, request.removeprefix("/")).baseline == "old"
    finish(results.root / "mine")
    assert result_views.view_of(results, "folder=mine").baseline == "old"


@pytest.mark.system
def test_the_link_of_a_reproduction_shows_its_running_suite(results: ResultIndex) -> None:
    folder = write_reproduction(results.root)
    write_results(folder / "second", SMALL)
    shown = {
        "second": "second",
        "srds12_clients": "srds12_clients",
        "without_runs": "srds12_clients",
    }
    for running, name in shown.items():
        progress_file.write(folder, replace(PROGRESS, sweep_folder=running))
        assert result_views.view_of(results, "folder=rep").folder == f"rep/{name}"
    page = server.PAGES["/"].layout(results, "folder=rep")
    assert links(page)["Verdicts"] == ["/paper?folder=rep"]


def test_new_runs_change_neither_the_readers_view_nor_the_current_run(
    browser: Browser, tmp_path: Path
) -> None:
    folder = tmp_path / "mine"
    runs = sweep_of(speedup_by_hosts, replicas=[3, 5, 7], clients=[10, 100]).assign(suite="mine")
    begin(folder)
    with open_site(browser, tmp_path) as site:
        site.page.set_viewport_size({"width": 1280, "height": 500})
        page = site.open("/", folder="mine", percentile="p95")
        address = page.url
        expect(page.locator(f"#current-run {TRACES}")).to_have_count(12)
        figure = page.locator("#current-run .js-plotly-plot").element_handle()

        write_results(folder, runs[runs["replicas"] > 3], SUITE)
        rows = page.locator(".comparison tr:has([data-point]):visible")
        expect(rows).to_have_count(4)
        rows.last.locator("summary").click()
        expect(rows).to_have_count(4 + 2)
        page.evaluate("scrollTo(0, 300)")

        write_results(folder, runs, SUITE)
        expect(rows).to_have_count(6 + 2)
        expect(page.locator(".comparison tbody").last.locator("details")).to_have_attribute(
            "open", ""
        )
        assert page.evaluate("scrollY") == pytest.approx(300, abs=10)
        assert figure.evaluate("figure => figure.isConnected")

        finish(folder)
        expect(page.locator("#further-figures .main-svg").first).to_be_attached()
        expect(page.locator("#current-head")).to_have_count(0)
        expect(rows).to_have_count(6 + 2)
        expect(page.get_by_role("columnheader", name="p95")).to_have_count(1)
        assert page.evaluate("scrollY") > 150, "only the bar and the note have gone"
        assert page.url == address


@pytest.mark.long
def test_a_rerun_gets_its_baseline_although_the_reader_left_while_it_ran(
    browser: Browser, tmp_path: Path
) -> None:
    write_results(tmp_path / "old", SMALL)
    begin(tmp_path / "mine")
    write_results(tmp_path / "mine", SMALL, SUITE)
    update_notes(tmp_path / "mine", parent="old")
    with open_site(browser, tmp_path) as site:
        page = site.open("/", folder="mine")
        menu = page.get_by_role("navigation", name="Pages")
        expect(page.get_by_text(RUN.name)).to_be_visible()
        menu.get_by_role("link", name="Sweeps").click()
        expect(page.get_by_text(RUN.name)).to_have_count(0)
        finish(tmp_path / "mine")
        menu.get_by_role("link", name="Results").click()
        expect(page.get_by_role("region", name="Comparison")).to_be_visible()


def test_a_rerun_ends_on_results_with_its_baseline(
    browser: Browser, root: Path, tmp_path: Path
) -> None:
    shutil.copytree(root / "before", tmp_path / "old")
    with open_site(browser, tmp_path) as site:
        page = site.open("/start", folder="old", set="network_delay_ms=5", name="new")
        expect(page.locator("#form-size")).to_contain_text("4 runs")
        page.evaluate("window.wasNotReloaded = true")
        page.get_by_role("button", name="Start the sweep").click()
        page.wait_for_url("**/?folder=new")
        expect(page.get_by_role("link", name="Edit and rerun")).to_be_visible(timeout=300_000)
        expect(page.get_by_role("region", name="Comparison")).to_contain_text("2 → 5 ms")
        expect(page.locator("#further-figures")).to_contain_text("Latency breakdown")
        for button in ("Export", "Compare with…", "Edit title and note"):
            expect(page.get_by_role("button", name=button, exact=True)).to_be_visible()
        expect(page.locator(".preliminary, #current-head")).to_have_count(0)
        assert page.url.endswith("/?folder=new")
        assert page.evaluate("window.wasNotReloaded")
