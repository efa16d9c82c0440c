"""A sweep is started, watched, stopped and resumed in a real browser."""

import time
from collections.abc import Callable
from pathlib import Path

import psutil
import pytest
from playwright.sync_api import Browser, expect

from dashboards.app import activity_bar
from experiments.results import store
from experiments.results.progress_file import PROGRESS_FILE
from experiments.suite import expand, load_suite
from tests.dashboards.app.browsing import TRACES, open_site

SUITE = "srds12_unloaded"
"""The shortest simulated suite."""


def wait_until(condition: Callable[[], bool]) -> None:
    until_s = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < until_s
        time.sleep(0.01)


@pytest.mark.slow
def test_a_sweep_is_started_watched_stopped_and_resumed(
    browser: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(activity_bar, "POLL_MS", dict.fromkeys(activity_bar.POLL_MS, 200))
    count = len(expand(load_suite(SUITE)))
    with open_site(browser, tmp_path) as site:
        page = site.open("/")
        bar = page.get_by_role("region", name="Running commands")
        page.get_by_role("link", name="Set up your own sweep").click()
        page.locator("#form-start-from").fill(SUITE)
        page.get_by_role("option", name=f"({SUITE})").click()
        expect(page.locator("#form-size")).to_contain_text(f"{count} runs")
        page.get_by_role("button", name="Start the sweep").click()
        files = [tmp_path / SUITE / name for name in (store.RUNS_FILE, PROGRESS_FILE)]
        wait_until(lambda: all(file.exists() for file in files))
        started = site.results.background._started
        assert started is not None
        sweep = psutil.Process(started.process.pid)
        sweep.suspend()  # Otherwise it might end before a slow browser has stopped it.
        expect(bar).to_contain_text(f"of {count} runs")
        expect(page.locator(".preliminary")).to_be_visible()

        bar.get_by_role("button", name=f"Stop {SUITE}").click()
        wait_until(lambda: started.is_stopped_by_user)
        sweep.resume()
        expect(page.get_by_role("button", name="Resume")).to_be_enabled()
        before = store.runs(tmp_path / SUITE).set_index("run_id")["started_at"]
        assert 0 < len(before) < count
        expect(page.locator(TRACES).first).to_be_attached()

        page.get_by_role("link", name="See the findings").click()
        page.locator(".preliminary").get_by_role("button", name="Resume").click()
        expect(page).to_have_title("Live - Paxoscope")
        page.get_by_role("link", name="Findings", exact=True).click()
        expect(page).to_have_title("Findings - Paxoscope")
        wait_until(lambda: site.results.background.running is None)
        expect(bar).to_be_hidden()
        expect(page.locator(".preliminary")).to_have_count(0)
    after = store.runs(tmp_path / SUITE).set_index("run_id")["started_at"]
    assert len(after) == count
    assert not list(tmp_path.rglob(".*")), "no marker is left"
    assert after[before.index].equals(before), "no finished run was repeated"
