"""A page with a baseline is as legible as one without: on a laptop, on a phone and in the dark."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, Page, expect

from dashboards.figures.style import theme
from dashboards.report import suite_report
from tests.dashboards.app.browsing import Site, open_site
from tests.support.results.sweep_pairs import write_curves

TITLE = "What does S-Paxos gain on our hardware, and at what price?"

PLOT_HEIGHTS = """() => [...document.querySelectorAll(".pair .nsewdrag")]
    .map(plot => plot.getBoundingClientRect().height)"""

OVERFLOW_PX = """() => [...document.querySelectorAll(".comparison")]
    .map(table => table.scrollWidth - table.clientWidth)"""

ROWS_OVER_TWO_LINES = """() => [...document.querySelectorAll(".comparison tbody tr")]
    .filter(row => row.offsetHeight > 50).map(row => row.innerText)"""

OVERPRINTED_CELLS = """() => [...document.querySelectorAll(".comparison tr")].flatMap(row => {
    const texts = [...row.querySelectorAll(".main, .ratio, .number")].map(cell => {
        const range = new Range();
        range.selectNodeContents(cell);
        return [cell.textContent, range.getBoundingClientRect()];
    }).filter(([_, box]) => box.width);
    return texts.filter(([_, box], index) => index && box.left < texts[index - 1][1].right + 1);
}).map(([text]) => text)"""

BASELINE_LINES = """() => [...document.querySelectorAll(".pair .scatterlayer .trace")]
    .filter(trace => trace.style.opacity < 1 && trace.querySelector(".js-line"))
    .map(trace => [trace.querySelector(".js-line").style.stroke, Number(trace.style.opacity)])"""


@pytest.fixture(scope="module")
def folders(tmp_path_factory: pytest.TempPathFactory) -> Path:
    root = tmp_path_factory.mktemp("baselines")
    write_curves(root / "new", 30, egress_mbit_s=[15.0], ingress_mbit_s=[15.0])
    write_curves(root / "old", 30, egress_mbit_s=[20.0], ingress_mbit_s=[20.0])
    unlike: dict[str, Any] = {"replicas": [5], "request_bytes": [1000], "network_delay_ms": [10.0]}
    write_curves(root / "unlike", 60, TITLE, **unlike)
    for name, delay_ms in (("wide-old", 1.0), ("wide-new", 2.0)):
        axes: dict[str, Any] = {"request_bytes": [1000, 4000], "network_delay_ms": [delay_ms]}
        write_curves(root / name, 30, f"{TITLE} ({name})", **axes)
        write_curves(root / f"repeated-{name}", 30, repeats=3, **axes)
    return root


@pytest.fixture
def site(browser: Browser, folders: Path) -> Iterator[Site]:
    with open_site(browser, folders) as site:
        yield site


def shown(site: Site, width: int, baseline: str, folder: str = "new") -> Page:
    site.page.set_viewport_size({"width": width, "height": 900})
    page = site.open("/", folder=folder, baseline=baseline)
    expect(page.locator(".pair .legend")).to_have_count(2)
    expect(page.locator(".comparison table")).to_be_visible()
    return page


@pytest.mark.parametrize("width", [1280, 390])
def test_plots_keep_their_height_and_labels_stay_short(site: Site, width: int) -> None:
    alone_px = shown(site, width, "").evaluate(PLOT_HEIGHTS)
    for baseline in ("old", "unlike"):
        page = shown(site, width, baseline)
        heights_px = page.evaluate(PLOT_HEIGHTS)
        assert all(own >= alone - 1 for own, alone in zip(heights_px, alone_px, strict=True))
        labels = page.locator(".pair .legendtext").all_text_contents()
        assert "baseline" in labels
        assert max(map(len, labels)) <= 16


@pytest.mark.parametrize(
    ("folder", "baseline"),
    [
        ("new", "old"),
        ("new", "unlike"),
        ("wide-new", "wide-old"),
        ("repeated-wide-new", "repeated-wide-old"),
    ],
)
@pytest.mark.sampled(every=4, first=3)
def test_the_table_fits_a_laptop_and_a_phone(site: Site, folder: str, baseline: str) -> None:
    page = shown(site, 1280, baseline, folder)
    for output in ("dashboard", "report"):
        if output == "report":
            page.goto("about:blank")
            page.set_content(suite_report.render_pair(site.results.pair(folder, baseline)))
        page.set_viewport_size({"width": 1280, "height": 900})
        assert page.evaluate(OVERFLOW_PX) == [0], output
        assert page.evaluate(ROWS_OVER_TWO_LINES) == [], output
        page.set_viewport_size({"width": 390, "height": 900})
        assert page.evaluate(OVERFLOW_PX) == [0], output
        assert page.evaluate(OVERPRINTED_CELLS) == [], output


def test_an_exported_image_still_says_what_tells_the_sweeps_apart(site: Site) -> None:
    page = shown(site, 1280, "old")
    expect(page.locator(".pair")).not_to_contain_text("Mbit/s")
    expect(page.locator("#conditions")).to_contain_text(re.compile("20 Mbit/s.*15 Mbit/s"))


def luminance(channels: list[float]) -> float:
    linear = [((each / 255 + 0.055) / 1.055) ** 2.4 for each in channels]
    return 0.2126 * linear[0] + 0.7152 * linear[1] + 0.0722 * linear[2]


def test_the_baseline_stands_out_from_dark_paper(site: Site) -> None:
    """WCAG 2.2 asks for a contrast of 3 for graphics."""
    site.page.emulate_media(color_scheme="dark")
    lines = shown(site, 1280, "old").evaluate(BASELINE_LINES)
    paper = list(bytes.fromhex(theme.SCHEMES["dark"].paper[1:]))
    assert lines
    for stroke, opacity in lines:
        ink = map(float, stroke.removeprefix("rgb(").removesuffix(")").split(","))
        seen = [opacity * a + (1 - opacity) * b for a, b in zip(ink, paper, strict=True)]
        assert (luminance(seen) + 0.05) / (luminance([*paper]) + 0.05) >= 3
