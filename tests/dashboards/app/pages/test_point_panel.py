"""The side panel of the page "Results"."""

import re
from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect

from dashboards.app.pages import point_panel
from dashboards.app.pages.run import run_link
from dashboards.app.result_index import ResultIndex
from dashboards.figures.selection.choices import CARDS
from dashboards.report.sweep_view import SweepView
from experiments.analysis.warnings.result_checks import group_by_rule
from experiments.suite import Suite
from tests.dashboards.app.browsing import Site, click_a_point, open_site
from tests.support.figure_faults import figure_faults
from tests.support.page_content import drawn_by_code, graphs, links, texts, traces
from tests.support.results.folders import write_results
from tests.support.sweeps import at_equal_load, speedup_by_hosts, sweep_of, with_price

HAS_POINT = re.compile("point=")
PANEL_FIGURES = 3


def test_the_keyboard_opens_and_closes_the_panel_and_its_link_restores_it(site: Site) -> None:
    page = site.open("/", folder="before")
    name = "S-Paxos, 3 hosts, 100 clients"
    button, panel = page.get_by_role("button", name=name), page.get_by_role("dialog", name=name)
    button.press("Enter")
    expect(panel.locator(".js-plotly-plot")).to_have_count(PANEL_FIGURES)
    address = page.url
    page.keyboard.press("Escape")
    expect(page).not_to_have_url(HAS_POINT)
    expect(button).to_be_focused()
    page.goto(address)
    expect(panel.locator(".js-plotly-plot")).to_have_count(PANEL_FIGURES)


def test_a_number_opens_the_point_at_which_it_was_measured(
    browser: Browser, tmp_path: Path
) -> None:
    runs = at_equal_load(sweep_of(speedup_by_hosts), with_price)
    write_results(tmp_path / "one", runs, Suite(name="synthetic"))
    with open_site(browser, tmp_path) as site:
        page = site.open("/", folder="one")
        panel = page.get_by_role("dialog")
        for number in ("15.0", "600"):  # The median at the reference rate, and the peak.
            page.get_by_role("cell", name=number).click()
            expect(panel.locator(".tiles")).to_contain_text(number)
            page.keyboard.press("Escape")
            expect(panel).to_be_hidden()


@pytest.mark.long
def test_a_marker_opens_the_panel_again_after_it_was_closed(site: Site) -> None:
    page = site.open("/")
    panel = page.get_by_role("dialog", name="JPaxos, 3 hosts, 10 clients")
    expect(page.locator("#further-figures .js-plotly-plot")).to_have_count(len(CARDS))
    for _ in range(2):
        click_a_point(page, page.get_by_role("dialog"))
        panel.get_by_role("button", name="Close").click()
        expect(panel).to_be_hidden()


@pytest.mark.long
def test_a_row_opens_a_panel_that_fits_a_phone_and_back_closes_it(site: Site) -> None:
    site.page.set_viewport_size({"width": 390, "height": 844})
    page = site.open("/", folder="before")
    page.locator(".comparison td.protocol").last.click()
    expect(page.locator(".stackable .legend")).to_have_count(len(CARDS) + PANEL_FIGURES)
    boxes = page.locator("html, .stackable, [role=dialog]")
    assert boxes.evaluate_all("all => all.every(box => box.scrollWidth <= box.clientWidth)")
    assert figure_faults(page) == []
    page.go_back()
    expect(page.get_by_role("dialog")).to_be_hidden()
    expect(page.locator(".comparison")).to_be_visible()


@pytest.mark.long
def test_the_panel_has_only_its_points_runs_warnings_and_figures(
    root: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    index = ResultIndex(root)
    sweep = index.sweep("before")
    run = sweep.runs.query("protocol == 'spaxos' and clients == 10").iloc[0]
    panel = point_panel.layout(index, SweepView("before", point=run["point"]))
    assert [run_link("before", run["run_id"])] in links(panel).values()
    warnings = group_by_rule(sweep.shown(sweep.warnings.query("run_id == @run.run_id")))
    assert warnings
    assert all(each.message in texts(panel) for each in warnings)
    assert [each.layout.meta["run_ids"] for each in graphs(panel).values()] == [[run["run_id"]]] * 3
    assert traces(drawn_by_code(panel, monkeypatch)) == traces(graphs(panel))
    assert texts(point_panel.layout(index, SweepView("before", point=run["run_id"]))) == texts(
        panel
    )


@pytest.mark.system
def test_a_link_to_an_unknown_point_leaves_the_panel_closed(root: Path) -> None:
    drawer, _ = point_panel.layout(ResultIndex(root), SweepView("before", point="gone"))
    assert not drawer.opened
