"""Pages are legible with any results: contrast, widths, heights and positions of labels."""

from collections.abc import Iterator
from contextlib import suppress
from itertools import pairwise
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Error, Page, expect

from dashboards.app import server
from dashboards.app.components import graph
from dashboards.figures.selection.figures import figure_of
from dashboards.figures.time_series.faults import runs_with_faults
from dashboards.figures.time_series.run import run_over_time
from dashboards.report import plotly_script
from dashboards.report.html import embed_figure
from experiments.analysis.sweep import Sweep
from experiments.storage import store
from tests.dashboards.app.browsing import VIEWPORT, Site, open_site
from tests.support.pages.contrast import LOWEST_CONTRAST
from tests.support.results.folders import write_results
from tests.support.results.result_set import SCENARIOS, counters_of, results_with_faults, runs_of

LONG = "x" * 5_000

HAS_NO_TRANSITION = "() => !document.getAnimations().some(each => each instanceof CSSTransition)"
"""Returns whether all colours have reached those of the scheme. Some controls fade into them."""


@pytest.mark.parametrize("path", ["/", "/playground", "/runs", "/start"])
@pytest.mark.sampled(every=3, first=1)
def test_text_has_enough_contrast(site: Site, path: str) -> None:
    page = site.open(path)
    expect(page.locator("#page h1, #page .ag-row").first).to_be_visible()
    for scheme in ("light", "dark"):
        page.emulate_media(color_scheme=scheme)
        expect(page.locator(f"html[data-mantine-color-scheme={scheme}]")).to_be_attached()
        page.wait_for_function(HAS_NO_TRANSITION)
        contrast, text = page.evaluate(LOWEST_CONTRAST)
        assert contrast >= 4.5, (scheme, text)


@pytest.fixture
def overlong(browser: Browser, tmp_path: Path) -> Iterator[Site]:
    """Serve results with names and numbers that are too long for a line."""
    runs = runs_of(clients=(1, 10), repeats=1)
    overlong = runs.assign(suite=LONG, case=f"{LONG}y", latency_ms_p50=1e-300, latency_ms_p99=1e15)
    for name, each in (("before", runs), ("after", overlong)):
        write_results(tmp_path / name, each)
    with open_site(browser, tmp_path) as site:
        yield site


def expect_no_sideways_scroll(page: Page) -> None:
    expect(page.locator("[data-dash-is-loading=true]")).to_have_count(0)
    page.wait_for_function(
        "() => document.documentElement.scrollWidth <= document.documentElement.clientWidth"
    )


@pytest.mark.long
def test_the_page_of_a_run_fits_the_window(overlong: Site) -> None:
    page = overlong.open("/run", folder="after", run="jpaxos-3-10-0")
    page.get_by_role("button", name="Everything that was recorded").click()
    expect(page.get_by_role("cell", name=LONG, exact=True)).to_be_visible()
    expect_no_sideways_scroll(page)


@pytest.mark.long
def test_the_table_of_runs_fits_the_window(overlong: Site) -> None:
    page = overlong.open("/runs", folders="after")
    expect(page.locator(".ag-row")).to_have_count(4)
    expect_no_sideways_scroll(page)


# --- Figures ------------------------------------------------------------------------------------


OVERLAPS = """name => {
    const figure = document.getElementById(JSON.stringify({ graph: name }));
    const seen = selector => [...figure.querySelectorAll(selector)]
        .map(each => [each.textContent || "panel", each.getBoundingClientRect()])
        .filter(([_, box]) => box.width && box.height);
    const said = seen(".annotation-text, .infolayer text[class$=title], .legendtext");
    const others = [...said, ...seen(".nsewdrag")];
    return said.flatMap(([text, box]) => others
        .filter(([_, other]) => box !== other
            && Math.min(box.right, other.right) - Math.max(box.left, other.left) > 1
            && Math.min(box.bottom, other.bottom) - Math.max(box.top, other.top) > 1)
        .map(([other]) => `${text} lies on ${other}`));
}"""
"""Lists the texts of a figure that overlap another text or a panel."""


@pytest.fixture
def narrow(site: Site, monkeypatch: pytest.MonkeyPatch) -> Page:
    """Open a page with panels side by side, at the smallest width."""
    of_one = results_with_faults("2 kill host leader", protocols=("jpaxos",))
    counters = counters_of(of_one.runs)
    counters["cpu_s"] /= 200  # Long labels: 0.001, 0.002.
    limited = of_one.runs.assign(capacity_rps=of_one.runs["throughput_rps"])
    run, tables = limited.iloc[0], (of_one.timeline, of_one.latency, counters, of_one.events)
    figures = [
        graph("faults", runs_with_faults(*results_with_faults("2 kill host leader", repeats=2))),
        graph("run", run_over_time(run, *tables)),
    ]
    sample = server.Page("Sample", lambda _library, _query: figures)
    monkeypatch.setitem(server.PAGES, "/sample", sample)
    site.page.set_viewport_size({"width": 960, "height": 900})
    page = site.open("/sample")
    expect(page.locator(".gtitle")).to_have_count(2)
    return page


def expect_none(page: Page, found: str, name: str) -> None:
    """Expect that a function finds nothing in a figure, once Plotly has drawn it in full width."""
    with suppress(Error):  # The assertion below lists what is found.
        page.wait_for_function(f"name => ({found})(name).length == 0", arg=name)
    assert page.evaluate(found, name) == []


def test_texts_in_figures_do_not_overlap_texts_or_panels(narrow: Page) -> None:
    for name in ("faults", "run"):
        expect_none(narrow, OVERLAPS, name)


