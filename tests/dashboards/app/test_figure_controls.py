"""Zoom, hidden lines and keyboard focus survive a redraw, and zoomed axes stay readable."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Locator, Page, expect

from experiments.storage.atomic_files import replace_file
from experiments.storage.store import RUNS_FILE
from experiments.suite import Suite
from tests.dashboards.app.browsing import open_site
from tests.support.results.folders import write_results
from tests.support.sweeps import sweep_of

RUNS = sweep_of(
    lambda batch_bytes_max, **_: {"throughput_rps": float(batch_bytes_max)},
    batch_bytes_max=[1024, 8192, 65536],
    clients=[1, 2],  # A second setting would make it a map.
    protocol=["jpaxos", "spaxos", "raft"],
)
SUITE = Suite(name="synthetic", subject="batch_bytes_max")
RANGES = "figure => [...figure.layout.xaxis.range, ...figure.layout.yaxis.range]"


@pytest.fixture
def page(browser: Browser, tmp_path: Path) -> Iterator[Page]:
    write_results(tmp_path / "one", RUNS[RUNS["protocol"] != "raft"], SUITE)
    with open_site(browser, tmp_path) as site:
        page = site.open("/", folder="one")
        expect(page.locator(".pair .legend")).to_have_count(2)
        yield page


def zoom_into_the_middle(figure: Locator) -> None:
    box = figure.locator(".nsewdrag").last.bounding_box()
    assert box
    mouse = figure.page.mouse
    mouse.move(box["x"] + 0.4 * box["width"], box["y"] + 0.4 * box["height"])
    mouse.down()
    mouse.move(box["x"] + 0.6 * box["width"], box["y"] + 0.6 * box["height"], steps=3)
    mouse.up()


def test_a_zoomed_figure_has_ticks_and_keeps_its_view_when_runs_arrive(
    page: Page, tmp_path: Path
) -> None:
    figure = page.locator(".pair .js-plotly-plot").first
    ticks_kib = figure.locator(".xtick text")
    expect(ticks_kib).to_have_text(["1", "8", "64"])
    figure.locator(".legendtoggle").first.click()
    expect(figure.locator(".scatterlayer .js-line")).to_have_count(2)
    zoom_into_the_middle(figure)
    expect(ticks_kib).to_have_text(["6", "8", "10", "12"])
    assert figure.locator(".ytick text").count() >= 3
    zoomed = figure.evaluate(RANGES)

    replace_file(tmp_path / "one" / RUNS_FILE, RUNS.to_parquet())
    expect(figure.locator(".legend")).to_contain_text("Raft")
    expect(ticks_kib).to_have_text(["6", "8", "10", "12"])
    assert figure.evaluate(RANGES) == pytest.approx(zoomed)
    expect(figure.locator(".scatterlayer .js-line")).to_have_count(4)

    # This hidden button does what a double click does, which a busy machine may take for two.
    figure.locator("[data-title='Reset axes']").dispatch_event("click")
    expect(ticks_kib).to_have_text(["1", "8", "64"])


@pytest.mark.long
def test_the_percentile_switch_keeps_the_keyboard_focus(page: Page) -> None:
    switch = page.get_by_role("radiogroup", name="Latency percentile")
    switch.locator("input:checked").focus()
    for key, percentile in (("ArrowLeft", "p95"), ("ArrowRight", "p99")):
        page.keyboard.press(key)
        expect(page.locator(".pair .legend").get_by_text(percentile)).to_be_visible()
        expect(switch.locator(f"input[value={percentile}]")).to_be_focused()


@pytest.mark.long
def test_an_exported_file_has_no_markup_in_its_name(page: Page) -> None:
    page.get_by_role("button", name="Export", exact=True).click()
    with page.expect_download() as download:
        page.get_by_role("menuitem", name="Image (PNG)").first.click()
    assert download.value.suggested_filename == "paxoscope-throughput-requests-s.png"
