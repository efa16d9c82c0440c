"""The first page: the main finding with its figures, or the first steps without results."""

import os
import re
import shutil
from pathlib import Path

import plotly.graph_objects as go
import pytest
from playwright.sync_api import expect

from dashboards.app.pages import findings
from dashboards.app.result_index import ResultIndex
from dashboards.plots import headline
from experiments.analysis.rules import RULES
from experiments.results.storage.store import RUNS_FILE
from tests.dashboards.app.browsing import Site, click_a_point
from tests.dashboards.findings.sweeps import sweep_of
from tests.dashboards.report.test_suite_report import write_results
from tests.dashboards.result_set import at_peak, results_with_faults, runs_of
from tests.support.page_content import drawn_by_code, graphs, links, texts

pytestmark = pytest.mark.slow


def without_row_names(figures: dict[str, go.Figure]) -> dict[str, go.Figure]:
    """Remove the row names from all marks. They differ between the page and its code."""
    return {name: each.update_traces(customdata=None) for name, each in figures.items()}


@pytest.mark.long
def test_the_page_starts_with_the_finding_and_its_points_open_their_runs(site: Site) -> None:
    page = site.open("/")
    heading = page.get_by_role("heading", level=1)
    expect(heading).to_have_text(re.compile("Neither .* reached its peak"))
    expect(page.get_by_text(headline.host_usage.title)).to_be_visible()
    click_a_point(page, page.locator(".ag-row-selected"))


@pytest.mark.long
def test_the_figure_its_code_and_the_link_follow_the_chosen_percentile(site: Site) -> None:
    page = site.open("/", folder="before", percentile="p50")
    expect(page.get_by_text("Latency, p50 (ms)")).to_be_in_viewport()
    page.get_by_role("radiogroup", name="Latency percentile").get_by_text("p90").click()
    expect(page.get_by_text("Latency, p90 (ms)")).to_be_visible()
    page.wait_for_url("**folder=before&percentile=p90")
    page.get_by_role("button", name="Share the figure latency").click()
    page.get_by_role("menuitem", name="Python code").click()
    expect(page.get_by_role("dialog")).to_contain_text("percentile='p90'")


@pytest.mark.long
def test_other_results_are_chosen_by_name(site: Site) -> None:
    page = site.open("/", folder="before")
    page.get_by_role("combobox", name="Results").click()
    page.get_by_role("option", name="after").click()
    page.wait_for_url("**folder=after")
    expect(page.get_by_role("combobox", name="Results")).to_have_value("after")


@pytest.mark.long
def test_the_code_of_each_figure_draws_the_same_figure(
    root: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    page = findings.layout(ResultIndex(root), "folder=before&percentile=p90")
    assert "p90" in graphs(page)["latency"].layout.yaxis.title.text
    assert without_row_names(drawn_by_code(page, monkeypatch)) == without_row_names(graphs(page))
    assert set(graphs(page)) == {"latency", "throughput", "hosts"}


def test_results_with_faults_are_shown_over_time(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    runs, timeline, latency, events = results_with_faults("2 kill host leader")
    write_results(tmp_path / "one", runs, timeline=timeline, latency=latency, events=events)
    page = findings.layout(ResultIndex(tmp_path), "")
    assert ResultIndex(tmp_path).findings("one").sentence.partition(",")[0] in texts(page)
    assert without_row_names(drawn_by_code(page, monkeypatch)) == without_row_names(graphs(page))


def test_the_sentence_and_each_fact_link_to_their_runs(tmp_path: Path) -> None:
    write_results(tmp_path / "one", at_peak(runs_of(replicas=(3, 5), clients=(10, 1000))))
    found = links(findings.layout(ResultIndex(tmp_path), ""))
    (of_card,) = (to for words, to in found.items() if words.startswith("With 5 hosts | JPaxos"))
    assert of_card[0].startswith("/runs?folders=one")
    assert "replicas" in of_card[0]
    assert found["See the runs"] == ["/runs?folders=one"]


@pytest.mark.long
def test_the_latest_folder_opens_whatever_it_compares(tmp_path: Path) -> None:
    write_results(tmp_path / "older", at_peak(runs_of(repeats=1)))
    write_results(tmp_path / "newer", runs_of(("multipaxos",), clients=(10,), repeats=1))
    os.utime(tmp_path / "older" / RUNS_FILE, (0, 0))
    assert "MultiPaxos" in texts(findings.layout(ResultIndex(tmp_path), ""))


@pytest.mark.long
def test_a_sweep_has_its_setting_on_the_x_axis_and_the_link_chooses_a_printed_value(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    axes = {"batch_bytes_max": [256, 1024, 4096], "window": [2, 8], "replicas": [3, 5]}
    write_results(tmp_path / "one", sweep_of(request_bytes=[10, 20], **axes))
    results = ResultIndex(tmp_path)
    for query, window in {"where.window=2": 2, "where.window=8": 8}.items():
        page = findings.layout(results, f"{query}&where.replicas=5&where.nothing=1")
        for figure in (graphs(page)["throughput"], graphs(page)["latency"]):
            assert (figure.layout.meta["x"], figure.layout.meta["shape"]) == (
                "batch_bytes_max",
                [2, 2],
            )
            assert [each["value"] for each in figure.layout.meta["printed"]] == [window]
    assert without_row_names(drawn_by_code(page, monkeypatch)) == without_row_names(graphs(page))


@pytest.mark.long
def test_a_damaged_table_removes_only_its_own_figure(root: Path, tmp_path: Path) -> None:
    folder = Path(shutil.copytree(root / "before", tmp_path / "one"))
    for table in (folder / "counters").iterdir():
        table.write_bytes(b"half a fi")
    page = findings.layout(ResultIndex(tmp_path), "")
    assert list(graphs(page)) == ["latency", "throughput"]
    assert "cannot be read" in texts(page)


@pytest.mark.long
def test_links_do_not_filter_by_the_settings_that_a_search_chose(tmp_path: Path) -> None:
    runs = at_peak(runs_of(clients=(1000,))).assign(tuned="clients window", peak_role="at")
    windows = runs["protocol"].map({"jpaxos": 4, "spaxos": 8})
    write_results(tmp_path / "one", runs.assign(window=windows))
    found = links(findings.layout(ResultIndex(tmp_path), ""))
    (linked,) = (to for words, to in found.items() if words.startswith("JPaxos |"))
    assert "window" not in linked[0]


def test_the_warnings_that_an_advice_covers_exist() -> None:
    assert set(findings._RULES_COVERED_BY_ADVICE) <= RULES.keys()
