"""A live update leaves the keyboard focus on its control, even if it renames that control."""

from collections.abc import Iterator
from pathlib import Path

import pandas as pd
import pytest
from playwright.sync_api import Browser, expect

from experiments.storage.atomic_files import replace_file
from experiments.storage.store import RUNS_FILE
from experiments.suite import Suite
from tests.dashboards.app.browsing import Site, open_site
from tests.support.results.folders import write_results
from tests.support.sweeps import sweep_of

RUNS = sweep_of(
    lambda clients, **_: {"throughput_rps": 10.0 * clients},
    replicas=[3, 5],
    request_bytes=[20, 100],
    clients=[10, 20, 40],
)


@pytest.fixture
def site(browser: Browser, tmp_path: Path) -> Iterator[Site]:
    first_runs = RUNS.query("request_bytes == 100 and clients < 40")
    write_results(tmp_path / "one", first_runs, Suite(name="synthetic"))
    with open_site(browser, tmp_path) as site:
        yield site


def store(site: Site, runs: pd.DataFrame) -> None:
    replace_file(site.results.path("one") / RUNS_FILE, runs.to_parquet())


def test_a_row_keeps_the_focus_when_it_gets_another_point_or_name(site: Site) -> None:
    page = site.open("/", folder="one")
    rows = page.locator(".comparison tbody")
    rows.last.locator("summary").focus()
    store(site, RUNS.query("request_bytes == 100"))
    expect(rows.last.locator("summary", has_text="40")).to_be_focused()
    page.keyboard.press("Tab")
    store(site, RUNS)
    expect(rows).to_have_count(8)
    expect(rows.last.get_by_role("button")).to_be_focused()


@pytest.mark.long
def test_the_panel_keeps_the_focus_and_returns_it_to_its_row(site: Site) -> None:
    page = site.open("/", folder="one")
    arrows = page.get_by_role("button", name="Details of")
    arrows.last.press("Enter")
    link = page.get_by_role("dialog").get_by_role("link").last
    link.focus()
    store(site, RUNS.query("clients < 40"))
    expect(arrows).to_have_count(8)
    expect(page.locator(".pair .legend")).to_have_count(2)
    expect(link).to_be_focused()
    page.keyboard.press("Escape")
    expect(arrows.last).to_be_focused()


@pytest.mark.long
def test_a_sweep_keeps_the_focus_in_the_list_of_a_dialog(site: Site) -> None:
    page = site.open("/", folder="one")
    page.get_by_role("button", name="Switch sweep").press("Enter")
    row = page.locator("dialog sweep-list tbody tr")
    expect(row).to_contain_text("8 runs")
    row.locator(".title a").focus()
    store(site, RUNS)
    expect(row).to_contain_text("24 runs")
    expect(row.locator(".title a")).to_be_focused()


@pytest.mark.long
@pytest.mark.parametrize(
    "control", ["#runs-controls input:read-write", ".ag-cell[col-id=protocol]"]
)
def test_the_page_of_runs_keeps_the_focus_and_opens_no_list(site: Site, control: str) -> None:
    page = site.open("/runs", folder="one")
    page.locator(control).first.press("Escape")
    store(site, RUNS)
    expect(
        page.get_by_role("columnheader", name="request").filter(has_text="size")
    ).to_be_attached()
    expect(page.locator(f"{control}:focus")).to_have_count(1)
    expect(page.get_by_role("listbox")).to_have_count(0)
