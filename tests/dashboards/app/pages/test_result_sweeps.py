"""The pages, exports and commands of a sweep with a baseline."""

import json
import shutil
from dataclasses import replace
from itertools import permutations
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, expect

from dashboards.app import result_views, server
from dashboards.app.pages import point_panel, results
from dashboards.app.pages.result_screen import Screen
from dashboards.app.pages.runs import controls, table
from dashboards.app.pages.runs import page as runs_page
from dashboards.app.pages.runs.command import commands
from dashboards.app.pages.runs.figure_menu import Selection
from dashboards.app.pages.runs_state import RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.export.tables import latex_with_notes
from dashboards.report import suite_report
from dashboards.report.sweep_view import SweepView
from experiments.cli import compare
from experiments.storage import store, trash
from experiments.storage.notes import update_notes
from experiments.suite import Suite
from experiments.text.headline import headline_of
from tests.dashboards.app.browsing import open_site
from tests.support.page_content import drawn_by_code, graphs, links, texts, traces
from tests.support.results.folders import write_results
from tests.support.results.result_set import at_peak
from tests.support.sweeps import below_peak, sweep_of, without_noise
from tests.support.views import cards_at, shown_at

pytestmark = pytest.mark.system


def write_sweep(folder: Path, *delays_ms: float, clients: tuple[int, ...] = (10, 100)) -> None:
    """Write runs whose throughput is 1,000 / delay. The folder's suite has the last delay."""
    axes = {"protocol": ["jpaxos", "spaxos"], "clients": list(clients)}
    runs = without_noise(sweep_of(network_delay_ms=delays_ms, **axes))
    suite = Suite(name="synthetic", base={"network_delay_ms": delays_ms[-1]}, axes=axes)
    write_results(folder, runs.assign(throughput_rps=1000 / runs["network_delay_ms"]), suite)


@pytest.fixture
def index(tmp_path: Path) -> ResultIndex:
    write_sweep(tmp_path / "old", 1.0)
    write_sweep(tmp_path / "new", 4.0)
    update_notes(tmp_path / "new", parent="old")
    return ResultIndex(tmp_path)


def test_the_parent_is_the_baseline_unless_the_link_has_another(index: ResultIndex) -> None:
    expected = {"": "old", "&baseline=": "", "&baseline=x": "x", "&baseline=new": ""}
    for query, baseline in expected.items():
        assert result_views.view_of(index, f"folder=new{query}").baseline == baseline
    shutil.rmtree(index.root / "old")
    assert not result_views.view_of(index, "folder=new").baseline
    assert "Deleted" in texts(results.layout(index, "folder=new"))
    assert "Deleted" not in texts(results.layout(index, "folder=new&baseline="))
    assert "old is gone" in texts(results.layout(index, "folder=new&baseline=old"))


def test_a_parent_without_matching_points_is_not_preselected(index: ResultIndex) -> None:
    write_results(
        index.root / "peak", sweep_of(clients=[64]).assign(tuned="clients", peak_role="at")
    )
    update_notes(index.root / "peak", parent="old")
    assert index.parent("peak") == "old"
    assert not result_views.view_of(index, "folder=peak").baseline
    assert "No points match" in texts(results.layout(index, "folder=peak"))


def test_a_later_sweep_with_a_deleted_parents_name_is_not_the_baseline(index: ResultIndex) -> None:
    runs = store.read_runs(index.root / "old")
    parent = trash.delete(index.root, "old")
    write_results(index.root / "old", runs.assign(started_at="2099-01-01T00:00:00+00:00"))
    assert index.pair("new", "old").is_comparable
    assert not result_views.view_of(index, "folder=new").baseline
    trash.delete(index.root, "old")
    trash.restore(index.root, parent.id)
    assert result_views.view_of(index, "folder=new").baseline == "old"


def test_the_runs_page_selects_a_rerun_before_its_parent(index: ResultIndex) -> None:
    for folders in permutations(["old", "new"]):
        *_, selected = controls.layout(index, RunsState(folders=folders))
        assert json.loads(getattr(selected, "data-folders")) == ["new", "old"]


def test_a_baseline_without_matching_points_is_named_but_not_exported(index: ResultIndex) -> None:
    write_sweep(index.root / "other", 4.0, clients=(7, 8))
    page = results.layout(index, "folder=new&baseline=other")
    assert "No points match" in texts(page)
    assert links(page)["Report (HTML)"] == ["/report/new"]


def test_a_fix_reruns_the_sweep_that_needs_it(index: ResultIndex) -> None:
    runs = below_peak(without_noise(sweep_of(clients=[10, 100])), "clients > 0")
    write_results(index.root / "light", runs)
    index.background.accepts_suites = True
    for name, baseline in permutations(["light", "new"]):
        screen = Screen(index, shown_at(index, SweepView(name, baseline).query))
        assert "folder=light" in screen._address_of({"peak": True})


def test_equal_load_reruns_the_sweep_whose_clients_queue(index: ResultIndex) -> None:
    runs = without_noise(sweep_of(clients=[100]))
    write_results(index.root / "queueing", at_peak(runs))
    write_results(index.root / "light", below_peak(runs, "clients > 0"))
    index.background.accepts_suites = True
    for name, baseline in permutations(["light", "queueing"]):
        screen = Screen(index, shown_at(index, SweepView(name, baseline).query))
        assert "folder=queueing" in screen._address_of({"load": "auto"})


