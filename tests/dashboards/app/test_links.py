"""Links work with special characters in the name of a folder."""

import shutil
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import pytest
from playwright.sync_api import Browser, expect

from dashboards.app.pages import run
from tests.dashboards.app.browsing import Site, open_site

NAME = "slow er#1%20 &é+"


@pytest.fixture
def site(browser: Browser, root: Path, tmp_path: Path) -> Iterator[Site]:
    for name in (NAME, "other"):
        shutil.copytree(root / "before", tmp_path / name)
    with open_site(browser, tmp_path) as site:
        yield site


def query_value(site: Site, key: str) -> str:
    """Return the last value of `key` in the query of the current address."""
    return parse_qs(urlsplit(site.page.url).query)[key][-1]


@pytest.mark.long
def test_a_run_links_to_all_points_of_its_results(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(run, "_figures", lambda *_: iter(()))  # They take most of the time.
    page = site.open("/runs", folders=NAME)
    page.locator(".ag-row .ag-cell").nth(2).click()
    page.get_by_role("link", name="Open as a page").click()
    page.wait_for_url("**/run?**")
    expect(page.get_by_text(f"of {NAME}")).to_be_visible()
    assert query_value(site, "folder") == NAME
    page.get_by_role("link", name="All points of this sweep").click()
    expect(page.locator(".ag-row")).to_have_count(4)
    assert query_value(site, "folders") == NAME


@pytest.mark.long
def test_the_report_link_downloads_the_report_of_the_folder(site: Site) -> None:
    page = site.open("/", folder=NAME)
    page.get_by_role("button", name="Export", exact=True).click()
    with page.expect_download() as download:
        page.get_by_role("menuitem", name="Report").click()
    assert download.value.suggested_filename.startswith("paxoscope-slow er")
