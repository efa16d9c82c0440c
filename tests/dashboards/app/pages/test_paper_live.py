"""The page "S-Paxos paper" while a measurement runs."""

import math
from pathlib import Path

import pytest
from msgspec.structs import replace
from playwright.sync_api import Browser, Page, expect

from dashboards.app import activity_bar, sweep_watcher
from experiments.storage import progress_file
from experiments.storage.reproduction_files import read_scores, write_scores
from experiments.suite.measured_suites import CLIENTS, REPLICAS
from tests.dashboards.app.browsing import POINTS, open_site
from tests.support.progress import PROGRESS
from tests.support.results.folders import write_suite
from tests.support.results.measurement import peak_runs, write_measurement
from tests.support.small_measurement import start_small_measurement

# One script finds and measures both elements, because a redraw may replace them between two calls.
TITLE_AND_NOTE = """() => {
  const titles = [...document.querySelectorAll(".main-figures h2")];
  const notes = [...document.querySelectorAll(".main-figures .annotation")]
    .filter((note) => note.textContent.includes("saturate"));
  return titles.length && notes.length && [
    titles.map((title) => title.getBoundingClientRect().bottom),
    notes.map((note) => note.getBoundingClientRect().top),
  ];
}"""


@pytest.fixture(autouse=True)
def _short_periods(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let the page find a command at once, and let no command count as killed."""
    monkeypatch.setattr(sweep_watcher, "SEARCH_S", 0.0)
    monkeypatch.setattr(sweep_watcher, "STALE_AFTER_S", math.inf)


def advised_measurements(page: Page) -> int:
    return page.get_by_text("paxoscope reproduce measured").count()


def test_each_run_appears_without_a_reload_and_no_note_lies_on_a_title(
    browser: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("POLL_MS", "REDRAW_MS"):
        monkeypatch.setattr(activity_bar, name, dict.fromkeys(getattr(activity_bar, name), 300))
    runs = peak_runs().query("repeat == 0").assign(limited_by="clients")
    runs["clients"] *= runs["replicas"]  # Both of these give the figure a note.
    folder = write_measurement(tmp_path, runs.query("replicas < 7"))
    (folder / CLIENTS / "runs.parquet").unlink()
    write_scores(folder, [])
    progress_file.write(folder, replace(PROGRESS, sweep_folder=REPLICAS))
    with open_site(browser, tmp_path) as site:
        page = site.open("/paper")
        expect(page.locator(POINTS)).to_have_count(4)
        assert advised_measurements(page) == 0
        (title_bottom,), (note_top,) = page.wait_for_function(TITLE_AND_NOTE).json_value()
        assert 0 < title_bottom <= note_top

        write_suite(folder, REPLICAS, runs)
        expect(page.locator(".answer")).to_contain_text("7 hosts")
        expect(page.locator(POINTS)).to_have_count(6)

        (folder / progress_file.PROGRESS_FILE).unlink()
        expect(page.get_by_text(f"--out {folder}")).to_be_visible()


@pytest.mark.long
@pytest.mark.ray(own_cluster=True)
def test_a_real_measurement_fills_the_page_to_its_end(browser: Browser, tmp_path: Path) -> None:
    folder = tmp_path / "measured"
    with open_site(browser, tmp_path) as site:
        page = site.open("/paper")
        expect(page.get_by_text("paxoscope reproduce measured")).to_be_visible()
        page.evaluate("window.wasNotReloaded = true")
        command = start_small_measurement(folder)
        try:
            command.read_until("Preliminary")
            expect(page.locator(".answer")).to_contain_text("3 hosts")
            expect(page.locator(".preliminary")).to_contain_text("is running")
            assert advised_measurements(page) == 0
            ended = command.ended()
        finally:
            command.kill()
        assert ended.code == 0, ended
        expect(page.locator(".preliminary")).to_have_count(0)
        expect(page.locator("summary.row")).to_have_count(len(read_scores(folder)))
        expect(page.locator(".main-figures .js-plotly-plot")).to_have_count(3)
        expect(page.get_by_text("Some figures have no results")).to_have_count(0)
        assert page.evaluate("window.wasNotReloaded")
