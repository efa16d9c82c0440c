"""The page of runs in a browser: filters, ticks, comparisons, links and running sweeps."""

import re
import shlex
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, expect

from dashboards.app.components import warnings_alert
from dashboards.app.pages import run
from dashboards.app.pages.runs import page as runs_page
from dashboards.app.pages.runs import selection_view
from dashboards.app.pages.runs.command import commands
from dashboards.app.pages.runs.figure_menu import Selection
from dashboards.app.pages.runs_state import RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.figures.latency import latency_by_clients
from tests.dashboards.app.browsing import POINTS, Site, click_a_point, open_site
from tests.support.page_content import texts, unknown_choices, values
from tests.support.results.folders import write_results
from tests.support.results.grids import grid_runs
from tests.support.results.result_set import failed, runs_of
from tests.support.sweeps import sweep_of


def open_page(site: Site, **query: str) -> Page:
    page = site.open("/runs", folders="before", **query)
    expect(page.locator(".ag-row").first).to_be_visible()
    return page


def tick(page: Page, *rows: int) -> None:
    for row in rows:
        page.locator(".ag-row .ag-checkbox-input").nth(row).check()


@pytest.mark.long
def test_only_ticked_rows_are_drawn_and_two_are_compared(site: Site) -> None:
    page = open_page(site)
    expect(page.locator(POINTS)).to_have_count(4)
    tick(page, 0)
    expect(page.locator(POINTS)).to_have_count(1)
    tick(page, 2)
    expect(page.locator(POINTS)).to_have_count(2)
    expect(page.get_by_role("columnheader", name="second vs. first")).to_be_visible()
    expect(page.get_by_text(re.compile("[0-9.]+\N{MULTIPLICATION SIGN}")).first).to_be_visible()
    page.wait_for_url(lambda url: url.count("ticked=") == 2)
    page.reload()
    expect(page.get_by_role("columnheader", name="second vs. first")).to_be_visible()


def test_a_laptop_shows_the_figure_and_rows_and_explanations_only_on_request(site: Site) -> None:
    page = open_page(site)
    expect(page.locator(POINTS).first).to_be_in_viewport()
    expect(page.locator(".ag-row").nth(3)).to_be_in_viewport(ratio=0.9)
    expect(page.locator("#conditions")).to_be_in_viewport()
    explanation = page.get_by_text(latency_by_clients.description)
    page.get_by_role("combobox", name="Figure").click()
    page.get_by_role("option", name=latency_by_clients.title).click()
    page.wait_for_url("**figure=latency_by_clients*")
    expect(explanation).to_be_hidden()
    page.get_by_role("button", name="Help on the figure").click()
    expect(explanation).to_be_visible()


def test_a_filter_in_the_link_applies_to_table_and_figure(site: Site) -> None:
    filters = '{"clients": {"filterType": "number", "type": "equals", "filter": 10}}'
    page = open_page(site, filters=filters)
    expect(page.locator(".ag-row")).to_have_count(2)
    expect(page.locator("#runs-count")).to_have_text("2 of 4 rows")
    expect(page.get_by_text("No valid run passes")).to_have_count(0)


def choose(page: Page, control: str, option: str) -> None:
    page.get_by_role("combobox", name=control, exact=True).click()
    page.get_by_role("option", name=option, exact=True).click()


@pytest.mark.long
def test_a_chosen_view_is_kept_in_the_link_and_exported(browser: Browser, tmp_path: Path) -> None:
    write_results(tmp_path / "before", grid_runs(request_bytes=(20, 200), window=(2, 5)))
    with open_site(browser, tmp_path) as site:
        page = open_page(site, figure="throughput_by_clients", rows="replicas")
        expect(page.locator("#runs-count")).to_have_text("72 rows")
        choose(page, "Ordering window shown", "ordering window 5")
        page.wait_for_url("**where=window%3D5*")
        choose(page, "Horizontal axis", "Hosts")  # Hosts no longer have rows.
        page.wait_for_url(lambda url: "x_axis=replicas" in url and "rows=" not in url)
        choose(page, "Vertical scale", "logarithmic")
        page.wait_for_url("**y_scale=log*")
        page.reload()
        expect(page.locator(".annotation-text", has_text="window 5")).to_be_visible()

        page.get_by_role("button", name="Export the figure runs").click()
        page.get_by_role("menuitem", name="For a paper").click()
        command = page.locator("#paper-command")
        expect(command).to_contain_text("--x replicas --log-y --where window=5 --width 8.4cm")
        with page.expect_download() as download:
            page.get_by_role("button", name="SVG", exact=True).click()
        image = Path(download.value.path()).read_text()
        assert "window 5" not in image
        expect(page.locator("#paper-caption")).to_contain_text("window 5")
        assert re.search(r'<svg[^>]* width="317', image)
        page.get_by_label("Column width").fill("wide")
        expect(page.get_by_role("alert").filter(has_text="such as 8.4cm")).to_be_visible()


