"""At 1440 x 900, a report and a dashboard begin with throughput, latency, a table and few words."""

from pathlib import Path

from playwright.sync_api import Browser, Page, ViewportSize, expect

import paxoscope
from dashboards.figures.selection.choices import further_figures
from dashboards.report import suite_report
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import SweepContext
from experiments.suite.subjects import description_of
from experiments.text.headline import count_words
from paxoscope._results import Results
from tests.dashboards.app.browsing import open_site
from tests.support.figure_faults import figure_faults
from tests.support.shared_browser import in_thread

SCREEN: ViewportSize = {"width": 1440, "height": 900}
PHONE: ViewportSize = {"width": 390, "height": 844}
WORDS_MAX = 40

_PROSE = """() => {
    const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), shown = [];
    const figures = ".pair, #further-figures, .further, label"; // With their selectors' labels.
    const others = `header, nav, .comparison, #comparison-card, ${figures}`;
    for (let text; text = texts.nextNode();) {
        const range = document.createRange(), parent = text.parentElement;
        range.selectNode(text);
        const box = range.getBoundingClientRect();
        const isInViewport = box.bottom > 0 && box.top < innerHeight;
        const isVisible = parent.checkVisibility({ visibilityProperty: true });
        const isOnScreen = box.width > 0 && isInViewport && isVisible;
        const isFolded = parent.matches("details:not([open])"); // Only its summary is shown.
        if (isOnScreen && !isFolded && !parent.closest(others)) shown.push(text.data);
    }
    return shown.join(" ");
}"""


def assert_first_screen(page: Page) -> None:
    figures = page.locator(".pair .js-plotly-plot")
    expect(figures.locator(".gtitle")).to_have_count(2)
    for measure in ("throughput", "latency"):
        expect(figures.get_by_text(measure).first).to_be_in_viewport()
    for figure in figures.all():
        expect(figure).to_be_in_viewport(ratio=1)
    expect(page.locator(".comparison tbody tr").first).to_be_in_viewport()
    prose = page.evaluate(_PROSE)
    assert 0 < count_words(prose) <= WORDS_MAX, prose
    assert figure_faults(page) == []

    page.set_viewport_size(PHONE)
    expect(figures.first).to_be_in_viewport(ratio=0.5)
    page.wait_for_function("() => document.documentElement.scrollWidth <= innerWidth")


def test_the_first_screen_is_two_figures_a_table_and_at_most_40_words(
    browser: Browser, results: Results
) -> None:
    with browser.new_page(viewport=SCREEN) as page:
        page.set_content(suite_report.render_folder(results.folder))
        assert_first_screen(page)
    with open_site(browser, results.folder.parent) as site:
        site.page.set_viewport_size(SCREEN)
        page = site.open("/")
        sweep = Sweep(results.runs, SweepContext.read(results.folder), results.folder)
        if further_figures(sweep, sweep.table()):  # They arrive later, and must not count.
            expect(page.locator("#further-figures .gtitle").first).to_be_attached()
        assert_first_screen(page)


def test_intro_has_its_introduction_one_click_away(browser: Browser, tmp_path: Path) -> None:
    folder = tmp_path / "intro"
    short = {"backend": "simulation", "clients": [8, 30], "duration_s": 1}
    in_thread(paxoscope.run, "intro", out=folder, parallel=1, **short)
    _, introduction = description_of("intro")
    with browser.new_page(viewport=SCREEN) as report, open_site(browser, tmp_path) as site:
        report.set_content(suite_report.render_folder(folder))
        site.page.set_viewport_size(SCREEN)
        for page in (report, site.open("/")):
            assert_first_screen(page)
            page.locator(".introduction summary").click()
            expect(page.locator(".introduction[open]")).to_contain_text(introduction)
