"""The cards below the table, in the dashboard and in reports."""

from pathlib import Path

import pandas as pd
import pytest
from playwright.sync_api import Browser, expect

from dashboards.app.pages import point_panel, results
from dashboards.app.result_index import ResultIndex
from dashboards.figures.selection.choices import CARDS
from dashboards.report.suite_report import render_folder
from dashboards.report.sweep_view import SweepView
from tests import released
from tests.dashboards.app.browsing import VIEWPORT, Site
from tests.support.figure_faults import figure_faults
from tests.support.page_content import graphs, texts, values
from tests.support.polling import wait_until
from tests.support.views import cards_at


def test_the_figure_its_export_and_the_link_follow_a_switch(site: Site) -> None:
    page = site.open("/", folder="before", requests="slowest")
    cards = page.locator("#further-figures .card")
    expect(cards.locator(".gtitle")).to_have_text([plot.title for plot in CARDS])
    expect(cards.first.locator(".xtitle")).to_contain_text("1%")
    cards.last.get_by_text("Per request").click()
    expect(cards.last.locator(".xtitle")).to_contain_text("/request")
    assert page.url.endswith("requests=slowest&scale=per_request")
    cards.last.get_by_role("button", name="Export").click()
    with page.expect_download() as download:
        page.get_by_role("menuitem", name="Data (CSV)").click()
    sent_bytes = pd.read_csv(download.value.path())["Outbound (bytes/request)"].max()
    jpaxos = site.results.runs(["before"]).query("protocol == 'jpaxos' and clients == 100")
    assert sent_bytes == pytest.approx(jpaxos["bytes_per_request_leader_host"].item())


@pytest.mark.long
@pytest.mark.parametrize("width_px", [1440, 390])
def test_a_report_has_the_same_cards_and_switches(
    browser: Browser, root: Path, width_px: int
) -> None:
    with browser.new_page(viewport={"width": width_px, "height": 900}) as page:
        page.set_content(render_folder(root / "before"))
        cards = page.locator("section.further")
        expect(cards.locator("h2")).to_have_text([plot.title for plot in CARDS])
        for index, position, unit in ((0, "Slowest 1%", "1%"), (1, "Per request", "/request")):
            cards.nth(index).get_by_text(position, exact=True).click()
            expect(cards.nth(index).locator(".xtitle")).to_contain_text(unit)
        assert figure_faults(page) == []


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("is_report", [False, True])
def test_panels_are_stacked_only_while_the_window_is_narrow(
    site: Site, root: Path, tmp_path: Path, *, is_report: bool
) -> None:
    page = site.page
    if is_report:
        (tmp_path / "report.html").write_text(render_folder(root / "before"), encoding="utf-8")
        page.goto((tmp_path / "report.html").as_uri())
    else:
        site.open("/", folder="before")
    figure = page.locator(".stackable .js-plotly-plot").nth(len(CARDS) - 1)
    expect(figure.locator(".xtitle")).to_be_attached()
    drawing = figure.locator(".main-svg").first
    domain = "figure => figure.layout.xaxis.domain"
    wide_px, wide_domain = drawing.bounding_box()["height"], figure.evaluate(domain)

    page.set_viewport_size({"width": 390, "height": 844})
    wait_until(
        lambda: figure.bounding_box()["height"] >= drawing.bounding_box()["height"] > wide_px
    )
    assert figure.evaluate(domain) == [0, 1] != wide_domain
    figure.evaluate("async figure => { await Plotly.relayout(figure, {'xaxis.range': [0, 1]}); }")

    page.set_viewport_size(VIEWPORT)
    wait_until(lambda: drawing.bounding_box()["height"] == wide_px)
    assert figure.evaluate(domain) == wide_domain


@pytest.mark.system
@pytest.mark.sampled(every=3)
@pytest.mark.parametrize(
    "measure", ["bytes_per_request", "messages_per_request_leader_host", "phase_ms_dissemination"]
)
def test_the_first_figure_plots_the_compared_cost(root: Path, measure: str) -> None:
    index = ResultIndex(root)
    page = results.layout(index, f"folder=before&measure={measure}")
    assert values(page)["Compare"] == measure
    lines = graphs(page)["request-cost"].select_traces({"hoverinfo": "text"})
    drawn = {point: y for line in lines for point, y in zip(line.customdata, line.y, strict=True)}
    assert drawn == index.points(["before"])[measure].to_dict()


@pytest.mark.long
def test_older_results_leave_the_breakdown_out() -> None:
    index = ResultIndex(Path(released.__file__).parent)
    folder = "results-format-2"
    view = SweepView(folder, point=index.sweep(folder).points.index[0])
    page = [*cards_at(index, view.query), *point_panel.layout(index, view)]
    assert {"usage-of-hosts", "point-usage-of-hosts"} <= graphs(page).keys()
    assert "breakdown" not in texts(page)
    assert "cannot be drawn" not in texts(page)