@pytest.mark.long
def test_a_row_and_a_point_open_their_run_beside_the_table(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(run, "_figures", lambda *_: iter(()))  # They take most of the time.
    page = open_page(site)
    beside = page.get_by_role("dialog")
    run_beside = beside.get_by_text("Median latency")
    cell = page.locator(".ag-row").first.locator(".ag-cell").nth(2)
    cell.click()
    expect(run_beside).to_be_visible()
    assert "/runs?" in page.url
    page.keyboard.press("Escape")
    expect(beside).to_be_hidden()
    expect(cell).to_be_focused()
    page.keyboard.press("Enter")
    expect(run_beside).to_be_visible()
    page.keyboard.press("Escape")
    expect(beside).to_be_hidden()
    click_a_point(page, beside)
    expect(run_beside).to_be_visible()
    page.keyboard.press("Escape")
    expect(beside).to_be_hidden()
    click_a_point(page, beside)  # A second click on the same point must work, too.
    beside.get_by_role("link", name="Open as a page").click()
    page.wait_for_url("**/run?folder=before&run=*")


@pytest.mark.long
def test_the_table_is_exported_for_spreadsheets_and_papers(site: Site, tmp_path: Path) -> None:
    page = open_page(site)
    for name, start in (("CSV", "protocol,"), ("LaTeX", "\\begin{tabular}")):
        with page.expect_download() as download:
            page.get_by_role("button", name=name, exact=True).click()
        download.value.save_as(tmp_path / name)
        text = (tmp_path / name).read_text(encoding="utf-8-sig")
        assert text.startswith(start)
        assert "S-Paxos" in text


@pytest.mark.long
def test_no_interval_is_cut_off_on_a_laptop(browser: Browser, tmp_path: Path) -> None:
    runs = runs_of(clients=(1, 16_000))
    slow_ms = 400 * runs["latency_ms_p99"]
    write_results(tmp_path / "before", runs.assign(read_ms_p50=slow_ms, write_ms_p50=slow_ms))
    with open_site(browser, tmp_path) as site:
        cells = open_page(site).locator(".ag-cell").filter(has_text=re.compile(r"^[\d.,]+.*\s\(\d"))
        expect(cells.first).to_be_visible()
        is_cut = "c => c.scrollWidth > c.clientWidth || c.scrollHeight > c.clientHeight"
        assert cells.evaluate_all(f"all => all.filter({is_cut}).map(c => c.innerText)") == []


def test_invalid_runs_have_rows_with_the_reason(tmp_path: Path) -> None:
    runs = runs_of(clients=(10,), repeats=1)
    write_results(tmp_path / "one", failed(runs, 0, outcome="no quorum", safety=""))
    rows = runs_page.table.table_rows(ResultIndex(tmp_path), ["one"])
    assert [row["note"] for row in rows if row.get("repeats") is None] == ["failed: no quorum"]
    assert len(rows) == 2


@pytest.mark.system
def test_a_single_run_is_drawn_on_axes_that_can_be_chosen(tmp_path: Path) -> None:
    write_results(tmp_path / "one", runs_of(("jpaxos",), clients=(10,), repeats=1))
    assert unknown_choices(runs_page.layout(ResultIndex(tmp_path), "?folders=one")) == []


@pytest.mark.system
def test_a_warning_about_all_points_is_only_below_the_table(tmp_path: Path) -> None:
    """A mark on every row would distinguish none."""
    runs = runs_of(("jpaxos",), clients=(16_000, 17_000)).assign(duration_s=9.0, warmup_s=0.0)
    runs.loc[runs["clients"] == 17_000, "retried"] = 5
    write_results(tmp_path / "one", runs)
    results = ResultIndex(tmp_path)
    first, second = runs_page.table.table_rows(results, ["one"])
    assert first["note"] == ""
    assert "5 requests" in second["note"]
    assert "warm-up" not in second["note"]
    assert "--set warmup_s=" in texts(warnings_alert(results.warnings(["one"])))


@pytest.mark.system
def test_two_compared_points_are_named_by_what_distinguishes_them(tmp_path: Path) -> None:
    write_results(tmp_path / "one", runs_of(clients=(10, 100), repeats=3))
    results = ResultIndex(tmp_path)
    points = results.points(["one"])
    first, second = points[points["clients"] == 10].index
    state = RunsState(folders=("one",), ticked=(first, second))
    text = texts(selection_view._comparison(Selection.of(results, state, state.ticked)))
    assert "JPaxos | S-Paxos" in text
    assert re.search(r"\d\N{MULTIPLICATION SIGN}\?? \(\d", text)


def test_without_results_the_page_shows_how_to_create_some(tmp_path: Path) -> None:
    assert "paxoscope run intro" in texts(runs_page.layout(ResultIndex(tmp_path), ""))


@pytest.mark.long
def test_the_command_repeats_only_the_chosen_runs(tmp_path: Path) -> None:
    """A shell must not execute the text of a setting."""
    name = "x; touch here"
    local = sweep_of(clients=[10, 100, 1000], case=[name, "b"], nodes=[1], machines=[1.0])
    write_results(tmp_path / "one", local)
    write_results(tmp_path / "two", runs_of(clients=(10, 100, 1000)))
    results = ResultIndex(tmp_path)
    points = results.points(["one", "two"])
    wanted = points[(points["case"] == name) & (points["clients"] > 10)]
    state = RunsState(folders=("one", "two"))
    command = commands(Selection.of(results, state, wanted.index))
    assert shlex.split(command)[5:] == ["--set", "clients=[100, 1000]", "--set", f"case={name}"]


@pytest.mark.long
def test_links_do_not_depend_on_the_location_of_the_results(tmp_path: Path) -> None:
    for root in ("here", "there"):
        write_results(tmp_path / root / "one", runs_of(clients=(10,)))
    here, there = (ResultIndex(tmp_path / root).points(["one"]) for root in ("here", "there"))
    assert here.index.equals(there.index)


@pytest.mark.long
def test_a_link_to_missing_results_shows_an_error(tmp_path: Path) -> None:
    write_results(tmp_path / "one", runs_of(clients=(10,)))
    page = runs_page.layout(
        ResultIndex(tmp_path), "folders=gone&folders=one&ticked=0123&percentile=p50"
    )
    assert "gone is gone" in texts(page)
    assert "No valid run" not in texts(page)
    assert values(page)["Latency percentile"] == "p50"


@pytest.mark.system
def test_failed_runs_of_two_folders_have_separate_rows(tmp_path: Path) -> None:
    for name in ("one", "two"):
        runs = failed(runs_of(clients=(10,), repeats=1), 0, outcome="no quorum", safety="")
        write_results(tmp_path / name, runs)
    rows = runs_page.table.table_rows(ResultIndex(tmp_path), ["one", "two"])
    assert len({row["id"] for row in rows}) == len(rows) == 4


@pytest.mark.system
def test_an_exported_table_of_runs_with_faults_has_the_downtime(tmp_path: Path) -> None:
    runs = runs_of(clients=(10,), repeats=3).assign(faults="1 kill host leader", leaderless_s=0.2)
    write_results(tmp_path / "one", runs)
    results = ResultIndex(tmp_path)
    rows = runs_page.table.table_rows(results, ["one"])
    columns = runs_page.table.columns(results, RunsState(folders=("one",)))
    text = runs_page.table.as_text(rows, columns, "tex")
    assert "{Election} & {Downtime}" in text
    assert "& 0.200 &" in text


def test_a_single_repeat_has_no_interval_in_an_exported_table(tmp_path: Path) -> None:
    write_results(tmp_path / "one", runs_of(clients=(1000,), repeats=1))
    results = ResultIndex(tmp_path)
    rows = runs_page.table.table_rows(results, ["one"])
    columns = runs_page.table.columns(results, RunsState(folders=("one",)))
    text = runs_page.table.as_text(rows, columns, "tex")
    assert "e+" not in text
    assert "wait" not in text
    assert all(row["throughput_rps_low"] == row["throughput_rps_high"] for row in rows)
