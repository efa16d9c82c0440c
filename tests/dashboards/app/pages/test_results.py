"""The page "Results": its figures, its table, and what a reader can choose and export."""

import os
import shutil
from pathlib import Path

import pandas as pd
import pytest
from playwright.sync_api import Browser, expect

from dashboards.app.pages import results
from dashboards.app.result_index import ResultIndex
from experiments.analysis.warnings.rules import RULES
from experiments.storage.store import RUNS_FILE
from experiments.suite import Suite
from tests.dashboards.app.browsing import Site, open_site
from tests.support.page_content import drawn_by_code, graphs, links, texts, traces
from tests.support.results.folders import write_results
from tests.support.results.result_set import at_peak, legend_of, results_with_faults, runs_of
from tests.support.sweeps import speedup_by_hosts, sweep_of
from tests.support.views import cards_at


def test_the_table_the_figure_its_code_and_the_link_follow_the_percentile(site: Site) -> None:
    page = site.open("/", folder="before")
    page.get_by_role("radiogroup", name="Latency percentile").get_by_text("p95").click()
    page.wait_for_url("**folder=before&percentile=p95")
    expect(page.get_by_role("columnheader", name="p95")).to_be_visible()
    expect(page.locator(".pair .legend").get_by_text("p95")).to_be_visible()
    page.get_by_role("button", name="Export", exact=True).click()
    page.get_by_role("menuitem", name="Python code").last.click()
    expect(page.get_by_role("dialog")).to_contain_text("percentile='p95'")


@pytest.mark.long
def test_a_reader_chooses_the_subject_and_the_measure_and_exports_that_table(
    browser: Browser, tmp_path: Path
) -> None:
    runs = sweep_of(speedup_by_hosts, replicas=[3, 5], clients=[10, 100, 1000])
    write_results(tmp_path / "one", runs)
    with open_site(browser, tmp_path) as site:
        page = site.open("/")
        rows = page.locator(".comparison tr:has([data-point]):visible")
        expect(rows).to_have_count(4)
        rows.first.locator("summary").click()
        expect(rows).to_have_count(4 + 3)
        for label, option in {"along": "Clients", "Compare": "p99"}.items():
            page.get_by_role("combobox", name=label).click()
            page.get_by_role("option", name=option, exact=True).click()
            expect(rows).to_have_count(len(runs))
        expect(page.locator(".comparison th.main")).to_contain_text("p99")
        page.get_by_role("button", name="Export", exact=True).click()
        with page.expect_download() as download:
            page.get_by_role("menuitem", name="Table (CSV)").click()
        table = pd.read_csv(download.value.path())
    assert (len(table), set(table["vs_protocol"].dropna())) == (len(runs), {1.0})


@pytest.mark.long
def test_other_results_are_chosen_by_name(site: Site) -> None:
    page = site.open("/", folder="before")
    page.get_by_role("button", name="Switch sweep").click()
    expect(page.locator("sweep-list tbody tr")).to_have_count(3)
    page.keyboard.type("after\n")
    page.wait_for_url("**folder=after")
    expect(page.get_by_role("button", name="Switch sweep")).to_have_text("after")


@pytest.mark.long
def test_the_code_of_each_figure_draws_the_same_markers(
    root: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    index = ResultIndex(root)
    page = [
        results.layout(index, "folder=before&percentile=p95"),
        *cards_at(index, "folder=before"),
    ]
    assert "p95" in legend_of(graphs(page)["latency"])
    assert traces(drawn_by_code(page, monkeypatch)) == traces(graphs(page))


@pytest.mark.system
def test_results_with_faults_are_shown_over_time(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    runs, timeline, latency, events = results_with_faults("2 kill host leader")
    write_results(tmp_path / "one", runs, timeline=timeline, latency=latency, events=events)
    page = results.layout(ResultIndex(tmp_path), "")
    assert list(graphs(page)) == ["longest-wait", "faults-over-time"]
    assert traces(drawn_by_code(page, monkeypatch)) == traces(graphs(page))


@pytest.mark.long
def test_the_latest_folder_opens_whatever_it_compares(tmp_path: Path) -> None:
    write_results(tmp_path / "older", at_peak(runs_of(repeats=1)))
    write_results(tmp_path / "newer", runs_of(("multipaxos",), clients=(10,), repeats=1))
    os.utime(tmp_path / "older" / RUNS_FILE, (0, 0))
    page = results.layout(ResultIndex(tmp_path), "")
    assert "MultiPaxos" in texts(page)
    assert links(page)["See the runs"] == ["/runs?folders=newer"]


@pytest.mark.system
def test_choices_that_do_not_fit_a_folder_are_ignored(tmp_path: Path) -> None:
    write_results(tmp_path / "one", sweep_of(window=[1, 2]))
    index = ResultIndex(tmp_path)
    odd = results.layout(index, "subject=x&measure=y&percentile=z&where.window=7")
    assert texts(odd) == texts(results.layout(index, ""))


@pytest.mark.long
def test_a_sweep_has_its_subject_on_the_x_axis_and_the_link_chooses_a_printed_value(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    axes = {"batch_bytes_max": [256, 1024], "replicas": [3, 5], "request_bytes": [10, 20]}
    axes["window"] = [2, 8]
    suite = Suite(name="synthetic", axes={"protocol": ["jpaxos", "spaxos"], **axes})
    write_results(tmp_path / "one", sweep_of(**axes), suite)
    for window in axes["window"]:
        page = results.layout(ResultIndex(tmp_path), f"where.window={window}&where.replicas=5")
        for figure in graphs(page).values():
            facts = figure.layout.meta
            assert (facts["x"], facts["shape"]) == ("batch_bytes_max", [2, 2])
            assert [each["value"] for each in facts["printed"]] == [window]
    assert traces(drawn_by_code(page, monkeypatch)) == traces(graphs(page))


@pytest.mark.long
def test_a_damaged_table_removes_only_its_own_figures(root: Path, tmp_path: Path) -> None:
    folder = Path(shutil.copytree(root / "before", tmp_path / "one"))
    for table in (folder / "counters").iterdir():
        table.write_bytes(b"half a fi")
    index = ResultIndex(tmp_path)
    assert list(graphs(results.layout(index, ""))) == ["throughput", "latency"]
    assert "cannot be read" in texts(cards_at(index, "folder=one"))


def test_the_warning_rules_covered_by_advice_exist() -> None:
    assert set(results._RULES_COVERED_BY_ADVICE) <= RULES.keys()


@pytest.mark.long
def test_ratios_and_latencies_are_visible_on_a_phone(browser: Browser, tmp_path: Path) -> None:
    write_results(tmp_path / "one", sweep_of(speedup_by_hosts, replicas=[3, 5], clients=[10, 100]))
    with open_site(browser, tmp_path) as site:
        site.page.set_viewport_size({"width": 390, "height": 2000})
        page = site.open("/")
        expect(page.locator(".comparison th.number")).to_contain_text(["Median", "p99"])
        for heading in page.locator(".comparison th:is(.main, .ratio, .number)").all():
            expect(heading).to_be_in_viewport(ratio=0.99)


@pytest.mark.system
def test_the_top_figures_and_the_table_have_help(tmp_path: Path) -> None:
    write_results(tmp_path / "one", sweep_of())
    assert texts(results.layout(ResultIndex(tmp_path), "")).count("Help on") == 3
