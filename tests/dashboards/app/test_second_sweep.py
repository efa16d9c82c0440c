"""A researcher's loop in a browser: run, edit, rerun, compare, annotate, export, delete and undo.

Each step leaves a screenshot in the test's temporary folder (see pytest's `--basetemp`).
"""

from itertools import count
from pathlib import Path

import pandas as pd
import pytest
from playwright.sync_api import Browser, Page, expect

import paxoscope
from tests.dashboards.app.browsing import open_site

pytestmark = pytest.mark.long

TITLE = "Does S-Paxos still lead across a city?"
NOTE = "5 ms is our <b>metro</b> link.\nNext: more clients."
CURVES = "plot => new Set(plot.data.filter(each => each.customdata).map(each => each.name)).size"


def run_the_form(page: Page, folder: str) -> None:
    page.get_by_role("button", name="Start the sweep").click()
    page.wait_for_url(f"**/?folder={folder}")
    expect(page.get_by_role("link", name="Edit and rerun")).to_be_visible(timeout=300_000)
    expect(page.locator("#further-figures .main-svg").first).to_be_visible()


def add_setting(page: Page, key: str, value: str) -> None:
    page.get_by_role("combobox", name="Add a setting").fill(key)
    page.get_by_role("option").first.click()
    page.locator(f"input[id*={key}]").fill(value)
    expect(page.locator("#form-toml")).to_contain_text(f"{key} = {value}")


def exported(page: Page, item: str) -> Path:
    page.get_by_role("button", name="Export", exact=True).click()
    with page.expect_download() as download:
        page.get_by_role("menuitem", name=item).click()
    return download.value.path()


def test_a_rerun_is_compared_annotated_and_exported_and_its_parent_is_deleted_and_restored(
    browser: Browser, tmp_path: Path
) -> None:
    root, steps = tmp_path / "results", count(1)

    def shoot(step: str) -> None:
        page.screenshot(path=tmp_path / f"{next(steps)}-{step}.png", animations="disabled")

    with open_site(browser, root) as site:
        site.page.set_viewport_size({"width": 1440, "height": 900})
        page = site.open("/start", clients="3, 8, 24", warmup_s="0.2", duration_s="1")
        curves = page.locator(".pair .js-plotly-plot").first
        run_the_form(page, "my-sweep")
        assert curves.evaluate(CURVES) == 2
        shoot("first-sweep")

        page.get_by_role("link", name="Edit and rerun").click()
        add_setting(page, "network_delay_ms", "5")
        shoot("edit")

        run_the_form(page, "my-sweep-2")
        bar = page.get_by_role("region", name="Comparison")
        expect(bar.locator(".changed")).to_contain_text(["0.1 → 5 ms"])
        assert curves.evaluate(CURVES) == 4
        before, after = (
            paxoscope.runs(root / name).groupby("protocol")["throughput_rps"].max()
            for name in ("my-sweep", "my-sweep-2")
        )
        for ratio in after / before:
            expect(page.locator(".comparison")).to_contain_text(
                f"{ratio:.2f}\N{MULTIPLICATION SIGN}"
            )
        shoot("overlay")

        page.get_by_role("button", name="Edit title and note").click()
        page.get_by_role("textbox", name="Title").fill(TITLE)
        page.get_by_role("textbox", name="Note").fill(NOTE)
        shoot("note")
        page.get_by_role("button", name="Save").click()
        expect(page.get_by_role("heading", level=1)).to_have_text(TITLE)
        expect(page.locator(".sweep-note")).to_have_text(NOTE)

        table = pd.read_csv(exported(page, "Table (CSV)"))
        assert table["vs_first"].dropna().tolist() == pytest.approx(list(after / before), 1e-3)
        assert table["network_delay_ms"].tolist() == [0.1, 0.1, 5, 5]
        report = exported(page, "Report").read_text()
        assert all(text in report for text in (TITLE, "0.1 → 5 ms", "&lt;b&gt;metro"))
        shoot("exported")

        menu = page.get_by_role("navigation", name="Pages")
        menu.get_by_role("link", name="Sweeps").click()
        rows = page.locator("sweep-list tbody tr")
        expect(rows).to_contain_text([NOTE, "simulated"])
        shoot("list")
        page.get_by_role("button", name="Delete: my-sweep", exact=True).click()
        expect(rows).to_have_count(1)
        assert not (root / "my-sweep").exists()
        shoot("deleted")
        page.get_by_role("button", name="Undo").click()
        expect(rows).to_have_count(2)
        shoot("restored")

        menu.get_by_role("link", name="Runs").click()
        expect(page.locator(".ag-row")).to_have_count(12)
        expect(page.locator(".js-plotly-plot")).to_contain_text("5 ms")
        shoot("runs")
