"""A page shows that it is loading or cut off, and a link leads to what its address says."""

from pathlib import Path

import pytest
from playwright.sync_api import Browser, Route, expect

from dashboards.app import sweep_watcher
from experiments.storage import progress_file
from experiments.storage.progress_file import Progress
from tests.dashboards.app.browsing import Site, open_site

CALLBACKS = "**/_dash-update-component*"


def test_a_page_shows_that_it_is_loading_until_its_successor_arrives(site: Site) -> None:
    page = site.open("/sweeps")
    expect(page.get_by_role("searchbox")).to_be_visible()
    expect(page.locator("#loading")).to_be_hidden()
    held: list[Route] = []
    page.route(CALLBACKS, lambda route: held.append(route), times=1)  # noqa: PLW0108 # Playwright sets attributes on it.
    page.get_by_role("link", name="Results", exact=True).click()
    expect(page.locator("#loading")).to_be_visible()
    expect(page.locator("#page")).to_have_attribute("aria-busy", "true")
    held[0].continue_()
    expect(page).to_have_title("Results - Paxoscope")
    expect(page.locator("#loading")).to_be_hidden()


def test_the_menu_opens_a_blank_form_over_an_edited_one(site: Site) -> None:
    page = site.open("/start")
    field = page.locator("""[id='{"entry":"replicas"}']""")
    blank = field.input_value()
    field.fill("7, 9")
    page.wait_for_url("**/start?*replicas=*")
    page.get_by_role("link", name="New sweep", exact=True).click()
    expect(field).to_have_value(blank)
    assert "replicas" not in page.url


def test_a_page_without_its_server_shows_no_countdown_and_queues_no_command(
    browser: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sweep_watcher, "STALE_AFTER_S", float("inf"))
    with open_site(browser, tmp_path) as site:
        page = site.open("/")
        start = page.get_by_role("button", name="Run the demo")
        expect(start).to_be_visible()
        with site.unreachable():
            expect(page.locator("#offline")).to_be_visible()
            start.click()
            assert start.get_attribute("aria-busy") is None
            (tmp_path / "mine").mkdir()
            progress = Progress(
                suite="mine", runs=4, ended=1, failed=0, updated_at_s=0.0, remaining_s=200.0
            )
            progress_file.write(tmp_path / "mine", progress)
        count = page.locator("#activity").get_by_text("1 of 4 runs")
        expect(count).to_be_visible()
        expect(page.locator("#offline")).to_be_hidden()
        assert not site.results.background.started_at_ns
        with site.unreachable():
            expect(count).to_be_hidden()
        expect(count).to_be_visible()