def test_the_runs_page_names_the_change_and_covers_both_folders(index: ResultIndex) -> None:
    state = RunsState(folders=("old", "new"))
    page = runs_page.layout(index, state.to_query())
    assert "4 ms" in graphs(page)["runs"].to_json()
    assert "network_delay_ms" in [each["field"] for each in table.columns(index, state)]
    assert links(page)["Report"] == ["/report/new?baseline=old"]
    chosen = Selection.of(index, state, index.points(state.folders).index)
    suites = [Path(line.split()[2]) for line in commands(chosen).splitlines()]
    assert [suite.parent.name for suite in suites] == ["old", "new"]


def test_titles_name_the_sweeps_and_follow_an_edit(index: ResultIndex) -> None:
    def latex() -> str:
        sweep = index.sweep("new", "old")
        return latex_with_notes(sweep, sweep.table())

    assert " old " in latex(), "equal titles would not tell the sweeps apart"
    update_notes(index.root / "old", title="Before the patch")
    assert "Before the patch" in latex()
    assert " old " not in latex()
    assert "Before the patch" in texts(results.layout(index, "folder=new"))
    report = suite_report.render_pair(index.pair("new", "old"))
    assert '"name">Before the patch<' in report
    assert ">old<" not in report


def test_compare_judges_all_runs_of_folders_that_were_filled_in_steps(tmp_path: Path) -> None:
    write_sweep(tmp_path / "a", 1.0, 4.0)
    write_sweep(tmp_path / "b", 4.0, 1.0)
    sides = ResultIndex(tmp_path).pair("b", "a").sweeps_to_judge
    assert [len(side.all_runs) for side in sides] == [8, 8]


def test_compare_agrees_with_the_page_about_a_reused_folder(
    index: ResultIndex, capsys: pytest.CaptureFixture[str]
) -> None:
    write_sweep(index.root / "reused", 1.0, 4.0)
    sweep = index.sweep("reused", "old")
    answer = headline_of(sweep, sweep.table()).answer
    assert "0.25" in answer
    assert compare.run(index.root / "old", index.root / "reused", 5) == 1
    printed = " ".join(capsys.readouterr().out.split())
    assert answer in printed
    assert printed.count("-75.0%") == 4


@pytest.mark.long
def test_copies_with_equal_run_ids_have_all_figures_code_panels_and_exports(
    root: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    index, view = ResultIndex(root), SweepView("after", baseline="before")
    page = [results.layout(index, "folder=after&baseline=before"), *cards_at(index, view.query)]
    assert {"throughput", "latency-breakdown", "usage-of-hosts"} <= graphs(page).keys()
    assert traces(drawn_by_code(page, monkeypatch)) == traces(graphs(page))
    for run in index.sweep("after", "before").runs.iloc[[0, -1]].itertuples():
        for point in (run.run_id, run.point):
            title, _ = point_panel.content(index, replace(view, point=point))
            assert title.endswith(run.folder)
    client = server.create(index).server.test_client()
    for item in ("Table (CSV)", "Table (LaTeX)"):
        text = client.get(*links(page)[item]).text
        assert all(name in text for name in view.folders)


def test_compare_with_lists_the_most_similar_sweep_first_and_unmatched_ones_last(
    browser: Browser, tmp_path: Path
) -> None:
    """The latest sweep is the worst baseline, so the usual order is the reverse."""
    changes: dict[str, dict[str, Any]] = {
        "shown": {},
        "near": {"network_delay_ms": 9.0},
        "far": {"network_delay_ms": 9.0, "request_bytes": 77, "replicas": 5},
        "unmatched": {"clients": [7, 8] * 2},
    }
    for day, (name, change) in enumerate(changes.items(), start=1):
        runs = without_noise(sweep_of(clients=[10, 100]))
        write_results(
            tmp_path / name, runs.assign(started_at=f"2026-01-0{day}T00:00:00+00:00", **change)
        )
    with open_site(browser, tmp_path) as site:
        page = site.open("/", folder="shown")
        page.get_by_role("button", name="Compare with").click()
        expect(page.locator("sweep-list td.title")).to_contain_text(["near", "far", "unmatched"])
        expect(page.locator("sweep-list .likeness")).to_contain_text(["delay", "3", "no match"])


@pytest.mark.long
def test_a_chosen_baseline_follows_the_reader_and_can_be_restored_from_its_link(
    browser: Browser, index: ResultIndex
) -> None:
    with open_site(browser, index.root) as site:
        page = site.open("/", folder="old")
        bar = page.get_by_role("region", name="Comparison")
        page.get_by_role("button", name="Compare with").click()
        page.locator("sweep-list td.date").click()
        expect(bar).to_contain_text("4 → 1 ms")
        for title in ("S-Paxos paper", "Runs", "Results"):
            page.get_by_role("navigation", name="Pages").get_by_role("link", name=title).click()
            expect(page).to_have_title(f"{title} - Paxoscope")
        page.get_by_role("button", name="Switch sweep: old").click()
        page.get_by_role("button", name="Delete: new").click()
        expect(bar).to_have_count(0)
        page.keyboard.press("Escape")
        page.get_by_role("button", name="Restore", exact=True).click()
        bar.get_by_role("link", name="Swap").click()
        expect(bar).to_contain_text("1 → 4 ms")
        bar.get_by_role("link", name="Stop comparing").click()
        expect(bar).to_have_count(0)