SHOWN_TICKS = """() => [...document.querySelectorAll(".xtick text")]
    .filter(label => getComputedStyle(label).visibility == "visible")
    .map(label => [label.textContent, label.getBoundingClientRect()])"""


@pytest.mark.long
def test_tick_labels_do_not_overprint_on_a_phone(browser: Browser, tmp_path: Path) -> None:
    """In the dashboard and in a report. A wider window has all labels again."""
    clients = 3, 5, 8, 15, 30, 50, 100, 200, 300, 500, 1000, 2000, 4000  # Too many to be the ticks.
    write_results(tmp_path / "one", runs_of(clients=clients, repeats=1))
    figure = embed_figure(figure_of(Sweep.read(tmp_path / "one"), "throughput_by_clients"))
    report = f"<!doctype html><script>{plotly_script.text()}</script>{figure}"
    with open_site(browser, tmp_path) as site:
        for show in (lambda: site.open("/runs"), lambda: site.page.set_content(report)):
            site.page.set_viewport_size({"width": 390, "height": 800})
            show()
            site.page.wait_for_function(f"() => ({SHOWN_TICKS})().length == 3")
            ticks = site.page.evaluate(SHOWN_TICKS)
            assert [text.replace("k", ",000") for text, _ in ticks] == ["10", "100", "1,000"]
            assert all(one["right"] < other["left"] for (_, one), (_, other) in pairwise(ticks))
            site.page.set_viewport_size(VIEWPORT)
            site.page.wait_for_function(f"() => ({SHOWN_TICKS})().length > 8")
            site.page.goto("about:blank")


TOUCHING = """name => {
    const figure = document.getElementById(JSON.stringify({ graph: name }));
    const said = [...figure.querySelectorAll(".annotation-text")]
        .map(each => [each.textContent, each.getBoundingClientRect()]);
    return said.flatMap(([text, box], at) => said.slice(at + 1)
        .filter(([_, other]) =>
            Math.max(box.left, other.left) - Math.min(box.right, other.right) < 4
            && Math.max(box.top, other.top) - Math.min(box.bottom, other.bottom) < 0)
        .map(([other]) => `${text} touches ${other}`));
}"""
"""Lists the texts of a figure with less than 4 pixels to the text beside them."""


@pytest.mark.long
def test_labels_of_events_do_not_touch(
    browser: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """At 1,280 pixels, on the page of runs and on the page of a run."""
    full = sorted(SCENARIOS, key=lambda faults: -len(SCENARIOS[faults].events))[:3]
    runs, timeline, latency, events = results_with_faults(*full, protocols=("jpaxos",))
    write_results(tmp_path / "one", runs, timeline=timeline, latency=latency, events=events)
    tables = [each.groupby("run_id") for each in (timeline, latency, counters_of(runs), events)]
    figures = {
        run["run_id"]: run_over_time(run, *(each.get_group(run["run_id"]) for each in tables))
        for _, run in runs.iterrows()
    }
    shown = [graph(name, figure) for name, figure in figures.items()]
    monkeypatch.setitem(server.PAGES, "/sample", server.Page("Sample", lambda *_: shown))
    with open_site(browser, tmp_path) as site:
        page = site.open("/runs", figure="runs_with_faults")
        expect(page.get_by_text("host 0 (leader) killed")).not_to_have_count(0)
        expect_none(page, TOUCHING, "runs")
        page = site.open("/sample")
        expect(page.locator(".gtitle")).to_have_count(len(full))
        for name in figures:
            expect_none(page, TOUCHING, name)


HEIGHTS = """() => [...document.querySelectorAll(".dash-graph:has(.main-svg)")]
    .filter(figure => figure.checkVisibility())
    .map(figure => [figure, figure.querySelector(".main-svg")])
    .map(pair => pair.map(each => each.getBoundingClientRect().height))"""


def expect_full_height(page: Page) -> None:
    """Expect at least one figure, and every card to be as high as its figure."""
    is_so = "pairs.length && pairs.every(([card, drawn]) => card > 100 && card == drawn)"
    page.wait_for_function(f"() => {{ const pairs = ({HEIGHTS})(); return {is_so}; }}")


def wait_until_drawn(page: Page) -> None:
    """Wait until the page has loaded and painted its contents."""
    page.wait_for_load_state("networkidle")
    page.evaluate("() => new Promise(done => requestAnimationFrame(() => setTimeout(done)))")


@pytest.mark.parametrize(
    ("path", "scheme"),
    [("/", "light"), ("/run", "dark"), ("/runs", "light")],
)
@pytest.mark.long
def test_a_figure_keeps_its_height(site: Site, root: Path, path: str, scheme: str) -> None:
    """Also after a redraw, in another colour scheme and in a narrower window."""
    site.page.emulate_media(color_scheme=scheme)
    run_id = store.read_runs(root / "before")["run_id"].iloc[0]
    page = site.open(path, folder="before", run=run_id, a="before", b="after")
    expect_full_height(page)
    wait_until_drawn(page)
    if path == "/runs":
        with page.expect_response("**/_dash-update-component*"):
            page.locator(".ag-row .ag-checkbox-input").first.check()
        wait_until_drawn(page)
        expect_full_height(page)
    shrink_window(page)
    expect_full_height(page)
    page.get_by_role("button", name="Light or dark").click()
    wait_until_drawn(page)
    expect_full_height(page)


def shrink_window(page: Page) -> None:
    """Make the window narrower and wait until the width of a figure has changed."""
    width = page.locator(".main-svg").first.evaluate("svg => svg.clientWidth")
    page.set_viewport_size({**VIEWPORT, "width": 1100})
    has_changed = "width => document.querySelector('.main-svg').clientWidth != width"
    page.wait_for_function(has_changed, arg=width)
    wait_until_drawn(page)
